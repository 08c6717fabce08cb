/**
 * The committed marks of consumer groups, which Kafka's group coordinators keep. Consumers do not join the groups, so marks
 * are committed as those of a group without members. All marks of a group are written together, MARKS_MS after the first.
 */

import { pause } from '#native/pause.ts';
import { BEGINNING } from '../protocol.ts';
import { GROUP_DENIED, KafkaRefusal, kafkaTypeOf, lacking } from './faults.ts';
import { CONNECTION, type Health } from './health.ts';
import type { Link } from './link.ts';
import { EARLIEST, reachableOffsetsOf } from './offsets.ts';
import { noteCommit, noteRead, type Rewinds, rewind, rewound } from './rewinds.ts';
import type { KafkaSettings } from './settings.ts';
import { within } from './waiting.ts';

/** Offsets by partition: where a fetch was to begin, where it did begin, and where it ended. */
type Span = { readonly [name in 'asked' | 'first' | 'after']: readonly number[] };

export type Marks = {
  /**
   * Returns the offsets at which the group starts reading: its marks, or the first offset of a partition without a mark. The value
   * is BEGINNING if that offset cannot be looked up because the partition has no reachable leader.
   */
  readonly begin: (topic: string, group: string) => Promise<readonly number[]>;
  /** Like `begin`, for measuring lag. A mark that Kafka has deleted still counts, because its consumer may only be idle. */
  readonly committed: (topic: string, group: string) => Promise<readonly number[]>;
  /** Takes note of a fetch. If it shows that the topic was recreated, the marks go back with it. */
  readonly fetched: (topic: string, group: string, span: Span) => void;
  readonly commit: (topic: string, group: string, positions: readonly number[]) => void;
  /** Tries for a short time to commit the pending marks. Never rejects. */
  readonly close: () => Promise<void>;
};

const MARKS_MS = 200;
const AGAIN_MS = 1000;
const CLOSE_MS = 2000;
const COORDINATOR_MS = 5000;
const COORDINATOR_LOOK_MS = 50;
const COORDINATOR = /COORDINATOR|GROUP_LOAD_IN_PROGRESS/;

type Pending = Map<string, readonly number[]>;

const higher = (a: readonly number[], b: readonly number[]): readonly number[] =>
  Array.from({ length: Math.max(a.length, b.length) }, (_, k) =>
    Math.max(a[k] ?? BEGINNING, b[k] ?? BEGINNING),
  );

type Book = {
  readonly link: Link;
  readonly settings: KafkaSettings;
  readonly health: Health;
  /** The marks that Kafka has, as far as is known, by group and topic. */
  readonly written: Map<string, Pending>;
  readonly waiting: Map<string, Pending>;
  readonly rewinds: Map<string, Rewinds>;
  readonly timers: Map<string, NodeJS.Timeout>;
  writing: Promise<unknown>;
};

const at = (marks: Map<string, Pending>, group: string): Pending => {
  const found: Pending = marks.get(group) ?? new Map();
  marks.set(group, found);
  return found;
};

const rewindsOf = ({ rewinds }: Book, topic: string, group: string): Rewinds => {
  const name = `${topic} ${group}`;
  const found: Rewinds = rewinds.get(name) ?? new Map();
  rewinds.set(name, found);
  return found;
};

const nameOf = ({ settings }: Book, group: string): string => `${settings.groupPrefix}${group}`;

/** Retries for up to `forMs`, because a coordinator that has just started needs a moment to become ready. */
const patiently = async <T>(
  { link, settings }: Book,
  groupId: string,
  forMs: number,
  ask: () => Promise<T>,
): Promise<T> => {
  const untilMs = settings.now() + forMs;
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      link.doubtCoordinator(groupId);
      if (!COORDINATOR.test(kafkaTypeOf(error)) || settings.now() >= untilMs) throw error;
      await pause(COORDINATOR_LOOK_MS);
    }
  }
};

/**
 * Reads the marks of a group, with -1 for a partition without a mark. The first use of any group takes a moment, because the cluster
 * then creates its offsets topic.
 */
const load = async (book: Book, topic: string, group: string): Promise<readonly number[]> => {
  const { link } = book;
  const groupId = nameOf(book, group);
  const partitions = (await link.place(topic)).map((_, partition) => ({ partition }));
  const ask = async (): Promise<readonly number[]> => {
    const coordinator = await link.coordinator(groupId);
    const { responses } = await coordinator.offsetFetch({
      groupId,
      topics: [{ topic, partitions }],
    });
    const marks = partitions.map(() => -1);
    for (const { partition, offset } of responses.flatMap((one) => one.partitions)) {
      marks[partition] = Number(offset);
    }
    return marks;
  };
  try {
    return await patiently(book, groupId, COORDINATOR_MS, ask);
  } catch (error) {
    const type = kafkaTypeOf(error);
    if (type === GROUP_DENIED) throw new KafkaRefusal(lacking(`the group ${groupId}`, type), error);
    throw error;
  }
};

