/**
 * Looks into the running node and intervenes, as the commands `top`, `trace`, `suspend`, `resume` and `restart` do: over
 * the control socket of the node, which only its owner can open.
 */

import type { ServerResponse } from 'node:http';
import type { FastifyInstance, FastifyReply } from 'fastify';
import { pause } from '#native/pause.ts';
import type { ControlClient } from '#runtime/control/control.ts';
import { ProblemError } from '../http/conventions.ts';
import { openEventStream } from '../http/event-stream.ts';
import { SENT, serve } from '../http/serving.ts';
import type { ResourcePath } from '../requests/parameters.ts';

const MS_PER_S = 1000;
const READ_PAUSE_MS = 250;
/** Proxies close a response that is silent for long, many of them after 30 or 60 seconds. */
const QUIET_MS = 15_000;
/** A comment, which clients of server-sent events ignore. */
const HEARTBEAT = ':\n\n';

/** Calls the node over one connection, which is opened when it is needed, and again when it was lost. */
export const controlOf = (dataDir: string) => {
  let connection: Promise<ControlClient> | undefined;
  const connected = async (): Promise<ControlClient> => {
    const { connectControl } = await import('#runtime/control/control.ts');
    return connectControl(dataDir, 'the API of this node');
  };
  /** A refusal by the node becomes a client error (409). Any other failure is treated as temporary (503). */
  const call = async <T>(ask: (node: ControlClient) => Promise<T>): Promise<T> => {
    connection ??= connected();
    const used = connection;
    try {
      return await ask(await used);
    } catch (fault) {
      const { name, message } = fault as Error;
      if (name === 'RangeError') throw new ProblemError('conflict', message);
      if (connection === used) {
        connection = undefined;
        used.then(
          (node) => node.close(),
          () => {},
        );
      }
      throw new ProblemError('unavailable', `the node does not answer: ${message}`);
    }
  };
  return {
    call,
    close: () =>
      void connection?.then(
        (node) => node.close(),
        () => {},
      ),
  };
};
export type Control = ReturnType<typeof controlOf>;

const DONE = { done: true } as const;
const NOT_RECORDED =
  'steps are recorded only when that is switched on: PUT /runtime/recording, or node.trace.ratio';

const addReads = (app: FastifyInstance, { call }: Control): void => {
  serve(app, '/runtime/actors', {
    GET: {
      role: 'viewer',
      answer: async () => {
        const { atMs, actors, threads, residentBytes } = await call((node) => node.numbers());
        const { quantileOf } = await import('#runtime/metrics/metrics.ts');
        const memory = new Map(
          threads.map((one) => [one.thread, one.heapBytes + one.arrayBufferBytes]),
        );
        return {
          ...{ atMs, residentBytes, threads },
          actors: actors.map(({ handling, ...one }) => ({
            ...one,
            threadMemoryBytes: memory.get(one.thread) ?? null,
            handledMs: {
              p50: quantileOf(handling, 0.5) * MS_PER_S,
              p99: quantileOf(handling, 0.99) * MS_PER_S,
            },
          })),
        };
      },
    },
  });
  serve(app, '/runtime/settings', {
    GET: {
      role: 'viewer',
      answer: async () => ({
        settings: (await call((node) => node.settings())).map(({ path, value, source }) => ({
          ...{ path, source, value: (value ?? null) as never },
        })),
      }),
    },
  });
  serve(app, '/runtime/traces', {
    GET: {
      role: 'viewer',
      answer: async ({ query }) => ({
        recording: await call((node) => node.recording()),
        traces: await call((node) => node.traces(query.limit)),
      }),
    },
  });
  serve(app, '/runtime/traces/:id', {
    GET: {
      role: 'viewer',
      answer: async ({ params: { id } }) => {
        const spans = await call((node) => node.spansOf(id));
        const [{ trace } = { trace: '' }] = spans;
        if (spans.length === 0) {
          throw new ProblemError(
            'not-found',
            `no recorded trace begins with ${id}; ${NOT_RECORDED}`,
          );
        }
        if (spans.some((one) => one.trace !== trace)) {
          throw new ProblemError('conflict', `several traces begin with ${id}: give more digits`);
        }
        return { trace, spans };
      },
    },
  });
};

const addInterventions = (app: FastifyInstance, { call }: Control): void => {
  const intervene = (
    verb: 'suspend' | 'resume' | 'restart',
    path: Extract<ResourcePath, `/runtime/actors/${string}`>,
  ): void =>
    serve(app, path, {
      POST: {
        role: 'admin',
        answer: async ({ params }) => {
          await call((node) => node[verb](params.path));
          return DONE;
        },
      },
    });
  intervene('suspend', '/runtime/actors/:path/suspend');
  intervene('resume', '/runtime/actors/:path/resume');
  intervene('restart', '/runtime/actors/:path/restart');
  serve(app, '/runtime/recording', {
    PUT: {
      role: 'operator',
      answer: async ({ body: { ratio, forS } }) => {
        await call((node) => node.record(ratio, forS * MS_PER_S));
        return DONE;
      },
    },
  });
};

type Wish = { readonly [part in 'actor' | 'from' | 'to' | 'kind']?: string | undefined } & {
  readonly rate: number;
};

/** Streams the tap until the client disconnects. Messages are skipped while the client is not reading. */
const pass = async ({ call }: Control, tap: number, raw: ServerResponse): Promise<void> => {
  const left = new AbortController();
  raw.once('close', () => left.abort());
  const heartbeat = setInterval(() => raw.writableNeedDrain || raw.write(HEARTBEAT), QUIET_MS);
  try {
    while (!raw.destroyed) {
      const reading = await call((node) => node.readTap(tap));
      if (reading.lines.length > 0 && !raw.writableNeedDrain) {
        raw.write(`event: messages\ndata: ${JSON.stringify(reading)}\n\n`);
        heartbeat.refresh();
      }
      await pause(READ_PAUSE_MS, left.signal);
    }
  } catch {
    raw.destroy(); // The headers are sent, so the stream can only be closed.
  }
  clearInterval(heartbeat);
  await call((node) => node.closeTap(tap)).catch(() => {}); // A tap that is not read closes by itself.
};

const followMessages = async (
  control: Control,
  { kind, rate, ...wish }: Wish,
  reply: FastifyReply,
): Promise<typeof SENT> => {
  const wanted = Object.fromEntries(Object.entries(wish).filter(([, one]) => one !== undefined));
  const kinds = kind === undefined ? {} : { kinds: [kind] };
  const tap = await control.call((node) =>
    node.openTap({ ...wanted, ...kinds, perSecondMax: rate }),
  );
  void pass(control, tap, openEventStream(reply));
  return SENT;
};

export const addInside = (app: FastifyInstance, control: Control): void => {
  addReads(app, control);
  addInterventions(app, control);
  serve(
    app,
    '/runtime/trace',
    {
      GET: {
        role: 'operator',
        answer: ({ query, reply }) => followMessages(control, query, reply),
      },
    },
    true,
  );
};
