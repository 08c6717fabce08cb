/** Records what became of each policy, acknowledges it, and plans the next comparison with the backend. */

import { HOST_UNSEEN, holderOf, NOT_REMOVED } from '#proto/ack-codes.ts';
import { formatCidr } from '#proto/ip.ts';
import { listedTargets } from '#proto/policy.ts';
import { ackApplied, ackFailed, signAcks, type UnsignedAck } from '../acks/acks.ts';
import { type Applied, type FaultCode, PACKET_COUNTS } from '../backends/backend.ts';
import type { Reconciled } from '../backends/reconciliation.ts';
import { RULES_MAY_REMAIN } from '../brake/messages.ts';
import { heldForHost, refusalOf } from '../guardrails/held-policies.ts';
import type { HostNetwork } from '../guardrails/protected-addresses.ts';
import { type Allowance, EARLIER_CHAIN, prohibitionOf } from '../guardrails/verdict.ts';
import type { Refusal } from '../proof/verification.ts';
import { type Batch, type Fx, NO_CHANGES, type Self, type State } from '../state.ts';
import {
  allDesired,
  allHeld,
  allowances,
  codedReason,
  desired,
  type Entry,
  isLeaving,
  restartIdleTime,
} from './registry.ts';
import { reviewEffects } from './review.ts';

const MS_PER_S = 1000;
/** The delay before policies that the backend refused or lost are retried. */
const RETRY_MS = 5000;
/** The maximum number of policies that one batch announces in the live view, which shows the newest hundred lines. */
const NOTICES_MAX = 16;
/** The delay after a write until all elements are read back. Writes within this time share one read-back. */
const READ_BACK_MS = 1000;
/** If reading is slow, the delay is this multiple of the last comparison's duration, but at most `reconcileMs`. */
const READ_BACK_PAUSE = 10;

const announce = (entry: Entry, atMs: number, fx: Fx): void => {
  const targets = listedTargets(entry.rule).join(', ');
  const ttlS = Math.round((entry.expiresMs - atMs) / MS_PER_S);
  const how = entry.reason === '' ? '' : ` (${entry.reason})`;
  const text = `${entry.rule.action} ${targets} for ${ttlS} s${how}`;
  fx.signal({ kind: 'notice', topic: 'policy', text });
};

/** Updates the status of an entry from its outcome, and returns the acknowledgement. */
const recordOutcome = (
  state: State,
  entry: Entry,
  outcome: Applied,
  fx: Fx,
  atMs: number,
  isShown = true,
): UnsignedAck => {
  const signer = state.signer!;
  entry.reason = outcome.reason;
  if (!outcome.ok && state.config.backend === 'noop') entry.failedWithNoop = true;
  else delete entry.failedWithNoop;
  if (outcome.ok) {
    // A limit that is released or resumed already has the status `applied`, and is not counted again.
    if (entry.status !== 'applied') {
      entry.status = 'applied';
      entry.appliedAtMs = atMs;
      restartIdleTime(entry);
      fx.emit('stage_applied', 1);
      fx.emit('proposal_to_applied_seconds', Math.max(0, atMs - entry.committedMs) / MS_PER_S);
    }
    if (isShown) announce(entry, atMs, fx);
    return ackApplied(entry, signer, atMs);
  }
  entry.status = 'failed';
  entry.failedWith = outcome.code;
  fx.emit('failed', 1);
  const { code, reason } = outcome;
  fx.log('warn', 'a policy is not in force', { id: entry.id, code, reason });
  return ackFailed({ ...entry, policyId: entry.id, code, reason }, signer, atMs);
};

const hasEnded = ({ status }: Entry): boolean => status === 'removed' || status === 'expired';

const end = (entry: Entry, atMs: number, fx: Fx): void => {
  // A policy that was taken back has not ended: it is held, or has been approved since.
  if (!hasEnded(entry)) return;
  entry.endedAtMs = atMs;
  fx.emit(entry.status, 1);
};

