import { beforeAll, expect, test } from 'vitest';
import { config } from '#actors/ml/config.ts';
import { OWN_MODELS, openModel } from '#actors/ml/session.ts';
import { actor, supervisor, testSystem } from '#test/kit/actors/system.ts';
import { VECTORS } from './fixtures/known-flows.ts';

const ML = new URL('../../../actors/ml/actor.ts', import.meta.url);
const ENSEMBLE = new URL('./fixtures/asking-ensemble.ts', import.meta.url);
const BATCHES = 150;
/** The model's scores when it runs directly in the test's thread. */
let expected: readonly number[];
beforeAll(async () => {
  const { run, close } = await openModel(OWN_MODELS, 'ddos');
  expected = [...(await run(VECTORS))];
  await close();
});

const started = (settings: object = {}) =>
  testSystem([
    supervisor('engines', [actor('ml', ML, { config: config.parse(settings) })]),
    actor('ensemble', ENSEMBLE, { config: { batches: BATCHES, expected } }),
  ]);

test('on a thread of its own the engine scores shared slabs as it does without threads', async () => {
  const system = await started();
  const worst = await system.until(() => system.fact('ensemble', 'worst'));
  expect(Number(worst)).toBeLessThan(1e-5);
  expect(await system.until(() => system.fact('ensemble', 'abstained'))).toBe('0');
  const { late } = await system.end();
  expect(late).toEqual([]);
});

test('killed again and again in the middle of its work it comes back, and the process lives', async () => {
  const system = await started();
  for (const at of [10, 40, 80, 120]) {
    await system.until(() => Number(system.fact('ensemble', 'verdicts') ?? 0) >= at);
    await system.kill('engines.ml');
  }
  const worst = await system.until(() => system.fact('ensemble', 'worst'));
  expect(Number(worst)).toBeLessThan(1e-5);
  await system.end();
});

test('a folder without models is a start that fails, with the reason', async () => {
  await expect(started({ models: '/nonexistent' })).rejects.toThrow(/cannot read manifest\.json/);
});
