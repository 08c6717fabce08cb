/** A DNS tunnel that uses one socket, so that the queries for all its domains are in the same flow. */
import { expect, test } from 'vitest';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { lookUp, TYPE } from '#test/lab/names.ts';
import type { Scene } from '#test/lab/scene.ts';

test('a tunnel that alternates between two domains with equally long names is reported', async () => {
  const make = (scene: Scene): void => {
    const ends = {
      client: scene.inside(30),
      server: scene.inside(3),
      port: 53,
      clientPort: 40_000,
    };
    for (let k = 0; k < 500; k += 1) {
      const name = `${String(k).padStart(55, 'x')}.tunnel${k % 2}.com`;
      lookUp(scene, { ...ends, atUs: scene.beganUs + k * 100_000 }, name, TYPE.a, 16);
    }
  };
  expect(await threatsOf(make)).toEqual(['data_exfil']);
});
