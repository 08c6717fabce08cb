/**
 * Labelled traffic as capture files, made from seeds: written packet by packet, or with --programs recorded from real programs.
 *
 *   npm run lab -- [folder] [--programs] [--split development|test] [--variants 3] [--only part of a name]
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { exitOnSignals } from '../../bench/kit/interruption.ts';
import { actOut, missingFor, TRIALS } from './programs/trials.ts';
import { captureBytes, fileOf, SCENARIOS, SPLITS, type Split } from './scenarios.ts';

const FOLDER = 'data/lab';
const VARIANTS_MAX = 1_000;
const USAGE =
  'usage: npm run lab -- [folder] [--programs] [--split development|test] [--variants 3] [--only part of a name]';
/** Trials run concurrently, because their programs spend most of the time waiting. */
const AT_ONCE = 4;

type Order = {
  readonly folder: string;
  readonly split: Split;
  readonly variants: readonly number[];
  readonly only: string;
};

const isSplit = (text: string): text is Split => Object.hasOwn(SPLITS, text);

const chosen = <T extends { readonly name: string }>(
  all: readonly T[],
  only: string,
): readonly T[] => {
  const some = all.filter(({ name }) => name.includes(only));
  if (some.length > 0) return some;
  throw new Error(`no scenario has ${only} in its name: ${all.map(({ name }) => name)}`);
};

const write = ({ folder, split, variants, only }: Order): void => {
  const scenarios = chosen(SCENARIOS, only);
  mkdirSync(folder, { recursive: true });
  let bytes = 0;
  for (const scenario of scenarios) {
    for (const variant of variants) {
      const capture = captureBytes(scenario, split, variant);
      writeFileSync(path.join(folder, fileOf(scenario, split, variant)), capture);
      bytes += capture.length;
    }
  }
  const files = scenarios.length * variants.length;
  console.log(`${files} captures in ${folder}, ${Math.ceil(bytes / 1e6)} MB`);
};

/** Records the trials. A failure is reported and does not stop the others. */
const act = async ({ folder, split, variants, only }: Order): Promise<void> => {
  const trials = chosen(TRIALS, only);
  if (!isRoot) throw new Error('--programs makes network namespaces, which takes root');
  exitOnSignals();
  const runs = trials.flatMap((trial) => {
    const missing = missingFor(trial);
    if (missing.length === 0) return variants.map((variant) => ({ trial, variant }));
    console.error(`${trial.name} is left out: this machine has no ${missing.join(', ')}`);
    return [];
  });
  let files = 0;
  const lane = async (): Promise<void> => {
    for (let next = runs.shift(); next !== undefined; next = runs.shift()) {
      try {
        console.log(path.basename(await actOut(next.trial, split, next.variant, folder)));
        files += 1;
      } catch (fault) {
        console.error(`${next.trial.name}, variant ${next.variant}: ${(fault as Error).message}`);
        process.exitCode = 1;
      }
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, lane));
  console.log(`${files} captures in ${folder}`);
  if (files === 0) process.exitCode = 1;
};

const main = async (): Promise<void> => {
  const { values, positionals } = parseArgs({
    options: {
      programs: { type: 'boolean', default: false },
      split: { type: 'string', default: 'development' },
      variants: { type: 'string', default: '3' },
      only: { type: 'string', default: '' },
      help: { type: 'boolean', short: 'h' },
    },
    allowPositionals: true,
  });
  if (values.help === true) return console.log(USAGE);
  const { programs, split, only } = values;
  const count = Number(values.variants);
  const isNumber = Number.isInteger(count) && count >= 1 && count <= VARIANTS_MAX;
  if (!isSplit(split) || !isNumber || positionals.length > 1) throw new Error(USAGE);
  const variants = Array.from({ length: count }, (_, k) => k + 1);
  const order = { folder: path.resolve(positionals[0] ?? FOLDER), split, variants, only };
  return programs ? act(order) : write(order);
};

try {
  await main();
} catch (fault) {
  console.error(fault instanceof Error ? fault.message : fault);
  process.exitCode = 2;
}