/** A removal is acknowledged like a policy, so that the operator learns whether the firewall has carried it out. */
const recordRemoval = (
  state: State,
  entry: Entry,
  outcome: Applied,
  fx: Fx,
  atMs: number,
): UnsignedAck => {
  entry.status = 'removed';
  if (!outcome.ok) {
    const { code, reason } = outcome;
    entry.reason = `${NOT_REMOVED}${reason}`;
    fx.emit('failed', 1);
    fx.log('warn', 'a removal has failed', { id: entry.id, code, reason });
    return ackFailed({ ...entry, policyId: entry.id, code }, state.signer!, atMs);
  }
  entry.reason = outcome.reason === '' ? 'removed' : `removed (${outcome.reason})`;
  entry.appliedAtMs = atMs;
  end(entry, atMs, fx);
  const text = `the policy for ${listedTargets(entry.rule).join(', ')} is taken back`;
  fx.signal({ kind: 'notice', topic: 'policy', text });
  return ackApplied(entry, state.signer!, atMs);
};

export const enforced = (
  state: State,
  message: Extract<Self, { kind: 'enforced' }>,
  fx: Fx,
  atMs: number,
): void => {
  const { batch, outcomes } = message;
  const drafts: UnsignedAck[] = [];
  if (batch.apply.length > 0) {
    fx.emit('heard_to_applied_seconds', (atMs - batch.sinceMs) / MS_PER_S);
  }
  for (const [k, entry] of batch.apply.entries()) {
    const { status, reason } = entry;
    // A policy that ended or was taken back while it was being written stays so, because its removal is already queued.
    const isOvertaken = hasEnded(entry) || status === 'held';
    drafts.push(recordOutcome(state, entry, outcomes[k]!, fx, atMs, k < NOTICES_MAX));
    if (isOvertaken) Object.assign(entry, { status, reason });
  }
  const unsaid = outcomes.slice(NOTICES_MAX, batch.apply.length).filter(({ ok }) => ok).length;
  if (unsaid > 0) {
    fx.signal({ kind: 'notice', topic: 'policy', text: `and ${unsaid} more policies` });
  }
  for (const refused of batch.refused) {
    fx.emit('refused', 1);
    const { occasion: _, ...said } = refused;
    fx.log('warn', 'a policy is refused', said);
    // A message without a policy id cannot be acknowledged, so it is only counted and logged.
    if (refused.policyId !== '') drafts.push(ackFailed(refused, state.signer!, atMs));
  }
  // Readers take the last acknowledgement of an id for its state. So a removal comes last, unless a newer policy has taken its id.
  for (const [k, entry] of batch.remove.entries()) {
    const outcome = outcomes[batch.apply.length + k]!;
    if (entry.rule.action !== 'remove') {
      end(entry, atMs, fx);
      continue;
    }
    const ack = recordRemoval(state, entry, outcome, fx, atMs);
    if (batch.superseded?.has(entry)) drafts.unshift(ack);
    else drafts.push(ack);
  }
  const waitMs = outcomes.some((one) => !one.ok)
    ? RETRY_MS
    : Math.max(READ_BACK_MS, READ_BACK_PAUSE * state.comparingMs);
  // Setting the timer starts it anew, so a stream of writes that each set it would put off the comparison for good.
  if (outcomes.length + batch.remove.length > 0 && waitMs < (state.readBackMs ?? Infinity)) {
    state.readBackMs = waitMs;
    compareIn(waitMs, state, fx);
  }
  const entries = [...batch.apply, ...batch.remove, ...batch.renewed, ...batch.held];
  // A batch may hold several versions of one policy, and the store keeps the one that it is given last.
  entries.sort((a, b) => a.anchorHeight - b.anchorHeight);
  if (batch.remove.length > 0 || outcomes.some((one) => !one.ok)) state.activeTotals = undefined;
  const { positions, admitted } = batch;
  const acks = signAcks(drafts, state.signer!);
  fx.io('save', { entries, acks, forgotten: [], positions, admitted });
  if (batch.apply.some(({ rule }) => rule.action === 'allow')) removeProhibited(state, fx, atMs);
};

