/** How to run this program from the current folder. `node runtime` works only at the top of a checkout. */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { quoted } from './shell-words.ts';

export const LAUNCHER = fileURLToPath(new URL('../', import.meta.url));

/** `npx` would download a package of that name if the folder's own link did not lead to this one. */
const isInstalledIn = (folder: string, launcher: string): boolean => {
  const link = join(folder, 'node_modules/.bin/cybermesh');
  return existsSync(link) && relative(dirname(realpathSync(link)), launcher) === '';
};

/** The words before a command's name. */
export const invocation = (launcher = LAUNCHER, folder = '.'): string => {
  try {
    if (isInstalledIn(folder, launcher)) return 'npx cybermesh';
    return `node ${quoted(relative(folder, launcher) || '.')}`;
  } catch {
    return `node ${quoted(launcher)}`; // The current folder has been deleted.
  }
};

/** Adapts each line that begins with `node runtime`, so that it works where it is printed. */
export const runnable = (commands: string): string =>
  commands.replaceAll(/(?<=^ *)node runtime(?= )/gm, () => invocation());
