/**
 * Reads records for consumers that keep their own positions. They are not members of a consumer group, so nothing is ever
 * rebalanced. Records that a consumer has not asked for yet are kept here until its next request: at most one page for each topic
 * and group. A page has about FETCH_BYTES of all partitions together, and more if batches are large (see `fetchAll`).
 * The broker counts compressed bytes, so a page of compressed batches can take far more memory than that (see batches.ts).
 */
import type { FetchedMessage, FetchedPartition } from 'kafkajs/src/broker/index.js';
import { FETCH_BYTES_MAX } from '../driver.ts';
import { BEGINNING } from '../protocol.ts';
import type { BusRecord } from '../record.ts';
import { kafkaTypeOf, LeaderMissing, NO_LEADER } from './faults.ts';
import type { Health } from './health.ts';
import type { Link } from './link.ts';
import { byLeader, EARLIEST, LATEST, READ_COMMITTED, reachableOffsetsOf } from './offsets.ts';
import { Throttled } from './quota.ts';
import type { KafkaSettings } from './settings.ts';
import { heldAtDamage, type Judged, judged, skipWatch } from './skips.ts';
import { isPassedOver, stallWatch } from './stalls.ts';
import { transactionWatch } from './transactions.ts';
import { within } from './waiting.ts';

export const FETCH_BYTES = 1 << 20;
export const OUT_OF_RANGE = 'OFFSET_OUT_OF_RANGE';

/** The records of a request. `after` is the next offset of each partition, `ends` its high-water mark. */
export type Page = {
  readonly records: readonly BusRecord[];
  readonly after: readonly number[];
  readonly ends: readonly number[];
  /** Why some partitions could not be read; undefined when all were. */
  readonly failure: unknown;
};

type Shelf = {
  /** The positions at which the buffered records start. */
  readonly next: readonly number[];
  readonly page: Page;
};

const decoder = new TextDecoder();
const EMPTY = new Uint8Array(0);
/** What Kafka gives as the time of a record that has none. */
const NO_TIMESTAMP = -1;

const headersOf = (headers: FetchedMessage['headers'] = {}): Record<string, string> =>
  Object.fromEntries(
    Object.entries(headers).map(([name, value]) => {
      const last = Array.isArray(value) ? value.at(-1) : value;
      return [name, last === null || last === undefined ? '' : decoder.decode(last)];
    }),
  );

export const recordOf = (partition: number, message: FetchedMessage): BusRecord => ({
  partition,
  offset: Number(message.offset),
  timestampMs: Number(message.timestamp ?? NO_TIMESTAMP),
  key: message.key === null ? '' : decoder.decode(message.key),
  value: message.value ?? EMPTY,
  headers: headersOf(message.headers),
});

/**
 * Leaves out transaction markers and the records of aborted transactions. The filter of kafkajs lets such records through when
 * transactions overlap, and takes any record whose key is four zero bytes for a marker.
 */
const committedOf = (
  messages: readonly FetchedMessage[],
  aborted: FetchedPartition['abortedTransactions'] = [],
): readonly FetchedMessage[] => {
  // The broker lists transactions in the order in which they ended. Here the next one to begin comes last.
  const ahead = aborted.toSorted((a, b) => Number(b.firstOffset) - Number(a.firstOffset));
  const aborting = new Set<string>();
  return messages.filter(({ offset, isControlRecord, batchContext }) => {
    while (ahead.length > 0 && Number(ahead.at(-1)!.firstOffset) <= Number(offset)) {
      aborting.add(ahead.pop()!.producerId);
    }
    if (batchContext?.inTransaction !== true) return !isControlRecord;
    if (isControlRecord) aborting.delete(batchContext.producerId);
    return !isControlRecord && !aborting.has(batchContext.producerId);
  });
};

/** The broker sends whole batches, so the first records may lie before the position that was asked for. */
const openPartition = (found: FetchedPartition, from: number) => {
  const { partition, messages, abortedTransactions, next } = found;
  const wanted = messages.filter((one) => Number(one.offset) >= from);
  const records = committedOf(wanted, abortedTransactions).map((one) => recordOf(partition, one));
  if (next !== undefined && next > from) return { records, after: next };
  const last = wanted.at(-1);
  // The old message formats do not say where a batch ends. If compaction has left only records before the position, the next offset is tried.
  const stepped = messages.length > 0 ? from + 1 : from;
  return { records, after: last === undefined ? stepped : Number(last.offset) + 1 };
};

type Asked = {
  readonly link: Link;
  readonly topic: string;
  readonly positions: readonly number[];
};

const fetchOnce = async (
  { link, topic, positions }: Asked,
  nodeId: number,
  partitions: readonly number[],
  bytesMax: number,
): Promise<readonly FetchedPartition[]> => {
  const broker = await link.node(nodeId, 1);
  const { responses } = await broker.fetch({
    isolationLevel: READ_COMMITTED,
    maxWaitTime: 0,
    minBytes: 1,
    maxBytes: FETCH_BYTES,
    topics: [
      {
        topic,
        partitions: partitions.map((partition) => ({
          partition,
          fetchOffset: String(positions[partition]),
          maxBytes: bytesMax,
        })),
      },
    ],
  });
  return responses.flatMap((one) => one.partitions);
};

