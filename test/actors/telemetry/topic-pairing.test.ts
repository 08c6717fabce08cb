/** The two directions of a connection are separate records in GoFlow2's topic, often in different partitions. */
import { expect, test } from 'vitest';
import { config, type TopicConfig } from '#actors/telemetry/config.ts';
import { parseTopicPlace, startsOf } from '#actors/telemetry/topic/place.ts';
import { type Connect, topicReading } from '#actors/telemetry/topic/reading.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { goflowRecord, T, zeekRecord } from '#test/kit/kafka/topic-records.ts';

const range = (length: number, from = 0) => Array.from({ length }, (_, k) => from + k);
const query = (second: number, over = {}) =>
  goflowRecord(second, { src_port: 20_000 + second, ...over });
const answer = (second: number, over = {}) =>
  goflowRecord(second, {
    ...{ src_addr: '10.0.0.53', dst_addr: '10.0.0.7', src_port: 53, dst_port: 20_000 + second },
    ...over,
  });
const both = (second: number) => [query(second), answer(second)];
const whole = (second: number) => ({ second, port: 53, packets: 2 });

/** Once the partitions are read to their ends, each fetch takes ten minutes. */
const opened = (partitions: readonly (readonly object[])[], after?: string) => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows', flowsMax: 1_000 };
  const settings = config.parse({ source, batchMax: 10, batchDelayMs: 10 });
  let nowMs = 0;
  const fetch: Bus['fetch'] = async (_topic, _group, from) => {
    const positions = partitions.map((all, k) => Math.min(all.length, (from[k] ?? 0) + 40));
    const records = partitions.flatMap((all, partition) =>
      all.slice(from[partition], positions[partition]).map((value, k) => ({
        ...{ partition, offset: (from[partition] ?? 0) + k, timestampMs: 1, key: '', headers: {} },
        value: Buffer.from(JSON.stringify(value)),
      })),
    );
    if (records.length === 0) nowMs += 600_000;
    if (nowMs > 6e6) throw new Error('no more flows come');
    return { outcome: 'ok', records, positions };
  };
  const open: Connect = async (ends) => {
    ends(partitions.map(({ length }) => length));
    return { fetch, commit: async () => {} } as unknown as Bus;
  };
  const counters: Record<string, number> = {};
  const emit = (name: string, value: number) => {
    counters[name] = (counters[name] ?? 0) + value;
  };
  const topic = settings.source as TopicConfig;
  const reading = topicReading(
    topic,
    { after, rows: 0 },
    settings,
    { emit, log: () => {} },
    () => nowMs,
    open,
  );
  const flows = async (count: number) => {
    const all: ReturnType<typeof whole>[] = [];
    while (all.length < count) {
      const { batch } = await reading.next();
      if (batch.shape !== 'rows') throw new Error('packets');
      const [view, { get }] = [recordsOf(batch.columns), FLOW];
      for (const row of range(batch.count)) {
        const second = Math.floor(get.lastUs(view, row) / 1e6) - T;
        all.push({ second, port: get.destinationPort(view, row), packets: get.packets(view, row) });
      }
      reading.stream!.judged();
    }
    return all;
  };
  const mark = () => reading.stream!.mark().after;
  return { flows, counters, mark, starts: () => startsOf(parseTopicPlace(mark())) };
};

test.each([
  ['one router', (second: number) => [answer(second)]],
  ['one that exports twice', (second: number) => [answer(second), query(second)]],
  ['two routers', (second: number) => [answer(second, { sampler_address: '2001:db8::1' })]],
])(
  'each connection of %s is analysed once and whole, however often the node restarts',
  async (_, rest) => {
    const seconds = range(300);
    const partitions = [seconds.map((second) => query(second)), seconds.flatMap(rest)];
    const seen = [];
    let run = opened(partitions);
    while (seen.length < seconds.length) {
      seen.push(...(await run.flows(1)));
      run = opened(partitions, run.mark());
    }
    expect(seen).toEqual(seconds.map(whole));
    expect(run.starts()).toEqual(partitions.map(({ length }) => length));
  },
);

