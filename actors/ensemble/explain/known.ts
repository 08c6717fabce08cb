/**
 * An incident as the node's API returns it. Only the fields that are used here are validated. A node of another version may return
 * fewer, and those parts are then reported as missing.
 */
import { z } from 'zod';

const count = z.number();
const content = z.record(z.string(), z.json());

const onChain = z.object({
  height: count,
  committedMs: count.nullable(),
  payload: content.nullable(),
  evidence: content.nullable(),
  policy: z
    .object({
      id: z.string(),
      action: z.string(),
      targets: z.array(z.string()),
      offence: count,
      committedMs: count,
      expiresMs: count,
    })
    .nullable(),
  suppressed: z.string(),
  missing: z.array(z.string()),
});

export const anomalySchema = z.object({
  id: z.string(),
  type: z.string(),
  source: z.string(),
  srcIp: z.string(),
  dstIp: z.string(),
  severity: count,
  confidence: count,
  detectedAtMs: count,
  state: z.string(),
  transitions: z.array(z.object({ state: z.string(), atMs: count, cause: z.string() })),
  chain: onChain.optional(),
  calibration: z
    .object({ from: count, to: count, judged: count, right: count, probability: count })
    .optional(),
  judgement: z
    .object({ word: z.string(), by: z.string(), reason: z.string(), atMs: count })
    .optional(),
});

/** The status of a policy at this node's agent. */
const agentView = z.object({
  status: z.string(),
  reason: z.string(),
  appliedAtMs: count,
  knownPackets: count.default(0),
});

/** The latest acknowledgement from an agent on any node. */
const acknowledgement = z.object({
  agent: z.string(),
  result: z.string(),
  code: z.string(),
  reason: z.string(),
  atMs: count,
});

export const policySchema = z.object({
  id: z.string(),
  action: z.string(),
  targets: z.array(z.string()),
  active: z.boolean(),
  status: z.string(),
  offence: count,
  anomaly: z.string(),
  height: count,
  committedMs: count,
  expiresMs: count,
  rule: z.string(),
  enforcement: agentView.nullable(),
  acks: z.array(acknowledgement).nullable().optional(),
});

/** The agent's totals over all policies. */
export const enforcementSchema = z.object({
  backend: z.string(),
  packets: z.record(z.string(), count),
  brake: z.object({ by: z.string().nullish(), untilMs: count.nullish() }).nullish(),
  failsafePorts: z.array(z.object({ protocol: z.string(), from: count, to: count })).optional(),
});

export type KnownAnomaly = z.output<typeof anomalySchema>;
export type KnownPolicy = z.output<typeof policySchema>;
export type KnownEnforcement = z.output<typeof enforcementSchema>;

export type Known = {
  /** The full id of the requested anomaly or policy. */
  readonly id: string;
  readonly kind: 'anomaly' | 'policy';
  readonly atMs: number;
  readonly anomaly: KnownAnomaly | undefined;
  readonly policy: KnownPolicy | undefined;
  readonly enforcement: KnownEnforcement | undefined;
  /** The networks that the genesis protects, and those that operators allow now; undefined where the node does not say. */
  readonly neverBlock?: readonly string[] | undefined;
  readonly allowed?: readonly string[] | undefined;
  /** Descriptions of what the node could not provide. */
  readonly missing: readonly string[];
};
