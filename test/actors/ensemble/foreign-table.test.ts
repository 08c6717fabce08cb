import { expect, test } from 'vitest';
import type { FlowBatch } from '#actors/features/meter/meter.ts';
import type { Step } from '#actors/telemetry/step.ts';
import { bytesOf, F, TCP_FLAG, vectorAt } from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { foreignTable, stepsOfText, textOf } from '#test/lab/foreign-table.ts';
import { type LabPacket, TCP } from '#test/lab/packet.ts';
import { make, scenarioNamed } from '#test/lab/scenarios.ts';
import { isNamed } from '../../../bench/detection/evaluation/flow-votes.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';

type Rows = Pick<FlowBatch, 'count' | 'vectors' | 'columns'>;

const judgeTable = (tables: readonly Rows[], ml: boolean): ReturnType<typeof judge> => {
  const steps = tables.map(
    ({ count, vectors, columns }, k): Step => ({
      batch: { shape: 'rows', count, vectors: bytesOf(vectors), columns },
      fileEnd: k === tables.length - 1,
    }),
  );
  return judge(steps, { ml }, []);
};

test('of ordinary flows in a table of the original CICFlowMeter, at most one in 200 is accused', async () => {
  const office = scenarioNamed('coffee-break');
  const tables = foreignTable(make(office, 'test', 31).packets);
  const { flows, incidents, abstained } = await judgeTable(tables, true);
  expect(flows.length).toBeGreaterThan(1_000);
  const accused = flows.filter((flow) => flow.accused || isNamed(flow, incidents));
  expect(accused.length / flows.length).toBeLessThan(0.005);
  expect(incidents.filter(({ action }) => action === 'drop')).toEqual([]);
  expect(abstained).toBeGreaterThan(0.99);
});

const threatsIn = async (packets: readonly LabPacket[]): Promise<string[]> => {
  const steps = stepsOfText(textOf(foreignTable(packets), 'ended'));
  const { incidents } = await judge(steps, { ml: false });
  return [...new Set(incidents.map(({ threat }) => threat))];
};

/** Unanswered SYNs that are spread over one minute. The senders take turns. */
const syns = (count: number, senders: number, portOf: (round: number) => number): LabPacket[] =>
  Array.from({ length: count }, (_, k) => ({
    timeUs: 1_735_689_600e6 + Math.floor((k * 60e6) / count),
    ...{ from: Uint8Array.of(198, 51, 100, 1 + (k % senders)), to: Uint8Array.of(192, 0, 2, 9) },
    ...{ fromPort: 20_000 + k, toPort: portOf(Math.floor(k / senders)) },
    ...{ protocol: TCP, flags: TCP_FLAG.syn },
  }));

test('in a table without seconds, a flood is judged by the mean rate of its minute', async () => {
  expect(await threatsIn(syns(5_000, 200, () => 80))).toEqual(['ddos']);
  expect(await threatsIn(syns(660, 200, () => 80))).toEqual([]);
});

test('in a table without seconds, a scan among decoys is no flood', async () => {
  expect(await threatsIn(syns(6_000, 12, (round) => 1 + round))).toEqual(['port_scan']);
});

test('browsers and monitors with silent servers are no scanners, although the rows are unsorted and count no flag twice', async () => {
  const { packets } = make(scenarioNamed('coffee-break'), 'development', 3);
  expect(await threatsIn(packets)).toEqual([]);
});

test('closed ports show a scan although their resets are padded', async () => {
  const { packets } = make(scenarioNamed('horizontal-connect'), 'development', 1);
  expect(await threatsIn(packets)).toEqual(['port_scan']);
});

const { syn, ack, fin } = TCP_FLAG;
type Sent = readonly [by: 'client' | 'server', flags: number, payload?: number];

