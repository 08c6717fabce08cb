/** The flows of a topic have the same flaws as the rows of a file. */
import { expect, onTestFinished, test } from 'vitest';
import { config, type TopicConfig } from '#actors/telemetry/config.ts';
import type { Reporter } from '#actors/telemetry/step.ts';
import { type Connect, topicReading } from '#actors/telemetry/topic/reading.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { flowRecord, T, zeekRecord } from '#test/kit/kafka/topic-records.ts';

const YEAR_S = 365 * 86_400;

/** Returns the seconds since `T` at which the flows begin, in the order in which they leave, and what was logged. */
const readAll = async (flows: readonly object[]) => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = config.parse({ source, batchDelayMs: 10 });
  const records = flows.map((flow, offset) => ({
    ...{ partition: 0, offset, timestampMs: T * 1e3, key: '', headers: {} },
    value: Buffer.from(JSON.stringify(flow)),
  }));
  let nowMs = 0;
  const fetch: Bus['fetch'] = async (_topic, _group, [offset = 0]) => {
    nowMs += 1e5;
    return { outcome: 'ok', records: records.slice(offset), positions: [records.length] };
  };
  const open: Connect = async () => ({ fetch, close: async () => undefined }) as Bus;
  const said: string[] = [];
  const report: Reporter = { emit: () => undefined, log: (_, text) => void said.push(text) };
  const topic = settings.source as TopicConfig;
  const reading = topicReading(topic, { rows: 0 }, settings, report, () => nowMs, open);
  onTestFinished(reading.close);
  const seconds: number[] = [];
  while (seconds.length < flows.length) {
    const { batch } = await reading.next();
    if (batch.shape !== 'rows') throw new Error('packets');
    const view = recordsOf(batch.columns);
    for (let row = 0; row < batch.count; row++) seconds.push(FLOW.get.firstUs(view, row) / 1e6 - T);
  }
  return { seconds, said };
};

const upTo = (length: number): number[] => Array.from({ length }, (_, k) => k);

test.each([
  ['CICFlowMeter', flowRecord],
  ['Zeek', zeekRecord],
])('a single flow of %s from another year gets the time of the one before', async (_, recordAt) => {
  const given = upTo(40).with(30, 9 * YEAR_S);
  expect(await readAll(given.map((second) => recordAt(second)))).toEqual({
    seconds: upTo(40).with(30, 29),
    said: [expect.stringContaining('more than a year')],
  });
});

test('a first flow from another year does not pass its time on', async () => {
  const seconds = upTo(40).with(0, -9 * YEAR_S);
  expect(await readAll(seconds.map(zeekRecord))).toEqual({ seconds, said: [] });
});

test.each([
  [{}, ['has a SYN or an ACK']],
  [{ ack_flag_cnt: 3, src_ip: undefined, dst_ip: undefined }, ['has addresses']],
  [{ ack_flag_cnt: 3, timestamp: undefined }, []],
])('what the flows of CICFlowMeter lack is logged once: %o', async (over, texts) => {
  const { said } = await readAll(upTo(1_010).map((second) => flowRecord(second, over)));
  expect(said).toEqual(texts.map((text) => expect.stringContaining(text)));
});
