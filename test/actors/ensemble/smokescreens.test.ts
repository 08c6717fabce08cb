/** A flood as the cover for another attack on the same server. */
import { expect, test } from 'vitest';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { talk } from '#test/lab/talk.ts';

test.each([
  ['SYNs is reported', false, ['ddos', 'port_scan']],
  ['connections counts as part of it', true, ['ddos']],
])('a search for files during a flood of %s', async (_, isCompleted, threats) => {
  const found = await threatsOf((scene) => {
    const { outside, beganUs, packets } = scene;
    const site = { server: scene.inside(9), port: 80 };
    for (let i = 0; i < 5_000; i += 1) {
      talk(scene, { ...site, client: outside(), atUs: beganUs + i * 1_000 }).open();
      if (!isCompleted) packets.pop();
    }
    const client = outside();
    for (let i = 0; i < 300; i += 1) {
      const line = talk(scene, { ...site, client, atUs: beganUs + 4e6 + i * 80_000 });
      line.open();
      line.say('client', 200, `GET /${scene.rng.between(1e6, 9e9).toString(36)} HTTP/1.1\r\n`);
      line.say('server', 300, 'HTTP/1.1 404 Not Found');
      line.close('client');
    }
  });
  expect(found).toEqual(threats);
});
