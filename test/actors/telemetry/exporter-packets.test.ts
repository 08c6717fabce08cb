import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  block,
  data,
  type Field,
  type Flow5,
  frameSample,
  options9,
  optionsIpfix,
  packet5,
  packet9,
  packetIpfix,
  packetSflow,
  set,
  template,
} from '#test/kit/traffic/exporter-packets.ts';
import { ends, reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';
import { ethernet, ip4, tcp } from '#test/kit/traffic/packets.ts';

const SEED = 20_261_220;

/** The fields of the example in RFC 3954: addresses, next hop, packets and bytes. FIELDS adds those that the reader needs. */
const EXAMPLE: readonly Field[] = [
  [8, 4],
  [12, 4],
  [15, 4],
  [2, 4],
  [1, 4],
];
const FIELDS: readonly Field[] = [...EXAMPLE, [7, 2], [11, 2], [4, 1], [6, 1], [22, 4], [21, 4]];
const ROW = ['198.18.1.12', '10.5.12.254', '10.5.12.23', 5_009, 5_344_385] as const;
const FLOW = [...ROW, 50_001, 443, 6, 0x1b, 90_000, 95_000] as const;
const HEAD = { seconds: SECONDS, uptimeMs: 100_000 };

const FLOW5: Flow5 = {
  from: '198.18.1.12',
  to: '10.5.12.254',
  ports: [50_001, 443],
  packets: 12,
  bytes: 3_000,
  uptimes: [90_000, 95_000],
  flags: 0x1b,
};

test('NetFlow v5: addresses, ports, counts, flags and times', () => {
  const { read, flows, counters } = reader();
  read(packet5(HEAD, [FLOW5]));
  expect(flows.map(ends)).toEqual(['198.18.1.12:50001 > 10.5.12.254:443']);
  expect(flows[0]).toMatchObject({
    protocol: 6,
    firstUs: (SECONDS - 10) * 1e6,
    lastUs: (SECONDS - 5) * 1e6,
    sampling: 1,
    forward: { packets: 12, bytes: 3_000, flags: 0x1b },
  });
  expect(counters).toEqual({ exporter_packets: 1 });
});

test('NetFlow v5: of a sample the packets that were looked at are counted, and it is said once', () => {
  const { read, flows, said } = reader();
  read(packet5(HEAD, [FLOW5, FLOW5], 100));
  expect(flows[0]).toMatchObject({ sampling: 100, forward: { packets: 12, bytes: 3_000 } });
  expect(said).toEqual(['an exporter samples one packet of 100: samples show only floods']);
});

test('NetFlow v9: the records of the RFC, read by their template', () => {
  const { read, flows } = reader();
  read(packet9(HEAD, set(0, template(256, FIELDS)), data(256, FIELDS, FLOW, FLOW)));
  expect(flows.map(ends)).toEqual(Array(2).fill('198.18.1.12:50001 > 10.5.12.254:443'));
  expect(flows[0]).toMatchObject({
    firstUs: (SECONDS - 10) * 1e6,
    lastUs: (SECONDS - 5) * 1e6,
    forward: { packets: 5_009, bytes: 5_344_385, flags: 0x1b },
  });
});

test('of a router that is the NAT, both directions are told between the real ends', () => {
  const { read, flows } = reader();
  const fields: readonly Field[] = [...FIELDS, [225, 4], [226, 4], [227, 2], [228, 2]];
  const [inside, outside, server] = ['192.168.88.5', '198.51.100.30', '203.0.113.9'];
  const row = (
    ends: readonly string[],
    ports: readonly number[],
    after: readonly (string | number)[],
  ) => [...ends, '0.0.0.0', 9, 900, ...ports, 6, 0x1b, 90_000, 95_000, ...after];
  const rows = [
    row([inside, server], [50_001, 443], [outside, server, 61_000, 443]),
    row([server, outside], [443, 61_000], [server, inside, 443, 50_001]),
    row([server, outside], [443, 22], ['0.0.0.0', '0.0.0.0', 0, 0]),
  ];
  read(packet9(HEAD, set(0, template(256, fields)), data(256, fields, ...rows)));
  expect(flows.map(ends)).toEqual([
    `${inside}:50001 > ${server}:443`,
    `${server}:443 > ${inside}:50001`,
    `${server}:443 > ${outside}:22`,
  ]);
});

test('an exporter that leaves out the flags of TCP is named, once', () => {
  const { read, said } = reader();
  const tell = (flags: number, sequence: number): void =>
    read(packet5({ ...HEAD, sequence }, Array(30).fill({ ...FLOW5, flags })));
  for (let k = 0; k < 100; k += 1) tell(k % 20 === 0 ? 0x1b : 0, 30 * k);
  expect(said).toEqual([]);
  for (let k = 100; k < 200; k += 1) tell(0, 30 * k);
  expect(said).toEqual([expect.stringContaining('sends no TCP flags')]);
});

test('records that come before their template are read when it comes', () => {
  const { read, flows, counters } = reader();
  read(packet9({ ...HEAD, sequence: 7 }, data(256, FIELDS, FLOW)));
  expect(flows).toEqual([]);
  read(packet9({ ...HEAD, sequence: 8, uptimeMs: 130_000 }, set(0, template(256, FIELDS))));
  // The records' times are based on the header of their own packet, not on that of the template's.
  expect(flows[0]?.firstUs).toBe((SECONDS - 10) * 1e6);
  expect(counters).toEqual({ exporter_packets: 2 });
});

test('records without a template are kept in bounds, and those given up are counted', () => {
  const { read, flows, counters } = reader();
  for (let sequence = 0; sequence < 100; sequence++) {
    read(packet9({ ...HEAD, sequence }, data(256, FIELDS, FLOW)));
  }
  read(packet9({ ...HEAD, sequence: 100 }, set(0, template(256, FIELDS))));
  expect(flows.length + (counters.exporter_sets_unread ?? 0)).toBe(100);
  expect(flows).toHaveLength(64);
});

test('who announces templates and domains without end is remembered in bounds', () => {
  const { read, flows } = reader();
  const announce = (domain: number, id: number): void =>
    read(packet9({ ...HEAD, domain }, set(0, template(id, FIELDS))));
  const isKnown = (domain: number, id: number): boolean => {
    const before = flows.length;
    read(packet9({ ...HEAD, domain }, data(id, FIELDS, FLOW)));
    return flows.length > before;
  };
  for (let id = 256; id < 856; id++) announce(1, id);
  expect([256, 500, 855].map((id) => isKnown(1, id))).toEqual([false, false, true]);
  // The most recently seen domains are kept.
  for (let domain = 2; domain < 600; domain++) announce(domain, 256);
  expect([1, 2, 599].map((domain) => isKnown(domain, 256))).toEqual([false, false, true]);
});

test('each exporter and each of its domains has templates of its own', () => {
  const { read, flows } = reader();
  const [one, other] = [FIELDS, [...FIELDS].reverse()];
  read(packet9({ ...HEAD, domain: 1 }, set(0, template(256, one))));
  read(packet9({ ...HEAD, domain: 2 }, set(0, template(256, other))));
  read(packet9(HEAD, data(256, one, FLOW)), { address: '192.0.2.2', port: 1 });
  expect(flows).toEqual([]);
  read(packet9({ ...HEAD, domain: 1, sequence: 1 }, data(256, one, FLOW)));
  read(packet9({ ...HEAD, domain: 2, sequence: 1 }, data(256, other, [...FLOW].reverse())));
  expect(flows.map(ends)).toEqual(Array(2).fill('198.18.1.12:50001 > 10.5.12.254:443'));
});

test('sampling that an exporter tells by an option holds for its records', () => {
  const { read, flows } = reader();
  const scopes: readonly Field[] = [[1, 4]];
  const options: readonly Field[] = [
    [48, 1],
    [34, 4],
  ];
  const all: readonly Field[] = [...scopes, ...options];
  read(packet9(HEAD, options9(300, scopes, options), data(300, all, [0, 3, 50])));
  const sampled: readonly Field[] = [...FIELDS, [48, 1]];
  read(
    packet9(
      { ...HEAD, sequence: 1 },
      set(0, template(256, sampled), template(257, FIELDS)),
      data(256, sampled, [...FLOW, 3], [...FLOW, 4]),
      data(257, FIELDS, FLOW),
    ),
  );
  // The rate of sampler 4 is unknown. A record without a sampler id gets the rate of the only known sampler.
  expect(flows.map(({ sampling }) => sampling)).toEqual([50, 1, 50]);
});

test('IPFIX: times in milliseconds, IPv6, fields of others and of any length, both directions', () => {
  const { read, flows, counters } = reader();
  const fields: readonly Field[] = [
    [27, 16],
    [28, 16],
    [7, 2],
    [11, 2],
    [4, 1],
    [95, 0xffff],
    [12_345, 4, 9],
    [152, 8],
    [153, 8],
    [2, 8],
    [1, 8],
    [6, 2],
    [2, 8, 29_305],
    [1, 8, 29_305],
    [6, 2, 29_305],
  ];
  const address = (last: number): Uint8Array =>
    Uint8Array.from([0x20, 1, 0x0d, 0xb8, ...Array(11).fill(0), last]);
  const name = new Uint8Array(300).fill(65);
  const [firstMs, lastMs] = [(SECONDS - 3) * 1e3 + 123, (SECONDS - 1) * 1e3];
  const row = [address(1), address(2), 40_000, 53, 17, name, 7, firstMs, lastMs];
  const counts = [3, 300, 0, 2, 900, 0];
  read(packetIpfix(HEAD, set(2, template(400, fields)), data(400, fields, [...row, ...counts])));
  expect(flows.map(ends)).toEqual(['2001:db8::1:40000 > 2001:db8::2:53']);
  expect(flows[0]).toMatchObject({
    firstUs: firstMs * 1e3,
    lastUs: lastMs * 1e3,
    forward: { packets: 3, bytes: 300 },
    backward: { packets: 2, bytes: 900 },
  });
  expect(counters).toEqual({ exporter_packets: 1 });
});

test('IPFIX: sampling intervals with spaces, and templates that are withdrawn', () => {
  const { read, flows } = reader();
  const scopes: readonly Field[] = [[302, 2]];
  const options: readonly Field[] = [
    [305, 4],
    [306, 4],
  ];
  const fields: readonly Field[] = [...FIELDS.slice(0, 9), [152, 8], [153, 8]];
  const row = [...FLOW.slice(0, 9), SECONDS * 1e3, SECONDS * 1e3];
  read(
    packetIpfix(
      HEAD,
      optionsIpfix(300, scopes, options),
      data(300, [...scopes, ...options], [1, 1, 99]),
      set(2, template(256, fields)),
      data(256, fields, row),
    ),
  );
  expect(flows.map(({ sampling }) => sampling)).toEqual([100]);
  read(packetIpfix({ ...HEAD, sequence: 2 }, set(2, template(256, [])), data(256, fields, row)));
  expect(flows).toHaveLength(1);
});

const SYN = Uint8Array.from(
  ethernet(ip4('198.18.1.12', '10.5.12.254', 6, tcp({ from: 50_001, to: 443, flags: 'S' }))),
);

test('sFlow: packets by their first bytes, in both forms of samples, and counters passed over', () => {
  const { read, flows, counters } = reader();
  const counts = block(2, new Uint8Array(20));
  const samples = [frameSample(400, SYN), counts, frameSample(1, SYN, { isExpanded: true })];
  read(packetSflow(1, ...samples));
  expect(flows.map(ends)).toEqual(Array(2).fill('198.18.1.12:50001 > 10.5.12.254:443'));
  expect(flows.map(({ sampling, forward }) => [sampling, forward.packets, forward.flags])).toEqual([
    [400, 1, 2],
    [1, 1, 2],
  ]);
  read(packetSflow(5));
  read(packetSflow(6), undefined, SECONDS + 1);
  expect(counters).toEqual({ exporter_packets: 3, exporter_packets_lost: 3 });
});

test('lost packets and records are counted by their sequence numbers, round their end too', () => {
  const { read, counters } = reader();
  const templates = set(0, template(256, FIELDS));
  for (const sequence of [0xffff_fffe, 0xffff_ffff, 2, 3]) {
    read(packet9({ ...HEAD, sequence }, templates));
  }
  read(packet9({ ...HEAD, sequence: 4 }, templates), undefined, SECONDS + 1);
  expect(counters.exporter_packets_lost).toBe(2);
  // NetFlow v5 sequence numbers count records. After two records at 10, the next packet should have 12, so five are lost.
  read(packet5({ ...HEAD, sequence: 10 }, [FLOW5, FLOW5]));
  read(packet5({ ...HEAD, sequence: 17 }, [FLOW5]));
  read(packet5({ ...HEAD, sequence: 18 }, [FLOW5]), undefined, SECONDS + 1);
  expect(counters.exporter_records_lost).toBe(5);
});

test('numbers that include the records of their own packet are no loss, and a gap in them is', () => {
  const { read, counters, said } = reader();
  const send = (sequence: number, count: number, laterS = 0): void =>
    read(packet5({ ...HEAD, sequence }, Array(count).fill(FLOW5)), undefined, SECONDS + laterS);
  for (const [sequence, count] of [
    [5, 5],
    [8, 3],
    [15, 7],
    [17, 2],
    // The exporter leaves one of this packet's records out of its sequence number.
    [22, 6],
  ] as const)
    send(sequence, count);
  send(23, 1, 1);
  expect([counters.exporter_records_lost, said]).toEqual([undefined, []]);
  send(31, 4, 1);
  send(32, 1, 2);
  expect(counters.exporter_records_lost).toBe(4);
});

test('an exporter that starts anew has lost nothing, and its old templates are forgotten', () => {
  const { read, flows, counters, said } = reader();
  read(packet9({ ...HEAD, sequence: 900 }, set(0, template(256, FIELDS)), data(256, FIELDS, FLOW)));
  read(packet9({ seconds: SECONDS, uptimeMs: 5, sequence: 0 }, data(256, FIELDS, FLOW)));
  expect(flows).toHaveLength(1);
  expect(said).toEqual(['an exporter started anew']);
  expect(counters.exporter_packets_lost).toBeUndefined();
});

test('an exporter whose clock is wrong tells times by ours', () => {
  const { read, flows, said } = reader();
  read(packet5({ seconds: 86_400, uptimeMs: 100_000 }, [FLOW5]));
  expect(flows[0]?.lastUs).toBe((SECONDS - 5) * 1e6);
  expect(said).toHaveLength(1);
});

test('what no flow can be is counted and left out, and the log says why', () => {
  const { read, flows, counters, said } = reader();
  read(
    packet5(HEAD, [
      { ...FLOW5, packets: 0 },
      { ...FLOW5, bytes: 3 },
      { ...FLOW5, uptimes: [95_000, 90_000] },
      { ...FLOW5, uptimes: [95_000, 200_000] },
      FLOW5,
    ]),
  );
  expect(flows).toHaveLength(1);
  expect(counters.exporter_records_malformed).toBe(4);
  const causes = ['impossible', 'impossible', 'before they begin', 'after their export time'];
  expect(said).toEqual(causes.map((cause) => expect.stringContaining(cause)));
});

test('whatever a packet holds, it is read or counted, and the next good one is read', () => {
  const fields: readonly Field[] = [...FIELDS, [95, 0xffff]];
  const good = [
    packet5(HEAD, [FLOW5, FLOW5]),
    packet9(HEAD, set(0, template(256, FIELDS)), data(256, FIELDS, FLOW)),
    packet9(
      HEAD,
      options9(300, [[1, 4]], [[34, 4]]),
      data(
        300,
        [
          [1, 4],
          [34, 4],
        ],
        [0, 9],
      ),
    ),
    packetIpfix(HEAD, set(2, template(256, fields)), data(256, fields, [...FLOW, ROW[0]])),
    packetIpfix(
      HEAD,
      optionsIpfix(300, [[302, 2]], [[305, 4]]),
      data(
        300,
        [
          [302, 2],
          [305, 4],
        ],
        [1, 9],
      ),
    ),
  ];
  good.push(packetSflow(1, frameSample(9, SYN), frameSample(9, SYN, { isExpanded: true })));
  const edit = fc.tuple(fc.nat(200), fc.oneof(fc.constantFrom(0, 1, 2, 3, 4, 255), fc.nat(255)));
  const damaged = fc
    .tuple(fc.constantFrom(...good), fc.array(edit, { maxLength: 6 }), fc.nat(220))
    .map(([packet, edits, length]) => {
      const bytes = packet.slice(0, length < 180 ? packet.length : length);
      for (const [at, value] of edits) if (at < bytes.length) bytes[at] = value;
      return bytes;
    });
  const any = fc.oneof({ weight: 9, arbitrary: damaged }, fc.uint8Array({ maxLength: 80 }));
  fc.assert(
    fc.property(fc.array(any, { minLength: 1, maxLength: 12 }), (packets) => {
      const { read, flows, counters } = reader();
      for (const packet of packets) read(packet);
      for (const { forward, firstUs, lastUs, sourcePort } of flows) {
        expect(forward.packets).toBeGreaterThan(0);
        expect(Number.isSafeInteger(firstUs) && lastUs >= firstUs).toBe(true);
        expect(lastUs).toBeLessThan((SECONDS + 11) * 1e6);
        expect(sourcePort).toBeLessThanOrEqual(0xffff);
      }
      const before = flows.length;
      read(good[1]!, { address: '192.0.2.9', port: 9 });
      expect(flows).toHaveLength(before + 1);
      expect(counters.exporter_packets).toBe(packets.length + 1);
    }),
    { seed: SEED, numRuns: 500 },
  );
});
