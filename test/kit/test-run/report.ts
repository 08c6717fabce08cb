/** The outcome of each test file in a vitest run, and whether a retry makes up for a failure. */

/** The environment variable that names the file in which a run leaves its report. */
export const REPORT_FILE = 'TEST_RUN_REPORT';

export type TestOutcome = {
  /** The full name, including the enclosing suites. */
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
  /** The first line of each error outside the tests: in hooks or imports, unhandled rejections, or a crash of the process. */
  readonly errors: readonly string[];
};

export type RunReport = {
  readonly files: readonly FileOutcome[];
  /** Errors that cannot be attributed to a file. */
  readonly errors: readonly string[];
  /** Whether tests were filtered by name (`-t`). All others are then reported as skipped, so skips mean nothing. */
  readonly isByName: boolean;
};

/** Lists a file's own errors, then its failed tests with their errors. */
export const failuresOf = ({ tests, errors }: FileOutcome): readonly string[] => [
  ...errors,
  ...tests.filter(({ state }) => state === 'failed').map(({ name, error }) => `${name}: ${error}`),
];

export const hasFailed = (one: FileOutcome): boolean => failuresOf(one).length > 0;

/** Whether the retry `now` had no failure, and passed every test that ran or should have run in `before`. */
export const provesAll = (before: FileOutcome, now: FileOutcome): boolean => {
  if (hasFailed(now)) return false;
  const passed = now.tests.filter(({ state }) => state === 'passed').map(({ name }) => name);
  const due = before.tests.filter(({ state }) => state !== 'skipped').map(({ name }) => name);
  const isWhole = passed.length > 0 && passed.length >= due.length;
  return isWhole && due.every((name) => passed.includes(name));
};
