/**
 * Claim: a node commits blocks within seconds of its start, and its read-only services come up afterwards. The first start in a
 * data folder creates keys, genesis and database, yet costs hardly more than a later one up to the first committed block.
 *
 *   node runtime bench starts [--rounds n] [-o json]
 *   BESIDE=<folder of another checkout> node runtime bench starts        # that one is the baseline, in the same rounds
 *
 * Runs the local topology with synthetic traffic. CPU time is user plus system time of all threads, from /proc. Each thread is
 * named after its first actor. The screen is read from a pseudo-terminal (util-linux's `script`).
 */
import path from 'node:path';
import { ownPorts } from '#test/kit/node/local-node.ts';
import { launch, ROOT, type Running, temporaryFolder } from '#test/kit/node/processes.ts';
import { benchMain, type Options } from './kit/main.ts';
import { cpuSeconds, peakMiB, residentMiB, threadCpuUs } from './kit/proc.ts';
import { type Figures, interleave, type Measurements, type Party } from './kit/rounds.ts';
import { compared, figure, type Measured } from './kit/rows.ts';
import { watchScreen } from './kit/screen.ts';

/** Matches a validator's second state root. The first is that of the genesis. */
const COMMITTED =
  /"actor":"(v\d\.executor)"[^\n]*"msg":"state_root (\w+)"[\s\S]*"actor":"\1"[^\n]*"msg":"state_root (?!\2)/;
const PROJECTING = /"msg":"SQL projection open"/;
const LISTENING = /"msg":"the API listens"/;
/** Threads that use less CPU time than this are left out. */
const WORTH_MS = 50;
const RESTING_MS = 10_000;

const commandOf = (root: string, args: readonly string[]): [string, string[]] => [
  path.join(root, 'node_modules', '.bin', 'node'),
  [path.join(root, 'runtime', 'index.js'), 'start', 'config/local.yaml', ...args],
];

const environmentOf = (caches: string): NodeJS.ProcessEnv => {
  const { NODE_COMPILE_CACHE: _, ...env } = process.env;
  return { ...env, XDG_CACHE_HOME: caches };
};

const ended = async (node: Running): Promise<number> => {
  const beganMs = performance.now();
  node.signal('SIGTERM');
  await node.done;
  return performance.now() - beganMs;
};

/** Measures the time to the first committed block, then the memory once the node has settled, and the time to stop. */
const measureStart = async (
  root: string,
  caches: string,
  args: readonly string[],
  byThread: (name: string, ms: number) => void,
): Promise<Figures> => {
  const beganMs = performance.now();
  const [command, words] = commandOf(root, [...args, '--set=node.logLevel=debug']);
  const node = launch(command, words, { cwd: root, env: environmentOf(caches) });
  try {
    await node.saw(COMMITTED);
    const commitMs = performance.now() - beganMs;
    const pid = node.child.pid!;
    const cpu = cpuSeconds(`/proc/${pid}/stat`) * 1000;
    for (const [name, us] of threadCpuUs(pid)) byThread(name, us / 1000);
    await Promise.all([node.saw(PROJECTING), node.saw(LISTENING)]);
    await new Promise((resolve) => setTimeout(resolve, RESTING_MS));
    const [resident, peak] = [residentMiB(pid), peakMiB(pid)];
    return { cpu, commitMs, resident, peak, stop: await ended(node) };
  } finally {
    node.signal('SIGKILL');
    await node.done;
  }
};

const prefixed = (prefix: string, figures: Figures): Figures =>
  Object.fromEntries(Object.entries(figures).map(([name, value]) => [`${prefix} ${name}`, value]));

const partyOf = (name: string, root: string, threads: Map<string, number[]>): Party => ({
  name,
  measure: async () => {
    const made = temporaryFolder('cybermesh-starts-');
    const caches = path.join(made.path, 'caches');
    try {
      const { set } = await ownPorts();
      const argsIn = (folder: string): string[] =>
        [...set, `node.dataDir=${path.join(made.path, folder)}`].map((one) => `--set=${one}`);
      const tell = (start: string) => (thread: string, ms: number) => {
        const key = `${start}: ${thread}`;
        if (ms >= WORTH_MS) threads.set(key, [...(threads.get(key) ?? []), ms]);
      };
      const first = await measureStart(root, caches, argsIn('data'), tell('first start'));
      const later = await measureStart(root, caches, argsIn('data'), tell('later start'));
      const [command, words] = commandOf(root, argsIn('shown'));
      const screen = await watchScreen([command, ...words], root, environmentOf(caches));
      return { ...prefixed('first', first), ...prefixed('later', later), ...screen };
    } finally {
      made.remove();
    }
  },
});

const ROWS: readonly (readonly [figure: string, name: string, unit: 'ms' | 'MiB'])[] = [
  ['first cpu', 'first start until the first committed block, processor', 'ms'],
  ['first commitMs', 'the same, on the clock', 'ms'],
  ['later cpu', 'later start until the first committed block, processor', 'ms'],
  ['later commitMs', 'the same, on the clock', 'ms'],
  ['flowMs', 'new data folder: first flow on the screen', 'ms'],
  ['silentMs', 'longest time without anything new on the screen before that', 'ms'],
  ['later resident', 'resident when all is up', 'MiB'],
  ['first peak', 'peak of the first start', 'MiB'],
  ['later peak', 'peak of a later start', 'MiB'],
  ['first stop', 'first stop, on the clock', 'ms'],
];

const rowsOf = (all: Measurements): Measured[] =>
  ROWS.map(([name, text, unit]) => {
    const what = { bench: 'starts', name: text, unit };
    const ours = all.of('ours', name);
    return all.has('beside') ? compared(what, ours, all.of('beside', name)) : figure(what, ours);
  });

const starts = async ({ rounds }: Options): Promise<Measured[]> => {
  const { BESIDE: beside } = process.env;
  const threads = new Map<string, number[]>();
  const parties = [partyOf('ours', ROOT, threads)];
  if (beside) parties.push(partyOf('beside', beside, new Map()));
  const all = await interleave(parties, rounds);
  const byThread = [...threads].map(([name, values]) =>
    figure({ bench: 'starts', name: `${name}, processor`, unit: 'ms' }, values),
  );
  const costliest = byThread.sort((a, b) => b.row.median - a.row.median);
  return [...rowsOf(all), ...costliest];
};

await benchMain(starts, 3);
