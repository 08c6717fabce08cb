import { expect, test } from 'vitest';
import { drawFaults, FAULT_KINDS } from '#test/kit/simulator/faults.ts';
import { random } from '#test/kit/simulator/random.ts';
import { type RunOptions, type RunResult, run } from '#test/kit/simulator/simulator.ts';

const optionsOf = (seed: number): RunOptions => {
  const chance = random(seed ^ 0x5eed);
  const faults = drawFaults(chance);
  const n = chance.pick([4, 4, 4, 5, 7]);
  const transactions = 100;
  const faultsMs = 30_000;
  return {
    seed,
    n,
    faults,
    transactions,
    faultsMs,
    twins: chance.chance(0.3) ? [chance.int(0, n - 1)] : [],
  };
};

/** All pairs of a run's parameters, which are its faults, its number of validators and its number of twins. */
const pairsOf = ({ faults = [], n, twins = [] }: RunOptions): string[] => {
  const circumstances = [...faults, `${n} validators`, `${twins.length} twins`].sort();
  return circumstances.flatMap((one, k) =>
    circumstances.slice(k + 1).map((other) => `${one}, ${other}`),
  );
};

const DRAWN = 500;
/** The number of pairs to cover: two faults, a fault with a size or a twin count, and a size with a twin count. */
const PAIRS = (FAULT_KINDS.length * (FAULT_KINDS.length - 1)) / 2 + FAULT_KINDS.length * 5 + 3 * 2;

/**
 * Chooses seeds for pairwise testing, always taking the one that covers the most new pairs. Hundreds of
 * consecutive seeds would mostly repeat the same pairs.
 */
const pairwise = (): number[] => {
  const drawn = Array.from({ length: DRAWN }, (_, k) => ({
    seed: k + 1,
    pairs: pairsOf(optionsOf(k + 1)),
  }));
  const met = new Set<string>();
  const gainOf = ({ pairs }: { readonly pairs: readonly string[] }): number =>
    pairs.filter((pair) => !met.has(pair)).length;
  const seeds: number[] = [];
  for (;;) {
    const best = drawn.reduce((one, other) => (gainOf(other) > gainOf(one) ? other : one));
    if (gainOf(best) === 0) break;
    for (const pair of best.pairs) met.add(pair);
    seeds.push(best.seed);
  }
  expect(met.size).toBe(PAIRS);
  return seeds;
};

/** SIMULATION_SEED and SIMULATION_SEEDS select a range of consecutive seeds instead. Every failure prints its seed. */
const seedsOf = ({ SIMULATION_SEED, SIMULATION_SEEDS }: NodeJS.ProcessEnv): number[] => {
  if (SIMULATION_SEED === undefined && SIMULATION_SEEDS === undefined) return pairwise();
  const first = Number(SIMULATION_SEED ?? 1);
  return Array.from({ length: Number(SIMULATION_SEEDS ?? 1) }, (_, k) => first + k);
};

/** Whether a run had enough events and committed enough blocks to be meaningful. */
const counts = ({ stats }: RunResult): boolean => stats.events >= 5_000 && stats.heights >= 20;

test('seeds of at least three kinds of faults, every two of which meet: no invariant breaks, and everything ends committed', () => {
  const seeds = seedsOf(process.env);
  let counted = 0;
  for (const seed of seeds) {
    const options = optionsOf(seed);
    const result = run(options);
    const told = `seed ${seed}, n ${options.n}, ${options.faults?.join(' ')}`;
    expect(result.violation, told).toBeUndefined();
    expect(result.stats.silent, `${told}: an idle network makes no views`).toBe(true);
    if (counts(result)) counted += 1;
  }
  expect(counted).toBeGreaterThanOrEqual(Math.floor(seeds.length * 0.8));
});

test('the same seed gives the same trace, event for event', () => {
  const short = (seed: number): RunOptions => ({ ...optionsOf(seed), faultsMs: 8_000 });
  for (const seed of [3, 11, 42]) {
    const first = run(short(seed));
    const second = run(short(seed));
    expect(second.hash).toBe(first.hash);
    expect(run({ ...short(seed), seed: seed + 1 }).hash).not.toBe(first.hash);
  }
});

test('a healthy network changes no view and accuses nobody', () => {
  for (const n of [4, 5, 7, 10]) {
    const { violation, stats } = run({ seed: n, n });
    expect(violation).toBeUndefined();
    expect(stats.viewChanges).toBe(0);
    expect(stats.evidence).toEqual([]);
    expect(stats.heights).toBeGreaterThan(20);
  }
});

test.each([627, 693, 939, 2029])(
  'a validator that was cut off catches up although it asks for a block that its peers have committed: seed %i',
  (seed) => {
    expect(run(optionsOf(seed)).violation).toBeUndefined();
  },
);

test.each([703, 2564])(
  'the cluster comes to rest after a Byzantine validator has forwarded a transaction late: seed %i',
  (seed) => {
    expect(run(optionsOf(seed)).stats.silent).toBe(true);
  },
);
