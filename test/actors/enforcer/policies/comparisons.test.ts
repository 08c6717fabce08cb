/** When the agent compares the firewall with its policies, while the backend keeps refusing new ones. */
import { expect, test } from 'vitest';
import { failed } from '#actors/enforcer/backends/backend.ts';
import { config } from '#actors/enforcer/config.ts';
import { type Commands, createCore, type Self } from '#actors/enforcer/core.ts';
import { crypto } from '#native/crypto.ts';
import { recorder } from '#runtime/recorder.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { entryOf } from '../../../integration/firewall/backends.ts';

const APART_MS = 2000;

test('a policy that fails every two seconds does not put off the comparison', () => {
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  state.signer = { pair: keys.enforcer, instance: 'agent', crypto };
  const fx = recorder<Self, Commands>();
  const nothing = { remove: [], renewed: [], held: [], refused: [], admitted: [], positions: [] };
  let dueMs = Number.POSITIVE_INFINITY;
  const comparedMs: number[] = [];
  for (let atMs = 0; atMs < 20_000; atMs += APART_MS) {
    if (dueMs <= atMs) {
      comparedMs.push(dueMs);
      core.step(state, { kind: 'reconcile' }, fx, atMs);
    }
    const entry = entryOf({ action: 'rate_limit', target: { ips: ['192.0.2.7'] } });
    const batch = { ...nothing, apply: [entry], sinceMs: atMs };
    const outcomes = [failed(entry, { code: 'not-enforceable', reason: 'no limits here' })];
    core.step(state, { kind: 'enforced', batch, outcomes }, fx, atMs);
    // A timer replaces the pending one with the same key.
    const timer = fx.take().findLast(({ key }) => key === 'reconcile');
    if (timer !== undefined) dueMs = atMs + Number(timer.delayMs);
  }
  expect(comparedMs).toEqual([5000, 11_000, 17_000]);
});
