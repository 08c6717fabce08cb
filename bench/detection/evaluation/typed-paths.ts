import { existsSync } from 'node:fs';
import path from 'node:path';

/**
 * The folder from which the command's relative paths count. npm runs a script in the checkout, and passes the user's folder in
 * INIT_CWD, which other scripts hand down too. If only the checkout has the input, the paths were written for that.
 */
export const baseOf = (input: string, env: NodeJS.ProcessEnv): string => {
  const typedIn = env.npm_lifecycle_event === 'evaluate' ? env.INIT_CWD : undefined;
  if (typedIn === undefined) return process.cwd();
  return existsSync(input) && !existsSync(path.resolve(typedIn, input)) ? process.cwd() : typedIn;
};
