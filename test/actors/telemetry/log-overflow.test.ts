/** More flows wait than `source.flowsMax` allows. */
import { expect, onTestFinished, test } from 'vitest';
import { orderOf, type Timed } from '#actors/telemetry/logs/order.ts';
import { T, zeekRecord } from '#test/kit/kafka/topic-records.ts';
import { logFolder, writeLogs } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

test('a second with more flows than may wait stays open for the rest of them', () => {
  const order = orderOf<Timed>(70, 10);
  for (let k = 0; k < 11; k++) order.put({ lastUs: T * 1e6 });
  expect(order.take(100)).toHaveLength(11);
  expect(order.put({ lastUs: T * 1e6 })).toBe('taken');
});

test.each([
  [1, 0],
  [65, 1],
])('a busy log whose flows are up to %i s late gets %i warnings', async (lateS, warnings) => {
  const lines = Array.from({ length: 8_000 }, (_, k) =>
    JSON.stringify(zeekRecord(Math.floor(k / 200) - (k % lateS))),
  );
  const folder = logFolder();
  const path = writeLogs(folder, { 'conn.log': `${lines.join('\n')}\n` });
  const source = { kind: 'zeek', path, follow: false, flowsMax: 1_000 };
  const reader = await telemetryReader(folder, source);
  onTestFinished(() => reader.adapter.close?.());
  await reader.read(() => 'on');
  expect(reader.log.filter((line) => line.includes('raise source.flowsMax'))).toHaveLength(
    warnings,
  );
});
