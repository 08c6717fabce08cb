/** Runs checks outside vitest, such as the type checker and the linter, in parallel with each other and with the tests. */
import path from 'node:path';
import { launch, ROOT } from '../node/processes.ts';

export type Check = {
  readonly title: string;
  /** The name of a program in node_modules/.bin. */
  readonly program: string;
  readonly args: readonly string[];
};

export type Checks = { readonly passed: number; readonly failed: readonly string[] };

/** Runs a check and returns whether it exited with 0. Prints a result line, and on failure the program's whole output. */
export const isSound = async ({ title, program, args }: Check): Promise<boolean> => {
  const startedMs = performance.now();
  const command = path.join(ROOT, 'node_modules', '.bin', program);
  // Less frequent garbage collection saves the type checker a fifth of its time, at the cost of some memory.
  const env = { GOGC: '400', ...process.env };
  // Stay in the terminal's process group, so that Ctrl-C stops the check along with the tests.
  const { code, stdout, stderr } = await launch(command, args, { group: false, env }).done;
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  const said = code === 0 ? '' : `${stdout}${stderr}`;
  console.log(`${said}${code === 0 ? 'ok  ' : 'FAIL'} ${title} (${seconds} s)`);
  return code === 0;
};

export const runChecks = async (checks: readonly Check[]): Promise<Checks> => {
  const sound = await Promise.all(checks.map(isSound));
  const failed = checks.filter((_, k) => !sound[k]).map(({ title }) => title);
  return { passed: checks.length - failed.length, failed };
};
