import { expect, test } from 'vitest';
import { actor, type TestSystem, testSystem } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';
import { openTally, type Tally, tallyMemory } from './fixtures/tally.ts';

/** For more kills, run `KILLS=1000 KILL_SEEDS=7 vitest run test/runtime/terminations.test.ts`. */
const KILLS = Number(process.env.KILLS ?? 6);
const SEED = Number(process.env.KILL_SEEDS ?? 1);
const SLABS = 64;
const A_STEP = 32;
/** The most steps whose output is published as one batch (shell.ts), plus one step whose output is held back. */
const UNPUBLISHED_STEPS = 17;
const ACTORS = ['basin', 'first', 'second', 'mourner'] as const;

const numbersOf = (seed: number): ((most: number) => number) => {
  let state = seed;
  return (most) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff;
    return (state >>> 8) % most;
  };
};

const flood = async (memory: SharedArrayBuffer): Promise<TestSystem> => {
  const torrent = (name: string, sender: number) =>
    actor(name, fixture('torrent'), {
      actor: `torrent-${name}`,
      config: { tally: memory, sender, aStep: A_STEP },
    });
  return testSystem(
    [
      actor('basin', fixture('basin'), {
        config: { tally: memory },
        mailbox: { depth: 2048, onFull: 'backpressure' },
      }),
      torrent('first', 0),
      torrent('second', 1),
      actor('mourner', fixture('mourner'), { config: { tally: memory } }),
    ],
    { slabs: { count: SLABS, bytes: 8192 }, spares: 1 },
  );
};

const received = (tally: Tally): number[] => [0, 1].map((k) => tally.read('received', k));

const run = async (system: TestSystem, tally: Tally, seed: number): Promise<number[]> => {
  const next = numbersOf(seed);
  const kills = [0, 0, 0, 0];
  for (let k = 0; k < KILLS; k++) {
    await new Promise((done) => setTimeout(done, next(20)));
    const target = next(ACTORS.length);
    const fires = tally.read('fires');
    await system.kill(ACTORS[target]!);
    kills[target]!++;
    const before = received(tally);
    await system.until(() => received(tally).every((n, lane) => n > before[lane]!));
    if (target === 0) await system.until(() => tally.read('fires') > fires);
  }
  return kills;
};

test.concurrent.each([SEED, SEED + 1])(
  `${KILLS} random terminations under a flood, and throws between them: no dead lane, no duplicate, nothing torn, no slab lost, every death told once (seed %i)`,
  async (seed) => {
    const memory = tallyMemory();
    const tally = openTally(memory);
    const system = await flood(memory);
    try {
      const kills = await run(system, tally, seed);
      // The basin throws at numbers that a busy machine may reach only after the last termination.
      await system.until(() => tally.read('throws') > 0);
      tally.write('dry', 1);
      await system.until(() => system.metrics().actors.every((a) => a.depth === 0));
      expect([tally.read('duplicates'), tally.read('torn'), tally.read('refires')]).toEqual([
        0, 0, 0,
      ]);
      // A killed receiver may lose its current message, and a killed sender its unpublished output.
      const lostMost = kills[0]! + (kills[1]! + kills[2]!) * A_STEP * UNPUBLISHED_STEPS;
      expect(tally.read('lost')).toBeLessThanOrEqual(lostMost);
      const { byReason } = system.deadLetters();
      expect(byReason.poison ?? 0).toBe(0);
      await system.until(() => system.metrics().slabsFree === SLABS);
    } finally {
      await system.end();
    }
  },
  Math.max(300_000, KILLS * 5000),
);
