import { writeFileSync } from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { captureReader, newMemory } from '#actors/telemetry/capture/reader.ts';
import { PACKET, recordsOf } from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Encapsulation, LINKS, TUNNELS, VXLAN } from '#test/kit/traffic/encapsulations.ts';
import {
  enhancedPacket,
  ethernet,
  interfaceBlock,
  ip4,
  ip6,
  pcap,
  sectionHeader,
  tcp,
  udp,
} from '#test/kit/traffic/packets.ts';
import { fieldsOf, hasTshark } from '#test/kit/traffic/tshark.ts';

const SEED = 20_270_103;
const BATCH = 64;
const T0 = 1_700_000_000_000_000;
const FOUR = ['192.0.2.60', '203.0.113.10'] as const;
const SIX = ['2001:db8:0:0:0:0:0:1', '2001:db8:0:0:0:0:0:2'] as const;
const segment = tcp({ from: 53_000, to: 443, flags: 'PA', payload: 30 });
const DATAGRAMS = [ip4(...FOUR, 6, segment), ip6(...SIX, 6, segment)];

const read = (bytes: Uint8Array, tunnelsFrom: readonly string[] = []) => {
  const reader = captureReader(0, BATCH, undefined, newMemory(tunnelsFrom));
  const batches = reader.push(bytes);
  const { batch } = reader.end();
  const packets = [...batches, ...(batch === undefined ? [] : [batch])].flatMap((one) => {
    const view = recordsOf(one.bytes);
    return Array.from({ length: one.count }, (_, row) =>
      [
        PACKET.get.number(view, row),
        formatIp(PACKET.address.source(view, row)),
        formatIp(PACKET.address.destination(view, row)),
        PACKET.get.sourcePort(view, row),
        PACKET.get.destinationPort(view, row),
        PACKET.get.payloadBytes(view, row),
      ].join(' '),
    );
  });
  return { packets, counts: reader.counts };
};
const frames = (link: number, ...all: readonly (readonly number[])[]): Uint8Array =>
  pcap(
    all.map((frame, i) => ({ timeUs: T0 + i, frame })),
    { link },
  );

const INSIDE = ['1 192.0.2.60 203.0.113.10 53000 443 30', '2 2001:db8::1 2001:db8::2 53000 443 30'];
const ALL: readonly Encapsulation[] = [...LINKS, ...TUNNELS];

test.each(ALL.map((one) => [one.name, one] as const))(
  'a datagram is found in %s',
  (_, { link, wrap }) => {
    const { packets, counts } = read(frames(link, ...DATAGRAMS.map(wrap)));
    expect(packets).toEqual(INSIDE);
    expect(counts).toMatchObject({ packets: 2, notIp: 0, malformed: 0, closedTunnels: 0 });
  },
);

test.skipIf(!hasTshark)('tshark finds the same datagrams in all of them (needs tshark)', () => {
  const known = ALL.filter(({ isUnknownToTshark }) => !isUnknownToTshark);
  const links = [...new Set(known.map(({ link }) => link))];
  const bytes = Uint8Array.from([
    ...sectionHeader(),
    ...links.flatMap((link) => interfaceBlock(link)),
    ...known.flatMap(({ link, wrap }, i) =>
      enhancedPacket(links.indexOf(link), BigInt(T0 + i), wrap(DATAGRAMS[0]!)),
    ),
  ]);
  const made = temporaryFolder('cybermesh-layers-');
  const file = path.join(made.path, 'layers.pcapng');
  writeFileSync(file, bytes);
  const fields = [
    'frame.number',
    'ip.src',
    'ip.dst',
    'tcp.srcport',
    'tcp.dstport',
    'tcp.len',
  ] as const;
  const theirs = fieldsOf(file, fields, 'last').map((row) =>
    fields.map((field) => row[field]).join(' '),
  );
  made.remove();
  expect(read(bytes).packets).toEqual(theirs);
});

