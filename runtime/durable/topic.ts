/**
 * Backs a durable mailbox with a Kafka topic. Each node publishes its own actors' deliveries, and the receiver's node copies them to
 * its disk. A record holds several letters from one sender. The sender's next record is published only after the brokers have
 * acknowledged the previous one, so letters stay in order.
 */

import type { Field } from '#native/lanes/fields.ts';
import { decodeNested, encodeNested } from '#native/lanes/nested.ts';
import { pause } from '#native/pause.ts';
import { unreachable } from '#proto/result.ts';
import type { IoPort } from '../actor.ts';
import { blob, f64, list, str, struct } from '../actor.ts';
import { type Driver, type FetchOutcome, QUOTA_WAIT_MS } from '../bus/driver.ts';
import { saslOf, tlsOf } from '../bus/kafka/credentials.ts';
import type { NewTopics } from '../bus/kafka/settings.ts';
import { BEGINNING } from '../bus/protocol.ts';
import { type BusRecord, firstOffsets } from '../bus/record.ts';
import type { Self } from './core.ts';
import type { Desk, Sent } from './desk.ts';
import type { Brokers, KafkaOptions } from './keeping.ts';
import type { Letter } from './letter.ts';
import type { Arrived } from './store.ts';

const DAY_MS = 86_400_000;
/** By default, brokers accept records of up to 1 MiB. */
const RECORD_BYTES_MAX = (1 << 20) - 4096;
const LETTER_BYTES = 512;
const LETTERS_MAX = 512;
const RECORDS_MAX = 64;
const AGAIN_MS = 500;
/** This timeout is short because writes that finish after the mailbox closes are never confirmed, so senders redeliver them anyway. */
const CLOSE_MS = 200;
/** Fallback polling interval. New records are normally noticed through the driver's `appended` callback. */
const LOOK_MS = 1000;

const letters = list(
  struct({ sender: str, n: f64, kind: str, layout: str, trace: str, body: blob }),
) as Field<unknown>;

const sizeOf = ({ letter }: Sent): number =>
  letter.body.length + letter.layout.length + LETTER_BYTES;

/** The oldest of a sender's letters, as many as fit into one record. */
export const bundleOf = (waiting: readonly Sent[], most = LETTERS_MAX): readonly Sent[] => {
  const oldest = waiting.slice(0, most);
  let bytes = 0;
  const over = oldest.findIndex((one) => {
    bytes += sizeOf(one);
    return bytes > RECORD_BYTES_MAX;
  });
  return over < 0 ? oldest : oldest.slice(0, Math.max(1, over));
};

export const written = (bundle: readonly Sent[]): Uint8Array =>
  encodeNested(
    'letters',
    letters,
    bundle.map(({ letter }) => letter),
  );

/** Decodes the letters in a record. Any producer can write to the topic, so an invalid record is logged and skipped. */
export const lettersIn = (
  { value, partition, offset }: BusRecord,
  port: IoPort<Self>,
): readonly Arrived[] => {
  try {
    const all = decodeNested(letters, value) as readonly Letter[];
    if (all.every(({ n }) => Number.isSafeInteger(n)))
      return all.map((one) => ({ ...one, partition }));
    throw new RangeError('a number that no sender gives');
  } catch {
    port.log('error', 'a record of the topic has no messages of this program', {
      partition,
      offset,
    });
    return [];
  }
};

/** Returns undefined if `create` is explicitly set to undefined. A missing topic then makes startup fail. */
export const newTopicOf = (kafka: KafkaOptions): NewTopics | undefined => {
  if ('create' in kafka && kafka.create === undefined) return undefined;
  const { partitions = 3, replication = 1, retentionMs = 7 * DAY_MS, ...more } = kafka.create ?? {};
  return { partitions, replication, retentionMs, ...more };
};

