/**
 * An acknowledgement knows only `applied` and `failed`. Its `error_code` tells a policy that waits, or is meant for others,
 * from one that an agent refuses or cannot write.
 */

/** The policy is meant for canaries, and this agent is not one. */
export const NOT_CANARY = 'not-canary';

/** The agent has taken the policy back, because it stopped clients from before the attack. */
export const HARMS_CLIENTS = 'harms-known-clients';

/** Nothing is blocked by an agent that does not know whom it would cut off. */
export const HOST_UNSEEN = 'host-unseen';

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

/** What a policy waits for; undefined where it is applied, or has really failed. */
export const holderOf = (code: string): Holder | undefined => HOLDERS.get(code);
