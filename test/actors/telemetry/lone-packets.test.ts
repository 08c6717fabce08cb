/** In one direction, the packets of a scan or a flood resemble those of idle connections that are older than the sensor. */
import { expect, test } from 'vitest';
import { rowsOf } from '#actors/telemetry/exporters/rows.ts';
import { bytesOf, TCP_FLAG } from '#proto/flow-batch.ts';
import { address } from '#test/lab/scene.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';

const { syn, ack, psh, fin, rst } = TCP_FLAG;

/** `bytes` is the size of each IP packet. */
const ACK = {
  ...{ from: '203.0.113.9', to: '10.0.0.5', sourcePort: 50_051, destinationPort: 443 },
  ...{
    protocol: 6,
    flags: Number(ack),
    packets: 1,
    bytes: 40,
    sampling: 1,
    atS: 0,
    seesBoth: false,
  },
};
type Flow = typeof ACK;
type Shape = (k: number) => Partial<Flow>;

const stranger = (k: number): string => `45.${k % 250}.${Math.floor(k / 250)}.7`;
const anyPort = (k: number): number => 1_024 + ((k * 24_631) % 64_512);
const windowsPort = (k: number): number => 49_152 + (anyPort(k) % 16_384);

/** One sender's flows, 50 a second. */
const series = (shape: Shape): Flow[] =>
  Array.from({ length: 200 }, (_, k) => ({ ...ACK, atS: 20 + k / 50, ...shape(k) }));

/** The flows of many senders, 500 a second. */
const crowd = (shape: Shape = () => ({}), length = 2_500): Flow[] =>
  Array.from({ length }, (_, k) => ({
    ...{ ...ACK, from: stranger(k), sourcePort: anyPort(k), atS: 20 + k / 500 },
    ...shape(k),
  }));

const found = async (flows: readonly Flow[]): Promise<string[]> => {
  const records = [{ ...ACK, from: '10.0.1.1' }, ...flows]
    .toSorted((a, b) => a.atS - b.atS)
    .map(({ from, to, flags, packets, bytes, atS, seesBoth, ...rest }) => {
      const lastUs = 1_767_600_000e6 + Math.round(atS * 1e6);
      return {
        ...{ ...rest, addresses: Buffer.concat([address(from), address(to)]) },
        ...{ icmpType: 0, icmpCode: 0, firstUs: lastUs, lastUs, isTimeUnknown: false },
        forward: { packets, bytes: packets * bytes, flags },
        ...(seesBoth && { backward: { packets: 0, bytes: 0, flags: 0 } }),
      };
    });
  const { count, vectors, columns } = rowsOf(records, 1);
  const batch = { shape: 'rows', count, vectors: bytesOf(vectors), columns } as const;
  const { incidents } = await judge([{ batch, fileEnd: true }], { ml: false });
  return [...new Set(incidents.map(({ threat }) => threat))];
};

const ESP = { protocol: 50, sourcePort: 0, destinationPort: 0, flags: 0, bytes: 200 };
const NAT_KEEPALIVE = { protocol: 17, destinationPort: 4_500, flags: 0, bytes: 29 };
const RESET = { flags: rst, destinationPort: 40_000, seesBoth: true };
const OPENED = { flags: syn | ack | psh, packets: 9, bytes: 300 };
const DATA = { flags: ack | psh, bytes: 300 };
const eachHost: Shape = (k) => ({ to: `10.0.0.${1 + k}` });
const synAck: Shape = (k) => ({ flags: syn | ack, sourcePort: 443, destinationPort: anyPort(k) });

test.each([
  ['an ACK scan', series((k) => ({ destinationPort: 2_000 + k }))],
  ['a Maimon sweep', series((k) => ({ ...eachHost(k), flags: fin | ack }))],
  ['a protocol scan', series((k) => ({ ...ESP, protocol: k + 20, bytes: 20 }))],
])('%s is found', async (_, flows) => {
  expect(await found(flows)).toEqual(['port_scan']);
});

test.each([
  ['ACKs', crowd()],
  [
    'ACKs at a busy server',
    [...crowd(), ...crowd((k) => ({ ...OPENED, from: stranger(k + 9_000) }))],
  ],
  [
    'ACKs to a whole network',
    crowd((k) => ({ ...eachHost(k % 100), atS: 20 + k / 3_000 }), 30_000),
  ],
  ['resets from one host', crowd(() => ({ from: ACK.from, flags: rst }))],
  ['reflected SYN-ACKs', crowd(synAck)],
  ['SYN-ACKs at a web port', crowd((k) => ({ ...synAck(k), destinationPort: 80 }))],
  ['ACKs among a few long connections', crowd((k) => (k % 100 === 0 ? DATA : {}))],
  ['empty datagrams', crowd(() => ({ ...NAT_KEEPALIVE, bytes: 28 }))],
  ['resets at one high port', crowd(() => RESET)],
  ['spoofed ESP', crowd(() => ESP)],
  ['an unassigned protocol', [{ ...ACK, ...ESP, protocol: 200, packets: 5_000, atS: 20 }]],
])('a flood of %s is found', async (_, flows) => {
  expect(await found(flows)).toEqual([expect.stringMatching(/^d?dos$/)]);
});