test('the later fragments of a tunnel are no traffic of their own', () => {
  const inner = ethernet(ip4(...FOUR, 6, tcp({ from: 1, to: 2, flags: 'PA', payload: 1_400 })));
  const whole = [...udp(50_000, 4789, inner.length + 8).slice(0, 8), ...VXLAN, ...inner];
  const first = ip4('10.0.1.5', '10.0.9.9', 17, whole.slice(0, 1_000), { more: true });
  const last = ip4('10.0.1.5', '10.0.9.9', 17, whole.slice(1_000), { offset: 125 });
  const stray = ip4('10.0.1.6', '10.0.9.9', 17, whole.slice(1_000), { offset: 125 });
  const { packets } = read(frames(1, ...[first, last, stray].map((one) => ethernet(one))));
  expect(packets).toEqual([
    '1 192.0.2.60 203.0.113.10 1 2 1400',
    expect.stringMatching(/^3 10\.0\.1\.6 10\.0\.9\.9 0 0/),
  ]);
});

test('a tunnel that anybody on the Internet may have written stays closed, unless its sender is named', () => {
  const payload = [...VXLAN, ...ethernet(DATAGRAMS[0]!)];
  const upper = [...udp(50_000, 4789, payload.length).slice(0, 8), ...payload];
  const capture = frames(1, ethernet(ip4('8.8.4.4', '10.0.9.9', 17, upper)));
  const closed = read(capture);
  expect(closed.packets).toEqual([`1 8.8.4.4 10.0.9.9 50000 4789 ${payload.length}`]);
  expect(closed.counts.closedTunnels).toBe(1);
  for (const named of ['8.8.4.4', '8.8.0.0/16']) {
    expect(read(capture, [named]).packets).toEqual([INSIDE[0]]);
  }
});

test('ordinary datagrams to the port of a tunnel are what they are', () => {
  const { packets } = read(frames(1, ethernet(ip4(...FOUR, 17, udp(5_000, 4789, 40)))));
  expect(packets).toEqual(['1 192.0.2.60 203.0.113.10 5000 4789 40']);
});

test.each([2152, 4789, 6081, 8472, 37_008])(
  'what scanners and floods send to port %i of a tunnel is counted, as it has nothing inside',
  (port) => {
    const sizes = [0, 1, 7, 40, 1_400];
    const empty = sizes.map((bytes) => {
      const header = udp(5_000, port, bytes).slice(0, 8);
      return ethernet(ip4(...FOUR, 17, [...header, ...Array(bytes).fill(0)]));
    });
    const { packets } = read(frames(1, ...empty));
    expect(packets).toEqual(
      sizes.map((bytes, i) => `${i + 1} 192.0.2.60 203.0.113.10 5000 ${port} ${bytes}`),
    );
  },
);

test('frames that cannot be read are counted by their reason', () => {
  const arp = [...Array(12).fill(1), 8, 6, ...Array(46).fill(0)];
  expect(read(frames(1, arp)).counts).toMatchObject({ notIp: 1, unknown: 0, encrypted: 0 });
  expect(read(frames(147, arp)).counts).toMatchObject({ notIp: 1, unknown: 1, unknownLink: 147 });
  const protectedFrame = [0x08, 0x41, ...Array(60).fill(0)];
  expect(read(frames(105, protectedFrame)).counts).toMatchObject({ notIp: 1, encrypted: 1 });
});

test('no damage to any of them makes the reader throw, and every packet is accounted for', () => {
  const damage = fc.record({
    changes: fc.array(fc.tuple(fc.nat(90), fc.nat(255)), { maxLength: 8 }),
    cut: fc.nat(140),
  });
  const many = fc.tuple(fc.nat(ALL.length - 1), fc.array(damage, { minLength: 1, maxLength: 20 }));
  fc.assert(
    fc.property(many, ([of, damages]) => {
      const { link, wrap } = ALL[of]!;
      const damaged = damages.map(({ changes, cut }, i) => {
        const frame = [...wrap(DATAGRAMS[i % 2]!)];
        for (const [at, value] of changes) frame[at] = value;
        return frame.slice(0, cut);
      });
      const { packets, counts } = read(frames(link, ...damaged));
      expect(packets.length + counts.malformed + counts.notIp).toBe(damages.length);
    }),
    { seed: SEED, numRuns: 300 },
  );
});

