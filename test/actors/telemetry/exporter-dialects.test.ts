/** Packets and templates as various vendors' devices send them, including deviations from the RFCs. */
import { expect, test } from 'vitest';
import {
  data,
  type Field,
  frameSample,
  joined,
  number,
  optionsIpfix,
  packet9,
  packetIpfix,
  packetSflow,
  set,
  template,
  type Value,
} from '#test/kit/traffic/exporter-packets.ts';
import { ends, reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';
import { ethernet, ip4, tcp } from '#test/kit/traffic/packets.ts';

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

/** Builds a NetFlow v9 packet with a template and one record. */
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

const six = (last: number): Uint8Array =>
  Uint8Array.from([0x20, 1, 0x0d, 0xb8, ...Array(6).fill(0), 0xff, 0, 0, 0, 0, last]);

test.each([
  ['IPv4', false],
  ['IPv6', true],
])(
  'of a template with both families and %s first, the one that is not zero counts',
  (_, isTurned) => {
    const told = (four: readonly Value[], sixes: readonly Value[]) => {
      const both: readonly Cell[] = [
        [8, 4, four[0]!],
        [12, 4, four[1]!],
        [27, 16, sixes[0]!],
        [28, 16, sixes[1]!],
      ];
      return readOf(
        version9([...(isTurned ? both.toReversed() : both), ...FLOW.slice(2)]),
      ).flows.map(ends);
    };
    expect([
      ...told([0, 0], [six(1), six(2)]),
      ...told(['198.51.100.7', '192.0.2.80'], [0, 0]),
      ...told([0, '255.255.255.255'], [0, 0]),
      ...told([0, 0], [0, six(2)]),
    ]).toEqual([
      '2001:db8::ff00:0:1:50001 > 2001:db8::ff00:0:2:53',
      '198.51.100.7:50001 > 192.0.2.80:53',
      '0.0.0.0:50001 > 255.255.255.255:53',
      ':::50001 > 2001:db8::ff00:0:2:53',
    ]);
  },
);

test('ports and types of ICMP that a record has in several fields are neither erased nor added up', () => {
  const ports: readonly Cell[] = [
    [180, 2, 50_001],
    [181, 2, 53],
    [182, 2, 0],
    [183, 2, 0],
  ];
  expect(readOf(version9([...FLOW, ...ports])).flows.map(ends)).toEqual([
    '198.51.100.7:50001 > 192.0.2.80:53',
  ]);
  const types: readonly (readonly Cell[])[] = [
    [
      [32, 2, 0x0301],
      [139, 2, 0],
    ],
    [
      [32, 2, 0x0301],
      [176, 1, 3],
      [177, 1, 1],
    ],
  ];
  for (const cells of types) {
    const { flows } = readOf(version9([...ADDRESSES, ...COUNTS, [4, 1, 1], ...cells]));
    expect(flows).toMatchObject([{ icmpType: 3, icmpCode: 1 }]);
  }
});

const SAMPLERS: readonly (readonly [string, readonly Cell[]])[] = [
  [
    'interval and space',
    [
      [305, 4, 1],
      [306, 4, 99],
    ],
  ],
  [
    'size and population',
    [
      [309, 4, 2],
      [310, 4, 200],
    ],
  ],
  ['probability', [[311, 8, Uint8Array.from(Buffer.from('3f847ae147ae147b', 'hex'))]]],
];
const SAMPLER: Cell = [302, 4, 7];

const optionOf = (cells: readonly Cell[], domain: number): Uint8Array =>
  packetIpfix(
    { ...HEAD, domain },
    optionsIpfix(300, fieldsOf([SAMPLER]), fieldsOf(cells)),
    dataOf(300, [SAMPLER, ...cells]),
  );

const ipfix = (cells: readonly Cell[], domain = 0): Uint8Array =>
  packetIpfix({ ...HEAD, domain }, set(2, template(256, fieldsOf(cells))), dataOf(256, cells));

test.each(SAMPLERS)(
  'sampling by %s (RFC 5477) is known, in an option or in the record',
  (_, cells) => {
    const { read, flows } = readOf(ipfix([...FLOW, ...cells]));
    read(optionOf(cells, 0));
    read(ipfix([...FLOW, SAMPLER]));
    expect(flows.map(({ sampling }) => sampling)).toEqual([100, 100]);
  },
);

test("a sampler that a domain does not know is one that its exporter has announced in another, and no other exporter's", () => {
  const { read, flows } = readOf(optionOf([[34, 4, 100]], 0));
  read(ipfix([...FLOW, SAMPLER], 256));
  read(ipfix(FLOW, 256));
  read(ipfix([...FLOW, SAMPLER], 256), { address: '192.0.2.2', port: 1 });
  read(optionOf([[34, 4, 50]], 512));
  read(ipfix([...FLOW, SAMPLER], 0));
  expect(flows.map(({ sampling }) => sampling)).toEqual([100, 1, 1, 100]);
});

test('records that waited for their template get the sampling rate that follows it in its packet, and keep their turn', () => {
  const rate: Cell = [34, 4, 100];
  const { read, flows } = readOf(packetIpfix(HEAD, dataOf(256, FLOW)));
  read(
    packetIpfix(
      HEAD,
      set(2, template(256, fieldsOf(FLOW))),
      optionsIpfix(300, fieldsOf([SAMPLER]), fieldsOf([rate])),
      dataOf(300, [SAMPLER, rate]),
      dataOf(256, FLOW.with(-1, [11, 2, 123])),
    ),
  );
  expect(flows.map((flow) => `${flow.destinationPort} ${flow.sampling}`)).toEqual([
    '53 100',
    '123 100',
  ]);
});

test('a set that waits for its template does not hold on to the packet, whose size no limit counts', () => {
  const packet = Buffer.from(packet9(HEAD, dataOf(256, FLOW)));
  const { read, flows } = readOf(packet);
  packet.fill(0);
  read(packet9(HEAD, set(0, template(256, fieldsOf(FLOW)))));
  expect(flows).toHaveLength(1);
});

const SYN = Uint8Array.from(
  ethernet(ip4('198.18.1.12', '10.5.12.254', 6, tcp({ from: 50_001, to: 443, flags: 'S' }))),
);

test('sFlow: an agent may have an address of the type unknown, which has no bytes', () => {
  const { read, flows } = reader();
  const rest = packetSflow(1, frameSample(1, SYN)).subarray(12);
  read(joined(number(5, 4), number(0, 4), rest));
  expect(flows).toHaveLength(1);
});

test('sFlow: a packet whose length is left to segmentation offload is as long as its frame, not as its sample', () => {
  const { read, flows } = reader();
  const frame = joined(SYN, new Uint8Array(9_014 - SYN.length)).fill(0, 16, 18);
  read(packetSflow(1, frameSample(1, frame)));
  expect(flows[0]?.forward.bytes).toBe(9_000);
});

test('the rate of a new sampler is learned after the exporter has announced many others', () => {
  const rate: Cell = [34, 4, 100];
  const { read, flows } = readOf(ipfix(FLOW));
  // Each restart or change of the configuration brings another port and another id.
  for (let id = 1; id <= 100; id++) {
    const [sampler, sender] = [[302, 4, id] as const, { address: '192.0.2.1', port: 40_000 + id }];
    const options = optionsIpfix(300, fieldsOf([sampler]), fieldsOf([rate]));
    read(packetIpfix(HEAD, options, dataOf(300, [sampler, rate])), sender);
    read(ipfix([...FLOW, sampler], 256), sender);
  }
  expect(flows.slice(1).map(({ sampling }) => sampling)).toEqual(Array(100).fill(100));
});

const [ONE, SPACE]: readonly [Cell, Cell] = [
  [305, 4, 1],
  [306, 4, 99],
];
const RATE: Cell = [34, 4, 100];

test.each<[string, readonly Cell[]]>([
  ['an unused random interval', [RATE, [50, 4, 0]]],
  ['an unused interval and space', [RATE, [305, 4, 0], [306, 4, 0]]],
  ['an unused older field', [ONE, SPACE, [34, 4, 0]]],
  ['the same rate in an older field', [ONE, SPACE, RATE]],
])('a sampling rate holds beside %s, in either order', (_, cells) => {
  for (const ordered of [cells, cells.toReversed()]) {
    expect(readOf(ipfix([...FLOW, ...ordered])).flows).toMatchObject([{ sampling: 100 }]);
  }
});

test('an unused samplerId does not erase the selectorId', () => {
  const { read, flows } = readOf(optionOf([RATE], 0));
  read(ipfix([...FLOW, SAMPLER, [48, 1, 0]]));
  expect(flows).toMatchObject([{ sampling: 100 }]);
});

test('a template with too many fields ends the one that it replaces, and spares the next in its set', () => {
  const long = [...ADDRESSES.toReversed(), ...FLOW.slice(2), ...Array<Cell>(256).fill([210, 1, 0])];
  const { read, flows, counters } = readOf(ipfix(FLOW));
  const templates = set(2, template(256, fieldsOf(long)), template(257, fieldsOf(FLOW)));
  read(packetIpfix(HEAD, templates, dataOf(256, long), dataOf(257, FLOW)));
  expect(flows.map(ends)).toEqual(Array(2).fill('198.51.100.7:50001 > 192.0.2.80:53'));
  expect(counters.exporter_packets_malformed).toBe(1);
});

test('a flow may span the wrap of NTP times in February 2036 (RFC 7011, 5.2)', () => {
  const wrapS = Date.parse('2036-02-07T06:28:16Z') / 1e3;
  const ntp = (seconds: number): Uint8Array => joined(number(seconds, 4), number(0, 4));
  const cells: readonly Cell[] = [...FLOW, [154, 8, ntp(2 ** 32 - 1)], [155, 8, ntp(1)]];
  const { read, flows } = reader();
  const sets = [set(2, template(256, fieldsOf(cells))), dataOf(256, cells)];
  read(packetIpfix({ seconds: wrapS + 2 }, ...sets), undefined, wrapS + 2);
  expect(flows).toMatchObject([{ firstUs: (wrapS - 1) * 1e6, lastUs: (wrapS + 1) * 1e6 }]);
});
