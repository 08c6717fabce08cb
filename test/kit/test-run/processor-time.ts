/** Measures the CPU time of test processes. There are no figures on systems without /proc. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';

/**
 * The environment variable that names the file in which test files record their CPU time. It has no CYBERMESH_ prefix, because
 * nodes started by tests inherit it and would read it as a setting.
 */
export const COSTS_FILE = 'TEST_RUN_COSTS';

const STAT = '/proc/self/stat';
/** The kernel gives these times in hundredths of a second on every architecture that Node runs on. */
const TICKS_PER_S = 100;
/** The indexes, counted after the program name, of the user and system time of the process and of its reaped children. */
const TIMES = [11, 12, 13, 14] as const;
const NOTED = Symbol.for('cybermesh.test-run.noted');

/** CPU seconds used by this process and its exited children, or undefined without /proc. */
export const processorS = (): number | undefined => {
  if (!existsSync(STAT)) return undefined;
  const stat = readFileSync(STAT, 'utf8');
  // The name may contain anything, brackets and blanks too.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return TIMES.reduce((sum, at) => sum + Number(fields[at]), 0) / TICKS_PER_S;
};

/** The last reading is stored on `process`, because this module is reloaded after a test file resets the modules. */
const process = globalThis.process as NodeJS.Process & { [NOTED]?: number };
/** CPU seconds since the previous call, or since the process started. Several test files may share a process. */
export const spentS = (): number | undefined => {
  const nowS = processorS();
  const seconds = nowS === undefined ? undefined : nowS - (process[NOTED] ?? 0);
  process[NOTED] = nowS ?? 0;
  return seconds;
};

export type Cost = { readonly file: string; readonly seconds: number };

/** Adds a line to a list of costs that several processes write. */
export const noteCost = (list: string, { file, seconds }: Cost): void =>
  appendFileSync(list, `${seconds.toFixed(2)}\t${file}\n`);

/** Reads a list of costs, highest first. The costs of a file that ran twice are added up. */
export const costsIn = (list: string): readonly Cost[] => {
  if (!existsSync(list)) return [];
  const costs = new Map<string, number>();
  for (const line of readFileSync(list, 'utf8').split('\n').slice(0, -1)) {
    const [seconds, file] = line.split('\t') as [string, string];
    costs.set(file, (costs.get(file) ?? 0) + Number(seconds));
  }
  return [...costs]
    .map(([file, seconds]) => ({ file, seconds }))
    .toSorted((a, b) => b.seconds - a.seconds);
};
