/** A sender that repeats its deliveries after each restart, and a receiver that stalls, ends and returns, in random order. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { RuntimeEvent, System } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { nodesOf } from './remote/pair.ts';
import { numbersOf, run, scriptedLine, to, who } from './scripts.ts';

const SEED = Number(process.env.FAULT_SEED ?? 1);
const STEPS = 300;
const RECEIVER = 'group.quitter';
const RESTARTS = { intensity: { restarts: 1000, periodS: 1 }, backoff: { firstMs: 1, mostMs: 1 } };

type Outcome = { n: number; error?: string; reason?: string };
type Setting = { durable?: true; isRemote?: true };

const line = (name: string, more: object) =>
  scriptedLine(name, { module: fixture('witness'), ...more });

/** `host` is the sender. The receiver returns whenever `crasher` makes their group restart, and `anchor` keeps their thread. */
const open = async ({ isRemote, ...more }: Setting) => {
  const [thread, at] = ['.anchor', isRemote ? 'away' : 'home'];
  const members = [
    line('quitter', { ...more, thread, restart: 'transient' }),
    line('crasher', { thread }),
  ];
  const group = { name: 'group', intensity: { restarts: 0 }, children: members, at };
  const children = [line('host', {}), line('anchor', { at }), group];
  const seen = { handled: new Set<number>(), outcomes: [] as Outcome[], faults: [] as string[] };
  const watch = (event: RuntimeEvent): void => {
    if (event.kind === 'crash' && event.crash.path !== 'group.crasher')
      seen.faults.push(JSON.stringify(event.crash));
    if (event.kind !== 'log') return;
    if (event.text === 'handled') seen.handled.add(event.fields.n as number);
    if (event.text === 'outcome') seen.outcomes.push(event.fields as Outcome);
  };
  const start = await nodesOf(isRemote ? ['home', 'away'] : ['home']);
  const home = await start('home', { children, at: 'home', ...RESTARTS }, watch);
  const away = isRemote ? await start('away', { children, at: 'home', ...RESTARTS }, watch) : home;
  await until(async () => (await who(home, RECEIVER)) === RECEIVER);
  return { home, away, ...seen };
};

const telling = (path: string, body: string): string =>
  `fx.tell(to('${path}'), { kind: 'run', key: '', code: '({ fx, state }) => { ${body} }' });`;

const delivering = (n: number): string =>
  `fx.deliver(to('${RECEIVER}'), { kind: 'job', key: '', n: ${n} }, ${n}, { kind: 'done', n: ${n} });`;

const onHost = async (home: System, body: string): Promise<void> => {
  await home.tell(to('host'), { kind: 'run', key: '', code: `({ fx, to }) => { ${body} }` });
  await who(home, 'host');
};

const revive = async (away: System): Promise<void> => {
  const restarts = () => numbersOf(away, 'group.crasher')!.restarts;
  const before = restarts();
  await run(away, 'group.crasher', () => {
    throw new Error('told to fall');
  });
  await until(
    async () => restarts() > before && (await who(away, 'group.crasher')) === 'group.crasher',
  );
};

const END = telling(RECEIVER, 'fx.stop("normal")');
/** What the sender does before it delivers so many jobs. */
const SCRIPTS = {
  send: ['', 1],
  burst: ['', 4],
  stall: [telling(RECEIVER, 'state.stashes = true'), 0],
  resume: [telling(RECEIVER, 'state.stashes = false; fx.unstash()'), 0],
  end: [END, 0],
  endAmid: [END, 2],
} as const;

/** Orders to stall or end may still be in the receiver's mailbox. It has carried out all of them when it answers the sender. */
const putToWork = async (home: System, away: System): Promise<void> => {
  const ask = `fx.ask(to('${RECEIVER}'), { kind: 'who', key: '' }, { kind: 'met' }, Infinity);`;
  const counters = () => numbersOf(home, 'host')!.counters;
  const answers = (): number =>
    Object.entries(counters()).reduce(
      (sum, [name, n]) => sum + (name.startsWith('met') ? n : 0),
      0,
    );
  for (let asked = 1; counters().met === undefined; asked++) {
    await revive(away);
    await onHost(home, SCRIPTS.resume[0] + ask);
    await until(() => answers() === asked);
  }
};

const step = fc.oneof(
  {
    arbitrary: fc.constantFrom('send', ...(Object.keys(SCRIPTS) as (keyof typeof SCRIPTS)[])),
    weight: 4,
  },
  { arbitrary: fc.constant('revive' as const), weight: 1 },
  // The sender restarts, and goes back this far before its oldest open delivery.
  { arbitrary: fc.nat(7), weight: 1 },
);

test.each<[string, Setting]>([
  ['an actor', {}],
  ['an actor of another node', { isRemote: true }],
  ['a durable actor of another node', { isRemote: true, durable: true }],
])(
  `each delivery to %s has an outcome, and ok means handled (seed ${SEED})`,
  async (_, setting) => {
    const { home, away, handled, outcomes, faults } = await open(setting);
    /** The running sender has sent the numbers from `first` up to `next`, and its outcomes begin at `since`. */
    let [first, next, since] = [1, 1, 0];
    const oldestOpen = (): number => {
      const known = new Set(outcomes.slice(since).map(({ n }) => n));
      let n = first;
      while (known.has(n)) n++;
      return n;
    };
    for (const one of fc.sample(step, { seed: SEED, numRuns: STEPS })) {
      if (one === 'revive') await revive(away);
      else if (typeof one === 'number') {
        first = next = Math.max(1, oldestOpen() - one);
        await home.inside.restart('host');
        await until(async () => (await who(home, 'host')) === 'host');
        since = outcomes.length;
      } else {
        const [before, count] = SCRIPTS[one];
        await onHost(
          home,
          before + Array.from({ length: count }, () => delivering(next++)).join(''),
        );
      }
    }
    await putToWork(home, away);
    await until(() => oldestOpen() === next);
    expect(await away.whenIdle(PATIENCE_MS)).toMatchObject({ ok: true });
    const acknowledged = outcomes.filter(({ error }) => error === undefined).map(({ n }) => n);
    expect([acknowledged.filter((n) => !handled.has(n)), faults]).toEqual([[], []]);
    expect(acknowledged.length).toBeGreaterThan(0);
  },
);
