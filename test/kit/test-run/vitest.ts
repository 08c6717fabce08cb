/** Runs vitest, then retries each failed file on its own, because the failure may be due to a busy machine. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ROOT } from '../node/processes.ts';
import { compiledFolder } from './compiled.ts';
import { COSTS_FILE, type Cost, costsIn } from './processor-time.ts';
import { failuresOf, hasFailed, provesAll, REPORT_FILE, type RunReport } from './report.ts';

const REPORTER = path.join(ROOT, 'test/kit/test-run/reporter.ts');

/** No file is retried if more than this many fail. Load is then not the cause, and the retries would take too long. */
const AGAIN_MAX = 12;

/** Sizes V8's thread pool by the number of cores. Node's default of four threads per process only causes contention on two cores. */
const NODE_OPTIONS = `--v8-pool-size=0 ${process.env.NODE_OPTIONS ?? ''}`;

type Arguments = readonly string[];

export type TestRun = RunReport & {
  /** Files that failed in the parallel run but passed alone. Their reported outcome is that of the retry. */
  readonly passedAlone: readonly string[];
  readonly costs: readonly Cost[];
};

/** Runs vitest once. A run that writes no report counts as failed. */
const runOnce = async (
  folder: string,
  args: Arguments,
  output: 'inherit' | 'pipe' = 'inherit',
): Promise<RunReport> => {
  const file = path.join(mkdtempSync(path.join(folder, 'run-')), 'report.json');
  const env = {
    ...process.env,
    NODE_OPTIONS,
    [REPORT_FILE]: file,
    [COSTS_FILE]: path.join(folder, 'costs'),
  };
  const reporters = ['--reporter=default', `--reporter=${REPORTER}`];
  const vitest = path.join(ROOT, 'node_modules', '.bin', 'vitest');
  const child = spawn(vitest, ['run', ...reporters, ...args], {
    cwd: ROOT,
    env,
    stdio: ['inherit', output, 'inherit'],
  });
  child.stdout?.pipe(process.stdout);
  const [status, signal] = (await once(child, 'close')) as [number | null, string | null];
  const end = `vitest ended with ${signal ?? `code ${status}`}`;
  if (!existsSync(file)) return { files: [], errors: [end], isByName: false };
  const report = JSON.parse(readFileSync(file, 'utf8')) as RunReport;
  const isExplained = status === 0 || report.errors.length > 0 || report.files.some(hasFailed);
  return isExplained ? report : { ...report, errors: [end] };
};

const runSideBySide = async (folder: string, shards: readonly Arguments[]): Promise<RunReport> => {
  // On a terminal, each process would draw its progress over that of the others.
  const output = shards.length > 1 ? 'pipe' : 'inherit';
  const reports = await Promise.all(shards.map((args) => runOnce(folder, args, output)));
  return {
    files: reports.flatMap(({ files }) => files),
    errors: reports.flatMap(({ errors }) => errors),
    isByName: reports.some(({ isByName }) => isByName),
  };
};

/** Each of `shards` selects the tests of one vitest process. `always` goes to all of them, and to the runs of single files. */
export const runTests = async (
  shards: readonly Arguments[],
  always: Arguments = [],
): Promise<TestRun> => {
  // Choosing the folder may empty it, which must not happen while a shard uses it.
  process.env.NODE_COMPILE_CACHE ??= compiledFolder();
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-tests-'));
  try {
    const first = await runSideBySide(
      folder,
      shards.map((args) => [...always, ...args]),
    );
    const failed = first.files.filter(hasFailed);
    const isWorthIt = first.files.length > 1 && failed.length <= AGAIN_MAX;
    const passedAlone: string[] = [];
    const files = new Map(first.files.map((one) => [one.file, one]));
    for (const before of isWorthIt ? failed : []) {
      console.log(`\nAgain, alone: ${path.relative(ROOT, before.file)}`);
      for (const failure of failuresOf(before)) console.log(`  Beside others: ${failure}`);
      const again = await runOnce(folder, [...always, before.file]);
      const now = again.files.find(({ file }) => file === before.file);
      if (now === undefined || again.errors.length > 0 || !provesAll(before, now)) continue;
      files.set(now.file, now);
      passedAlone.push(now.file);
    }
    const costs = costsIn(path.join(folder, 'costs'));
    return { ...first, files: [...files.values()], passedAlone, costs };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};
