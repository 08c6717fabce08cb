/** The host of a game has several servers, of which some may be down. A bot has one port. */
import { expect, test } from 'vitest';
import { address, type Scene } from '#test/lab/scene.ts';
import { ask } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

/** Sends five queries to each of 41 hosts. The first two go unanswered at every other host. */
const threatsOf = async (ports: number): Promise<string[]> => {
  const make = (scene: Scene): void => {
    for (let host = 0; host < 41; host += 1) {
      const ends = { client: address('10.0.0.9'), server: scene.outside() };
      for (let k = 0; k < 5; k += 1) {
        const [port, atUs] = [7_777 + (k % ports), scene.beganUs + host * 1e5 + k * 15_000];
        ask(scene, { ...ends, port, atUs }, 25, host % 2 === 0 && k < 2 ? 0 : 200);
      }
    }
  };
  const scenario = { name: 'swarm', class: 'benign', views: { oneWay: false, v6: false }, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return incidents.map(({ threat }) => threat);
};

test('a host that answers at another port is no dead peer', async () => {
  expect(await threatsOf(5)).toEqual([]);
});

test('peers that come and go at one port still count', async () => {
  expect(await threatsOf(1)).toEqual(['malware_c2']);
});
