/**
 * Claim: a running node processes 0.6 times as many flows per second as `ml` alone. Each engine is measured alone on one thread.
 * Then all three are measured in a full node, from the table on disk to the votes.
 *
 *   node bench/engines.ts [repetitions of Wednesday in the node's run] [-o json]
 *
 * CPU time per flow, summed over all threads, is also reported, because other load on the machine affects it little. The node
 * reads a warm-up table during startup, which has its own benchmark. Telemetry reads ahead by a bounded number of batches, so the
 * time from the first row to the last reflects the whole pipeline.
 */
import { execFileSync } from 'node:child_process';
import { createWriteStream, readFileSync } from 'node:fs';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { gunzipSync } from 'node:zlib';
import { discrepancies, type LogLine, runSource } from '#test/kit/node/capture-run.ts';
import { type Running, temporaryFolder } from '#test/kit/node/processes.ts';
import { dataDir, flows, hasData } from '#test/kit/traffic/data.ts';
import { batchesOf } from './detection/batches.ts';
import { type Engine, mathEngine, mlEngine, rulesEngine } from './detection/engines.ts';
import { argumentsOf } from './kit/arguments.ts';
import { markdown } from './kit/markdown.ts';
import { threadCpuUs } from './kit/proc.ts';
import { provenance } from './kit/provenance.ts';

const ALONE_MS = 5000;
/** How often Wednesday's flows are repeated between startup and the measured table, so that most of the code is compiled. */
const WARM_UP_TIMES = 8;
/** Only guards against a hang, and is not a performance target. A run takes many times longer on a busy machine. */
const RUN_S = 1500;

type Rate = {
  readonly what: string;
  readonly flows: number;
  readonly perSecond: number;
  /** CPU time per flow. */
  readonly processorUs: number;
};

const alone = async ({ name, judge }: Engine): Promise<Rate> => {
  const { batches } = batchesOf(flows('wed'));
  for (const batch of batches) await judge(batch);
  let count = 0;
  const before = process.cpuUsage();
  const fromMs = performance.now();
  while (performance.now() - fromMs < ALONE_MS) {
    for (const batch of batches) {
      await judge(batch);
      count += batch.flows;
    }
  }
  const seconds = (performance.now() - fromMs) / 1000;
  const { user, system } = process.cpuUsage(before);
  const processorUs = (user + system) / count;
  return {
    what: `${name} alone`,
    flows: count,
    perSecond: Math.round(count / seconds),
    processorUs,
  };
};

const wednesday = (): { readonly head: Buffer; readonly rows: Buffer } => {
  const text = gunzipSync(readFileSync(flows('wed')));
  const headEnd = text.indexOf('\n') + 1;
  return { head: text.subarray(0, headEnd), rows: text.subarray(headEnd) };
};

/** Feeds the pipe that the node reads as a table. Wednesday's flows repeat until every actor runs, then `WARM_UP_TIMES` more times. */
const warmUp = async (pipe: string, { saw }: Running): Promise<void> => {
  const { head, rows } = wednesday();
  let isStarting = true;
  const started = saw(/"msg":"every actor runs"/).then(() => {
    isStarting = false;
  });
  const table = async function* (): AsyncGenerator<Buffer> {
    yield head;
    while (isStarting) yield rows;
    for (let k = 0; k < WARM_UP_TIMES; k += 1) yield rows;
  };
  // Opening the pipe read-write avoids waiting for a reader, which never comes if the node fails to start.
  await Promise.all([started, pipeline(table, createWriteStream(pipe, { flags: 'r+' }))]);
};

/** Returns telemetry's last log line with this message, which is the one for the measured table. */
const lineOf = (log: readonly LogLine[], msg: string): LogLine => {
  const line = log.findLast((one) => one.actor === 'detection.telemetry' && one.msg === msg);
  if (line === undefined) throw new Error(`telemetry did not say: ${msg}`);
  return line;
};
const timeOf = ({ time }: LogLine): number => Date.parse(String(time));

/** Processor time that the node takes from the first row of the measured table to the last, us. */
const timeOfTable = async ({ child, saw }: Running): Promise<number> => {
  const used = (): number => [...threadCpuUs(child.pid!).values()].reduce((sum, us) => sum + us, 0);
  await saw(/2-measured\.csv","msg":"reading"/);
  const before = used();
  await saw(/2-measured\.csv".*"msg":"table of flows read"/);
  return used() - before;
};

const inTheNode = async (times: number): Promise<Rate> => {
  const made = temporaryFolder('cybermesh-engines-');
  try {
    const { head, rows } = wednesday();
    const table = [head, ...Array.from({ length: times }, () => rows)];
    await pipeline(table, createWriteStream(path.join(made.path, '2-measured.csv')));
    const pipe = path.join(made.path, '1-warm-up.csv');
    execFileSync('mkfifo', [pipe]);
    let spent = Promise.resolve(Number.NaN);
    const watch = (running: Running): void => {
      spent = Promise.all([timeOfTable(running), warmUp(pipe, running)]).then(([us]) => us);
    };
    const run = await runSource(`flows:${made.path}`, { forS: RUN_S, watch });
    const faults = discrepancies(run);
    if (faults.length > 0) throw new Error(faults.join('; '));
    const read = lineOf(run.log, 'table of flows read');
    const tookMs = timeOf(read) - timeOf(lineOf(run.log, 'reading'));
    const count = Number(read.rows);
    return {
      what: 'all three in the node',
      flows: count,
      perSecond: Math.round((count * 1000) / tookMs),
      processorUs: (await spent) / count,
    };
  } finally {
    made.remove();
  }
};

const main = async (): Promise<void> => {
  if (!hasData) throw new Error(`no data in ${dataDir}: set CYBERMESH_DATA`);
  const options = { o: { type: 'string', short: 'o' } } as const;
  const { values, positionals } = argumentsOf({ options, allowPositionals: true });
  const rates: Rate[] = [];
  for (const engine of [rulesEngine(), mathEngine(), await mlEngine('ddos')]) {
    rates.push(await alone(engine));
  }
  rates.push(await inTheNode(Number(positionals[0] ?? 20)));
  if (values.o === 'json') console.log(JSON.stringify({ at: provenance(), rates }));
  else {
    const rows = rates.map(({ what, flows: count, perSecond, processorUs }) => [
      ...[what, count, perSecond, processorUs.toFixed(1)],
    ]);
    const head = ['', 'flows', 'flows a second', 'processor time a flow, us'];
    console.log(`${provenance()}\n\n${markdown(head, rows)}`);
  }
};

await main();
