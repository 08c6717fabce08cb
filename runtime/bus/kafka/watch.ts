/**
 * Detects new records in topics, from any producer. Each broker has one long-poll fetch open. These requests use their own
 * connections, because a broker answers the requests of a connection in order. Only the end offsets of the partitions are used here;
 * consumers read the records.
 */

import { setMaxListeners } from 'node:events';
import type { FetchedPartition } from 'kafkajs/src/broker/index.js';
import { pause } from '#native/pause.ts';
import { kafkaTypeOf, NO_LEADER } from './faults.ts';
import { CONNECTION, type Health } from './health.ts';
import type { Link } from './link.ts';
import { LATEST, reachableOffsetsOf } from './offsets.ts';
import type { KafkaSettings } from './settings.ts';

export type Watch = {
  /** From now on `appended` is called when this topic has grown. */
  readonly add: (topic: string) => void;
  readonly close: () => Promise<void>;
};

const WAIT_MS = 500;
const IDLE_MS = 50;
const RETRY_FIRST_MS = 50;
const RETRY_LAST_MS = 2000;

type Ends = Map<string, number[]>;

const look = async (
  link: Link,
  nodeId: number,
  topics: readonly { topic: string; partitions: readonly number[] }[],
  ends: Ends,
): Promise<readonly (readonly [string, FetchedPartition])[]> => {
  const broker = await link.node(nodeId, 1);
  const { responses } = await broker.fetch({
    isolationLevel: 0,
    maxWaitTime: WAIT_MS,
    minBytes: 1,
    maxBytes: 1,
    topics: topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map((partition) => ({
        partition,
        fetchOffset: String(ends.get(topic)![partition]),
        maxBytes: 1,
      })),
    })),
  });
  return responses.flatMap(({ topicName, partitions }) =>
    partitions.map((one) => [topicName, one] as const),
  );
};

type Post = {
  readonly link: Link;
  readonly settings: KafkaSettings;
  readonly health: Health;
  readonly wanted: Set<string>;
  readonly ends: Ends;
  /** One loop for each broker. */
  readonly loops: Map<number, Promise<void>>;
  readonly closing: AbortSignal;
};

/** The partitions of the watched topics that this broker leads. */
const ledBy = ({ link, ends }: Post, nodeId: number) =>
  [...ends].flatMap(([topic, known]) => {
    const leaders = link.known(topic) ?? [];
    const partitions = [...known.keys()].filter((one) => leaders[one] === nodeId);
    return partitions.length === 0 ? [] : [{ topic, partitions }];
  });

const note = (
  { ends, settings }: Post,
  found: readonly (readonly [string, FetchedPartition])[],
): void => {
  const grown = new Set<string>();
  for (const [topic, { partition, highWatermark }] of found) {
    const known = ends.get(topic);
    const end = Number(highWatermark);
    if (known === undefined || end <= known[partition]!) continue;
    known[partition] = end;
    grown.add(topic);
  }
  for (const topic of grown) {
    settings.ends(topic, ends.get(topic)!);
    settings.appended(topic);
  }
};

const backOff = ({ closing }: Post, failures: number): Promise<void> =>
  pause(Math.min(RETRY_FIRST_MS * 2 ** failures, RETRY_LAST_MS), closing);

const loop = async (post: Post, nodeId: number): Promise<void> => {
  const { link, health, ends } = post;
  let failures = 0;
  while (!post.closing.aborted) {
    const topics = ledBy(post, nodeId);
    if (topics.length === 0) break;
    try {
      note(post, await look(link, nodeId, topics, ends));
      // Consumers may have been unable to read what was there before the failure.
      if (failures > 0) for (const { topic } of topics) post.settings.appended(topic);
      failures = 0;
      health.worked(CONNECTION);
    } catch (error) {
      if (post.closing.aborted) break;
      for (const { topic } of topics) {
        // The ends still hold if only the connection has failed, and the other brokers' loops need them.
        if (kafkaTypeOf(error) !== '') ends.delete(topic);
        link.blame(topic, error);
      }
      await backOff(post, failures++);
    }
  }
};

/**
 * Starts watching a topic at its end. Consumers are notified once, in case the topic has grown since their last fetch. A partition
 * without a reachable leader is watched from its first record as soon as it has one.
 */
const begin = async ({ link, settings, ends }: Post, topic: string): Promise<void> => {
  const found = (await reachableOffsetsOf(link, topic, LATEST)).map((end) => end ?? 0);
  ends.set(topic, found);
  settings.ends(topic, found);
  settings.appended(topic);
};

/**
 * Keeps the leaders fresh, because no error signals that a leader is back or that a partition was added. Begins to watch the topics
 * that are not watched in full. Returns false if some of them cannot be.
 */
const beginAll = async (post: Post): Promise<boolean> => {
  let all = true;
  for (const topic of post.wanted) {
    if (post.closing.aborted) break;
    let leaders: readonly number[] | undefined;
    try {
      leaders = await post.link.place(topic);
      if (post.ends.get(topic)?.length !== leaders.length) await begin(post, topic);
    } catch (error) {
      post.link.doubt(topic);
      all = false;
      // Other failures are left to consumers, because here a success on any other topic or broker would mask them.
      if (leaders !== undefined || kafkaTypeOf(error) !== '') continue;
      if (!post.closing.aborted) post.health.failed(CONNECTION, error);
      break; // no broker answers, so the other topics would fail as well
    }
  }
  return all;
};

const keep = async (post: Post): Promise<void> => {
  const { link, ends, loops } = post;
  let failures = 0;
  while (!post.closing.aborted) {
    failures = (await beginAll(post)) ? 0 : failures + 1;
    if (failures > 0) await backOff(post, failures - 1);
    const nodes = [...ends.keys()].flatMap((topic) => link.known(topic) ?? []);
    for (const nodeId of new Set(nodes)) {
      if (nodeId === NO_LEADER || loops.has(nodeId)) continue;
      // A loop with nothing to watch ends before it is listed, so it cannot remove itself.
      const running = loop(post, nodeId).finally(() => loops.delete(nodeId));
      loops.set(nodeId, running);
    }
    await pause(IDLE_MS, post.closing);
  }
};

export const openWatch = (link: Link, settings: KafkaSettings, health: Health): Watch => {
  const closing = new AbortController();
  // Each broker's loop listens to this signal, and there can be any number of brokers.
  setMaxListeners(0, closing.signal);
  const post: Post = {
    ...{ link, settings, health },
    wanted: new Set(),
    ends: new Map(),
    loops: new Map(),
    closing: closing.signal,
  };
  const keeping = keep(post);
  return {
    add: (topic) => void post.wanted.add(topic),
    close: async () => {
      closing.abort();
      await link.close();
      await Promise.all([keeping, ...post.loops.values()]);
    },
  };
};
