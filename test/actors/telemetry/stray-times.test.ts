/** A single packet or row whose timestamp is far from those of the others. */
import { expect, test } from 'vitest';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { flowReader } from '#actors/telemetry/flows/reader.ts';
import { FEATURE_NAMES, FLOW, PACKET, recordsOf } from '#proto/flow-batch.ts';
import { ethernet, ip4, pcap, udp } from '#test/kit/traffic/packets.ts';

const S0 = 1_700_000_000;
const YEAR_S = 365 * 86_400;
const frame = ethernet(ip4('10.0.0.1', '10.0.0.2', 17, udp(4_000, 9, 1)));

/** Reads a capture with these packet times, and returns the times that the reader passes on. All are seconds since S0. */
const packetTimes = (seconds: readonly number[], batchMax: number) => {
  const reader = captureReader(0, batchMax);
  const full = reader.push(pcap(seconds.map((s) => ({ timeUs: (S0 + s) * 1e6, frame }))));
  const { batch } = reader.end();
  const times = [...full, ...(batch ? [batch] : [])].flatMap(({ count, bytes }) =>
    Array.from({ length: count }, (_, row) => PACKET.get.timeUs(recordsOf(bytes), row) / 1e6 - S0),
  );
  return { times, strays: reader.counts.strayTimes, lastS: reader.lastUs() / 1e6 - S0 };
};

test.each([
  ['a minute ahead', [0, 1, 60, 3, 4], [0, 1, 1, 3, 4]],
  ['years ahead, on a quiet link', [0, 100, 9 * YEAR_S, 300, 400], [0, 100, 100, 300, 400]],
  ['in 1970', [0, 1, -S0, 3, 4], [0, 1, 1, 3, 4]],
  ['the first one', [9 * YEAR_S, 1, 2, 3, 4], [1, 1, 2, 3, 4]],
  ['the second one', [0, -S0, 2, 3, 4], [0, 0, 2, 3, 4]],
  ['the last one', [0, 1, 2, 3, 9 * YEAR_S], [0, 1, 2, 3, 3]],
])('a single packet from another time gets that of its neighbour: %s', (_, given, times) => {
  for (const batchMax of [3, 4, 5, 64]) {
    expect(packetTimes(given, batchMax)).toEqual({ times, strays: 1, lastS: times.at(-1) });
  }
});

test.each([
  ['silences', [0, 600, 7_200, 7_201, 90_000]],
  ['packets out of order', [0, 5, 1, 6, 2]],
  ['a clock that is set forward', [-S0, 1 - S0, 0, 1, 2]],
  ['captures that were joined', [9 * YEAR_S, 9 * YEAR_S + 60, 0, 60, 120]],
])('times stay as they are with %s', (_, times) => {
  for (const batchMax of [1, 2, 3, 64]) {
    expect(packetTimes(times, batchMax)).toMatchObject({ times, strays: 0 });
  }
});

/** Does the same for a table of one-second flows, and returns their end times. */
const rowEnds = (seconds: readonly number[]) => {
  const cells = FEATURE_NAMES.map((name) => (name === 'flow_duration' ? 1e6 : 1));
  const lines = [['timestamp', ...FEATURE_NAMES], ...seconds.map((s) => [S0 + s, ...cells])];
  const reader = flowReader(0, 64, []);
  return [...reader.push(Buffer.from(lines.join('\n'))), ...reader.end()].flatMap(
    ({ count, columns }) =>
      Array.from(
        { length: count },
        (_, row) => FLOW.get.lastUs(recordsOf(columns), row) / 1e6 - S0,
      ),
  );
};

test('a single row that is years away from the others gets the time of its neighbour', () => {
  expect(rowEnds([0, 43_200, 2, 50 * YEAR_S, 4])).toEqual([1, 43_201, 3, 3, 5]);
});

test('a table in which rows of different years are shuffled keeps its times', () => {
  const seconds = Array.from({ length: 60 }, (_, k) => (k % 5 < 2 ? k : 2 * YEAR_S + k));
  const single = seconds.with(33, 33 - 2 * YEAR_S);
  expect(rowEnds(single)).toEqual(single.map((s) => s + 1));
});
