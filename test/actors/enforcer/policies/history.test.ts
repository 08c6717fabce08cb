import { expect, test } from 'vitest';
import {
  archive,
  type Entry,
  HISTORY_MAX,
  newRegistry,
} from '#actors/enforcer/policies/registry.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, updateOf } from '../policies.ts';

const policy = committedPolicy();
const home = agentHome(policy.state.committedMs + 100);
const DAY_MS = 86_400_000;

test('what became of a policy can be looked up the next day, and after a restart', async () => {
  const ended = [{ status: 'expired', appliedAtMs: home.nowMs }];
  const before = await home.begin();
  await before.receive(updateOf(policy));
  home.nowMs += DAY_MS;
  await before.tell({ kind: 'tick' });
  await before.tell({ kind: 'tick' });
  expect(await viewsOf(before, [policy.policyId, 'unknown'])).toMatchObject(ended);
  await home.end();
  const after = await home.begin();
  expect(await viewsOf(after, [policy.policyId])).toMatchObject(ended);
  expect(await viewsOf(after)).toEqual([]);
});

test('a full history drops what ended first, but not the stored row of a new policy with the same id', () => {
  const entry = (k: number, status = 'expired') => ({ id: `p${k}`, status, expiresMs: k }) as Entry;
  const registry = newRegistry(
    Array.from({ length: HISTORY_MAX + 1 }, (_, k) => entry(HISTORY_MAX - k)),
  );
  expect(archive(registry, DAY_MS)).toEqual(['p0']);
  for (const one of [entry(1, 'applied'), entry(5000), entry(5001)])
    registry.entries.set(one.id, one);
  expect(archive(registry, DAY_MS)).toEqual(['p2']);
  expect(registry.history.size).toBe(HISTORY_MAX);
});
