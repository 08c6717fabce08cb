/**
 * An idempotent producer with acks=all. Each partition has one batch in flight. It is sent again with the same sequence
 * number until the broker has answered, so no record is appended twice and the records of a partition keep their order.
 *
 * A publisher gets `unavailable` after `deliveryMs`. If its record may have been written by then, the record stays in
 * flight. When the same bytes are published again, they take the place of that record instead of being written twice.
 *
 * At most QUEUE_BYTES_MAX wait for all partitions together. Beyond that, publishers get `unavailable` at once.
 */
import { pause } from '#native/pause.ts';
import { unreachable } from '#proto/result.ts';
import { type Publish, type PublishOutcome, partitionOf } from '../driver.ts';
import { kafkaTypeOf, LeaderMissing, NO_LEADER } from './faults.ts';
import { CONNECTION, type Health } from './health.ts';
import {
  type Batch,
  doubt,
  doubtedOf,
  type Entry,
  type Lane,
  laneOf,
  nextBatch,
  type ProducerId,
  renew,
  SOMEWHERE,
  settleBatch,
  sizeOf,
  takeBack,
  vacate,
} from './lane.ts';
import type { Link } from './link.ts';
import type { KafkaSettings } from './settings.ts';
import { within } from './waiting.ts';

export type Producer = {
  readonly publish: (batch: readonly Publish[]) => Promise<readonly PublishOutcome[]>;
  readonly close: () => Promise<void>;
};

const QUEUE_BYTES_MAX = 32 << 20;
const CLOSE_MS = 2000;
const RETRY_FIRST_MS = 20;
const RETRY_LAST_MS = 1000;

/** What an error means for the batch that was sent. */
type Verdict = 'again' | 'landed' | 'too-large' | 'lost-identity';

const verdictOf = (error: unknown): Verdict => {
  switch (kafkaTypeOf(error)) {
    case 'DUPLICATE_SEQUENCE_NUMBER':
      return 'landed';
    case 'MESSAGE_TOO_LARGE':
    case 'RECORD_LIST_TOO_LARGE':
      return 'too-large';
    case 'OUT_OF_ORDER_SEQUENCE_NUMBER':
    case 'UNKNOWN_PRODUCER_ID':
    case 'INVALID_PRODUCER_EPOCH':
    case 'INVALID_PRODUCER_ID_MAPPING':
      return 'lost-identity';
    default:
      return 'again';
  }
};

/** Publishing has its own health scope, because a topic that can be read may still reject writes. */
const publishingTo = (topic: string): string => `publishing to ${topic}`;
/** Each partition also has a health scope, because one without a leader stalls while the rest of the topic keeps working. */
const publishingToPart = ({ topic, partition }: Lane): string =>
  `publishing to partition ${partition} of ${topic}`;

/**
 * `isLed` is true if the leader was known. A connection that fails then is the partition's trouble, because each answer of another
 * broker would clear it from the scope of the whole connection before it is logged.
 */
const scopeOf = (lane: Lane, error: unknown, isLed: boolean): string => {
  if (error instanceof LeaderMissing) return publishingToPart(lane);
  if (kafkaTypeOf(error) !== '') return publishingTo(lane.topic);
  return isLed ? publishingToPart(lane) : CONNECTION;
};

type Desk = {
  readonly link: Link;
  readonly settings: KafkaSettings;
  readonly health: Health;
  readonly lanes: Map<string, Lane>;
  /** Records of topics whose number of partitions is not known yet, in order. */
  readonly unplaced: Map<string, Entry[]>;
  identity: Promise<ProducerId> | undefined;
  queuedBytes: number;
  closed: boolean;
};

const identify = (desk: Desk): Promise<ProducerId> => {
  desk.identity ??= desk.link
    .any()
    .then((broker) => broker.initProducerId({ transactionalId: null, transactionTimeout: 60_000 }))
    .then(({ producerId, producerEpoch }) => ({ producerId, producerEpoch }))
    .catch((error) => {
      desk.identity = undefined;
      throw error;
    });
  return desk.identity;
};

const buffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

