/**
 * Notifies operators of incidents, of policies that are held or have done harm, of agents that refuse or are silent, and of a lost
 * quorum. All of it comes from signed messages on the bus.
 */
import type { Crypto } from '#proto/crypto.ts';
import { unreachable } from '#proto/result.ts';
import { roleBook } from '#proto/roles.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Answered, Core } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import {
  isReadTo,
  newReading,
  readOn,
  received,
  recognized,
  saved,
  saveNow,
  saveSoon,
} from '#runtime/bus/reading.ts';
import { resumeAt } from '#runtime/bus/resuming.ts';
import { watchAgents } from './agents.ts';
import { watchQuorum } from './committee.ts';
import type { NotifyConfig } from './config.ts';
import { beginAt, isHistory, noteAttempt } from './first-start.ts';
import { hear } from './hear.ts';
import { bringForward, tellDue, tellGathered } from './matters.ts';
import { forgetClosed, forgetRemoved, newLine, pump, sent } from './outbox.ts';
import {
  type Commands,
  type Fx,
  HEARD,
  type HeardTopic,
  keep,
  newKept,
  type Opened,
  type Self,
  type State,
  type Stopping,
} from './state.ts';
import { beginStop, hasSentAll, noteEnds, stop } from './stopping.ts';

const SWEEP_MS = 1000;
const SAVE_MS = 100;
const ENDS_DEADLINE_MS = 5000;
const ENDS_RETRY_MS = 1000;
/** A topic waits no longer for one that is further behind, because a flood can keep that one behind for ever. */
const IN_STEP_WAIT_MS = 5000;

/** Requests the topic's end offsets, so that records from before the first start cause no notifications. */
const askEnd = (state: State, topic: HeardTopic, fx: Fx): void => {
  const { topic: name, group } = state.reading.subs[topic];
  const question = { kind: 'ends', topic: name, group } as const;
  noteAttempt(state, topic);
  fx.ask(bus, question, { kind: 'ends', topic }, ENDS_DEADLINE_MS);
};

/** Returns a monotonic time. Otherwise, after the clock is set back, messages and alarms would wait until it has caught up. */
const steady = (state: State, clockMs: number): number => {
  state.aheadMs = Math.max(state.aheadMs, state.latestMs - clockMs);
  state.latestMs = clockMs + state.aheadMs;
  return state.latestMs;
};

const opened = (
  state: State,
  { genesis, bookmarks, kept, uptimeMs }: Opened,
  fx: Fx,
  clockMs: number,
): void => {
  state.roles = roleBook(genesis);
  // The store has the agents in the order of their first answers, and eviction needs that of their last.
  const agents = new Map([...kept.agents].sort(([, a], [, b]) => a.heardMs - b.heardMs));
  state.kept = { ...kept, agents };
  for (const [id, { heardMs }] of kept.detections) if (heardMs === 0) state.unheard.add(id);
  Object.assign(state, kept.times.get('last'));
  state.openedMs = steady(state, clockMs);
  state.nodeStartMs = Math.floor(clockMs - uptimeMs);
  forgetClosed(state, fx);
  forgetRemoved(state);
  bringForward(state);
  state.seq = kept.queue.keys().reduce((most, key) => Math.max(most, Number(key)), 0);
  state.durableSeq = state.seq;
  for (const topic of HEARD) {
    const bookmark = bookmarks[topic];
    if (bookmark === undefined) askEnd(state, topic, fx);
    else {
      resumeAt(state.reading.subs[topic], bookmark);
      readOn(state.reading, topic, fx);
    }
  }
  save(state, fx);
  pump(state, fx);
  fx.after(SWEEP_MS, { kind: 'sweep' }, 'sweep');
  fx.signal({ kind: 'ready' });
};

const onEnds = (
  state: State,
  topic: HeardTopic,
  result: Answered<typeof bus, 'ends'>,
  fx: Fx,
): void => {
  if (!result.ok || result.value.ends.length === 0) {
    return fx.after(ENDS_RETRY_MS, { kind: 'begin', topic }, `begin-${topic}`);
  }
  const positions = beginAt(state, topic, result.value.ends);
  const { reading } = state;
  const { topic: name, group } = reading.subs[topic];
  reading.subs[topic].positions = positions;
  // Without this commit, the skipped records would show as consumer lag.
  fx.tell(bus, { kind: 'commit', topic: name, group, positions });
  for (const [partition, next] of positions.entries()) {
    reading.unsaved.push({ topic, partition, offset: next - 1 });
  }
  saveSoon(reading, fx);
  readOn(reading, topic, fx);
};

/**
 * Of the topics with a backlog, only the one that is furthest behind is read. A detection has several commits, so its topic would
 * otherwise run ahead until detections are evicted before their commits are read. The same holds for policies and acknowledgements.
 */
const readInStep = ({ reading, behind }: State, topic: HeardTopic, fx: Fx): void => {
  const ownMs = behind.get(topic)?.busMs;
  const oldestMs = Math.min(...behind.values().map(({ busMs }) => busMs));
  if (ownMs === undefined || ownMs <= oldestMs) readOn(reading, topic, fx);
};

