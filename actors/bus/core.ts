/**
 * The bus actor turns publishes, long polls and offset commits into commands for its driver. It stores no
 * records, only the waiting polls and their deadlines. At most `fetchesOpenMax` polls can wait.
 */
import { LIST_ITEMS_MAX } from '#native/lanes/fields.ts';
import { EMPTY } from '#proto/bytes.ts';
import { CROWDED_MS } from '#proto/long-poll.ts';
import { unreachable } from '#proto/result.ts';
import type { Core, MessagesTo, ReplyTo } from '#runtime/actor.ts';
import type { FetchOutcome, PublishOutcome } from '#runtime/bus/driver.ts';
import type { Recognition } from '#runtime/bus/last-read.ts';
import { type BusRecord, encodeRecords } from '#runtime/bus/record.ts';
import type { BusConfig } from './config.ts';
import type { bus } from './protocol.ts';

type Incoming = MessagesTo<typeof bus>;
type Fetch = Extract<Incoming, { kind: 'fetch' }>;
type Publish = Extract<Incoming, { kind: 'publish' }>;
type Ends = Extract<Incoming, { kind: 'ends' }>;
type Recognize = Extract<Incoming, { kind: 'recognize' }>;

export type Self =
  | Incoming
  | {
      readonly kind: 'published';
      readonly topic: string;
      readonly replyTo: Publish['replyTo'];
      readonly outcome: PublishOutcome;
    }
  | { readonly kind: 'fetched'; readonly poll: Poll; readonly outcome: FetchOutcome }
  | {
      readonly kind: 'endsRead';
      readonly topic: string;
      readonly replyTo: Ends['replyTo'];
      readonly ends: readonly number[];
      readonly committed: readonly number[];
    }
  | {
      readonly kind: 'recognized';
      readonly replyTo: Recognize['replyTo'];
      readonly outcome: Recognition;
    }
  | { readonly kind: 'pollDue'; readonly id: number }
  /** A producer, possibly in another process, has appended to a topic. */
  | { readonly kind: 'appended'; readonly topic: string };

/** One long poll: `dueMs` is Unix milliseconds. */
export type Poll = {
  readonly id: number;
  readonly topic: string;
  readonly group: string;
  readonly positions: readonly number[];
  readonly maxRecords: number;
  readonly dueMs: number;
  readonly replyTo: Fetch['replyTo'];
};

export type Commands = {
  publish: Publish;
  fetch: Poll;
  commit: Extract<Incoming, { kind: 'commit' }>;
  ends: Ends;
  recognize: Recognize;
};

export type State = {
  readonly openMax: number;
  /** Polls that found nothing and wait, by id. */
  readonly parked: Map<number, Poll>;
  /** The number of appends seen for each topic. A poll whose read raced with an append reads again. */
  readonly appends: Map<string, number>;
  /** By poll id, the topic's count in `appends` when the poll last read. */
  readonly seen: Map<number, number>;
  /** Topics whose excess of partitions has been logged. */
  readonly tooWide: Set<string>;
  nextId: number;
};

const RECORDS_MAX = 4096;
/** The largest size of a `blob` field. */
const BLOB_BYTES_MAX = 32 << 20;
type Fx = Parameters<NonNullable<Core<BusConfig, State, Self, Commands>['step']>>[2];

const read = (state: State, poll: Poll, fx: Fx): void => {
  state.seen.set(poll.id, state.appends.get(poll.topic) ?? 0);
  fx.io('fetch', poll);
};

/**
 * Another producer can compress more into one record than a message carries. Drivers end a fetch with
 * such a record. It is delivered without its content, so that its consumers can move past it.
 */
const encoded = (topic: string, records: readonly BusRecord[], fx: Fx): Uint8Array => {
  const bytes = encodeRecords(records);
  if (bytes.length <= BLOB_BYTES_MAX) return bytes;
  const last = records.at(-1)!;
  const { partition, offset } = last;
  fx.log('error', 'a record is too large and is delivered empty', { topic, partition, offset });
  return encodeRecords(records.with(-1, { ...last, key: '', value: EMPTY, headers: {} }));
};

const answer = (state: State, poll: Poll, outcome: FetchOutcome, fx: Fx): void => {
  state.parked.delete(poll.id);
  state.seen.delete(poll.id);
  fx.cancel(`poll-${poll.id}`);
  const to: ReplyTo<{
    outcome: FetchOutcome['outcome'];
    records: Uint8Array;
    positions: readonly number[];
  }> = poll.replyTo;
  if (outcome.outcome !== 'ok') {
    fx.reply(to, { outcome: outcome.outcome, records: new Uint8Array(0), positions: [] });
    return;
  }
  fx.reply(to, {
    outcome: 'ok',
    records: encoded(poll.topic, outcome.records, fx),
    positions: outcome.positions,
  });
};

