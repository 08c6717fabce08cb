/**
 * The bus for a single process: a durable log on node:sqlite. It uses WAL with synchronous=FULL, so
 * a record is on disk when its publisher gets the answer. All publishes of a batch share one
 * transaction and one fsync.
 *
 * How far a group has read is written with the next records, or after MARKS_MS. A crash before that
 * makes the group read a few records again, which at-least-once delivery allows, and saves an fsync
 * for each mark.
 *
 * A topic may take `topicBytesMax`. When it is nearly full, records that every group has finished
 * are deleted. If that is not enough, publishing fails with `unavailable` until a consumer has moved
 * on. In a topic that no group reads, the oldest records are deleted.
 */
import { monotonicMs } from '#native/clock.ts';
import {
  type Driver,
  FETCH_BYTES_MAX,
  type FetchOutcome,
  LOOKING_GROUP,
  type Publish,
  type PublishOutcome,
  partitionOf,
  type RecordAt,
  startsOf,
} from './driver.ts';
import { type EmbeddedLog, openLog } from './embedded-log.ts';
import { BEGINNING } from './protocol.ts';
import type { BusPosition, BusRecord } from './record.ts';

export type EmbeddedSettings = {
  readonly file: string;
  readonly topics: readonly string[];
  readonly partitions: number;
  readonly recordBytesMax: number;
  readonly topicBytesMax: number;
  readonly now: () => number;
  /**
   * Called when publishing starts to fail with `unavailable`, because a disk write fails or a topic is full. It is called once for
   * each reason.
   */
  readonly failed: (reason: string) => void;
  /** Called when publishing works again. `text` describes what has recovered. */
  readonly recovered: (text: string) => void;
  /** The end of each partition of a topic. Called when the log is opened and after each batch. */
  readonly ends?: (topic: string, ends: readonly number[]) => void;
};

/**
 * What is known about the log without a query: the next offset of each partition, bytes, and marks
 * that are not written yet.
 */
type Book = {
  readonly settings: EmbeddedSettings;
  readonly log: EmbeddedLog;
  readonly next: Map<string, number[]>;
  readonly used: Map<string, number>;
  readonly marks: Map<string, { topic: string; group: string; positions: number[] }>;
  /**
   * By topic, a group that has begun to read it since the start. It may not have finished anything
   * yet.
   */
  readonly begun: Map<string, string>;
  /** The groups that have read or committed anything since `openedMs`. */
  readonly present: Set<string>;
  /** On the monotonic clock, because the machine's clock is often set forward just after a start. */
  readonly openedMs: number;
  /** Topics that have been reported as full. */
  readonly full: Set<string>;
  /** Why the last batch was refused; '' when it was accepted. */
  fault: string;
};

const MARKS_MS = 200;
const OVERHEAD_BYTES = 64;

const sizeOf = ({ key, value, headers }: Publish): number => {
  let bytes = value.length + Buffer.byteLength(key) + OVERHEAD_BYTES;
  for (const [name, text] of Object.entries(headers)) {
    bytes += Buffer.byteLength(name) + Buffer.byteLength(text);
  }
  return bytes;
};

/**
 * Finished records are deleted while less than this share of a topic is free. A full topic is reported as recovered only once this
 * share is free, not after each deleted record.
 */
const ROOM_SHARE = 1 / 8;

/** The group that keeps records of a topic from being deleted; undefined when no group reads it. */
const holderOf = ({ log, begun }: Book, topic: string): string | undefined =>
  log.lastGroup(topic) ?? begun.get(topic);

const tellFull = (book: Book, topic: string): void => {
  const { settings, full } = book;
  if (full.has(topic)) return;
  full.add(topic);
  settings.failed(
    `${topic} is full (${settings.topicBytesMax} bytes), and ${holderOf(book, topic)} has not finished its oldest records: look at what that waits for, or raise topicBytesMax of the bus`,
  );
};

/** Deletes finished records in small batches, at least one batch, until `bytes` are freed. Returns the number of bytes freed. */
const dropFinished = (log: EmbeddedLog, topic: string, bytes: number): number => {
  for (let freed = 0; ; ) {
    const more = log.dropFinished(topic);
    freed += more;
    if (more === 0 || freed >= bytes) return freed;
  }
};

/** A group that has not appeared within this time after startup is assumed to have been removed from the topology. */
const ABSENT_MS = 600_000;

