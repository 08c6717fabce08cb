/** The SQL of the chain: blocks with their proofs, the newest state, and what recent blocks have replaced in it. */
import {
  COMMITTED_MS,
  CONTENT_HASH,
  IS_DETECTION,
  IS_LASTING,
  lossOf,
  treeIn,
} from '#native/chain-file.ts';
import { crypto } from '#native/crypto.ts';
import type { Store } from '#native/store.ts';
import { equal, hex } from '#proto/bytes.ts';
import { blockHash, decodeHeader } from '#proto/consensus/header.ts';
import type { GenesisParameters } from '#proto/genesis.ts';
import type { Change } from '#proto/merkle.ts';
import { changedPages, type Tree, valueHashOf } from '#proto/merkle-tree.ts';
import { evidenceKey } from '#proto/state.ts';
import { type Due, dueOfNonce, isRecord, RECORDS } from './agenda.ts';
import type { Ask, BlockRow, PageChanges, StateRow, ValueJob } from './chain.ts';
import { CONVICTED } from './convictions.ts';
import type { Stored } from './ledger.ts';

/** An undo step ends once it has this many changes, which take about ten milliseconds to hash. */
const UNDO_CHANGES = 2000;
/** This is more than one block can write, so every read makes progress. */
const DUES_MAX = 100_000;

const EVIDENCE = evidenceKey('');

/** Detections are counted in their index, which is about a tenth of their size. */
const COUNT_STATE = `SELECT (SELECT count(*) FROM state INDEXED BY state_committed WHERE ${IS_DETECTION})
  + (SELECT count(*) FROM state WHERE key >= 'nonces/') AS n`;

export const statementsOf = (store: Store) => ({
  fact: store.statement<[string], { value: string }>('SELECT value FROM chain WHERE name = ?'),
  setFact: store.statement<[string, string]>(
    'INSERT INTO chain VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value',
  ),
  value: store.statement<[string], { value: Uint8Array }>('SELECT value FROM state WHERE key = ?'),
  put: store.statement<[string, Uint8Array]>(
    'INSERT INTO state VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET value = excluded.value',
  ),
  remove: store.statement<[string]>('DELETE FROM state WHERE key = ?'),
  clear: store.statement<[]>('DELETE FROM state'),
  count: store.statement<[], { n: number }>(COUNT_STATE),
  range: store.statement<[string, string], StateRow>(
    'SELECT key, value FROM state WHERE key >= ? AND key < ?',
  ),
  evidence: store.statement<[number, string, number], StateRow>(
    `SELECT key, value FROM state INDEXED BY state_committed
     WHERE ${IS_DETECTION} AND key >= '${EVIDENCE}' AND ${COMMITTED_MS} <= ?1
       AND (${COMMITTED_MS} < ?1 OR key < ?2)
     ORDER BY ${COMMITTED_MS} DESC, key DESC LIMIT ?3`,
  ),
  /** A damaged value that is no JSON has no time, and asking for it would fail the statement. It comes first. */
  newestIn: store.statement<[string, string, number], StateRow>(
    `SELECT key, value FROM state WHERE key >= ? AND key < ?
     ORDER BY iif(json_valid(CAST(value AS TEXT)), ${COMMITTED_MS}, NULL) DESC NULLS FIRST LIMIT ?`,
  ),
  keys: store.statement<[string, string], { key: string }>(
    'SELECT key FROM state WHERE key >= ? AND key < ?',
  ),
  committed: store.statement<[number, number, number], { key: string; atMs: number }>(
    `SELECT key, ${COMMITTED_MS} AS atMs FROM state INDEXED BY state_committed
     WHERE ${IS_DETECTION} AND ${COMMITTED_MS} > ? AND ${COMMITTED_MS} <= ? ORDER BY ${COMMITTED_MS} LIMIT ?`,
  ),
  content: store.statement<[string], { key: string }>(
    `SELECT key FROM state INDEXED BY state_content
     WHERE ${IS_LASTING} AND ${CONTENT_HASH} = ? LIMIT 1`,
  ),
  putPage: store.statement<[number, Uint8Array]>(
    'INSERT INTO pages VALUES (?, ?) ON CONFLICT (place) DO UPDATE SET bytes = excluded.bytes',
  ),
  removePage: store.statement<[number]>('DELETE FROM pages WHERE place = ?'),
  clearPages: store.statement<[]>('DELETE FROM pages'),
  addBlock: store.statement<[number, string, Uint8Array, Uint8Array, Uint8Array, Uint8Array]>(
    'INSERT INTO blocks VALUES (?, ?, ?, ?, ?, ?)',
  ),
  newest: store.statement<[], { hash: string; header: Uint8Array; proof: Uint8Array }>(
    'SELECT hash, header, proof FROM blocks ORDER BY height DESC LIMIT 1',
  ),
  blocks: store.statement<
    [number, number],
    { height: number; committed: Uint8Array; digest: Uint8Array | null }
  >('SELECT height, committed, digest FROM blocks WHERE height >= ? ORDER BY height LIMIT ?'),
  headers: store.statement<[number, number], { header: Uint8Array }>(
    'SELECT header FROM blocks WHERE height >= ? ORDER BY height LIMIT ?',
  ),
  hashes: store.statement<[number], { height: number; hash: string }>(
    'SELECT height, hash FROM blocks WHERE height > ? ORDER BY height DESC',
  ),
  addUndo: store.statement<[number, string, Uint8Array | null]>(
    'INSERT INTO undo VALUES (?, ?, ?)',
  ),
  undoOf: store.statement<[number], { key: string; value: Uint8Array | null }>(
    'SELECT key, value FROM undo WHERE height = ?',
  ),
  replaced: store.statement<[number, string], { value: Uint8Array | null }>(
    'SELECT value FROM undo WHERE height = ? AND key = ?',
  ),
  dropUndo: store.statement<[number]>('DELETE FROM undo WHERE height <= ?'),
});
export type Statements = ReturnType<typeof statementsOf>;

