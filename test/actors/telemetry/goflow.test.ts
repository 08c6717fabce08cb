/** Single records of GoFlow2. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { recordReader } from '#actors/telemetry/topic/records.ts';
import { goflowRecord, T } from '#test/kit/kafka/topic-records.ts';

const reader = recordReader(undefined);
const read = (given: object) => {
  const value = given instanceof Uint8Array ? given : Buffer.from(JSON.stringify(given));
  return reader({ value, toldMs: 1, partition: 0, offset: 0 });
};

/** GoFlow2 2.2.7 wrote this to a topic, for a flow of the lab. */
const BINARY = Buffer.from(
  '4d0803180120013204ac1471033a04ac14715048d00150015a047f000001a00111a80135b001b9d803f0018010' +
    'f006b0fab3cce89db1fb18f80680d8c2ef8b9ab1fb18800780a98df88b9ab1fb18',
  'hex',
);

test('a protobuf is the same flow as its JSON', () => {
  const json = goflowRecord(0, {
    ...{ type: 'NETFLOW_V9', sampler_address: '127.0.0.1', bytes: 208, sampling_rate: 1 },
    ...{ src_addr: '172.20.113.3', dst_addr: '172.20.113.80', src_port: 53, dst_port: 60_473 },
    ...{
      time_received_ns: '1798841629970070832',
      time_flow_start_ns: '1798841502000000000',
      time_flow_end_ns: '1798841502018000000',
    },
  });
  expect(read(BINARY)).toHaveProperty('record');
  expect(read(BINARY)).toEqual(read(json));
  expect(read({ message: JSON.stringify(json) })).toEqual(read(json));
});

test.each([
  [[0x7b], 123],
  [[0x96, 0x01], 150],
])('unknown fields are skipped, also behind the length %j', (prefix, length) => {
  const body = BINARY.subarray(1);
  const rest = length - body.length - 2;
  expect(read(Uint8Array.of(...prefix, ...body, 0x62, rest, ...new Uint8Array(rest)))).toEqual(
    read(BINARY),
  );
});

test.each([
  [
    { proto: 'ICMP', dst_port: 0x0303 },
    { icmpType: 3, icmpCode: 3, destinationPort: 0 },
  ],
  [
    { proto: 'IPv6-ICMP', dst_port: 0, icmp_type: 128 },
    { protocol: 58, icmpType: 128 },
  ],
  [
    { type: 'SFLOW_5', sampling_rate: 512, bytes: 102 },
    { isSample: true, sampling: 512, forward: { bytes: 84 } },
  ],
  [
    { proto: 6, tcp_flags: undefined },
    { protocol: 6, sampling: 1, isTimeUnknown: false, forward: { flags: undefined } },
  ],
  [{ proto: 'ICMPv6' }, { protocol: 58 }],
  [{ time_flow_start_ns: T * 1e9 }, { isTimeUnknown: true }],
  [{ time_flow_end_ns: '2023-11-14T22:13:20.25Z' }, { lastUs: (T + 0.25) * 1e6 }],
])('%j is read as %j', (over, record) => {
  expect(read(goflowRecord(0, over))).toMatchObject({ record });
});

test.each([
  ['no sampling_rate', goflowRecord(0, { sampling_rate: undefined })],
  ['no icmp_type', goflowRecord(0, { proto: 'ICMP', icmp_type: undefined })],
  ['version 2', { Type: 'IPFIX', TimeReceived: T }],
  ['version 2', Uint8Array.of(8, 4, 16, 1)],
  ['packetDeltaCount', goflowRecord(0, { packets: 0 })],
  ['clock of "192.0.2.1"', goflowRecord(0, { time_flow_end_ns: (T + 3_600) * 1e9 })],
  ['such times', goflowRecord(3e9)],
  ['such times', goflowRecord(0, { time_flow_start_ns: 400 })],
  ['-format bin', goflowRecord(0, { proto: 'CHAOS' })],
  ['no protobuf', BINARY.subarray(0, -1)],
])('a refusal says "%s"', (words, record) => {
  expect(read(record)).toEqual({ fault: expect.stringContaining(words) });
});

test('a sampled ARP frame is no fault', () => {
  expect(read(goflowRecord(0, { type: 'SFLOW_5', src_addr: '', dst_addr: '' }))).toBe('other');
});

test('a damaged record is refused, or is a possible flow (seed 13)', () => {
  const names = fc.constantFrom(...Object.keys(goflowRecord(0)));
  const damaged = fc.oneof(
    fc.dictionary(names, fc.jsonValue(), { maxKeys: 2 }).map((over) => goflowRecord(0, over)),
    fc.tuple(fc.nat(BINARY.length - 1), fc.nat(255)).map(([at, byte]) => BINARY.with(at, byte)),
    fc.uint8Array().map((rest) => Uint8Array.of(8, 3, ...rest)),
  );
  fc.assert(
    fc.property(damaged, (given) => {
      const told = read(given);
      if (told === 'other' || !('router' in told)) return;
      const { firstUs, lastUs, sampling, forward } = told.record;
      for (const number of [told.receivedUs, firstUs, lastUs, sampling, forward.bytes])
        expect(number).toBeGreaterThan(0);
      expect(lastUs / 1e6).toBeLessThan(2 ** 32);
    }),
    { seed: 13, numRuns: 2_000 },
  );
});
