/**
 * Claim: idle actors cost their neighbours little. A dispatcher has a worker for each of 1,000 customers, all on one other thread.
 * The baseline has four workers. Questions and starts are made one after the other, and their times are means.
 *
 *   node runtime bench crowd [--rounds n] [-o json]
 */
import type { Result } from '#proto/result.ts';
import { at } from '#runtime/actor.ts';
import { supervisor, testSystem } from '#test/kit/actors/system.ts';
import { dispatcher } from './fixtures/dispatcher.ts';
import { sink } from './fixtures/protocol.ts';
import { thrower } from './fixtures/thrower.ts';
import { benchActor } from './kit/lane-system.ts';
import { benchMain, type Options } from './kit/main.ts';
import { type Figures, interleave } from './kit/rounds.ts';
import { compared, figure, type Measured } from './kit/rows.ts';

const [MANY, FEW] = [1000, 4];
const POLLS = 10_000;
const PROGRAM_ASKS = 3000;
const STARTS = 100;
const DEADLINE_MS = 300_000;

const succeeded = async <T>(call: Promise<Result<T, string>>): Promise<T> => {
  const result = await call;
  if (!result.ok) throw new Error(`a call of the benchmark failed: ${result.error}`);
  return result.value;
};

/** Runs `work` `count` times to warm up, then returns the mean duration of `count` more runs. */
const meanUs = async (count: number, work: (k: number) => Promise<unknown>): Promise<number> => {
  for (let k = 0; k < count; k++) await work(k);
  const beganMs = performance.now();
  for (let k = 0; k < count; k++) await work(k);
  return ((performance.now() - beganMs) * 1000) / count;
};

const among = (workers: number) => async (): Promise<Figures> => {
  const host = benchActor('sink', 'sink');
  const system = await testSystem([host, benchActor('dispatcher', 'dispatcher')]);
  const order = (kind: 'hire' | 'poll', count: number) =>
    succeeded(system.ask(dispatcher, { kind, count }, DEADLINE_MS));
  const ask = (to: typeof sink) => succeeded(system.ask(to, { kind: 'call', n: 0 }, DEADLINE_MS));
  const visitor = { name: 'visitor', module: new URL(host.module), thread: 'sink' };
  try {
    await order('hire', workers);
    return {
      actor: (await meanUs(2, () => order('poll', POLLS))) / POLLS,
      program: await meanUs(PROGRAM_ASKS, (k) => ask(at(sink, `.worker-${k % workers}`))),
      start: await meanUs(STARTS, async () =>
        system.stop(await succeeded(system.start(sink, visitor))),
      ),
    };
  } finally {
    await system.end();
  }
};

/** All workers crash at once, as when their database is gone. */
const crashOf = async (workers: number): Promise<Figures> => {
  const children = Array.from({ length: workers }, (_, k) =>
    benchActor(`worker-${k}`, 'thrower', {}, { thread: k === 0 ? 'own' : 'worker-0' }),
  );
  const intensity = { restarts: workers, periodS: 10 };
  const system = await testSystem(supervisor('root', children, 'one_for_one', intensity));
  const restarts = (): number => system.seen.filter(({ kind }) => kind === 'restarted').length;
  try {
    const beganMs = performance.now();
    await Promise.all(
      children.map(({ name }) => system.tell(at(thrower, `.${name}`), { kind: 'crash' })),
    );
    await system.until(() => restarts() === workers, DEADLINE_MS);
    return { ms: performance.now() - beganMs };
  } finally {
    await system.end();
  }
};

const ROWS = {
  actor: 'a question from an actor',
  program: 'a question from the program',
  start: 'start and stop of one more',
};

const run = async ({ rounds }: Options): Promise<Measured[]> => {
  const parties = [
    { name: 'many', measure: among(MANY) },
    { name: 'few', measure: among(FEW) },
    { name: 'crash', measure: () => crashOf(MANY) },
  ];
  const all = await interleave(parties, rounds);
  const rows = Object.entries(ROWS).map(([name, text]) =>
    compared(
      { bench: 'crowd', name: `${text}, ${MANY} workers against ${FEW}`, unit: 'us' },
      all.of('many', name),
      all.of('few', name),
    ),
  );
  const name = `${MANY} workers crash at once, until all restarts are reported`;
  return [...rows, figure({ bench: 'crowd', name, unit: 'ms' }, all.of('crash', 'ms'))];
};

await benchMain(run, 3);
