import { expect, test } from 'vitest';
import { quietCollector } from '#runtime/thread/quiet-garbage.ts';
import { launch, NODE, ROOT } from '#test/kit/node/processes.ts';

const MIB = 2 ** 20;

/** Returns the checks, numbered from 1, that collect a heap which holds `liveMiB` and gains `garbageMiB(look)` before each check. */
const collectionsOf = async (liveMiB: number, garbageMiB: (look: number) => number) => {
  const collections: number[] = [];
  let [look, heapMiB] = [0, liveMiB];
  const next = quietCollector({
    oldBytes: () => heapMiB * MIB,
    collect: async () => {
      collections.push(look);
      heapMiB = liveMiB;
    },
  });
  for (look = 1; look <= 30; look += 1) {
    heapMiB += garbageMiB(look);
    await next();
  }
  return collections;
};

test('an idle thread is collected once, and a slowly growing one whenever that is worth it', async () => {
  expect(await collectionsOf(15, () => 0)).toEqual([5]);
  expect(await collectionsOf(15, () => 0.25)).toEqual([5, 13, 21, 29]);
});

test('a thread is not stopped if V8 collects its garbage, or if its heap is large', async () => {
  expect(await collectionsOf(15, (look) => (look % 4 === 0 ? -9 : 3))).toEqual([]);
  expect(await collectionsOf(100, () => 1)).toEqual([]);
});

/** Prints by how many MiB a thread's old objects shrink when an array of 16 MiB has been dropped. */
const THREAD = `const { ownHeap } = require('${ROOT}/runtime/thread/quiet-garbage.ts');
globalThis.kept = new Array(2 ** 21).fill(0.5);
ownHeap.collect().then(async () => {
  const before = ownHeap.oldBytes();
  globalThis.kept = undefined;
  await ownHeap.collect();
  console.log(String((before - ownHeap.oldBytes()) / 2 ** 20));
});`;

test('a thread collects its own garbage without a flag of V8, and ends as usual', async () => {
  const program = 'new worker_threads.Worker(process.argv[1], { eval: true })';
  const { stdout, code } = await launch(NODE, ['-e', program, THREAD]).done;
  expect([Number(stdout) > 15, code]).toEqual([true, 0]);
});