const connect = async (
  topic: string,
  { credentials, ...kafka }: Brokers,
  port: IoPort<Self>,
  appended: () => void,
): Promise<Driver> => {
  const { openKafka } = await import('../bus/kafka/driver.ts').catch(
    (fault: NodeJS.ErrnoException) => {
      if (fault.code !== 'ERR_MODULE_NOT_FOUND') throw fault;
      throw new Error('topics need a package that is not installed: npm install kafkajs', {
        cause: fault,
      });
    },
  );
  return openKafka({
    ...{ clientId: 'cybermesh', tls: undefined, sasl: undefined, groupPrefix: '' },
    ...kafka,
    ...(credentials && {
      tls: tlsOf('bus', credentials.tls),
      sasl: saslOf('bus', credentials.sasl, process.env),
    }),
    create: newTopicOf(kafka),
    ...{
      topics: [topic],
      recordBytesMax: RECORD_BYTES_MAX + 4096,
      deliveryMs: 4000,
      requestMs: 10_000,
      closeMs: CLOSE_MS,
      // Senders were told that their letters are safe, and another replica may have them intact.
      waitsAtDamage: true,
      // A page may use up the quota. If the check that follows it gave up, the same page would be fetched for ever.
      quotaWaitMs: QUOTA_WAIT_MS,
    },
    ...{ now: port.now, say: port.log, appended, ends: () => {} },
  });
};

type TopicContext = {
  readonly topic: string;
  readonly driver: Driver;
  readonly port: IoPort<Self>;
  readonly closing: AbortSignal;
};

const rest = (ms: number, { closing }: TopicContext): Promise<void> => pause(ms, closing);

/** Publishes the oldest of a sender's letters, and removes those that are settled. Returns how many the next record may hold. */
const publishOldest = async (
  place: TopicContext,
  waiting: Sent[],
  most: number,
): Promise<number> => {
  const { topic, driver, port } = place;
  const bundle = bundleOf(waiting, most);
  const { letter, delivery } = bundle[0]!;
  const record = { topic, key: letter.sender, value: written(bundle), headers: {} };
  const { outcome } = (await driver.publish([record]))[0]!;
  if (outcome === 'ok') {
    const deliveries = waiting.splice(0, bundle.length).map((one) => one.delivery);
    port.deliver({ kind: '\0kept', deliveries });
    return Math.min(2 * most, LETTERS_MAX);
  }
  if (outcome !== 'too-large') {
    await rest(AGAIN_MS, place);
    return most;
  }
  // The topic's limit may be lower than the default, and each letter may still fit on its own.
  if (bundle.length > 1) return Math.ceil(bundle.length / 2);
  waiting.shift();
  const why = `${letter.kind} of ${letter.body.length} bytes is more than the topic ${topic} takes`;
  port.deliver({ kind: '\0refused', delivery, why });
  return most;
};

/**
 * Publishes letters to the topic, and notifies the core when the brokers have acknowledged them. Each sender has its own queue, so
 * that a partition without a leader holds up only the senders that write to it.
 */
export const writer = (place: TopicContext) => {
  const queues = new Map<string, { readonly waiting: Sent[]; readonly writing: Promise<void> }>();
  const write = async (sender: string, waiting: Sent[]): Promise<void> => {
    await new Promise((resolve) => setImmediate(resolve)); // letters sent in the same turn join the batch
    let most = LETTERS_MAX;
    while (waiting.length > 0 && !place.closing.aborted) {
      most = await publishOldest(place, waiting, most);
    }
    queues.delete(sender);
  };
  return {
    /** Queues a letter, and resolves when its sender's queue is empty. */
    send: (sent: Sent): Promise<void> => {
      const { sender } = sent.letter;
      const waiting = queues.get(sender)?.waiting ?? [];
      if (!queues.has(sender)) queues.set(sender, { waiting, writing: write(sender, waiting) });
      waiting.push(sent);
      return queues.get(sender)!.writing;
    },
    settled: () => Promise.allSettled([...queues.values()].map(({ writing }) => writing)),
  };
};

type Verdict = 'same' | 'other' | 'unknown';

/** Whether the record before the mark of a partition is still the one that was read there. */
const verdictOn = async (
  { topic, driver, port }: TopicContext,
  { letters }: Desk,
  partition: number,
  next: number,
): Promise<Verdict> => {
  const found = await driver.recordAt(topic, { partition, offset: next - 1 });
  switch (found.outcome) {
    case 'ok': {
      const { record } = found;
      // If the mark has no digest, letters that were never stored here still reveal a different topic.
      const isSame =
        letters.isLastRead(topic, record) ?? lettersIn(record, port).every(letters.isKnown);
      return isSame ? 'same' : 'other';
    }
    case 'dropped':
      return 'same'; // Even if the topic was recreated, the mark skips no record.
    case 'beyond':
      return 'other';
    case 'unavailable':
      return 'unknown';
    default:
      return unreachable(found);
  }
};