/** Connections within one minute, in which these segments are sent between the handshake and the client's FIN. */
const sessions = (count: number, clients: number, port: number, ...sent: Sent[]): LabPacket[] => {
  const all: Sent[] = [
    ['client', syn],
    ['server', syn | ack],
    ['client', ack],
    ...sent,
    ['client', fin | ack],
  ];
  return syns(count, clients, () => port).flatMap((first) => {
    const back = { from: first.to, to: first.from, fromPort: port, toPort: first.fromPort! };
    return all.map(([by, flags, payload = 0], k) => ({
      ...{ ...first, ...(by === 'server' && back) },
      ...{ timeUs: first.timeUs + 100 * k, flags, payload },
    }));
  });
};

test('health checks and reports to a silent server are no SYN flood', async () => {
  expect(await threatsIn(sessions(1_200, 12, 8080))).toEqual([]);
  expect(await threatsIn(sessions(5_000, 200, 2003, ['client', ack, 300]))).toEqual([]);
});

test('many empty connections are a flood, and so are padded SYNs with padded answers', async () => {
  expect(await threatsIn(sessions(6_000, 200, 80))).toEqual(['ddos']);
  const halfOpen = sessions(5_000, 200, 80).filter(({ flags = 0 }) => (flags & syn) !== 0);
  expect(await threatsIn(halfOpen.map((packet) => ({ ...packet, payload: 2 })))).toEqual(['ddos']);
});

test('short FTP sessions are password guesses, unless the client only says QUIT', async () => {
  const saying = (bytes: number): LabPacket[] =>
    sessions(100, 1, 21, ['server', ack, 40], ['client', ack, bytes], ['server', ack, 40]);
  expect(await threatsIn(saying(30))).toEqual(['brute_force']);
  expect(await threatsIn(saying(6))).toEqual([]);
});

test('a host that loses contact with its SSH servers is no worm', async () => {
  const { packets } = make(scenarioNamed('lookalikes'), 'development', 10);
  expect(await threatsIn(packets)).toEqual([]);
});

test.each([3, 7])(
  'in a pipe, late rows still show who is whose client (variant %i)',
  async (variant) => {
    const { packets } = make(scenarioNamed('coffee-break'), 'development', variant);
    const steps = stepsOfText(textOf(foreignTable(packets), 'ended'), true);
    expect((await judge(steps, { ml: false })).incidents).toEqual([]);
  },
);

/** The incidents in a table whose times have seconds. */
const verdictsOn = async (packets: readonly LabPacket[]): Promise<string[]> => {
  const steps = stepsOfText(textOf(foreignTable(packets, 1e6), 'ended'));
  const { incidents } = await judge(steps, { ml: false });
  return [...new Set(incidents.map(({ threat, action }) => `${threat} ${action}`))];
};

test('requests in pieces are slow requests, and whole ones to a server that hangs are not', async () => {
  const asking = (...sizes: number[]): LabPacket[] =>
    sessions(
      100,
      1,
      80,
      ...sizes.flatMap((bytes): Sent[] => [
        ['client', ack, bytes],
        ['server', ack],
      ]),
    ).map((one, k, { length }) => ({ ...one, timeUs: one.timeUs + 2e6 * (k % (length / 100)) }));
  expect(await verdictsOn(asking(200, 8, 8))).toEqual(['dos rate_limit']);
  expect(await verdictsOn(asking(200))).toEqual([]);
  expect(await verdictsOn(asking(1_460, 200))).toEqual([]);
  expect(await verdictsOn(asking(250, 60))).toEqual([]);
  // This is a long poll with a body and TCP keep-alives.
  expect(await verdictsOn(asking(250, 60, 0, 0, 0))).toEqual([]);
});

test('a long poll whose request takes three segments is no slow request', async () => {
  const sent = [250, 60, 20].flatMap((bytes): Sent[] => [
    ['client', ack, bytes],
    ['server', ack],
  ]);
  const polls = sessions(100, 1, 80, ...sent).map((one, k) => ({
    ...{ ...one, sequence: k },
    timeUs: one.timeUs + (one.flags === (fin | ack) ? 30e6 : 0),
  }));
  expect(await verdictsOn(polls)).toEqual([]);
});

