/** An incident as people ask for it: why, and how it went. */
import { z } from 'zod';
import { count, timeMs } from './values.ts';

const lines = z.array(z.string());
const ground = z.object({
  feature: z.string(),
  value: z.number(),
  limit: z.number(),
  technique: z.string().optional().describe('ATT&CK technique'),
  text: z.string(),
});

const actions = z.array(z.strictObject({ purpose: z.string(), command: z.string() }));

const packets = z.strictObject({
  capture: z
    .strictObject({ source: z.string(), path: z.string() })
    .describe('the kind of the source, and the name of its file, interface, table or topic'),
  fromMs: timeMs.describe('by the clock of the traffic'),
  toMs: timeMs.describe('included'),
  bpf: z.string().nullable().describe('for tcpdump, without the times; null without an address'),
  displayFilter: z.string().nullable().describe('for Wireshark, with the times'),
  origin: z
    .strictObject({
      unit: z.enum(['packet', 'row', 'offset']),
      number: count.describe('packets and rows count from 1'),
      file: count.describe('place among the files of the source, from 0; of Kafka, the partition'),
    })
    .nullable()
    .describe('where the flow that decided it begins; null where a window decided'),
  commands: actions.describe('empty unless the source has packets'),
  text: lines,
});

const explanation = z
  .strictObject({
    id: z.string(),
    kind: z.enum(['anomaly', 'policy']),
    headline: z.string(),
    seen: z
      .strictObject({
        source: z.string().describe("'' where there are many, or it is protected"),
        target: z.string(),
        ports: z.array(count),
        protocol: z.string(),
        flows: count,
        packets: count,
        bytes: count,
        firstSeenMs: timeMs.describe('by the clock of the traffic'),
        lastSeenMs: timeMs,
        text: lines,
      })
      .nullable()
      .describe('null where no detection is behind it, or its content is not known'),
    packets: packets.nullable().describe('which packets show it; null where `seen` is'),
    accusers: lines
      .nullable()
      .describe('engines that accused it at any time of the incident; null where not recorded'),
    engines: z.array(
      z.strictObject({
        engine: z.string(),
        score: z.number().min(0).max(1),
        weight: z.number().min(0).max(1).describe('its share of the vote'),
        passed: z.array(ground).describe('limits that it found passed'),
        noticed: z.array(ground),
      }),
    ),
    confidence: z.number().nullable(),
    threshold: z.number().nullable().describe('what the confidence had to pass'),
    alternatives: lines.describe('what would have changed the decision'),
    committee: lines.describe('what the validators decided'),
    agents: lines.describe('what the firewalls did'),
    judgement: lines.describe('what a person has said of it'),
    actions,
    missing: lines.describe('what is not known, and why'),
  })
  .meta({ id: 'Explanation', description: 'What `node runtime explain` says' });

export const EVENTS = [
  ...(['first-packet', 'last-packet-seen', 'detected', 'published', 'admitted'] as const),
  ...(['committed', 'rejected', 'unanswered', 'policy', 'in-force', 'failed', 'over'] as const),
] as const;

export const incident = z
  .strictObject({
    explanation,
    timeline: z
      .array(
        z.strictObject({
          event: z.enum(EVENTS),
          atMs: timeMs,
          by: z.string().describe("whose clock: the detector's traffic, or the name of an agent"),
          text: z.string(),
        }),
      )
      .describe('what happened when, oldest first'),
  })
  .meta({ id: 'Incident' });
