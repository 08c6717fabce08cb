/**
 * Collects the verdicts on each batch, decides the batches in order and passes detections to the signer. Telemetry may read on once
 * the signer has answered for every detection of a batch. All state belongs to one epoch.
 */

import { learning } from '#actors/feedback/protocol.ts';
import { math } from '#actors/math/protocol.ts';
import { ml } from '#actors/ml/protocol.ts';
import { rules } from '#actors/rules/protocol.ts';
import { signer } from '#actors/signer/protocol.ts';
import { telemetry } from '#actors/telemetry/protocol.ts';
import type { Crypto } from '#proto/crypto.ts';
import { parseCidr } from '#proto/ip.ts';
import { newLru } from '#proto/lru.ts';
import { unreachable } from '#proto/result.ts';
import type { Address, Core, Effects, MessagesTo, Terminated } from '#runtime/actor.ts';
import { countBatch } from './batch-metrics.ts';
import {
  type BatchMessage,
  citationOf,
  hear,
  isLive,
  keepEarly,
  type Pending,
  pendingOf,
  recycle,
  type VerdictMessage,
} from './batches.ts';
import type { EnsembleConfig } from './config.ts';
import { type Deciding, decide, growthDue } from './decide.ts';
import { newIncidents } from './incidents.ts';
import { holdsBack, type LearnedSelf, type Learner, learn, newLearner } from './learned.ts';
import { noticeOf } from './notice.ts';
import {
  answered,
  answeredUpTo,
  clearOutbox,
  due,
  enqueue,
  isEmpty,
  newOutbox,
  type Outbox,
  pruneIds,
  unsend,
} from './outbox.ts';
import { ENGINES, type Engine, type ensemble } from './protocol.ts';
import { newRecall } from './recall.ts';

/** The batch stops waiting for the engine `only`, or for all engines if none is named. */
type Deadline = {
  readonly kind: 'deadline';
  readonly epoch: number;
  readonly seq: number;
  readonly only?: Engine;
};

export type Self =
  | LearnedSelf
  | MessagesTo<typeof ensemble>
  | Deadline
  | { readonly kind: 'engineDown'; readonly engine: Engine }
  | { readonly kind: 'signerDown'; readonly terminated: Terminated }
  | { readonly kind: 'sendDue' }
  | { readonly kind: 'watchAgain'; readonly who: Engine | 'signer' };

type Fx = Effects<Self>;

export type State = {
  /** The configuration, with the thresholds that are in force. */
  config: EnsembleConfig;
  readonly learner: Learner;
  deciding: Deciding;
  epoch: number;
  /** Sorted by `seq`. The oldest batch is decided first. */
  pending: Pending[];
  /** Verdicts that came before their batch did. */
  early: VerdictMessage[];
  readonly outbox: Outbox;
  /** The newest decided batch, and the newest batch that was confirmed to telemetry as processed. */
  decidedSeq: number;
  processedSeq: number;
  /** A recording is partly read. After a crash it is read again from its beginning. */
  isAmid: boolean;
  isLive: boolean;
  /** When a detection was last sent, and the current time. */
  toldMs: number;
  nowMs: number;
  /** By engine, the number of missed deadlines and crashes since its last verdict. */
  readonly misses: { [E in Engine]: number };
  ended: boolean;
  endTold: boolean;
};

/** The number of recent scores that are remembered, one per engine, threat family and address. */
const RECALL_ENTRIES_MAX = 8_192;

/**
 * The results for a recording must not depend on how busy the machine is, so this deadline only catches an engine that hangs. A crash
 * is reported by `engineDown`.
 */
const RECORDED_DEADLINE_MS = 600_000;

/** After this many misses, batches stop waiting for an engine until it sends a verdict again. */
const MISSES_MAX = 3;

/** Within a recording, reading continues while fewer than this many detections wait for the signer. */
const UNANSWERED_MAX = 32;
/** While reading continues, detections are collected for this long and sent together, which costs the validators less. */
const TOGETHER_MS = 3_000;