const retrySoon = (state: State, fx: Fx): void => compareIn(RETRY_MS, state, fx);

const compareIn = (ms: number, state: State, fx: Fx): void =>
  fx.after(Math.min(ms, state.config.reconcileMs), { kind: 'reconcile' }, 'reconcile');

/** An overloaded backend may give another of these at every retry. */
const TRANSIENT: ReadonlySet<string> = new Set<FaultCode>([
  'timed-out',
  'unreachable',
  'too-busy',
  'conflict',
  'not-verified',
]);

/** Whether an outcome differs enough from the last one to be acknowledged. Retries must not acknowledge every policy again. */
const isNews = ({ status, reason, failedWith }: Entry, outcome: Applied): boolean => {
  if (status !== (outcome.ok ? 'applied' : 'failed')) return true;
  if (reason === outcome.reason) return false;
  if (outcome.ok || failedWith === undefined || holderOf(failedWith) === 'brake') return true;
  // Only the codes are compared, because the firewall may word its refusal differently at every retry.
  return failedWith !== outcome.code && !TRANSIENT.has(outcome.code);
};

/** Only changes are acknowledged. For an unchanged policy, the earlier acknowledgement remains valid. */
export const reconciled = (
  state: State,
  message: Extract<Self, { kind: 'reconciled' }>,
  fx: Fx,
  atMs: number,
): void => {
  const { found } = message;
  state.comparingMs = atMs - state.comparedAtMs;
  // A policy that had failed was not in force, so its absence is not drift.
  const drifted = found.missing.filter(({ status }) => status !== 'failed').length;
  const changed: Entry[] = [];
  const drafts: UnsignedAck[] = [];
  for (const [k, outcome] of found.outcomes.entries()) {
    const entry = message.desired[k]!;
    const isKnown = state.registry.entries.get(entry.id) === entry && desired(entry, atMs);
    if (!isKnown || !isNews(entry, outcome)) continue;
    // Identical outcomes have the same acknowledgement id. A new turn gives a recurring outcome a new id.
    entry.turn++;
    drafts.push(recordOutcome(state, entry, outcome, fx, atMs));
    changed.push(entry);
  }
  const wanted = new Set(message.desired.map((entry) => entry.id));
  // A comparison that began before a removal arrived cannot confirm that removal.
  const leaving = [...state.registry.entries.values()].filter(
    (entry) => isLeaving(entry) && !wanted.has(entry.id),
  );
  for (const entry of found.isEqual ? leaving : []) {
    entry.turn++;
    drafts.push(recordRemoval(state, entry, { id: entry.id, ok: true, reason: '' }, fx, atMs));
    changed.push(entry);
  }
  if (changed.length > 0) {
    state.activeTotals = undefined;
    const acks = signAcks(drafts, state.signer!);
    fx.io('save', { entries: changed, acks, forgotten: [], positions: [], admitted: [] });
  }
  const isOpen = leaving.length > 0 && !found.isEqual;
  if (isOpen || found.outcomes.some((one) => !one.ok)) retrySoon(state, fx);
  if (found.fault !== undefined && state.fault?.reason !== found.fault.reason) {
    const effect = state.brake === undefined ? '' : `: ${RULES_MAY_REMAIN}`;
    fx.log('error', `the firewall rules cannot be read or written${effect}`, { ...found.fault });
  }
  state.fault = found.fault;
  fx.gauge('backend_up', found.fault === undefined ? 1 : 0);
  state.coverage = coverageOf(state, message, atMs);
  fx.gauge('coverage_ratio', state.coverage);
  if (found.fault !== undefined) return retrySoon(state, fx);
  report(state, found, drifted, fx);
  reviewEffects(state, found.effects, fx, atMs);
};

