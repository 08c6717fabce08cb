/**
 * The partitions of one topic in memory, behind the connections that the reader of the bus uses. Fetch requests are answered by
 * the rules of Kafka's brokers (ReplicaManager.readFromLog, LogSegment.read, KIP-74): partitions are read in the order of the
 * request, and the first batch that is found comes whole whatever its size. After it nothing exceeds the limits of partition
 * and request, and a batch that is cut off there takes up room, although clients cannot read it.
 * `test/integration/kafka/driver.ts` asks a real broker the same.
 */
import type { Broker, FetchedPartition } from 'kafkajs/src/broker/index.js';
import type { Link } from '#runtime/bus/kafka/link.ts';

type Batch = {
  readonly offset: number;
  readonly bytes: number;
  readonly text?: string;
  readonly atMs?: number;
};
type Part = { leader: number; readonly batches: Batch[] };

const EMPTY_BATCH_BYTES = 61;

const messageOf = ({ offset, text, atMs = 0 }: Batch): FetchedPartition['messages'][number] => ({
  offset: String(offset),
  timestamp: String(atMs),
  key: null,
  value: new TextEncoder().encode(text),
  headers: {},
  isControlRecord: false,
});

type Request = Parameters<Broker['fetch']>[0];

const fetchFrom = (parts: readonly Part[], { topics, maxBytes }: Request) => {
  let [leftBytes, isFirst] = [maxBytes, true];
  const responses = topics.map(({ topic, partitions }) => ({
    topicName: topic,
    partitions: partitions.map(({ partition, fetchOffset, maxBytes: ofPartition }) => {
      const { batches } = parts[partition]!;
      const wanted = batches.slice(Number(fetchOffset));
      const firstBytes = wanted[0]?.bytes ?? 0;
      const limitBytes = Math.min(ofPartition, leftBytes);
      const roomBytes = isFirst ? Math.max(limitBytes, firstBytes) : limitBytes;
      const messages: FetchedPartition['messages'][number][] = [];
      let bytes = 0;
      for (const batch of firstBytes > roomBytes ? [] : wanted) {
        bytes += batch.bytes;
        if (bytes > roomBytes) break;
        if (batch.text !== undefined) messages.push(messageOf(batch));
      }
      if (bytes > 0) isFirst = false;
      leftBytes = Math.max(0, leftBytes - Math.min(bytes, roomBytes));
      const end = String(batches.length);
      return { partition, highWatermark: end, lastStableOffset: end, messages };
    }),
  }));
  return { responses };
};

export type Partitions = {
  readonly link: Link;
  /** Appends a batch of one record. */
  readonly append: (partition: number, text: string, bytes: number, atMs?: number) => void;
  /** Takes the record out of a batch and leaves the batch, as compaction does with the last one of each producer. */
  readonly compact: (partition: number, offset: number) => void;
  /** Makes another broker the leader; -1 for none. */
  readonly lead: (partition: number, leader: number) => void;
  /** Makes requests to this broker fail with `error`, or work again if it is undefined. */
  readonly fail: (nodeId: number, error: Error | undefined) => void;
};

/** `leaders` has the broker that leads each partition. */
export const openPartitions = (leaders: readonly number[]): Partitions => {
  const parts: Part[] = leaders.map((leader) => ({ leader, batches: [] }));
  const failing = new Map<number, Error>();
  const place = () => parts.map(({ leader }) => leader);
  const node = async (nodeId: number): Promise<Broker> => {
    const error = failing.get(nodeId);
    if (error !== undefined) throw error;
    const broker: Partial<Broker> = { fetch: async (request) => fetchFrom(parts, request) };
    return broker as Broker;
  };
  const link: Partial<Link> = { known: place, place: async () => place(), blame: () => {}, node };
  return {
    link: link as Link,
    append: (partition, text, bytes, atMs = 0) => {
      const { batches } = parts[partition]!;
      batches.push({ offset: batches.length, bytes, text, atMs });
    },
    compact: (partition, offset) => {
      parts[partition]!.batches[offset] = { offset, bytes: EMPTY_BATCH_BYTES };
    },
    lead: (partition, leader) => {
      parts[partition]!.leader = leader;
    },
    fail: (nodeId, error) => {
      if (error === undefined) failing.delete(nodeId);
      else failing.set(nodeId, error);
    },
  };
};
