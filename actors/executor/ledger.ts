/** The committed part of the chain: the head, the state values that execution reads, the expiries and recent versions. */
import { hex } from '#proto/bytes.ts';
import type { Header } from '#proto/consensus/header.ts';
import type { HashHex } from '#proto/consensus/shape.ts';
import type { Genesis } from '#proto/genesis.ts';
import { headerOfGenesis } from '#proto/genesis-state.ts';
import type { Change } from '#proto/merkle.ts';
import { rootOf, type Tree, update } from '#proto/merkle-tree.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { type Agenda, agenda, type Due, isRecord, note, noteDues } from './agenda.ts';
import { indexPolicies, type PolicyIndex } from './policy-index.ts';
import type { Rules } from './rules.ts';
import { headVersion, type Version } from './version.ts';

export type Ledger = {
  readonly rules: Rules;
  readonly horizonBlocks: number;
  readonly book: Agenda;
  /** The values of the committed state by key, except for records, whose values are only on disk. */
  readonly values: Map<string, Uint8Array>;
  readonly policies: PolicyIndex;
  /** The newest versions by height, ascending, with the head last. Older ones are rebuilt from disk. */
  readonly recent: Map<number, { readonly tree: Tree; readonly changes: number }>;
  /** Hashes of committed blocks within the horizon, ascending by height. */
  readonly heights: Map<HashHex, number>;
  head: Version;
  /** Encoded anchor proof of the head; empty at genesis. */
  proof: Uint8Array;
};

/** The data loaded from the store for a chain that has blocks. */
export type Stored = {
  readonly tree: Tree;
  /** The values of all keys except records. */
  readonly values: readonly Change[];
  /** The expiry times of all nonces, and those of anomalies and evidence up to `duesMs`. */
  readonly dues: readonly Due[];
  readonly duesMs: number;
  readonly head: { readonly header: Header; readonly proof: Uint8Array };
  /** The hashes of the blocks within the horizon, newest first. */
  readonly hashes: readonly { readonly height: number; readonly hash: HashHex }[];
};

/** The limit on changed keys across the recent versions. Each changed key takes about 3 KB of memory. */
const RECENT_CHANGES_MAX = 8192;
/** Proofs are asked for within a few blocks, so a quiet chain need not fill that limit. */
const RECENT_BLOCKS_MAX = 128;

const ledgerOf = (
  rules: Rules,
  horizonBlocks: number,
  head: Version,
  values: readonly Change[],
  duesMs: number,
): Ledger => {
  const ledger: Ledger = {
    rules,
    horizonBlocks,
    book: agenda(rules.parameters, duesMs),
    values: new Map(),
    policies: new Map(),
    recent: new Map([[head.header.height, { tree: head.tree, changes: 0 }]]),
    heights: new Map([[head.hash, head.header.height]]),
    head,
    proof: new Uint8Array(0),
  };
  take(ledger, values);
  return ledger;
};

/** Applies the writes of a block, or the values loaded from the store, to the ledger. */
const take = ({ book, values, policies }: Ledger, changes: Iterable<Change>): void => {
  for (const [key, value] of changes) {
    note(book, key, value);
    if (isRecord(key)) continue;
    if (value === null) values.delete(key);
    else values.set(key, value);
  }
  indexPolicies(policies, changes);
};

/** Creates the ledger of a new chain from its genesis. */
export const beginLedger = (
  rules: Rules,
  horizonBlocks: number,
  genesis: Genesis,
  genesisChanges: readonly Change[],
): Ledger => {
  const header = headerOfGenesis(genesis, rules.crypto);
  const tree = update(null, genesisChanges, rules.crypto);
  const head = headVersion(header, tree, rules.crypto);
  return ledgerOf(rules, horizonBlocks, head, genesisChanges, header.timeMs);
};

/** Restores the ledger from the store. Returns an error if the stored state does not match the head's state root. */
export const restoreLedger = (
  rules: Rules,
  horizonBlocks: number,
  stored: Stored,
): Result<Ledger, string> => {
  const { header, proof } = stored.head;
  const root = hex(rootOf(stored.tree));
  if (root !== header.stateRoot) {
    return err(`the stored state at height ${header.height} has root ${root}`);
  }
  const head = headVersion(header, stored.tree, rules.crypto);
  const ledger = ledgerOf(rules, horizonBlocks, head, stored.values, stored.duesMs);
  noteDues(ledger.book, stored.dues);
  ledger.proof = proof;
  ledger.heights.clear();
  for (const { hash, height } of stored.hashes.toReversed()) ledger.heights.set(hash, height);
  return ok(ledger);
};

/** Makes an executed child of the head the new head. Call it for each block, oldest first. */
export const seal = (ledger: Ledger, version: Version, proof: Uint8Array): void => {
  const { head, recent, heights, horizonBlocks } = ledger;
  if (version.parent !== head) throw new Error('a block sealed on something else than the head');
  take(ledger, version.changes);
  version.parent = null;
  ledger.head = version;
  ledger.proof = proof;
  const { height } = version.header;
  recent.set(height, { tree: version.tree, changes: version.changes.size });
  let changes = 0;
  for (const one of recent.values()) changes += one.changes;
  const oldest = height - Math.min(horizonBlocks, RECENT_BLOCKS_MAX) + 1;
  for (const [at, one] of recent) {
    if (at === height || (changes <= RECENT_CHANGES_MAX && at >= oldest)) break;
    recent.delete(at);
    changes -= one.changes;
  }
  heights.set(version.hash, height);
  for (const [hash, at] of heights) {
    if (at > height - horizonBlocks) break;
    heights.delete(hash);
  }
};
