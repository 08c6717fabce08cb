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

/** The result of a publish attempt, or the timer message that ends the backoff before a retry. */
export type PublisherMessage =
  | {
      readonly kind: 'published';
      readonly topic: string;
      /** Identifies the record within its publisher. */
      readonly id: number;
      readonly result: Answered<typeof bus, 'publish'>;
    }
  | { readonly kind: 'publishAgain'; readonly topic: string; readonly id: number };

type Attempt<R> = { readonly id: number; readonly record: R; failures: number };

export type Publisher<R extends Outgoing = Outgoing> = {
  readonly topic: string;
  /**
   * Maximum number of records in flight. Records being retried count only while the bus accepts no others, so that one partition
   * without a leader does not block its topic.
   */
  readonly inFlightMax: number;
  /** If true, a record waits until the bus has the previous one with its key. Otherwise a retried record may be overtaken. */
  readonly inOrder: boolean;
  readonly deadlineMs: number;
  /** The backoff starts at `retryFirstMs` and doubles with each failure, up to `retryLastMs`. */
  readonly retryFirstMs: number;
  readonly retryLastMs: number;
  readonly inFlight: Map<number, Attempt<R>>;
  nextId: number;
  /** Queued records, oldest first. Entries before index `next` have already been sent. */
  waiting: R[];
  next: number;
  /** Records that wait for an earlier record with the same key, by key. Used only with `inOrder`. */
  readonly behind: Map<string, R[]>;
  behindCount: number;
  /** Set when a record fails on its first attempt, and cleared when any record gets a final outcome. */
  isAway: boolean;
  /**
   * `failing` counts in-flight records whose last attempt failed. `refusals` counts failures since a record last began or finished.
   */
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

/** Counts the records that the bus has not accepted yet. The core must keep this number bounded. */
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
 * While the bus accepts nothing, one more record is admitted after each full round of retries, because the bus might accept that
 * record.
 */
const hasRoom = ({ inFlight, inFlightMax, failing, isAway, refusals }: Publisher): boolean => {
  if (inFlight.size < inFlightMax) return true;
  const untried = inFlight.size - failing;
  return isAway ? untried === 0 && refusals >= failing : untried < inFlightMax;
};

/** Sends queued records while the in-flight limit allows. */
const pump = <R extends Outgoing>(from: Publisher<R>, fx: Fx): void => {
  while (from.next < from.waiting.length && hasRoom(from)) {
    from.refusals = 0;
    const sent = { id: from.nextId++, record: from.waiting[from.next++]!, failures: 0 };
    from.inFlight.set(sent.id, sent);
    attempt(from, sent, fx);
  }
  // The queue is compacted only when over half of it has been sent, so that a long array is not shifted for every record.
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

/** Removes a record from the publisher and releases the next record with the same key. */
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

/** The outcome of an attempt. A `failed` record is retried after a backoff; `too-large` and `unknown-topic` are final. */
export type Attempted<R> = {
  readonly record: R;
  readonly outcome: 'published' | 'failed' | 'too-large' | 'unknown-topic';
};

/** Handles the result of an attempt. Returns undefined if this publisher has no such record in flight. */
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

/** Schedules a retry. A timer inherits the trace of the step that set it, so one timer per record preserves each record's trace. */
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
  // The backoff grows with the number of failing records, so that the total retry rate stays bounded.
  const pauseMs = Math.round(doubledMs * Math.max(1, from.failing / from.inFlightMax));
  fx.after(pauseMs, { kind: 'publishAgain', topic, id });
  pump(from, fx);
};

type Again = Extract<PublisherMessage, { readonly kind: 'publishAgain' }>;

/** Returns the record whose backoff has ended, so that the core can check whether it is still needed. */
export const pausing = <R extends Outgoing>(from: Publisher<R>, { id }: Again): R | undefined =>
  from.inFlight.get(id)?.record;

export const publishAgain = (from: Publisher, { id }: Again, fx: Fx): void => {
  const sent = from.inFlight.get(id);
  if (sent !== undefined) attempt(from, sent, fx);
};

/** Drops a record that is no longer needed. Call this instead of `publishAgain`. */
export const withdraw = <R extends Outgoing>(from: Publisher<R>, { id }: Again, fx: Fx): void => {
  const sent = from.inFlight.get(id);
  if (sent !== undefined) leave(from, sent, fx);
};
