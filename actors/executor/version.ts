/**
 * Versions of the chain's state: the committed head and the executed blocks above it, a tree of forks. A version
 * shares with its parent what its block did not change, so a fork costs what its block wrote.
 */

import { EMPTY } from '#proto/bytes.ts';
import type { PolicyWrite, Receipt } from '#proto/consensus/committed.ts';
import { blockHash, type Header } from '#proto/consensus/header.ts';
import type { HashHex } from '#proto/consensus/shape.ts';
import type { Crypto } from '#proto/crypto.ts';
import type { Tree } from '#proto/merkle-tree.ts';
import type { Agenda, Due } from './agenda.ts';

export type Version = {
  readonly hash: HashHex;
  readonly header: Header;
  readonly tree: Tree;
  /** Encoded block; empty for genesis and for a head read from the store. */
  readonly block: Uint8Array;
  readonly txIds: readonly Uint8Array[];
  readonly receipts: readonly Receipt[];
  readonly policies: readonly PolicyWrite[];
  /** What the block wrote (null: removed). */
  readonly changes: ReadonlyMap<string, Uint8Array | null>;
  /** The expiry times of the keys that the block wrote, in `dueOrder`. */
  readonly dues: readonly Due[];
  /** It is null for the committed head, whose ancestors are no longer needed. */
  parent: Version | null;
};

/** A head without its block: genesis, or one read from the store. */
export const headVersion = (header: Header, tree: Tree, crypto: Crypto): Version => ({
  hash: blockHash(header, crypto),
  header,
  tree,
  block: EMPTY,
  txIds: [],
  receipts: [],
  policies: [],
  changes: new Map(),
  dues: [],
  parent: null,
});

/** What execution reads of the committed head besides the tree. */
export type Committed = {
  readonly book: Agenda;
  /** The values by key, except for records. */
  readonly values: ReadonlyMap<string, Uint8Array>;
};

export type Branch = Committed & {
  readonly parent: Version;
  /** Uncommitted blocks from the parent downwards; empty on the head. */
  readonly uncommitted: readonly Version[];
};

export const branchOf = (parent: Version, { book, values }: Committed): Branch => {
  const uncommitted: Version[] = [];
  for (let at: Version = parent; at.parent !== null; at = at.parent) uncommitted.push(at);
  return { parent, uncommitted, book, values };
};

/** Whether `version` is `ancestor` or one of its descendants. */
export const descends = (version: Version, ancestor: Version): boolean => {
  for (let at: Version | null = version; at !== null; at = at.parent) {
    if (at === ancestor) return true;
  }
  return false;
};
