/**
 * The result of an acknowledgement is either `applied` or `failed`. Its `error_code` distinguishes a policy that is on hold or meant
 * for other agents from one that the agent refuses or cannot apply.
 */

/** The policy is meant for canaries, and this agent is not one. */
export const NOT_CANARY = 'not-canary';

/** The agent has rolled the policy back, because it blocked clients that were known before the attack. */
export const HARMS_CLIENTS = 'harms-known-clients';

/** The agent blocks nothing while it cannot determine which peers of its host it would cut off. */
export const HOST_UNSEEN = 'host-unseen';

/** The reason begins like this if it is a removal that has failed. The code is the firewall's, as for a policy that has failed. */
export const NOT_REMOVED = 'not removed: ';

/** An agent acknowledges a removal as applied too, under the policy's id. Only the reason tells it from the answer to the policy. */
export const confirmsRemoval = (reason: string): boolean => reason.startsWith('removed');

/** Whether a policy is removed on the chain, but an agent's latest answer is still that it has applied it. */
export const missesRemoval = (
  status: string,
  ack: { readonly result: string; readonly reason: string },
): boolean => status === 'removed' && ack.result === 'applied' && !confirmsRemoval(ack.reason);

/** The reason for every code of a proof that does not verify. */
export const INVALID_PROOF = 'the commit proof is invalid';

/** An agent of release 0.1.0 gives this reason instead. */
const INVALID_PROOF_BEFORE = 'the commit proof does not hold';

/** The codes of `verifyControl`, and that of a replayed proof. */
const OF_MESSAGES: ReadonlySet<string> = new Set([
  ...['too-large', 'malformed', 'bad-structure', 'producer-mismatch', 'bad-signature'],
  ...['unknown-producer', 'content-hash', 'proof-old'],
]);

/**
 * Whether an agent has refused a message, and not the policy that it names. Whoever can write to the bus can cause that for any
 * policy, so it never replaces what is known of the policy.
 */
export const isOfBadCopy = (code: string, reason: string): boolean =>
  OF_MESSAGES.has(code) || reason === INVALID_PROOF || reason === INVALID_PROOF_BEFORE;

export type Holder = 'approval' | 'host' | 'brake';

const HOLDERS: ReadonlyMap<string, Holder> = new Map([
  ['approval-required', 'approval'],
  ['too-many-in-window', 'approval'],
  ['too-many-of-tenant', 'approval'],
  ['too-many-of-region', 'approval'],
  ['escalation-cooldown', 'approval'],
  ['too-many-active', 'approval'],
  ['too-many-a-minute', 'approval'],
  ['too-many-peers', 'approval'],
  [HARMS_CLIENTS, 'approval'],
  [HOST_UNSEEN, 'host'],
  ['panic', 'brake'],
  ['kill-switch', 'brake'],
]);

/** Returns what a policy on hold is waiting for, or undefined if the code does not mean that it is on hold. */
export const holderOf = (code: string): Holder | undefined => HOLDERS.get(code);
