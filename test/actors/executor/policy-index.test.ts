import fc from 'fast-check';
import { expect, test } from 'vitest';
import { indexPolicies, type PolicyIndex, policiesOn } from '#actors/executor/policy-index.ts';
import type { Change } from '#proto/merkle.ts';
import { anomalyKey, encodeState, policyKey } from '#proto/state.ts';

const SEED = 20_261_218;
const NOW_MS = 1000;
const write = (id: string, height: number, expiresMs = NOW_MS + 1, status = 'active'): Change => [
  policyKey(id),
  encodeState({
    status,
    height,
    expiresMs,
    action: 'drop',
    targets: [`2001:db8::${id}`],
    anomaly: '',
  }),
];
const all = {
  beforeHeight: 0,
  beforeId: '',
  which: 'all',
  atMs: NOW_MS,
  limit: 100,
  search: '',
} as const;

test('a list is the newest first, and in force is what is neither removed nor over', () => {
  const index: PolicyIndex = new Map();
  indexPolicies(index, [write('b', 1), write('a', 1), write('over', 1, NOW_MS)]);
  indexPolicies(index, [write('c', 2), [anomalyKey('x'), encodeState({})]]);
  indexPolicies(index, [write('b', 3, NOW_MS + 1, 'removed')]);
  expect(policiesOn(index, all)).toEqual(['b', 'c', 'over', 'a']);
  expect(policiesOn(index, { ...all, which: 'active' })).toEqual(['c', 'a']);
  expect(policiesOn(index, { ...all, which: 'over' })).toEqual(['b', 'over']);
  indexPolicies(index, [[policyKey('b'), null]]);
  expect(policiesOn(index, { ...all, beforeHeight: 2, beforeId: 'c' })).toEqual(['over', 'a']);
});

test('a search finds what has each of its words, in whatever case', () => {
  const index: PolicyIndex = new Map();
  indexPolicies(index, [write('a', 1), write('b', 1), write('over', 1, NOW_MS)]);
  const found = (search: string) => policiesOn(index, { ...all, search });
  expect(found('2001:DB8::b')).toEqual(['b']);
  expect(found('drop  2001:db8')).toEqual(['over', 'b', 'a']);
  expect(found('reject 2001:db8')).toEqual([]);
  expect(
    policiesOn(index, { ...all, search: 'drop', limit: 1, beforeHeight: 1, beforeId: 'b' }),
  ).toEqual(['a']);
});

test('a search finds an address however it and the target are spelled', () => {
  const index: PolicyIndex = new Map();
  const policy = { status: 'active', height: 1, expiresMs: 0, action: 'drop', anomaly: '' };
  const targets = ['198.51.100.7', '2001:db8:7::/64'];
  indexPolicies(index, [write('a', 1), write('0:00b', 1)]);
  indexPolicies(index, [[policyKey('c'), encodeState({ ...policy, targets })]]);
  const found = (search: string) => policiesOn(index, { ...all, search });
  // The kernel's firewall log writes every digit, and a dual-stack server logs IPv4 clients as mapped addresses.
  expect(found('2001:0db8:0000:0000:0000:0000:0000:000a')).toEqual(['a']);
  expect(found('drop ::FFFF:198.51.100.7')).toEqual(['c']);
  expect(found('2001:db8:7:0::/64')).toEqual(['c']);
  expect(found('2001:db8::b')).toEqual(['0:00b']);
  expect(found('2001:db8::0:0')).toContain('0:00b');
});

test('an index made anew from the state, in whatever order, lists the same as one that grew block by block', () => {
  const ids = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
  const blocks = fc.array(
    fc.uniqueArray(fc.record({ id: ids, isGone: fc.boolean() }), {
      selector: ({ id }) => id,
    }),
  );
  fc.assert(
    fc.property(blocks, (chain) => {
      const grown: PolicyIndex = new Map();
      const state = new Map<string, Uint8Array>();
      chain.forEach((writes, k) => {
        const changes = writes.map(({ id, isGone }): Change => {
          return isGone ? [policyKey(id), null] : write(id, k + 1);
        });
        indexPolicies(grown, changes);
        for (const [key, value] of changes) {
          if (value === null) state.delete(key);
          else state.set(key, value);
        }
      });
      const anew: PolicyIndex = new Map();
      indexPolicies(anew, [...state].reverse());
      expect([...anew]).toEqual([...grown]);
    }),
    { seed: SEED },
  );
});