/** Fetches these partitions from one broker, at most `bytesMax` of each. */
export const fetchFrom = async (
  asked: Asked,
  nodeId: number,
  partitions: readonly number[],
  bytesMax: number,
): Promise<readonly Judged[]> =>
  judged(await fetchOnce(asked, nodeId, partitions, bytesMax), asked.positions, (damaged) =>
    fetchOnce(asked, nodeId, damaged, FETCH_BYTES),
  );

/**
 * Fetches from one broker. The broker fills its response in request order and exceeds the size limits only for the first batch, so a
 * large batch is returned only if its partition is the first with records. Skipped partitions therefore take turns being fetched
 * alone.
 */
const fetchAll = async (
  asked: Asked,
  nodeId: number,
  partitions: readonly number[],
  bytesMax: number,
  turns: Turns,
): Promise<readonly Judged[]> => {
  const found = await fetchFrom(asked, nodeId, partitions, bytesMax);
  if (found.length === 0) throw new Throttled();
  const passedOver = found.filter((one) => isPassedOver(one, asked.positions));
  if (passedOver.length === 0) return found;
  const next = turns.next(
    asked.topic,
    passedOver.map((one) => one.partition),
  );
  const alone = await fetchFrom(asked, nodeId, [next], FETCH_BYTES);
  const marked = alone.map((one) => ({ ...one, isWithheld: isPassedOver(one, asked.positions) }));
  return [...found.filter((one) => one.partition !== next), ...marked];
};

type Turns = { readonly next: (topic: string, partitions: readonly number[]) => number };

/** Remembers for each topic which partition had its turn last. */
const openTurns = (): Turns => {
  const last = new Map<string, number>();
  return {
    next: (topic, partitions) => {
      const sorted = partitions.toSorted((a, b) => a - b);
      const next = sorted.find((one) => one > (last.get(topic) ?? -1)) ?? sorted[0]!;
      last.set(topic, next);
      return next;
    },
  };
};

type Answers = {
  readonly found: readonly Judged[];
  /** Why some partitions could not be read; undefined when all were. */
  readonly failure: unknown;
};

/**
 * Asks every broker that leads partitions of the topic. Partitions that cannot be read now, because they have no leader or
 * their broker fails, do not hold up the others. Rejects when none can be read.
 */
const request = async (asked: Asked, turns: Turns): Promise<Answers> => {
  const { link, topic, positions } = asked;
  const leaders = await link.place(topic);
  const bytesMax = Math.ceil(FETCH_BYTES / Math.max(1, leaders.length));
  const parts = [...byLeader(leaders)].map(([nodeId, all]) => {
    const partitions = all.filter((one) => (positions[one] ?? BEGINNING) !== BEGINNING);
    // With no position there is nothing to fetch, but the log must still name a broker that cannot be reached.
    return partitions.length === 0
      ? link.node(nodeId, 1).then(() => [])
      : fetchAll(asked, nodeId, partitions, bytesMax, turns);
  });
  const answers = await Promise.allSettled(parts);
  const found = answers.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  const failures = answers.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
  if (leaders.includes(NO_LEADER)) failures.push(new LeaderMissing(topic));
  const outOfRange = failures.find((one) => kafkaTypeOf(one) === OUT_OF_RANGE);
  if (outOfRange !== undefined) throw outOfRange;
  if (found.length === 0 && failures.length > 0) throw failures[0];
  // A page without progress would pass for the end of the topic.
  const throttled = failures.find((one) => one instanceof Throttled);
  if (
    throttled !== undefined &&
    found.every((one) => one.next === undefined && one.messages.length === 0)
  )
    throw throttled;
  for (const failure of failures) link.blame(topic, failure);
  return { found, failure: failures[0] };
};

/** Merges the records of partitions by time. Each partition keeps its order, also where its timestamps go back. */
const oldestFirst = (lists: readonly (readonly BusRecord[])[]): readonly BusRecord[] =>
  lists
    .flatMap((records) => {
      let atMs = Number.NEGATIVE_INFINITY;
      return records.map((record) => {
        atMs = Math.max(atMs, record.timestampMs);
        return { record, atMs };
      });
    })
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ record }) => record);

/** Is called with the answers to each request, and returns what is read of them. */
type Watch = (answers: Answers, positions: readonly number[]) => Answers;

const read = async (asked: Asked, turns: Turns, watch: Watch): Promise<Page> => {
  const { positions } = asked;
  const { found, failure } = watch(await request(asked, turns), positions);
  const after = [...positions];
  const ends = [...positions];
  const lists: (readonly BusRecord[])[] = [];
  for (const one of found.toSorted((a, b) => a.partition - b.partition)) {
    const opened = openPartition(one, positions[one.partition]!);
    after[one.partition] = opened.after;
    ends[one.partition] = Math.max(Number(one.highWatermark), opened.after);
    lists.push(opened.records);
  }
  return { records: oldestFirst(lists), after, ends, failure };
};

