/** From packets to an incident of the isolation forest, at the default settings. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { replay } from '#actors/ensemble/replay/replay.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { formatIp } from '#proto/ip.ts';
import { err } from '#proto/result.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { captureOf } from '#test/lab/packet.ts';
import { newScene } from '#test/lab/scene.ts';
import { ask } from '#test/lab/talk.ts';
import { openChain } from '../../../bench/detection/chain.ts';

test('after a day, a newcomer that calls everybody is an anomaly whose evidence replays to the same bytes', async () => {
  const scene = newScene(2, { oneWay: false, v6: false });
  const { inside, beganUs, rng } = scene;
  const call = (from: number, to: number, atS: number): void =>
    ask(
      scene,
      { client: inside(from), server: inside(to), port: 7_000, atUs: beganUs + atS * 1e6 },
      90,
      200,
    );
  for (let hour = 0; hour < 26; hour += 1) {
    for (let host = 20; host < 32; host += 1) {
      for (let n = rng.between(8, 10); n > 0; n -= 1) call(host, 5, hour * 3_600 + host);
    }
  }
  for (let s = 0; s < 12 * 60; s += 1) call(39, 40 + (s % 200), 26 * 3_600 + s);

  const rules = readFileSync(`${ROOT}/config/rules.yaml`, 'utf8');
  const chain = await openChain({ rules, ml: false });
  const batches = captureReader(0, 100).push(captureOf(scene.packets));
  for (const [i, { count, bytes }] of batches.entries()) {
    const head = { epoch: 1, seq: i + 1, capture: 'lab', flush: false, end: false };
    await chain.push({ kind: 'packets', ...head, count, packets: bytes }, 0);
  }
  expect(chain.told.length).toBeGreaterThan(0);
  for (const { payload, evidence } of chain.told) {
    expect(payload).toMatchObject({ type: 'anomaly', src_ip: formatIp(inside(39)) });
    expect(payload.engines.map(({ engine }) => engine)).toEqual(['math']);
    const features = payload.engines[0]!.reasons.map(({ feature }) => feature);
    expect(features).toContain('habit.forest.peers');
    const again = replay(payload, JSON.parse(Buffer.from(evidence).toString()), () =>
      err('no rule'),
    );
    expect(again).toMatchObject({ ok: true, value: { same: true } });
  }
});
