/**
 * `npm test` runs the type check, the linter and all tests. The last line of its summary is `N passed, N failed, N skipped`.
 * Arguments are passed to vitest. A failed file is retried alone, and counts as passed if the retry passes. In CI, or as root
 * with the data folder, a skipped test counts as failed if its requirements are met.
 */
import { runChecks } from './kit/test-run/checks.ts';
import { summarise } from './kit/test-run/summary.ts';
import { runTests } from './kit/test-run/vitest.ts';

/** The bundle is built first, because the tests' threads load it if it exists. */
const FIRST = [{ title: 'bundle', program: 'node', args: ['runtime/bundle/make.ts'] }];
const BESIDE = [
  { title: 'typecheck', program: 'tsc', args: ['--noEmit', '--singleThreaded'] },
  {
    title: 'typecheck of the dashboard',
    program: 'tsc',
    args: ['-p', 'actors/dashboard/page', '--singleThreaded'],
  },
  { title: 'lint', program: 'biome', args: ['check', '.'] },
];

/**
 * CPU-bound tests run while the others wait. That takes further vitest processes, because one vitest runs projects with different
 * numbers of workers one after the other. A single worker for all of them would finish minutes after the others, on one core.
 */
const SHARDS = [
  ['--project=detection'],
  ['--project=computing'],
  ['--project=!detection', '--project=!computing'],
];

const args = process.argv.slice(2);
const first = await runChecks(FIRST);
const [beside, run] = await Promise.all([
  runChecks(BESIDE),
  runTests(args.length > 0 ? [args] : SHARDS),
]);
const checks = {
  passed: first.passed + beside.passed,
  failed: [...first.failed, ...beside.failed],
};
process.exitCode = summarise(run, checks) ? 0 : 1;
