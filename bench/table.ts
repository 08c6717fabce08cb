/**
 * Measures the speed and memory use of reading a flow table: `node bench/table.ts [rows]`, by default 2.5 million rows of 82
 * columns. Starts its own PostgreSQL, and reads with telemetry's real source in a process that does nothing else.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from '#test/kit/node/processes.ts';
import { postgresServer } from '#test/kit/servers/postgres.ts';
import { fillFlowTable } from '#test/kit/traffic/flow-table.ts';
import { argumentsOf } from './kit/arguments.ts';

const STEP = 100_000;
const SAMPLE_MS = 500;
const MIB = 1 << 20;

/** Resident memory of a process, MiB. */
const rssOf = (pid: number): number => {
  const pages = Number(readFileSync(`/proc/${pid}/statm`, 'utf8').split(' ')[1]);
  return (pages * 4096) / MIB;
};

const main = async (rows: number): Promise<void> => {
  const server = await postgresServer();
  const folder = mkdtempSync(join(tmpdir(), 'cybermesh-table-'));
  try {
    for (let from = 1; from <= rows; from += STEP) {
      await fillFlowTable(server, 'flows', Math.min(STEP, rows - from + 1), from);
    }
    await server.execute('ANALYZE flows');
    const size = await server.execute("SELECT pg_total_relation_size('flows') AS bytes");
    const program = join(ROOT, 'test/kit/traffic/table-process.ts');
    const beganMs = performance.now();
    const child = spawn(process.execPath, [program, folder, server.url, 'flows', '250000'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const samples: number[] = [];
    const timer = setInterval(() => samples.push(rssOf(child.pid!)), SAMPLE_MS);
    let read = 0;
    for await (const text of createInterface({ input: child.stdout })) {
      const line = JSON.parse(text) as { readonly from?: number; readonly to?: number };
      if (line.from !== undefined && line.to !== undefined) read += line.to - line.from + 1;
    }
    clearInterval(timer);
    const seconds = (performance.now() - beganMs) / 1000;
    const half = samples.slice(Math.floor(samples.length / 4), Math.floor(samples.length / 2));
    console.log(
      JSON.stringify({
        rows: read,
        tableMiB: Math.round(Number(size.rows[0]?.bytes) / MIB),
        seconds: Math.round(seconds),
        rowsPerSecond: Math.round(read / seconds),
        rssMiB: {
          secondQuarterMax: Math.round(Math.max(...half)),
          max: Math.round(Math.max(...samples)),
          last: Math.round(samples.at(-1) ?? 0),
        },
      }),
    );
  } finally {
    await server.close();
    rmSync(folder, { recursive: true, force: true });
  }
};

// The result is JSON with or without `-o json`.
const { positionals } = argumentsOf({
  options: { output: { type: 'string', short: 'o' } },
  allowPositionals: true,
});
await main(Number(positionals[0] ?? 2_500_000));
