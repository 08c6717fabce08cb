import type { Broker } from 'kafkajs/src/broker/index.js';
import { expect, test } from 'vitest';
import type { Health } from '#runtime/bus/kafka/health.ts';
import { FETCH_BYTES, openReader } from '#runtime/bus/kafka/reader.ts';
import { recordAt } from '#runtime/bus/kafka/record-at.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { openPartitions, type Partitions } from '#test/kit/kafka/partitions.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const SMALL = 1000;

const open = ({ link }: Pick<Partitions, 'link'>, partitions: number, from = 0, now = Date.now) => {
  const troubles = new Map<string, unknown>();
  const health: Health = {
    failed: (scope, error) => void troubles.set(scope, error),
    worked: (scope) => void troubles.delete(scope),
  };
  const settings: Partial<KafkaSettings> = { now, say: () => {}, ends: () => {} };
  const reader = openReader(link, settings as KafkaSettings, health);
  let positions: readonly number[] = Array.from({ length: partitions }, () => from);
  const next = async (): Promise<string[]> => {
    const page = await reader.fetch('t', 'g', positions, 10_000, PATIENCE_MS);
    positions = page.positions;
    return page.records.map(({ value }) => new TextDecoder().decode(value));
  };
  return { next, troubles };
};

test('large batches arrive while another partition always has records, each within as many pages as there are partitions', async () => {
  const partitions = 4;
  const topic = openPartitions([1, 1, 1, 1]);
  for (let part = 1; part < partitions; part++) topic.append(part, `large ${part}`, FETCH_BYTES);
  const { next } = open(topic, partitions);
  const seen: string[] = [];
  for (let page = 0; page < partitions; page++) {
    topic.append(0, `small ${page}`, SMALL);
    seen.push(...(await next()));
  }
  expect(seen.filter((text) => text.startsWith('large')).toSorted()).toEqual([
    'large 1',
    'large 2',
    'large 3',
  ]);
  expect(seen.filter((text) => text.startsWith('small'))).toHaveLength(partitions);
});

test('a partition without a leader waits alone, the log learns of it, and its records come when it has one', async () => {
  const topic = openPartitions([1, -1, 2]);
  for (const part of [0, 1, 2]) topic.append(part, `from ${part}`, SMALL);
  const { next, troubles } = open(topic, 3);
  expect(await next()).toEqual(['from 0', 'from 2']);
  expect([...troubles]).toMatchObject([['some partitions of t', { type: 'LEADER_NOT_AVAILABLE' }]]);
  topic.lead(1, 2);
  expect(await next()).toEqual(['from 1']);
  expect(troubles.size).toBe(0);
});

test('a throttled broker does not hold up the others, and its silence is not taken for the end of the topic', async () => {
  const topic = openPartitions([1, 2]);
  for (const part of [0, 1]) topic.append(part, `from ${part}`, SMALL);
  const throttled: Partial<Broker> = { fetch: async () => ({ responses: [] }) };
  const node = async (id: number) => (id === 1 ? (throttled as Broker) : topic.link.node(id, 1));
  const { next } = open({ link: { ...topic.link, node } }, 2);
  expect(await next()).toEqual(['from 1']);
  await expect(next()).rejects.toThrow(/exceeds a quota/);
});

test('a broker that fails holds up only the partitions that it leads; when all fail, the request does', async () => {
  const topic = openPartitions([1, 2]);
  for (const part of [0, 1]) topic.append(part, `from ${part}`, SMALL);
  const { next, troubles } = open(topic, 2);
  const refused = new Error('connection refused');
  topic.fail(1, refused);
  expect(await next()).toEqual(['from 1']);
  expect([...troubles]).toEqual([['some partitions of t', refused]]);
  topic.fail(2, refused);
  await expect(next()).rejects.toBe(refused);
  topic.fail(1, undefined);
  expect(await next()).toEqual(['from 0']);
});

