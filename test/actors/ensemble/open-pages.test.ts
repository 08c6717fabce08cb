/** A browser keeps its connections open for minutes, while a firewall silently blocks some servers of its pages. */
import { expect, test } from 'vitest';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { talk } from '#test/lab/talk.ts';

test.each([
  ['pages', 5_000, []],
  ['only banners', 200, ['port_scan']],
])(
  'a host fails at every second server, and gets %s from the others',
  async (_, bytes, threats) => {
    const found = await threatsOf((scene) => {
      for (let i = 0; i < 50; i += 1) {
        const ends = { client: scene.inside(20), server: scene.outside(), port: 443 };
        const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 400_000 });
        line.open();
        // Only the SYN is left of a blocked connection.
        if (i % 2 === 1) scene.packets.splice(-2);
        else {
          line.say('client', 517, '\x16\x03\x01');
          line.say('server', bytes, '\x16\x03\x03');
        }
      }
    });
    expect(found).toEqual(threats);
  },
);

test.each(['open', 'closed'])('an external page (%s) excuses no local sweep', async (state) => {
  const found = await threatsOf((scene) => {
    const ends = { client: scene.inside(20), port: 443 };
    const line = talk(scene, { ...ends, server: scene.outside(), atUs: scene.beganUs });
    line.open();
    line.say('client', 517, '\x16\x03\x01');
    line.say('server', 4_000, '\x16\x03\x03');
    if (state === 'closed') line.close('client');
    for (let i = 0; i < 60; i += 1) {
      const atUs = scene.beganUs + 2e6 + i * 50_000;
      talk(scene, { ...ends, server: scene.inside(30 + i), atUs }).open();
      scene.packets.splice(-2);
    }
  });
  expect(found).toEqual(['port_scan']);
});
