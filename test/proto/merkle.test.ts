import fc from 'fast-check';
import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { concat, equal, hex, utf8 } from '#proto/bytes.ts';
import { encodeCanonical } from '#proto/cbor.ts';
import { type Change, decodeProof, encodeProof, verifyProof } from '#proto/merkle.ts';
import {
  changedPages,
  prove,
  rootOf,
  type StoredPage,
  type Tree,
  treeOfPages,
  update,
  valueHashOf,
} from '#proto/merkle-tree.ts';

const SEED = 20_260_711;
const everyKey = Array.from({ length: 40 }, (_, k) => `key/${k}`);
const keys = fc.constantFrom(...everyKey);
const change = fc.tuple(keys, fc.option(fc.uint8Array({ maxLength: 4 }), { nil: null }));
const blocks = fc.array(fc.array(change, { maxLength: 12 }), { maxLength: 12 });
const check = <T extends unknown[]>(property: fc.IProperty<T>, numRuns = 100): void =>
  fc.assert(property, { seed: SEED, numRuns });

/** A reference implementation, which computes the root from the leaves alone and reuses no nodes. */
const naiveRoot = (state: ReadonlyMap<string, Uint8Array>): Uint8Array => {
  type Item = { path: Uint8Array; value: Uint8Array };
  const bit = (path: Uint8Array, depth: number) => (path[depth >> 3]! >> (7 - (depth % 8))) & 1;
  const at = (items: readonly Item[], depth: number): Uint8Array => {
    if (items.length === 0) return new Uint8Array(32);
    if (items.length === 1) {
      const { path, value } = items[0]!;
      return crypto.sha256(concat(utf8('STATE_LEAF_V1'), path, crypto.sha256(value)));
    }
    const left = at(
      items.filter((item) => bit(item.path, depth) === 0),
      depth + 1,
    );
    const right = at(
      items.filter((item) => bit(item.path, depth) === 1),
      depth + 1,
    );
    return crypto.sha256(concat(utf8('STATE_NODE_V1'), left, right));
  };
  const items = [...state].map(([key, value]) => ({ path: crypto.sha256(utf8(key)), value }));
  return at(items, 0);
};

const applyTo = (state: Map<string, Uint8Array>, changes: readonly Change[]): void => {
  for (const [key, value] of changes) {
    if (value === null) state.delete(key);
    else state.set(key, value);
  }
};

test('the root after any history is the root of what is left, whatever the order', () => {
  check(
    fc.property(blocks, (history) => {
      const model = new Map<string, Uint8Array>();
      let tree: Tree = null;
      for (const changes of history) {
        applyTo(model, changes);
        tree = update(tree, changes, crypto);
        expect(hex(rootOf(tree))).toBe(hex(naiveRoot(model)));
      }
      for (const key of everyKey) {
        const value = model.get(key);
        const hash = value === undefined ? null : crypto.sha256(value);
        expect(valueHashOf(tree, key, crypto)).toEqual(hash);
      }
    }),
  );
});

test('an old version reads as it was after later updates', () => {
  check(
    fc.property(blocks, (history) => {
      const versions: [Tree, Map<string, Uint8Array>][] = [[null, new Map()]];
      for (const changes of history) {
        const [tree, model] = versions.at(-1)!;
        const next = new Map(model);
        applyTo(next, changes);
        versions.push([update(tree, changes, crypto), next]);
      }
      for (const [tree, model] of versions) {
        expect(hex(rootOf(tree))).toBe(hex(naiveRoot(model)));
      }
    }),
    30,
  );
});

test('every key proves its value or its absence, and nothing else', () => {
  check(
    fc.property(fc.array(change, { maxLength: 40 }), keys, (changes, key) => {
      const tree = update(null, changes, crypto);
      const value = new Map(changes).get(key) ?? null;
      const proof = prove(tree, key, crypto);
      const root = rootOf(tree);
      expect(verifyProof(root, key, value, proof, crypto)).toBe(true);
      expect(decodeProof(encodeProof(proof))).toEqual({ ok: true, value: proof });
      expect(verifyProof(root, key, utf8('another'), proof, crypto)).toBe(false);
      expect(verifyProof(root, `${key}?`, value ?? utf8('x'), proof, crypto)).toBe(false);
      if (value !== null) expect(verifyProof(root, key, null, proof, crypto)).toBe(false);
      const other = rootOf(update(tree, [['more', utf8('1')]], crypto));
      expect(verifyProof(other, key, value, proof, crypto)).toBe(false);
    }),
  );
});

