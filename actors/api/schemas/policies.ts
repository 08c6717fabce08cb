/** Policies, as the chain knows them and as agents enforce them. */
import { z } from 'zod';
import { stateProof } from './chain.ts';
import { count, hash, height, next, timeMs } from './values.ts';

const targets = z.array(z.string()).describe('Addresses and networks');

export const agentPolicy = z
  .strictObject({
    id: z.string(),
    action: z.string(),
    targets,
    status: z.enum(['pending', 'applied', 'failed', 'held', 'expired', 'removed']),
    reason: z.string().describe('noop, dry_run, removed, or why it failed or is held'),
    anomaly: z.string(),
    committedMs: timeMs,
    appliedAtMs: timeMs.describe('When it was applied, or 0 if it never was'),
    expiresMs: timeMs,
    anchorHeight: height,
    knownPackets: count.describe(
      'How many packets it stopped from clients that were known before the attack',
    ),
  })
  .meta({ id: 'AgentPolicy', description: 'The status of a policy at the agent of this node' });

const policyFields = {
  id: z.string(),
  type: z.string().describe('The rule_type of the rule'),
  action: z.string(),
  targets,
  direction: z.enum(['ingress', 'egress']).nullable().describe('Null if it applies to both'),
  ports: z.array(z.string()).describe('Such as 22 or 8000-8080; empty if it applies to all'),
  protocols: z.array(z.string()).describe('As the rule names them; empty if it names none'),
  ttlS: count,
  active: z.boolean().describe('True if the policy is neither removed nor expired on the chain'),
  status: z.string(),
  offence: count.describe(
    "Which offence of the target it responds to, from 1; 0 for an operator's policy",
  ),
  anomaly: z.string().describe("The id of the anomaly that caused it, or ''"),
  height,
  committedMs: timeMs.describe(
    'Unix ms. For a removed policy, this, `height` and `ttlS` count from its removal',
  ),
  expiresMs: timeMs,
  enforcement: agentPolicy
    .nullable()
    .describe(
      'Null if this node has no agent, or the agent does not know the policy. It remembers the last 1,000 that ended',
    ),
};
export const policy = z.strictObject(policyFields).meta({ id: 'Policy' });

export const policyList = z
  .strictObject({
    height: height.describe('The block height of the state against which the list was checked'),
    policies: z.array(policy).describe('Newest first'),
    activeInState: count.describe(
      "The number of active policies according to the chain's state, which counts an expired one until the next block",
    ),
    next,
  })
  .meta({ id: 'PolicyList' });

export const agentWord = z
  .strictObject({
    policy: z.string(),
    key: hash.describe('The public key of the agent'),
    agent: z.string(),
    result: z.enum(['applied', 'failed']),
    code: z.string().describe("The error code, or ''"),
    reason: z.string(),
    atMs: timeMs.describe("The time of the acknowledgement, by the agent's clock"),
    heardAtMs: timeMs.describe('When this node received it'),
  })
  .meta({
    id: 'AgentWord',
    description: 'The latest acknowledgement from an agent on any node',
  });

export const policyAcks = z
  .strictObject({ policy: z.string(), acks: z.array(agentWord).describe('Newest first') })
  .meta({ id: 'PolicyAcks' });

export const policyDetail = z
  .strictObject({
    ...policyFields,
    acks: z
      .array(agentWord)
      .nullable()
      .describe(
        'Acknowledgements, which are kept for two weeks; null if this node does not track them',
      ),
    rule: z.string().describe('The rule, byte for byte as it was committed'),
    proof: stateProof,
  })
  .meta({ id: 'PolicyDetail' });

export const brake = z
  .strictObject({
    engaged: z.boolean(),
    code: z
      .string()
      .nullable()
      .describe('panic if engaged by hand, kill-switch if set in the topology'),
    reason: z.string().nullable(),
    by: z.string().nullable(),
    sinceMs: timeMs.nullable(),
    untilMs: timeMs.nullable().describe('When it expires; null if it has no time limit'),
    backend: z.string(),
    coverage: z
      .number()
      .min(0)
      .max(1)
      .describe('The share of the policies that the agent should enforce that are in force'),
  })
  .meta({
    id: 'Brake',
    description: 'The emergency brake, which affects only the agents of this node',
  });
