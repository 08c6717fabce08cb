/** Checks that skips are justified. A test lists its requirements at the end of its name, and should run if they are met. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { programOf } from '../machine/programs.ts';
import { ROOT } from '../node/processes.ts';
import { hasData } from '../traffic/data.ts';

export type Skipped = { readonly name: string; readonly reason: string; readonly excused: boolean };

export const isRoot = process.getuid?.() === 0;

/** Packages that install no program are detected by one of their files. */
const PACKAGES: { readonly [name: string]: string } = {
  'librdkafka-dev': '/usr/include/librdkafka/rdkafka_mock.h',
};

const isOneThere = (need: string): boolean => {
  if (need === 'the data folder') return hasData;
  if (need === 'root') return isRoot;
  if (need === 'Linux') return process.platform === 'linux';
  const file = PACKAGES[need];
  return file === undefined ? programOf(need) !== undefined : existsSync(file);
};

/** Whether all requirements from a test's name, as in `(needs root, nft)`, are met. */
const isThere = (need: string): boolean =>
  need.split(/,| and /).every((one) => isOneThere(one.trim()));

/** Why a test was skipped, and whether that excuses it. */
export const judgeSkip = (file: string, name: string): Skipped => {
  const named = /\s*\(needs ([^)]+)\)/.exec(name)?.[1];
  const title = name.replace(/\s*\(needs [^)]+\)/, '');
  const label = `${path.relative(ROOT, file)} > ${title}`;
  if (named !== undefined)
    return { name: label, reason: `needs ${named}`, excused: !isThere(named) };
  const readsData = readFileSync(file, 'utf8').includes('#test/kit/traffic/data.ts');
  if (readsData && !hasData) return { name: label, reason: 'needs the data folder', excused: true };
  return { name: label, reason: 'no reason in its name', excused: false };
};
