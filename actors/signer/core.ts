/**
 * Signs detections and publishes them on the bus. A detection goes through these steps: it is
 * stored in the outbox, released by the limiter, signed, published as an anomaly and as evidence,
 * entered in the ledger, and answered.
 *
 * The anomaly is published first, because validators begin a block with the first message that they
 * get, and a policy has to wait only for the block with its anomaly. The evidence follows at once,
 * so that mostly the same block has room for it: later it would need one of its own. Only one
 * detection of an entity is on its way at a time, so that the messages of an entity stay in order.
 */

import { ensemble } from '#actors/ensemble/protocol.ts';
import { feedback } from '#actors/feedback/protocol.ts';
import { unreachable } from '#proto/result.ts';
import type { Core, Effects } from '#runtime/actor.ts';
import { answered, pausing, publish, publishAgain, withdraw } from '#runtime/bus/publisher.ts';
import type { SignerConfig } from './config.ts';
import { answerEarly } from './early-answers.ts';
import type { Release } from './envelope.ts';
import { exhaust, take, untilFree } from './limiter.ts';
import type { Accepted, Commands, Part, Self } from './messages.ts';
import { joinRound, untilRound } from './rounds.ts';
import { type Entry, entryOf, freshMsOf, init, type State } from './state.ts';

type Fx = Effects<Self, Commands>;
const HOUR_MS = 3_600_000;
const COUNTERS = 2 ** 32;
const TURN_MS = 10_000;
const QUIET_TURN_MS = 60_000;

const isFresh = (state: State, release: Release, atMs: number): boolean =>
  release.tsMs > 0 && Math.abs(atMs - release.tsMs) < state.freshMs;

/**
 * The time and the two nonces of a detection. If it was released before and is still fresh, it
 * keeps them, and so its bytes.
 */
const releaseOf = (state: State, entry: Entry, atMs: number): Release => {
  if (isFresh(state, entry.release, atMs)) return entry.release;
  const release = { tsMs: atMs, instance: state.instance, counter: state.counter };
  state.counter = (state.counter + 2) % COUNTERS;
  return release;
};

/** The time until the next round. It is 0 if no more detections can arrive, or if `inFlightMax` of them are already waiting. */
const untilReleaseMs = (state: State, atMs: number): number => {
  const { entries, busy, draining, ended, config } = state;
  const isWhole = draining || ended || entries.size - busy.size >= config.inFlightMax;
  return isWhole ? 0 : untilRound(state.rounds, atMs);
};

const beginTurn = ({ published }: State, entry: Entry, atMs: number): void => {
  entry.turn = { beganMs: atMs, published };
};

/**
 * A detection that the bus keeps refusing has to give up its place among those that are retried. Otherwise the detections for a
 * partition without a leader would keep all places from those that have failed only once. A turn is longer while nothing is published,
 * because the whole bus is probably away then. The next turn costs a release, so a turn ends only when the limiter has one to spare.
 */
const isTurnOver = (state: State, { turn }: Entry, atMs: number): boolean =>
  atMs - turn.beganMs >= (state.published > turn.published ? TURN_MS : QUIET_TURN_MS) &&
  untilFree(state.limiter, atMs) === 0;

/** Releases as many detections as the limiter, the entities and `inFlightMax` allow. */
const pump = (state: State, fx: Fx, atMs: number): void => {
  if (!state.loaded) return;
  const roundMs = untilReleaseMs(state, atMs);
  if (roundMs > 0) fx.after(roundMs, { kind: 'pump' }, 'pump');
  const { inFlightMax } = state.config;
  for (const entry of state.entries.values()) {
    if (entry.stage !== 'queued' || (roundMs > 0 && !entry.isDue)) continue;
    entry.isDue = true;
    if (state.busy.has(entry.entity) && !entry.hasFailed) continue;
    const underway = entry.hasFailed ? state.repeating : state.trying;
    if (underway.size >= inFlightMax) {
      // Every first attempt ends soon, and `pump` then runs again.
      if (!entry.hasFailed) return;
      continue;
    }
    const waitMs = take(state.limiter, atMs);
    if (waitMs > 0) {
      fx.emit('limited', 1);
      return fx.after(waitMs, { kind: 'pump' }, 'pump');
    }
    joinRound(state.rounds, atMs);
    state.busy.add(entry.entity);
    underway.add(entry.row);
    if (entry.hasFailed) beginTurn(state, entry, atMs);
    entry.stage = 'sending';
    if (entry.hasFailed && !isFresh(state, entry.release, atMs)) fx.emit('signed_afresh', 1);
    entry.release = releaseOf(state, entry, atMs);
    fx.io('sign', { row: entry.row, release: entry.release });
  }
};

const send = (state: State, entry: Entry, fx: Fx, atMs: number): void => {
  const { row, entity, left, bytes } = entry;
  if (bytes === undefined || !isFresh(state, entry.release, atMs)) {
    return queueAgain(state, entry, fx, atMs);
  }
  entry.underway = left.length;
  for (const part of left) {
    publish(state.publishers[part], { row, key: entity, value: bytes[part] }, fx);
  }
};