test('a present key has no proof of absence by a shorter way or by its own leaf', () => {
  const tree = update(
    null,
    Array.from({ length: 64 }, (_, k): Change => [`k${k}`, utf8('v')]),
    crypto,
  );
  const proof = prove(tree, 'k7', crypto);
  const own = { path: crypto.sha256(utf8('k7')), valueHash: crypto.sha256(utf8('v')) };
  expect(verifyProof(rootOf(tree), 'k7', null, { ...proof, other: own }, crypto)).toBe(false);
  for (let length = 0; length < proof.siblings.length; length++) {
    const shorter = { siblings: proof.siblings.slice(0, length), other: null };
    expect(verifyProof(rootOf(tree), 'k7', null, shorter, crypto)).toBe(false);
  }
});

test('a leaf of another branch proves no absence', () => {
  const tree = update(
    null,
    Array.from({ length: 64 }, (_, k): Change => [`k${k}`, utf8('v')]),
    crypto,
  );
  const path = crypto.sha256(utf8('k7'));
  for (let k = 0; k < 64; k++) {
    const leaf = crypto.sha256(utf8(`k${k}`));
    if (equal(leaf, path)) continue;
    const { siblings } = prove(tree, `k${k}`, crypto);
    const other = { path: leaf, valueHash: crypto.sha256(utf8('v')) };
    expect(verifyProof(rootOf(tree), 'k7', null, { siblings, other }, crypto)).toBe(false);
  }
});

test('the cost of an update grows with what changed, not with the state', () => {
  let hashes = 0;
  const counting = {
    sha256: (bytes: Uint8Array) => {
      hashes += 1;
      return crypto.sha256(bytes);
    },
  };
  const many = Array.from({ length: 20_000 }, (_, k): Change => [`key/${k}`, utf8('v')]);
  const tree = update(null, many, counting);
  hashes = 0;
  const next = update(tree, [['key/77', utf8('w')]], counting);
  expect(hashes).toBeLessThan(40);
  expect(hex(rootOf(update(next, [['key/77', utf8('v')]], counting)))).toBe(hex(rootOf(tree)));
});

test('writing what is there already gives the very same version', () => {
  const tree = update(
    null,
    [
      ['a', utf8('1')],
      ['b', utf8('2')],
    ],
    crypto,
  );
  expect(
    update(
      tree,
      [
        ['a', utf8('1')],
        ['c', null],
      ],
      crypto,
    ),
  ).toBe(tree);
});

/** A store that receives only the changed pages. */
const storeOf = () => {
  const pages = new Map<number, Uint8Array>();
  return {
    write: (before: Tree, after: Tree): void => {
      for (const [place, bytes] of changedPages(before, after)) {
        if (bytes === null) pages.delete(place);
        else pages.set(place, bytes);
      }
    },
    pages: (): StoredPage[] => [...pages].map(([place, bytes]) => ({ place, bytes })),
  };
};

test('a store that writes the changed pages gives back the tree, which grows on as the first one', () => {
  check(
    fc.property(blocks, fc.array(change, { maxLength: 12 }), keys, (history, more, key) => {
      const store = storeOf();
      let tree: Tree = null;
      for (const changes of history) {
        const next = update(tree, changes, crypto);
        store.write(tree, next);
        tree = next;
      }
      const restored = treeOfPages(store.pages(), crypto);
      expect(rootOf(restored)).toEqual(rootOf(tree));
      expect(prove(restored, key, crypto)).toEqual(prove(tree, key, crypto));
      expect(rootOf(update(restored, more, crypto))).toEqual(rootOf(update(tree, more, crypto)));
    }),
  );
});

test('a stored page with a changed leaf is never believed', () => {
  const changes = Array.from({ length: 64 }, (_, k): Change => [`k${k}`, utf8('v')]);
  const store = storeOf();
  store.write(null, update(null, changes, crypto));
  const pages = store.pages().map(({ place, bytes }) => {
    const other = bytes.slice();
    other[other.length - 1]! ^= 1;
    return { place, bytes: other };
  });
  const restored = treeOfPages(pages, crypto);
  expect(() => prove(restored, 'k7', crypto)).toThrow('damaged');
  expect(() => update(restored, [['k7', utf8('w')]], crypto)).toThrow('damaged');
});

test('bytes that are no proof are refused', () => {
  const none = new Uint8Array(0);
  const others = [[none], [1, none], [none, 1], [none, none, none]].map((other) => [[], other]);
  const shapes = [1, [1, []], [[1], []], [[], [], 1], ...others].map((one) => encodeCanonical(one));
  for (const bytes of [none, utf8('x'), ...shapes]) {
    expect(decodeProof(bytes)).toEqual({ ok: false, error: 'malformed' });
  }
});
