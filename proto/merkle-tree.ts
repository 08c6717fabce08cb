/**
 * The Merkle tree of the versioned state; proto/merkle.ts defines its hashes. Trees are immutable and share unchanged nodes, so a
 * fork costs only its changes and an old version stays readable while it is referenced. The shape depends only on the set of keys,
 * not on the order of the writes.
 *
 * The tree stores the hashes of values, not the values. Neighbouring leaves are grouped into pages, and hashes are Latin-1 strings,
 * because a 32-byte array takes 250 bytes of heap and a state has a million of them.
 */
import { utf8 } from './bytes.ts';
import { type Change, DEPTH_MAX, LEAF_DOMAIN, type MerkleProof, NODE_DOMAIN } from './merkle.ts';
import type { Hasher } from './pair-hash.ts';

type Page = {
  readonly kind: 'page';
  readonly hash: string;
  /** The leaves in ascending order. Each is SHA-256(key), which is its path from the root, followed by SHA-256(value). */
  readonly leaves: string;
  /** False for a page that was loaded from disk and whose leaves have not been verified against its hash yet. */
  isChecked: boolean;
};
type Branch = {
  readonly kind: 'branch';
  readonly hash: string;
  readonly left: Tree;
  readonly right: Tree;
};
/** One version of the state; null is the empty state. */
export type Tree = Page | Branch | null;

/**
 * A page as it is stored. The root has place 1, and the children of place p have places 2p and 2p + 1. The bytes are the page's hash
 * followed by its leaves.
 */
export type StoredPage = { readonly place: number; readonly bytes: Uint8Array };

const HASH = 32;
const LEAF = 2 * HASH;
/** More leaves save memory, fewer save hashes at each write. */
const PAGE_MAX = 8 * LEAF;
/** Pages at this depth are not split, so that places stay safe integers. In practice no page gets this deep. */
const SPLIT_DEPTH_MAX = 48;
const EMPTY_HASH = '\0'.repeat(HASH);

const textOf = (bytes: Uint8Array): string =>
  String.fromCharCode.apply(null, bytes as unknown as number[]);

const bytesOf = (text: string): Uint8Array => {
  const bytes = new Uint8Array(text.length);
  for (let k = 0; k < text.length; k += 1) bytes[k] = text.charCodeAt(k);
  return bytes;
};

/** Hashes a domain separator and two hashes, each given as a string and an offset. It reuses one private input buffer. */
const pairHash = (domain: Uint8Array) => {
  const { length } = domain;
  const input = new Uint8Array(length + LEAF);
  input.set(domain);
  return (one: string, from: number, other: string, at: number, crypto: Hasher): string => {
    for (let k = 0; k < HASH; k += 1) {
      input[length + k] = one.charCodeAt(from + k);
      input[length + HASH + k] = other.charCodeAt(at + k);
    }
    return textOf(crypto.sha256(input));
  };
};
const leafHash = pairHash(LEAF_DOMAIN);
const nodeHash = pairHash(NODE_DOMAIN);

const bitOf = (text: string, at: number, depth: number): number =>
  (text.charCodeAt(at + (depth >> 3)) >> (7 - (depth & 7))) & 1;

const hashOf = (tree: Tree): string => (tree === null ? EMPTY_HASH : tree.hash);

/** Returns the offset of the first leaf in [from, to) whose path goes right at `depth`. */
const middleOf = (leaves: string, from: number, to: number, depth: number): number => {
  let at = from;
  while (at < to && bitOf(leaves, at, depth) === 0) at += LEAF;
  return at;
};

/** Computes the root hash of the subtree with the leaves in [from, to). */
const hashBelow = (
  leaves: string,
  from: number,
  to: number,
  depth: number,
  crypto: Hasher,
): string => {
  if (from === to) return EMPTY_HASH;
  if (to - from === LEAF) return leafHash(leaves, from, leaves, from + HASH, crypto);
  const middle = middleOf(leaves, from, to, depth);
  const left = hashBelow(leaves, from, middle, depth + 1, crypto);
  return nodeHash(left, 0, hashBelow(leaves, middle, to, depth + 1, crypto), 0, crypto);
};

const leavesOf = (page: Page | null, depth: number, crypto: Hasher): string => {
  if (page === null) return '';
  if (!page.isChecked) {
    const hash = hashBelow(page.leaves, 0, page.leaves.length, depth, crypto);
    if (hash !== page.hash) throw new Error('the stored state is damaged: a page has another hash');
    page.isChecked = true;
  }
  return page.leaves;
};

