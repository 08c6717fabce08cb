/**
 * Claim: telemetry takes 20,000 flows a second from one exporter over UDP, loses none, and needs a tenth of a core for it.
 * NetFlow v9 and IPFIX come from softflowd, and sFlow from pmacct.
 *
 *   node bench/exporters.ts [flows a second] [seconds] [-o json]
 *
 * The CPU time is that of the thread that listens, decodes, holds flows until their reverse direction arrives and writes rows,
 * with the settings that the product has by default. Needs softflowd and pmacct.
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ExporterConfig } from '#actors/telemetry/config.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { argumentsOf } from './kit/arguments.ts';
import { asNodesRun } from './kit/as-nodes-run.ts';
import { markdown } from './kit/markdown.ts';
import { peakMiB } from './kit/proc.ts';
import { provenance } from './kit/provenance.ts';

const { config } = await asNodesRun<typeof import('#actors/telemetry/config.ts')>(
  'actors/telemetry/config.ts',
);
const { batchRecycler } = await asNodesRun<typeof import('#actors/telemetry/batch-memory.ts')>(
  'actors/telemetry/batch-memory.ts',
);
const { collectorOf, exporterReading } = await asNodesRun<
  typeof import('#actors/telemetry/exporters/listening.ts')
>('actors/telemetry/exporters/listening.ts');

const EXPORTER = fileURLToPath(new URL('fixtures/flow-exporter.ts', import.meta.url));
/** The display name of each exporter, and the fixture's argument for it. */
const EXPORTERS = [
  ['NetFlow v9 of softflowd', '9'],
  ['IPFIX of softflowd', '10'],
  ['sFlow of pmacct', 'sflow'],
] as const;
/** Flows count as lost if they are still missing this long after the exporter has exited and `waitS` has passed. */
const PATIENCE_MS = 10_000;

const measure = async (name: string, version: string, rate: number, seconds: number) => {
  const settings = config.parse({ source: { kind: 'netflow', port: 0 } });
  const source = settings.source as ExporterConfig;
  const counts = new Map<string, number>();
  const { promise: listening, resolve } = Promise.withResolvers<number>();
  const report = {
    emit: (name: string, value: number) => void counts.set(name, (counts.get(name) ?? 0) + value),
    log: (level: string, text: string, fields: { readonly port?: unknown } = {}) => {
      if (typeof fields.port === 'number') resolve(fields.port);
      else console.error(`${level}: ${text}`);
    },
  };
  const reading = exporterReading(source, settings, collectorOf(source, report, Date.now));
  const port = await listening;
  const exporter = spawn(
    process.execPath,
    [EXPORTER, `${port}`, `${rate}`, `${seconds}`, version],
    {
      stdio: ['ignore', 'inherit', 'inherit'],
    },
  );
  const before = process.threadCpuUsage();
  let isOver = false;
  const close = (): void => {
    if (!isOver) reading.close();
    isOver = true;
  };
  // The timeout starts at the exporter's exit, because a busy machine delays the exporter without losing flows.
  exporter.once('exit', () => setTimeout(close, source.waitS * 1000 + PATIENCE_MS).unref());
  let told = 0;
  const recycleEarlier = batchRecycler();
  while (told < rate * seconds && !isOver) {
    const { batch } = await reading.next();
    recycleEarlier(batch);
    told += batch.count;
  }
  const { user, system } = process.threadCpuUsage(before);
  close();
  const core = ((user + system) / 1e6 / told) * rate;
  // pmacct gets a few packets more than are counted.
  const lost = Math.max(0, rate * seconds - told);
  return { name, rate, seconds, lost, core, peakMiB: peakMiB(process.pid), counts: [...counts] };
};

const main = async (): Promise<void> => {
  if (!hasPrograms('softflowd', 'pmacctd')) throw new Error('install softflowd and pmacct');
  const options = { o: { type: 'string', short: 'o' } } as const;
  const { values, positionals } = argumentsOf({ options, allowPositionals: true });
  const [rate = 20_000, seconds = 30] = positionals.map(Number);
  const results = [];
  for (const [name, version] of EXPORTERS) {
    results.push(await measure(name, version, rate, seconds));
  }
  if (values.o === 'json') {
    console.log(JSON.stringify({ at: provenance(), results }));
    return;
  }
  const head = ['', 'flows a second', 'seconds', 'lost', 'of a core', 'memory at its peak, MiB'];
  const rows = results.map(({ name, lost, core, peakMiB: memory }) => [
    ...[name, rate, seconds, lost, `${(core * 100).toFixed(1)} %`, memory],
  ]);
  console.log(`${provenance()}\n\n${markdown(head, rows)}`);
  for (const { name, counts } of results) {
    for (const [counter, value] of counts) console.log(`${name}, ${counter}: ${value}`);
  }
};

await main();
