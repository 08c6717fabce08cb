/** Detections, what became of them, and what the chain says of them. */
import { z } from 'zod';
import { STATES, WORDS } from '../../feedback/protocol.ts';
import { policy } from './policies.ts';
import { count, height, jsonObject, next, timeMs } from './values.ts';

const anomalyFields = {
  id: z.string(),
  type: z.string(),
  source: z.string().describe('The name of the detector'),
  srcIp: z.string().describe("The source address, or '' if there are many"),
  dstIp: z.string().describe("The destination address, or '' if there are many"),
  severity: z.int().min(1).max(10),
  confidence: z.number().min(0).max(1),
  detectedAtMs: timeMs,
  state: z.enum(STATES),
  transitions: z
    .array(
      z.strictObject({
        state: z.enum(STATES),
        atMs: timeMs,
        cause: z
          .string()
          .describe(
            'What caused it: detection, bus, a count such as validators 2/4, a rejection code, or deadline',
          ),
      }),
    )
    .describe('Its state changes, oldest first'),
  height: height.describe('The height of its block, or 0 until it is committed'),
  judgement: z
    .strictObject({
      word: z.enum(WORDS),
      by: z.string().describe('Who gave the verdict'),
      reason: z.string(),
      atMs: timeMs,
    })
    .optional()
    .describe("An operator's verdict; absent if there is none"),
};
const validators = z
  .strictObject({ admitted: count, rejected: count, committed: count })
  .describe('How many validators have reported each outcome');

export const calibration = z.strictObject({
  from: z.number().describe('The lowest confidence of the incidents that it is compared with'),
  to: z.number().describe('The upper bound of their confidence'),
  judged: count.describe(
    'How many such incidents of this threat were judged, one for each address',
  ),
  right: count.describe('How many of those were right or expected'),
  probability: z.number().min(0).max(1).describe('The calibrated confidence'),
});

export const anomaly = z.strictObject({ ...anomalyFields, validators }).meta({ id: 'Anomaly' });

export const anomalyList = z
  .strictObject({
    anomalies: z.array(anomaly).describe('Newest first'),
    total: count.describe('The number of matches on this page and the following ones'),
    next,
  })
  .meta({ id: 'AnomalyList' });

export const anomalyOnChain = z
  .strictObject({
    height,
    committedMs: timeMs.nullable(),
    payload: jsonObject.nullable().describe('The payload that the detector signed'),
    evidence: jsonObject
      .nullable()
      .describe('The content of its evidence message: the data that the engines scored'),
    policy: policy
      .pick({ id: true, action: true, targets: true, offence: true })
      .extend({ committedMs: timeMs, expiresMs: timeMs })
      .nullable()
      .describe('The policy as it was committed; /policies/<id> has its current status'),
    suppressed: z.string().describe("The code that says why no policy was derived, or ''"),
    missing: z.array(z.string()).describe('Explains each field that is null'),
  })
  .meta({ id: 'AnomalyOnChain', description: 'What the validators committed for an anomaly' });

export const anomalyDetail = z
  .strictObject({
    ...anomalyFields,
    validators: validators
      .optional()
      .describe(
        'How many validators have reported each outcome; absent if this node does not track that',
      ),
    calibration: calibration
      .optional()
      .describe('How often such incidents were right; absent while too few have been judged'),
    chain: anomalyOnChain.optional().describe('Present once the anomaly is committed'),
  })
  .meta({ id: 'AnomalyDetail' });

export const judgedAnomaly = anomalyDetail
  .extend({
    allow: z
      .string()
      .optional()
      .describe(
        'After the verdict `expected`, the command that allows the address; absent if there is no address',
      ),
  })
  .meta({ id: 'JudgedAnomaly' });
