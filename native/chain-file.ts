/**
 * The file in which a validator keeps its chain: the layout that the executor writes, and a reader of it for
 * commands that run while the node is stopped.
 */
import { equal, hex } from '#proto/bytes.ts';
import type { Trust } from '#proto/consensus/certificate.ts';
import { blockOf, type CommittedBlock, decodeCommitted } from '#proto/consensus/committed.ts';
import { blockHash, decodeHeader, encodeHeader } from '#proto/consensus/header.ts';
import { storedBlockFault } from '#proto/consensus/stored-block.ts';
import type { Change } from '#proto/merkle.ts';
import {
  rootOf,
  type StoredPage,
  type Tree,
  treeOfPages,
  update,
  valueHashOf,
} from '#proto/merkle-tree.ts';
import { crypto } from './crypto.ts';
import { openStore, type Store } from './store.ts';

export const CHAIN_FILE = 'chain.sqlite';

/** State values are JSON. SQLite uses an expression index only if the query contains exactly the same expression. */
const JSON_VALUE = 'CAST(value AS TEXT)';
/** Header time of the block that wrote an anomaly or evidence. */
export const COMMITTED_MS = `(${JSON_VALUE} ->> '$.committedMs')`;
export const IS_DETECTION = "key < 'nonces/'";
/** SHA-256 of the content of the message that a value came from, hex. */
export const CONTENT_HASH = `coalesce(${JSON_VALUE} ->> '$.contentHash', ${JSON_VALUE} ->> '$.ruleHash')`;
/** Excludes nonces: they are most of the writes, and the content that they were used for has a key of its own. */
export const IS_LASTING = "key NOT GLOB 'nonces/*'";

/**
 * `blocks.committed` is an encoded CommittedBlock, and `digest` is its SHA-256 (null for blocks written under the first schema).
 * `state` is the newest state, `pages` is its Merkle tree (proto/merkle-tree.ts), and `undo` holds the values that each block
 * replaced. If a file has no pages, the executor builds them when it opens the file.
 */
export const CHAIN_MIGRATIONS = [
  `CREATE TABLE chain (name TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT;
   CREATE TABLE blocks (height INTEGER PRIMARY KEY, hash TEXT NOT NULL UNIQUE, header BLOB NOT NULL,
     committed BLOB NOT NULL, proof BLOB NOT NULL) STRICT;
   CREATE TABLE state (key TEXT PRIMARY KEY, value BLOB NOT NULL) STRICT, WITHOUT ROWID;
   CREATE TABLE undo (height INTEGER NOT NULL, key TEXT NOT NULL, value BLOB,
     PRIMARY KEY (height, key)) STRICT, WITHOUT ROWID;`,
  `CREATE TABLE pages (place INTEGER PRIMARY KEY, bytes BLOB NOT NULL) STRICT;
   ALTER TABLE blocks ADD COLUMN digest BLOB;
   CREATE INDEX state_committed ON state (${COMMITTED_MS}) WHERE ${IS_DETECTION};
   CREATE INDEX state_content ON state (${CONTENT_HASH}) WHERE ${IS_LASTING};`,
];

/** The tables that are checked in full at every start. Blocks and state values are too many, and are verified when read. */
export const CHECKED_TABLES = ['chain', 'pages'] as const;

export type ChainFile = {
  /** Hex hash of the chain's genesis; undefined if the chain has not been initialised. */
  readonly genesis: () => string | undefined;
  /** Height of the newest block, 0 where there is none. */
  readonly head: () => number;
  /** Oldest first. Throws DamagedChainError on a block that does not decode. */
  readonly blocks: () => Generator<CommittedBlock>;
  /**
   * Rehashes every block, verifies its certificates and compares the state with its root, at a few hundred blocks a second. Throws
   * DamagedChainError, which names what differs from the committed chain.
   */
  readonly check: (trust: Trust) => void;
  /** A value of the newest state. */
  readonly state: (key: string) => Uint8Array | undefined;
  readonly close: () => void;
};

/** The content of the file differs from what the validators committed. */
export class DamagedChainError extends Error {
  constructor(file: string, what: string) {
    super(
      `${file} is damaged: ${what}; docs/recovery.md says how to get the chain from the others`,
    );
    this.name = 'DamagedChainError';
  }
}

/** Returns the Merkle tree of the newest state. If the file has no pages, the tree is built from all values. */
export const treeIn = (store: Store): { readonly tree: Tree; readonly isStored: boolean } => {
  const pages = store.statement<[], StoredPage>('SELECT place, bytes FROM pages');
  const stored = treeOfPages(pages.each(), crypto);
  if (stored !== null) return { tree: stored, isStored: true };
  const state = store.statement<[], { key: string; value: Uint8Array }>('SELECT * FROM state');
  function* changes(): Generator<Change> {
    for (const { key, value } of state.each()) yield [key, value];
  }
  return { tree: update(null, changes(), crypto), isStored: false };
};

