/**
 * Claim: when sender and receiver threads are terminated at random under full load, every lane keeps working, nothing arrives
 * twice, watchers notice each death, at most the message being processed is lost, and every slab is returned.
 *
 *   node runtime bench deaths [--rounds seeds] [-o json]     KILLS (all seeds together), SEED
 */
import { setTimeout as pause } from 'node:timers/promises';
import { SLAB_DEFAULTS } from '#runtime/spec.ts';
import { supervisor, testSystem } from '#test/kit/actors/system.ts';
import { LEDGERS, openTally, TALLY_BYTES, TELLERS } from './fixtures/tally.ts';
import { benchActor } from './kit/lane-system.ts';
import { benchMain, type Options } from './kit/main.ts';
import { type Figures, interleave } from './kit/rounds.ts';
import { figure, type Measured } from './kit/rows.ts';

const KILLS = Number(process.env.KILLS ?? 1000);
const SEED = Number(process.env.SEED ?? Date.now() % 100_000);
/** A lane that delivers nothing for this long counts as dead. */
const DEAD_MS = 30_000;
const PAUSE_MS_MAX = 20;
/** The average time allowed per termination before the run is cut short. Each one loads a new thread, possibly on a busy machine. */
const EACH_MS_MAX = 2000;
const PROGRESS_MS = 10_000;

const randomFrom = (seed: number): ((most: number) => number) => {
  let state = seed;
  return (most) => {
    state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff;
    return (state >>> 8) % most;
  };
};

const NAMES = [
  ...Array.from({ length: TELLERS }, (_, k) => `teller${k}`),
  ...Array.from({ length: LEDGERS }, (_, k) => `ledger${k}`),
];

const start = (memory: SharedArrayBuffer) => {
  const mailbox = { depth: 1024, onFull: 'backpressure' } as const;
  const children = NAMES.map((name, k) =>
    k < TELLERS
      ? benchActor(name, 'teller', { memory, teller: k })
      : benchActor(name, 'ledger', { memory, ledger: k - TELLERS }, { mailbox }),
  );
  const tree = [benchActor('warden', 'warden', { memory }), ...children];
  const often = { restarts: 1_000_000, periodS: 1 };
  // Restart almost at once, because this tests the lanes and not the supervisor's backoff.
  const backoff = { firstMs: 1, mostMs: 2, jitter: 0, resetMs: 1 };
  return testSystem({ ...supervisor('root', tree, 'one_for_one', often), backoff });
};

/** Returns a function that reports progress every few seconds and checks the time limit. */
const progress = (seed: number, of: number, note: Options['note']) => {
  const beganMs = performance.now();
  let toldMs = beganMs;
  return (done: number): { readonly isOver: boolean } => {
    const nowMs = performance.now();
    const isOver = nowMs - beganMs > of * EACH_MS_MAX;
    if (isOver || nowMs - toldMs > PROGRESS_MS) {
      toldMs = nowMs;
      const seconds = Math.round((nowMs - beganMs) / 1000);
      const end = isOver ? ', time is up' : '';
      note(`deaths: seed ${seed}: ${done} of ${of} terminations in ${seconds} s${end}`);
    }
    return { isOver };
  };
};

/** `kills` terminations of random threads, or as many as there is time for. */
const terminate = async (seed: number, kills: number, note: Options['note']): Promise<Figures> => {
  const random = randomFrom(seed);
  const memory = new SharedArrayBuffer(TALLY_BYTES);
  const tally = openTally(memory);
  const pairs = Array.from({ length: TELLERS * LEDGERS }, (_, k) => k);
  const of = (k: number) => tally.pair(k % TELLERS, Math.floor(k / TELLERS));
  const sum = (figure: 'read' | 'lost' | 'doubled'): number =>
    pairs.reduce((all, k) => all + of(k)[figure], 0);
  const killed = NAMES.map(() => 0);
  const system = await start(memory);
  const lent = (): number => SLAB_DEFAULTS.count - system.metrics().slabsFree;
  let [done, dead, lentMost] = [0, 0, 0];
  const moves = async (k: number, from: number): Promise<void> => {
    await system.until(() => of(k).read > from, DEAD_MS).catch(() => dead++);
  };
  try {
    await Promise.all(pairs.map((k) => moves(k, 0)));
    const reached = progress(seed, kills, note);
    for (; done < kills && dead === 0 && !reached(done).isOver; done++) {
      await pause(random(PAUSE_MS_MAX));
      const victim = random(NAMES.length);
      killed[victim]!++;
      lentMost = Math.max(lentMost, lent());
      await system.kill(NAMES[victim]!);
      await system.until(() => tally.noticed(victim) >= killed[victim]!, DEAD_MS).catch(() => {});
      const before = pairs.map((k) => of(k).read);
      await Promise.all(pairs.map((k) => moves(k, before[k]!)));
    }
    tally.dry();
    await system.until(() => lent() === 0, DEAD_MS).catch(() => {});
    const missed = killed.reduce((all, n, k) => all + Math.abs(n - tally.noticed(k)), 0);
    const torn = system.metrics().actors.reduce((all, one) => all + (one.counters.torn ?? 0), 0);
    const lost = sum('lost');
    // Each death may lose one message per lane: the one being processed.
    const over = pairs.reduce((all, k) => {
      const deaths = killed[k % TELLERS]! + killed[TELLERS + Math.floor(k / TELLERS)]!;
      return all + Math.max(0, of(k).lost - deaths);
    }, 0);
    const [doubled, read, slabs] = [sum('doubled'), sum('read'), lent()];
    const found = { dead, doubled, missed, torn, lost, over, slabs, lentMost, read };
    return { done, left: kills - done, ...found };
  } finally {
    await system.end();
  }
};

const run = async ({ rounds, note }: Options): Promise<Measured[]> => {
  const kills = Math.ceil(KILLS / rounds);
  let seed = SEED;
  note(`deaths: ${rounds} seeds from ${SEED}, ${kills} terminations each`);
  const measure = async (): Promise<Figures> => {
    const figures = await terminate(seed, kills, note);
    note(`deaths: seed ${seed}: ${JSON.stringify(figures)}`);
    seed++;
    return figures;
  };
  const party = { name: 'deaths', measure };
  const all = await interleave([party], rounds);
  /** Sums over all seeds, because a median would hide a single failure. */
  const total = (key: string): number => all.of('deaths', key).reduce((sum, n) => sum + n, 0);
  const row = (name: string, key: string, gate?: number): Measured => {
    const title = `${total('done')} terminations, ${rounds} seeds: ${name}`;
    const what = { bench: 'deaths', name: title, unit: 'count' } as const;
    return figure(what, [total(key)], gate === undefined ? undefined : { gate });
  };
  return [
    row('left out, because time was up', 'left', 0),
    row('dead lanes', 'dead', 0),
    row('duplicates', 'doubled', 0),
    row('torn messages', 'torn', 0),
    row('ends not noticed, or twice', 'missed', 0),
    row('lost beyond the message in hand', 'over', 0),
    row('slabs not returned', 'slabs', 0),
    row('lost', 'lost'),
    row('messages read', 'read'),
  ];
};

await benchMain(run, 4);