const vacate = ({ trying, repeating }: State, { row }: Entry): void => {
  trying.delete(row);
  repeating.delete(row);
};

/**
 * The detection goes back to the limiter: either there is no room to repeat it, or it needs a new
 * time and nonce, because validators refuse messages that are older than `blockTimeSkewMs`.
 */
const queueAgain = (state: State, entry: Entry, fx: Fx, atMs: number): void => {
  entry.stage = 'queued';
  entry.hasFailed = true;
  entry.bytes = undefined;
  vacate(state, entry);
  pump(state, fx, atMs);
};

/** Called when one part is no longer in flight. After the last part, the detection is finished or queued again. */
const landed = (state: State, entry: Entry, fx: Fx, atMs: number): void => {
  entry.underway -= 1;
  if (entry.underway > 0) return;
  if (entry.left.length > 0) return queueAgain(state, entry, fx, atMs);
  entry.stage = 'finishing';
  fx.io('finish', { row: entry.row, fate: entry.fate, atMs });
};

/** Notes that the ensemble waits for an entry that is in the outbox. */
const oweAnswer = (state: State, entry: Entry, fx: Fx): void => {
  if (state.isLive) state.unanswered.add(entry);
  answerEarly(state, fx);
};

/** The first failure decides whether a detection is repeated now, or waits in the queue for room. */
const failed = (state: State, entry: Entry, fx: Fx, atMs: number): void => {
  if (entry.hasFailed) return;
  entry.hasFailed = true;
  if (state.repeating.size >= state.config.inFlightMax) return;
  state.trying.delete(entry.row);
  state.repeating.add(entry.row);
  beginTurn(state, entry, atMs);
  pump(state, fx, atMs);
};

const partOf = (state: State, topic: string): Part =>
  topic === state.publishers.anomaly.topic ? 'anomaly' : 'evidence';

const onPublished = (
  state: State,
  message: Extract<Self, { readonly kind: 'published' }>,
  fx: Fx,
  atMs: number,
): void => {
  const part = partOf(state, message.topic);
  const attempt = answered(state.publishers[part], message, fx);
  if (attempt === undefined) return;
  const entry = state.entries.get(attempt.record.row)!;
  const { outcome } = attempt;
  if (outcome === 'failed') {
    // The outbox is durable, so a stop need not wait for a bus that does not answer.
    if (state.draining) return fx.stop('normal');
    failed(state, entry, fx, atMs);
    return answerEarly(state, fx);
  }
  if (outcome !== 'published') {
    fx.log('error', 'the bus has rejected a message permanently', { id: entry.id, part, outcome });
    if (part === 'anomaly') entry.fate = 'dropped';
  }
  entry.left = entry.left.filter((one) => one !== part);
  landed(state, entry, fx, atMs);
};

const onPublishAgain = (
  state: State,
  message: Extract<Self, { readonly kind: 'publishAgain' }>,
  fx: Fx,
  atMs: number,
): void => {
  const from = state.publishers[partOf(state, message.topic)];
  const entry = state.entries.get(pausing(from, message)!.row)!;
  if (state.repeating.has(entry.row)) {
    const goesOn = isFresh(state, entry.release, atMs) && !isTurnOver(state, entry, atMs);
    if (goesOn) return publishAgain(from, message, fx);
    // Later detections of its entity cannot overtake it, because the entity stays busy.
    state.entries.delete(entry.row);
    state.entries.set(entry.row, entry);
  }
  withdraw(from, message, fx);
  landed(state, entry, fx, atMs);
};

const END_AGAIN_MS = 5000;

/**
 * Notifies feedback that the source has ended and everything is published. The message is repeated periodically, because a restarted
 * feedback actor would otherwise wait for ever.
 */
const settleEnd = (state: State, fx: Fx): void => {
  if (!state.loaded || state.accepting > 0 || state.entries.size > 0) return;
  if (state.ended) {
    state.ended = false;
    fx.tell(feedback, { kind: 'drained', published: state.published, node: state.node });
    fx.after(END_AGAIN_MS, { kind: 'endAgain' }, 'endAgain');
  }
  if (state.draining) fx.stop('normal');
};

const onAccepted = (state: State, accepted: Accepted, fx: Fx, atMs: number): void => {
  state.accepting -= 1;
  const { id, contentHash, epoch, seq } = accepted;
  switch (accepted.outcome) {
    case 'queued': {
      const entry = entryOf(accepted.waiting);
      state.entries.set(entry.row, entry);
      fx.tell(feedback, { kind: 'detected', contentHash, atMs });
      fx.gauge('outbox', state.entries.size);
      oweAnswer(state, entry, fx);
      return pump(state, fx, atMs);
    }
    case 'known': {
      const entry = state.entries.get(accepted.row);
      // The detection was finished between the outbox lookup and this message, so it has been published.
      if (entry === undefined) break;
      entry.epoch = epoch;
      entry.seq = seq;
      return oweAnswer(state, entry, fx);
    }
    case 'duplicate':
      break;
    case 'refused':
      fx.emit('dropped', 1);
      fx.log('error', 'a detection is dropped', { id, reason: accepted.reason });
      fx.tell(ensemble, { kind: 'published', id, outcome: 'dropped', epoch, seq });
      return settleEnd(state, fx);
    default:
      return unreachable(accepted);
  }
  fx.emit('duplicates', 1);
  fx.tell(ensemble, { kind: 'published', id, outcome: 'duplicate', epoch, seq });
  settleEnd(state, fx);
};

