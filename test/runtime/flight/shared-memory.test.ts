import { expect, onTestFinished, test } from 'vitest';
import { actor, testSystem } from '#test/kit/actors/system.ts';
import { fixture } from '../driver.ts';
import { basin } from '../fixtures/protocol.ts';
import { openTally, tallyMemory } from '../fixtures/tally.ts';

test('the report of a crash repeats no step on shared memory from the config', async () => {
  const memory = tallyMemory();
  const system = await testSystem([
    actor('basin', fixture('basin'), { config: { tally: memory } }),
  ]);
  onTestFinished(async () => void (await system.end()));
  for (const n of [1, 2, 3, 5000]) {
    system.tell(basin, { kind: 'drop', sender: 0, n, rows: new Uint8Array() });
  }
  await system.until(() => system.seen.some(({ kind }) => kind === 'crash'));
  expect(openTally(memory).read('duplicates')).toBe(0);
});
