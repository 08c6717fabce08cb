/** What readers are told when a part of the validator's stored chain is damaged. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { AnomalyDetail, BlockPage, BlockView, EvidenceList } from '#actors/api/views.ts';
import { CHAIN_FILE } from '#native/chain-file.ts';
import { anomalyKey, evidenceKey } from '#proto/state.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { committedChain } from '#test/kit/chain/committed-chain.ts';
import { executorHost, freshFolder } from '#test/kit/chain/executor-host.ts';
import { anomalyTx, evidenceTx, twoVotesTx } from '#test/kit/chain/messages.ts';
import { executorAnswers, hostOf } from '../core-host.ts';

const genesis = testGenesis();
const original = freshFolder();
const ids = { anomaly: '', evidence: '' };

beforeAll(async () => {
  const large = evidenceTx('198.51.100.7', {}, { text: 'x'.repeat(20_000) });
  const later = evidenceTx('198.51.100.9', { counter: 2 });
  const chain = await committedChain(genesis, [[], [anomalyTx(), large], [later]], original);
  const block = hostOf(executorAnswers(chain)).view<BlockView>({ kind: 'block', height: 2 });
  for (const [at, { kind }] of block.transactions.entries()) {
    Object.assign(ids, { [kind]: block.receipts[at]!.id });
  }
  chain.host.close();
});

type Harm = (file: string) => void;

/** Starts a validator's API on a copy of the chain that `harm` has damaged. */
const after = async (harm: Harm) => {
  const folder = freshFolder();
  copyFileSync(join(original, CHAIN_FILE), join(folder, CHAIN_FILE));
  harm(join(folder, CHAIN_FILE));
  const chain = await committedChain(genesis, [], folder);
  onTestFinished(chain.host.close);
  const api = hostOf(executorAnswers(chain), { shows: ['chain'] });
  const errors = () => chain.host.effects().filter(({ level }) => level === 'error');
  return { api, errors };
};

const rowOf = (file: string, sql: string) => {
  const db = new DatabaseSync(file);
  const row = db.prepare(sql).get();
  db.close();
  return row;
};

const HARMS: { readonly [what: string]: Harm } = {
  'was altered': (file) => rowOf(file, "UPDATE blocks SET committed = x'00' WHERE height = 2"),
  'is missing': (file) => rowOf(file, 'DELETE FROM blocks WHERE height = 2'),
  'has lost a page of the file': (file) => {
    const sql = "SELECT pageno, pgsize FROM dbstat WHERE name = 'blocks' AND pagetype = 'overflow'";
    const { pageno, pgsize } = rowOf(file, sql) as { pageno: number; pgsize: number };
    writeFileSync(file, readFileSync(file).fill(0, (pageno - 1) * pgsize, pageno * pgsize));
  },
};

test.for(Object.keys(HARMS))('whatever needs a block that %s names the damage', async (what) => {
  const { api, errors } = await after(HARMS[what]!);
  const detail = 'block 2 is damaged on the disk of v1';
  const page = (from: number) => ({ kind: 'blocks', from, limit: 5 }) as const;
  expect.soft(api.view<BlockPage>(page(1))).toMatchObject({
    blocks: [{ height: 1 }],
    next: '/api/v1/blocks?from=2&limit=5',
  });
  const refusal = { problem: { status: 503, detail } };
  expect.soft(api.answer(page(2))).toMatchObject(refusal);
  expect.soft(api.answer({ kind: 'block', height: 2 })).toMatchObject(refusal);
  expect.soft(api.answer({ kind: 'evidence', id: ids.evidence })).toMatchObject(refusal);
  const anomaly = api.view<AnomalyDetail>({ kind: 'anomaly', id: ids.anomaly });
  expect.soft(anomaly.chain?.missing).toEqual([detail]);
  expect(api.view<BlockPage>(page(3)).blocks).toMatchObject([{ height: 3 }]);
  expect(errors()).toHaveLength(1);
});

/** Overwrites text in the file as a bad disk would, so that the indexes do not notice. */
const overwritten =
  (text: string, other: string): Harm =>
  (file) =>
    writeFileSync(file, readFileSync(file, 'latin1').replaceAll(text, other), 'latin1');

const damageOf = (key: string) => ({
  problem: { status: 503, detail: `the value of ${key} is damaged on the disk of v1` },
});

