/**
 * Takes policies from the bus to a verdict. While the backend works on one batch, the signatures and proofs of the
 * next are verified on the thread pool and one further batch is judged, in order. A batch waits when it concerns a
 * policy whose previous outcome is not known yet. A few policies are verified and judged at once, without the pool.
 */

import type { PolicyRule } from '#proto/policy.ts';
import { ok } from '#proto/result.ts';
import type { Answered } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';
import { unpublishedCount } from '#runtime/bus/publisher.ts';
import {
  askWhetherSame,
  onRecognized,
  RECOGNIZE_RETRY_MS,
  type Recognized,
} from '#runtime/bus/resuming.ts';
import { followTrace, onFetched, poll, traceOf } from '#runtime/bus/subscription.ts';
import { type Admission, admissionOf } from '../guardrails/admission.ts';
import { countLastMinute, recordAdmission } from '../guardrails/admission-history.ts';
import { admissionCap } from '../guardrails/admission-limits.ts';
import { bar, heldForHost, hold, release } from '../guardrails/held-policies.ts';
import { cutOffPeers } from '../guardrails/protected-addresses.ts';
import { type Allowance, judge, type Verdict } from '../guardrails/verdict.ts';
import { type Refusal, verifierOf } from '../proof/verification.ts';
import type { ActiveTotals, Fx, Self, State, Verifications } from '../state.ts';
import { endProhibited } from './outcomes.ts';
import {
  allowances,
  codedReason,
  countActive,
  countsOf,
  desired,
  desiredRules,
  type Entry,
  inForce,
  isActive,
  knownOf,
} from './registry.ts';
import { noteRefusal } from './unenforced.ts';

/** The maximum number of fetched batches that wait to be judged. */
const FETCHED_MAX = 2;
/** The maximum number of judged batches that are not saved yet: one in the backend, and one queued behind it. */
const UNSAVED_MAX = 2;
/** Batches of at least this size go to the pool. Smaller ones take a few milliseconds here, and pool threads may have to start. */
const POOL_MIN = 64;
const RETRY_MS = 500;

export const pollUpdates = (state: State, fx: Fx): void => {
  if (state.draining || state.fetchedBatches.length >= FETCHED_MAX) return;
  const { updates } = state;
  if (updates.unconfirmed !== undefined) return askWhetherSame(updates, fx, { kind: 'recognized' });
  if (unpublishedCount(state.outbox) >= state.config.outboxMax) {
    return fx.after(RETRY_MS, { kind: 'poll' }, 'poll');
  }
  poll(updates, fx, { kind: 'fetched' });
};

export const recognized = (state: State, result: Recognized, fx: Fx): void => {
  const outcome = onRecognized(state.updates, result, fx);
  if (outcome === 'unavailable') return fx.after(RECOGNIZE_RETRY_MS, { kind: 'poll' }, 'poll');
  if (outcome === 'other') fx.io('rewind', null);
  pollUpdates(state, fx);
};

export const fetched = (
  state: State,
  result: Answered<typeof bus, 'fetch'>,
  fx: Fx,
  atMs: number,
): void => {
  const { records, setBack, retryMs } = onFetched(state.updates, result);
  if (retryMs > 0) return fx.after(retryMs, { kind: 'poll' }, 'poll');
  if (records.length + setBack.length === 0) return pollUpdates(state, fx);
  const id = ++state.fetchedCount;
  const positions = [
    ...setBack,
    ...records.map(({ partition, offset, timestampMs }) => ({ partition, offset, timestampMs })),
  ];
  const isForPool = records.length >= POOL_MIN;
  const verify = verifierOf(state.chain!, state.crypto);
  const verifications = isForPool ? undefined : records.map(({ value }) => verify(value));
  const trace = traceOf(records);
  state.fetchedBatches.push({ id, positions, verifications, sinceMs: atMs, trace });
  if (isForPool && result.ok) {
    // The records are copied, because the bytes of a fetch are valid only during this step.
    fx.io('verify', { id, records: result.value.records.slice() });
  }
  judgeNext(state, fx, atMs);
};

export const verified = (
  state: State,
  { id, verifications }: Extract<Self, { kind: 'verified' }>,
  fx: Fx,
  atMs: number,
): void => {
  const batch = state.fetchedBatches.find((one) => one.id === id);
  if (batch === undefined) return;
  batch.verifications = verifications;
  judgeNext(state, fx, atMs);
};

/** Called when the outcomes of the oldest unsaved batch are on disk. */
export const batchSaved = (state: State, fx: Fx, atMs: number): void => {
  state.unsavedPolicies.shift();
  judgeNext(state, fx, atMs);
};

/** The policy ids that the messages name, including refused messages. Some messages have no readable id. */
const policiesOf = (verifications: Verifications): ReadonlySet<string> => {
  const named = new Set(verifications.map((one) => (one.ok ? one.value.id : one.error.policyId)));
  named.delete('');
  return named;
};

