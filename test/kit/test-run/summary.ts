/** Prints the summary of `npm test`. Its last line is `N passed, N failed, N skipped`. */
import path from 'node:path';
import { ROOT } from '../node/processes.ts';
import { hasData } from '../traffic/data.ts';
import type { Checks } from './checks.ts';
import { processorS } from './processor-time.ts';
import { failuresOf } from './report.ts';
import { isRoot, judgeSkip } from './skips.ts';
import type { TestRun } from './vitest.ts';

/** How many of the most expensive files are listed. */
const COSTS_MAX = 10;

const isStrict = process.env.CI === 'true' || (hasData && isRoot);

const nameOf = (file: string): string => path.relative(ROOT, file);

const list = (title: string, lines: readonly string[]): void => {
  if (lines.length > 0) console.log(`\n${title}:\n${lines.map((one) => `  ${one}`).join('\n')}`);
};

/** Prints the number of passed tests per folder. */
const tellFolders = ({ files }: TestRun): void => {
  const folders = new Map<string, number>();
  for (const { file, tests } of files) {
    const folder = nameOf(file).split(path.sep)[1]!.replace('.test.ts', '');
    const passed = tests.filter(({ state }) => state === 'passed').length;
    folders.set(folder, (folders.get(folder) ?? 0) + passed);
  }
  const told = [...folders].filter(([, passed]) => passed > 0).sort();
  console.log(`\nPassed: ${told.map(([folder, passed]) => `${folder} ${passed}`).join(', ')}`);
};

/** Prints the CPU time used. That helps keep the tests cheap, because wall-clock time does not show it. */
const tellCosts = ({ costs }: TestRun): void => {
  const total = processorS();
  if (total === undefined) return;
  const lines = costs
    .slice(0, COSTS_MAX)
    .map(({ file, seconds }) => `${seconds.toFixed(1).padStart(6)} s  ${nameOf(file)}`);
  list(`Processor time: ${total.toFixed(0)} s, of it`, lines);
};

/** Prints the summary and returns true if nothing failed. `checks` holds the results of the checks outside vitest. */
export const summarise = (run: TestRun, checks: Checks): boolean => {
  const tests = run.files.flatMap(({ file, tests }) => tests.map((test) => ({ ...test, file })));
  const skipped = run.isByName
    ? []
    : tests
        .filter(({ state }) => state === 'skipped')
        .map(({ file, name }) => judgeSkip(file, name));
  const unexcused = skipped.filter(({ excused }) => isStrict && !excused);
  const failures = [
    ...checks.failed,
    ...run.files.flatMap((one) => failuresOf(one).map((what) => `${nameOf(one.file)} > ${what}`)),
    ...unexcused.map(({ name, reason }) => `${name}: skipped, but ${reason} is no excuse here`),
    ...run.errors,
  ];
  const excused = skipped.filter((one) => !unexcused.includes(one));
  tellFolders(run);
  tellCosts(run);
  list(
    'Skipped',
    excused.map(({ name, reason }) => `${name} (${reason})`),
  );
  list('Failed', failures);
  console.log('');
  for (const file of run.passedAlone) console.log(`passed alone: ${nameOf(file)}`);
  if (run.passedAlone.length > 0) {
    console.log(`${run.passedAlone.length} of ${run.files.length} files passed only alone`);
  }
  const passed = tests.filter(({ state }) => state === 'passed').length + checks.passed;
  console.log(`${passed} passed, ${failures.length} failed, ${excused.length} skipped`);
  return failures.length === 0;
};
