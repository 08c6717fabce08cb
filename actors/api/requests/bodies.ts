/** What the writing requests take as their body, by operation. */
import { z } from 'zod';
import { utf8Bytes } from '#proto/bytes.ts';
import { REASON_BYTES_MAX } from '../../feedback/protocol.ts';

const DAY_S = 86_400;

const reason = z
  .string('expected text: it goes into the audit log')
  .min(1)
  .refine((text) => utf8Bytes(text) <= REASON_BYTES_MAX, `at most ${REASON_BYTES_MAX} bytes`)
  .describe('The reason, which is written to the audit log');

const seconds = (max: number) => z.int(`expected whole seconds from 1 to ${max}`).min(1).max(max);

const brakeOrder = z
  .strictObject({
    forS: seconds(DAY_S).describe(
      'Seconds after which the agents resume enforcement by themselves',
    ),
    reason,
  })
  .meta({ id: 'BrakeOrder' });

export const TARGETS_MAX = 100;
const targets = z
  .array(z.string().min(1).max(64), `expected a list of 1 to ${TARGETS_MAX} addresses and networks`)
  .min(1)
  .max(TARGETS_MAX)
  .describe('Addresses and networks');
/** At most a year, like `--for` on the command line. The chain also has its own limit. */
const lastsS = seconds(365 * DAY_S)
  .default(3600)
  .describe('Duration in seconds; no order is permanent');
const why = reason.optional().describe('The reason, which is stored in the policy on the chain');

const blockOrder = z
  .strictObject({
    targets,
    forS: lastsS,
    reason: why,
    action: z.enum(['drop', 'reject', 'rate_limit']).default('drop'),
    ports: z
      .string('expected text of up to 1024 characters, such as "22,8000-8080"')
      .max(1024)
      .optional()
      .describe('Restricts the order to these ports, such as 22,8000-8080'),
    protocols: z
      .array(
        z.string().min(1).max(16),
        'expected a list of 1 to 16 names, such as ["tcp"]; leave it out for all',
      )
      .min(1)
      .max(16)
      .optional()
      .describe('Restricts the order to these protocols'),
    direction: z
      .enum(['ingress', 'egress'])
      .optional()
      .describe('Restricts the order to one direction; by default it applies to both'),
    observe: z.boolean().optional().describe('If true, agents only count what they would block'),
  })
  .meta({ id: 'BlockOrder' });
const allowOrder = z
  .strictObject({ targets, forS: lastsS, reason: why })
  .meta({ id: 'AllowOrder' });
const extendOrder = z.strictObject({ forS: lastsS, reason: why }).meta({ id: 'ExtendOrder' });
const reasoned = z.strictObject({ reason: why }).meta({ id: 'ReasonedOrder' });

const judgement = z
  .strictObject({ reason: reason.optional().describe('A note that is stored with the verdict') })
  .meta({ id: 'JudgementOrder' });

const recordingOrder = z
  .strictObject({
    forS: seconds(3600).describe('Seconds after which the ratio of the topology applies again'),
    ratio: z
      .number()
      .min(0)
      .max(1)
      .describe('Share of all traces to record; each thread keeps 4,096 steps'),
  })
  .meta({ id: 'RecordingOrder' });

const credentials = z
  .strictObject({
    name: z.string('expected the name of the user').max(64),
    password: z.string('expected text').max(1024),
  })
  .meta({ id: 'Credentials' });

export const BODIES = {
  'POST /login': credentials,
  'PUT /control/kill-switch': brakeOrder,
  'POST /orders/block': blockOrder,
  'POST /orders/allow': allowOrder,
  'POST /policies/:id/remove': reasoned,
  'POST /policies/:id/extend': extendOrder,
  'POST /policies/:id/approve': reasoned,
  'POST /anomalies/:id/judge/:word': judgement,
  'PUT /runtime/recording': recordingOrder,
} as const;