/** Answers list an offset for each partition, but a topic that somebody else has made on Kafka can have any number of them. */
const isTooWide = (state: State, topic: string, partitions: number, fx: Fx): boolean => {
  if (partitions <= LIST_ITEMS_MAX) return false;
  if (state.tooWide.has(topic)) return true;
  state.tooWide.add(topic);
  const remedy = `make it anew with at most ${LIST_ITEMS_MAX}, or name another in bus.topics`;
  fx.log('error', 'a topic has too many partitions and is not read', { topic, partitions, remedy });
  return true;
};

const endsRead = (state: State, message: Extract<Self, { kind: 'endsRead' }>, fx: Fx): void => {
  const { replyTo, topic, ends, committed } = message;
  // Empty lists would say that nothing is left to read. Without an answer, the requester times out and asks again.
  if (isTooWide(state, topic, Math.max(ends.length, committed.length), fx)) return;
  fx.reply(replyTo, { ends, committed });
};

const fetched = (state: State, poll: Poll, outcome: FetchOutcome, fx: Fx, atMs: number): void => {
  if (outcome.outcome === 'ok' && isTooWide(state, poll.topic, outcome.positions.length, fx)) {
    return answer(state, poll, { outcome: 'unavailable' }, fx);
  }
  const isEmpty = outcome.outcome === 'ok' && outcome.records.length === 0;
  if (!isEmpty || atMs >= poll.dueMs) return answer(state, poll, outcome, fx);
  // Records may already wait behind skipped ones, such as those of an aborted transaction. No append would announce them.
  const hasSkipped = poll.positions.some((from, part) => (outcome.positions[part] ?? from) > from);
  if (hasSkipped) return read(state, { ...poll, positions: outcome.positions }, fx);
  const raced = (state.appends.get(poll.topic) ?? 0) !== state.seen.get(poll.id);
  if (raced) return read(state, poll, fx);
  if (state.parked.size >= state.openMax) {
    const over = { kind: 'fetched', poll: { ...poll, dueMs: 0 }, outcome } as const;
    return fx.after(Math.min(CROWDED_MS, poll.dueMs - atMs), over);
  }
  // The positions are kept, so that even an empty answer tells a new consumer its committed offsets.
  state.parked.set(poll.id, { ...poll, positions: outcome.positions });
  fx.after(poll.dueMs - atMs, { kind: 'pollDue', id: poll.id }, `poll-${poll.id}`);
};

const published = (state: State, message: Extract<Self, { kind: 'published' }>, fx: Fx): void => {
  const { outcome, topic } = message;
  const placed = outcome.outcome === 'ok' ? outcome : { partition: 0, offset: 0 };
  const { partition, offset } = placed;
  fx.reply(message.replyTo, { outcome: outcome.outcome, partition, offset });
  fx.emit(outcome.outcome === 'ok' ? 'published' : 'publish_refused', 1);
  if (outcome.outcome === 'ok') appended(state, topic, fx);
};

/** Makes all polls that wait for the topic read again. */
const appended = (state: State, topic: string, fx: Fx): void => {
  state.appends.set(topic, (state.appends.get(topic) ?? 0) + 1);
  for (const poll of [...state.parked.values()]) {
    if (poll.topic !== topic) continue;
    state.parked.delete(poll.id);
    read(state, poll, fx);
  }
};

const due = (state: State, id: number, fx: Fx): void => {
  const poll = state.parked.get(id);
  if (poll === undefined) return;
  answer(state, poll, { outcome: 'ok', records: [], positions: poll.positions }, fx);
};

export const core: Core<BusConfig, State, Self, Commands> = {
  init: (settings) => ({
    openMax: settings.fetchesOpenMax,
    parked: new Map(),
    appends: new Map(),
    seen: new Map(),
    tooWide: new Set(),
    nextId: 1,
  }),
  step(state, message, fx, atMs) {
    switch (message.kind) {
      case 'publish':
        return fx.io('publish', message);
      case 'published':
        return published(state, message, fx);
      case 'fetch': {
        const { topic, group, positions, replyTo } = message;
        const maxRecords = Math.max(1, Math.min(message.maxRecords, RECORDS_MAX));
        const dueMs = atMs + message.waitMs;
        const id = state.nextId++;
        return read(state, { id, topic, group, positions, maxRecords, dueMs, replyTo }, fx);
      }
      case 'fetched':
        return fetched(state, message.poll, message.outcome, fx, atMs);
      case 'pollDue':
        return due(state, message.id, fx);
      case 'appended':
        return appended(state, message.topic, fx);
      case 'commit':
        return fx.io('commit', message);
      case 'ends':
        return fx.io('ends', message);
      case 'endsRead':
        return endsRead(state, message, fx);
      case 'recognize':
        return fx.io('recognize', message);
      case 'recognized':
        return fx.reply(message.replyTo, { outcome: message.outcome });
      default:
        return unreachable(message);
    }
  },
};
