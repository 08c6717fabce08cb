/** Validators that lose their data folder and come back with their old key. */
import { expect, test } from 'vitest';
import type { Rules } from '#actors/replica/machine/rules.ts';
import { type Cluster, cluster } from '#test/kit/simulator/cluster.ts';
import type { FaultKind } from '#test/kit/simulator/faults.ts';
import { random } from '#test/kit/simulator/random.ts';
import { type RunOptions, run } from '#test/kit/simulator/simulator.ts';

const FIRST = Number(process.env.SIMULATION_SEED ?? 1);
const SEEDS = Number(process.env.SIMULATION_SEEDS ?? 8);
const FAULTS: readonly FaultKind[] = [
  ...(['drop', 'delay', 'duplicate', 'reorder', 'withhold'] as const),
  ...(['one-way', 'isolate', 'crash', 'lost-fsync', 'executor-restart', 'replay'] as const),
];
const FAULTS_MS = 10_000;
/** A mutant that keeps signing as if it had lost no data. */
const SHAMELESS: Partial<Rules> = { standing: () => 'member', forgot: () => false };

/** `count` of the validators lose their folder, one after the other. */
const worldOf = (seed: number, n: number, count: number): RunOptions => {
  const chance = random(seed);
  const places = Array.from({ length: n }, (_, place) => place);
  const losses = Array.from({ length: count }, (_, k) => {
    const [place] = places.splice(chance.int(0, places.length - 1), 1);
    return { place: place as number, atMs: (FAULTS_MS * (k + chance.real())) / count };
  });
  const faults = [chance.pick(FAULTS), chance.pick(FAULTS)];
  return { seed, n, faults, losses, faultsMs: FAULTS_MS, transactions: 30 };
};

test('as many lost folders as there may be faults: no fork, no second signature, and everybody commits everything', () => {
  for (let seed = FIRST; seed < FIRST + SEEDS; seed += 1) {
    const options = seed % 4 === 0 ? worldOf(seed, 7, 2) : worldOf(seed, 4, 1);
    const { violation, stats } = run(options);
    expect(violation, `seed ${seed}, ${options.faults?.join(' ')}`).toBeUndefined();
    expect(stats.heights, `seed ${seed}`).toBeGreaterThan(0);
  }
});

test('more lost folders than that end the chain, but never fork it', () => {
  for (let seed = FIRST; seed < FIRST + SEEDS / 2; seed += 1) {
    const { violation } = run({ ...worldOf(seed, 4, 3), calmMs: 10_000 });
    expect(['liveness after the network heals', undefined], `seed ${seed}`).toContain(
      violation?.invariant,
    );
  }
});

test('a liar who confirms every key as new makes no member of a validator that has lost its folder', () => {
  for (let seed = FIRST; seed < FIRST + SEEDS; seed += 1) {
    const world = worldOf(seed, 4, 1);
    const faults = ['forge', ...(world.faults ?? [])] as const;
    const { violation } = run({ ...world, faults, calmMs: 10_000 });
    expect(['liveness after the network heals', undefined], `seed ${seed}`).toContain(
      violation?.invariant,
    );
  }
});

test('a validator that signs on without its memory is caught in the same worlds', () => {
  const verdicts = [1, 2, 3].map(
    (seed) => run({ ...worldOf(seed, 4, 1), mutant: SHAMELESS }).violation?.invariant,
  );
  expect(verdicts).toContain('who has lost what it signed signs nothing');
});

/** View v is led by v1, v2, v3, v4, v1, ... */
const four = (options: Partial<RunOptions> = {}, late: readonly number[] = []): Cluster => {
  const made = cluster({ seed: 1, n: 4, leaders: (view) => (view - 1) % 4, ...options }, late);
  made.pass(100);
  return made;
};

