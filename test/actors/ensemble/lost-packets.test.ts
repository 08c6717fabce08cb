/** A mirror port that is too busy loses packets which their receivers get. */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

test.each([0.05, 0.25])(
  'a busy server over UDP is no scanner where %f of the packets are lost, its questions among them',
  async (share) => {
    const rush = scenarioNamed('rush-hour');
    const make = (scene: Scene): void => {
      rush.make(scene);
      for (const one of scene.packets.splice(0))
        if (scene.rng.unit() >= share) scene.packets.push(one);
    };
    const { incidents } = await judgeVariant({ ...rush, make }, 'development', 1, false);
    expect(incidents).toEqual([]);
  },
);
