/** How much memory a thread keeps for objects that die young. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

/** Keeps each object for a while, as queues and caches do, and notes the largest size of the young generation. */
const churning = (file: string): string => `import { writeFileSync } from 'node:fs';
import { getHeapSpaceStatistics } from 'node:v8';
const kept = new Array(50_000);
let most = 0;
for (let n = 0; n < 3e6; n += 1) {
  kept[n % kept.length] = [n, {}, 'of ' + n];
  if (n % 1e5 > 0) continue;
  const young = getHeapSpaceStatistics().find((one) => one.space_name === 'new_space');
  most = Math.max(most, young.space_size);
}
writeFileSync(${JSON.stringify(file)}, String(most / 2 ** 20));
export default { self: { name: 'a', declaration: {} }, core: { init: () => null, step: () => {} }, sends: [] };`;

test('the young generation of a thread with a heap limit stays at about 8 MiB', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const [module, most] = [path.join(folder.path, 'a.mjs'), path.join(folder.path, 'most')];
  writeFileSync(module, churning(most));
  const children = [{ name: 'a', module }];
  const system = await startSystem({ dataDir: folder.path, spares: 0, memoryMb: 2048, children });
  await system.stop();
  // V8 may hold some pages beyond the two semi-spaces. Their next size would be 16 MiB.
  expect(Number(readFileSync(most, 'utf8'))).toBeLessThan(12);
});
