import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { asksOf } from '#actors/math/habits/asks.ts';
import { config, type TopicConfig } from '#actors/telemetry/config.ts';
import { isDone, parseTopicPlace, startsOf, topicPlaceOf } from '#actors/telemetry/topic/place.ts';
import { type Connect, topicReading } from '#actors/telemetry/topic/reading.ts';
import { recordReader } from '#actors/telemetry/topic/records.ts';
import { CLUE } from '#proto/clues.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { KafkaRefusal } from '#runtime/bus/kafka/faults.ts';
import { flowRecord, T, zeekRecord } from '#test/kit/kafka/topic-records.ts';

const recordOf = (value: unknown, offset = 7) => ({
  value: Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)),
  ...{ toldMs: T * 1e3, partition: 2, offset },
});
const read = (value: unknown) => recordReader(undefined)(recordOf(value));

const EVENT = {
  ...{ event_type: 'dns', timestamp: '2023-11-14T22:13:20.5Z', proto: 'UDP' },
  ...{ src_ip: '10.0.0.7', src_port: 40_000, dest_ip: '10.0.0.53', dest_port: 53 },
  dns: { version: 2, type: 'answer', rrname: 'a.example.org', rrtype: 'A', rcode: 'NOERROR' },
};

describe('a record of a topic', () => {
  test('is a flow with the columns of CICFlowMeter, a line of Zeek or one of Suricata', () => {
    const rows = [flowRecord(1, { timestamp: '2023-11-14 22:13:21.5' }), zeekRecord(2), EVENT].map(
      read,
    );
    const views = rows.map((row) => {
      if (typeof row === 'string' || !('columns' in row)) throw new Error(JSON.stringify(row));
      return recordsOf(row.columns);
    });
    expect(views.map((view) => FLOW.get.destinationPort(view, 0))).toEqual([443, 443, 53]);
    expect(views.map((view) => FLOW.get.firstUs(view, 0) / 1e6 - T)).toEqual([1.5, 2, 0.5]);
    expect(asksOf(views[2]!, 0)?.domain).toBe('example.org');
    // The partition and the offset identify the original record.
    for (const view of views) {
      expect([FLOW.get.fileIndex(view, 0), FLOW.get.originNumber(view, 0)]).toEqual([2, 7]);
    }
  });

  test('is the same flow in the envelope of a shipper', () => {
    const beat = { '@timestamp': '2023-11-14T22:14:00.000Z', host: { name: 'gw' }, log: {} };
    for (const line of [zeekRecord(2), EVENT, flowRecord(1)]) {
      const text = JSON.stringify(line);
      const envelopes = [
        { ...beat, message: text },
        { ...beat, json: line },
        { ...beat, ...line },
        { timestamp: beat['@timestamp'], source_type: 'file', message: line },
        { msg: ` ${text}`, rawmsg: text, programname: 'suricata', uuid: null },
        { PRIORITY: 'notice', MESSAGE: text, HOST: 'gw' },
      ];
      expect(read(line)).toHaveProperty('columns');
      for (const envelope of envelopes) expect(read(envelope)).toEqual(read(line));
    }
  });

  test('has the time of its shipper only if it has none of its own', () => {
    const { timestamp, ...untimed } = flowRecord(1);
    expect(read({ '@timestamp': timestamp, ...untimed })).toEqual(read(flowRecord(1)));
  });

  test.each([
    ['seconds', 1e6],
    ['milliseconds', 1e3],
  ])('is the same flow with its times in %s, as ports of CICFlowMeter write them', (_, us) => {
    const counts = { tot_fwd_pkts: 6, tot_bwd_pkts: 4, flow_pkts_s: 4 };
    const written = (unitUs: number) =>
      flowRecord(1, { ...counts, flow_duration: 2.5e6 / unitUs, flow_iat_max: 5e5 / unitUs });
    expect(read(written(us))).toEqual(read(written(1)));
    expect(read(written(us))).toMatchObject({ lastUs: (T + 3.5) * 1e6 });
  });

  test('belongs to the log of Zeek that its tag names', () => {
    expect(read({ conn: zeekRecord(2), sensor: 'gw' })).toEqual(read(zeekRecord(2)));
    expect(read({ weird: zeekRecord(2) })).toBe('other');
    expect(read({ x509: { ts: T } })).toBe('other');
  });

  test('is not looked for in fields that strangers may fill', () => {
    const text = JSON.stringify(zeekRecord(2));
    for (const record of [{ user_agent: text }, { message: JSON.stringify({ message: text }) }]) {
      expect(read(record)).toHaveProperty('fault');
    }
  });

  test('of another program is refused with its fields, also if it has an event_type', () => {
    const pmacct = { event_type: 'purge', ip_src: '10.0.0.7', ip_dst: '10.0.0.8', packets: 10 };
    expect(read(pmacct)).toEqual({ fault: expect.stringMatching(/Zeek.*"event_type, ip_src, /) });
    expect(read({ message: '1700000000.0\tCx1' })).toEqual({
      fault: expect.stringContaining('its field message holds no JSON object'),
    });
  });

  test('that cannot be used says why', () => {
    const { tot_fwd_pkts: _, ...lacking } = flowRecord(1);
    expect(read(lacking)).toEqual({ fault: expect.stringContaining('tot_fwd_pkts') });
    expect(read(flowRecord(1, { dst_port: 'https' }))).toEqual({ fault: 'dst_port is "https"' });
    expect(read('{"ts":1')).toEqual({ fault: 'it is no JSON object, and no protobuf of GoFlow2' });
    expect(read('')).toBe('other');
  });

  test.each([
    { ts: 1.797693134862316e305 },
    { ts: 1.7e15 },
    { duration: 1e303 },
    { trans_id: 1, rcode: 0, query: 'example.org', 'id.resp_p': 53, rtt: 1e303 },
  ])('with the impossible time of %j is refused', (over) => {
    expect(read({ ...zeekRecord(1), ...over })).toHaveProperty('fault');
  });

  test('may be anything', () => {
    const wrapped = [{ message: JSON.stringify(EVENT) }, { conn: zeekRecord(2) }];
    const base = [flowRecord(1), zeekRecord(2), ...wrapped] as { [name: string]: unknown }[];
    const any = fc.oneof(
      fc.string(),
      fc.json(),
      fc.tuple(fc.constantFrom(...base), fc.nat(), fc.jsonValue()).map(([record, at, value]) => {
        const names = Object.keys(record);
        return JSON.stringify({ ...record, [names[at % names.length]!]: value });
      }),
    );
    const reader = recordReader(undefined);
    fc.assert(
      fc.property(any, (text) => {
        const told = reader(recordOf(text));
        if (typeof told === 'string' || !('columns' in told)) return;
        expect(told.count).toBe(1);
        expect(Number.isFinite(told.lastUs)).toBe(true);
      }),
      { seed: 13, numRuns: 1_000 },
    );
  });
});

test('a place names all records that were not judged, and no others', () => {
  const offsets = fc.uniqueArray(fc.nat(40), { maxLength: 20 });
  fc.assert(
    fc.property(fc.array(offsets, { minLength: 1, maxLength: 3 }), (open) => {
      const place = parseTopicPlace(
        JSON.stringify(
          topicPlaceOf(
            open.map(() => 41),
            open.map((one) => new Set(one)),
          ),
        ),
      );
      for (const [partition, left] of open.entries()) {
        const starts = startsOf(place)[partition]!;
        expect(starts).toBe(Math.min(41, ...left));
        for (let at = starts; at < 45; at += 1) {
          expect(isDone(place, partition, at)).toBe(at < 41 && !left.includes(at));
        }
      }
    }),
    { seed: 13, numRuns: 300 },
  );
});

/** An in-memory topic. A fetch returns up to `atOnce` records of each partition. */
const topicOf = (partitions: readonly (readonly object[])[], atOnce: number): Bus => ({
  fetch: async (_topic, _group, positions) => {
    const from = partitions.map((_, part) => Math.max(0, positions[part] ?? 0));
    const records = partitions.flatMap((all, partition) =>
      all.slice(from[partition], from[partition]! + atOnce).map((value, k) => ({
        ...{ partition, offset: from[partition]! + k, timestampMs: T * 1e3, key: '', headers: {} },
        value: Buffer.from(JSON.stringify(value)),
      })),
    );
    const next = from.map((at, part) => Math.min(partitions[part]!.length, at + atOnce));
    return { outcome: 'ok', records, positions: next };
  },
  publish: async () => [],
  commit: async () => undefined,
  ends: async () => ({ ends: [], committed: [] }),
  close: async () => undefined,
});

test('partitions are read in the order of time, and after a stop each record comes once', async () => {
  const source = config.parse({
    source: { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' },
  }).source as TopicConfig;
  // One partition has a record each second, and the other one each minute. Some flows are logged a minute after
  // they ended, so they are passed on before flows that were logged earlier.
  const often = Array.from({ length: 1_200 }, (_, k) => zeekRecord(k % 25 === 0 ? k - 59.75 : k));
  const seldom = Array.from({ length: 20 }, (_, k) => zeekRecord(60 * k + 0.5));
  const seen: number[] = [];
  let now = T * 1e3;
  /** Reads until `count` flows have been judged. The newest two batches are then still in flight to the engines. */
  const run = async (after: string | undefined, count: number): Promise<string | undefined> => {
    const settings = config.parse({ batchMax: 50, batchDelayMs: 10 });
    const report = { emit: () => undefined, log: () => undefined };
    const open: Connect = async (ends) => {
      ends([often.length, seldom.length]);
      return topicOf([often, seldom], 40);
    };
    const clock = () => (now += 1_000);
    const reading = topicReading(source, { after, rows: 0 }, settings, report, clock, open);
    const rest = often.length + seldom.length - seen.length;
    const times: number[] = [];
    const batches: number[][] = [];
    while (seen.length < count) {
      if (times.length < rest) {
        const { batch } = await reading.next();
        if (batch.shape !== 'rows') throw new Error('packets');
        const view = recordsOf(batch.columns);
        const rows = [...Array(batch.count).keys()];
        batches.push(rows.map((row) => FLOW.get.firstUs(view, row) / 1e6 - T));
        times.push(...batches.at(-1)!);
      }
      if (batches.length <= 2 && times.length < rest) continue;
      reading.stream!.judged();
      seen.push(...batches.shift()!);
    }
    expect(times.map(Math.floor)).toEqual(times.map(Math.floor).toSorted((a, b) => a - b));
    const mark = reading.stream!.mark();
    await reading.close();
    return mark.after;
  };
  const place = await run(undefined, 600);
  expect(seen.length).toBeLessThan(700);
  await run(place, often.length + seldom.length);
  expect(seen.toSorted((a, b) => a - b)).toEqual(
    [...often, ...seldom].map(({ ts }) => ts - T).toSorted((a, b) => a - b),
  );
});

/** Reads one partition, a few records per fetch, and has its flows judged. Each flow is identified by its time in seconds. */
const runOf = (records: readonly object[], after: string | undefined, now: () => number) => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = config.parse({ source, batchMax: 10, batchDelayMs: 10 });
  const report = { emit: () => undefined, log: () => undefined };
  const open: Connect = async (ends) => {
    ends([records.length]);
    return topicOf([records], 10);
  };
  const topic = settings.source as TopicConfig;
  const reading = topicReading(topic, { after, rows: 0 }, settings, report, now, open);
  return async (count: number) => {
    const seconds: number[] = [];
    while (seconds.length < count) {
      const { batch } = await reading.next();
      if (batch.shape !== 'rows') throw new Error('packets');
      const view = recordsOf(batch.columns);
      for (let row = 0; row < batch.count; row++)
        seconds.push(FLOW.get.firstUs(view, row) / 1e6 - T);
      reading.stream!.judged();
    }
    const mark = reading.stream!.mark();
    await reading.close();
    return { seconds, after: mark.after };
  };
};

test('a run that stops before it has read as far as the last one hands on what that one had judged', async () => {
  const records = [0, 100, ...Array.from({ length: 28 }, (_, k) => 1 + k), 300].map((at) =>
    zeekRecord(at),
  );
  const first = JSON.stringify(topicPlaceOf([30], [new Set([0, 1, 25])]));
  const second = await runOf(records, first, () => (T + 300) * 1e3)(1);
  const third = await runOf(records, second.after, () => (T + 300) * 1e3)(2);
  expect([second.seconds, third.seconds]).toEqual([[0], [24, 100]]);
});

test('a recreated topic that is shorter is read whole, although the saved offset exists in it', async () => {
  const after = JSON.stringify(topicPlaceOf([30], [new Set([0])]));
  const records = [1, 2, 3].map((at) => zeekRecord(at));
  let now = T * 1e3;
  const run = await runOf(records, after, () => (now += 1e5))(1);
  expect(run.seconds).toEqual([1, 2, 3]);
  expect(parseTopicPlace(run.after)).toEqual({ next: [3], left: [[]] });
});

test('a handshake of TLS in one partition is added to its connection in another', async () => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = config.parse({ source, batchDelayMs: 10 });
  const { ts, ...connection } = zeekRecord(1);
  const ends = Object.entries(connection).filter(([name]) => name.startsWith('id.'));
  const handshake = { ts, ...Object.fromEntries(ends), established: true };
  const open: Connect = async (tell) => {
    tell([2, 1]);
    return topicOf([[zeekRecord(1), zeekRecord(9)], [handshake]], 40);
  };
  let now = T * 1e3;
  const report = { emit: () => undefined, log: () => undefined };
  const topic = settings.source as TopicConfig;
  const reading = topicReading(topic, { rows: 0 }, settings, report, () => (now += 1e5), open);
  const { batch } = await reading.next();
  await reading.close();
  if (batch.shape !== 'rows') throw new Error('packets');
  const clues = [0, 1].map((row) => FLOW.get.clues(recordsOf(batch.columns), row));
  expect(clues).toEqual([CLUE.hello | CLUE.nameless, 0]);
});

test('a topic whose records all tell of something else says so once', async () => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = config.parse({ source, batchDelayMs: 10 });
  const bus = topicOf([Array(100).fill({ timestamp: '', event_type: 'alert' })], 40);
  const fetch = vi.fn(bus.fetch);
  const report = { emit: () => undefined, log: vi.fn() };
  const open = async () => ({ ...bus, fetch });
  const topic = settings.source as TopicConfig;
  const reading = topicReading(topic, { rows: 0 }, settings, report, Date.now, open);
  void reading.next();
  await vi.waitUntil(() => fetch.mock.calls.length > 6, { timeout: 10_000 });
  await reading.close();
  expect(report.log.mock.calls).toEqual([
    ['warn', expect.stringContaining('events of type flow'), { topic: 'flows', records: 100 }],
  ]);
});

test('the last flow of a quiet network is handed on while statistics keep coming', async () => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = config.parse({ source });
  const topic = settings.source as TopicConfig;
  const records: object[] = [zeekRecord(1)];
  const bus = topicOf([records], 40);
  let passedS = 0;
  const open: Connect = async (ends) => ({
    ...bus,
    fetch: (...request) => {
      passedS += 8;
      if (passedS > 2 * topic.waitS) throw new Error('the flow is held back');
      ends([records.push({ timestamp: '', event_type: 'stats' })]);
      return bus.fetch(...request);
    },
  });
  const report = { emit: () => undefined, log: () => undefined };
  const now = () => (T + passedS) * 1e3;
  const reading = topicReading(topic, { rows: 0 }, settings, report, now, open);
  expect((await reading.next()).batch.count).toBe(1);
  await reading.close();
});

