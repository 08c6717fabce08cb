/** Connections that are idle after their response, and that TCP keep-alives hold open. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { talk } from '#test/lab/talk.ts';

test.each([
  ['the last byte again, as a keep-alive', () => -1, []],
  ['a new byte, as a slow request', (round: number) => round, ['dos']],
])('forty connections that every 45 seconds send %s', async (_, offsetOf, threats) => {
  const found = await threatsOf((scene) => {
    const ends = { client: scene.outside(), server: scene.inside(9), port: 80 };
    for (let i = 0; i < 40; i += 1) {
      const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 250_000 });
      line.open();
      line.say('client', 300, 'GET /logo.png HTTP/1.1');
      line.say('server', 900, 'HTTP/1.1 200 OK');
      const [answer, last] = [scene.packets.at(-2)!, scene.packets.at(-1)!];
      const ack = { ...answer, flags: TCP_FLAG.ack, payload: 0, sequence: last.acknowledgement! };
      for (let round = 0; round < 6; round += 1) {
        const timeUs = last.timeUs + (round + 1) * 45e6;
        const sequence = last.sequence! + offsetOf(round);
        scene.packets.push(
          { ...last, timeUs, sequence, payload: 1 },
          { ...ack, timeUs: timeUs + 200, acknowledgement: sequence + 1 },
        );
      }
    }
  });
  expect(found).toEqual(threats);
});
