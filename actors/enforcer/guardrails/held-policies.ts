/** Policies that exceed the limits of this agent. They are held until a person approves them or their time is over. */

import { HOST_UNSEEN } from '#proto/ack-codes.ts';
import { listedTargets } from '#proto/policy.ts';
import {
  allDesired,
  allHeld,
  allowances,
  codedReason,
  type Entry,
  type Registry,
} from '../policies/registry.ts';
import type { Refusal } from '../proof/verification.ts';
import { type Batch, type Fx, NO_CHANGES, type Self, type State } from '../state.ts';
import { type Admission, admissionOf } from './admission.ts';
import { recordAdmission } from './admission-history.ts';
import { type Cap, prohibitionOf } from './verdict.ts';

/** The refusal of a policy that the agent has recorded. */
export const refusalOf = ({ id, ruleHash, anchorHeight, turn }: Entry, why: Cap): Refusal => ({
  policyId: id,
  ...why,
  ruleHash,
  occasion: `anchor ${anchorHeight} turn ${turn}`,
});

/** Records a policy that is not enforced, and returns its refusal. */
const setAside = (state: State, entry: Entry, why: Cap): Refusal => {
  entry.reason = codedReason(why);
  if (state.registry.entries.has(entry.id)) state.activeTotals = undefined;
  state.registry.entries.set(entry.id, entry);
  return refusalOf(entry, why);
};

/** Records a refused policy like one that was in force when the same reason arose. */
export const bar = (state: State, entry: Entry, why: Cap, atMs: number): Refusal => {
  Object.assign(entry, { status: 'removed', endedAtMs: atMs });
  return setAside(state, entry, why);
};

/** Marks a policy as held instead of enforcing it, and emits a notice that tells the operator what to do. */
export const hold = (state: State, entry: Entry, why: Cap, fx: Fx): Refusal => {
  entry.status = 'held';
  const targets = listedTargets(entry.rule).join(', ');
  const way =
    why.code === HOST_UNSEEN
      ? `it comes into force when this is fixed: ${why.reason}`
      : `approve it with decisions approve ${entry.id}`;
  const text = `held: ${entry.rule.action} ${targets} (${why.code}); ${way}`;
  fx.signal({ kind: 'notice', topic: 'policy', text });
  return setAside(state, entry, why);
};

/** Returns the policies that are held until a survey of this host succeeds. */
export const heldForHost = (registry: Registry, atMs: number): readonly Entry[] =>
  allHeld(registry, atMs).filter(({ reason }) => reason.startsWith(HOST_UNSEEN));

/**
 * The backend noop does not survey the host, so its policies may name a gateway or an admin. If the agent starts with another backend and
 * cannot see its host, they wait for a survey. Returns the batch that saves and acknowledges this, or undefined if none has to wait.
 */
export const holdUnchecked = (state: State, fx: Fx, atMs: number): Batch | undefined => {
  const held: Entry[] = [];
  const refused: Refusal[] = [];
  for (const entry of allDesired(state.registry, atMs)) {
    if (entry.reason !== 'noop' && entry.failedWithNoop !== true) continue;
    const why = prohibitionOf(entry, state.agentRules!, state.host, []);
    if (why?.code !== HOST_UNSEEN) continue;
    refused.push(hold(state, entry, why, fx));
    held.push(entry);
  }
  if (held.length === 0) return undefined;
  return { ...NO_CHANGES, held, refused, sinceMs: atMs };
};

/**
 * Brings held policies into force for the rest of their lifetime, whatever the limits say. A policy that has become prohibited meanwhile
 * is removed: if it stayed held, its approval could unexpectedly bring it into force after a later restart.
 */
export const release = (state: State, entries: readonly Entry[], atMs: number): Batch => {
  const apply: Entry[] = [];
  const held: Entry[] = [];
  const refused: Refusal[] = [];
  const allowed = allowances(state.registry, atMs);
  for (const entry of entries) {
    const why = prohibitionOf(entry, state.agentRules!, state.host, allowed);
    if (why !== undefined) {
      // A policy that only waits for the host survey stays held, and is judged again after the survey.
      entry.reason = codedReason(why);
      if (why.code !== HOST_UNSEEN) Object.assign(entry, { status: 'removed', endedAtMs: atMs });
      held.push(entry);
      refused.push(refusalOf(entry, why));
      continue;
    }
    entry.status = 'pending';
    entry.reason = '';
    entry.turn++;
    apply.push(entry);
  }
  state.activeTotals = undefined;
  return { ...NO_CHANGES, apply, held, refused, sinceMs: atMs };
};

/** Releases the held policies that a person has approved. */
export const approved = (
  state: State,
  { by }: Extract<Self, { kind: 'approved' }>,
  fx: Fx,
  atMs: number,
): void => {
  state.approved = by;
  const entries = allHeld(state.registry, atMs).filter(({ id }) => by.has(id));
  if (entries.length === 0) return;
  const batch = release(state, entries, atMs);
  const admitted: Admission[] = [];
  for (const { id, rule } of batch.apply) {
    admitted.push(recordAdmission(state.admissions, admissionOf(rule, state.crypto, atMs)));
    fx.log('warn', 'a held policy is approved', { id, by: by.get(id) });
  }
  fx.io('enforce', { ...batch, admitted });
};
