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

test('a block that forks have pushed out is executed again and committed by the proof of its child', async () => {
  const host = await executorHost(freshFolder(), genesis, { forksMax: 5 });
  const parent = genesisParent(host);
  const first = build(host, parent, []);
  build(host, parent, [], 4);
  const second = build(host, parentIn(first), []);
  const third = build(host, parentIn(second), []);
  build(host, parent, [], 5);
  for (const block of [first, second]) expect(execute(host, block)).toMatchObject({ ok: true });
  const proof = anchorBytes(blockIn(second).header, blockIn(third).header);
  const answer = host.ask({ kind: 'commit', hash: parentIn(first).hash, proof });
  expect(answer).toEqual({ ok: true, height: 1, reason: '' });
  host.close();
});

test('forks do not push out a block that is on its way to the disk', async () => {
  const host = await executorHost(freshFolder(), genesis, { forksMax: 4 });
  const parent = genesisParent(host);
  const first = build(host, parent, []);
  const second = build(host, parentIn(first), []);
  host.storing = false;
  commit(host, first, second);
  for (const skip of [5, 6]) build(host, parent, [], skip);
  host.storing = true;
  host.flush();
  expect(build(host, parentIn(first), [], 7)).toMatchObject({ ok: true });
  host.close();
});

test('a leader leaves out a policy whose id could not be stored', async () => {
  const host = await executorHost(freshFolder(), genesis);
  const txs = ['half \ud800', 'whole \u{10000}'].map((policy_id, counter) =>
    policyTx({ policy_id }, { counter }),
  );
  host.effects();
  const first = build(host, genesisParent(host), txs);
  const told = host.effects().filter((one) => one.effect === 'tell');
  expect(commit(host, first, build(host, parentIn(first), []))).toMatchObject({ ok: true });
  expect(blockIn(first).txs).toEqual([txs[1]]);
  expect(told).toMatchObject([{ message: { kind: 'refused', reasons: ['bad-field'] } }]);
  host.close();
});

test('a leader takes no more policies into a block than can be read back with it', async () => {
  const host = await executorHost(freshFolder(), testGenesis({ blockBytesMax: 16 << 20 }));
  const audit = { evidence_refs: Array.from({ length: 250 }, () => '"'.repeat(125)) };
  const txs = Array.from({ length: 140 }, (_, counter) =>
    policyTx({ policy_id: `list-${counter}`, audit }, { counter }),
  );
  host.effects();
  const first = build(host, genesisParent(host), txs);
  // None is refused: the others stay in the mempool for later blocks.
  expect(host.effects()).toEqual([]);
  commit(host, first, build(host, parentIn(first), []));
  const { blocks } = host.ask({ kind: 'read', fromHeight: 1, maxBlocks: 1, maxBytes: 1 }) ?? {};
  const [stored] = blocks instanceof Uint8Array ? decodeCommittedList(blocks) : [];
  expect(stored?.policies.length).toBeGreaterThan(1);
  host.close();
});
