/** Floods that are spread over a network, and what looks like them. Traffic and labels are generated. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { endWords } from '#actors/ensemble/explain/ends.ts';
import { packetsOf } from '#actors/ensemble/explain/packets.ts';
import { replay } from '#actors/ensemble/replay/replay.ts';
import { judgeAgain } from '#actors/rules/judge-again-task.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { selectedByBpf } from '#test/kit/traffic/bpf.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { hasTshark } from '#test/kit/traffic/tshark.ts';
import { captureOf, ICMP, type LabPacket, TCP, UDP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';
import { evidenceIn } from './lab-packets.ts';

type Packet = (
  scene: Scene,
  round: number,
) => Omit<LabPacket, 'timeUs' | 'to'> & Partial<LabPacket>;

const HOSTS = 100;
const ROUNDS = 150;
const STRANGER = address('93.1.2.3');

/** The reports about networks, after each of 100 hosts in each of `prefixes` has got 40 packets a second. */
const reportsOf = async (packet: Packet, prefixes = ['81.20.3.']) => {
  const hosts = prefixes.flatMap((prefix) =>
    Array.from({ length: HOSTS }, (_, k) => address(`${prefix}${k + 1}`)),
  );
  const make = (scene: Scene): void => {
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const [k, to] of hosts.entries()) {
        scene.packets.push({
          timeUs: scene.beganUs + round * 25_000 + k,
          to,
          ...packet(scene, round),
        });
      }
    }
  };
  const { told } = await judgeVariant(
    { ...scenarioNamed('coffee-break'), make },
    'development',
    1,
    false,
  );
  return told.filter(({ payload }) => payload.src_ip === '' && payload.dst_ip === '');
};

const forged: Packet = ({ outside }) => ({
  from: outside(),
  fromPort: 4_000,
  toPort: 80,
  protocol: UDP,
  payload: 900,
});

test('a flood of two networks is one report, which names a network and can be replayed', async () => {
  const reports = await reportsOf(forged, ['81.20.3.', '81.20.4.']);
  expect(reports.map(({ payload }) => [payload.type, payload.protocol])).toEqual([['ddos', 'udp']]);
  const [{ payload }, evidence] = [reports[0]!, evidenceIn(reports[0]!)];
  expect(endWords(payload, evidence).to).toBe('81.20.3.0/24');
  const again = replay(payload, evidence, (...asked) =>
    judgeAgain(`${ROOT}/config/rules.yaml`, ...asked),
  );
  expect(again).toMatchObject({ value: { same: true, judged: ['rules'] } });
});

test.skipIf(!hasTshark)('its filter selects the flooded IPv6 network (needs tshark)', async () => {
  const sent = { from: address('2001:db8:9::1'), fromPort: 4_000, toPort: 80, protocol: UDP };
  const [report] = await reportsOf(
    (_, round) => ({ ...sent, fromPort: 4_000 + round }),
    ['2001:db8:1::'],
  );
  const folder = temporaryFolder('cybermesh-carpet-');
  onTestFinished(() => folder.remove());
  const file = path.join(folder.path, 'two.pcap');
  const targets = ['2001:db8:1:1::7', '2001:db8:1::7'];
  writeFileSync(file, captureOf(targets.map((to, k) => ({ ...sent, timeUs: k, to: address(to) }))));
  expect(selectedByBpf(file, packetsOf(report!.payload, evidenceIn(report!)).bpf!)).toEqual([2]);
});

const ping = { protocol: ICMP, icmpType: 8, payload: 56 };

test.each<[string, Packet]>([
  [
    'an announcement to all phones',
    () => ({ from: STRANGER, fromPort: 20_000, toPort: 20_002, protocol: UDP, payload: 172 }),
  ],
  [
    'a cluster whose members ping each other',
    (_, round) => ({ ...ping, from: address(`81.20.3.${150 + (round % 40)}`) }),
  ],
  [
    'a port scan of all hosts',
    (_, round) => ({
      from: STRANGER,
      fromPort: 40_000,
      toPort: 1 + round,
      protocol: TCP,
      flags: TCP_FLAG.syn,
    }),
  ],
  [
    'a flood of one host while a monitor pings all',
    (scene, round) =>
      round % 5 === 0
        ? { ...ping, from: STRANGER }
        : { ...forged(scene, round), to: address('81.20.3.1') },
  ],
])('%s is no flood of the network', async (_, packet) => {
  expect(await reportsOf(packet)).toEqual([]);
});

const stream = { from: STRANGER, fromPort: 20_000, toPort: 20_002, protocol: UDP, payload: 172 };

test.each([
  ['to a well-known port', { toPort: 22 }],
  ['without a payload', { payload: 0 }],
])('datagrams %s are no announcement', async (_, changes) => {
  expect(await reportsOf(() => ({ ...stream, ...changes }))).toHaveLength(1);
});

test.each([
  ['UDP between fixed ports', 20],
  ['amplification, in one direction', 43],
])("a router's flows show a network flooded with %s", async (_, variant) => {
  const scenario = { ...scenarioNamed('carpet-bombing'), toldBy: 'router' } as const;
  const { incidents } = await judgeVariant(scenario, 'development', variant, false);
  expect(incidents).toContainEqual(expect.objectContaining({ threat: 'ddos', target: '' }));
});

test.each([
  ['an announcement to 100 phones', 100, 1, 50],
  ['five audio streams to each of 20 recorders', 20, 5, 25],
  ['a slow feed to 200 displays', 200, 1, 10],
  ['40 slow feeds to one server', 1, 40, 3],
])("%s: a router's flows show no flood", async (_, hosts, streams, perSecond) => {
  const make = ({ packets, beganUs }: Scene): void => {
    for (let k = 0; k < hosts * streams; k += 1) {
      const ends = {
        ...stream,
        to: address(`81.20.3.${1 + (k % hosts)}`),
        fromPort: 20_000 + 2 * k,
      };
      for (let i = 0; i < 12 * perSecond; i += 1)
        packets.push({ ...ends, timeUs: beganUs + (i * 1e6) / perSecond + k });
    }
  };
  expect((await threatsOf(make, 'router')).filter((one) => one.endsWith('dos'))).toEqual([]);
});
