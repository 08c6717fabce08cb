/** After an outage, the partitions of a topic hold the same hours in different numbers of records. */
import { expect, test } from 'vitest';
import { config, type TopicConfig } from '#actors/telemetry/config.ts';
import type { Reporter } from '#actors/telemetry/step.ts';
import { type Connect, topicReading } from '#actors/telemetry/topic/reading.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { T, zeekRecord } from '#test/kit/kafka/topic-records.ts';

const BACKLOG_S = 6_000;
/** The seconds between two records of the busy partition, and of the quiet one. */
const APART_S = [1, 3] as const;
const ENDS = APART_S.map((apartS) => BACKLOG_S / apartS);
const AT_ONCE = 300;

/** Reads until `count` flows have left or were refused. `serves` says whether a fetch has records of a partition. */
const caughtUp = async (serves: (fetch: number, partition: number) => boolean, count: number) => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows', flowsMax: 1_000 };
  const settings = config.parse({ source, batchDelayMs: 10 });
  let [fetches, refused] = [0, 0];
  const fetch: Bus['fetch'] = async (_topic, _group, asked) => {
    if (++fetches > 200) throw new Error('the backlog is never read');
    const positions = ENDS.map((end, partition) =>
      Math.min(end, (asked[partition] ?? 0) + (serves(fetches, partition) ? AT_ONCE : 0)),
    );
    const records = positions.flatMap((end, partition) => {
      const from = asked[partition] ?? 0;
      return Array.from({ length: end - from }, (_, k) => ({
        ...{ partition, offset: from + k, timestampMs: T * 1e3, key: '', headers: {} },
        value: Buffer.from(JSON.stringify(zeekRecord((from + k) * APART_S[partition]!))),
      }));
    });
    return { outcome: 'ok', records, positions };
  };
  const open: Connect = async (ends) => {
    ends(ENDS);
    return { fetch, close: async () => undefined } as Bus;
  };
  const emit = (name: string, value: number): void => {
    if (name === 'rows_malformed') refused += value;
  };
  const report = { emit, log: () => undefined };
  const now = (): number => fetches * 1e5;
  const topic = settings.source as TopicConfig;
  const reading = topicReading(topic, { rows: 0 }, settings, report, now, open);
  const seconds: number[] = [];
  while (seconds.length + refused < count) {
    const { batch } = await reading.next();
    if (batch.shape !== 'rows') throw new Error('packets');
    const view = recordsOf(batch.columns);
    for (let row = 0; row < batch.count; row++) seconds.push(FLOW.get.lastUs(view, row) / 1e6 - T);
  }
  await reading.close();
  const disordered = seconds.filter((second, k) => second < (seconds[k - 1] ?? 0)).length;
  return { flows: seconds.length, refused, disordered };
};

test.each([
  ['together', (): boolean => true],
  ['in turns', (fetch: number, partition: number): boolean => fetch % 2 === partition],
])('a quiet partition does not run ahead of a busy one, if they come %s', async (_, serves) => {
  const flows = ENDS[0]! + ENDS[1]!;
  expect(await caughtUp(serves, flows)).toEqual({ flows, refused: 0, disordered: 0 });
});

test('a partition whose records cannot be had does not hold up the other for good', async () => {
  const { flows } = await caughtUp((_, partition) => partition === 0, 1_000);
  expect(flows).toBeGreaterThanOrEqual(1_000);
});

test('a reason for leaving records out is logged again when it returns after a long time', async () => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = config.parse({ source, batchDelayMs: 10 });
  const writtenAtDay = [0, 0, 90, 90];
  const allRead = Promise.withResolvers<void>();
  let nowMs = T * 1e3;
  const fetch: Bus['fetch'] = async (_topic, _group, [offset = 0]) => {
    const day = writtenAtDay[offset];
    if (day === undefined) {
      allRead.resolve();
      return await new Promise(() => undefined);
    }
    nowMs = (T + day * 86_400) * 1e3;
    const record = { partition: 0, offset, timestampMs: nowMs, key: '', headers: {} };
    const records = [{ ...record, value: Buffer.from('no JSON') }];
    return { outcome: 'ok', records, positions: [offset + 1] };
  };
  const open: Connect = async () => ({ fetch, close: async () => undefined }) as Bus;
  const offsets: unknown[] = [];
  const log: Reporter['log'] = (level, _text, fields) => {
    if (level === 'warn') offsets.push(fields?.offset);
  };
  const [topic, report] = [settings.source as TopicConfig, { emit: () => undefined, log }];
  const reading = topicReading(topic, { rows: 0 }, settings, report, () => nowMs, open);
  const readOn = async (): Promise<never> => {
    for (;;) await reading.next();
  };
  await Promise.race([readOn(), allRead.promise]);
  await reading.close();
  expect(offsets).toEqual([0, 2]);
});
