/** Anomalies, evidence and nonces: their values are on disk, and their time is read from there. */

import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import { CHAIN_FILE, CHAIN_MIGRATIONS } from '#native/chain-file.ts';
import { openStore, StoreError } from '#native/store.ts';
import { blockOf, decodeCommittedList } from '#proto/consensus/committed.ts';
import {
  blockIn,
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
import { anomalyOf, anomalyTx } from '#test/kit/chain/messages.ts';

const HOUR_MS = 3_600_000;
const genesis = testGenesis({ anomalyTtlMs: 2 * HOUR_MS });

const idOf = (n: number): string => `anomalies/${anomalyOf({ flows: n }).id}`;
const stands = (host: ExecutorHost, n: number): unknown =>
  host.ask({ kind: 'state', key: idOf(n), height: 0 })?.found;

/** Commits `count` blocks with one anomaly each; gives the block that certifies the last. */
const grow = (host: ExecutorHost, count: number): Answer => {
  let parent = build(host, genesisParent(host), [anomalyTx({ flows: 0 }, { counter: 0 })]);
  for (let n = 1; n <= count; n++) {
    const txs = n < count ? [anomalyTx({ flows: n }, { counter: n })] : [];
    const next = build(host, parentIn(parent), txs);
    commit(host, parent, next);
    parent = next;
  }
  return parent;
};

test('what a record takes in memory does not depend on its value', async () => {
  const host = await executorHost(freshFolder(), genesis);
  const ledger = () => host.state.chain!.ledger;
  const before = ledger().values.size;
  const last = grow(host, 20);
  commit(host, last, build(host, parentIn(last), []));
  const kept = [...ledger().values.keys(), ...ledger().book.dueMs.keys()];
  expect(kept.filter((key) => key.startsWith('anomalies/'))).toEqual([]);
  // Memory holds only three new values: one policy, and the `active` and `offence` records of its target.
  expect(ledger().values.size).toBe(before + 3);
  expect(stands(host, 7)).toBe(true);
  host.close();
});

test('old records leave the state alike, whether a validator has restarted since or not', async () => {
  const folder = freshFolder();
  const steady = await executorHost(freshFolder(), genesis);
  let other = await executorHost(folder, genesis);
  const last = grow(steady, 5);
  grow(other, 5);
  other.close();
  other = await executorHost(folder, genesis);
  execute(other, last);
  // This block is so much later than the last that the expiry times have to be read from disk.
  const late = build(steady, parentIn(last), [], 0, 3 * HOUR_MS);
  const next = build(steady, parentIn(late), []);
  for (const block of [late, next]) expect(execute(other, block)).toMatchObject({ ok: true });
  for (const host of [steady, other]) {
    expect(stands(host, 3)).toBe(true);
    expect(commit(host, late, next)).toMatchObject({ ok: true });
    expect([0, 1, 2, 3, 4].map((n) => stands(host, n))).toEqual(Array(5).fill(false));
  }
  expect(headOf(other)).toEqual(headOf(steady));
  for (const host of [steady, other]) host.close();
});

/** Converts the database to format 1, which an earlier release wrote. */
const toFormat1 = (folder: string): void => {
  const db = new DatabaseSync(join(folder, CHAIN_FILE));
  db.exec(`DROP INDEX state_committed; DROP INDEX state_content; DROP TABLE pages;
    ALTER TABLE blocks DROP COLUMN digest;
    PRAGMA user_version = 1`);
  db.close();
};

test('a chain that was stored in format 1 opens whole and goes on', async () => {
  const folder = freshFolder();
  const before = await executorHost(folder, genesis);
  const last = grow(before, 6);
  const questions = [
    { kind: 'head' },
    { kind: 'known', ids: [anomalyOf({ flows: 2 }).contentHash, new Uint8Array(32)] },
    ...[0, 2, 5].map((height) => ({ kind: 'state', key: idOf(1), height })),
    { kind: 'read', fromHeight: 1, maxBlocks: 100, maxBytes: 1e7, waitMs: 0 },
  ];
  const answers = questions.map((one) => before.ask(one));
  before.close();
  toFormat1(folder);
  const after = await executorHost(folder, genesis);
  expect(questions.map((one) => after.ask(one))).toEqual(answers);
  expect(execute(after, last)).toMatchObject({ ok: true });
  expect(commit(after, last, build(after, parentIn(last), []))).toMatchObject({ ok: true });
  const read = { kind: 'read', fromHeight: 7, maxBlocks: 1, maxBytes: 1, waitMs: 0 };
  const [newest] = decodeCommittedList(after.ask(read)?.blocks as Uint8Array);
  expect(newest && blockOf(newest).header.height).toBe(7);
  after.close();
});

test('a release that knows format 1 only refuses the file by its format', async () => {
  const folder = freshFolder();
  (await executorHost(folder, genesis)).close();
  const open = () =>
    openStore(join(folder, CHAIN_FILE), { migrations: CHAIN_MIGRATIONS.slice(0, 1) });
  expect(open).toThrow(StoreError);
  expect(open).toThrow('schema 2, this release knows up to 1');
});

test('blocks that wait for the disk keep their order', async () => {
  const host = await executorHost(freshFolder(), genesis);
  const last = grow(host, 3);
  const late = build(host, parentIn(last), [], 0, HOUR_MS);
  const next = build(host, parentIn(late), []);
  const folder = freshFolder();
  const other = await executorHost(folder, genesis);
  grow(other, 3);
  execute(other, last);
  other.storing = false;
  for (const block of [late, next]) expect(execute(other, block)).toBeUndefined();
  expect(commit(other, late, next)).toBeUndefined();
  other.storing = true;
  other.flush();
  expect(headOf(other).height).toBe(blockHeight(late));
  for (const one of [host, other]) one.close();
});

const blockHeight = (answer: Answer): number => blockIn(answer).header.height;

test('a block whose receipt was altered on disk is not served, although no certificate covers receipts', async () => {
  const folder = freshFolder();
  const host = await executorHost(folder, genesis);
  grow(host, 4);
  const db = new DatabaseSync(join(folder, CHAIN_FILE));
  const row = db.prepare('SELECT committed FROM blocks WHERE height = 3').get()!;
  const bytes = Buffer.from(row.committed as Uint8Array);
  bytes[bytes.lastIndexOf(anomalyOf({ flows: 2 }).id)]! ^= 1;
  db.prepare('UPDATE blocks SET committed = ? WHERE height = 3').run(bytes);
  db.close();
  const read = host.ask({ kind: 'read', fromHeight: 1, maxBlocks: 9, maxBytes: 1e7, waitMs: 0 });
  const served = decodeCommittedList(read?.blocks as Uint8Array);
  expect(served.map((one) => blockOf(one).header.height)).toEqual([1, 2]);
  host.close();
});
