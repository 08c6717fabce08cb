/**
 * Follows every anomaly from detection to its final state, from signed messages of the bus alone. A record
 * is finished only when what it changed is durable, so a crash reads it again; repeats change nothing.
 */

import type { Crypto } from '#proto/crypto.ts';
import { unreachable } from '#proto/result.ts';
import { roleBook } from '#proto/roles.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Answered, Core } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { newReading, readOn, received, recognized, saved, saveNow } from '#runtime/bus/reading.ts';
import { resumeAt } from '#runtime/bus/resuming.ts';
import { completeIfSettled, onDrained, onProjector, tellOpen } from './completion.ts';
import type { FeedbackConfig } from './config.ts';
import { applyDeadlines, ENDS_DEADLINE_MS, onBacklog } from './deadlines.ts';
import { finish, newLedger, settle, takeChanges, unacked } from './ledger.ts';
import { learning } from './protocol.ts';
import { hear, recall } from './records.ts';
import {
  type Commands,
  type Fx,
  HEARD,
  type HeardTopic,
  type Opened,
  type Self,
  type State,
} from './state.ts';

const DRAINED_SWEEP_MS = 100;
const KEEP_HEIGHTS = 64;
const MS_PER_S = 1000;
const SAVE_MS = 200;
const encoder = new TextEncoder();

const pollTopic = (state: State, topic: HeardTopic, fx: Fx): void => {
  const full = topic === 'anomalies' && state.ledger.open.size >= state.config.openMax;
  if (full) return fx.after(state.config.sweepMs, { kind: 'poll', topic }, `poll-${topic}`);
  readOn(state.reading, topic, fx);
};

/** The acceptance rate, or null while too few anomalies have finished. A full window is always enough, because it holds no more. */
const acceptanceOf = ({ ledger: { outcomes }, config }: State): number | null =>
  outcomes.length < Math.min(config.acceptanceSamplesMin, config.acceptanceWindow)
    ? null
    : outcomes.filter(Boolean).length / outcomes.length;

const showLevels = (state: State, fx: Fx): void => {
  const { ledger } = state;
  fx.gauge('open_anomalies', ledger.open.size);
  fx.gauge('open_policies', unacked(ledger));
  const acceptance = acceptanceOf(state);
  if (acceptance !== null) fx.gauge('acceptance', acceptance);
};

const opened = (state: State, message: Opened, fx: Fx, atMs: number): void => {
  const { ledger } = state;
  for (const anomaly of message.open) ledger.open.set(anomaly.id, anomaly);
  for (const entry of message.heights) ledger.heights.set(entry.height, entry);
  for (const track of message.policies) ledger.policies.set(track.id, track);
  ledger.outcomes = [...message.outcomes];
  for (const [id, final] of message.finished) finish(ledger, id, final);
  state.roles = roleBook(message.genesis);
  state.genesisS = Math.floor(message.genesis.timeMs / MS_PER_S);
  recall(state, message.missed, fx, atMs);
  for (const topic of HEARD) {
    // The group's committed offset is not used, because another detector in this group may have read records missing here.
    resumeAt(state.reading.subs[topic], message.bookmarks[topic]);
    pollTopic(state, topic, fx);
  }
  fx.after(state.config.sweepMs, { kind: 'sweep' }, 'sweep');
  state.node = message.node;
  fx.unstash();
  fx.register(learning);
  showLevels(state, fx);
  fx.signal({ kind: 'ready' });
};

const fetched = (
  state: State,
  message: Extract<Self, { kind: 'fetched' }>,
  fx: Fx,
  atMs: number,
): void => {
  const { topic } = message;
  const heard = received(state.reading, message, fx, (record) =>
    hear(state, topic, record, fx, atMs),
  );
  if (heard !== undefined) pollTopic(state, topic, fx);
};

const save = (state: State, fx: Fx): void => {
  const { ledger, reading } = state;
  const { anomalies, heights, policies } = ledger.changes;
  const changed = anomalies.size + heights.size + policies.size > 0;
  if (reading.saving || (!changed && reading.unsaved.length === 0)) return;
  const records = saveNow(reading);
  fx.io('save', { changes: takeChanges(ledger), records });
};

const onSaved = (
  state: State,
  { records, missed }: Extract<Self, { kind: 'saved' }>,
  fx: Fx,
  atMs: number,
): void => {
  saved(state.reading, records, fx);
  recall(state, missed, fx, atMs);
  // No record is waiting to cause this save, and a finite run may end now.
  if (missed.reports.length > 0) save(state, fx);
  // Resumes the topics that were paused at the limit. The others already have a fetch pending.
  for (const topic of HEARD) pollTopic(state, topic, fx);
  completeIfSettled(state, fx, atMs);
};