/** Resets each out-of-range position to the start of its partition and logs an error. */
const mended = async (
  { link, topic, positions }: Asked,
  settings: KafkaSettings,
  group: string,
): Promise<readonly number[]> => {
  const first = await reachableOffsetsOf(link, topic, EARLIEST);
  const end = await reachableOffsetsOf(link, topic, LATEST);
  return positions.map((position, partition) => {
    const [begin, last] = [first[partition], end[partition]];
    if (begin === undefined || last === undefined) return position;
    if (position === BEGINNING || (position >= begin && position <= last)) return position;
    const lost = position < begin;
    settings.say(
      'error',
      lost
        ? `${topic} dropped records that ${group} had not read`
        : `${topic} is shorter than what ${group} has read: it was recreated`,
      {
        partition,
        position,
        begin,
        ...(lost ? { records: begin - position } : {}),
        remedy: lost ? 'raise retention.ms of the topic' : 'it is read again from its beginning',
      },
    );
    return begin;
  });
};

const sameAs = (a: readonly number[], b: readonly number[]): boolean =>
  a.length === b.length && a.every((one, k) => one === b[k]);

/** How many records one fetch returns. The broker's limits are on compressed bytes, so a page may be far larger. */
const countOf = ({ records }: Page, recordsMax: number): number => {
  let [count, bytes] = [0, 0];
  for (const { key, value, headers } of records) {
    if (count >= recordsMax || bytes >= FETCH_BYTES_MAX) break;
    count += 1;
    bytes += key.length + value.length;
    for (const [name, text] of Object.entries(headers)) bytes += name.length + text.length;
  }
  return count;
};

/** Divides a page into the records of one fetch and the rest. */
const served = (page: Page, next: readonly number[], recordsMax: number) => {
  const records = page.records.slice(0, countOf(page, recordsMax));
  const rest = page.records.slice(records.length);
  const positions = [...page.after];
  for (const [partition] of positions.entries()) {
    if (!rest.some((one) => one.partition === partition)) continue;
    const last = records.findLast((one) => one.partition === partition);
    positions[partition] = last === undefined ? next[partition]! : last.offset + 1;
  }
  return { records, positions, rest: { ...page, records: rest } };
};

export type Reader = {
  readonly fetch: (
    topic: string,
    group: string,
    positions: readonly number[],
    recordsMax: number,
    waitMs: number,
  ) => Promise<{ readonly records: readonly BusRecord[]; readonly positions: readonly number[] }>;
};

export const openReader = (link: Link, settings: KafkaSettings, health: Health): Reader => {
  const shelves = new Map<string, Shelf>();
  const turns = openTurns();
  const [transactions, skips] = [transactionWatch(health, settings.now), skipWatch(settings)];
  const stalls = stallWatch(health, settings.now);
  // A consumer that times out on a slow broker retries from the same positions. The retry reuses the response to the first request,
  // even if that response arrived between the two calls.
  const asked = new Map<string, { next: readonly number[]; page: Promise<Page> }>();

  const turn = async (topic: string, group: string, from: readonly number[]): Promise<Page> => {
    const asked = { link, topic, positions: from };
    const watch: Watch = (answers, positions) => {
      stalls(topic, group, answers.found, positions);
      const { found, failure } = settings.waitsAtDamage ? heldAtDamage(answers.found) : answers;
      transactions(topic, found);
      skips(topic, group, found);
      return { found, failure: answers.failure ?? failure };
    };
    try {
      return await read(asked, turns, watch);
    } catch (error) {
      link.blame(topic, error);
      if (kafkaTypeOf(error) !== OUT_OF_RANGE) throw error;
      return read({ ...asked, positions: await mended(asked, settings, group) }, turns, watch);
    }
  };
  const pageOf = (topic: string, group: string, from: readonly number[]): Promise<Page> => {
    const name = `${topic} ${group}`;
    const shelf = shelves.get(name);
    if (shelf !== undefined && sameAs(shelf.next, from)) return Promise.resolve(shelf.page);
    const open = asked.get(name);
    if (open !== undefined && sameAs(open.next, from)) return open.page;
    const page = turn(topic, group, from)
      .then((found) => {
        settings.ends(topic, found.ends);
        const scope = `some partitions of ${topic}`;
        if (found.failure === undefined) health.worked(scope);
        else health.failed(scope, found.failure);
        shelves.set(name, { next: from, page: found });
        return found;
      })
      .finally(() => asked.delete(name));
    asked.set(name, { next: from, page });
    return page;
  };
  return {
    fetch: async (topic, group, positions, recordsMax, waitMs) => {
      const name = `${topic} ${group}`;
      const page = await within(waitMs, 'the broker', pageOf(topic, group, positions));
      const { records, positions: next, rest } = served(page, positions, recordsMax);
      if (rest.records.length > 0) shelves.set(name, { next, page: rest });
      else shelves.delete(name);
      return { records, positions: next };
    },
  };
};