const WATCH_AGAIN_MS = 1_000;

/** These sources see every flow, not a sample. */
const PACKET_SOURCES: ReadonlySet<string> = new Set(['pcap', 'live']);

const ENGINE_ADDRESSES: { readonly [E in Engine]: Address } = { rules, math, ml };

const deadlineKey = (seq: number): string => `deadline-${seq}`;

const freshDeciding = (config: EnsembleConfig, crypto: Pick<Crypto, 'sha256'>): Deciding => ({
  config,
  networks: config.protected.flatMap((text) => parseCidr(text) ?? []),
  incidents: newIncidents(),
  recall: newRecall(RECALL_ENTRIES_MAX),
  loads: PACKET_SOURCES.has(config.capture.source) ? newLru() : undefined,
  growth: new Map(),
  crypto,
});

const beginEpoch = (state: State, epoch: number, capture: string, fx: Fx): void => {
  for (const { seq } of state.pending) fx.cancel(deadlineKey(seq));
  const config = capture === '' ? state.config : { ...state.config, capture: citationOf(capture) };
  state.deciding = freshDeciding(config, state.deciding.crypto);
  state.epoch = epoch;
  state.pending = [];
  state.early = state.early.filter((verdict) => verdict.epoch >= epoch);
  clearOutbox(state.outbox);
  state.decidedSeq = 0;
  state.processedSeq = 0;
  state.isAmid = false;
  state.ended = false;
  state.endTold = false;
};

const isReadOn = ({ isAmid, outbox }: State): boolean =>
  isAmid && outbox.bySeq.size < UNANSWERED_MAX;

const send = (state: State, fx: Fx): void => {
  const { outbox, epoch, toldMs, nowMs } = state;
  const sinceMs = nowMs - toldMs;
  if (isReadOn(state) && sinceMs >= 0 && sinceMs < TOGETHER_MS) {
    if (!isEmpty(outbox)) fx.after(TOGETHER_MS - sinceMs, { kind: 'sendDue' }, 'send');
    return;
  }
  for (const detection of due(outbox)) {
    state.toldMs = nowMs;
    fx.tell(signer, { kind: 'detection', epoch, isLive: state.isLive, ...detection });
  }
};

const onSendDue = (state: State, fx: Fx): void => {
  state.toldMs = Number.NEGATIVE_INFINITY;
  send(state, fx);
};

/** Confirms decided batches to telemetry. Unless `isReadOn` holds, it stops before the oldest batch that waits for the signer. */
const settle = (state: State, fx: Fx): void => {
  const { outbox, decidedSeq } = state;
  const mark = isReadOn(state) ? decidedSeq : answeredUpTo(outbox, decidedSeq);
  if (mark > state.processedSeq) {
    state.processedSeq = mark;
    fx.tell(telemetry, { kind: 'processed', epoch: state.epoch, seq: mark });
  }
  if (state.ended && !state.endTold && state.pending.length === 0 && isEmpty(state.outbox)) {
    state.endTold = true;
    fx.tell(signer, { kind: 'ended', epoch: state.epoch });
  }
};

const isComplete = (state: State, batch: Pending): boolean =>
  batch.expired ||
  ENGINES.every(
    (engine) =>
      batch.verdicts.has(engine) || batch.overdue.has(engine) || state.misses[engine] >= MISSES_MAX,
  );

const decideReady = (state: State, fx: Fx): void => {
  while (state.pending[0] !== undefined && isComplete(state, state.pending[0])) {
    if (state.pending[0].isRecorded && holdsBack(state.learner, fx)) break;
    const batch = state.pending.shift()!;
    fx.cancel(deadlineKey(batch.seq));
    const tellings = [...decide(state.deciding, batch), ...growthDue(state.deciding, batch)];
    enqueue(state.outbox, batch.seq, tellings);
    countBatch(state.deciding, batch, tellings.length, fx);
    state.decidedSeq = batch.seq;
    state.isAmid = batch.isRecorded && !batch.isFileEnd;
    state.isLive = isLive(batch, state.deciding.config.capture.source);
    if (batch.end) state.ended = true;
    recycle(batch);
  }
  fx.gauge('batches_pending', state.pending.length);
  send(state, fx);
  settle(state, fx);
};