/** Applies deadlines, forgets settled blocks and updates the gauges. */
const sweep = (state: State, fx: Fx, atMs: number): void => {
  const { ledger, config } = state;
  applyDeadlines(state, fx, atMs);
  settle(ledger, KEEP_HEIGHTS);
  showLevels(state, fx);
  save(state, fx);
  tellOpen(state, fx, atMs);
  if (state.drained && !state.complete) {
    const { topic, group } = state.reading.subs.anomalies;
    fx.ask(bus, { kind: 'ends', topic, group }, { kind: 'ends' }, ENDS_DEADLINE_MS);
  }
  const pauseMs = state.drained ? Math.min(DRAINED_SWEEP_MS, config.sweepMs) : config.sweepMs;
  fx.after(pauseMs, { kind: 'sweep' }, 'sweep');
};

/** Checks whether the anomalies topic has been read up to its end offsets after the last publish. */
const onEnds = (state: State, result: Answered<typeof bus, 'ends'>, fx: Fx, atMs: number): void => {
  if (!result.ok) return;
  const { marks } = state.reading.subs.anomalies;
  state.busCaughtUp = result.value.ends.every((end, part) => (marks[part] ?? 0) >= end);
  completeIfSettled(state, fx, atMs);
};

const summary = (state: State, counts: { readonly [state: string]: number }): Uint8Array => {
  const { outcomes } = state.ledger;
  return encoder.encode(
    JSON.stringify({
      counts,
      open: state.ledger.open.size,
      openPolicies: unacked(state.ledger),
      acceptance: acceptanceOf(state),
      acceptanceSamples: outcomes.length,
    }),
  );
};

const remember = (state: State, message: Extract<Self, { kind: 'detected' }>): void => {
  const key = Array.from(message.contentHash, (b) => b.toString(16).padStart(2, '0')).join('');
  state.detected.set(key, message.atMs);
  if (state.detected.size > 10_000) state.detected.delete(state.detected.keys().next().value!);
};

const step = (state: State, message: Self, fx: Fx, atMs: number): void => {
  switch (message.kind) {
    case 'detected':
      return remember(state, message);
    case 'drained':
      return onDrained(state, message, fx);
    case 'opened':
      return opened(state, message, fx, atMs);
    case 'recognized':
      return recognized(state.reading, message, fx);
    case 'poll':
      return pollTopic(state, message.topic, fx);
    case 'fetched':
      return fetched(state, message, fx, atMs);
    case 'saved':
      return onSaved(state, message, fx, atMs);
    case 'save':
      return save(state, fx);
    case 'sweep':
      return sweep(state, fx, atMs);
    case 'ends':
      return onEnds(state, message.result, fx, atMs);
    case 'backlog':
      return onBacklog(state, message);
    case 'projector':
      return onProjector(state, message.result, fx, atMs);
    case 'list':
      return fx.io('list', message);
    case 'listed':
      return fx.reply(message.replyTo, { anomalies: message.anomalies, total: message.total });
    case 'one':
      return fx.io('one', message);
    case 'found':
      return fx.reply(message.replyTo, {
        found: message.anomaly !== undefined,
        anomaly: message.anomaly ?? new Uint8Array(0),
      });
    case 'judge':
      return fx.io('judge', { question: message, atMs });
    case 'judged':
      return fx.reply(message.replyTo, { found: message.found });
    case 'thresholds':
      return fx.io('learn', { question: message, atMs });
    case 'learned':
      for (const { id, threat, cause } of message.made) {
        fx.log('info', "operators' verdicts have changed a threshold", {
          change: id,
          threat,
          cause,
        });
      }
      return fx.reply(message.replyTo, { inForce: message.inForce });
    case 'acks':
      return fx.io('acks', message);
    case 'acked':
      return fx.reply(message.replyTo, { acks: message.acks });
    case 'summary':
      return fx.io('count', message);
    case 'counted':
      return fx.reply(message.replyTo, { json: summary(state, message.counts) });
    default:
      return unreachable(message);
  }
};

/** `crypto` verifies the signatures of the bus; it is the only outside thing that the core calls. */
export const createCore = (crypto: Crypto): Core<FeedbackConfig, State, Self, Commands> => ({
  init: (config) => ({
    config,
    crypto,
    ledger: newLedger(),
    reading: newReading(HEARD, TOPICS, config.group, SAVE_MS),
    detected: new Map(),
    committedAtMs: new Map(),
    roles: undefined,
    genesisS: 0,
    backlog: undefined,
    node: undefined,
    drained: false,
    complete: false,
    busCaughtUp: false,
    settledAtMs: 0,
    asksProjector: false,
    waiting: { sinceMs: 0, nextMs: 0 },
  }),
  start: (_state, fx) => fx.io('open', null),
  step,
});
