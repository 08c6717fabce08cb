/** An exporter's records are never discarded silently, nor because a time counter has wrapped around. */
import { expect, test } from 'vitest';
import {
  data,
  type Field,
  frameSample,
  packet9,
  packetIpfix,
  packetSflow,
  set,
  template,
} from '#test/kit/traffic/exporter-packets.ts';
import { reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';
import { ethernet, ip4, tcp } from '#test/kit/traffic/packets.ts';

/** Addresses, packets, bytes, protocol, and the uptimes of the first and the last packet. */
const FIELDS: readonly Field[] = [8, 12, 2, 1, 4, 22, 21].map((id) => [id, id === 4 ? 1 : 4]);
const FLOW = ['198.18.1.12', '10.5.12.254', 12, 3_000, 17, 90_000, 95_000] as const;
const HEAD = { seconds: SECONDS, uptimeMs: 100_000 };

test.each([
  [4, 'without a protocol'],
  [2, 'without a packet or byte count'],
  [8, 'without a source or destination'],
  [12, 'without a source or destination'],
])('records without element %i are left out, and the log says what to export', (id, cause) => {
  const { read, said, counters } = reader();
  const at = FIELDS.findIndex(([one]) => one === id);
  const [fields, flow] = [FIELDS.toSpliced(at, 1), FLOW.toSpliced(at, 1)];
  read(packet9(HEAD, set(0, template(256, fields)), data(256, fields, flow)));
  expect(counters.exporter_records_malformed).toBe(1);
  expect(said).toEqual([expect.stringContaining(cause)]);
});

test('the log says when records are given up whose template does not come', () => {
  const { read, said, counters } = reader();
  for (let sequence = 0; counters.exporter_sets_unread === undefined; sequence += 1) {
    expect(said).toEqual([]);
    read(packet9({ ...HEAD, sequence }, data(256, FIELDS, FLOW)));
  }
  expect(said).toEqual([expect.stringContaining('send its templates')]);
});

test.each([
  ['has run for more than 49 days', 60 * 86_400, 5],
  ['tells of flows before its start, as softflowd does of a capture', 0, 7 * 86_400],
])('uptimes of IPFIX go round, where an exporter %s', (_, runsS, agoS) => {
  const { read, flows } = reader();
  const fields: readonly Field[] = [...FIELDS, [160, 8]];
  const uptime = ((runsS - agoS) * 1e3) >>> 0;
  const flow = [...FLOW.slice(0, -2), uptime, uptime, (SECONDS - runsS) * 1e3];
  read(packetIpfix(HEAD, set(2, template(256, fields)), data(256, fields, flow)));
  expect(flows.map(({ lastUs }) => lastUs)).toEqual([(SECONDS - agoS) * 1e6]);
});

test('an exporter that sends from ever new ports takes no templates from others, and what it loses is counted', () => {
  const { read, flows, counters } = reader();
  const records = packet9(HEAD, data(256, FIELDS, FLOW));
  read(packet9(HEAD, set(0, template(256, FIELDS))));
  for (let port = 1; port <= 2_000; port++) read(records, { address: '192.0.2.9', port });
  read(records);
  expect([flows.length, counters.exporter_sets_unread]).toEqual([1, 2_000 - 256]);
});

test('the templates of a hundred routers with eight line cards each are all kept', () => {
  const { read, flows } = reader();
  for (const content of [set(0, template(256, FIELDS)), data(256, FIELDS, FLOW)]) {
    for (let k = 0; k < 800; k++) {
      read(packet9({ ...HEAD, domain: k % 8 }, content), { address: `10.0.0.${k >> 3}`, port: 1 });
    }
  }
  expect(flows).toHaveLength(800);
});

test('a template that cannot be used is counted, and the sets behind it are read', () => {
  const { read, flows, counters } = reader();
  const sets = [set(0, template(256, FIELDS)), set(0, template(257, [])), data(256, FIELDS, FLOW)];
  read(packet9(HEAD, ...sets));
  expect([flows.length, counters.exporter_packets_malformed]).toEqual([1, 1]);
});

test('samples of sFlow that show no packet of IP are counted', () => {
  const { read, flows, counters } = reader();
  const segment = tcp({ from: 50_001, to: 443, flags: 'S' });
  const frame = Uint8Array.from(ethernet(ip4('198.18.1.12', '10.5.12.254', 6, segment)));
  const [other, cutOff] = [frameSample(9, new Uint8Array(60)), frameSample(9, frame, { kept: 20 })];
  read(packetSflow(1, other, cutOff, frameSample(9, frame)));
  expect([flows.length, counters.exporter_samples_skipped]).toEqual([1, 2]);
});

test('records wait for their template although ports that fell silent have left many behind', () => {
  const { read, flows, counters } = reader();
  const records = packet9(HEAD, data(256, FIELDS, ...Array<typeof FLOW>(56).fill(FLOW)));
  for (let port = 1; port <= 50; port++) {
    for (let k = 0; k < 64; k++) read(records, { address: '192.0.2.9', port });
  }
  const lost = counters.exporter_sets_unread ?? 0;
  read(records);
  read(packet9(HEAD, set(0, template(256, FIELDS))));
  expect(flows).toHaveLength(56);
  expect([lost > 0, counters.exporter_sets_unread]).toEqual([true, lost + 1]);
});

test('a record with more bytes than its packets can hold is left out, but merged segments count', () => {
  const { read, flows, said } = reader();
  const records = [12 * 524_280, 0xffff_ffff].map((bytes) => [
    ...FLOW.slice(0, 3),
    bytes,
    ...FLOW.slice(4),
  ]);
  read(packet9(HEAD, set(0, template(256, FIELDS)), data(256, FIELDS, ...records)));
  expect(flows.map(({ forward }) => forward.bytes)).toEqual([12 * 524_280]);
  expect(said).toEqual([expect.stringContaining('impossible')]);
});
