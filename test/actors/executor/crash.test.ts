/** Wherever an executor crashes, it reaches the same state as one that never does. Nothing is lost or applied twice. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CHAIN_FILE, openChainFile } from '#native/chain-file.ts';
import { crypto } from '#native/crypto.ts';
import { blockOf, decodeCommittedList } from '#proto/consensus/committed.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import {
  build,
  commit,
  execute,
  genesisParent,
  headOf,
  parentIn,
} from '#test/kit/chain/chain-driver.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import {
  type Answer,
  type ExecutorHost,
  executorHost,
  freshFolder,
} from '#test/kit/chain/executor-host.ts';
import { anomalyTx } from '#test/kit/chain/messages.ts';
import { BUNDLED } from '#test/kit/node/bundled.ts';

const SEED = 20_261_121;
const genesis = testGenesis();

/** What happens to the commit of a block. */
const fate = fc.constantFrom('stored', 'crash-before', 'crash-after', 'asked-twice');

const everything = (host: ExecutorHost) => {
  const read = { kind: 'read', fromHeight: 1, maxBlocks: 1000, maxBytes: 1e8, waitMs: 0 };
  const blocks = decodeCommittedList(host.ask(read)?.blocks as Uint8Array);
  return blocks.map((one) => [blockOf(one).header.height, blockOf(one).header.stateRoot]);
};

/** Builds the reference chain: each block holds one anomaly, and one more block certifies the last. */
const chainOf = (host: ExecutorHost, length: number): readonly Answer[] => {
  const blocks: Answer[] = [];
  for (let n = 0; n <= length; n++) {
    const last = blocks.at(-1);
    const parent = last === undefined ? genesisParent(host) : parentIn(last);
    const txs = n < length ? [anomalyTx({ flows: n }, { counter: n })] : [];
    blocks.push(build(host, parent, txs));
  }
  for (let n = 0; n < length; n++) commit(host, blocks[n] as Answer, blocks[n + 1] as Answer);
  return blocks;
};

test('whatever crashes when, the chain is the one of an executor that never does', async () => {
  const steady = await executorHost(freshFolder(), genesis);
  const blocks = chainOf(steady, 8);
  const property = fc.asyncProperty(
    fc.array(fate, { minLength: 8, maxLength: 8 }),
    async (fates) => {
      const folder = freshFolder();
      let host = await executorHost(folder, genesis);
      const restart = async (): Promise<void> => {
        host.close();
        host = await executorHost(folder, genesis);
      };
      for (const [n, what] of fates.entries()) {
        const [block, next] = [blocks[n] as Answer, blocks[n + 1] as Answer];
        expect(execute(host, block)).toMatchObject({ ok: true });
        if (what === 'crash-before') {
          host.storing = false;
          commit(host, block, next);
          await restart();
          expect(headOf(host).height).toBe(n);
          expect(execute(host, block)).toMatchObject({ ok: true });
        }
        expect(commit(host, block, next)).toMatchObject({ ok: true, height: n + 1 });
        if (what === 'asked-twice') expect(commit(host, block, next)).toMatchObject({ ok: true });
        if (what === 'crash-after') {
          await restart();
          expect(commit(host, block, next)).toMatchObject({ ok: true, height: n + 1 });
        }
      }
      expect(headOf(host)).toEqual(headOf(steady));
      expect(everything(host)).toEqual(everything(steady));
      host.close();
    },
  );
  await fc.assert(property, { seed: SEED, numRuns: 12 });
  steady.close();
});

/** Kills a committing process once it has printed the height `heights`. Returns the last height that it printed. */
const killAfter = async (folder: string, heights: number): Promise<number> => {
  const program = join(import.meta.dirname, '../../kit/chain/committing-process.ts');
  const child = spawn(process.execPath, [...BUNDLED, program, folder], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(child, 'exit');
  let said = 0;
  for await (const line of createInterface({ input: child.stdout })) {
    said = Number(line);
    // The process keeps committing, so the signal arrives at an arbitrary point.
    if (said === heights) child.kill('SIGKILL');
  }
  expect((await ended)[1]).toBe('SIGKILL');
  return said;
};

test('a process that is killed at any moment has lost no block that it said was committed', async () => {
  const trust = { committee: genesisCommittee(genesis, crypto), crypto };
  for (const heights of [1, 7, 12]) {
    const folder = freshFolder();
    const said = await killAfter(folder, heights);
    const file = openChainFile(join(folder, CHAIN_FILE));
    file.check(trust);
    expect(file.head()).toBeGreaterThanOrEqual(said);
    const head = file.head();
    file.close();
    const host = await executorHost(folder, genesis);
    expect(headOf(host).height).toBe(head);
    expect(everything(host)).toHaveLength(head);
    host.close();
  }
});
