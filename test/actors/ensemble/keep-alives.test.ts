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

test('idle SSH sessions of one external host with twenty servers are no banner sweep', async () => {
  const found = await threatsOf((scene) => {
    const client = scene.outside();
    for (let i = 0; i < 20; i += 1) {
      const atUs = scene.beganUs + i * 3e6;
      const line = talk(scene, { client, server: scene.inside(9 + i), port: 22, atUs });
      line.open();
      for (const end of ['server', 'client'] as const) line.say(end, 40, 'SSH-2.0-OpenSSH_9.6');
      line.say('client', 5_000);
      line.say('server', 30_000);
      for (let round = 0; round < 7; round += 1) {
        line.wait(60e6);
        line.say('client', 52);
        line.say('server', 36);
      }
    }
  });
  expect(found).toEqual([]);
});

test.each([
  ['over TLS', '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03', []],
  ['in plain text', 'SELECT * FROM t', ['data_exfil']],
])(
  'an external client reads a database %s, five minutes after it connected',
  async (_, first, threats) => {
    const found = await threatsOf((scene) => {
      const ends = { client: scene.outside(), server: scene.inside(9), port: 27_017 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs + 1_234 });
      line.open();
      line.say('client', 517, first);
      for (const bytes of [3_000, 90, 90, 90, 90, 1.2e6]) {
        line.say('server', bytes);
        line.wait(60e6);
        line.say('client', 90);
      }
    });
    expect(found).toEqual(threats);
  },
);