/**
 * The share of committed policies that were found in force and still are; 0 if the backend cannot be read. Policies that wait for
 * approval do not count as missing, but policies that wait for the host survey do.
 */
const coverageOf = (
  { registry }: State,
  { desired: wanted, found }: Extract<Self, { kind: 'reconciled' }>,
  atMs: number,
): number => {
  const all = wanted.length + heldForHost(registry, atMs).length;
  if (all === 0) return 1;
  if (found.fault !== undefined) return 0;
  const failed = found.outcomes.filter(({ ok }) => !ok).length;
  return (wanted.length - Math.max(found.missing.length, failed)) / all;
};

const report = (state: State, found: Reconciled, drifted: number, fx: Fx): void => {
  state.packets = found.packets;
  for (const action of PACKET_COUNTS) fx.gauge(`packets_${action}`, found.packets[action]);
  const differed = drifted + found.foreign > 0;
  if (differed && !state.repaired) compareIn(READ_BACK_MS, state, fx);
  state.repaired = differed;
  if (!differed) return;
  fx.emit('drift_repaired', drifted + found.foreign);
  fx.log('warn', 'the firewall differed from the committed policies and was repaired', {
    missing: drifted,
    foreign: found.foreign,
  });
};

const protectedOf = ({ own, gateways, resolvers, admins, services }: HostNetwork): string =>
  [own, gateways, resolvers, admins, services].map((list) => list.map(formatCidr).join()).join('|');

const limitationsOf = ({ limitations = [] }: HostNetwork): string => limitations.join('; ');

/** Reports the limitations of the host. `status` shows them until the agent reports new ones. */
export const tellLimitations = (host: HostNetwork, fx: Fx): void => {
  fx.signal({ kind: 'fact', name: 'limitations', value: limitationsOf(host) });
  for (const one of host.limitations ?? []) fx.log('warn', one);
};

export const surveyed = (state: State, host: HostNetwork, fx: Fx, atMs: number): void => {
  const isNews = protectedOf(host) !== protectedOf(state.host);
  if (limitationsOf(host) !== limitationsOf(state.host)) tellLimitations(host, fx);
  state.host = host;
  state.activeTotals = undefined;
  if (isNews) removeProhibited(state, fx, atMs);
};

/** Removes policies that have become prohibited, because the protection of an address overrides an existing block. */
const removeProhibited = (state: State, fx: Fx, atMs: number): void => {
  const batch = endProhibited(state, atMs);
  if (batch !== undefined) fx.io('enforce', batch);
};

/** Marks prohibited policies as removed. Returns the batch for the backend, or undefined if there is nothing to remove. */
export const endProhibited = (
  state: State,
  atMs: number,
  allowed: readonly Allowance[] = allowances(state.registry, atMs),
): Batch | undefined => {
  const remove: Entry[] = [];
  const refused: Refusal[] = [];
  for (const entry of [...allDesired(state.registry, atMs), ...allHeld(state.registry, atMs)]) {
    const why = prohibitionOf(entry, state.agentRules!, state.host, allowed);
    // A failed survey removes nothing, because the policies in force passed this check after the last successful survey.
    if (why === undefined || why.code === HOST_UNSEEN) continue;
    // A held policy is checked again when it is approved, but an allowance may be over by then.
    if (entry.status === 'held' && why.code !== 'allowed' && why !== EARLIER_CHAIN) continue;
    entry.status = 'removed';
    entry.reason = codedReason(why);
    entry.endedAtMs = atMs;
    remove.push(entry);
    refused.push(refusalOf(entry, why));
  }
  if (remove.length === 0) return undefined;
  state.activeTotals = undefined;
  return { ...NO_CHANGES, remove, refused, sinceMs: atMs };
};