const onBatch = (state: State, message: BatchMessage, fx: Fx): void => {
  if (message.epoch < state.epoch) return;
  if (message.epoch > state.epoch) beginEpoch(state, message.epoch, message.capture, fx);
  const batch = pendingOf(message);
  state.pending.push(batch);
  const isOurs = (verdict: VerdictMessage): boolean =>
    verdict.epoch === message.epoch && verdict.seq === message.seq;
  for (const verdict of state.early.filter(isOurs)) hear(batch, verdict);
  state.early = state.early.filter((verdict) => !isOurs(verdict));
  const { deadlineMs, pendingMax } = state.config;
  const { seq, isRecorded } = batch;
  const withinMs = isRecorded ? RECORDED_DEADLINE_MS : deadlineMs;
  fx.after(withinMs, { kind: 'deadline', epoch: state.epoch, seq }, deadlineKey(seq));
  const oldest = state.pending[0];
  // For a recording, telemetry itself limits the number of pending batches.
  if (!isRecorded && state.pending.length > pendingMax && oldest !== undefined) {
    oldest.expired = true;
    fx.emit('batches_hurried', 1);
  }
  decideReady(state, fx);
};

const onVerdict = (state: State, message: VerdictMessage, fx: Fx): void => {
  const { epoch, seq, engine } = message;
  if (epoch < state.epoch) return;
  if (state.misses[engine] >= MISSES_MAX) fx.log('info', 'an engine is back', { engine });
  state.misses[engine] = 0;
  const batch = epoch === state.epoch ? state.pending.find((one) => one.seq === seq) : undefined;
  if (batch !== undefined) {
    hear(batch, message);
    return decideReady(state, fx);
  }
  if (epoch === state.epoch && seq <= state.decidedSeq) {
    fx.emit('verdicts_late', 1);
    return;
  }
  keepEarly(state.early, message, state.config.pendingMax);
};

const onDeadline = (state: State, { epoch, seq, only }: Deadline, fx: Fx): void => {
  if (epoch !== state.epoch) return;
  const batch = state.pending.find((one) => one.seq === seq);
  if (batch === undefined) return;
  const missing = (only ? [only] : ENGINES).filter((engine) => !batch.verdicts.has(engine));
  if (missing.length === 0) return;
  if (only === undefined) batch.expired = true;
  else batch.overdue.add(only);
  for (const engine of missing) state.misses[engine] += 1;
  fx.emit('batches_expired', 1);
  fx.log('warn', 'engines were late and abstain', { seq, engines: missing.join(' ') });
  decideReady(state, fx);
};

/**
 * The batch that the engine was scoring is lost, while later ones are still in its mailbox. It may have been scoring several, so the
 * pending batches of a recording now give this engine the normal deadline.
 */
const onEngineDown = (state: State, engine: Engine, fx: Fx): void => {
  fx.after(WATCH_AGAIN_MS, { kind: 'watchAgain', who: engine }, `watch-${engine}`);
  state.misses[engine] += 1;
  const batch = state.pending.find((one) => !one.verdicts.has(engine));
  if (batch !== undefined) {
    batch.verdicts.set(engine, undefined);
    fx.emit('batches_bereft', 1);
  }
  decideReady(state, fx);
  for (const { seq, isRecorded } of state.pending) {
    const deadline: Deadline = { kind: 'deadline', epoch: state.epoch, seq, only: engine };
    if (isRecorded) fx.after(state.config.deadlineMs, deadline, `${deadlineKey(seq)}-${engine}`);
  }
};