/**
 * Returns a function that checks whether a fetch from positions `from` to `to` still read the same topic. `to` is undefined if the
 * fetch had no result. Every partition that has moved is checked, because the topic may be recreated between any two fetches. The
 * others are checked only initially and after a fetch without a result.
 */
const judging = (place: TopicContext, desk: Desk) => {
  const seen = new Set<number>();
  return async (from: readonly number[], to: readonly number[] | undefined): Promise<Verdict> => {
    if (to === undefined) {
      seen.clear();
      return 'unknown';
    }
    const verdicts = await Promise.all(
      from.map(async (next, partition): Promise<Verdict> => {
        const hasMoved = to[partition] !== next;
        if (next === BEGINNING || (!hasMoved && seen.has(partition))) return 'same';
        const verdict = await verdictOn(place, desk, partition, next);
        if (verdict === 'same') seen.add(partition);
        // A partition that has no leader brings no records, and must not hold up the others.
        return verdict === 'unknown' && !hasMoved ? 'same' : verdict;
      }),
    );
    if (verdicts.includes('other')) return 'other';
    return verdicts.includes('unknown') ? 'unknown' : 'same';
  };
};

/**
 * Moves the marks that retention has overtaken. Otherwise every fetch would report the loss again, for as
 * long as the partition stays empty. A mark may follow only a record that was read or is gone, because `verdictOn` looks at it.
 */
const passDropped = async (
  { topic, driver }: TopicContext,
  { letters }: Desk,
  { records, positions }: Extract<FetchOutcome, { outcome: 'ok' }>,
): Promise<void> => {
  const first = firstOffsets(records, positions);
  for (const [partition, next] of letters.positions(topic).entries()) {
    const last = { partition, offset: (first[partition] ?? next) - 1 };
    if (next === BEGINNING || last.offset < next) continue;
    if ((await driver.recordAt(topic, last)).outcome === 'dropped') letters.pass(topic, last);
  }
};

/** Copies new records from the topic to the local store until the mailbox closes. `appended` resolves when there may be more. */
const readAll = async (
  place: TopicContext,
  desk: Desk,
  appended: () => Promise<void>,
): Promise<void> => {
  const { topic, driver, port, closing } = place;
  const judge = judging(place, desk);
  while (!closing.aborted) {
    const more = appended();
    const from = desk.letters.positions(topic);
    const found = desk.hasRoom()
      ? await driver.fetch(topic, port.path, from, RECORDS_MAX)
      : undefined;
    if (closing.aborted) return;
    const isRead = found?.outcome === 'ok';
    const verdict = await judge(from, isRead ? found.positions : undefined);
    if (closing.aborted) return;
    if (verdict === 'other') {
      const text = `the topic ${topic} was deleted and recreated: it is read from its beginning, and what was unread in the old one is lost`;
      port.log('error', text, { topic });
      desk.letters.rewind(topic);
      continue;
    }
    // Records after an unverified mark are not stored, because their sequence numbers would make earlier letters look like duplicates.
    const page = isRead && verdict === 'same' ? found : undefined;
    const records = page?.records ?? [];
    if (page !== undefined) await passDropped(place, desk, page);
    if (closing.aborted) return;
    if (records.length === 0) {
      await Promise.race([more, rest(LOOK_MS, place)]);
      continue;
    }
    const all = records.flatMap((record) => lettersIn(record, port));
    desk.letters.keep(all, { topic, places: records });
    desk.pump();
  }
};

/** `desk` is given only on the receiver's node, which is the node that reads the topic. */
export const openTopic = async (
  topic: string,
  kafka: Brokers,
  port: IoPort<Self>,
  desk: Desk | undefined,
) => {
  const closing = new AbortController();
  let hint = Promise.withResolvers<void>();
  const driver = await connect(topic, kafka, port, () => hint.resolve());
  const place = { topic, driver, port, closing: closing.signal };
  const { send, settled } = writer(place);
  const appended = (): Promise<void> => {
    hint = Promise.withResolvers();
    return hint.promise;
  };
  let reading: Promise<void> | undefined;
  return {
    send,
    read: (): Promise<void> | undefined => {
      reading = desk && readAll(place, desk, appended);
      return reading;
    },
    close: async () => {
      closing.abort();
      // The driver closes first. That aborts the requests of the writer and the reader, which would otherwise run until their
      // deadlines.
      await driver.close();
      await Promise.allSettled([settled(), reading]);
    },
  };
};