/** Resolves to the offset of the batch's first record. */
const send = async (desk: Desk, lane: Lane, batch: Batch, nodeId: number): Promise<number> => {
  const { topic, partition } = lane;
  if (nodeId === NO_LEADER) throw new LeaderMissing(topic);
  const leader = await desk.link.node(nodeId, 0);
  const messages = batch.entries.map(({ message: { key, value, headers } }) => ({
    key: Buffer.from(key),
    value: buffer(value),
    headers,
  }));
  batch.sent = true;
  const answer = await leader.produce({
    topicData: [{ topic, partitions: [{ partition, firstSequence: batch.sequence, messages }] }],
    acks: -1,
    timeout: desk.settings.requestMs,
    ...batch.producer,
  });
  return Number(answer.topics[0]!.partitions[0]!.baseOffset);
};

const split = (lane: Lane, batch: Batch): void => {
  lane.alone += batch.entries.length;
  takeBack(lane, batch);
};

const failed = async (
  desk: Desk,
  lane: Lane,
  batch: Batch,
  error: unknown,
  scope: string,
): Promise<void> => {
  const { topic } = lane;
  const verdict = verdictOf(error);
  switch (verdict) {
    case 'landed':
      return settleBatch(lane, batch, SOMEWHERE, { outcome: 'unavailable' });
    case 'too-large':
      if (batch.entries.length > 1) return split(lane, batch);
      return settleBatch(lane, batch, undefined, { outcome: 'too-large' });
    case 'lost-identity': {
      desk.settings.say('warn', `the broker forgot our producer: ${topic} may hold repeats`, {
        partition: lane.partition,
        reason: kafkaTypeOf(error),
      });
      desk.identity = undefined;
      return renew(lane, batch, await identify(desk));
    }
    case 'again':
      desk.link.blame(topic, error);
      desk.health.failed(scope, error);
      if (!batch.sent) takeBack(lane, batch);
      return;
    default:
      return unreachable(verdict);
  }
};

/** Sends the next batch of a lane. Returns false when that has failed. */
const attempt = async (desk: Desk, lane: Lane): Promise<boolean> => {
  try {
    // The queue may become empty while the producer id is being requested.
    const producer = lane.flight === undefined ? await identify(desk) : undefined;
    if (producer !== undefined) {
      lane.flight = nextBatch(lane, producer, desk.settings.recordBytesMax);
    }
  } catch (error) {
    desk.health.failed(CONNECTION, error);
    return false;
  }
  const batch = lane.flight;
  if (batch === undefined) return true;
  let nodeId: number | undefined;
  try {
    const leaders = await desk.link.place(lane.topic);
    if (leaders.length > 0 && lane.partition >= leaders.length) {
      // The topic was recreated with fewer partitions, so no broker will ever answer for this batch.
      for (const entry of vacate(lane, batch)) place(desk, entry, leaders.length);
      desk.health.worked(publishingToPart(lane));
      return true;
    }
    nodeId = leaders[lane.partition] ?? NO_LEADER;
    const offset = await send(desk, lane, batch, nodeId);
    settleBatch(lane, batch, offset, { outcome: 'unavailable' });
    desk.health.worked(CONNECTION);
    desk.health.worked(publishingTo(lane.topic));
    desk.health.worked(publishingToPart(lane));
    return true;
  } catch (error) {
    try {
      await failed(desk, lane, batch, error, scopeOf(lane, error, nodeId !== undefined));
    } catch (second) {
      desk.health.failed(CONNECTION, second);
    }
    return false;
  }
};

const run = async (desk: Desk, lane: Lane): Promise<void> => {
  if (lane.running) return;
  lane.running = true;
  let failures = 0;
  while (!desk.closed && (lane.flight !== undefined || lane.queue.length > 0)) {
    const worked = await attempt(desk, lane);
    failures = worked ? 0 : failures + 1;
    if (!worked) await pause(Math.min(RETRY_FIRST_MS * 2 ** failures, RETRY_LAST_MS));
  }
  lane.running = false;
};

const laneAt = (desk: Desk, topic: string, partition: number): Lane => {
  const name = `${topic} ${partition}`;
  const lane = desk.lanes.get(name) ?? laneOf(topic, partition);
  desk.lanes.set(name, lane);
  return lane;
};

