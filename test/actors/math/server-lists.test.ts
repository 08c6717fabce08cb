/** A game asks many servers at once. Several of them share a host, so a host that is gone looks like a small vertical scan. */
import { expect, test } from 'vitest';
import { address, type Scene } from '#test/lab/scene.ts';
import { ask } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

/** A quiet client asks `live` hosts at five ports each, and three silent hosts at `ports` ports each. */
const threatsOf = async (live: number, ports: number): Promise<string[]> => {
  const make = (scene: Scene): void => {
    const client = scene.inside(20);
    for (let i = 0; i < 240; i += 1) {
      const atUs = scene.beganUs + i * 400_000;
      ask(scene, { client, server: scene.inside(2), port: 5_683, atUs }, 40, 80);
    }
    for (let host = 0; host < live + 3; host += 1) {
      const [server, isLive] = [scene.outside(), host < live];
      for (let k = 0; k < (isLive ? 5 : ports); k += 1) {
        const port = 27_015 + k + 100 * (isLive ? host % 4 : 4 + host);
        const atUs = scene.beganUs + 110e6 + host * 20_000 + k * 100;
        ask(scene, { client, server, port, atUs }, 25, isLive ? 200 : 0);
      }
    }
  };
  const scenario = { name: 'lists', class: 'benign', views: { oneWay: false, v6: false }, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return [...new Set(incidents.map(({ threat }) => threat))];
};

test('a few silent hosts are no scan if most queries are answered', async () => {
  expect(await threatsOf(10, 10)).toEqual([]);
});

test('the same failures are a scan if few queries are answered', async () => {
  expect(await threatsOf(3, 10)).toEqual(['port_scan']);
});

test('answered queries do not hide a larger scan', async () => {
  expect(await threatsOf(14, 16)).toEqual(['port_scan']);
});

test('the answers of one server do not hide a scan of other hosts', async () => {
  const make = (scene: Scene): void => {
    const query = (atS: number, host: string, port: number, answer: number): void => {
      const ends = { client: address('10.0.0.9'), server: address(`10.0.${host}`), port };
      ask(scene, { ...ends, atUs: scene.beganUs + atS * 1e6 }, 25, answer);
    };
    for (let i = 0; i < 240; i += 1) query(i * 0.4, '0.2', 5_683, 200);
    for (let i = 0; i < 360; i += 1) query(108 + i / 200, '0.2', 53, 200);
    for (let i = 0; i < 240; i += 1)
      query(110 + i / 100, `1.${1 + (i % 20)}`, 100 + Math.floor(i / 20), 0);
  };
  const scenario = { name: 's', class: 'benign', views: { oneWay: false, v6: false }, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  expect(incidents.map(({ threat }) => threat)).toEqual(['port_scan']);
});
