/**
 * Messages on their way out: a queue for each channel, on disk before anything is sent. One message at a time is tried, in
 * their order, until it is delivered. Only a message for deferred recipients lets the later ones pass.
 */
import { utf8 } from '#proto/bytes.ts';
import { unreachable } from '#proto/result.ts';
import { uuidOf } from '#proto/wire/ai-signature.ts';
import { CHANNELS, type Channel, type Notice } from './notice.ts';
import { drop, type Fx, keep, type Line, type Queued, type Self, type State } from './state.ts';

const RETRY_FIRST_MS = 1000;
const RETRY_LAST_MS = 5 * 60_000;
/** How often a rejected message is tried, since the receiver may be misconfigured for a while. */
const REFUSALS_MAX = 5;
/** Greylisting usually ends after five minutes. The wait doubles with each attempt. */
const DEFERRAL_FIRST_MS = 5 * 60_000;
const DEFERRALS_MAX = 5;
/** The matter of the message that says how many were dropped. */
const DROPPED = 'dropped';

export const newLine = (): Line => ({ sending: '', isPausing: false, failures: 0, fault: '' });

/** The channel's queued messages, oldest first. */
const waitingFor = ({ kept }: State, channel: Channel): [string, Queued][] =>
  [...kept.queue].filter(([, one]) => one.channel === channel);

/** If the dropped message is itself a count of dropped ones, that count is still owed. */
const countDropped = (state: State, { channel, notice }: Queued, fx: Fx): void => {
  const count = notice.matter === DROPPED ? Number(notice.facts.total) : 1;
  keep(state, 'dropped', channel, (state.kept.dropped.get(channel) ?? 0) + count);
  fx.emit('dropped', 1);
};

const giveUp = (state: State, key: string, to: readonly string[], detail: string, fx: Fx): void => {
  const { channel, notice } = state.kept.queue.get(key)!;
  drop(state, 'queue', key);
  fx.log('error', 'a message is given up for the receivers that still lack it', {
    ...{ channel, text: notice.text, to: to.join(', '), detail },
  });
};

/**
 * If the queue is full, drops a message that some recipients already have, or else the oldest of the least severe. It never drops the
 * one that is being sent.
 */
const makeRoom = (state: State, channel: Channel, fx: Fx): void => {
  const waiting = waitingFor(state, channel);
  if (waiting.length <= state.config.queueMax) return;
  const others = waiting.filter(([key]) => key !== state.lines[channel].sending);
  for (const [key, { deferral }] of others) {
    if (deferral !== undefined) return giveUp(state, key, deferral.to, 'the queue is full', fx);
  }
  const [key, queued] = others.reduce((least, one) =>
    one[1].notice.severity < least[1].notice.severity ? one : least,
  );
  drop(state, 'queue', key);
  countDropped(state, queued, fx);
};

/** Discards the messages for channels that are no longer configured, which would otherwise wait for ever. */
export const forgetClosed = (state: State, fx: Fx): void => {
  const closed = CHANNELS.filter((channel) => state.config[channel] === undefined);
  for (const channel of closed) {
    const waiting = waitingFor(state, channel);
    for (const [key] of waiting) drop(state, 'queue', key);
    drop(state, 'dropped', channel);
    if (waiting.length === 0) continue;
    const text = 'messages are discarded, because their channel is no longer configured';
    fx.log('warn', text, { channel, messages: waiting.length });
  }
};

/** An address that is no longer configured must get no more mail. The mail library may have changed the case of its domain. */
export const forgetRemoved = (state: State): void => {
  const configured = state.config.email?.to.map((address) => address.toLowerCase()) ?? [];
  for (const [key, queued] of waitingFor(state, 'email')) {
    if (queued.deferral === undefined) continue;
    const to = queued.deferral.to.filter((address) => configured.includes(address.toLowerCase()));
    if (to.length === 0) drop(state, 'queue', key);
    else keep(state, 'queue', key, { ...queued, deferral: { ...queued.deferral, to } });
  }
};

const put = (state: State, channel: Channel, said: Notice): void => {
  // Messages show the machine's clock, not the actor's monotonic time.
  const notice = { ...said, atMs: said.atMs - state.aheadMs };
  state.seq++;
  keep(state, 'queue', String(state.seq), { channel, notice, refusals: 0 });
};

/** The channels that accept messages of this severity. */
export const channelsFor = ({ config }: State, severity: number): readonly Channel[] =>
  CHANNELS.filter((channel) => severity >= (config[channel]?.severityMin ?? Infinity));

/** Queues the notice for every channel that accepts its severity. It is sent once it is on disk. */
export const enqueue = (state: State, notice: Notice, fx: Fx): void => {
  for (const channel of channelsFor(state, notice.severity)) {
    put(state, channel, notice);
    makeRoom(state, channel, fx);
  }
};