/** Returns the exclusive upper bound of the keys in a namespace. */
const endOf = (namespace: string): string => `${namespace}0`;

/** Loads the values that execution reads, which excludes records. Throws if a value does not match its hash in the tree. */
const valuesOf = (sql: Statements, tree: Tree): readonly Change[] => {
  const starts = ['', ...RECORDS.map(endOf)];
  const ends = [...RECORDS.map((one) => `${one}/`), '\u{10ffff}'];
  return starts.flatMap((start, k) =>
    sql.range.all(start, ends[k] as string).map(({ key, value }): Change => {
      const hash = valueHashOf(tree, key, crypto);
      if (hash !== null && equal(hash, crypto.sha256(value))) return [key, value];
      throw new Error(`the chain store is damaged: the state has another value of ${key}`);
    }),
  );
};

/** Loads the tree. If the file has no stored tree, it is built once from the whole state and then stored. */
const treeOf = (store: Store, sql: Statements): Tree => {
  const { tree, isStored } = treeIn(store);
  if (!isStored) store.transaction(() => writePages(sql, changedPages(null, tree)));
  return tree;
};

/** Reads the expiry times of anomalies and evidence. `untilMs` is before `toMs` if there are too many for one read. */
export const duesOf = (
  sql: Statements,
  fromMs: number,
  toMs: number,
  ttlMs: number,
): { readonly dues: readonly Due[]; readonly untilMs: number } => {
  const rows = sql.committed.all(fromMs - ttlMs, toMs - ttlMs, DUES_MAX);
  const last = rows.at(-1)?.atMs ?? 0;
  const isCut = rows.length === DUES_MAX;
  const dues = rows
    .filter(({ key, atMs }) => isRecord(key) && (!isCut || atMs < last))
    .map(({ key, atMs }): Due => ({ key, dueMs: atMs + ttlMs }));
  return { dues, untilMs: isCut ? last - 1 + ttlMs : toMs };
};

const damaged = (what: string): Error =>
  new Error(
    `the chain store is damaged: ${what}; get the chain from the others (docs/recovery.md#a-stored-chain-was-altered)`,
  );

