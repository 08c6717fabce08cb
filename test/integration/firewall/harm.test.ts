/**
 * The harm matrix checks that, during and after each attack, clients do no worse with the policy than without it.
 * `node bench/harm.ts` prints the figures.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { beginDownload, measureRow, ROWS } from '#test/kit/harm/matrix.ts';
import { type HarmScene, harmScene } from '#test/kit/harm/scene.ts';
import { KINDS } from './backends.ts';

/** Forged packets per second. */
const PER_S = 1000;
/** The lowest acceptable result, as a fraction of the result without a policy. */
const LEAST = 0.95;
/** This bound is loose because speed depends on the machine's load. A harmful limit slows a download to a fiftieth. */
const LEAST_SPEED = 0.25;

for (const { name: backendName, has, needs, backend: backendIn } of KINDS) {
  describe(`harm with ${backendName} ${needs}`, { concurrent: true, skip: !has }, () => {
    let scene: HarmScene;
    let backend: Backend;
    beforeAll(async () => {
      scene = await harmScene();
      backend = backendIn(scene.world.victim);
      await beginDownload(scene);
    });
    afterAll(() => scene?.remove());

    test.for(ROWS)(
      '$name: clients fare no worse with the policy',
      { retry: 2, concurrent: false },
      async (row) => {
        const cells = await measureRow(scene, backend, row, PER_S);
        for (const cell of [cells.under, cells.after]) {
          const { share, bytesPerS } = cells.alone;
          expect(cell.share, JSON.stringify(cells)).toBeGreaterThanOrEqual(LEAST * share);
          expect(cell.bytesPerS, JSON.stringify(cells)).toBeGreaterThan(LEAST_SPEED * bytesPerS);
        }
      },
    );
  });
}
