/**
 * The producer's side of a topic, as plain data for a core: it publishes records again until the
 * bus has accepted them. Delivery is at least once: when an answer is lost, the same bytes are
 * published a second time.
 *
 * A publisher is in memory only. A core that must not lose a record keeps it in a store, or does
 * not finish the record that caused it, until the publisher reports that it is published.
 *
 * The core includes `PublisherMessage` in its own messages and passes them on: `published` to
 * `answered`, and `publishAgain` to `publishAgain`. A core with several publishers tells them apart
 * by topic.
 */
import type { Answered, Effects } from '../actor.ts';
import { bus } from './protocol.ts';

/**
 * A record for the bus. A core adds fields of its own, by which it recognises the record when it
 * gets it back with the outcome.
 */
export type Outgoing = {
  readonly key: string;
  readonly value: Uint8Array;
  readonly headers?: { readonly [name: string]: string };
};

/** The answer to an attempt, and the end of the pause before the next one. */
export type PublisherMessage =
  | {
      readonly kind: 'published';
      readonly topic: string;
      /** Which record of the publisher it is about. */
      readonly id: number;
      readonly result: Answered<typeof bus, 'publish'>;
    }
  | { readonly kind: 'publishAgain'; readonly topic: string; readonly id: number };

type Attempt<R> = { readonly id: number; readonly record: R; failures: number };

export type Publisher<R extends Outgoing = Outgoing> = {
  readonly topic: string;
  /**
   * Records on their way at once. Those that the bus did not take count only while it takes no others, so that one
   * partition without a leader does not hold up its topic.
   */
  readonly inFlightMax: number;
  /** The next record of a key goes out when the bus has the one before. Otherwise a repeated one may be overtaken. */
  readonly inOrder: boolean;
  readonly deadlineMs: number;
  /** The pause after a failure: the first one, doubled after each further one up to the last. */
  readonly retryFirstMs: number;
  readonly retryLastMs: number;
  readonly inFlight: Map<number, Attempt<R>>;
  nextId: number;
  /** Oldest first; those before `next` are gone. */
  waiting: R[];
  next: number;
  /** By key, what waits behind a record of the same key; only where `inOrder`. */
  readonly behind: Map<string, R[]>;
  behindCount: number;
  /** The bus did not take the last record that was given to it for the first time. */
  isAway: boolean;
  /** Records in flight that the bus did not take at their last attempt, and how often that happened since the last success. */
  failing: number;
  refusals: number;
};

export const publisher = <R extends Outgoing = Outgoing>(
  settings: Pick<Publisher<R>, 'topic'> &
    Partial<
      Pick<Publisher<R>, 'inFlightMax' | 'inOrder' | 'deadlineMs' | 'retryFirstMs' | 'retryLastMs'>
    >,
): Publisher<R> => ({
  inFlightMax: 32,
  inOrder: false,
  deadlineMs: 5000,
  retryFirstMs: 100,
  retryLastMs: 1000,
  ...settings,
  inFlight: new Map(),
  nextId: 1,
  waiting: [],
  next: 0,
  behind: new Map(),
  behindCount: 0,
  isAway: false,
  failing: 0,
  refusals: 0,
});

type Fx = Effects<PublisherMessage>;

/** Records that the bus does not have yet: the bound that a core keeps. */
export const unpublishedCount = ({ inFlight, waiting, next, behindCount }: Publisher): number =>
  inFlight.size + waiting.length - next + behindCount;

export const unpublished = <R extends Outgoing>(from: Publisher<R>): readonly R[] => [
  ...[...from.inFlight.values()].map(({ record }) => record),
  ...from.waiting.slice(from.next),
  ...[...from.behind.values()].flat(),
];

const attempt = (
  { topic, deadlineMs }: Publisher,
  { id, record }: Attempt<Outgoing>,
  fx: Fx,
): void => {
  const { key, value, headers = {} } = record;
  const question = {
    kind: 'publish',
    topic,
    key,
    value,
    headers: JSON.stringify(headers),
  } as const;
  fx.ask(bus, question, { kind: 'published', topic, id }, deadlineMs);
};

/**
 * While the bus takes nothing, one further record is tried each time that all others have been tried again: it may be one
 * that the bus takes.
 */
const hasRoom = ({ inFlight, inFlightMax, failing, isAway, refusals }: Publisher): boolean => {
  if (inFlight.size < inFlightMax) return true;
  const untried = inFlight.size - failing;
  return isAway ? untried === 0 && refusals >= failing : untried < inFlightMax;
};

