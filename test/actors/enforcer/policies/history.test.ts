import { expect, test } from 'vitest';
import { config } from '#actors/enforcer/config.ts';
import { type Commands, createCore, type Self } from '#actors/enforcer/core.ts';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import {
  archive,
  type Entry,
  HISTORY_MAX,
  newRegistry,
} from '#actors/enforcer/policies/registry.ts';
import { crypto } from '#native/crypto.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { recorder } from '#runtime/recorder.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { ruleOf } from '#test/kit/chain/messages.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, genesis, updateOf } from '../policies.ts';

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

test.each([
  ['a failed policy has ended', 1, 'failed', { entries: [{ id: 'p0' }], forgotten: [] }],
  ['its history is too long', HISTORY_MAX + 1, 'expired', { entries: [], forgotten: ['p0'] }],
])(
  'an agent restores its firewall before it saves that %s, because its disk may be full',
  (_, length, status, saved) => {
    const core = createCore(crypto);
    const state = core.init(config.parse({}));
    const fx = recorder<Self, Commands>();
    const commands = (message: Self) => {
      core.step(state, message, fx, home.nowMs);
      return fx.take().filter(({ effect }) => effect === 'io');
    };
    const entries = Array.from(
      { length },
      (_, k) =>
        ({ id: `p${k}`, rule: ruleOf({}), status, expiresMs: k + 1, endedAtMs: 0 }) as Entry,
    );
    const chain = { genesis, committee: genesisCommittee(genesis, crypto) };
    const disk = { entries, acks: [], admitted: [], positions: [0], sinceMs: 0 };
    const opened = { pair: keys.enforcer, host: NO_HOST, ...chain, ...disk };
    expect(commands({ kind: 'opened', ...opened })).toMatchObject([{ command: 'restore' }]);
    expect(commands({ kind: 'tick' })[0]).toMatchObject({ command: 'save', argument: saved });
  },
);