const tellAgain = (state: State, fx: Fx): void => {
  unsend(state.outbox);
  state.endTold = false;
  send(state, fx);
  settle(state, fx);
};

const onSignerDown = (state: State, { reason }: Terminated, fx: Fx): void => {
  fx.after(WATCH_AGAIN_MS, { kind: 'watchAgain', who: 'signer' }, 'watch-signer');
  // A signer that was stopped is usually not coming back, so what it is told now would be a dead letter.
  if (reason !== 'normal' && reason !== 'shutdown') tellAgain(state, fx);
};

const watchOver = (who: Engine | 'signer', fx: Fx): void => {
  if (who === 'signer') fx.watch(signer, { kind: 'signerDown' });
  else fx.watch(ENGINE_ADDRESSES[who], { kind: 'engineDown', engine: who });
};

/** The watch is renewed after a delay. Otherwise an actor that has stopped for good would be reported in a busy loop. */
const onWatchAgain = (state: State, who: Engine | 'signer', fx: Fx): void => {
  watchOver(who, fx);
  // The signer may have crashed again while it was not watched. A detection that is sent twice gets the same id.
  if (who === 'signer') tellAgain(state, fx);
};

const onPublished = (
  state: State,
  message: Extract<Self, { readonly kind: 'published' }>,
  fx: Fx,
): void => {
  if (message.epoch !== state.epoch) return;
  const { seq, id, outcome } = message;
  pruneIds(state.outbox, state.deciding);
  const isKept = outcome !== 'dropped';
  const answer = answered(state.outbox, seq, id, isKept);
  if (answer === undefined) return;
  if (isKept) fx.signal(noticeOf(answer));
  send(state, fx);
  settle(state, fx);
};

const onLearning = (state: State, message: LearnedSelf, fx: Fx): void => {
  const wasWaiting = state.learner.wait === 'begun';
  const thresholds = learn(state.learner, message, fx);
  if (thresholds !== undefined) {
    state.config = { ...state.config, thresholds };
    state.deciding = { ...state.deciding, config: { ...state.deciding.config, thresholds } };
  }
  if (wasWaiting) decideReady(state, fx);
};

export const ensembleCore = (
  crypto: Pick<Crypto, 'sha256'>,
): Core<EnsembleConfig, State, Self> => ({
  init: (config) => ({
    config,
    learner: newLearner(config),
    deciding: freshDeciding(config, crypto),
    epoch: 0,
    pending: [],
    early: [],
    outbox: newOutbox(2 * config.incidentsMax),
    decidedSeq: 0,
    processedSeq: 0,
    isAmid: false,
    isLive: false,
    toldMs: Number.NEGATIVE_INFINITY,
    nowMs: 0,
    misses: { rules: 0, math: 0, ml: 0 },
    ended: false,
    endTold: false,
  }),
  start: (_state, fx) => {
    for (const engine of ENGINES) watchOver(engine, fx);
    watchOver('signer', fx);
    fx.subscribe(learning, { kind: 'teachers' });
    fx.tell(telemetry, { kind: 'resume' });
    fx.signal({ kind: 'ready' });
  },
  step: (state, message, fx, atMs) => {
    state.nowMs = atMs;
    switch (message.kind) {
      case 'batch':
        return onBatch(state, message, fx);
      case 'verdict':
        return onVerdict(state, message, fx);
      case 'teachers':
      case 'learn':
      case 'learned':
      case 'waitOver':
        return onLearning(state, message, fx);
      case 'deadline':
        return onDeadline(state, message, fx);
      case 'published':
        return onPublished(state, message, fx);
      case 'engineDown':
        return onEngineDown(state, message.engine, fx);
      case 'signerDown':
        return onSignerDown(state, message.terminated, fx);
      case 'sendDue':
        return onSendDue(state, fx);
      case 'watchAgain':
        return onWatchAgain(state, message.who, fx);
      default:
        return unreachable(message);
    }
  },
});
