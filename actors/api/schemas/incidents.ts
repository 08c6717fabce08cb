/** The explanation and timeline of an incident. */
import { z } from 'zod';
import { calibration } from './anomalies.ts';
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
    .describe('The kind of traffic source, and the name of its file, interface, table or topic'),
  fromMs: timeMs.describe('The start of the time range, in capture time'),
  toMs: timeMs.describe('The end of the time range, inclusive'),
  bpf: z
    .string()
    .nullable()
    .describe('A tcpdump filter without the time range; null if there is no address'),
  displayFilter: z.string().nullable().describe('A Wireshark display filter with the time range'),
  origin: z
    .strictObject({
      unit: z.enum(['packet', 'row', 'offset']),
      number: count.describe('The position; packets and rows are numbered from 1'),
      file: count.describe('The index of the file in the source, from 0; for Kafka, the partition'),
    })
    .nullable()
    .describe(
      'Where the flow that triggered the detection begins; null if a time window triggered it',
    ),
  commands: actions.describe(
    'Commands that show the packets; empty unless the source provides packets',
  ),
  text: lines,
});

const explanation = z
  .strictObject({
    id: z.string(),
    kind: z.enum(['anomaly', 'policy']),
    headline: z.string(),
    seen: z
      .strictObject({
        source: z
          .string()
          .describe("The source address, or '' if there are many or it is protected"),
        target: z.string(),
        ports: z.array(count),
        protocol: z.string(),
        flows: count,
        packets: count,
        bytes: count,
        firstSeenMs: timeMs.describe('The time of the first packet, in capture time'),
        lastSeenMs: timeMs,
        text: lines,
      })
      .nullable()
      .describe('The observed traffic; null if there is no detection, or its content is unknown'),
    packets: packets
      .nullable()
      .describe('How to find the packets of the incident; null if `seen` is null'),
    accusers: lines
      .nullable()
      .describe(
        'The engines that flagged it at any time during the incident; null if not recorded',
      ),
    engines: z.array(
      z.strictObject({
        engine: z.string(),
        score: z.number().min(0).max(1),
        weight: z.number().min(0).max(1).describe("The engine's share of the ensemble's vote"),
        passed: z.array(ground).describe('The limits that the traffic exceeded'),
        noticed: z.array(ground),
      }),
    ),
    confidence: z.number().nullable(),
    threshold: z.number().nullable().describe("The engines' score that was needed to report it"),
    ceiling: z
      .strictObject({ score: z.number().min(0).max(1), text: z.string() })
      .nullable()
      .describe("The engines' score, and why the confidence is lower; null if it is not"),
    calibration: calibration
      .extend({ text: z.string() })
      .nullable()
      .describe('How often such incidents were right; null while too few have been judged'),
    alternatives: lines.describe('What would have changed the decision'),
    committee: lines.describe('What the validators decided'),
    agents: lines.describe('What the firewall agents did'),
    judgement: lines.describe("An operator's verdict"),
    actions,
    missing: lines.describe('What is not known, and why'),
  })
  .meta({ id: 'Explanation', description: 'The explanation that `node runtime explain` prints' });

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
          by: z
            .string()
            .describe('Whose clock gave the time: traffic, node, chain, or the name of an agent'),
          text: z.string(),
        }),
      )
      .describe('The events of the incident, oldest first'),
  })
  .meta({ id: 'Incident' });