const onFinished = (
  state: State,
  { row, fate }: Extract<Self, { readonly kind: 'finished' }>,
  fx: Fx,
  atMs: number,
): void => {
  const entry = state.entries.get(row);
  if (entry === undefined) return;
  state.entries.delete(row);
  state.unanswered.delete(entry);
  state.busy.delete(entry.entity);
  vacate(state, entry);
  const { id, epoch, seq } = entry;
  if (fate === 'published') {
    state.published += 1;
    fx.emit('stage_published', 1);
  } else fx.emit('dropped', 1);
  fx.gauge('outbox', state.entries.size);
  fx.tell(ensemble, { kind: 'published', id, outcome: fate, epoch, seq });
  answerEarly(state, fx);
  pump(state, fx, atMs);
  settleEnd(state, fx);
};

const onDetection = (
  state: State,
  message: Extract<Self, { readonly kind: 'detection' }>,
  fx: Fx,
  atMs: number,
): void => {
  const { kind: _, epoch, seq, isLive = false, ...detection } = message;
  state.isLive = isLive;
  const room = state.entries.size + state.accepting < state.config.outboxMax;
  state.accepting += 1;
  const sinceMs = atMs - state.config.ledgerKeepMs;
  fx.io('accept', { detection, epoch, seq, room, sinceMs });
};

type Loaded = Extract<Self, { readonly kind: 'loaded' }>;

/**
 * The latest time at which an earlier incarnation can have released a detection. One that is still in the outbox may have been sent again
 * until the end, and the ledger forgets after `ledgerKeepMs`.
 */
const lastReleaseMs = (
  { config }: State,
  { waiting, publishedMs = 0 }: Loaded,
  atMs: number,
): number =>
  waiting.some(({ release }) => release.tsMs > 0)
    ? atMs
    : Math.min(atMs, Math.max(publishedMs, atMs - config.ledgerKeepMs));

const onLoaded = (state: State, loaded: Loaded, fx: Fx, atMs: number): void => {
  const { node, instance, waiting, skewMs } = loaded;
  state.loaded = true;
  state.node = node;
  state.freshMs = freshMsOf(state.config, skewMs);
  state.instance = instance;
  for (const one of waiting) {
    if (!state.entries.has(one.row)) state.entries.set(one.row, entryOf(one));
  }
  exhaust(state.limiter, lastReleaseMs(state, loaded, atMs));
  if (waiting.length > 0)
    fx.log('info', 'resuming with unsent detections', { waiting: waiting.length });
  fx.gauge('outbox', state.entries.size);
  pump(state, fx, atMs);
  settleEnd(state, fx);
};

const step = (state: State, message: Self, fx: Fx, atMs: number): void => {
  switch (message.kind) {
    case 'detection':
      return onDetection(state, message, fx, atMs);
    case 'ended':
      state.ended = true;
      pump(state, fx, atMs);
      return settleEnd(state, fx);
    case 'endAgain':
      state.ended = true;
      return settleEnd(state, fx);
    case 'loaded':
      return onLoaded(state, message, fx, atMs);
    case 'accepted':
      return onAccepted(state, message.accepted, fx, atMs);
    case 'signed': {
      const entry = state.entries.get(message.row);
      if (entry === undefined) return;
      entry.bytes = { evidence: message.evidence, anomaly: message.anomaly };
      return send(state, entry, fx, atMs);
    }
    case 'published':
      return onPublished(state, message, fx, atMs);
    case 'publishAgain':
      return onPublishAgain(state, message, fx, atMs);
    case 'finished':
      return onFinished(state, message, fx, atMs);
    case 'pump':
      return pump(state, fx, atMs);
    case 'drainOver':
      return fx.stop('normal');
    case 'prune': {
      const { ledgerKeepMs, ledgerMax } = state.config;
      fx.io('prune', { beforeMs: atMs - ledgerKeepMs, countMax: ledgerMax });
      return fx.after(HOUR_MS, { kind: 'prune' }, 'prune');
    }
    default:
      return unreachable(message);
  }
};

export const core: Core<SignerConfig, State, Self, Commands> = {
  init,
  start: (state, fx, atMs) => {
    fx.io('load', {});
    step(state, { kind: 'prune' }, fx, atMs);
  },
  step,
  /**
   * A stop waits until the outbox is empty, for at most `drainMaxMs`. What is left is published
   * after the next start.
   */
  drain: (state, fx, atMs) => {
    state.draining = true;
    fx.after(state.config.drainMaxMs, { kind: 'drainOver' }, 'drain');
    pump(state, fx, atMs);
    settleEnd(state, fx);
  },
};
