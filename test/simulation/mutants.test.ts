import { expect, test } from 'vitest';
import { drawFaults, type FaultKind } from '#test/kit/simulator/faults.ts';
import type { Violation } from '#test/kit/simulator/invariants.ts';
import { MUTANTS } from '#test/kit/simulator/mutants.ts';
import { random } from '#test/kit/simulator/random.ts';
import { shrink } from '#test/kit/simulator/shrink.ts';
import { type RunOptions, run } from '#test/kit/simulator/simulator.ts';

const SEEDS_MAX = 120;
/**
 * The seeds that caught the hardest mutants, which are tried first. If a mutant survives its seed after a change
 * to the state machine, the search begins again at the first seed.
 */
const CAUGHT_AT: { readonly [mutant: string]: number } = {
  'commit by height': 45,
  'no lock: vote for a block that rests on nothing': 15,
  'vote on any TC of the last view': 3,
  'vote twice a view': 2,
  'TC: minimum for maximum': 2,
  'a signer counts as often as it signs': 3,
  'certificates are taken on trust': 3,
  'propose again in the same view': 4,
};
const FIRST = 1;
/** Faults that expose a wrong voting rule: QCs that few validators know, and a leader that exploits this. */
const HARSH: readonly FaultKind[] = ['withhold', 'forge', 'drop'];
/** Faults that expose mistakes in persistence. */
const CRASHING: readonly FaultKind[] = ['crash', 'lost-fsync', 'delay'];

/** Short timeouts give more views, including more that only a few validators see. */
const HASTY = { viewTimeoutStartMs: 500, viewTimeoutMinMs: 300, viewTimeoutMaxMs: 1_000 };

const worldOf = (seed: number): RunOptions => {
  const faults = [HARSH, CRASHING, drawFaults(random(seed ^ 0x5eed))][seed % 3] ?? HARSH;
  const isCrash = faults === CRASHING;
  return {
    seed,
    n: 4,
    faults,
    twins: seed % 5 === 0 ? [0] : [],
    faultsMs: isCrash ? 15_000 : 60_000,
    limits: HASTY,
    transactions: isCrash ? 40 : 100,
  };
};

const firstViolation = (name: string): { seed: number; violation: Violation } | undefined => {
  const mutant = MUTANTS[name];
  if (mutant === undefined) return undefined;
  const all = Array.from({ length: SEEDS_MAX }, (_, k) => FIRST + k);
  for (const seed of [CAUGHT_AT[name] ?? FIRST, ...all]) {
    const { violation } = run({ ...worldOf(seed), mutant });
    if (violation !== undefined) return { seed, violation };
  }
  return undefined;
};

test.each(Object.keys(MUTANTS))('%s: caught', (name) => {
  const caught = firstViolation(name);
  expect(caught, `${SEEDS_MAX} seeds and no invariant broken`).toBeDefined();
});

test('a failing run shrinks to what it takes to fail', () => {
  const mutant = MUTANTS['show before it is durable'];
  const options = { ...worldOf(2), ...(mutant ? { mutant } : {}) };
  const least = shrink(options);
  expect(run(least).violation?.invariant).toBe(run(options).violation?.invariant);
  expect(least.faults).toEqual([]);
  expect(least.transactions).toBe(1);
});

test('there are at least a dozen', () => {
  expect(Object.keys(MUTANTS).length).toBeGreaterThanOrEqual(12);
});

test('the same worlds break nothing in the machine that is shipped', () => {
  for (const seed of new Set([FIRST, ...Object.values(CAUGHT_AT)])) {
    expect(run(worldOf(seed)).violation, `seed ${seed}`).toBeUndefined();
  }
});