/** The removals whose ids newer policies of the same fetch have taken. Most fetches remove nothing. */
const supersededIn = (removed: readonly Entry[], verifications: Verifications): Set<Entry> => {
  if (removed.length === 0) return new Set();
  const updates = verifications.flatMap((one) => (one.ok ? one.value : []));
  const byId = Map.groupBy(updates, ({ id }) => id);
  return new Set(
    removed.filter(({ id, height }) => byId.get(id)?.some((one) => one.height > height)),
  );
};

const judgeNext = (state: State, fx: Fx, atMs: number): void => {
  const { fetchedBatches, unsavedPolicies } = state;
  while (
    !state.draining &&
    unsavedPolicies.length < UNSAVED_MAX &&
    fetchedBatches[0]?.verifications !== undefined
  ) {
    const { verifications, positions, sinceMs, trace } = fetchedBatches[0];
    const policies = policiesOf(verifications);
    if (unsavedPolicies.some((before) => !before.isDisjointFrom(policies))) break;
    fetchedBatches.shift();
    unsavedPolicies.push(policies);
    const batch = judgeAll(state, verifications, fx, atMs);
    honourAllowances(state, verifications, batch, atMs);
    const superseded = supersededIn(batch.remove, verifications);
    followTrace(trace, fx, () =>
      fx.io('enforce', {
        ...batch,
        apply: [...batch.apply.values()],
        superseded,
        positions,
        sinceMs,
      }),
    );
  }
  pollUpdates(state, fx);
};

/**
 * An allowance ends older blocks for good. They end in its own batch, so that none is written beside it and no crash can save it alone.
 * One that expired or was deleted before this agent read it never comes into force here, but must
 * end the same blocks as at the agents that read it in time.
 */
const honourAllowances = (
  state: State,
  verifications: Verifications,
  batch: GrowingBatch,
  atMs: number,
): void => {
  const allowed = verifications.flatMap((one): Allowance[] => {
    if (!one.ok || one.value.rule?.action !== 'allow') return [];
    const { id, rule, height, expiresMs } = one.value;
    // Such an allowance might never have come into force here, even in time.
    if (rule.guardrails.canary_scope === true || rule.guardrails.approval_required === true)
      return [];
    const isOver = expiresMs <= atMs || state.registry.entries.get(id)?.rule.action === 'remove';
    return isOver ? [{ id, rule, height }] : [];
  });
  for (const entry of batch.apply.values()) if (entry.rule.action === 'allow') allowed.push(entry);
  const ended = allowed.length === 0 ? undefined : endProhibited(state, atMs, allowed);
  for (const entry of ended?.remove ?? []) {
    batch.apply.delete(entry.id);
    batch.remove.push(entry);
  }
  for (const refusal of ended?.refused ?? []) batch.refused.push(refusal);
};

/** Once a host survey has succeeded, judges the policies that were held for it. */
export const judgeHeldForHost = (state: State, fx: Fx, atMs: number): void => {
  if (state.host.unseen !== undefined) return;
  const { entries } = state.registry;
  const held = heldForHost(state.registry, atMs);
  // The limits have counted a policy that was admitted before, and would now hold it because of itself.
  const isCounted = (entry: Entry) => entry.appliedAtMs > 0 || entry.failedWithNoop === true;
  const counted = held.filter(isCounted);
  if (counted.length > 0) fx.io('enforce', release(state, counted, atMs));
  const waiting = held.filter((entry) => !isCounted(entry));
  if (waiting.length === 0) return;
  for (const { id } of waiting) entries.delete(id);
  const verifications = waiting.map((entry) => ok({ ...entry, action: 'add' } as const));
  const batch = judgeAll(state, verifications, fx, atMs);
  const refusals = new Map(batch.refused.map((one) => [one.policyId, one]));
  for (const entry of waiting.filter(({ id }) => !entries.has(id))) {
    const why = refusals.get(entry.id);
    if (why !== undefined) entry.reason = codedReason(why);
    Object.assign(entry, { status: 'removed', endedAtMs: atMs });
    entries.set(entry.id, entry);
    batch.held.push(entry);
  }
  fx.io('enforce', { ...batch, apply: [...batch.apply.values()], positions: [], sinceMs: atMs });
};

type GrowingBatch = {
  /** Entries by policy id, in order of arrival. */
  readonly apply: Map<string, Entry>;
  readonly remove: Entry[];
  readonly renewed: Entry[];
  readonly held: Entry[];
  readonly refused: Refusal[];
  readonly admitted: Admission[];
};

/** The totals are cached across batches. They are recomputed only after a known policy changes or the host is surveyed again. */
const activeTotalsNow = (state: State, atMs: number): ActiveTotals => {
  state.activeTotals ??= {
    cut: cutOffPeers(desiredRules(state.registry, atMs), state.host),
    allowed: allowances(state.registry, atMs),
    ...countActive(state.registry, atMs),
  };
  // An expired policy frees its slot at once, even if no tick has marked it as expired yet.
  if (state.activeTotals.activeUntilMs <= atMs) {
    Object.assign(state.activeTotals, countActive(state.registry, atMs));
  }
  return state.activeTotals;
};