const branchOf = (left: Tree, right: Tree, crypto: Hasher): Branch => ({
  kind: 'branch',
  hash: nodeHash(hashOf(left), 0, hashOf(right), 0, crypto),
  left,
  right,
});

/** Joins two subtrees, and merges them into one page if few enough leaves remain. */
const join = (left: Tree, right: Tree, crypto: Hasher): Tree => {
  if (left === null && right === null) return null;
  if (left?.kind === 'branch' || right?.kind === 'branch') return branchOf(left, right, crypto);
  const size = (left?.leaves.length ?? 0) + (right?.leaves.length ?? 0);
  if (size > PAGE_MAX) return branchOf(left, right, crypto);
  const isChecked = (left?.isChecked ?? true) && (right?.isChecked ?? true);
  // `join` makes a flat string, whereas `+` would keep both parts in memory.
  const leaves = [left?.leaves ?? '', right?.leaves ?? ''].join('');
  const hash =
    size === LEAF ? hashOf(left ?? right) : nodeHash(hashOf(left), 0, hashOf(right), 0, crypto);
  return { kind: 'page', hash, leaves, isChecked };
};

/** Builds a subtree from sorted leaves. */
const build = (
  leaves: readonly string[],
  from: number,
  to: number,
  depth: number,
  crypto: Hasher,
): Tree => {
  if (from === to) return null;
  if ((to - from) * LEAF <= PAGE_MAX || depth >= SPLIT_DEPTH_MAX) {
    const text = leaves.slice(from, to).join('');
    const hash = hashBelow(text, 0, text.length, depth, crypto);
    return { kind: 'page', hash, leaves: text, isChecked: true };
  }
  const middle = splitAt(from, to, (k) => bitOf(leaves[k] as string, 0, depth));
  const left = build(leaves, from, middle, depth + 1, crypto);
  return branchOf(left, build(leaves, middle, to, depth + 1, crypto), crypto);
};

/** Finds the first index in [from, to) whose bit is 1. All zeros must come before the ones. */
const splitAt = (from: number, to: number, bit: (index: number) => number): number => {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (bit(middle) === 0) low = middle + 1;
    else high = middle;
  }
  return low;
};

/** A write or a removal (null) of a leaf. */
type Step = { readonly path: string; readonly leaf: string | null };

/** The leaves of a page after the steps in [from, to), ascending. */
const changed = (
  leaves: string,
  steps: readonly Step[],
  from: number,
  to: number,
): readonly string[] => {
  const kept: string[] = [];
  let next = from;
  const take = (): void => {
    const { leaf } = steps[next++] as Step;
    if (leaf !== null) kept.push(leaf);
  };
  for (let at = 0; at < leaves.length; at += LEAF) {
    const leaf = leaves.slice(at, at + LEAF);
    const path = leaf.slice(0, HASH);
    while (next < to && (steps[next] as Step).path < path) take();
    if (next < to && (steps[next] as Step).path === path) take();
    else kept.push(leaf);
  }
  while (next < to) take();
  return kept;
};

const apply = (
  tree: Tree,
  steps: readonly Step[],
  from: number,
  to: number,
  depth: number,
  crypto: Hasher,
): Tree => {
  if (from === to) return tree;
  if (tree === null || tree.kind === 'page') {
    const leaves = leavesOf(tree, depth, crypto);
    const after = changed(leaves, steps, from, to);
    const isSame = after.length * LEAF === leaves.length && after.join('') === leaves;
    return isSame ? tree : build(after, 0, after.length, depth, crypto);
  }
  const middle = splitAt(from, to, (k) => bitOf((steps[k] as Step).path, 0, depth));
  const left = apply(tree.left, steps, from, middle, depth + 1, crypto);
  const right = apply(tree.right, steps, middle, to, depth + 1, crypto);
  return left === tree.left && right === tree.right ? tree : join(left, right, crypto);
};

/** A new version with these changes; of several changes of one key the last counts. */
export const update = (tree: Tree, changes: Iterable<Change>, crypto: Hasher): Tree => {
  const steps: Step[] = [];
  for (const [key, value] of changes) {
    const path = textOf(crypto.sha256(utf8(key)));
    steps.push({ path, leaf: value === null ? null : path + textOf(crypto.sha256(value)) });
  }
  steps.sort((a, b) => (a.path < b.path ? -1 : a.path > b.path ? 1 : 0));
  const last = steps.filter(({ path }, k) => steps[k + 1]?.path !== path);
  return apply(tree, last, 0, last.length, 0, crypto);
};

