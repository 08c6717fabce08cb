/** An operator's own rules, from the packets to the incidents. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { packetsOf } from '#actors/ensemble/explain/packets.ts';
import { pathOf } from '#actors/rules/io.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { BATCH_MAX } from '#proto/flow-batch.ts';
import { lookUp, TYPE } from '#test/lab/names.ts';
import { captureOf, ICMP, UDP } from '#test/lab/packet.ts';
import { address, newScene, type Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';
import { openChain, type Told } from '../../../bench/detection/chain.ts';
import { evidenceIn } from './lab-packets.ts';

const SHIPPED = parse(readFileSync(pathOf('rules.yaml'), 'utf8'));
const RULE = { name: 'own', technique: 'T1048', unit: 'events', limit: 10 };
const [HOST, PEER, BYSTANDER] = [address('10.0.0.5'), address('93.1.2.3'), address('94.1.2.3')];

const toldOf = async (rules: object, make: (scene: Scene) => void): Promise<readonly Told[]> => {
  const scene = newScene(1, { oneWay: false, v6: false });
  make(scene);
  const text = JSON.stringify({ ...SHIPPED, windows: [], flows: [], ...rules });
  const chain = await openChain({ rules: text, ml: false });
  const reader = captureReader(0, BATCH_MAX);
  const bytes = captureOf(scene.packets.toSorted((a, b) => a.timeUs - b.timeUs));
  const batches = [...reader.push(bytes), reader.end().batch];
  for (const [k, batch] of batches.entries()) {
    const end = k === batches.length - 1;
    const head = { epoch: 1, seq: k + 1, capture: 'pcap:own.pcap', flush: end, end };
    const records = { count: batch?.count ?? 0, packets: batch?.bytes ?? new Uint8Array(0) };
    await chain.push({ kind: 'packets', ...head, ...records }, 0);
  }
  await chain.close();
  return chain.told;
};

test('a rule on flows that stays below its limit does not hide a beacon', async () => {
  const where = [{ statistic: 'dst_port', atLeast: 4444, atMost: 4444 }];
  const flows = [{ ...RULE, threat: 'malware_c2', windowMs: 60_000, where }];
  const told = await toldOf({ flows }, (scene) => {
    for (let minute = 0; minute < 25; minute += 1) {
      const atUs = scene.beganUs + (minute * 60 + 9 * scene.rng.unit()) * 1e6;
      const line = talk(scene, { client: HOST, server: PEER, port: 4444, atUs });
      line.open();
      line.say('client', 200);
      line.say('server', 100);
      line.close('client');
    }
  });
  expect(told[0]?.payload).toMatchObject({ type: 'malware_c2', dst_ip: '93.1.2.3' });
});

/** Runs `each` for five seconds beside an upload that has about twenty times as many packets. */
const besideUpload = (scene: Scene, isOutbound: boolean, each: (atUs: number) => void): void => {
  const [client, server] = isOutbound ? [HOST, BYSTANDER] : [BYSTANDER, HOST];
  const line = talk(scene, { client, server, port: 443, atUs: scene.beganUs, tripUs: 1_000 });
  line.open();
  for (let turn = 0; turn < 50; turn += 1) {
    line.say('client', 30_000);
    line.wait(100_000);
    each(line.nowUs());
  }
};

const ping = (scene: Scene, timeUs: number): void =>
  void scene.packets.push({ timeUs, from: HOST, to: PEER, protocol: ICMP, icmpType: 8 });
const query = (scene: Scene, atUs: number): void =>
  ask(scene, { client: HOST, server: PEER, port: 123, atUs }, 48, 48);

test.each([
  ['icmpPackets', 'icmp', ping],
  ['udpPackets', 'udp', query],
])('a rule on %s blames no server that the host also uses', async (value, protocol, send) => {
  const windows = [{ ...RULE, threat: 'malware_c2', side: 'source', spanMs: 10_000, value }];
  const make = (scene: Scene) => besideUpload(scene, true, (at) => send(scene, Math.round(at)));
  const told = (await toldOf({ windows }, make)).find((one) => one.payload.src_ip === '10.0.0.5')!;
  expect(told.payload).toMatchObject({ dst_ip: '', protocol, dst_ports: [] });
  expect(packetsOf(told.payload, evidenceIn(told)).bpf).toBe(`host 10.0.0.5 and ${protocol}`);
});

test.each([
  ['udpPackets', 10],
  ['udpBytes', 760],
])('a flood by %s is limited as UDP, and not blamed on a visitor', async (value, limit) => {
  const windows = [{ ...RULE, threat: 'dos', side: 'destination', spanMs: 10_000, value, limit }];
  const told = await toldOf({ windows }, (scene) =>
    besideUpload(scene, false, (atUs) =>
      ask(scene, { client: PEER, server: HOST, port: 123, atUs }, 48, 48),
    ),
  );
  const { payload } = told.find((one) => one.payload.dst_ip === '10.0.0.5')!;
  expect(payload).toMatchObject({ src_ip: '', protocol: 'udp' });
});

const shipped = (...names: string[]) => ({
  windows: SHIPPED.windows.filter(({ name }: { name: string }) => names.includes(name)),
});

test('a flood keeps its source when its strongest reason counts few of its packets', async () => {
  const told = await toldOf(shipped('udp_flood_sustained', 'amplification_sustained'), (scene) => {
    for (let k = 0; k < 4_000; k += 1) {
      const [from, fromPort] = [k % 500 === 0 ? BYSTANDER : PEER, k % 6 === 0 ? 123 : 4_000];
      const ends = { from, fromPort, to: HOST, toPort: 9_000 };
      scene.packets.push({ ...ends, timeUs: scene.beganUs + 500 * k, protocol: UDP, payload: 440 });
    }
  });
  expect(new Set(told.map(({ payload }) => payload.src_ip))).toEqual(new Set(['93.1.2.3']));
});

test('a DNS flood keeps its target when its source also uploads to that server', async () => {
  const told = await toldOf(shipped('dns_flood'), (scene) => {
    const ends = { client: PEER, server: HOST, atUs: scene.beganUs, tripUs: 200 };
    const line = talk(scene, { ...ends, port: 443 });
    line.open();
    for (let k = 0; k < 1_600; k += 1) {
      line.say('client', 7_000);
      const server = k % 100 === 0 ? BYSTANDER : HOST;
      lookUp(scene, { ...ends, server, port: 53, atUs: line.nowUs() }, 'example.net', TYPE.a, 16);
    }
  });
  expect(told[0]?.payload).toMatchObject({ dst_ip: '10.0.0.5', protocol: 'udp' });
});
