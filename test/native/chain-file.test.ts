/** Any alteration of a stored chain is detected, on every path by which blocks are copied from it. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CHAIN_FILE, DamagedChainError, openChainFile } from '#native/chain-file.ts';
import { crypto } from '#native/crypto.ts';
import { blockOf, decodeCommittedList } from '#proto/consensus/committed.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { anchorBytes } from '#test/kit/chain/chain.ts';
import { blockIn, build, genesisParent, parentIn } from '#test/kit/chain/chain-driver.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { committedChain } from '#test/kit/chain/committed-chain.ts';
import { executorHost, freshFolder } from '#test/kit/chain/executor-host.ts';
import { anomalyTx, policyTx } from '#test/kit/chain/messages.ts';

const genesis = testGenesis();
const trust = { committee: genesisCommittee(genesis, crypto), crypto };
const original = freshFolder();

beforeAll(async () => {
  const txs = [[anomalyTx()], [policyTx()], [anomalyTx({ flows: 2 }, { counter: 2 })]];
  const chain = await committedChain(genesis, txs, original);
  chain.host.close();
});

/** A copy of the chain that has been altered with this SQL statement. */
const altered = (sql: string): string => {
  const folder = freshFolder();
  const file = join(folder, CHAIN_FILE);
  copyFileSync(join(original, CHAIN_FILE), file);
  const db = new DatabaseSync(file);
  db.function('flipped', { deterministic: true }, (bytes, at) => {
    const other = Uint8Array.from(bytes as Uint8Array);
    other[Number(at) % other.length]! ^= 1;
    return other;
  });
  db.exec(sql);
  db.close();
  return folder;
};

const check = (folder: string): string => {
  const chain = openChainFile(join(folder, CHAIN_FILE));
  try {
    chain.check(trust);
    return 'as agreed on';
  } catch (fault) {
    if (!(fault instanceof DamagedChainError)) throw fault;
    return fault.message;
  } finally {
    chain.close();
  }
};

test('a chain that nobody touched is as it was agreed on, one of an older format as well', () => {
  expect(check(original)).toBe('as agreed on');
  expect(check(altered('UPDATE blocks SET digest = NULL; DELETE FROM pages'))).toBe('as agreed on');
});

test('no bit of a block can be changed unseen', () => {
  for (const column of ['header', 'committed', 'proof', 'digest']) {
    // The stride is small enough to hit the header, transactions, certificates, receipts and policies.
    for (let at = 0; at < 4000; at += 311) {
      const sql = `UPDATE blocks SET ${column} = flipped(${column}, ${at}) WHERE height = 2`;
      expect(check(altered(sql)), `${column}, byte ${at}`).toMatch(/damaged: block [12] /);
    }
  }
  expect(check(altered("UPDATE blocks SET hash = 'x' WHERE height = 2"))).toContain('block 2');
  expect(check(altered('DELETE FROM blocks WHERE height = 2'))).toContain('block 2 is missing');
});

test('no value of the state can be changed unseen', async () => {
  const changed = altered("UPDATE state SET value = flipped(value, 7) WHERE key = 'totals'");
  expect(check(changed)).toContain('another value of totals');
  await expect(executorHost(changed, genesis)).rejects.toThrow('another value of totals');
  expect(
    check(altered('DELETE FROM pages WHERE place = (SELECT max(place) FROM pages)')),
  ).toContain('root');
});

test.for(['totals', 'policies/*', 'anomalies/*', 'nonces/*'])(
  'no row %s of the state can be lost unseen',
  async (keys) => {
    const lost = altered(
      `DELETE FROM state WHERE key = (SELECT min(key) FROM state WHERE key GLOB '${keys}')`,
    );
    expect.soft(check(lost)).toContain('the state has lost 1 of');
    await expect(executorHost(lost, genesis)).rejects.toThrow(
      /the state has lost 1 of.*docs\/recovery\.md/,
    );
  },
);

/** What peers, the projection, dispatch and the API get from a running validator. */
const served = async (folder: string, fromHeight: number): Promise<readonly number[]> => {
  const host = await executorHost(folder, genesis);
  const read = { kind: 'read', fromHeight, maxBlocks: 10, maxBytes: 1e6, waitMs: 0 };
  const blocks = decodeCommittedList(host.ask(read)?.blocks as Uint8Array);
  host.close();
  return blocks.map((one) => blockOf(one).header.height);
};

test('a validator gives an altered block to nobody, with or without a digest beside it', async () => {
  expect(await served(original, 1)).toEqual([1, 2, 3]);
  const flip = 'committed = flipped(committed, 300)';
  for (const more of ['', ', digest = NULL']) {
    const folder = altered(`UPDATE blocks SET ${flip}${more} WHERE height = 2`);
    expect(await served(folder, 1)).toEqual([1]);
    expect(await served(folder, 2)).toEqual([]);
    expect(await served(folder, 3)).toEqual([3]);
  }
});

test('a validator that was stopped while it caught up has blocks whose anchor it does not have yet', async () => {
  const folder = freshFolder();
  const host = await executorHost(folder, genesis);
  const blocks = [build(host, genesisParent(host), [anomalyTx()])];
  for (let n = 1; n < 4; n++) blocks.push(build(host, parentIn(blocks[n - 1]!), []));
  const [first, , third, fourth] = blocks.map((one) => blockIn(one).header);
  const proof = anchorBytes(third!, fourth!);
  const hash = parentIn(blocks[0]!).hash;
  expect(host.ask({ kind: 'commit', hash, proof })).toMatchObject({ ok: true, height: 1 });
  host.close();
  expect(first?.height).toBe(1);
  expect(check(folder)).toBe('as agreed on');
  expect(await served(folder, 1)).toEqual([1]);
});

afterAll(() => expect(check(original)).toBe('as agreed on'));
