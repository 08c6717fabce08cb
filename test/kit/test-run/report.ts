/** What became of the test files of one run of vitest, and whether a second run of a file makes up for the first. */

/** The environment variable that names the file in which a run leaves its report. */
export const REPORT_FILE = 'TEST_RUN_REPORT';

export type TestOutcome = {
  /** With the names of its suites. */
  readonly name: string;
  /** `unreached`: it would have run, but a hook failed or the process ended before. */
  readonly state: 'passed' | 'failed' | 'skipped' | 'unreached';
  /** The first line of the error with which it failed. */
  readonly error?: string;
};

export type FileOutcome = {
  /** Absolute path. */
  readonly file: string;
  readonly tests: readonly TestOutcome[];
  /** First lines of what went wrong outside of its tests: hooks, imports, unhandled rejections, its process. */
  readonly errors: readonly string[];
};

export type RunReport = {
  readonly files: readonly FileOutcome[];
  /** What went wrong and belongs to no file. */
  readonly errors: readonly string[];
  /** Only tests of some names were asked for (`-t`): the others count as skipped, which says nothing of them. */
  readonly isByName: boolean;
};

/** What went wrong in a file: its errors, then its failed tests with theirs. */
export const failuresOf = ({ tests, errors }: FileOutcome): readonly string[] => [
  ...errors,
  ...tests.filter(({ state }) => state === 'failed').map(({ name, error }) => `${name}: ${error}`),
];

export const hasFailed = (one: FileOutcome): boolean => failuresOf(one).length > 0;

/** True when all of the file has passed now: every test that ran before, or would have, among it. */
export const provesAll = (before: FileOutcome, now: FileOutcome): boolean => {
  if (hasFailed(now)) return false;
  const passed = now.tests.filter(({ state }) => state === 'passed').map(({ name }) => name);
  const due = before.tests.filter(({ state }) => state !== 'skipped').map(({ name }) => name);
  const isWhole = passed.length > 0 && passed.length >= due.length;
  return isWhole && due.every((name) => passed.includes(name));
};