/** Forgets the marks of groups that are gone, which would never move again. True if there were any. */
const forgetAbsent = ({ settings, log, present, openedMs }: Book, topic: string): boolean => {
  if (monotonicMs() - openedMs < ABSENT_MS) return false;
  const absent = log.groups(topic).filter((group) => !present.has(group));
  for (const group of absent) {
    log.forgetGroup(topic, group);
    settings.recovered(
      `${topic} keeps no records for ${group} any more: it is full, and that group has not read since the start`,
    );
  }
  return absent.length > 0;
};

/** Deletes records where necessary and allowed. Returns true if the topic then has room for `bytes` more. */
const makeRoom = (book: Book, topic: string, bytes: number): boolean => {
  const { settings, log, used, full } = book;
  const { topicBytesMax, partitions } = settings;
  let size = used.get(topic)! + bytes;
  const roomyBytes = topicBytesMax * (1 - ROOM_SHARE);
  if (size > roomyBytes) size -= dropFinished(log, topic, size - topicBytesMax);
  if (size > topicBytesMax && forgetAbsent(book, topic)) {
    size -= dropFinished(log, topic, size - topicBytesMax);
  }
  if (size > topicBytesMax && holderOf(book, topic) === undefined) {
    size -= log.dropOldest(topic, partitions, size - topicBytesMax);
  }
  used.set(topic, size - bytes);
  if (size > topicBytesMax) {
    tellFull(book, topic);
    return false;
  }
  if (size <= roomyBytes && full.delete(topic)) {
    settings.recovered(`${topic} has room again`);
  }
  return true;
};

const append = (book: Book, message: Publish, atMs: number): PublishOutcome => {
  const { settings, log, next, used } = book;
  const ends = next.get(message.topic);
  if (ends === undefined) return { outcome: 'unknown-topic' };
  const { topic } = message;
  const bytes = sizeOf(message);
  const bytesMax = Math.min(settings.recordBytesMax, settings.topicBytesMax);
  if (bytes > bytesMax) return { outcome: 'too-large' };
  if (!makeRoom(book, topic, bytes)) return { outcome: 'unavailable' };
  const partition = partitionOf(message.key, settings.partitions);
  const offset = ends[partition]!;
  log.append({ ...message, partition, offset, atMs, bytes });
  ends[partition] = offset + 1;
  used.set(topic, used.get(topic)! + bytes);
  return { outcome: 'ok', partition, offset };
};

const writeMarks = ({ log, marks }: Book): void => {
  for (const { topic, group, positions } of marks.values()) log.mark(topic, group, positions);
};

/** If the transaction fails, the book is restored, so that it agrees with the log. */
const atomically = <T>(book: Book, work: () => T): T => {
  const before = [...book.next].map(([topic, ends]): [string, number[]] => [topic, [...ends]]);
  const sizes = [...book.used];
  try {
    const result = book.log.transaction(work);
    book.marks.clear();
    return result;
  } catch (error) {
    for (const [topic, ends] of before) book.next.set(topic, ends);
    for (const [topic, bytes] of sizes) book.used.set(topic, bytes);
    throw error;
  }
};

const reasonOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

const tell = (book: Book, fault: string): void => {
  if (fault === book.fault) return;
  book.fault = fault;
  if (fault === '') book.settings.recovered('the bus writes again');
  else book.settings.failed(fault);
};

const tellEnds = ({ settings, next }: Book, topics: Iterable<string>): void => {
  for (const topic of topics) settings.ends?.(topic, next.get(topic) ?? []);
};

/** Writes a batch in one transaction. A full or failing disk is an outcome and not a crash. */
const publish = (book: Book, batch: readonly Publish[]): readonly PublishOutcome[] => {
  try {
    const outcomes = atomically(book, () => {
      writeMarks(book);
      return batch.map((message) => append(book, message, book.settings.now()));
    });
    tell(book, '');
    tellEnds(book, new Set(batch.map(({ topic }) => topic)));
    return outcomes;
  } catch (error) {
    tell(book, reasonOf(error));
    return batch.map(() => ({ outcome: 'unavailable' }));
  }
};

const committed = ({ settings, log, marks }: Book, topic: string, group: string): number[] => {
  const written = log.marks(topic, group, settings.partitions);
  const newer = marks.get(`${topic} ${group}`)?.positions ?? [];
  return written.map((mark, part) => Math.max(mark, newer[part] ?? 0));
};