/** Sends what there is room for. */
const pump = <R extends Outgoing>(from: Publisher<R>, fx: Fx): void => {
  while (from.next < from.waiting.length && hasRoom(from)) {
    from.refusals = 0;
    const sent = { id: from.nextId++, record: from.waiting[from.next++]!, failures: 0 };
    from.inFlight.set(sent.id, sent);
    attempt(from, sent, fx);
  }
  // Room is given up in large pieces: a list of many thousands is not moved for each record that goes.
  if (from.next * 2 <= from.waiting.length) return;
  from.waiting = from.waiting.slice(from.next);
  from.next = 0;
};

export const publish = <R extends Outgoing>(to: Publisher<R>, record: R, fx: Fx): void => {
  const before = to.behind.get(record.key);
  if (before !== undefined) {
    before.push(record);
    to.behindCount++;
    return;
  }
  if (to.inOrder) to.behind.set(record.key, []);
  to.waiting.push(record);
  pump(to, fx);
};

/** It is no record of this publisher any more: the next one of its key may go. */
const leave = <R extends Outgoing>(from: Publisher<R>, sent: Attempt<R>, fx: Fx): void => {
  const { key } = sent.record;
  from.inFlight.delete(sent.id);
  if (sent.failures > 0) from.failing--;
  const next = from.behind.get(key)?.shift();
  if (next === undefined) from.behind.delete(key);
  else {
    from.behindCount--;
    from.waiting.push(next);
  }
  pump(from, fx);
};

/** What became of an attempt. `failed`: it is repeated after a pause; `too-large` and `unknown-topic`: it never will be. */
export type Attempted<R> = {
  readonly record: R;
  readonly outcome: 'published' | 'failed' | 'too-large' | 'unknown-topic';
};

/** Takes the answer to an attempt; undefined where it is about no record of this publisher. */
export const answered = <R extends Outgoing>(
  from: Publisher<R>,
  { id, result }: Extract<PublisherMessage, { readonly kind: 'published' }>,
  fx: Fx,
): Attempted<R> | undefined => {
  const sent = from.inFlight.get(id);
  if (sent === undefined) return undefined;
  const { record } = sent;
  const outcome = result.ok ? result.value.outcome : 'unavailable';
  if (outcome === 'unavailable') {
    pause(from, sent, result.ok ? outcome : result.error, fx);
    return { record, outcome: 'failed' };
  }
  from.isAway = false;
  from.refusals = 0;
  leave(from, sent, fx);
  return { record, outcome: outcome === 'ok' ? 'published' : outcome };
};

/** Each record has a timer of its own: a timer keeps the trace of the step that set it, so a repeated record keeps its trace. */
const pause = (from: Publisher, sent: Attempt<Outgoing>, why: string, fx: Fx): void => {
  const { topic, retryFirstMs, retryLastMs } = from;
  const { id } = sent;
  const doubledMs = Math.min(retryFirstMs * 2 ** Math.min(sent.failures, 20), retryLastMs);
  const isFirst = sent.failures++ === 0;
  from.refusals++;
  fx.emit('publish_retries', 1);
  if (isFirst) {
    if (!from.isAway) fx.log('warn', 'the bus does not accept a record: retrying', { topic, why });
    from.isAway = true;
    from.failing++;
  }
  // However many records fail, the bus is not asked more often.
  const pauseMs = Math.round(doubledMs * Math.max(1, from.failing / from.inFlightMax));
  fx.after(pauseMs, { kind: 'publishAgain', topic, id });
  pump(from, fx);
};

type Again = Extract<PublisherMessage, { readonly kind: 'publishAgain' }>;

/** The record whose pause is over: the core may look whether it is still wanted. */
export const pausing = <R extends Outgoing>(from: Publisher<R>, { id }: Again): R | undefined =>
  from.inFlight.get(id)?.record;

export const publishAgain = (from: Publisher, { id }: Again, fx: Fx): void => {
  const sent = from.inFlight.get(id);
  if (sent !== undefined) attempt(from, sent, fx);
};

/** Instead of `publishAgain`, where nobody needs the record any more. */
export const withdraw = <R extends Outgoing>(from: Publisher<R>, { id }: Again, fx: Fx): void => {
  const sent = from.inFlight.get(id);
  if (sent !== undefined) leave(from, sent, fx);
};
