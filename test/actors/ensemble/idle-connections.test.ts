/** Connections that have been silent for minutes, and then all go on or end in the same moment. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import type { Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';

type Act = (line: Talk, scene: Scene) => void;

/** A pool of 300 connections, whose ends act every five minutes. */
const pool = (...acts: readonly Act[]) =>
  threatsOf((scene) => {
    const ends = { client: scene.inside(20), server: scene.inside(9), port: 443, tripUs: 40_000 };
    for (let i = 0; i < 300; i += 1) {
      const line = talk(scene, { ...ends, clientPort: 40_000 + i, atUs: scene.beganUs + i * 2e5 });
      line.open();
      line.say('client', 500, '\x16\x03\x01');
      line.say('server', scene.rng.between(2_000, 6_000), '\x16\x03\x03');
      for (const [k, act] of acts.entries()) {
        line.wait(scene.beganUs + (k + 1) * 300e6 + i * 50 - line.nowUs());
        act(line, scene);
      }
    }
  });

test.each<[string, Act]>([
  ['closed by its client', (line) => line.close('client')],
  ['reset by its client', (line) => line.reset('client')],
  ['closed by its server', (line) => line.close('server')],
  ['reset by its server', (line) => line.reset('server')],
])('an idle pool that is %s is no attack', async (_, act) => {
  expect(await pool(act)).toEqual([]);
});

test('a server may push a message to all its idle connections, time after time', async () => {
  const push: Act = (line) => line.say('server', 200, '\x17\x03\x03');
  expect(await pool(push, push, (line) => line.reset('client'))).toEqual([]);
});

test('resets with guessed numbers are a flood, even between the ports of idle connections', async () => {
  const found = await pool((line, { packets, rng }) => {
    line.reset('client');
    packets.push({ ...packets.pop()!, acknowledgement: rng.between(1, 4e9) });
  });
  expect(found).toEqual(['dos']);
});

test.each([
  ['their own numbers', 0, []],
  ['other numbers', 5_000, ['dos']],
])('idle connections get resets without ACK that have %s', async (_, offset, threats) => {
  const found = await pool((line, { packets }) => {
    line.reset('client');
    const reset = packets.pop()!;
    const sequence = reset.sequence! + offset;
    packets.push({ ...reset, flags: TCP_FLAG.rst, sequence, acknowledgement: 0 });
  });
  expect(found).toEqual(threats);
});

test.each(['client', 'server'] as const)(
  'connections that the %s has closed are closed by the other end minutes later',
  async (side) => {
    const found = await threatsOf((scene) => {
      const ends = { client: scene.outside(), server: scene.inside(9), port: 443 };
      for (let i = 0; i < 300; i += 1) {
        const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 2e5 });
        line.open();
        line.say('client', 500, '\x16\x03\x01');
        line.say('server', scene.rng.between(2_000, 6_000), '\x16\x03\x03');
        line.close(side);
        const [last, fin] = [scene.packets.pop()!, scene.packets.pop()!];
        const timeUs = scene.beganUs + 300e6 + i * 50;
        scene.packets.push(
          { ...fin, flags: TCP_FLAG.ack },
          { ...fin, timeUs },
          { ...last, timeUs: timeUs + 20_000, flags: TCP_FLAG.rst, acknowledgement: 0 },
        );
      }
    });
    expect(found).toEqual([]);
  },
);
