/** Flows that wait are analysed on time when this machine's clock, or that of a log, is set back by minutes. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import {
  config,
  type ExporterConfig,
  type LogConfig,
  type TopicConfig,
} from '#actors/telemetry/config.ts';
import { collectorOf } from '#actors/telemetry/exporters/listening.ts';
import { logReading } from '#actors/telemetry/logs/reading.ts';
import type { Reading } from '#actors/telemetry/step.ts';
import { type Connect, topicReading } from '#actors/telemetry/topic/reading.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { T, zeekRecord } from '#test/kit/kafka/topic-records.ts';
import { packet5 } from '#test/kit/traffic/exporter-packets.ts';
import { judgedLog, logFolder } from '#test/kit/traffic/judged-log.ts';
import { jsonLines } from '#test/lab/zeek.ts';

const REPORT = { emit: () => undefined, log: () => undefined };
const BACK_S = 300;

/** The seconds until the first flow leaves. Each look at the clock takes two, and it is set back after twenty. */
const waitOf = async (open: (now: () => number) => Reading): Promise<number> => {
  let passedS = 0;
  const reading = open(() => {
    passedS += 2;
    return (T + passedS - (passedS > 20 ? BACK_S : 0)) * 1e3;
  });
  while ((await reading.next()).batch.count === 0);
  await reading.close();
  return passedS;
};

test('the last flow of a log does not wait for the clock to catch up', async () => {
  const log = path.join(logFolder(), 'conn.log');
  writeFileSync(log, `${JSON.stringify(zeekRecord(1))}\n`);
  const settings = { ...config.parse({ source: { kind: 'zeek', path: log } }), batchDelayMs: 1 };
  const source = settings.source as LogConfig;
  const waitS = await waitOf((now) => logReading(source, { rows: 0 }, settings, REPORT, now));
  expect(waitS).toBeGreaterThan(source.waitS);
  expect(waitS).toBeLessThan(source.waitS + 30);
});

const unanswered = (at: number, from: string, fromPort: number, to: string, toPort: number) => ({
  ...{ ts: T + at, 'id.orig_h': from, 'id.orig_p': fromPort, 'id.resp_h': to, 'id.resp_p': toPort },
  ...{
    proto: 'tcp',
    history: 'S',
    orig_pkts: 1,
    orig_ip_bytes: 60,
    resp_pkts: 0,
    resp_ip_bytes: 0,
  },
});

test("after a log's clock is set back, a client that retries is no flood, and a later scan has the new time", async () => {
  const [backS, scanAt] = [840, 1_200];
  // A log is read in pieces, within which flows are simply sorted. Long lines make the pieces short in time.
  const uid = 'C'.repeat(1_000);
  const lines = Array.from({ length: 2_100 }, (_, second) => {
    const at = second + 0.5 - (second < 600 ? 0 : backS);
    const probes = Array.from({ length: Math.floor(at) === scanAt ? 200 : 0 }, (_, k) =>
      unanswered(at, '203.0.113.6', 40_000, '192.0.2.9', 1 + k),
    );
    return [{ ...unanswered(at, '10.0.1.1', 2_000 + second, '10.0.0.77', 8_443), uid }, ...probes];
  });
  const { incidents } = await judgedLog('zeek', { 'conn.log': jsonLines(lines.flat()) });
  expect(new Set(incidents.map(({ src_ip }) => src_ip))).toEqual(new Set(['203.0.113.6']));
  const lastMs = Math.max(...incidents.map(({ last_seen_ms }) => Number(last_seen_ms)));
  expect(lastMs / 1e3 - T).toBeLessThan(scanAt + 10);
});

test('the last flow of a topic does not wait for the clock to catch up', async () => {
  const topic = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const settings = { ...config.parse({ source: topic }), batchDelayMs: 1 };
  const source = settings.source as TopicConfig;
  const value = Buffer.from(JSON.stringify(zeekRecord(1)));
  const records = [{ partition: 0, offset: 0, timestampMs: T * 1e3, key: '', headers: {}, value }];
  const fetch: Bus['fetch'] = async () => ({
    outcome: 'ok',
    records: records.splice(0),
    positions: [1],
  });
  const open: Connect = async (ends) => {
    ends([1]);
    return { fetch, close: async () => undefined } as Bus;
  };
  const waitS = await waitOf((now) =>
    topicReading(source, { rows: 0 }, settings, REPORT, now, open),
  );
  expect(waitS).toBeGreaterThan(source.waitS);
  expect(waitS).toBeLessThan(source.waitS + 30);
});

const FLOW5 = { from: '198.51.100.7', to: '192.0.2.80', packets: 6, bytes: 900, flags: 0x1b };

const collectorAt = (now: () => number) =>
  collectorOf(config.parse({ source: { kind: 'netflow' } }).source as ExporterConfig, REPORT, now);

test.each([
  ['keeps its time', 0],
  ['is set back too', BACK_S],
])('the flows of a router that %s leave at their own pace', (_, routerBackS) => {
  let clockS = T;
  const { inbox, waiting, now } = collectorAt(() => clockS * 1e3);
  const sender = { address: '192.0.2.1', port: 2_055 };
  const left: number[] = [];
  for (let second = 0; second < 500; second += 1) {
    const isSet = second >= 50;
    clockS = T + second - (isSet ? BACK_S : 0);
    const uptimeMs = 100_000 + second * 1e3;
    const head = { seconds: T + second - (isSet ? routerBackS : 0), uptimeMs, sequence: second };
    const uptimes = [uptimeMs - 1_000, uptimeMs - 1_000] as const;
    const bytes = packet5(head, [{ ...FLOW5, ports: [2_000 + second, 443], uptimes }]);
    inbox.put({ bytes, sender }, 1, now());
    inbox.empty();
    left.push(waiting.take(now() * 1e3, 1_000, () => undefined));
  }
  const pace = left.slice(left.indexOf(1)).join('');
  expect(pace).not.toMatch(/0000|[3-9]/);
});

test("a collector returns to the machine's time: slowly after a small step, and at once after a large one", () => {
  let clockS = T;
  const { now } = collectorAt(() => clockS * 1e3);
  const aheadAt = (atS: number): number => {
    clockS = T + atS;
    return now() / 1e3 - clockS;
  };
  expect([0, -10, 240, 1_000, -2_600].map(aheadAt)).toEqual([0, 10, 5, 0, 0]);
});
