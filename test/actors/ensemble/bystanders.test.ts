/** A legitimate client that keeps using a flooded host is not taken for the source, whatever the kind of flood. */
import { expect, test } from 'vitest';
import { formatIp } from '#proto/ip.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const [REQUEST_BYTES, UPLOAD_BYTES] = [400, 300_000];

test.each([
  ['fragment-flood', 21, REQUEST_BYTES],
  ['fragment-flood', 22, UPLOAD_BYTES],
  ['icmp-flood', 24, REQUEST_BYTES],
  ['flag-flood', 26, UPLOAD_BYTES],
  ['protocol-flood', 21, REQUEST_BYTES],
  ['syn-flood', 21, UPLOAD_BYTES],
  ['udp-flood', 21, UPLOAD_BYTES],
])('%s, variant %i, beside a client that sends %i bytes a second', async (name, variant, bytes) => {
  const flood = scenarioNamed(name);
  let honest = '';
  const make = (scene: Scene): void => {
    const first = scene.packets.length;
    flood.make(scene);
    const { to: server, timeUs } = scene.packets[first]!;
    const client = scene.outside();
    honest = formatIp(client);
    for (let second = -2; second < 6; second += 1) {
      const atUs = timeUs + second * 1e6;
      const line = talk(scene, { client, server, port: 443, atUs, tripUs: 4_000 });
      line.open();
      line.say('client', bytes, '\x16\x03\x01');
      line.say('server', 3_000, '\x16\x03\x03');
      line.close('client');
    }
  };
  const { incidents } = await judgeVariant({ ...flood, make }, 'development', variant, false);
  expect(incidents.map(({ threat }) => threat).join()).toMatch(/dos/);
  expect(incidents.map(({ source }) => source)).not.toContain(honest);
  // The client's handshakes must not count as proof that the flood's source address is real.
  expect(incidents.map(({ action }) => action)).not.toContain('drop');
});
