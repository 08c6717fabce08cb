/**
 * Measures 64 tokens circling a ring of six actors, with one or three actors per thread, against the same ring of message ports.
 *
 *   node runtime bench ring [--rounds n] [-o json]
 */
import { postedRing } from './baselines/posted.ts';
import { benchActor, measured } from './kit/lane-system.ts';
import { benchMain, type Options } from './kit/main.ts';
import { interleave, type Party } from './kit/rounds.ts';
import { compared, type Measured } from './kit/rows.ts';

const STATIONS = 6;
const TOKENS = 64;
/** Hops per token, in multiples of the number of stations. The timed run takes a second or two, after the warm-up has compiled the code. */
const APART = { warm: 48_000, timed: 60_000 };
const TOGETHER = { warm: 240_000, timed: 480_000 };
const POSTED = { warm: 6_000, timed: 24_000 };

const lanes = (perThread: number, hops: typeof APART): Party['measure'] => {
  const children = Array.from({ length: STATIONS }, (_, k) => {
    const next = `s${(k + 1) % STATIONS}`;
    const tokens = k === 0 ? TOKENS : 0;
    const config = { next, tokens, warmHops: hops.warm, hops: hops.timed };
    const thread = k % perThread === 0 ? 'own' : `s${k - (k % perThread)}`;
    return benchActor(`s${k}`, 'station', config, { thread });
  });
  return () => measured(children, 's0');
};

const run = async ({ rounds }: Options): Promise<Measured[]> => {
  const all = await interleave(
    [
      { name: 'apart', measure: lanes(1, APART) },
      { name: 'posted apart', measure: () => postedRing(STATIONS, 1, TOKENS, POSTED) },
      { name: 'together', measure: lanes(3, TOGETHER) },
      { name: 'posted together', measure: () => postedRing(STATIONS, 3, TOKENS, POSTED) },
    ],
    rounds,
  );
  const row = (ours: string, where: string, gate: number, stretch: number): Measured => {
    const name = `6 actors, 64 tokens, ${where}, against postMessage`;
    const what = { bench: 'ring', name, unit: 'msg/s' } as const;
    return compared(what, all.of(ours), all.of(`posted ${ours}`), { gate, stretch });
  };
  return [row('apart', 'a thread each', 2.5, 3.3), row('together', '3 a thread', 15, 20)];
};

await benchMain(run);
