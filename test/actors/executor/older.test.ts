/** Versions of the state that are no longer in memory, as dispatch asks for them when it has fallen behind. */
import { StatementSync } from 'node:sqlite';
import { expect, test, vi } from 'vitest';
import { hex } from '#proto/bytes.ts';
import { EMPTY_ROOT } from '#proto/pair-hash.ts';
import { blockIn, build, commit, genesisParent, parentIn } from '#test/kit/chain/chain-driver.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { committedChain } from '#test/kit/chain/committed-chain.ts';
import { executorHost, freshFolder } from '#test/kit/chain/executor-host.ts';
import { executorAnswers, hostOf } from '../api/core-host.ts';

const BLOCKS = 30;
const genesis = testGenesis();

/** Asks a restarted executor for every height below its head at once. Returns how often it reads undo rows, too. */
const askAll = async (horizonBlocks: number) => {
  const folder = freshFolder();
  const before = await executorHost(folder, genesis, { horizonBlocks });
  const roots: string[] = [];
  let block = build(before, genesisParent(before), []);
  for (let n = 0; n < BLOCKS; n++) {
    const next = build(before, parentIn(block), []);
    commit(before, block, next);
    roots.push(blockIn(block).header.stateRoot);
    block = next;
  }
  before.close();
  const host = await executorHost(folder, genesis);
  const all = vi.spyOn(StatementSync.prototype, 'all');
  host.storing = false;
  for (let height = 1; height < BLOCKS; height++) host.ask({ kind: 'state', key: 'none', height });
  host.storing = true;
  host.flush();
  const reads = all.mock.calls.length;
  all.mockRestore();
  const answers = host.later();
  host.close();
  const areRight = answers.map(({ root }, at) => hex(root as Uint8Array) === roots[at]);
  return { reads, areRight };
};

test('versions that are asked for together are rebuilt on one way down, and answered in order', async () => {
  const { reads, areRight } = await askAll(1024);
  expect(areRight).toEqual(Array(BLOCKS - 1).fill(true));
  expect(reads).toBeLessThanOrEqual(2 * BLOCKS);
});

test('versions whose undo rows are gone are all given up at once', async () => {
  const { reads, areRight } = await askAll(16);
  expect(areRight).toEqual([...Array(13).fill(false), ...Array(16).fill(true)]);
  expect(reads).toBeLessThanOrEqual(2 * BLOCKS);
});

test('a version that is kept is not called gone while too many queries wait', async () => {
  const folder = freshFolder();
  (await committedChain(genesis, [[], [], []], folder)).host.close();
  const chain = await committedChain(genesis, [], folder);
  const api = hostOf(executorAnswers(chain));
  const query = { kind: 'state', key: 'none', height: 1 } as const;
  chain.host.storing = false;
  for (let n = 0; n < 256; n++) chain.host.ask(query);
  expect(api.problem(query)).toMatchObject({ status: 503, detail: expect.stringMatching(/again/) });
  chain.host.close();
});

test('a quiet chain keeps the trees of its last 128 blocks in memory, and rebuilds older ones', async () => {
  const { host } = await committedChain(genesis, Array(130).fill([]));
  const all = vi.spyOn(StatementSync.prototype, 'all');
  const isRebuilt = (height: number): boolean => {
    all.mockClear();
    expect(host.ask({ kind: 'state', key: 'none', height })?.root).not.toEqual(EMPTY_ROOT);
    return all.mock.calls.length > 0;
  };
  const head = host.ask({ kind: 'head' })!.height as number;
  expect([isRebuilt(head - 127), isRebuilt(head - 128)]).toEqual([false, true]);
  all.mockRestore();
  host.close();
});