test('callbacks show in whole seconds, and a stream of connections is none', async () => {
  const { packets } = make(scenarioNamed('callbacks'), 'development', 1);
  expect(await verdictsOn(packets)).toEqual(['malware_c2 rate_limit']);
  const moved = (address: Uint8Array): Uint8Array =>
    Uint8Array.of(...Array(10).fill(0), 255, 255, address[0] === 198 ? 10 : 81, 2, 3, 4);
  const stream = sessions(200, 1, 443, ['client', ack, 300], ['server', ack, 500]);
  const outbound = stream.map((one) => ({ ...one, from: moved(one.from), to: moved(one.to) }));
  expect(await verdictsOn(outbound)).toEqual([]);
});

test('many requests on few connections are a flood, and padded acknowledgements are no requests', async () => {
  const exchanging = (bytes: number): LabPacket[] => {
    const turns = Array.from({ length: 1_000 }, (): Sent[] => [
      ['client', ack, bytes],
      ['server', ack, 100],
    ]);
    return sessions(40, 1, 80, ['client', ack, 200], ...turns.flat());
  };
  expect(await verdictsOn(exchanging(100))).toEqual(['dos rate_limit']);
  expect(await threatsIn(exchanging(100))).toEqual(['dos']);
  expect(await verdictsOn(exchanging(0))).toEqual([]);
});

test('ACKs of strangers are a flood, and the last ACKs of connections are not', async () => {
  const acks = syns(15_000, 200, () => 5432)
    .slice(0, 1_000)
    .map((one) => ({ ...one, flags: ack }));
  expect(await verdictsOn(acks)).toEqual(['ddos rate_limit']);
  // The sensor sees only the clients' side of these connections.
  const closing = acks.flatMap((one) =>
    [...Array(20).fill(ack), fin | ack, ack].map((flags, k) => ({
      ...one,
      flags,
      timeUs: one.timeUs + k,
    })),
  );
  expect(await verdictsOn(closing)).toEqual([]);
});

test('in a pipe, last ACKs that are written long after their connections are no flood', async () => {
  const firsts = syns(15_000, 200, () => 5432).slice(0, 1_000);
  const packets = firsts.flatMap((one) =>
    [ack, fin | ack, ack].map((flags, k) => ({ ...one, flags, timeUs: one.timeUs + k })),
  );
  const later = { ...firsts[0]!, toPort: 25, timeUs: firsts[0]!.timeUs + 600e6 };
  const steps = stepsOfText(textOf(foreignTable([...packets, later], 1e6), 'ended'), true);
  expect((await judge(steps, { ml: false })).incidents).toEqual([]);
});

test.each([
  ['the ends of connections that a sample left out', [ack, TCP_FLAG.rst | ack], 0],
  ['messages in connections that are older than the table', [ack], 60],
])('%s are no flood', async (_, sent, payload) => {
  const firsts = syns(15_000, 200, () => 443).slice(0, 1_000);
  const packets = firsts.flatMap((one) =>
    sent.map((flags, k) => ({ ...one, flags, payload, timeUs: one.timeUs + k })),
  );
  expect(await verdictsOn(packets)).toEqual([]);
});

test.each([1, 7])('the victim of a flag flood is not accused (variant %i)', async (variant) => {
  const { packets, attack } = make(scenarioNamed('flag-flood'), 'development', variant);
  const steps = stepsOfText(textOf(foreignTable(packets, 1e6), 'ended'));
  const { incidents } = await judge(steps, { ml: false });
  const victim = formatIp(attack[0]!.to);
  expect(incidents.map(({ source }) => source)).not.toContain(victim);
  expect(incidents.map(({ target }) => target)).toContain(victim);
});

test('a server whose SYN-ACKs are rows of their own is no scanner', async () => {
  const table = foreignTable(
    syns(300, 1, (round) => 2_000 + round),
    1e6,
  );
  for (const { count, vectors } of table) {
    for (let row = 0; row < count; row += 1) vectorAt(vectors, row)[F.ack_flag_cnt] = 1;
  }
  expect((await judge(stepsOfText(textOf(table, 'ended')), { ml: false })).incidents).toEqual([]);
});