const fetched = (
  state: State,
  message: Extract<Self, { kind: 'fetched' }>,
  fx: Fx,
  atMs: number,
): void => {
  const { topic } = message;
  const { reading } = state;
  const records = received(reading, message, fx, (record) => {
    if (!isHistory(state, topic, record)) hear(state, topic, record, fx, atMs);
  });
  // A fetch that is full shows that more records wait.
  const last = records?.[reading.subs[topic].maxRecords - 1];
  if (last === undefined) state.behind.delete(topic);
  else state.behind.set(topic, { busMs: last.timestampMs, readMs: atMs });
  for (const behind of state.behind.keys()) readInStep(state, behind, fx);
  if (records === undefined || last !== undefined) return;
  state.caughtUpMs[topic] = atMs;
  readOn(reading, topic, fx);
};

const save = (state: State, fx: Fx): void => {
  const { reading, changes: changed, seq } = state;
  if (reading.saving || changed.size + reading.unsaved.length === 0) return;
  const { committedMs, validatorMs, latestMs } = state;
  keep(state, 'times', 'last', { committedMs, validatorMs, latestMs });
  state.changes = new Map();
  fx.io('save', { changes: [...changed.values()], records: saveNow(reading), seq });
};

const onSaved = (
  state: State,
  { records, seq }: Extract<Self, { kind: 'saved' }>,
  fx: Fx,
): void => {
  const { reading } = state;
  saved(reading, records, fx);
  for (const topic of HEARD) {
    // On the first start, a topic cannot be fetched until its starting offsets are known.
    if (reading.subs[topic].positions.length > 0) readInStep(state, topic, fx);
  }
  state.durableSeq = seq;
  if (state.changes.size > 0) saveSoon(reading, fx);
  pump(state, fx);
};

const sweep = (state: State, fx: Fx, atMs: number): void => {
  for (const [topic, { readMs }] of state.behind) {
    if (atMs - readMs >= IN_STEP_WAIT_MS) readOn(state.reading, topic, fx);
  }
  watchQuorum(state, atMs);
  watchAgents(state, atMs);
  tellDue(state, fx, atMs);
  save(state, fx);
  pump(state, fx);
  fx.after(SWEEP_MS, { kind: 'sweep' }, 'sweep');
};

const endReading = (state: State, stopping: Stopping, fx: Fx): void => {
  if (!stopping.hasRead) tellGathered(state, fx, state.latestMs);
  stopping.hasRead = true;
};

const handle = (state: State, message: Self, fx: Fx, clockMs: number): void => {
  const atMs = steady(state, clockMs);
  switch (message.kind) {
    case 'opened':
      return opened(state, message, fx, clockMs);
    case 'begin':
      return askEnd(state, message.topic, fx);
    case 'ends':
      return onEnds(state, message.topic, message.result, fx);
    case 'recognized':
      return recognized(state.reading, message, fx);
    case 'poll':
      return readOn(state.reading, message.topic, fx);
    case 'fetched':
      return state.stopping?.hasRead ? undefined : fetched(state, message, fx, atMs);
    case 'save':
      return save(state, fx);
    case 'saved':
      return onSaved(state, message, fx);
    case 'sweep':
      return sweep(state, fx, atMs);
    case 'sent':
      sent(state, message, fx, atMs);
      return saveSoon(state.reading, fx);
    case 'retry':
      state.lines[message.channel].isPausing = false;
      return pump(state, fx);
    case 'last-ends':
      return noteEnds(state.stopping!, message.topic, message.result);
    case 'stop-reading':
      return endReading(state, state.stopping!, fx);
    case 'stop':
      return stop(state, fx);
    default:
      return unreachable(message);
  }
};

const step = (state: State, message: Self, fx: Fx, clockMs: number): void => {
  handle(state, message, fx, clockMs);
  const { stopping } = state;
  if (stopping === undefined || message.kind === 'stop') return;
  if (isReadTo(state.reading, HEARD, stopping.ends)) endReading(state, stopping, fx);
  if (!stopping.hasRead) return;
  save(state, fx);
  if (hasSentAll(state)) stop(state, fx);
};

/** `crypto` verifies the signatures of the bus; it is the only outside thing that the core calls. */
export const createCore = (crypto: Crypto): Core<NotifyConfig, State, Self, Commands> => ({
  init: (config) => ({
    config,
    crypto,
    reading: newReading(HEARD, TOPICS, config.group, SAVE_MS),
    lines: { webhook: newLine(), email: newLine(), slack: newLine(), syslog: newLine() },
    kept: newKept(),
    unheard: new Set(),
    roles: undefined,
    changes: new Map(),
    ...{ seq: 0, durableSeq: 0 },
    behind: new Map(),
    caughtUpMs: { anomalies: 0, evidenceRequests: 0, commits: 0, policyUpdates: 0, policyAcks: 0 },
    ...{ openedMs: 0, committedMs: 0, validatorMs: 0, latestMs: 0, aheadMs: 0 },
    ...{ nodeStartMs: 0, stopping: undefined },
  }),
  start: (_state, fx) => fx.io('open', null),
  step,
  drain: beginStop,
});
