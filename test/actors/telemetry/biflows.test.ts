/** Records with both directions (RFC 5103) need not name the initiator first: softflowd names the lower address first. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import {
  data,
  type Field,
  optionsIpfix,
  packetIpfix,
  set,
  template,
  type Value,
} from '#test/kit/traffic/exporter-packets.ts';
import { ends, reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';

const REVERSE = 29_305;
const [LOW, HIGH] = ['10.0.0.2', '203.0.113.9'];
const [ICMP, TCP, UDP] = [1, 6, 17];
const { syn, ack, psh, rst } = TCP_FLAG;
const TALK = syn | ack | psh;

const ENDS: readonly Field[] = [
  [8, 4],
  [12, 4],
  [7, 2],
  [11, 2],
  [4, 1],
];

const flowsBy = (fields: readonly Field[], rows: readonly (readonly Value[])[]) => {
  const { read, flows } = reader();
  const sets = [set(2, template(256, fields)), data(256, fields, ...rows)];
  read(packetIpfix({ seconds: SECONDS }, ...sets));
  return flows;
};

const forward = (id: number): Field => [id, 2];
const reverse = (id: number): Field => [id, 2, REVERSE];

/** Reads a biflow record in softflowd's layout. In `row`, each direction has its packets, its bytes, and the element `third`. */
const flowsOf = (third: number, row: readonly Value[]) => {
  const [packets, bytes, last] = row.slice(-3) as [Value, Value, Value];
  const fields = [...ENDS, ...[2, 1, third].map(forward), ...[1, 2, 5, third].map(reverse)];
  return flowsBy(fields, [[...row.slice(0, -3), bytes, packets, 0, last]]);
};

test.each([
  ['a refused probe', [LOW, HIGH, 50_000, 53, TCP, 1, 40, rst | ack, 2, 120, syn]],
  ['a connection', [LOW, HIGH, 22, 40_000, TCP, 9, 900, TALK, 2, 120, TALK]],
  ['a question', [LOW, HIGH, 53, 40_000, UDP, 1, 900, 0, 2, 120, 0]],
])('%s from the higher address is not blamed on the lower one', (_, row) => {
  const flows = flowsOf(6, row);
  expect(flows.map(ends)).toEqual([`${HIGH}:${row[3]} > ${LOW}:${row[2]}`]);
  expect(flows).toMatchObject([{ forward: { bytes: 120 }, backward: { bytes: row[6] } }]);
});

test.each([
  ['NFS', [800, 2_049, TCP, 9, 900, TALK, 9, 900, TALK]],
  ['WireGuard', [40_000, 51_820, UDP, 9, 900, 0, 9, 900, 0]],
  ['an ACK scan from port 80', [80, 3_389, TCP, 1, 40, ack, 1, 40, rst]],
])('another exporter is believed, though it has only named lower addresses first: %s', (_, row) => {
  const fields = [...ENDS, ...[2, 1, 6].map(forward), ...[2, 1, 6].map(reverse)];
  const flows = flowsBy(fields, [[LOW, HIGH, ...row]]);
  expect(flows.map(ends)).toEqual([`${LOW}:${row[0]} > ${HIGH}:${row[1]}`]);
});

test.each([
  ['an error', [0, 0, 0, 5, 280, 0x0303], 3, 3],
  ['an answered ping', [1, 84, 0, 1, 84, 0x0800], 8, 0],
])('%s in the reverse direction keeps its ICMP type', (_, ways, icmpType, icmpCode) => {
  const flows = flowsOf(32, [LOW, HIGH, 0, 0, ICMP, ...ways]);
  expect(flows.map(ends)).toEqual([`${HIGH}:0 > ${LOW}:0`]);
  expect(flows).toMatchObject([{ icmpType, icmpCode }]);
});

const BOTH_WAYS = [...ENDS, ...[2, 1, 6].map(forward), ...[2, 1, 6].map(reverse)];
const DIRECTION: Field = [239, 1];
const FROM_SERVER = [LOW, HIGH, 22, 40_000, TCP, 9, 900, TALK, 2, 120, TALK];
const FROM_LOW_PORT = [LOW, HIGH, 800, 2_049, TCP, 9, 900, TALK, 2, 120, TALK];

test.each([
  ['arbitrary', 0, FROM_SERVER, HIGH],
  ['arbitrary', 0, [LOW, HIGH, 40_000, 22, ...FROM_SERVER.slice(4)], LOW],
  ['initiator', 1, FROM_LOW_PORT, LOW],
  ['reverseInitiator', 2, [LOW, HIGH, 2_049, 800, ...FROM_SERVER.slice(4)], HIGH],
  ['reverseInitiator', 2, [LOW, HIGH, 22, 40_000, TCP, 0, 0, 0, 2, 120, syn], HIGH],
  ['perimeter', 3, FROM_SERVER, HIGH],
])(
  'a record whose biflowDirection is %s (%i) names its initiator first',
  (_, value, row, first) => {
    const flows = flowsBy([...BOTH_WAYS, DIRECTION], [[...row, value]]);
    expect(flows.map((flow) => ends(flow).split(':')[0])).toEqual([first]);
    expect(flows).toMatchObject([{ forward: { bytes: first === LOW ? 900 : 120 } }]);
  },
);

test('an options record gives the biflowDirection of all records that have none', () => {
  const { read, flows } = reader();
  const options: readonly Field[] = [[149, 4], DIRECTION];
  const sets = [
    optionsIpfix(257, [[149, 4]], [DIRECTION]),
    set(2, template(256, BOTH_WAYS), template(258, [...BOTH_WAYS, DIRECTION])),
    data(257, options, [0, 3]),
    data(256, BOTH_WAYS, FROM_SERVER),
    data(258, [...BOTH_WAYS, DIRECTION], [...FROM_LOW_PORT, 1]),
  ];
  read(packetIpfix({ seconds: SECONDS }, ...sets));
  expect(flows.map(ends)).toEqual([`${HIGH}:40000 > ${LOW}:22`, `${LOW}:800 > ${HIGH}:2049`]);
});

test('counts that are named for the initiator stay its own, whatever the biflowDirection', () => {
  const fields = [...ENDS, ...[298, 231, 299, 232].map(forward), DIRECTION];
  const flows = flowsBy(fields, [[HIGH, LOW, 40_000, 22, TCP, 2, 40, 9, 540, 2]]);
  expect(flows).toMatchObject([{ forward: { packets: 2 }, backward: { packets: 9 } }]);
});