/** `expected` are marks that Kafka had before. It deletes them with their topic, so one that is gone no longer holds. */
const begin = async (
  book: Book,
  topic: string,
  group: string,
  expected: readonly number[] = [],
): Promise<readonly number[]> => {
  const found = await load(book, topic, group);
  const first = found.includes(-1) ? await reachableOffsetsOf(book.link, topic, EARLIEST) : [];
  const read = found.map((mark, partition) => (mark < 0 ? (first[partition] ?? BEGINNING) : mark));
  const rewinds = rewindsOf(book, topic, group);
  for (const [partition, mark] of expected.entries()) {
    if (found[partition] === -1 && mark > read[partition]!)
      rewind(rewinds, partition, read[partition]!);
  }
  // Marks that were committed while the response was in flight are newer than the response.
  const marks = higher(read, at(book.written, group).get(topic) ?? []).slice(0, read.length);
  at(book.written, group).set(topic, marks);
  const newest = higher(marks, book.waiting.get(group)?.get(topic) ?? []);
  return rewound(rewinds, newest.slice(0, marks.length));
};

const write = async (book: Book, group: string): Promise<void> => {
  const waiting = at(book.waiting, group);
  const written = at(book.written, group);
  const marks = [...waiting];
  if (marks.length === 0) return;
  const topics = [];
  for (const [topic, positions] of marks) {
    const known = written.get(topic) ?? (await begin(book, topic, group));
    // A recreated topic may have fewer partitions, and a mark for a missing one fails the request.
    const highest = higher(known, positions).slice(0, book.link.known(topic)?.length || undefined);
    const newest = rewound(rewindsOf(book, topic, group), highest);
    const partitions = newest.flatMap((offset, partition) =>
      offset === BEGINNING ? [] : { partition, offset: String(offset) },
    );
    topics.push({ topic, partitions });
  }
  const coordinator = await book.link.coordinator(nameOf(book, group));
  await coordinator.offsetCommit({
    groupId: nameOf(book, group),
    groupGenerationId: -1,
    memberId: '',
    retentionTime: '-1',
    topics,
  });
  for (const [topic, positions] of marks) {
    written.set(topic, higher(written.get(topic) ?? [], positions));
    if (waiting.get(topic) === positions) waiting.delete(topic);
  }
};

/** Returns whether the marks were written. A coordinator that is not ready is asked again for `forMs`. */
const flush = async (book: Book, group: string, forMs = 0): Promise<boolean> => {
  book.timers.delete(group);
  const groupId = nameOf(book, group);
  const scope = `group ${groupId}`;
  try {
    await patiently(book, groupId, forMs, () => write(book, group));
    book.health.worked(scope);
    return true;
  } catch (error) {
    book.health.failed(kafkaTypeOf(error) === '' ? CONNECTION : scope, error);
    return false;
  }
};

/** Tries twice, because the first attempt may fail on a dead connection to a coordinator that has stopped. */
const flushLast = async (book: Book, group: string): Promise<void> => {
  const worked = (await flush(book, group, CLOSE_MS)) || (await flush(book, group));
  if (!worked) throw new Error(`the offsets of ${nameOf(book, group)} are not committed`);
};

const schedule = (book: Book, group: string, ms: number): void => {
  if (book.timers.has(group)) return;
  const work = async (): Promise<void> => {
    const worked = await flush(book, group);
    const again = !worked || at(book.waiting, group).size > 0;
    if (again) schedule(book, group, worked ? MARKS_MS : AGAIN_MS);
  };
  const timer = setTimeout(() => {
    book.writing = book.writing.then(work);
  }, ms);
  book.timers.set(group, timer);
};

const commit = (book: Book, topic: string, group: string, positions: readonly number[]): void => {
  noteCommit(rewindsOf(book, topic, group), positions);
  const known = at(book.waiting, group).get(topic) ?? [];
  at(book.waiting, group).set(topic, higher(known, positions));
  schedule(book, group, MARKS_MS);
};

const fetched = (book: Book, topic: string, group: string, { asked, first, after }: Span): void => {
  const rewinds = rewindsOf(book, topic, group);
  for (const [partition, offset] of first.entries()) {
    if (offset >= (asked[partition] ?? BEGINNING)) continue;
    rewind(rewinds, partition, offset);
    // An old mark may have reached Kafka after the topic was recreated, so it is overwritten now.
    if (book.written.get(group)?.has(topic)) commit(book, topic, group, []);
  }
  noteRead(rewinds, after);
};

export const openMarks = (link: Link, settings: KafkaSettings, health: Health): Marks => {
  const book: Book = {
    ...{ link, settings, health },
    written: new Map(),
    waiting: new Map(),
    rewinds: new Map(),
    timers: new Map(),
    writing: Promise.resolve(),
  };
  const stop = (): void => {
    for (const timer of book.timers.values()) clearTimeout(timer);
  };
  return {
    begin: (topic, group) => begin(book, topic, group, book.written.get(group)?.get(topic)),
    committed: (topic, group) => begin(book, topic, group),
    fetched: (topic, group, span) => fetched(book, topic, group, span),
    commit: (topic, group, positions) => commit(book, topic, group, positions),
    close: async () => {
      stop();
      const last = async (): Promise<void> => {
        await book.writing;
        stop();
        await Promise.all([...book.waiting.keys()].map((group) => flushLast(book, group)));
      };
      try {
        await within(CLOSE_MS, 'the broker', last());
      } catch {
        settings.say(
          'warn',
          'closing with offsets that were not committed: some records will be read again',
        );
      }
    },
  };
};
