/**
 * Claim: 1,000 concurrent API clients, some of them slow, do not slow down detection or consensus. The clients run in a separate
 * process. In production they would be on other machines, so the baseline is the same node next to a process that uses as much
 * CPU time as they did and sends no requests.
 *
 *   node bench/clients.ts [--rounds n] [-o json]
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ControlClient, connectControl } from '#runtime/control/control.ts';
import { until } from '#test/kit/actors/system.ts';
import { ownPorts } from '#test/kit/node/local-node.ts';
import { launch, launchCybermesh, NODE, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import type { Fared } from './fixtures/api-clients.ts';
import { benchMain, type Options } from './kit/main.ts';
import { cpuSeconds } from './kit/proc.ts';
import { type Figures, interleave, type Measurements } from './kit/rounds.ts';
import { compared, figure, type Measured } from './kit/rows.ts';

const CLIENTS = 1000;
const ROUND_S = 20;
const SETTLE_MS = 10_000;
const PATIENCE_MS = 60_000;

/** Sums a metric over all actors. */
const sumIn = (text: string, name: string): number =>
  [...text.matchAll(new RegExp(`^cybermesh_${name}\\{[^}]*\\} (\\S+)$`, 'gm'))].reduce(
    (sum, [, value]) => sum + Number(value),
    0,
  );

const fixture = (name: string, ...given: readonly (string | number)[]) =>
  launch(NODE, [path.join(ROOT, 'bench/fixtures', name), ...given.map(String)]);

/** Returns a function that measures the node while `work` runs. */
const watching = (control: ControlClient, pid: number) => {
  /** Retries, because the request may time out on a busy node. */
  const metrics = () => until(() => control.metrics().catch(() => undefined), PATIENCE_MS);
  const stat = `/proc/${pid}/stat`;
  return async (work: () => Promise<unknown>): Promise<Figures> => {
    const before = { text: await metrics(), atMs: performance.now(), cpu: cpuSeconds(stat) };
    await work();
    const text = await metrics();
    const seconds = (performance.now() - before.atMs) / 1000;
    const grown = (name: string): number => sumIn(text, name) - sumIn(before.text, name);
    const blocks = grown('replica_commit_latency_seconds_count');
    return {
      packets: grown('telemetry_packets_total') / seconds,
      committed: grown('executor_stage_committed_total') / seconds,
      commitMs: (1000 * grown('replica_commit_latency_seconds_sum')) / blocks,
      percent: (100 * (cpuSeconds(stat) - before.cpu)) / seconds,
    };
  };
};

const rowsOf = (all: Measurements): Measured[] => {
  const row = (name: string, of: string, unit: 'msg/s' | 'ms', gate: number): Measured =>
    compared({ bench: 'clients', name, unit }, all.of('asked', of), all.of('left alone', of), {
      gate,
    });
  const share = (name: string, party: string): Measured =>
    figure({ bench: 'clients', name, unit: '%' }, all.of(party, 'percent'));
  return [
    row('packets judged a second', 'packets', 'msg/s', 0.95),
    row('detections committed a second', 'committed', 'msg/s', 0.8),
    row('proposal to commit, mean', 'commitMs', 'ms', 0.7),
    share('processor time of the node, asked', 'asked'),
    share('the same, left alone', 'left alone'),
  ];
};

const run = async ({ rounds, note }: Options): Promise<Measured[]> => {
  const made = temporaryFolder('cybermesh-clients-');
  const dataDir = path.join(made.path, 'data');
  const { set, apiPort } = await ownPorts();
  const settings = [...set, `node.dataDir=${dataDir}`].map((one) => `--set=${one}`);
  const node = launchCybermesh(['start', 'config/local.yaml', ...settings]);
  try {
    await node.saw(/"msg":"every actor runs"/);
    await sleep(SETTLE_MS);
    const control = await connectControl(dataDir);
    const beside = watching(control, node.child.pid!);
    const address = `http://127.0.0.1:${apiPort}/api/v1`;
    let share = 0;
    const ask = async (): Promise<void> => {
      const { stdout } = await fixture('api-clients.ts', address, ROUND_S, CLIENTS).done;
      const fared = JSON.parse(stdout) as Fared;
      share = fared.cpuSeconds / ROUND_S;
      note(`clients: ${JSON.stringify(fared)}`);
    };
    const burn = () => fixture('burner.ts', ROUND_S, share).done;
    const all = await interleave(
      [
        { name: 'asked', measure: () => beside(ask) },
        { name: 'left alone', measure: () => beside(burn) },
      ],
      rounds,
    );
    control.close();
    return rowsOf(all);
  } finally {
    node.signal('SIGINT');
    await node.done;
    made.remove();
  }
};

await benchMain(run, 3);
