/** A deviation from a baseline must not turn a few ordinary failures into an incident. */
import { expect, test } from 'vitest';
import { lostPeers } from '#test/lab/lookalikes.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Habit, Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const [DESK, OTHER_DESK] = [33, 34];

/** The host talks with one server every second, from 80 seconds before the scene on. That is enough for a baseline. */
const work = (scene: Scene, host: number): void => {
  const ends = { client: scene.inside(host), server: scene.outside(), port: 443 };
  const line = talk(scene, { ...ends, atUs: scene.beganUs - 80e6 });
  line.open();
  for (let i = 0; i < 140; i += 1) {
    line.say('client', 300);
    line.say('server', 900);
    line.wait(1e6);
  }
};

/** The incidents if `DESK` takes up the habit while these hosts work. */
const incidentsOf = async (habit: Habit, working: readonly number[], variant = 1) => {
  const make = (scene: Scene): void => {
    for (const host of working) work(scene, host);
    habit({ ...scene, inside: () => scene.inside(DESK) }, scene.beganUs);
  };
  const office = { ...scenarioNamed('coffee-break'), make };
  const { incidents } = await judgeVariant(office, 'development', variant, false);
  return incidents.map(({ threat, action }) => [threat, action]);
};

test('a new host that calls a dozen peers, most of which are gone, is no scanner', async () => {
  expect(await incidentsOf(lostPeers, [OTHER_DESK, OTHER_DESK + 1], 5)).toEqual([]);
});

test('a host with a baseline of its own does not become a scanner by going on with such calls', async () => {
  expect(await incidentsOf(lostPeers, [DESK], 9)).toEqual([]);
});

/** A different wrong password every `everyS` seconds. */
const wrongPasswords =
  (count: number, everyS: number): Habit =>
  (scene, atUs) => {
    const ends = { client: scene.inside(DESK), server: scene.outside(), port: 80 };
    for (let i = 0; i < count; i += 1) {
      const line = talk(scene, { ...ends, atUs: atUs + i * everyS * 1e6 });
      const request = `GET /admin HTTP/1.1\r\nHost: a\r\nAuthorization: Basic ${btoa(`anna:word${i}`)}\r\n\r\n`;
      line.open();
      line.say('client', request.length, request);
      line.say('server', 600, 'HTTP/1.1 401 Unauthorized');
      line.close('client');
    }
  };

test('a busy host whose user mistypes a password twice is not reported', async () => {
  expect(await incidentsOf(wrongPasswords(2, 1), [DESK])).toEqual([]);
});

test('three wrong passwords in a row are no incident, but who goes on at that pace is dropped', async () => {
  expect(await incidentsOf(wrongPasswords(3, 4), [DESK])).toEqual([]);
  expect(await incidentsOf(wrongPasswords(12, 4), [DESK])).toEqual([['brute_force', 'drop']]);
});