test.for([
  ['another value', '"height":7,"producer"'],
  ['no JSON any more', '"height"!2,"producer"'],
] as const)(
  'evidence whose record is %s is not shown, and the damage is named',
  async ([, text]) => {
    const { api, errors } = await after(overwritten('"height":2,"producer"', text));
    const key = evidenceKey(ids.evidence);
    const list = { kind: 'evidenceList', limit: 5, before: { atMs: 0, id: '' } } as const;
    const { evidence, next } = api.view<EvidenceList>(list);
    expect
      .soft({ evidence, next })
      .toMatchObject({ evidence: [{ height: 3 }], next: expect.any(String) });
    const { committedMs: atMs, id } = evidence[0]!;
    for (const request of [
      { kind: 'evidence', id: ids.evidence },
      { kind: 'state', key, height: 0 },
      { ...list, before: { atMs, id } },
    ] as const) {
      expect.soft(api.answer(request), request.kind).toMatchObject(damageOf(key));
    }
    expect(errors()).toHaveLength(1);
  },
);

test('an anomaly whose record is damaged is not taken for an unknown one', async () => {
  const { api } = await after(overwritten('"confidencePpm":9', '"confidencePpm":1'));
  const answer = api.answer({ kind: 'anomaly', id: ids.anomaly });
  expect(answer).toMatchObject(damageOf(anomalyKey(ids.anomaly)));
});

test.for([
  ['another value', '"type":"misbehavioux"'],
  ['no JSON any more', '"type"!"misbehaviour"'],
] as const)('a conviction whose record is %s is reported as damage', async ([, text]) => {
  const folder = freshFolder();
  (await committedChain(genesis, [[twoVotesTx(keys.v2, 5)]], folder)).host.close();
  overwritten('"type":"misbehaviour"', text)(join(folder, CHAIN_FILE));
  const { host } = await committedChain(genesis, [], folder);
  onTestFinished(host.close);
  const answer = host.ask({ kind: 'convictions', limit: 5 });
  expect(answer?.damaged).toMatch(/^evidence\/double-vote-/);
  expect(host.effects().filter(({ level }) => level === 'error')).toHaveLength(1);
});

/** Wipes the first page of a table or an index that is not checked at the start. */
const wiped = (file: string, name: string): void => {
  const sql = `SELECT pageno, pgsize FROM dbstat WHERE name = '${name}' AND path = '/'`;
  const { pageno, pgsize } = rowOf(file, sql) as { pageno: number; pgsize: number };
  writeFileSync(file, readFileSync(file).fill(0, (pageno - 1) * pgsize, pageno * pgsize));
};

const NO_ROOT = new Uint8Array(32);

test.for([
  ['blocks', () => ({ kind: 'headers', fromHeight: 1, count: 2 }), { headers: [] }],
  ['state_content', () => ({ kind: 'known', ids: [NO_ROOT] }), { known: [false] }],
  ['state', () => ({ kind: 'state', key: anomalyKey(ids.anomaly), height: 0 }), { damaged: true }],
  ['state', () => ({ kind: 'convictions', limit: 5 }), { damaged: 'evidence/' }],
  [
    'state_committed',
    () => ({ kind: 'evidence', beforeMs: 0, beforeId: '', limit: 5 }),
    { damaged: 'evidence/' },
  ],
  ['undo', () => ({ kind: 'state', key: 'totals', height: 1 }), { found: false, root: NO_ROOT }],
] as const)('a read that meets a bad page of %s is answered, and reported once', async (row) => {
  const [name, question, answer] = row;
  const folder = freshFolder();
  const file = join(folder, CHAIN_FILE);
  copyFileSync(join(original, CHAIN_FILE), file);
  const host = await executorHost(folder, genesis);
  onTestFinished(host.close);
  // A write of another connection makes the executor drop the pages that it has cached.
  rowOf(file, "INSERT INTO chain VALUES ('touched', '')");
  rowOf(file, 'PRAGMA wal_checkpoint(TRUNCATE)');
  wiped(file, name);
  expect([host.ask(question()), host.ask(question())]).toMatchObject([answer, answer]);
  expect(host.effects().filter(({ level }) => level === 'error')).toHaveLength(1);
});