test('the whole seconds of NetFlow v9 do not turn a server into a client', async () => {
  const type = 'NETFLOW_V9';
  const early = answer(1, { type, time_flow_start_ns: T * 1e9 });
  expect(await opened([[early, query(1, { type })]]).flows(1)).toEqual([whole(1)]);
});

test('they do not hide a duplicate either', async () => {
  const type = 'NETFLOW_V9';
  const again = query(1, { type, time_flow_end_ns: (T + 1.9) * 1e9 });
  const { flows } = opened([[query(1, { type }), again, answer(1, { type })]]);
  expect(await flows(1)).toEqual([whole(1)]);
});

test('equal records of consecutive seconds are no duplicates', async () => {
  const steady = range(10).map((second) => goflowRecord(second, { type: 'NETFLOW_V9' }));
  expect(await opened([steady]).flows(10)).toHaveLength(10);
});

test('a log that is half a minute ahead splits no connection', async () => {
  const { flows } = opened([[query(1), zeekRecord(46), answer(1)]]);
  expect(await flows(2)).toContainEqual(whole(1));
});

test('flows of routers and of logs leave in one time order', async () => {
  const { flows } = opened([range(200).flatMap(both), range(200).map((k) => zeekRecord(k))]);
  const seconds = (await flows(400)).map(({ second }) => second);
  expect(seconds).toEqual(seconds.toSorted((a, b) => a - b));
});

test('flows of a collector that has gone quiet leave in their turn among those of a log', async () => {
  const { flows } = opened([both(5), range(2_000).map((k) => zeekRecord(k))]);
  expect(await flows(10)).toContainEqual(whole(5));
});

test('the longer wait for a slow router outlasts a restart', async () => {
  const slow = (second: number) => answer(second, { time_received_ns: (T + second + 60) * 1e9 });
  const partitions = [range(600).map((second) => query(second)), range(600).map(slow)];
  const first = opened(partitions);
  await first.flows(300);
  const later = await opened(partitions, first.mark()).flows(100);
  expect(later.filter(({ packets }) => packets !== 2)).toEqual([]);
});

test('a second collector that catches up on a minute splits no connection', async () => {
  const { flows } = opened([[query(100), ...range(60, 40).flatMap(both), answer(100)]]);
  expect(await flows(61)).toContainEqual(whole(100));
});

test('after the clocks were set back by minutes, only the first flows count as delayed', async () => {
  const { flows, counters } = opened([[600, ...range(100)].flatMap(both)]);
  expect((await flows(101)).slice(30)).toEqual(range(71, 29).map(whole));
  expect(counters.exporter_flows_delayed).toBe(29);
});

test('what a collector has buffered during an outage is not late', async () => {
  const records = range(10).flatMap(both);
  const { flows, counters } = opened([records]);
  await flows(10);
  records.push(...range(200, 10).flatMap(both));
  expect(await flows(200)).toEqual(range(200, 10).map(whole));
  expect(counters).toEqual({ rows_read: 420 });
});

test('analysis resumes half a minute after the clocks were set back by hours', async () => {
  const { flows, counters, starts } = opened([[9_000, ...range(100)].flatMap(both)]);
  expect(await flows(72)).toEqual([9_000, ...range(71, 29)].map(whole));
  expect([counters.rows_malformed, starts()]).toEqual([58, [202]]);
});

test.each([
  ['flows', range(1_005).map((k) => query(0, { src_port: k })), 1_000],
  ['samples of one flow', range(8_005).map(() => query(0, { type: 'SFLOW_5' })), 1],
])(
  '%s beyond the limit are counted, and do not hold the position back',
  async (_, records, count) => {
    const { flows, counters, starts } = opened([[...records, ...both(100)]]);
    expect((await flows(count + 1)).at(-1)).toEqual(whole(100));
    expect([counters.exporter_flows_full, starts()]).toEqual([5, [records.length + 2]]);
  },
);
