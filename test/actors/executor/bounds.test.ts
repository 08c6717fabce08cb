import { StatementSync } from 'node:sqlite';
import { expect, test, vi } from 'vitest';
import { decodeCommittedList } from '#proto/consensus/committed.ts';
import { anchorBytes } from '#test/kit/chain/chain.ts';
import {
  blockIn,
  build,
  commit,
  execute,
  genesisParent,
  parentIn,
} from '#test/kit/chain/chain-driver.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { executorHost, freshFolder } from '#test/kit/chain/executor-host.ts';
import { policyTx } from '#test/kit/chain/messages.ts';

const genesis = testGenesis();

test('a read does not load the blocks that its answer has no room for', async () => {
  const host = await executorHost(freshFolder(), genesis);
  let block = build(host, genesisParent(host), []);
  for (let n = 0; n < 5; n++) {
    const next = build(host, parentIn(block), []);
    commit(host, block, next);
    block = next;
  }
  const all = vi.spyOn(StatementSync.prototype, 'all');
  const { blocks } = host.ask({ kind: 'read', fromHeight: 1, maxBlocks: 256, maxBytes: 1 }) ?? {};
  const loaded = all.mock.results.flatMap(({ value }) => value);
  all.mockRestore();
  expect(blocks instanceof Uint8Array && decodeCommittedList(blocks)).toHaveLength(1);
  expect(loaded.length).toBeLessThanOrEqual(2);
  expect(commit(host, block, build(host, parentIn(block), []))).toMatchObject({ ok: true });
  host.close();
});