test('a backlog of other records is no quiet time, because earlier flows may follow it', async () => {
  const others = Array(50).fill({ timestamp: '', event_type: 'stats' });
  let now = T * 1e3;
  const run = runOf([zeekRecord(9), ...others, zeekRecord(1)], undefined, () => (now += 1e5));
  expect((await run(2)).seconds).toEqual([1, 9]);
});

test('flows go on when the topic is recreated with fewer partitions', async () => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = config.parse({ source, batchDelayMs: 10 });
  const [old, made] = [topicOf([[], []], 1), topicOf([[zeekRecord(1)]], 1)];
  let fetches = 0;
  const open: Connect = async (ends) => ({
    ...old,
    fetch: (...request) => {
      if (++fetches > 10) throw new Error('the flow is held back');
      ends(fetches === 1 ? [0, 0] : [1]);
      return (fetches === 1 ? old : made).fetch(...request);
    },
  });
  const report = { emit: () => undefined, log: () => undefined };
  const topic = settings.source as TopicConfig;
  const reading = topicReading(topic, { rows: 0 }, settings, report, () => fetches * 1e5, open);
  expect((await reading.next()).batch.count).toBe(1);
  await reading.close();
});

test('a refusal of the brokers ends the reading with its cause and remedy', async () => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = config.parse({ source });
  const fault = { permanent: true, reason: 'the topic flows is missing', remedy: 'make it' };
  const open = () => Promise.reject(new KafkaRefusal(fault));
  const report = { emit: () => undefined, log: () => undefined };
  const reading = topicReading(
    ...([settings.source as TopicConfig, { rows: 0 }, settings, report, Date.now, open] as const),
  );
  await expect(reading.next()).rejects.toThrow('telemetry.source: the topic flows is missing: ');
  await reading.close();
});

test('no field that is an object or a deep list ends the reader', () => {
  const reader = recordReader(undefined);
  const event = { event_type: 'flow', src_ip: '10.0.0.1', proto: 'TCP', timestamp: '', flow: {} };
  const deep = `${'['.repeat(20_000)}${']'.repeat(20_000)}`;
  for (const record of [flowRecord(1), { ...zeekRecord(2), _path: 'conn' }, event, { json: 1 }]) {
    for (const name of Object.keys(record)) {
      for (const value of ['{"toString":1}', deep]) {
        const text = JSON.stringify({ ...record, [name]: 'here' }).replace('"here"', value);
        expect(() => reader(recordOf(text))).not.toThrow();
      }
    }
  }
});