test('headers that name each other as what follows are not opened without end', () => {
  // Read as PPI (192), this header announces PKTAP. Read as PKTAP (258), it announces PPI. Its length is 0 either way.
  const frame = [0, 0, 0, 0, 2, 1, 0, 0, 192, 0, 0, 0];
  for (const link of [192, 258]) expect(read(frames(link, frame)).counts.notIp).toBe(1);
});

test('a frame of nothing but tags is read in bounds', () => {
  for (const tag of [
    [0x81, 0, 0, 1],
    [0x88, 0x47, 0, 0],
    [0xaa, 0xaa, 3, 0, 0, 0, 0, 1],
  ]) {
    const frame = [...Array(12).fill(1), ...Array.from({ length: 15_000 }, () => tag).flat()];
    expect(read(frames(1, frame)).packets).toEqual([]);
  }
});

test.each(ALL.map((one) => [one.name, one] as const))(
  'a snap length that cuts the payload loses no datagram in %s',
  (_, { link, wrap }) => {
    const cut = DATAGRAMS.map(wrap).map((frame, i) => ({
      timeUs: T0 + i,
      frame,
      snap: frame.length - 20,
    }));
    expect(read(pcap(cut, { link })).packets).toEqual(INSIDE);
  },
);

test('the acknowledgements of a wireless network are short, and not malformed', () => {
  const acknowledgement = [0xd4, 0, 0, 0, 2, 2, 2, 2, 2, 2];
  expect(read(frames(105, acknowledgement)).counts).toMatchObject({ notIp: 1, malformed: 0 });
});

const LABEL = [...Array.from({ length: 12 }, () => 2), 0x88, 0x47, 0, 1, 1, 64];

test.each([0x00, 0x0c, 0x3c, 0x45, 0x48, 0x60])(
  'a pseudowire without a control word is read if the hardware address behind the label begins with %i',
  (first) => {
    const wrap = (datagram: number[]) => [...LABEL, first, ...ethernet(datagram).slice(1)];
    expect(read(frames(1, ...DATAGRAMS.map(wrap))).packets).toEqual(INSIDE);
  },
);

test('a datagram behind a label is no pseudowire, although its source begins like an EtherType', () => {
  const { packets } = read(frames(1, [...LABEL, ...ip4('8.0.69.0', FOUR[1], 6, segment)]));
  expect(packets).toEqual(['1 8.0.69.0 203.0.113.10 53000 443 30']);
});

test.each([
  ['IPv4', ip4('8.0.69.0', FOUR[1], 6, segment), 2, '8.0.69.0 203.0.113.10'],
  [
    'IPv6',
    ip6('2001:db8:800:4500:0:0:0:1', SIX[1], 6, segment),
    4,
    '2001:db8:800:4500::1 2001:db8::2',
  ],
])('nor is it one if its %s header does not give the length of the frame', (_, whole, at, ends) => {
  const offloaded = whole.with(at, 0).with(at + 1, 0);
  const sliced = whole.slice(0, -10);
  for (const datagram of [offloaded, sliced]) {
    expect(read(frames(1, [...LABEL, ...datagram])).packets).toEqual([`1 ${ends} 53000 443 30`]);
  }
});

test('ARP behind a control word is not IP, although its sender has an EtherType in its address', () => {
  const arp = [...[2, 2, 2, 2, 2, 2], ...[2, 2, 8, 0, 0x45, 0], 8, 6, ...new Array(46).fill(0)];
  const { counts } = read(frames(1, [...LABEL, 0, 0, 0, 0, ...arp]));
  expect(counts).toMatchObject({ notIp: 1, malformed: 0 });
});
