/**
 * Measures 64-byte messages between actors on two threads, through the whole API (core.step, envelope, trace context). The
 * baselines are postMessage, postMessage with arrays of 64, Erlang/OTP, Comlink, Piscina, and npm's actor libraries.
 *
 *   node runtime bench tell [--rounds n] [-o json] [--against postMessage|erlang|libraries ...]
 */
import { openErlang } from './baselines/erlang.ts';
import { libraries } from './baselines/libraries.ts';
import { postedTell } from './baselines/posted.ts';
import { tellRate } from './kit/lane-system.ts';
import { benchMain, type Options } from './kit/main.ts';
import { interleave, type Party } from './kit/rounds.ts';
import { compared, type Measured, type Target } from './kit/rows.ts';

/** Message counts that take each party a second or two. Timing starts once the code is compiled, as in a long-running system. */
const OURS = 20 << 20;
const POSTED = { warm: 1 << 18, timed: 1 << 20 };
const ERLANG = 8_000_000;

const lanes = (name: string, perStep: number): Party => ({
  name,
  measure: async () => ({ rate: await tellRate('tell small', OURS, {}, perStep) }),
});

const SINGLE = 'postMessage';
const ARRAYS = 'arrays of 64';
const ERLANG_NAME = 'Erlang/OTP bounded';
const posted: readonly Party[] = [
  { name: SINGLE, measure: () => postedTell('tell small', POSTED.timed, POSTED.warm, 1) },
  { name: ARRAYS, measure: () => postedTell('tell small', 2 * POSTED.timed, POSTED.warm, 64) },
];

type Gates = { readonly name: string; readonly against: { readonly [name: string]: Target } };
const GATES: readonly Gates[] = [
  {
    name: '32 a step',
    against: {
      [SINGLE]: { gate: 15, stretch: 25 },
      [ARRAYS]: { gate: 7, stretch: 10 },
      [ERLANG_NAME]: { gate: 2.2, stretch: 3 },
    },
  },
  {
    name: 'one a step',
    against: {
      [SINGLE]: { gate: 12, stretch: 20 },
      [ARRAYS]: { gate: 6, stretch: 8 },
      [ERLANG_NAME]: { gate: 1.8, stretch: 2.2 },
    },
  },
];

const BASELINES = ['postMessage', 'erlang', 'libraries'] as const;
type Baseline = (typeof BASELINES)[number];

const run = async ({ rounds, note, against: asked }: Options): Promise<Measured[]> => {
  const isAsked = (baseline: Baseline): boolean => asked.includes(baseline);
  const erlang = isAsked('erlang') ? openErlang() : undefined;
  if (isAsked('erlang') && erlang === undefined) {
    note('tell: no Erlang here (apt-get install erlang-base): its gates are not measured');
  }
  const foreign = isAsked('libraries') ? await libraries(note) : [];
  const parties: Party[] = [
    lanes('32 a step', 32),
    lanes('one a step', 1),
    ...(isAsked('postMessage') ? posted : []),
    ...(erlang === undefined ? [] : [{ name: ERLANG_NAME, measure: () => erlang.measure(ERLANG) }]),
    ...foreign,
  ];
  try {
    const all = await interleave(parties, rounds);
    const what = (name: string) => ({ bench: 'tell', name, unit: 'msg/s' as const });
    const ours = GATES.flatMap(({ name, against }) =>
      Object.entries(against)
        .filter(([other]) => isAsked(other === ERLANG_NAME ? 'erlang' : 'postMessage'))
        .map(([other, target]) => {
          const theirs = all.has(other) ? all.of(other) : [];
          return compared(what(`64 B, ${name}, against ${other}`), all.of(name), theirs, target);
        }),
    );
    const others = foreign.map(({ name }) =>
      compared(what(`64 B, 32 a step, against ${name}`), all.of('32 a step'), all.of(name)),
    );
    return [...ours, ...others];
  } finally {
    erlang?.remove();
  }
};

await benchMain(run, 5, BASELINES);
