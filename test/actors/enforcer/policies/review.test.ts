/** A policy's effect on clients decides whether the agent withdraws it early or releases its rate limit. */
import { expect, test } from 'vitest';
import type { PolicyEffect } from '#actors/enforcer/backends/backend.ts';
import { policyEffects } from '#actors/enforcer/backends/policy-effects.ts';
import { config } from '#actors/enforcer/config.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { reviewEffects } from '#actors/enforcer/policies/review.ts';
import type { Commands, Self, State } from '#actors/enforcer/state.ts';
import { recorder } from '#runtime/recorder.ts';
import { entryOf } from '../../../integration/firewall/backends.ts';

const NOW_MS = 1_000_000;
const NO_EFFECT: PolicyEffect = { knownPackets: 0, collateralPackets: 0, strangersPerS: undefined };

const agentWith = (more: Partial<Entry>) => {
  const target = { ips: ['192.0.2.7'], direction: 'ingress' as const };
  const entry: Entry = { ...entryOf({ action: 'rate_limit', target }), status: 'applied', ...more };
  const state = {
    config: config.parse({}),
    registry: { entries: new Map([[entry.id, entry]]) },
    approved: new Map(),
  } as unknown as State;
  const review = (effect: Partial<PolicyEffect>, atMs = NOW_MS) => {
    const fx = recorder<Self, Commands>(true);
    reviewEffects(state, new Map([[entry.id, { ...NO_EFFECT, ...effect }]]), fx, atMs);
    const enforce = fx.take().find((one) => one.command === 'enforce');
    return enforce?.argument as Commands['enforce'] | undefined;
  };
  return { entry, state, review };
};

test('a policy that stops known clients beyond the bound is taken back, held, and says why', () => {
  const { entry, review } = agentWith({ anomaly: 'anomaly-1' });
  expect(review({ knownPackets: 1000, collateralPackets: 1000 })).toBeUndefined();
  expect(entry).toMatchObject({ status: 'applied', knownPackets: 1000 });
  const told = review({ knownPackets: 1001, collateralPackets: 1001 });
  expect(told).toMatchObject({ remove: [entry], refused: [{ code: 'harms-known-clients' }] });
  expect(entry.status).toBe('held');
});

test('what an operator ordered or approved is not taken back', () => {
  const harm = { knownPackets: 5000, collateralPackets: 5000 };
  expect(agentWith({ anomaly: '' }).review(harm)).toBeUndefined();
  const { entry, state, review } = agentWith({ anomaly: 'anomaly-1' });
  state.approved = new Map([[entry.id, 'somebody']]);
  expect(review(harm)).toBeUndefined();
});

test('the harm that a policy has done counts on after a restart, unless it is approved', () => {
  const afterRestart = (isApproved: boolean): number | undefined => {
    const { entry, state, review } = agentWith({ anomaly: 'anomaly-1' });
    if (isApproved) state.approved = new Map([[entry.id, 'somebody']]);
    review({ knownPackets: 900, collateralPackets: 800 });
    const effects = policyEffects();
    effects.put(JSON.parse(JSON.stringify(entry)), NOW_MS);
    return effects.effects().get(entry.id)?.collateralPackets;
  };
  expect([afterRestart(false), afterRestart(true)]).toEqual([800, 0]);
});

test('a limit without anything to limit is released, and limits again when the attack is back', () => {
  const { entry, review } = agentWith({ anomaly: 'anomaly-1' });
  expect(review({ strangersPerS: 5 })).toBeUndefined();
  expect(review({ strangersPerS: 5 }, NOW_MS + 119_999)).toBeUndefined();
  expect(review({ strangersPerS: 5 }, NOW_MS + 120_000)).toMatchObject({ apply: [entry] });
  expect(entry.isReleased).toBe(true);
  expect(review({ strangersPerS: 5 }, NOW_MS + 300_000)).toBeUndefined();
  expect(review({ strangersPerS: 2000 }, NOW_MS + 330_000)).toMatchObject({ apply: [entry] });
  expect(entry.isReleased).toBe(false);
});

test('a limit that has something to limit now and then stays', () => {
  const { review } = agentWith({ anomaly: 'anomaly-1' });
  for (let k = 0; k < 10; k++) {
    const strangersPerS = k % 3 === 0 ? 2000 : 5;
    expect(review({ strangersPerS }, NOW_MS + k * 59_000)).toBeUndefined();
  }
});