/** A position past the end of the partition must come from a different log. */
const isThere = (position: number, end: number): boolean =>
  position !== BEGINNING && position <= end;

const fetch = (
  book: Book,
  topic: string,
  group: string,
  positions: readonly number[],
  recordsMax: number,
): FetchOutcome => {
  const ends = book.next.get(topic);
  if (ends === undefined) return { outcome: 'unknown-topic' };
  const { partitions } = book.settings;
  book.present.add(group);
  const fromMark = positions.length === 0;
  const begins = fromMark || positions.includes(BEGINNING);
  if (begins && group !== LOOKING_GROUP) book.begun.set(topic, group);
  const after = fromMark
    ? committed(book, topic, group)
    : startsOf(positions, partitions).map((from, part) => (isThere(from, ends[part]!) ? from : 0));
  const records: BusRecord[] = [];
  let bytes = 0;
  const unread = after.flatMap((offset, partition) =>
    offset < ends[partition]! ? { partition, offset } : [],
  );
  for (const record of book.log.read(topic, unread, recordsMax)) {
    bytes += record.value.length;
    records.push(record);
    after[record.partition] = record.offset + 1;
    if (bytes > FETCH_BYTES_MAX) break;
  }
  // A partition whose records have all been deleted yields none that could move the position, but readers wait until they reach its end.
  const isAll = records.length < recordsMax && bytes <= FETCH_BYTES_MAX;
  return { outcome: 'ok', records, positions: isAll ? [...ends] : after };
};

const recordAt = ({ next, log }: Book, topic: string, place: BusPosition): RecordAt => {
  if (place.offset >= (next.get(topic)?.[place.partition] ?? 0)) return { outcome: 'beyond' };
  const [record] = log.read(topic, [place], 1);
  return record?.offset === place.offset ? { outcome: 'ok', record } : { outcome: 'dropped' };
};

const bookOf = (settings: EmbeddedSettings): Book => {
  const log = openLog(settings.file);
  const { topics } = settings;
  // The partition count never shrinks, because records would stay unread, and consumers would take the topic for another one.
  const partitions = Math.max(settings.partitions, log.partitions());
  const next = new Map(topics.map((topic) => [topic, new Array<number>(partitions).fill(0)]));
  for (const { topic, partition, end } of log.ends()) {
    const known = next.get(topic);
    if (known !== undefined) known[partition] = end;
  }
  const used = new Map(topics.map((topic) => [topic, log.bytes(topic)]));
  return {
    settings: { ...settings, partitions },
    log,
    next,
    used,
    marks: new Map(),
    begun: new Map(),
    present: new Set(),
    openedMs: monotonicMs(),
    full: new Set(),
    fault: '',
  };
};

/**
 * Opens or creates the log. Throws when the file is not a log of this bus, or cannot be written.
 */
export const openEmbedded = (settings: EmbeddedSettings): Driver => {
  const book = bookOf(settings);
  tellEnds(book, settings.topics);
  let timer: NodeJS.Timeout | undefined;
  const flush = (): void => {
    clearTimeout(timer);
    timer = undefined;
    if (book.marks.size > 0) publish(book, []);
  };
  return {
    publish: async (batch) => publish(book, batch),
    fetch: async (topic, group, positions, recordsMax) =>
      fetch(book, topic, group, positions, recordsMax),
    recordAt: async (topic, place) => recordAt(book, topic, place),
    commit: async (topic, group, positions) => {
      const ends = book.next.get(topic);
      if (ends === undefined) return;
      book.present.add(group);
      // A mark past the end was meant for another log. Marks never go back, so it would count future records as finished.
      if (positions.some((mark, part) => mark > (ends[part] ?? 0))) return;
      const known = book.marks.get(`${topic} ${group}`)?.positions ?? [];
      const newest = positions.map((mark, part) => Math.max(mark, known[part] ?? 0));
      book.marks.set(`${topic} ${group}`, { topic, group, positions: newest });
      timer ??= setTimeout(flush, MARKS_MS);
    },
    ends: async (topic, group) => ({
      ends: [...(book.next.get(topic) ?? [])],
      committed: book.next.has(topic) ? committed(book, topic, group) : [],
    }),
    close: async () => {
      flush();
      book.log.close();
    },
  };
};
