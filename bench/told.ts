/**
 * Measures the cost of publishing a detection in an otherwise idle local topology: from the signer through the bus and four
 * validators to the agent, feedback and SQL. Detections sent together share blocks, so each batch size is measured separately.
 * The next batch is sent once all four chains hold the previous one and its evidence.
 *
 *   node bench/told.ts [rounds] [-o json]
 */
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { signer } from '#actors/signer/protocol.ts';
import { detection } from '#test/actors/signer/incidents.ts';
import { heightOf } from '#test/kit/node/fates.ts';
import { type LocalNode, startLocal } from '#test/kit/node/local-node.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { VALIDATORS } from '#test/kit/node/validators.ts';
import { argumentsOf } from './kit/arguments.ts';
import { markdown } from './kit/markdown.ts';
import { threadCpuUs } from './kit/proc.ts';
import { provenance } from './kit/provenance.ts';

const TOGETHER = [1, 3];
/** Enough for most of the code to be compiled. */
const WARM_UP = { together: 40, rounds: 12 };
const LOOK_MS = 25;
/** This thread sends and polls for the benchmark, so its time does not count as the node's. */
const OWN_THREAD = 'MainThread';

type Cost = {
  readonly together: number;
  readonly blocksARound: number;
  /** CPU time per detection, by thread name. */
  readonly ms: ReadonlyMap<string, number>;
};

/** How many detections and pieces of evidence the chain of a validator has. */
const committed = (dataDir: string, validator: string): number => {
  const file = path.join(dataDir, validator, 'executor', 'chain.sqlite');
  const db = new DatabaseSync(file, { readOnly: true, timeout: 5000 });
  const count = db.prepare('SELECT count(*) AS n FROM state WHERE key >= ? AND key < ?');
  const of = (what: string): number => Number(count.get(`${what}/`, `${what}0`)?.n);
  try {
    return of('anomalies') + of('evidence');
  } finally {
    db.close();
  }
};

let told = 0;
/** Sends `together` detections, each about a different host, and waits until all validators have committed them. */
const tell = async ({ system, dataDir }: LocalNode, together: number): Promise<void> => {
  for (let k = 0; k < together; k += 1) {
    told += 1;
    const message = { kind: 'detection', epoch: 0, seq: told, ...detection(told) } as const;
    if (!(await system.tell(signer, message))) throw new Error('the signer takes no detection');
  }
  while (VALIDATORS.some((name) => committed(dataDir, name) < 2 * told)) await sleep(LOOK_MS);
};

const measure = async (node: LocalNode, together: number, rounds: number): Promise<Cost> => {
  const height = heightOf(node.dataDir, 'v1');
  const before = threadCpuUs(process.pid);
  for (let round = 0; round < rounds; round += 1) await tell(node, together);
  const spent = [...threadCpuUs(process.pid)].filter(([thread]) => thread !== OWN_THREAD);
  const detections = together * rounds;
  const ms = spent.map(([thread, us]): [string, number] => [
    thread,
    (us - (before.get(thread) ?? 0)) / 1000 / detections,
  ]);
  const blocks = heightOf(node.dataDir, 'v1') - height;
  return { together, blocksARound: blocks / rounds, ms: new Map(ms) };
};

const tableOf = (costs: readonly Cost[]): string => {
  const threads = [...costs[0]!.ms].filter(([, ms]) => ms >= 0.5).sort((a, b) => b[1] - a[1]);
  const row = (what: string, of: (cost: Cost) => number): string[] => [
    what,
    ...costs.map((cost) => of(cost).toFixed(1)),
  ];
  const sumOf = ({ ms }: Cost): number => [...ms.values()].reduce((sum, one) => sum + one, 0);
  return markdown(
    ['told together', ...costs.map(({ together }) => String(together))],
    [
      row('blocks a round', ({ blocksARound }) => blocksARound),
      row('processor time of a detection, ms', sumOf),
      ...threads.map(([thread]) => row(thread, ({ ms }) => ms.get(thread) ?? 0)),
    ],
  );
};

const main = async (): Promise<void> => {
  const options = { o: { type: 'string', short: 'o' } } as const;
  const { values, positionals } = argumentsOf({ options, allowPositionals: true });
  const rounds = Number(positionals[0] ?? 60);
  const made = temporaryFolder('cybermesh-told-');
  const node = await startLocal(path.join(made.path, 'data'), [
    'detection.telemetry.config.source.kind=none',
  ]);
  try {
    await node.system.whenStarted;
    for (let round = 0; round < WARM_UP.rounds; round += 1) await tell(node, WARM_UP.together);
    const costs: Cost[] = [];
    for (const together of TOGETHER) costs.push(await measure(node, together, rounds));
    if (values.o === 'json') {
      const plain = costs.map(({ ms, ...rest }) => ({ ...rest, ms: Object.fromEntries(ms) }));
      console.log(JSON.stringify({ at: provenance(), costs: plain }));
    } else console.log(`${provenance()}\n\n${tableOf(costs)}`);
  } finally {
    await node.system.stop();
    made.remove();
  }
};

await main();
// A pool in the test kit would otherwise keep the process alive.
process.exit();
