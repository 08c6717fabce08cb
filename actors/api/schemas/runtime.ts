/** Actors, messages and settings of the running node. */
import { z } from 'zod';
import { otherNode } from './system.ts';
import { anyJson, count, timeMs } from './values.ts';

const path = z.string().describe("The actor's path in the supervision tree");

export const actors = z
  .strictObject({
    atMs: timeMs,
    residentBytes: count.describe('The resident memory of the whole process'),
    actors: z.array(
      z
        .strictObject({
          path,
          actor: z.string(),
          at: otherNode,
          thread: count,
          state: z.enum(['starting', 'running', 'stopping', 'stopped', 'failed']),
          suspended: z.boolean(),
          restarts: count,
          messages: count.describe(
            'Messages handled since its start; compare two responses to get a rate',
          ),
          depth: count.describe('Messages waiting in its mailbox'),
          depthMax: count,
          threadMemoryBytes: count
            .nullable()
            .describe(
              'Heap and array buffers of its thread, shared by all actors with the same `thread`; null until first measured',
            ),
          handledMs: z
            .strictObject({ p50: z.number(), p99: z.number() })
            .describe('Handling time per message, since its start'),
        })
        .meta({ id: 'ActorNumbers' }),
    ),
    threads: z.array(
      z.strictObject({
        thread: count,
        lagMs: z.number().describe('The longest event loop delay in the last minute'),
        heapBytes: count,
        arrayBufferBytes: count,
      }),
    ),
  })
  .meta({ id: 'Actors' });

export const settings = z
  .strictObject({
    settings: z.array(
      z.strictObject({
        path: z.string(),
        value: anyJson.describe('The value, with secrets masked'),
        source: z
          .string()
          .describe(
            'Where the value comes from: a file and line, an environment variable, --set, or default',
          ),
      }),
    ),
  })
  .meta({ id: 'Settings' });

const cause = z.enum(['message', 'answer', 'timer', 'io', 'own', 'start', 'record']);

export const traces = z
  .strictObject({
    recording: z.number().min(0).max(1).describe('The share of traces that is currently recorded'),
    traces: z
      .array(
        z.strictObject({
          trace: z.string(),
          startMs: timeMs,
          elapsedMs: z.number(),
          spans: count,
          actors: count,
          actor: path.describe('The path of the actor in which the trace began'),
          kind: z.string(),
        }),
      )
      .describe('Sorted by number of actors, most first, and then newest first'),
  })
  .meta({ id: 'Traces' });

export const trace = z
  .strictObject({
    trace: z.string(),
    spans: z
      .array(
        z.strictObject({
          trace: z.string(),
          span: z.string(),
          parent: z.string().describe("The parent span, or '' for the root span"),
          actor: path,
          from: z.string().describe("The path of the sender, or ''"),
          kind: z.string().describe('The kind of the message'),
          cause,
          startMs: timeMs,
          handledMs: z.number(),
        }),
      )
      .describe('One span for each step of an actor, oldest first'),
  })
  .meta({ id: 'Trace', description: 'The spans of one trace, across actors' });

export const messages = z
  .strictObject({
    lines: z.array(
      z.strictObject({
        atMs: timeMs,
        from: z.string(),
        to: path,
        kind: z.string(),
        cause,
        trace: z.string(),
        span: z.string(),
        handledMs: z.number(),
        text: z.string().describe('The message, shortened and without secrets'),
      }),
    ),
    leftOut: count.describe('How many matching messages were omitted'),
  })
  .meta({ id: 'Messages' });

export const done = z.strictObject({ done: z.literal(true) }).meta({ id: 'Done' });
