/** Reads, filters and replays the dead letters of the bus (`ai.dlq.v1`). */
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { DLQ_HEADERS, TOPICS, TRUNCATED_HEADER } from '#proto/wire/topics.ts';
import { type Bus, LOOKING_GROUP, type Publish, type PublishOutcome } from '#runtime/bus/driver.ts';
import type { BusRecord } from '#runtime/bus/record.ts';

export type DeadLetter = {
  /** `partition:offset` in the topic of dead letters. */
  readonly id: string;
  readonly atMs: number;
  readonly code: string;
  readonly detail: string;
  /** The canonical name of the original record's topic. `partition` and `offset` are its position there. */
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly key: string;
  readonly value: Uint8Array;
  /** All headers except the dead-letter headers. */
  readonly headers: { readonly [name: string]: string };
};

/** This header of a replayed record holds the id of its dead letter. Verifiers do not read it. */
export const REPLAYED_HEADER = 'replayed-from';

/**
 * This header identifies a replay marker in the dead-letter topic, and holds the `partition:offset` of the replayed record, or
 * `truncated` if there was nothing to replay. A marker covers all dead letters with the same origin. It has their key, so it
 * follows them in their partition and outlives them.
 */
const DONE_HEADER = 'replayed-as';
/** The SHA-256 of the replayed bytes. A marker of an older release lacks it, and covers every message from its position. */
const DONE_HASH_HEADER = 'replayed-sha256';

const PAGE_RECORDS = 512;
const OWN: readonly string[] = Object.values(DLQ_HEADERS);

export const letterOf = (record: BusRecord): DeadLetter => {
  const { headers } = record;
  const rest = Object.entries(headers).filter(([name]) => !OWN.includes(name));
  return {
    id: `${record.partition}:${record.offset}`,
    atMs: record.timestampMs,
    code: headers[DLQ_HEADERS.code] ?? '',
    detail: headers[DLQ_HEADERS.detail] ?? '',
    topic: headers[DLQ_HEADERS.topic] ?? '',
    partition: Number(headers[DLQ_HEADERS.partition] ?? -1),
    offset: Number(headers[DLQ_HEADERS.offset] ?? -1),
    key: record.key,
    value: record.value,
    headers: Object.fromEntries(rest),
  };
};

/** A filter for dead letters. A letter must match every field that is set. */
export type Wanted = {
  readonly ids?: readonly string[] | undefined;
  readonly code?: string | undefined;
  readonly topic?: string | undefined;
};

const isWanted = (letter: DeadLetter, { ids, code, topic }: Wanted): boolean =>
  (ids === undefined || ids.length === 0 || ids.includes(letter.id)) &&
  (code === undefined || letter.code === code) &&
  (topic === undefined || letter.topic === topic);

const TRIES = 5;

/** Tries a request up to `TRIES` times, because a busy broker may miss the deadline of a single one. */
const patiently = async <T>(ask: () => Promise<T | undefined>): Promise<T> => {
  for (let k = 1; k < TRIES; k++) {
    const answer = await ask().catch(() => undefined); // The last attempt reports the error.
    if (answer !== undefined) return answer;
  }
  const answer = await ask();
  if (answer === undefined) throw new Error('the bus does not answer');
  return answer;
};

/** Yields the records of the dead-letter topic up to its current end offsets, one page at a time. */
async function* pagesOf(bus: Bus, topic: string): AsyncGenerator<readonly BusRecord[]> {
  const { ends } = await patiently(() => bus.ends(topic, LOOKING_GROUP));
  let positions: readonly number[] = [];
  for (;;) {
    const from = positions;
    const page = await patiently(async () => {
      const found = await bus.fetch(topic, LOOKING_GROUP, from, PAGE_RECORDS);
      return found.outcome === 'ok' ? found : undefined;
    });
    yield page.records;
    positions = page.positions;
    const atEnd = positions.every((position, part) => position >= (ends[part] ?? 0));
    const stuck = positions.every((position, part) => position === from[part]);
    if (atEnd || stuck) return;
  }
}

const hashOf = ({ value }: DeadLetter): string => hex(crypto.sha256(value));

/**
 * Identifies the rejected message. Each validator writes its own dead letter for the same message. The position alone is not enough,
 * because a recreated topic uses the same offsets again.
 */
const originOf = (letter: DeadLetter, hash: string = hashOf(letter)): string =>
  `${letter.topic}/${letter.partition}/${letter.offset}/${hash}`;

const isDone = ({ headers }: DeadLetter): boolean => DONE_HEADER in headers;

/** Keeps the newest `max` letters in their order. Kafka fetches each partition at its own pace, so these need not be the last. */
export const newestOf = (letters: readonly DeadLetter[], max: number): DeadLetter[] => {
  const newest = new Set(letters.toSorted((a, b) => a.atMs - b.atMs).slice(-max));
  return letters.filter((one) => newest.has(one));
};

/**
 * Returns at most the newest `max` matching letters that have not been replayed, oldest first within a partition.
 * `names` maps a topic to its name on the broker. Rejects with a readable message if the bus cannot be read.
 */
