/** Exporters that count from the beginning of a flow (octetTotalCount, packetTotalCount), and not from its last record. */
import { expect, test } from 'vitest';
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { newTotals, sinceLast } from '#actors/telemetry/exporters/total-counts.ts';
import {
  data,
  type Field,
  packetIpfix,
  set,
  template,
} from '#test/kit/traffic/exporter-packets.ts';
import { reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';

const REVERSE = 29_305;
const HEAD: readonly Field[] = [
  [8, 4],
  [12, 4],
  [7, 2],
  [11, 2],
  [4, 1],
  [6, 1],
  [150, 4],
  [151, 4],
];
const TOTALS: readonly Field[] = [
  [86, 8],
  [85, 8],
  [86, 8, REVERSE],
  [85, 8, REVERSE],
];
const DELTAS: readonly Field[] = [
  [2, 8],
  [1, 8],
  [2, 8, REVERSE],
  [1, 8, REVERSE],
];
const S0 = SECONDS - 200;

/** Each row: the first and last second of one connection, and the counts. */
const told = (
  counts: readonly Field[],
  ...rows: readonly (readonly [number, number, ...number[]])[]
) => {
  const { read, flows } = reader();
  const fields = [...HEAD, ...counts];
  const records = rows.map(([first, last, ...rest]) => [
    ...['10.0.0.7', '192.0.2.80', 50_001, 443, 6, 0x1a, S0 + first, S0 + last, ...rest],
  ]);
  read(
    packetIpfix({ seconds: SECONDS }, set(2, template(256, fields)), data(256, fields, ...records)),
  );
  return flows.map(({ firstUs, lastUs, forward, backward }) => [
    ...[firstUs / 1e6 - S0, lastUs / 1e6 - S0, forward.flags],
    ...[forward.packets, forward.bytes, backward?.packets, backward?.bytes],
  ]);
};

test('a later record of a flow counts what has been added, and opens no connection', () => {
  const last = [0, 180, 35, 3_500, 26, 2_600] as const;
  expect(
    told(TOTALS, [0, 60, 10, 1_000, 8, 800], [0, 120, 30, 3_000, 20, 2_000], last, last),
  ).toEqual([
    [0, 60, 0x1a, 10, 1_000, 8, 800],
    [60, 120, 0x18, 20, 2_000, 12, 1_200],
    [120, 180, 0x18, 5, 500, 6, 600],
  ]);
});

test('totals of a flow with another beginning, or that have become smaller, count in full', () => {
  const rows = [
    [0, 60, 10, 1_000, 8, 800],
    [60, 120, 30, 3_000, 20, 2_000],
    [60, 180, 5, 500, 4, 400],
  ] as const;
  expect(told(TOTALS, ...rows).map(([, , , packets]) => packets)).toEqual([10, 30, 5]);
});

test('where a record has both kinds of counts, those since its last record hold in both directions', () => {
  expect(
    told([...DELTAS, ...TOTALS], [0, 120, 20, 2_000, 12, 1_200, 30, 3_000, 20, 2_000]),
  ).toEqual([[0, 120, 0x1a, 20, 2_000, 12, 1_200]]);
});

test('what only the other end has added is a flow of that end', () => {
  const rows = [
    [0, 60, 10, 1_000, 8, 800],
    [0, 120, 10, 1_000, 20, 2_000],
  ] as const;
  expect(told(TOTALS, ...rows)[1]?.slice(3)).toEqual([12, 1_200, 0, 0]);
});

test('with a tenth more long flows than are remembered, few count in full again', () => {
  const totals = newTotals(1_000);
  const [flows, addresses] = [1_100, new Uint8Array(0)];
  const inFull = (minute: number): number => {
    const forward = { packets: 10 * minute, bytes: 1_000 * minute, flags: undefined };
    const record = { addresses, firstUs: 0, lastUs: minute * 60e6, forward } as FlowRecord;
    let count = 0;
    for (let k = 0; k < flows; k += 1) if (sinceLast(totals, `${k}`, record) === record) count += 1;
    return count;
  };
  expect(inFull(1)).toBe(flows);
  expect(inFull(2)).toBeLessThan(flows / 3);
});

test('a flow whose first record is short is remembered among longer flows that end', () => {
  const totals = newTotals(100);
  const recordOf = (firstS: number, lastS: number): FlowRecord => {
    const forward = { packets: lastS - firstS, bytes: 100 * (lastS - firstS), flags: undefined };
    const times = { firstUs: firstS * 1e6, lastUs: lastS * 1e6 };
    return { addresses: new Uint8Array(0), ...times, forward } as FlowRecord;
  };
  const others = (fromS: number, toS: number): void => {
    for (let s = fromS; s < toS; s += 1) sinceLast(totals, `${s}`, recordOf(s - 90, s));
  };
  others(100, 200);
  sinceLast(totals, 'download', recordOf(170, 200));
  others(200, 290);
  expect(sinceLast(totals, 'download', recordOf(170, 290))?.forward.packets).toBe(90);
});