/** A leaf is the hash of a key and the hash of its value. */
const LEAF_BYTES = 64;

const leafCount = (tree: Tree): number => {
  if (tree === null) return 0;
  if (tree.kind === 'page') return tree.leaves.length / LEAF_BYTES;
  return leafCount(tree.left) + leafCount(tree.right);
};

/** Says how many values a state of this many rows has lost, if any. The tree has only hashes, so it cannot name their keys. */
export const lossOf = (tree: Tree, rows: number): string | undefined => {
  const leaves = leafCount(tree);
  return rows < leaves ? `the state has lost ${leaves - rows} of its ${leaves} values` : undefined;
};

type BlockRow = {
  readonly height: number;
  readonly hash: string;
  readonly header: Uint8Array;
  readonly committed: Uint8Array;
  readonly proof: Uint8Array;
  readonly digest: Uint8Array | null;
};

/** Returns the first column of the row that disagrees with the block itself. */
const besideFault = (row: BlockRow, committed: CommittedBlock): string | undefined => {
  const { header } = blockOf(committed);
  if (!equal(row.header, encodeHeader(header))) return 'header';
  if (row.hash !== blockHash(header, crypto)) return 'hash';
  if (!equal(row.proof, committed.proof)) return 'proof';
  const isWhole = row.digest === null || equal(crypto.sha256(row.committed), row.digest);
  return isWhole ? undefined : 'digest';
};

const checkBlocks = (store: Store, file: string, trust: Trust): void => {
  const headers = store.statement<[number, number], { header: Uint8Array }>(
    'SELECT header FROM blocks WHERE height >= ? ORDER BY height LIMIT ?',
  );
  const above = (from: number, count: number) =>
    headers.all(from, count).map(({ header }) => header);
  const rows = store.statement<[], BlockRow>(
    'SELECT height, hash, header, committed, proof, digest FROM blocks ORDER BY height',
  );
  let expected = 1;
  for (const row of rows.each()) {
    const { height } = row;
    if (height !== expected) throw new DamagedChainError(file, `block ${expected} is missing`);
    expected += 1;
    const decoded = decodeCommitted(row.committed);
    const fault = decoded.ok
      ? (storedBlockFault(height, decoded.value, trust, above) ?? besideFault(row, decoded.value))
      : decoded.error;
    if (fault !== undefined) {
      throw new DamagedChainError(file, `block ${height} is not the one agreed on (${fault})`);
    }
  }
};

/** Checks every state value against the root in the newest header, which `checkBlocks` has verified. */
const checkState = (store: Store, file: string): void => {
  const newest = store
    .statement<[], { header: Uint8Array }>('SELECT header FROM blocks ORDER BY height DESC LIMIT 1')
    .get();
  if (newest === undefined) return;
  const header = decodeHeader(newest.header);
  const { tree } = treeIn(store);
  if (!header.ok || hex(rootOf(tree)) !== header.value.stateRoot) {
    throw new DamagedChainError(file, 'the state has another root than the newest block');
  }
  const state = store.statement<[], { key: string; value: Uint8Array }>('SELECT * FROM state');
  let rows = 0;
  for (const { key, value } of state.each()) {
    rows += 1;
    const hash = valueHashOf(tree, key, crypto);
    if (hash === null || !equal(hash, crypto.sha256(value))) {
      throw new DamagedChainError(file, `the state has another value of ${key}`);
    }
  }
  const loss = lossOf(tree, rows);
  if (loss !== undefined) throw new DamagedChainError(file, loss);
};

/** Throws StoreError. Nobody else may have the file open. */
export const openChainFile = (file: string): ChainFile => {
  const store = openStore(file, { migrations: CHAIN_MIGRATIONS });
  const newest = store.statement<[], { readonly height: number | null }>(
    'SELECT max(height) AS height FROM blocks',
  );
  const all = store.statement<[], { readonly height: number; readonly committed: Uint8Array }>(
    'SELECT height, committed FROM blocks ORDER BY height',
  );
  const one = store.statement<[string], { readonly value: Uint8Array }>(
    'SELECT value FROM state WHERE key = ?',
  );
  const fact = store.statement<[string], { readonly value: string }>(
    'SELECT value FROM chain WHERE name = ?',
  );
  return {
    genesis: () => fact.get('genesis')?.value,
    head: () => newest.get()?.height ?? 0,
    blocks: function* () {
      for (const { height, committed } of all.each()) {
        const block = decodeCommitted(committed);
        if (!block.ok) throw new DamagedChainError(file, `block ${height} (${block.error})`);
        yield block.value;
      }
    },
    check: (trust) => {
      checkBlocks(store, file, trust);
      checkState(store, file);
    },
    state: (key) => one.get(key)?.value,
    close: () => store.close(),
  };
};
