/** Packets that the capture duplicates count once, but a flood of identical packets counts in full. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { PACKET, recordsOf } from '#proto/flow-batch.ts';
import { captureOf, type LabPacket, TCP, UDP } from '#test/lab/packet.ts';
import { address } from '#test/lab/scene.ts';

const T0 = 1_700_000_000e6;
const V4 = { from: address('10.0.0.1'), to: address('10.0.0.2') };
const V6 = { from: address('2001:db8::1'), to: address('2001:db8::2') };
const SEGMENT = { ...V4, protocol: TCP, fromPort: 40_000, toPort: 80, flags: 0x18, payload: 60 };
const DATAGRAM = { ...V4, protocol: UDP, fromPort: 40_000, toPort: 5_004, payload: 172 };

/** Returns the times, relative to T0, of the packets that are not discarded as duplicates. */
const counted = (packets: readonly LabPacket[]): number[] => {
  const reader = captureReader(0, packets.length + 1);
  reader.push(captureOf(packets));
  const { bytes, count } = reader.end().batch!;
  expect(count + reader.counts.duplicates).toBe(packets.length);
  return Array.from({ length: count }, (_, row) => PACKET.get.timeUs(recordsOf(bytes), row) - T0);
};

/** These duplicates in the second before T0 let the sensor learn that its capture repeats packets. */
const SHOWN = Array.from({ length: 40 }, (_, i) => {
  return { ...SEGMENT, timeUs: T0 - 1e6 + i, sequence: i >> 1 };
});

const countedAfter = (before: readonly LabPacket[], packets: readonly LabPacket[]): number[] =>
  counted([...before, ...packets]).filter((timeUs) => timeUs >= 0);

test('whichever packets are copied, up to three times and across routers, the originals are left', () => {
  const packet = fc.record({
    kind: fc.constantFrom(SEGMENT, DATAGRAM, { ...DATAGRAM, fragmentAt: 1_480 }),
    copies: fc.array(fc.record({ laterUs: fc.nat(5_000), hops: fc.nat(2) }), { maxLength: 3 }),
  });
  fc.assert(
    fc.property(fc.array(packet, { maxLength: 30 }), fc.boolean(), (sent, isV6) => {
      const heard = sent.flatMap(({ kind, copies }, i) => {
        const ends = isV6 && !('fragmentAt' in kind) ? V6 : V4;
        const first = { ...kind, ...ends, serial: 1 + i, timeUs: T0 + i * 6_000 };
        const again = copies.map(({ laterUs, hops }) => {
          return { ...first, timeUs: first.timeUs + laterUs, ttl: 64 - hops };
        });
        return [first, ...again];
      });
      expect(countedAfter(SHOWN, heard)).toEqual(sent.map((_, i) => i * 6_000));
    }),
    { seed: 20_261_226 },
  );
});

test.each([10, 1_000, 4_000, 20_000])(
  'of one packet that is sent every %i us, no more than three are taken for copies',
  (apartUs) => {
    const flood = Array.from({ length: 500 }, (_, i) => ({
      ...DATAGRAM,
      timeUs: T0 + i * apartUs,
    }));
    expect(countedAfter(SHOWN, flood).length).toBeGreaterThanOrEqual(497);
  },
);

const twice = (atUs: number): LabPacket[] =>
  [0, 1].map((laterUs) => ({ ...SEGMENT, serial: 7, timeUs: T0 + atUs + laterUs }));

test('nothing is left out before the sensor has shown that it makes copies, or a minute after its last one', () => {
  expect(countedAfter([], twice(0))).toEqual([0, 1]);
  expect(countedAfter(SHOWN, twice(0))).toEqual([0]);
  expect(countedAfter(SHOWN, twice(60e6))).toEqual([60e6, 60e6 + 1]);
});

test('datagrams without a number do not show it, since a flood has many that are alike', () => {
  const alike = SHOWN.map(({ timeUs, sequence }) => ({ ...DATAGRAM, timeUs, toPort: sequence }));
  expect(countedAfter(alike, twice(0))).toEqual([0, 1]);
});

test('a harmful request is no copy of a harmless one with the same headers and the same beginning', () => {
  const request = (timeUs: number, path: string): LabPacket => {
    const text = `GET /archive/2026/december/${path} HTTP/1.1\r\n\r\n`;
    return { ...SEGMENT, serial: 7, timeUs, text, payload: text.length };
  };
  const both = [request(T0, 'aaaaaaaaaaaaaaaaaaa'), request(T0 + 1, '../../../etc/passwd')];
  expect(countedAfter(SHOWN, both)).toEqual([0, 1]);
});

test.each([
  ['SYN', 0x02],
  ['SYN-ACK', 0x12],
])(
  'a %s is a copy although a router has clamped its MSS, and so changed its checksum',
  (_, flags) => {
    // The lab writes the serial number as the checksum, and in IPv6 nowhere else.
    const both = [1, 2].map((serial) => {
      return { ...SEGMENT, ...V6, flags, payload: 0, serial, timeUs: T0 + serial };
    });
    expect(countedAfter(SHOWN, both)).toEqual([1]);
  },
);