/** v4 misses the first block; v1 and v2, which have signed it, forget it; then v3 is away. */
const twoLosses = (mutant: Partial<Rules>): Cluster => {
  const made = four({ mutant, only: 'agreement' });
  made.cutOff(3);
  made.bring(1, [0, 1, 2]);
  made.pass(2_000);
  for (const place of [0, 1]) made.lose(place);
  made.heal();
  made.cutOff(2);
  for (const place of [0, 1]) made.restart(place);
  made.bring(2, [0, 1, 3]);
  made.pass(20_000);
  return made;
};

test('two lost folders of four fork the chain where their validators sign on, and do not where they observe', () => {
  expect(twoLosses(SHAMELESS).violation()).toEqual({ invariant: 'agreement', detail: 'height 1' });
  const made = twoLosses({});
  expect(made.violation()).toBeUndefined();
  expect(made.standings()).toEqual(['observer', 'observer', 'member', 'member']);
});

test('an observer follows the chain, says nothing that is signed, and stays one over restarts', () => {
  const made = four();
  made.bring(1);
  made.pass(1_000);
  made.lose(0);
  made.restart(0);
  for (let number = 2; number <= 6; number += 1) {
    made.bring(number);
    made.pass(3_000);
  }
  made.stop(0);
  made.restart(0);
  made.said();
  made.bring(7);
  made.pass(5_000);
  expect(made.standings()).toEqual(['observer', 'member', 'member', 'member']);
  expect(made.said().filter((line) => line.startsWith('v1'))).toEqual([]);
  expect(new Set(made.heights()).size).toBe(1);
  expect(made.heights()[0]).toBeGreaterThanOrEqual(7);
  expect(made.violation()).toBeUndefined();
});

test('an observer costs the others no more than a validator that is switched off', () => {
  const commits = (isBack: boolean): number => {
    const made = four();
    made.bring(1);
    made.pass(1_000);
    made.lose(0);
    if (isBack) made.restart(0);
    for (let number = 2; number <= 60; number += 1) {
      made.bring(number);
      made.pass(200);
    }
    return made.heights()[1] as number;
  };
  const without = commits(false);
  expect(without).toBeGreaterThan(20);
  expect(commits(true)).toBeGreaterThanOrEqual(0.95 * without);
});

test('a first start that is killed at any moment, by one or by all, ends with four members', () => {
  for (let moment = 0; moment < 24; moment += 1) {
    const made = cluster({ seed: moment, n: 4 });
    made.pass(moment);
    const places = moment % 2 === 0 ? [0, 1, 2, 3] : [moment % 4];
    for (const place of places) made.stop(place);
    made.pass(5);
    for (const place of places) made.restart(place);
    made.pass(2_000);
    expect(made.standings(), `after ${moment} ms`).toEqual(Array(4).fill('member'));
  }
});

test('a committee begins with three of four, and the fourth becomes a member whenever it starts', () => {
  const made = four({}, [3]);
  for (let number = 1; number <= 5; number += 1) {
    made.bring(number, [0, 1, 2]);
    made.pass(3_000);
  }
  expect(made.standings().slice(0, 3)).toEqual(['member', 'member', 'member']);
  expect(made.heights()[0]).toBeGreaterThanOrEqual(5);
  made.restart(3);
  made.pass(5_000);
  made.said();
  made.bring(6);
  made.pass(5_000);
  expect(made.standings()[3]).toBe('member');
  expect(made.said().filter((line) => line.startsWith('v4 votes'))).not.toEqual([]);
});

test('where nobody has kept incarnations, a lost validator finds its signatures in the chain', () => {
  const made = four();
  for (let number = 1; number <= 5; number += 1) {
    made.bring(number);
    made.pass(500);
  }
  for (const { index, disk } of made.nodes) {
    made.stop(index);
    disk.incarnations.clear();
  }
  made.lose(0);
  for (const { index } of made.nodes) made.restart(index);
  made.said();
  made.bring(6);
  made.pass(5_000);
  expect(made.standings()).toEqual(['observer', 'member', 'member', 'member']);
  expect(made.said().filter((line) => line.startsWith('v1'))).toEqual([]);
});
