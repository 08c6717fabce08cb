/** Packets and templates as the devices of several makers send them, within the RFCs and beside them. */
import { expect, test } from 'vitest';
import {
  data,
  type Field,
  joined,
  packet9,
  packetIpfix,
  set,
  template,
  type Value,
} from '#test/kit/traffic/exporter-packets.ts';
import { ends, reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';

const HEAD = { seconds: SECONDS, uptimeMs: 100_000 };

/** A field with its value. */
type Cell = readonly [id: number, length: number, value: Value];

const COUNTS: readonly Cell[] = [
  [2, 4, 12],
  [1, 4, 3_000],
];
const ADDRESSES: readonly Cell[] = [
  [8, 4, '198.51.100.7'],
  [12, 4, '192.0.2.80'],
];
const FLOW: readonly Cell[] = [...ADDRESSES, ...COUNTS, [4, 1, 17], [7, 2, 50_001], [11, 2, 53]];

const fieldsOf = (cells: readonly Cell[]): readonly Field[] =>
  cells.map(([id, length]) => [id, length]);

const dataOf = (id: number, cells: readonly Cell[]): Uint8Array =>
  data(
    id,
    fieldsOf(cells),
    cells.map(([, , value]) => value),
  );

/** One record behind its template. */
const version9 = (cells: readonly Cell[]): Uint8Array =>
  packet9(HEAD, set(0, template(256, fieldsOf(cells))), dataOf(256, cells));

const readOf = (packet: Uint8Array) => {
  const told = reader();
  told.read(packet);
  return told;
};

test('zeros behind the last set, with which Palo Alto fills a packet, are no damage', () => {
  const { flows, counters, said } = readOf(joined(version9(FLOW), new Uint8Array(1_000)));
  expect([flows.length, counters, said]).toEqual([1, { exporter_packets: 1 }, []]);
  const damaged = joined(version9(FLOW), new Uint8Array(8), Uint8Array.of(1));
  expect(readOf(damaged).counters.exporter_packets_malformed).toBe(1);
});

test('NetFlow v9 may have fields of any length, as H3C names a VRF', () => {
  const { flows } = readOf(version9([[236, 0xffff, Buffer.from('blue')], ...FLOW]));
  expect(flows.map(ends)).toEqual(['198.51.100.7:50001 > 192.0.2.80:53']);
});