export const readLetters = async (
  bus: Bus,
  names: (topic: string) => string,
  wanted: Wanted,
  max: number,
): Promise<DeadLetter[]> => {
  const topic = names(TOPICS.dlq);
  const done = new Set<string>();
  for await (const records of pagesOf(bus, topic)) {
    for (const one of records.map(letterOf).filter(isDone)) {
      done.add(originOf(one, one.headers[DONE_HASH_HEADER] ?? ''));
    }
  }
  const isOpen = (one: DeadLetter): boolean =>
    !isDone(one) && !done.has(originOf(one, '')) && !done.has(originOf(one));
  let letters: DeadLetter[] = [];
  for await (const records of pagesOf(bus, topic)) {
    letters.push(...records.map(letterOf).filter((one) => isWanted(one, wanted) && isOpen(one)));
    if (letters.length > max) letters = newestOf(letters, max);
  }
  return letters;
};

/** Keeps one letter for each message, however many validators rejected it. */
export const oncePerMessage = (letters: readonly DeadLetter[]): readonly DeadLetter[] => [
  ...new Map(letters.map((one) => [originOf(one), one])).values(),
];

export type Replayed = {
  readonly letter: DeadLetter;
  readonly outcome: PublishOutcome | { readonly outcome: 'truncated' };
  /** Why the bus did not take the marker of a replayed message, whose letters then stay in the list. */
  readonly unmarked?: string;
};

/** Whether the letter was too large for the bus, and was stored without the bytes that a replay needs. */
export const isTruncated = ({ headers }: DeadLetter): boolean => TRUNCATED_HEADER in headers;

/** This is far below the size that a driver accepts in one call. */
const REPLAY_BYTES = 4 << 20;

/** Splits the letters into batches of at most REPLAY_BYTES. A larger letter gets a batch of its own. */
const partsOf = (letters: readonly DeadLetter[]): readonly (readonly DeadLetter[])[] => {
  const parts: DeadLetter[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const letter of letters) {
    if (bytes + letter.value.length > REPLAY_BYTES) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)!.push(letter);
    bytes += letter.value.length;
  }
  return parts;
};

/** Publishes a batch, retries the records whose outcome is `unavailable`, and returns the last outcome of each record. */
const published = async (
  bus: Bus,
  batch: readonly Publish[],
): Promise<readonly PublishOutcome[]> => {
  const outcomes = [...(await bus.publish(batch))];
  for (let k = 1; k < TRIES; k++) {
    const open = [...outcomes.keys()].filter((at) => outcomes[at]!.outcome === 'unavailable');
    if (open.length === 0) break;
    const again = await bus.publish(open.map((at) => batch[at]!));
    for (const [k, at] of open.entries()) outcomes[at] = again[k]!;
  }
  return outcomes;
};

const messageOf = (letter: DeadLetter, names: (topic: string) => string): Publish => ({
  topic: names(letter.topic),
  key: letter.key,
  value: letter.value,
  headers: { ...letter.headers, [REPLAYED_HEADER]: letter.id },
});

/** A truncated letter is settled too. No replay can ever succeed for it, so it would fail every later one. */
const isSettled = ({ outcome }: Replayed): boolean =>
  outcome.outcome === 'ok' || outcome.outcome === 'truncated';

/** Builds the marker that shows later readers of the dead-letter topic that a message has been replayed. */
const noteOf = ({ letter, outcome }: Replayed, names: (topic: string) => string): Publish => ({
  topic: names(TOPICS.dlq),
  key: letter.key,
  value: new Uint8Array(0),
  headers: {
    [DLQ_HEADERS.topic]: letter.topic,
    [DLQ_HEADERS.partition]: String(letter.partition),
    [DLQ_HEADERS.offset]: String(letter.offset),
    [DONE_HEADER]:
      outcome.outcome === 'ok' ? `${outcome.partition}:${outcome.offset}` : outcome.outcome,
    [DONE_HASH_HEADER]: hashOf(letter),
  },
});

/** Writes the markers of the messages that are settled, and notes in the results which ones the bus did not take. */
export const marked = async (
  bus: Bus,
  names: (topic: string) => string,
  results: readonly Replayed[],
): Promise<readonly Replayed[]> => {
  const notes = results.filter(isSettled).map((one) => noteOf(one, names));
  const outcomes = [...(await published(bus, notes))];
  return results.map((one) => {
    if (!isSettled(one)) return one;
    const { outcome } = outcomes.shift()!;
    return outcome === 'ok' ? one : { ...one, unmarked: outcome };
  });
};

/**
 * Publishes the original bytes and keys to their original topics in batches, and writes the replay markers after each batch. Once the
 * bus is unavailable for a batch, all later letters are reported as `unavailable` too. After a crash between a batch and its markers,
 * a message can be replayed twice.
 */
export const replay = async (
  bus: Bus,
  names: (topic: string) => string,
  letters: readonly DeadLetter[],
): Promise<readonly Replayed[]> => {
  const results: Replayed[] = [];
  let isAway = false;
  for (const part of partsOf(letters)) {
    const outcomes: readonly PublishOutcome[] = isAway
      ? part.map(() => ({ outcome: 'unavailable' }))
      : await published(
          bus,
          part.map((letter) => messageOf(letter, names)),
        );
    const done = part.map((letter, k) => ({ letter, outcome: outcomes[k]! }));
    results.push(...(await marked(bus, names, done)));
    isAway = outcomes.some(({ outcome }) => outcome === 'unavailable');
  }
  return results;
};
