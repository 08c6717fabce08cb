/**
 * Reviews what the policies in force do to the clients of the host. A policy that stops too much of their traffic is taken back
 * and held until a person approves it. A limit that has had nothing to limit for a while is released: from then on it only
 * counts, and limits again as soon as the attack comes back.
 */
import { HARMS_CLIENTS } from '#proto/ack-codes.ts';
import type { PolicyEffect } from '../backends/backend.ts';
import { passesPerS } from '../guardrails/admission.ts';
import { hold } from '../guardrails/held-policies.ts';
import type { Refusal } from '../proof/verification.ts';
import { type Fx, NO_CHANGES, type State } from '../state.ts';
import { type Entry, restartIdleTime } from './registry.ts';

/** A policy that an operator has ordered or approved is never withdrawn here, because a person decided on it. */
const harmOf = (state: State, entry: Entry, { collateralPackets }: PolicyEffect): number =>
  entry.anomaly === '' || state.approved.has(entry.id) ? 0 : collateralPackets;

const takeBack = (state: State, entry: Entry, effect: PolicyEffect, fx: Fx): Refusal => {
  const { collateralPackets: packets } = effect;
  const reason = `it stopped ${packets} packets of clients from before the attack, more than ${state.config.knownPacketsMax}`;
  // Feedback proposes thresholds from the incidents that these acknowledgements name.
  return { ...hold(state, entry, { code: HARMS_CLIENTS, reason }, fx), anomaly: entry.anomaly };
};

/** Releases an idle limit, or resumes it when the attack returns. Returns true in both cases, because the limit must be rewritten. */
const followAttack = (
  entry: Entry,
  { strangersPerS }: PolicyEffect,
  idleMs: number,
  atMs: number,
): boolean => {
  const { action, guardrails } = entry.rule;
  const isLimit = action === 'rate_limit' && guardrails.dry_run !== true;
  if (!isLimit) return false;
  if (strangersPerS === undefined) {
    restartIdleTime(entry);
    return false;
  }
  const { idleSinceMs = 0, isReleased = false } = entry;
  if (strangersPerS > passesPerS(entry.rule)) {
    entry.idleSinceMs = 0;
    entry.isReleased = false;
    return isReleased;
  }
  if (idleSinceMs === 0) entry.idleSinceMs = atMs;
  if (isReleased || idleSinceMs === 0 || atMs - idleSinceMs < idleMs) return false;
  entry.isReleased = true;
  return true;
};

/** `effects` holds the backend's observations by policy id. */
export const reviewEffects = (
  state: State,
  effects: ReadonlyMap<string, PolicyEffect>,
  fx: Fx,
  atMs: number,
): void => {
  const remove: Entry[] = [];
  const refused: Refusal[] = [];
  const apply: Entry[] = [];
  const counted: Entry[] = [];
  let packets = 0;
  for (const [id, effect] of effects) {
    const entry = state.registry.entries.get(id);
    if (entry?.status !== 'applied') continue;
    packets += effect.knownPackets;
    const isNews = (entry.knownPackets ?? 0) !== effect.knownPackets;
    entry.knownPackets = effect.knownPackets;
    const harm = harmOf(state, entry, effect);
    const isHarmful = harm > state.config.knownPacketsMax;
    // A count above the bound is not kept, because a restarted agent might act on it before it has read the approvals.
    entry.collateralPackets = isHarmful ? 0 : harm;
    if (isHarmful) {
      refused.push(takeBack(state, entry, effect, fx));
      remove.push(entry);
    } else if (followAttack(entry, effect, state.config.idleLimitMs, atMs)) {
      entry.turn++;
      apply.push(entry);
    } else if (isNews) counted.push(entry);
  }
  fx.gauge('known_client_packets', packets);
  if (apply.length + remove.length > 0) {
    fx.io('enforce', { ...NO_CHANGES, apply, remove, refused, sinceMs: atMs });
  }
  if (counted.length > 0) {
    fx.io('save', { entries: counted, acks: [], forgotten: [], positions: [], admitted: [] });
  }
};
