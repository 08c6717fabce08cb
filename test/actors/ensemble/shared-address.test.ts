import { expect, test } from 'vitest';
import { guessing } from '#test/lab/logins.ts';
import type { Scenario } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const FTP = 21;

/** Another machine behind the guesser's address, with a different initial TTL, visits a web server. */
const visit = (scene: Scene): void => {
  const client = scene.packets.find(({ toPort }) => toPort === FTP)!.from;
  const before = scene.packets.length;
  const line = talk(scene, { client, server: scene.inside(7), port: 443, atUs: scene.beganUs });
  line.open();
  line.say('client', 500);
  line.say('server', 9_000);
  line.close('client');
  const own = scene.packets.splice(before);
  scene.packets.push(...own.map((packet) => ({ ...packet, ttl: 120 })));
};

const guesser = (isAlone: boolean): Scenario => ({
  ...{ name: 'shared', class: 'brute_force', views: { oneWay: false, v6: false } },
  make: (scene) => {
    guessing('ftp', true)(scene);
    if (!isAlone) visit(scene);
  },
});

const actions = async (isAlone: boolean): Promise<string[]> => {
  const { incidents } = await judgeVariant(guesser(isAlone), 'development', 1, false);
  return incidents.map(({ threat, action }) => `${threat} ${action}`);
};

test('who guesses passwords is dropped, but not together with others behind the same address', async () => {
  expect(await actions(true)).toEqual(['brute_force drop']);
  expect(await actions(false)).toEqual(['brute_force rate_limit']);
});

const FLOOD_US = 400e6;

/** A server that has had a visitor now and then is asked for its home page 150 times a second, all from one address, and slows down. */
const homePages = (ttls: readonly number[]) => (scene: Scene) => {
  const [office, server] = [scene.outside(), scene.inside(7)];
  const askHome = (client: typeof office, atUs: number): void => {
    const line = talk(scene, { client, server, port: 80, atUs, tripUs: 2_000 });
    line.open();
    line.say('client', scene.rng.between(120, 500), 'GET / HTTP/1.1\r\n');
    if (client === office) line.wait(300_000);
    line.say('server', 900, 'HTTP/1.1 200 OK');
    line.close('server');
  };
  const regular = scene.outside();
  for (let us = 0; us < FLOOD_US; us += 200_000) askHome(regular, scene.beganUs + us);
  for (let i = 0; i < 1_500; i += 1) {
    const before = scene.packets.length;
    askHome(office, scene.beganUs + FLOOD_US + (i * 1e6) / 150);
    const ttl = ttls[i % ttls.length]!;
    scene.packets.push(...scene.packets.splice(before).map((packet) => ({ ...packet, ttl })));
  }
};

test('an office is not dropped for a flood that shows only at its target', async () => {
  const actionsOf = async (...ttls: readonly number[]) => {
    const scenario = { ...guesser(true), class: 'dos', make: homePages(ttls) };
    const { incidents } = await judgeVariant(scenario, 'development', 1, false);
    return incidents.map(({ threat, action }) => `${threat} ${action}`);
  };
  expect(await actionsOf(60)).toEqual(['dos drop']);
  expect(await actionsOf(60, 120)).toEqual(['dos rate_limit']);
});
