/** An operator's own rules, from the packets to the incidents. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { pathOf } from '#actors/rules/io.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { BATCH_MAX } from '#proto/flow-batch.ts';
import { captureOf } from '#test/lab/packet.ts';
import { address, newScene, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { openChain, type Told } from '../../../bench/detection/chain.ts';

const SHIPPED = parse(readFileSync(pathOf('rules.yaml'), 'utf8'));
const RULE = { name: 'own', technique: 'T1048', unit: 'events', limit: 10 };
const [HOST, PEER] = [address('10.0.0.5'), address('93.1.2.3')];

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
