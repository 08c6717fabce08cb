/** What is no test of vitest: programs that look at the sources. All of them run at once, and beside the tests. */
import path from 'node:path';
import { launch, ROOT } from '../node/processes.ts';

export type Check = {
  readonly title: string;
  /** In node_modules/.bin. */
  readonly program: string;
  readonly args: readonly string[];
};

export type Checks = { readonly passed: number; readonly failed: readonly string[] };

/** True when it ends with 0. It tells so when it ends, and all that the program said where that is not so. */
export const isSound = async ({ title, program, args }: Check): Promise<boolean> => {
  const startedMs = performance.now();
  const command = path.join(ROOT, 'node_modules', '.bin', program);
  // The type checker collects garbage less often so, which saves a fifth of its time for some more memory.
  const env = { GOGC: '400', ...process.env };
  // In the group of the terminal: Ctrl-C ends it with the tests.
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
