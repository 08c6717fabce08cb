/** Records what became of each policy, acknowledges it, and plans the next comparison with the backend. */

import { HOST_UNSEEN } from '#proto/ack-codes.ts';
import { formatCidr } from '#proto/ip.ts';
import { ackApplied, ackFailed, signAcks, type UnsignedAck } from '../acks/acks.ts';
import { type Applied, PACKET_COUNTS } from '../backends/backend.ts';
import type { Reconciled } from '../backends/reconciliation.ts';
import { heldForHost } from '../guardrails/held-policies.ts';
import type { HostNetwork } from '../guardrails/protected-addresses.ts';
import { prohibitionOf } from '../guardrails/verdict.ts';
import type { Refusal } from '../proof/verification.ts';
import type { Batch, Fx, Self, State } from '../state.ts';
import { allDesired, allowances, desired, type Entry, isLeaving, viewOf } from './registry.ts';
import { reviewEffects } from './review.ts';

const MS_PER_S = 1000;
/** What the backend refused or lost is tried again so soon. */
const RETRY_MS = 5000;
/** Lines of the live view that one batch may fill; it shows the newest hundred. */
const NOTICES_MAX = 16;
/** After writes, many of them together, every element is read back. */
const READ_BACK_MS = 1000;
/** Where reading takes long: so many times longer passes between two, at most `reconcileMs`. */
const READ_BACK_PAUSE = 10;

const announce = (entry: Entry, atMs: number, fx: Fx): void => {
  const targets = viewOf(entry).targets.join(', ');
  const ttlS = Math.round((entry.expiresMs - atMs) / MS_PER_S);
  const how = entry.reason === '' ? '' : ` (${entry.reason})`;
  const text = `${entry.rule.action} ${targets} for ${ttlS} s${how}`;
  fx.signal({ kind: 'notice', topic: 'policy', text });
};

/** The new status of an entry and what is said of it. */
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
  if (outcome.ok) {
    // A limit that is released, or limits again, has been applied before.
    if (entry.status !== 'applied') {
      entry.status = 'applied';
      entry.appliedAtMs = atMs;
      fx.emit('stage_applied', 1);
      fx.emit('proposal_to_applied_seconds', Math.max(0, atMs - entry.committedMs) / MS_PER_S);
    }
    if (isShown) announce(entry, atMs, fx);
    return ackApplied(entry, signer, atMs);
  }
  entry.status = 'failed';
  fx.emit('failed', 1);
  const { code, reason } = outcome;
  fx.log('warn', 'a policy is not in force', { id: entry.id, code, reason });
  return ackFailed({ ...entry, policyId: entry.id, code, reason }, signer, atMs);
};

const end = (entry: Entry, atMs: number, fx: Fx): void => {
  // What is held may come into force again, and was counted when it was held.
  if (entry.status === 'held') return;
  if (entry.status !== 'expired') entry.status = 'removed';
  entry.endedAtMs = atMs;
  fx.emit(entry.status, 1);
};

/** An operator's removal is acknowledged like a policy: whoever ordered it hears that the firewall has obeyed. */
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
    entry.reason = reason;
    fx.emit('failed', 1);
    fx.log('warn', 'a removal has failed', { id: entry.id, code, reason });
    return ackFailed({ ...entry, policyId: entry.id, code, reason }, state.signer!, atMs);
  }
  entry.reason = outcome.reason === '' ? 'removed' : `removed (${outcome.reason})`;
  entry.appliedAtMs = atMs;
  end(entry, atMs, fx);
  const text = `the policy for ${viewOf(entry).targets.join(', ')} is taken back`;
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
    drafts.push(recordOutcome(state, entry, outcomes[k]!, fx, atMs, k < NOTICES_MAX));
  }
  const unsaid = outcomes.slice(NOTICES_MAX, batch.apply.length).filter(({ ok }) => ok).length;
  if (unsaid > 0) {
    fx.signal({ kind: 'notice', topic: 'policy', text: `and ${unsaid} more policies` });
  }
  for (const [k, entry] of batch.remove.entries()) {
    const outcome = outcomes[batch.apply.length + k]!;
    if (entry.rule.action === 'remove') drafts.push(recordRemoval(state, entry, outcome, fx, atMs));
    else end(entry, atMs, fx);
  }
  for (const refused of batch.refused) {
    fx.emit('refused', 1);
    fx.log('warn', 'a policy is refused', { ...refused });
    // What names no policy cannot be acknowledged; it is counted and logged.
    if (refused.policyId !== '') drafts.push(ackFailed(refused, state.signer!, atMs));
  }
  if (outcomes.some((one) => !one.ok)) retrySoon(state, fx);
  else if (outcomes.length + batch.remove.length > 0 && !state.readBackDue) {
    state.readBackDue = true;
    compareIn(Math.max(READ_BACK_MS, READ_BACK_PAUSE * state.comparingMs), state, fx);
  }
  const entries = [...batch.apply, ...batch.remove, ...batch.renewed, ...batch.held];
  if (batch.remove.length > 0 || outcomes.some((one) => !one.ok)) state.activeTotals = undefined;
  const { positions, admitted } = batch;
  const acks = signAcks(drafts, state.signer!);
  fx.io('save', { entries, acks, forgotten: [], positions, admitted });
  if (batch.apply.some(({ rule }) => rule.action === 'allow')) removeProhibited(state, fx, atMs);
};