test.each([
  ["a web server's FINs to a NAT", crowd((k) => ({ ...synAck(k), flags: fin | ack }))],
  [
    'FINs from a high port to a NAT',
    series((k) => ({ flags: fin | ack, destinationPort: anyPort(k) })),
  ],
  ["a browser's keep-alives", series((k) => ({ to: stranger(k) }))],
  ["a remote monitor's keep-alives", series((k) => ({ ...eachHost(k), bytes: 52 }))],
  ["a local monitor's keep-alives", series((k) => ({ ...eachHost(k), from: '10.0.1.9' }))],
  ['the ACKs of downloads', crowd(() => ({ packets: 400 }))],
  [
    'the refusals of a scanned host',
    crowd(() => ({ from: ACK.from, flags: rst | ack, destinationPort: 40_000 })),
  ],
  ['resets of idle clients', crowd((k) => ({ ...RESET, destinationPort: 40_000 + k }))],
  ['refusals of unreported attempts', crowd(() => ({ ...RESET, flags: rst | ack }))],
  ['heartbeats', crowd(() => ({ flags: ack | psh, bytes: 90 }))],
  ['the keep-alives of mixed stacks', crowd((k) => ({ bytes: k % 4 === 0 ? 52 : 40 }))],
  ['the ACKs of one broadcast', crowd((k) => ({ atS: 20.5 + k / 2_500 }))],
  ['keep-alives since the start', crowd((k) => ({ atS: 0.9 + k / 500 }))],
  ['keep-alives that were seen before', [...crowd((k) => ({ atS: k / 500 })), ...crowd()]],
  [
    'the resets of known clients',
    [...crowd((k) => ({ ...OPENED, atS: k / 200 })), ...crowd(() => ({ flags: rst }))],
  ],
  ['the health checks of three servers', crowd((k) => ({ ...synAck(k), from: stranger(k % 3) }))],
  ['sampled tunnels', crowd(() => ({ ...ESP, sampling: 100 }))],
  ['busy and idle tunnels', crowd((k) => ({ ...ESP, packets: k % 3 === 0 ? 900 : 1 }))],
  [
    'busy and idle VPN clients',
    crowd((k) => ({ ...NAT_KEEPALIVE, ...(k % 3 === 0 && { packets: 90, bytes: 900 }) })),
  ],
  [
    'idle clients on a new route',
    crowd((k) => (k % 3 === 0 ? {} : { sourcePort: windowsPort(k) })),
  ],
  [
    'late resets to a service on a high port',
    crowd((k) => ({ ...RESET, sourcePort: windowsPort(k) })),
  ],
  [
    "a push service's ACKs to a NAT",
    crowd((k) => ({ sourcePort: 5_228, destinationPort: anyPort(k) })),
  ],
  [
    'SYN-ACKs that a short timeout cuts off',
    crowd((k) => ({ ...synAck(k), destinationPort: windowsPort(k) })),
  ],
  ['undeclared samples of downloads', crowd((k) => (k % 25 === 0 ? DATA : {}))],
  [
    'undeclared samples with a lull in requests',
    crowd((k) => (k < 1_000 && k % 8 === 0 ? DATA : {})),
  ],
  [
    "a NAT's late FINs to a server farm",
    series((k) => ({ ...eachHost(k), ...(k % 10 === 0 ? OPENED : { flags: fin | ack }) })),
  ],
  ['idle VPN clients behind NATs', crowd(() => NAT_KEEPALIVE)],
  [
    'keep-alives after a gap in the export',
    [
      ...series((k) => ({ ...OPENED, to: '10.0.2.5', atS: k / 5 })),
      ...crowd((k) => ({ atS: 90 + k / 500 })),
    ],
  ],
  ["a proxy's idle connections", crowd((k) => ({ from: ACK.from, sourcePort: 49_152 + k }))],
  ['time requests', crowd(() => ({ ...NAT_KEEPALIVE, destinationPort: 123, bytes: 76 }))],
])('%s are no attack', async (_, flows) => {
  expect(await found(flows)).toEqual([]);
});
