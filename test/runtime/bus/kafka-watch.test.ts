import { setTimeout as pause } from 'node:timers/promises';
import type { Broker } from 'kafkajs/src/broker/index.js';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Link } from '#runtime/bus/kafka/link.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { openWatch } from '#runtime/bus/kafka/watch.ts';
import { until } from '#test/kit/actors/system.ts';

const POLL_MS = 5;

/** Watches a topic whose partitions have these leaders. The test changes `leaders`, `ends` and `down`. */
const watching = (leaders: number[]) => {
  const ends = leaders.map(() => 0);
  const down = new Set<number>();
  /** `ends` are those that the watch had reported when it last woke the consumers. */
  const seen = { ends: [] as readonly number[], refusals: 0, troubles: 0 };
  const answer = ({
    topics,
  }: {
    topics: readonly { partitions: readonly { partition: number }[] }[];
  }) => {
    const partitions = topics[0]!.partitions.map(({ partition }) => {
      return { partition, offset: String(ends[partition]), highWatermark: String(ends[partition]) };
    });
    return { responses: [{ topicName: 't', partitions }] };
  };
  const broker = {
    listOffsets: async (request: Parameters<typeof answer>[0]) => answer(request),
    fetch: (request: Parameters<typeof answer>[0]) => pause(POLL_MS).then(() => answer(request)),
  };
  let known: readonly number[] | undefined;
  const link: Partial<Link> = {
    ...{ blame: () => {}, doubt: () => {}, close: async () => {}, known: () => known },
    place: async () => {
      known = [...leaders];
      return known;
    },
    node: async (nodeId) => {
      if (!down.has(nodeId)) return broker as unknown as Broker;
      seen.refusals++;
      throw new Error('connection refused');
    },
  };
  let reported: readonly number[] = [];
  const settings: Partial<KafkaSettings> = {
    ends: (_, found) => {
      reported = [...found];
    },
    appended: () => {
      seen.ends = reported;
    },
  };
  const health = { failed: () => void seen.troubles++, worked: () => {} };
  const watch = openWatch(link as Link, settings as KafkaSettings, health);
  onTestFinished(watch.close);
  watch.add('t');
  return { ends, down, seen, broker };
};

test('consumers are woken for the records of the other brokers while one cannot be reached', async () => {
  const { ends, down, seen } = watching([1, 2]);
  await until(() => seen.ends.length === 2);
  down.add(2);
  await until(() => seen.refusals > 2);
  ends.fill(1);
  await until(() => seen.ends[0] === 1);
  down.clear();
  await until(() => seen.ends[1] === 1);
  expect(seen.troubles).toBe(0);
});

test('consumers are woken for the records of a partition that was added to the topic', async () => {
  const leaders = [1];
  const { ends, seen } = watching(leaders);
  await until(() => seen.ends.length === 1);
  leaders.push(1);
  ends.push(0);
  await until(() => seen.ends.length === 2);
  ends[1] = 1;
  await until(() => seen.ends[1] === 1);
});

test('consumers are woken for an added partition whose broker did not know it at first', async () => {
  const leaders = [1];
  const { ends, seen, broker } = watching(leaders);
  await until(() => seen.ends.length === 1);
  const early = Object.assign(new Error('not yet'), { type: 'NOT_LEADER_FOR_PARTITION' });
  vi.spyOn(broker, 'listOffsets').mockRejectedValueOnce(early);
  leaders.push(2);
  ends.push(0);
  await until(() => seen.ends.length === 2);
  ends[1] = 1;
  await until(() => seen.ends[1] === 1);
});
