/** Detections, what became of them, and what the chain says of them. */
import { z } from 'zod';
import { STATES, WORDS } from '../../feedback/protocol.ts';
import { policy } from './policies.ts';
import { count, height, jsonObject, next, timeMs } from './values.ts';

const anomalyFields = {
  id: z.string(),
  type: z.string(),
  source: z.string().describe("the detector's name"),
  srcIp: z.string().describe("'' where there are many"),
  dstIp: z.string().describe("'' where there are many"),
  severity: z.int().min(1).max(10),
  confidence: z.number().min(0).max(1),
  detectedAtMs: timeMs,
  state: z.enum(STATES),
  transitions: z
    .array(
      z.strictObject({
        state: z.enum(STATES),
        atMs: timeMs,
        cause: z.string().describe('bus, validators 2/4, a rejection code, or deadline'),
      }),
    )
    .describe('oldest first'),
  height: height.describe('of its block; 0 while there is none'),
  judgement: z
    .strictObject({
      word: z.enum(WORDS),
      by: z.string().describe('who said it'),
      reason: z.string(),
      atMs: timeMs,
    })
    .optional()
    .describe('what a person said of it; absent while nobody has'),
};
const validators = z
  .strictObject({ admitted: count, rejected: count, committed: count })
  .describe('how many have said so');

export const anomaly = z.strictObject({ ...anomalyFields, validators }).meta({ id: 'Anomaly' });

export const anomalyList = z
  .strictObject({
    anomalies: z.array(anomaly).describe('newest first'),
    total: count.describe('how many match, pages before and after included'),
    next,
  })
  .meta({ id: 'AnomalyList' });

export const anomalyOnChain = z
  .strictObject({
    height,
    committedMs: timeMs.nullable(),
    payload: jsonObject.nullable().describe('as the detector signed it'),
    evidence: jsonObject
      .nullable()
      .describe('what the engines judged by: the content of its evidence message'),
    policy: policy
      .pick({ id: true, action: true, targets: true, offence: true })
      .extend({ committedMs: timeMs, expiresMs: timeMs })
      .nullable()
      .describe('as its block wrote it; /policies/<id> has what became of it since'),
    suppressed: z.string().describe("why no policy came of it (a code), or ''"),
    missing: z.array(z.string()).describe('why a part is null'),
  })
  .meta({ id: 'AnomalyOnChain', description: 'What the committee agreed on about an anomaly' });

export const anomalyDetail = z
  .strictObject({
    ...anomalyFields,
    validators: validators.optional().describe('absent where no actor of this node hears them'),
    chain: anomalyOnChain.optional().describe('once it is committed'),
  })
  .meta({ id: 'AnomalyDetail' });

export const judgedAnomaly = anomalyDetail
  .extend({
    allow: z
      .string()
      .optional()
      .describe(
        'after `expected`: the command that keeps policies off it; absent without an address',
      ),
  })
  .meta({ id: 'JudgedAnomaly' });
