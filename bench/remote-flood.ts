/**
 * Claim: a flood from another machine uses no more memory than it was granted, and local actors are served as before. Both nodes
 * run on this machine and share its cores, unlike two real machines. One baseline is therefore the same node next to processes
 * that use as much CPU time as the flood does on both nodes, and send nothing.
 *
 * Asks are made either a millisecond apart, as a service gets them, or back to back. In the second case both threads spin on a
 * core each while they wait for messages, as long as no other thread of their node has work.
 *
 *   node runtime bench remote-flood [--rounds n] [-o json]
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keyPairIn } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { address, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { type Flooded, floodedTree } from './fixtures/flooded-node.ts';
import { fixtureFile } from './kit/lane-system.ts';
import { benchMain, type Options } from './kit/main.ts';
import { cpuSeconds } from './kit/proc.ts';
import { ended } from './kit/processes.ts';
import { type Figures, interleave } from './kit/rounds.ts';
import { compared, figure, type Measured, type Target } from './kit/rows.ts';

const MIB = 2 ** 20;
/** After this many messages the flood is steady and its memory has been allocated. */
const FLOODED = 200_000;
/** Roughly the number of threads that the flood keeps busy. */
const BURNERS = 2;
const LONG_S = 3600;
const REST_MS = 1;
const QUESTIONS = {
  paced: { asks: 3000, warm: 30_000, rests: 200, pauseMs: 1 },
  'back to back': { asks: 50_000, warm: 30_000, rests: 0, pauseMs: 0 },
} as const;
type Pace = keyof typeof QUESTIONS;
const PACES = Object.keys(QUESTIONS) as readonly Pace[];

const nodeOf = async (dataDir: string, name: string) => {
  const { publicKey } = keyPairIn(join(dataDir, name, 'node.pem'));
  return { address: `/ip4/127.0.0.1/tcp/${await freePort()}`, key: hex(publicKey) };
};

/** Measures the latency of asks between two local actors, and the process's memory growth during them. */
const served = async (home: System, pace: Pace): Promise<Figures> => {
  const before = process.memoryUsage.rss();
  const module = new URL('./fixtures/asker.ts', import.meta.url);
  const asker = { name: 'asker', module, config: QUESTIONS[pace] };
  const started = await home.start(address('asker', {}), asker);
  if (!started.ok) throw new Error(started.reason);
  let most = before;
  const told = await until(() => {
    most = Math.max(most, process.memoryUsage.rss());
    return home.facts().asker?.figures;
  }, 300_000);
  return { ...(JSON.parse(told) as Figures), grownMiB: (most - before) / MIB };
};

type Beside = 'nobody' | 'flood' | 'load';
/**
 * Cores used by this node and the other processes in the last round of paced asks. Back-to-back asks would hide the flood's cost,
 * because they keep two cores nearly busy with or without it.
 */
const takes = { nobody: 0, flood: 0, load: 0 };

const program = (file: string, ...args: readonly (string | number)[]): ChildProcess =>
  spawn(process.execPath, ['--no-warnings', fixtureFile(file), ...args.map(String)], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });

const othersFor = (beside: Beside, given: Flooded): readonly ChildProcess[] => {
  if (beside === 'flood') return [program('flooded-node.ts', JSON.stringify(given))];
  const share = Math.max(0, takes.flood - takes.nobody) / BURNERS;
  const burner = () => program('burner.ts', LONG_S, share, REST_MS);
  return beside === 'load' ? Array.from({ length: BURNERS }, burner) : [];
};

const measure = async (beside: Beside, pace: Pace): Promise<Figures> => {
  const dataDir = mkdtempSync(join(tmpdir(), 'remote-flood-'));
  const nodes = { home: await nodeOf(dataDir, 'home'), away: await nodeOf(dataDir, 'away') };
  const given: Flooded = { dataDir, nodes };
  const home = await startSystem(floodedTree('home', given));
  const others = othersFor(beside, given);
  const taken = (): number =>
    home.tree().children!.find(({ name }) => name === 'funnel')!.messages ?? 0;
  const burnt = (all: readonly { readonly pid?: number | undefined }[]): number =>
    all.reduce((sum, { pid }) => sum + cpuSeconds(`/proc/${pid}/stat`), 0);
  const everybody = [process, ...others];
  try {
    if (beside === 'flood') await until(() => taken() > FLOODED, 120_000);
    if (beside === 'load') await until(() => burnt(others) > 1, 120_000);
    const before = { taken: taken(), burnt: burnt(everybody) };
    const beganMs = performance.now();
    const figures = await served(home, pace);
    const seconds = (performance.now() - beganMs) / 1000;
    const processors = (burnt(everybody) - before.burnt) / seconds;
    if (pace === 'paced') takes[beside] = processors;
    return { ...figures, processors, rate: (taken() - before.taken) / seconds };
  } finally {
    await Promise.all(others.map(ended));
    await home.stop();
    rmSync(dataDir, { recursive: true, force: true });
  }
};

const BASELINES = {
  load: 'a load that sends nothing',
  nobody: 'a machine that does nothing else',
} as const;

const run = async ({ rounds }: Options): Promise<Measured[]> => {
  const all = await interleave(
    PACES.flatMap((pace) =>
      (['nobody', 'flood', 'load'] as const).map((beside) => ({
        name: `${beside} ${pace}`,
        measure: () => measure(beside, pace),
      })),
    ),
    rounds,
  );
  const what = (name: string) => ({ bench: 'remote-flood', name });
  const asked = (pace: Pace, q: string, than: keyof typeof BASELINES, target?: Target): Measured =>
    compared(
      {
        ...what(`questions between neighbours, ${pace}, ${q}, against ${BASELINES[than]}`),
        unit: 'us',
      },
      all.of(`flood ${pace}`, q),
      all.of(`${than} ${pace}`, q),
      target,
    );
  return [
    figure({ ...what('arriving from the other node'), unit: 'msg/s' }, all.of('flood paced')),
    ...PACES.flatMap((pace) => [
      asked(pace, 'p50', 'load', { gate: 0.8 }),
      asked(pace, 'mean', 'load'),
      asked(pace, 'p99', 'load'),
      asked(pace, 'p50', 'nobody'),
      asked(pace, 'p99', 'nobody'),
    ]),
    figure(
      { ...what('processors at work during the flood'), unit: 'count' },
      all.of('flood paced', 'processors'),
    ),
    figure(
      { ...what('processors at work beside the load'), unit: 'count' },
      all.of('load paced', 'processors'),
    ),
    compared(
      { ...what('memory grown meanwhile, against no flood'), unit: 'MiB' },
      all.of('flood paced', 'grownMiB'),
      all.of('nobody paced', 'grownMiB'),
    ),
  ];
};

await benchMain(run, 3);
