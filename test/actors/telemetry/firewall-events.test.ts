/** Events of a firewall in NetFlow v9, with the elements that the manual of Cisco's ASA names. */
import { expect, test } from 'vitest';
import { data, type Field, packet9, set, template } from '#test/kit/traffic/exporter-packets.ts';
import { reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';

const ENDS: readonly Field[] = [
  [8, 4],
  [7, 2],
  [12, 4],
  [11, 2],
  [4, 1],
  [233, 1],
  [323, 8],
];
const COUNTED: readonly Field[] = [...ENDS, [152, 8], [231, 4], [232, 4], [298, 8], [299, 8]];
const [CREATED, DELETED, DENIED] = [1, 2, 3];
const MS = SECONDS * 1e3;

const told = (fields: readonly Field[], event: number, ...counts: readonly number[]) => {
  const { read, flows, counters } = reader();
  const row = ['198.51.100.7', 50_001, '192.0.2.80', 443, 6, event, MS - 2_000, ...counts];
  const head = { seconds: SECONDS, uptimeMs: 100_000 };
  read(packet9(head, set(0, template(256, fields)), data(256, fields, row)));
  expect(counters).toEqual({ exporter_packets: 1 });
  return flows;
};

test('a connection that has ended lasted until then, and its bytes are payload', () => {
  expect(told(COUNTED, DELETED, MS - 9_000, 500, 4_000, 8, 9)).toMatchObject([
    {
      ...{ firstUs: (MS - 9_000) * 1e3, lastUs: (MS - 2_000) * 1e3, isTimeUnknown: false },
      forward: { packets: 8, bytes: 500 + 8 * 40 },
      backward: { packets: 9, bytes: 4_000 + 9 * 40 },
    },
  ]);
});

test('one in which nothing was said is a flow as well', () => {
  expect(told(COUNTED, DELETED, MS - 9_000, 0, 0, 1, 0)).toMatchObject([
    { forward: { packets: 1, bytes: 40 }, backward: { packets: 0 } },
  ]);
});

test('what was denied is one packet without an answer, and what has just begun is nothing yet', () => {
  expect(told(ENDS, DENIED)).toMatchObject([
    { firstUs: (MS - 2_000) * 1e3, forward: { packets: 1 }, backward: { packets: 0 } },
  ]);
  expect(told(ENDS, CREATED)).toEqual([]);
});

test('connections with bytes and without packets, as older releases of the ASA tell them, are not left out in silence', () => {
  const { read, flows, counters, said } = reader();
  const fields = COUNTED.slice(0, -2);
  const row = ['198.51.100.7', 50_001, '192.0.2.80', 443, 6, DELETED, MS, MS, 69, 14_178];
  read(packet9({ seconds: SECONDS }, set(0, template(256, fields)), data(256, fields, row)));
  expect([flows, counters.exporter_records_malformed]).toEqual([[], 1]);
  expect(said).toEqual([expect.stringContaining('initiatorPackets')]);
});