/** Sends the next message of each channel that is idle. */
export const pump = (state: State, fx: Fx): void => {
  for (const channel of CHANNELS) {
    const line = state.lines[channel];
    if (state.config[channel] === undefined || line.sending !== '' || line.isPausing) continue;
    const waiting = waitingFor(state, channel);
    fx.gauge(`${channel}_waiting`, waiting.length);
    const next = waiting.find(([, { deferral }]) => (deferral?.dueMs ?? 0) <= state.latestMs);
    if (next === undefined || Number(next[0]) > state.durableSeq) continue;
    const [key, { notice, deferral }] = next;
    line.sending = key;
    fx.io('send', { channel, key, notice, ...(deferral !== undefined && { only: deferral.to }) });
  }
};

/**
 * Reports on a recovered channel how many of its messages were dropped. Only one such count waits at a time. With a receiver that is too
 * slow, each delivery would otherwise add one, until they have pushed all other messages out of the queue.
 */
const tellDropped = (state: State, channel: Channel, atMs: number): void => {
  const count = state.kept.dropped.get(channel) ?? 0;
  if (count === 0) return;
  if (waitingFor(state, channel).some(([, { notice }]) => notice.matter === DROPPED)) return;
  drop(state, 'dropped', channel);
  put(state, channel, {
    id: uuidOf(state.crypto.sha256(utf8(`dropped ${channel} ${atMs}`))),
    ...{ kind: 'left-out', matter: DROPPED, change: 'new', severity: 10, atMs },
    text: `${count} messages were dropped, because the receiver rejected them (see the node's log) or they were the least severe in a full queue`,
    facts: { total: count },
  });
};

const pause = (line: Line, channel: Channel, askedMs: number, fx: Fx): void => {
  const pauseMs = Math.min(Math.max(RETRY_FIRST_MS * 2 ** line.failures, askedMs), RETRY_LAST_MS);
  line.failures = Math.min(line.failures + 1, 16);
  line.isPausing = true;
  fx.after(pauseMs, { kind: 'retry', channel }, `retry-${channel}`);
};

const refused = (state: State, key: string, detail: string, fx: Fx): void => {
  const queued = state.kept.queue.get(key);
  if (queued === undefined) return;
  queued.refusals++;
  if (queued.refusals < REFUSALS_MAX) return keep(state, 'queue', key, queued);
  const { channel, notice } = queued;
  drop(state, 'queue', key);
  countDropped(state, queued, fx);
  fx.log('error', 'a message is discarded, because its receiver rejects it', {
    ...{ channel, text: notice.text, detail },
  });
};

type Sent = Extract<Self, { kind: 'sent' }>;

/** Keeps a message in the queue for the recipients `to`, or drops it if there are none or its attempts are used up. */
const defer = (state: State, { key, detail }: Sent, to: readonly string[], fx: Fx): void => {
  const queued = state.kept.queue.get(key);
  if (queued === undefined || to.length === 0) return drop(state, 'queue', key);
  const attempts = (queued.deferral?.attempts ?? 0) + 1;
  if (attempts < DEFERRALS_MAX) {
    const dueMs = state.latestMs + DEFERRAL_FIRST_MS * 2 ** (attempts - 1);
    return keep(state, 'queue', key, { ...queued, deferral: { to, attempts, dueMs } });
  }
  giveUp(state, key, to, detail, fx);
};

export const sent = (state: State, result: Sent, fx: Fx, atMs: number): void => {
  const { channel, key, outcome, detail, retryAfterMs = 0, deferred = [] } = result;
  const line = state.lines[channel];
  const deferral = state.kept.queue.get(key)?.deferral;
  line.sending = '';
  switch (outcome) {
    case 'delivered':
    case 'partial':
      if (outcome === 'partial')
        fx.log('warn', 'a message has not reached all receivers', { channel, detail });
      if (deferral === undefined) fx.emit('delivered', 1);
      if (line.fault !== '') fx.log('info', 'messages are delivered again', { channel });
      line.failures = 0;
      line.fault = '';
      defer(state, result, deferred, fx);
      tellDropped(state, channel, atMs);
      break;
    case 'refused':
    case 'failed':
      fx.emit('failures', 1);
      // One full mailbox must not hold up the mail of everybody else.
      if (deferred.length > 0) {
        defer(state, result, deferred, fx);
        break;
      }
      if (detail !== line.fault) {
        fx.log('warn', 'a message could not be delivered, and will be retried', {
          channel,
          detail,
        });
      }
      line.fault = detail;
      if (outcome === 'refused') refused(state, key, detail, fx);
      pause(line, channel, retryAfterMs, fx);
      break;
    default:
      return unreachable(outcome);
  }
  pump(state, fx);
};