test('a record of which compaction has left an empty batch counts as dropped', async () => {
  const topic = openPartitions([1]);
  for (const text of ['old', 'new']) topic.append(0, text, SMALL);
  topic.compact(0, 0);
  const at = (offset: number) => recordAt(topic.link, 't', { partition: 0, offset });
  expect(await at(0)).toEqual({ outcome: 'dropped' });
  expect(await at(1)).toMatchObject({ outcome: 'ok', record: { offset: 1 } });
});

test('the oldest records of a page come first, and each partition stays in order whatever its timestamps say', async () => {
  const topic = openPartitions([1, 1]);
  for (const atMs of [10, 30, 5]) topic.append(0, `0 at ${atMs}`, SMALL, atMs);
  for (const atMs of [20, 40]) topic.append(1, `1 at ${atMs}`, SMALL, atMs);
  const { next } = open(topic, 2);
  expect(await next()).toEqual(['0 at 10', '1 at 20', '0 at 30', '0 at 5', '1 at 40']);
});

test('records that were small while they were compressed are handed out a few MiB at a time', async () => {
  const topic = openPartitions([1]);
  for (let k = 0; k < 8; k++) topic.append(0, 'x'.repeat(1 << 20), SMALL);
  const { next } = open(topic, 1);
  expect([(await next()).length, (await next()).length]).toEqual([4, 4]);
});

test.for([0, 1, 2, 3, 4])(
  'no record of an aborted transaction is read from offset %i on',
  async (from) => {
    // The first letter names the producer. Every key is the integer 0, which is also the key of an abort marker.
    const log = ['a1', 'b1', 'a2', 'b2', 'b aborts', 'a3', 'a aborts', 'b3', 'b commits'];
    const messages = log.map((text, offset) => ({
      ...{ offset: String(offset), timestamp: '0', headers: {}, value: Buffer.from(text) },
      key: Buffer.of(0, 0, 0, text.endsWith('commits') ? 1 : 0),
      isControlRecord: text.includes(' '),
      batchContext: { producerId: text[0]!, inTransaction: true },
    }));
    const end = String(log.length);
    const found = {
      ...{
        partition: 0,
        highWatermark: end,
        lastStableOffset: end,
        messages: messages.slice(from),
      },
      // A broker lists them in the order in which they ended.
      abortedTransactions: [
        { producerId: 'b', firstOffset: '1' },
        { producerId: 'a', firstOffset: '0' },
      ],
    };
    const broker: Partial<Broker> = {
      fetch: async () => ({ responses: [{ topicName: 't', partitions: [found] }] }),
    };
    const link = { ...openPartitions([1]).link, node: async () => broker as Broker };
    expect(await open({ link }, 1, from).next()).toEqual(['b3']);
  },
);

test('the log learns of a transaction that stays open, but not of those that follow each other', async () => {
  const found = { partition: 0, highWatermark: '9', lastStableOffset: '0', messages: [] };
  const broker: Partial<Broker> = {
    fetch: async () => ({ responses: [{ topicName: 't', partitions: [found] }] }),
  };
  const link = { ...openPartitions([1]).link, node: async () => broker as Broker };
  let atMs = 0;
  const { next, troubles } = open({ link }, 1, 0, () => atMs);
  const aMinuteLater = async (lastStableOffset: string) => {
    atMs += 60_000;
    Object.assign(found, { lastStableOffset, next: Number(lastStableOffset) });
    await next();
    return [...troubles].map(([scope, error]) => `${scope}: ${error}`);
  };
  expect([await aMinuteLater('0'), await aMinuteLater('3')]).toEqual([[], []]);
  expect(await aMinuteLater('3')).toEqual([
    expect.stringMatching(/^partition 0 of t: .*transaction .* offset 3.*kafka-transactions/),
  ]);
  expect([await aMinuteLater('9'), await aMinuteLater('9')]).toEqual([[], []]);
});