/** Loads what a restart needs. Returns null for a chain without blocks, whose state follows from the genesis. */
export const storedOf = (
  store: Store,
  sql: Statements,
  horizonBlocks: number,
  parameters: GenesisParameters,
): Stored | null => {
  if (sql.fact.get('genesis') === undefined) return null;
  const newest = sql.newest.get();
  if (newest === undefined) return null;
  const header = decodeHeader(newest.header);
  if (!header.ok) throw damaged(`header ${header.error}`);
  if (blockHash(header.value, crypto) !== newest.hash) {
    throw damaged('the newest header has another hash');
  }
  const { height, timeMs } = header.value;
  const nonces = sql.keys.all('nonces/', endOf('nonces'));
  const { dues, untilMs } = duesOf(sql, 0, timeMs, parameters.anomalyTtlMs);
  const tree = treeOf(store, sql);
  const loss = lossOf(tree, sql.count.get()?.n ?? 0);
  if (loss !== undefined) throw damaged(loss);
  return {
    tree,
    values: valuesOf(sql, tree),
    dues: [...nonces.map(({ key }): Due => ({ key, dueMs: dueOfNonce(key, parameters) })), ...dues],
    duesMs: untilMs,
    head: { header: header.value, proof: newest.proof },
    hashes: sql.hashes.all(height - horizonBlocks),
  };
};

export const writePages = (sql: Statements, pages: PageChanges): void => {
  for (const [place, bytes] of pages) {
    if (bytes === null) sql.removePage.run(place);
    else sql.putPage.run(place, bytes);
  }
};

export const writeState = (sql: Statements, changes: readonly Change[]): void => {
  for (const [key, value] of changes) {
    if (value === null) sql.remove.run(key);
    else sql.put.run(key, value);
  }
};

export const writeBlock = (sql: Statements, block: BlockRow, digest: Uint8Array): void => {
  sql.addBlock.run(block.height, block.hash, block.header, block.committed, block.proof, digest);
  for (const [key, value] of block.changes) {
    // Records are never overwritten, so most keys need no lookup of their previous value.
    const isNew = value !== null && isRecord(key);
    const replaced = isNew ? null : (sql.value.get(key)?.value ?? null);
    sql.addUndo.run(block.height, key, replaced);
  }
  writeState(sql, block.changes);
};

export const readHeaders = (
  sql: Statements,
  { fromHeight, count }: Pick<Ask<'headers'>, 'fromHeight' | 'count'>,
) => sql.headers.all(fromHeight, count).map(({ header }) => header);

/** Returns a page of evidence, newest first. The values are not verified yet. */
export const readEvidence = (
  sql: Statements,
  { beforeMs, beforeId, limit }: Pick<Ask<'evidence'>, 'beforeMs' | 'beforeId' | 'limit'>,
): readonly StateRow[] =>
  sql.evidence.all(beforeMs === 0 ? Number.MAX_SAFE_INTEGER : beforeMs, EVIDENCE + beforeId, limit);

/** Returns the newest `limit` rows of each kind of conviction. The values are not verified yet. */
export const readConvictions = (sql: Statements, limit: number): readonly StateRow[] =>
  CONVICTED.flatMap((start) => sql.newestIn.all(start, `${start}~`, limit));

/** Finds the key's value with this hash, in the current state or in the undo rows above the requested height. */
export const readValue = (sql: Statements, { ask, hash, answer }: ValueJob) => {
  const fits = (value: Uint8Array | null | undefined): value is Uint8Array =>
    value !== null && value !== undefined && equal(crypto.sha256(value), hash);
  const newest = sql.value.get(ask.key)?.value;
  if (fits(newest)) return newest;
  for (const { height } of sql.hashes.all(answer.height).reverse()) {
    const value = sql.replaced.get(height, ask.key)?.value;
    if (fits(value)) return value;
  }
  return undefined;
};

/** Reads the undo rows of the heights from `from` down to `to + 1`, newest first. Stops early after `UNDO_CHANGES` rows. */
export const readUndo = (sql: Statements, from: number, to: number) => {
  const changes: Change[] = [];
  let height = from;
  while (height > to && changes.length < UNDO_CHANGES) {
    const rows = sql.undoOf.all(height);
    if (rows.length === 0) break; // Every block has undo rows, so this height is outside the horizon.
    for (const { key, value } of rows) changes.push([key, value]);
    height -= 1;
  }
  return { height, changes };
};

/** Returns, for each content hash (SHA-256), whether the state has a record with that content. */
export const readKnown = (sql: Statements, ids: readonly Uint8Array[]): readonly boolean[] =>
  ids.map((id) => sql.content.get(hex(id)) !== undefined);
