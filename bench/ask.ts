/**
 * Measures the latency of an ask against postMessage, both parked (both threads asleep beforehand) and hot (back to back). Also
 * measures `system.ask` from the main program.
 *
 *   node runtime bench ask [--rounds n] [-o json]
 */
import { testSystem } from '#test/kit/actors/system.ts';
import { postedAsk } from './baselines/posted.ts';
import { sink } from './fixtures/protocol.ts';
import { benchActor, measured } from './kit/lane-system.ts';
import { benchMain, type Options } from './kit/main.ts';
import { type Figures, interleave } from './kit/rounds.ts';
import { compared, figure, type Measured, quantile } from './kit/rows.ts';

/** The warm-up lets V8 compile the code, including the parking path, as in a long-running system. */
const PARKED = { asks: 400, warm: 30_000, rests: 400, pauseMs: 2 };
/** The pause is longer than a thread dozes before it parks (runtime/thread/patience.ts). */
const LONG = { asks: 100, warm: 30_000, rests: 100, pauseMs: 20 };
const HOT = { asks: 50_000, warm: 30_000, rests: 0, pauseMs: 0 };
/** postMessage gets fewer back-to-back asks, because each takes 70 times as long. */
const posted = (given: typeof PARKED, warm: number, asks = given.asks) => ({
  ...given,
  ...{ warm, asks },
});
const POSTED_WARM = 5_000;
const PROGRAM_ASKS = 10_000;

const asked = (config: object) => () =>
  measured([benchActor('sink', 'sink'), benchActor('asker', 'asker', config)], 'asker');

const programAsked = async (): Promise<Figures> => {
  const system = await testSystem([benchActor('sink', 'sink')]);
  try {
    const us = new Float64Array(PROGRAM_ASKS);
    for (let k = -POSTED_WARM; k < us.length; k++) {
      const askedMs = performance.now();
      const answer = await system.ask(sink, { kind: 'call', n: 0 }, Number.POSITIVE_INFINITY);
      if (!answer.ok) throw new Error(`the sink: ${answer.error}`);
      if (k >= 0) us[k] = (performance.now() - askedMs) * 1000;
    }
    return { p50: quantile(us.sort(), 0.5) };
  } finally {
    await system.end();
  }
};

const run = async ({ rounds }: Options): Promise<Measured[]> => {
  const all = await interleave(
    [
      { name: 'parked', measure: asked(PARKED) },
      { name: 'posted parked', measure: () => postedAsk(posted(PARKED, POSTED_WARM)) },
      { name: 'long', measure: asked(LONG) },
      { name: 'posted long', measure: () => postedAsk(posted(LONG, POSTED_WARM)) },
      { name: 'hot', measure: asked(HOT) },
      { name: 'posted hot', measure: () => postedAsk(posted(HOT, POSTED_WARM, 10_000)) },
      { name: 'program', measure: programAsked },
    ],
    rounds,
  );
  const what = (name: string) => ({ bench: 'ask', name, unit: 'us' as const });
  const against = (q: string) =>
    compared(what(`hot, ${q}, against postMessage`), all.of('hot', q), all.of('posted hot', q));
  const rested = (name: string, ms: number, targets?: { readonly gate: number }) =>
    compared(
      what(`parked for ${ms} ms, p50, against postMessage`),
      all.of(name, 'p50'),
      all.of(`posted ${name}`, 'p50'),
      targets,
    );
  return [
    rested('parked', 2, { gate: 1 }),
    rested('long', 20, { gate: 1 }),
    figure(what('hot, p50'), all.of('hot', 'p50'), { gate: 2, stretch: 0.9 }),
    figure(what('hot, p99'), all.of('hot', 'p99'), { gate: 20, stretch: 5 }),
    against('p50'),
    against('p99'),
    compared(
      what('system.ask, p50, against postMessage'),
      all.of('program', 'p50'),
      all.of('posted hot', 'p50'),
    ),
  ];
};

await benchMain(run);