export const rootOf = (tree: Tree): Uint8Array => bytesOf(hashOf(tree));

/** Follows a path to its page. Returns the page's leaves ('' if there is no page) and the sibling hashes along the path. */
const descend = (tree: Tree, path: string, crypto: Hasher) => {
  const siblings: string[] = [];
  let node = tree;
  while (node?.kind === 'branch') {
    const isLeft = bitOf(path, 0, siblings.length) === 0;
    siblings.push(hashOf(isLeft ? node.right : node.left));
    node = isLeft ? node.left : node.right;
  }
  const leaves = leavesOf(node, siblings.length, crypto);
  return { leaves, siblings };
};

/** A proof that the key has its value in this version, or that it has none. */
export const prove = (tree: Tree, key: string, crypto: Hasher): MerkleProof => {
  const path = textOf(crypto.sha256(utf8(key)));
  const { leaves, siblings } = descend(tree, path, crypto);
  let from = 0;
  let to = leaves.length;
  while (to - from > LEAF && siblings.length < DEPTH_MAX) {
    const depth = siblings.length;
    const middle = middleOf(leaves, from, to, depth);
    const isLeft = bitOf(path, 0, depth) === 0;
    const [start, end] = isLeft ? [middle, to] : [from, middle];
    siblings.push(hashBelow(leaves, start, end, depth + 1, crypto));
    if (isLeft) to = middle;
    else from = middle;
  }
  const end = leaves.slice(from, to);
  const isOther = end !== '' && !end.startsWith(path);
  return {
    siblings: siblings.map((hash) => bytesOf(hash === EMPTY_HASH ? '' : hash)),
    other: isOther
      ? { path: bytesOf(end.slice(0, HASH)), valueHash: bytesOf(end.slice(HASH)) }
      : null,
  };
};

/** SHA-256 of the value that the key has in this version, or null. */
export const valueHashOf = (tree: Tree, key: string, crypto: Hasher): Uint8Array | null => {
  const path = textOf(crypto.sha256(utf8(key)));
  const { leaves } = descend(tree, path, crypto);
  for (let at = 0; at < leaves.length; at += LEAF) {
    if (leaves.startsWith(path, at)) return bytesOf(leaves.slice(at + HASH, at + LEAF));
  }
  return null;
};

/** Returns the page writes that turn the stored tree `before` into `after`. Null removes a page. */
export const changedPages = (
  before: Tree,
  after: Tree,
  place = 1,
  changes: [place: number, bytes: Uint8Array | null][] = [],
): readonly (readonly [place: number, bytes: Uint8Array | null])[] => {
  if (before === after) return changes;
  if (after?.kind === 'page') changes.push([place, bytesOf(after.hash + after.leaves)]);
  else if (before?.kind === 'page') changes.push([place, null]);
  const [left, right] = childrenOf(before);
  const [newLeft, newRight] = childrenOf(after);
  changedPages(left, newLeft, 2 * place, changes);
  return changedPages(right, newRight, 2 * place + 1, changes);
};

const childrenOf = (tree: Tree): readonly [Tree, Tree] =>
  tree?.kind === 'branch' ? [tree.left, tree.right] : [null, null];

/**
 * Rebuilds a stored tree, whose root the caller must verify. The leaves of a page are verified at first use, because hashing all
 * pages takes seconds. A damaged page throws at that point.
 */
export const treeOfPages = (pages: Iterable<StoredPage>, crypto: Hasher): Tree => {
  const levels = Array.from({ length: SPLIT_DEPTH_MAX + 1 }, () => new Map<number, Tree>());
  for (const { place, bytes } of pages) {
    const hash = textOf(bytes.subarray(0, HASH));
    const leaves = textOf(bytes.subarray(HASH));
    const depth = place.toString(2).length - 1;
    levels[depth]?.set(place, { kind: 'page', hash, leaves, isChecked: false });
  }
  for (let depth = SPLIT_DEPTH_MAX; depth > 0; depth -= 1) {
    const level = levels[depth] as Map<number, Tree>;
    const above = levels[depth - 1] as Map<number, Tree>;
    for (const place of level.keys()) {
      const left = place - (place % 2);
      if (above.has(left / 2)) continue; // the parent was built when the sibling was visited
      const [one, other] = [level.get(left) ?? null, level.get(left + 1) ?? null];
      above.set(left / 2, branchOf(one, other, crypto));
    }
    level.clear();
  }
  return levels[0]?.get(1) ?? null;
};
