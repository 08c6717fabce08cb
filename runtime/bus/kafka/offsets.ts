/** Asks the brokers where the partitions of a topic begin and end. */
import type { Broker } from 'kafkajs/src/broker/index.js';
import { kafkaTypeOf } from './faults.ts';
import type { Link } from './link.ts';

export const EARLIEST = -2;
export const LATEST = -1;
/** Isolation level: records of aborted transactions are left out. */
export const READ_COMMITTED = 1;
const CONSUMER = -1;

/** Groups partitions by the broker that leads them. Partitions without a leader are left out. */
export const byLeader = (leaders: readonly number[]): Map<number, number[]> => {
  const nodes = new Map<number, number[]>();
  for (const [partition, leader] of leaders.entries()) {
    if (leader < 0) continue;
    nodes.set(leader, [...(nodes.get(leader) ?? []), partition]);
  }
  return nodes;
};

const ask = async (broker: Broker, topic: string, partitions: number[], timestamp: number) => {
  const { responses } = await broker.listOffsets({
    replicaId: CONSUMER,
    isolationLevel: READ_COMMITTED,
    topics: [{ topic, partitions: partitions.map((partition) => ({ partition, timestamp })) }],
  });
  return responses.flatMap((one) => one.partitions);
};

type Offsets = readonly (number | undefined)[];

/** Asks each leader. `isBorne` decides whether the others' answers are enough when one fails. Rejects if all fail. */
const gather = async (
  link: Link,
  topic: string,
  timestamp: number,
  isBorne: (error: unknown) => boolean,
): Promise<Offsets> => {
  const leaders = await link.place(topic);
  const offsets = new Array<number | undefined>(leaders.length).fill(undefined);
  const nodes = byLeader(leaders);
  let failures = 0;
  const parts = [...nodes].map(async ([nodeId, partitions]) => {
    try {
      return await ask(await link.node(nodeId, 0), topic, partitions, timestamp);
    } catch (error) {
      if (!isBorne(error) || ++failures === nodes.size) throw error;
      link.blame(topic, error);
      return [];
    }
  });
  for (const { partition, offset } of (await Promise.all(parts)).flat()) {
    offsets[partition] = Number(offset);
  }
  return offsets;
};

/**
 * The first (EARLIEST) or next (LATEST) offset of each partition. It is undefined for a partition without a leader, because only the
 * leader can report it.
 */
export const offsetsOf = (link: Link, topic: string, timestamp: number): Promise<Offsets> =>
  gather(link, topic, timestamp, () => false);

/** Like `offsetsOf`, but also undefined where the leader cannot be reached, so that one broker does not hold up the others' records. */
export const reachableOffsetsOf = (
  link: Link,
  topic: string,
  timestamp: number,
): Promise<Offsets> => gather(link, topic, timestamp, (error) => kafkaTypeOf(error) === '');