/** The copies that the validators send of one policy are one occasion. A later policy with the same id is another. */
const onArrival = (refusal: Refusal, verification: Verifications[number]): Refusal =>
  verification.ok ? { ...refusal, occasion: `height ${verification.value.height}` } : refusal;

const judgeAll = (
  state: State,
  verifications: Verifications,
  fx: Fx,
  atMs: number,
): GrowingBatch => {
  const { registry, host, admissions, crypto } = state;
  const batch: GrowingBatch = {
    ...{ apply: new Map(), remove: [], renewed: [] },
    ...{ held: [], refused: [], admitted: [] },
  };
  const totals = activeTotalsNow(state, atMs);
  totals.allowed = totals.allowed.filter((entry) => desired(entry, atMs));
  for (const verification of verifications) {
    const situation = {
      known: (id: string) => knownOf(registry, id, atMs),
      active: totals.active,
      lastMinute: countLastMinute(admissions, atMs),
      tooSoon: (rule: PolicyRule) => admissionCap(rule, { history: admissions, atMs, crypto }),
      isLetThrough: (id: string) => {
        const known = registry.entries.get(id);
        return state.approved.has(id) || (known !== undefined && desired(known, atMs));
      },
      host,
      cut: totals.cut,
      allowed: totals.allowed,
    };
    const verdict = verification.ok
      ? judge(verification.value, state.agentRules!, situation, atMs)
      : verification;
    if (!verdict.ok && verification.ok) noteRefusal(state, verification.value, verdict.error);
    if (!verdict.ok) batch.refused.push(onArrival(verdict.error, verification));
    else if (verdict.value.kind === 'held' || verdict.value.kind === 'barred') {
      const { kind, entry, why } = verdict.value;
      endDisplaced(state, entry, batch, atMs);
      const refusal = kind === 'held' ? hold(state, entry, why, fx) : bar(state, entry, why, atMs);
      batch.refused.push(refusal);
      batch.held.push(entry);
    } else if (verdict.value.kind !== 'known') {
      const { id, rule, expiresMs } = verdict.value.entry;
      const before = registry.entries.get(id);
      if (verdict.value.kind === 'remove' && before !== undefined && isActive(before, atMs)) {
        totals.active--; // This frees a slot for a later policy in the same batch.
      }
      if (!take(state, verdict.value, batch)) continue;
      if (rule.action === 'allow') {
        totals.allowed = allowances(registry, atMs);
        continue;
      }
      // A policy that failed earlier was already counted when it first arrived.
      if (before === undefined || !desired(before, atMs)) {
        totals.active++;
        totals.activeUntilMs = Math.min(totals.activeUntilMs, expiresMs);
        batch.admitted.push(recordAdmission(admissions, admissionOf(rule, crypto, atMs)));
      }
      for (const peer of cutOffPeers([rule], host)) totals.cut.add(peer);
    }
  }
  return batch;
};

/** Ends the policy whose id is taken by one that is not enforced. No tick would find it any more, so the backend would keep it. */
const endDisplaced = (state: State, next: Entry, batch: GrowingBatch, atMs: number): void => {
  const before = state.registry.entries.get(next.id);
  if (before === undefined || before.expiresMs === next.expiresMs) return;
  if (!inForce(before) && !desired(before, atMs)) return;
  Object.assign(before, { status: 'expired', endedAtMs: atMs });
  batch.apply.delete(before.id);
  batch.remove.push(before);
};

/** Records a verdict in the registry and the batch. Returns true if it adds a policy that is to be brought into force. */
const take = (
  state: State,
  verdict: Extract<Verdict, { kind: 'apply' | 'remove' }>,
  batch: GrowingBatch,
): boolean => {
  const { registry } = state;
  const { kind, entry } = verdict;
  const before = registry.entries.get(entry.id);
  registry.entries.set(entry.id, entry);
  if (before !== undefined) state.activeTotals = undefined;
  // The counts of stopped packets stay when a policy is removed or proven again.
  const isSamePolicy = kind === 'remove' || before?.expiresMs === entry.expiresMs;
  if (isSamePolicy && before !== undefined) Object.assign(entry, countsOf(before));
  if (kind === 'remove') {
    // A policy that is added and removed in the same batch never comes into force.
    batch.apply.delete(entry.id);
    entry.status = 'removed';
    batch.remove.push(entry);
    return false;
  }
  if (batch.apply.has(entry.id)) {
    batch.apply.set(entry.id, entry);
    return false;
  }
  // With another expiry this is a new policy, which has taken the id before a tick has ended the old one.
  if (before?.status === 'applied' && before.expiresMs === entry.expiresMs) {
    // A newer proof of a policy in force changes its record, not the firewall.
    // The entry stays the same object, because a write that is under way reports its outcome to that one.
    const { status, reason, turn, appliedAtMs } = before;
    Object.assign(before, entry, { status, reason, turn, appliedAtMs });
    registry.entries.set(entry.id, before);
    batch.renewed.push(before);
    return false;
  }
  if (before !== undefined) entry.turn = before.turn + 1;
  batch.apply.set(entry.id, entry);
  return true;
};
