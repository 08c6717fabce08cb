/**
 * `npm test`: types, lint and every test; a summary whose last line is `N passed, N failed, N skipped`.
 * Arguments are handed to vitest. A file that fails beside others runs again alone; one that passes then has passed.
 * A skipped test is a failure where what it needs is there.
 */
import { runChecks } from './kit/test-run/checks.ts';
import { summarise } from './kit/test-run/summary.ts';
import { runTests } from './kit/test-run/vitest.ts';

/** Threads of the tests run the bundle of the sources where it has been made. */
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
 * Tests that only compute use the time in which the others wait. They need a vitest of their own for that, because one vitest runs
 * projects with different numbers of workers one after the other.
 */
const SHARDS = [['--project=computing'], ['--project=!computing']];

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