/** Queues a record for its partition. A retry of a record in `lane.doubted` shares that record's outcome instead. */
const place = (desk: Desk, entry: Entry, partitions: number): void => {
  const { message } = entry;
  const lane = laneAt(desk, message.topic, partitionOf(message.key, partitions));
  const same = doubtedOf(lane, message);
  if (same === undefined) {
    lane.queue.push(entry);
  } else if (same.landedAt === undefined) {
    same.settle = entry.settle;
  } else {
    const { partition } = lane;
    entry.settle?.({ outcome: 'ok', partition, offset: same.landedAt });
    return;
  }
  void run(desk, lane);
};

/** Looks up the topic's partition count and queues the waiting records. Retries for as long as any record is waiting. */
const findPlace = async (desk: Desk, topic: string): Promise<void> => {
  for (let failures = 0; !desk.closed && desk.unplaced.get(topic)!.length > 0; failures++) {
    try {
      const leaders = await desk.link.place(topic);
      for (const entry of desk.unplaced.get(topic)!) place(desk, entry, leaders.length);
      break;
    } catch (error) {
      desk.health.failed(kafkaTypeOf(error) === '' ? CONNECTION : publishingTo(topic), error);
      await pause(Math.min(RETRY_FIRST_MS * 2 ** failures, RETRY_LAST_MS));
    }
  }
  desk.unplaced.delete(topic);
};

type Settle = NonNullable<Entry['settle']>;

/** Answers a publisher with `unavailable`. Its entry is found by `settle`, because a retry may have taken over an earlier entry. */
const giveUp = (desk: Desk, settle: Settle): void => {
  for (const lane of desk.lanes.values()) {
    const flying = lane.flight?.entries.find((one) => one.settle === settle);
    if (flying !== undefined) {
      flying.settle = undefined;
      doubt(lane, flying);
    }
    lane.queue = lane.queue.filter((one) => one.settle !== settle);
  }
  for (const [topic, entries] of desk.unplaced) {
    desk.unplaced.set(
      topic,
      entries.filter((one) => one.settle !== settle),
    );
  }
  settle({ outcome: 'unavailable' });
};

const accept = (desk: Desk, message: Publish): Promise<PublishOutcome> => {
  const { settings } = desk;
  if (!settings.topics.includes(message.topic))
    return Promise.resolve({ outcome: 'unknown-topic' });
  const bytes = sizeOf(message);
  if (bytes > settings.recordBytesMax) return Promise.resolve({ outcome: 'too-large' });
  if (desk.closed || desk.queuedBytes + bytes > QUEUE_BYTES_MAX) {
    return Promise.resolve({ outcome: 'unavailable' });
  }
  return new Promise((resolve) => {
    const timer = setTimeout(() => giveUp(desk, settle), settings.deliveryMs);
    const settle = (outcome: PublishOutcome): void => {
      clearTimeout(timer);
      desk.queuedBytes -= bytes;
      resolve(outcome);
    };
    desk.queuedBytes += bytes;
    const entry: Entry = { message, bytes, settle, landedAt: undefined };
    const waiting = desk.unplaced.get(message.topic);
    const partitions = desk.link.known(message.topic)?.length ?? 0;
    if (waiting !== undefined) waiting.push(entry);
    else if (partitions > 0) place(desk, entry, partitions);
    else {
      desk.unplaced.set(message.topic, [entry]);
      void findPlace(desk, message.topic);
    }
  });
};

const entriesOf = (desk: Desk): Entry[] => [
  ...[...desk.lanes.values()].flatMap((lane) => [...(lane.flight?.entries ?? []), ...lane.queue]),
  ...[...desk.unplaced.values()].flat(),
];

export const openProducer = (link: Link, settings: KafkaSettings, health: Health): Producer => {
  const desk: Desk = {
    link,
    settings,
    health,
    lanes: new Map(),
    unplaced: new Map(),
    identity: undefined,
    queuedBytes: 0,
    closed: false,
  };
  return {
    publish: (batch) => Promise.all(batch.map((message) => accept(desk, message))),
    close: async () => {
      const idle = async (): Promise<void> => {
        while (!desk.closed && entriesOf(desk).length > 0) await pause(RETRY_FIRST_MS);
      };
      try {
        await within(settings.closeMs ?? CLOSE_MS, 'Kafka', idle());
      } catch {
        settings.say('warn', 'closing with records that no broker has confirmed', {
          records: entriesOf(desk).length,
        });
      }
      desk.closed = true;
      for (const { settle } of entriesOf(desk)) if (settle !== undefined) giveUp(desk, settle);
    },
  };
};