const retrySoon = (state: State, fx: Fx): void => compareIn(RETRY_MS, state, fx);

const compareIn = (ms: number, state: State, fx: Fx): void =>
  fx.after(Math.min(ms, state.config.reconcileMs), { kind: 'reconcile' }, 'reconcile');

/** Only what has changed is said: the acknowledgement of a policy that went on as before stands. */
export const reconciled = (
  state: State,
  message: Extract<Self, { kind: 'reconciled' }>,
  fx: Fx,
  atMs: number,
): void => {
  const { found } = message;
  state.comparingMs = atMs - state.comparedAtMs;
  // What failed before was not in force, so it was not lost.
  const drifted = found.missing.filter(({ status }) => status !== 'failed').length;
  const changed: Entry[] = [];
  const drafts: UnsignedAck[] = [];
  for (const [k, outcome] of found.outcomes.entries()) {
    const entry = message.desired[k]!;
    const isKnown = state.registry.entries.get(entry.id) === entry && desired(entry, atMs);
    const isNews = outcome.ok ? entry.status !== 'applied' : entry.status !== 'failed';
    if (!isKnown || !isNews) continue;
    // The same fact has the same id; one that comes about again is another one.
    entry.turn++;
    drafts.push(recordOutcome(state, entry, outcome, fx, atMs));
    changed.push(entry);
  }
  const wanted = new Set(message.desired.map((entry) => entry.id));
  // A comparison that began before the removal was heard says nothing about it.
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
    fx.log('error', 'the firewall rules cannot be read or written', { ...found.fault });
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
 * What was found in force, and stays so, of what is committed: of nothing is that known where nothing can be read. What
 * people hold back is not missing; what waits for a look at the host is.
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

/** `status` shows the fact until the agent says otherwise. */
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

/** What may not be blocked wins over what is blocked already. */
const removeProhibited = (state: State, fx: Fx, atMs: number): void => {
  const batch = endProhibited(state, atMs);
  if (batch !== undefined) fx.io('enforce', batch);
};

/** Marks what may not be blocked as removed. Returns what the backend has to do for that; undefined for nothing. */
export const endProhibited = (state: State, atMs: number): Batch | undefined => {
  const remove: Entry[] = [];
  const refused: Refusal[] = [];
  const allowed = allowances(state.registry, atMs);
  for (const entry of allDesired(state.registry, atMs)) {
    const why = prohibitionOf(entry, state.agentRules!, state.host, allowed);
    // What is in force was allowed when the host was seen last.
    if (why === undefined || why.code === HOST_UNSEEN) continue;
    entry.status = 'removed';
    entry.endedAtMs = atMs;
    remove.push(entry);
    refused.push({ policyId: entry.id, ...why, ruleHash: entry.ruleHash });
  }
  if (remove.length === 0) return undefined;
  state.activeTotals = undefined;
  const nothing = { apply: [], renewed: [], held: [], admitted: [], positions: [] };
  return { ...nothing, remove, refused, sinceMs: atMs };
};
