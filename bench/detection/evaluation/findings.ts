/** The result of evaluating a folder: the figures, and the warnings needed to interpret them. */
import path from 'node:path';
import { byName } from '#actors/telemetry/files.ts';
import { plain } from '#proto/text.ts';
import { isKnown } from './classes.ts';
import type { Say } from './folder.ts';
import { type Judging, runsIn } from './run.ts';
import { type Report, type Score, scoreOf, summaryOf } from './score.ts';

export type Findings = {
  readonly report: Report;
  /** A line for each recording that was put together from several files. */
  readonly joins: readonly string[];
  /** Warnings about input that was skipped, damaged or not understood. */
  readonly notes: readonly string[];
  /** The number of files that were recognised but could not be evaluated. */
  readonly failed: number;
};

const LINE_MAX = 2_000;
const NAMES_SHOWN = 12;

/** Joins names with commas. A long list is shortened to its first names and its last. */
const listed = (names: readonly string[]): string =>
  names.length <= NAMES_SHOWN
    ? names.join(', ')
    : `${names.slice(0, NAMES_SHOWN - 1).join(', ')} ... ${names.at(-1)} (${names.length} in all)`;

/** The name of the folder that was given, or of the one that holds the single file that was given. */
const rootOf = (given: string, file: string): string =>
  path.basename(path.resolve(given, path.basename(given) === file ? '..' : '.'));

/** Each note and join is also given to `say`, as soon as it is known. */
export const findingsIn = async (folder: string, say: Say, input: Judging): Promise<Findings> => {
  const [scores, joins, notes]: [Score[], string[], string[]] = [[], [], []];
  const keepingIn = (lines: string[]) => (text: string) => {
    const line = plain(text, LINE_MAX);
    lines.push(line);
    say(line);
  };
  const [join, note] = [keepingIn(joins), keepingIn(notes)];
  let failed = 0;
  for await (const { file, joined, run } of runsIn(folder, note, input)) {
    if (run instanceof Error) {
      note(`${file}: ${run.message}`);
      failed += 1;
      continue;
    }
    scores.push(scoreOf({ file, root: rootOf(folder, file), run }));
    if (joined.length > 0)
      join(`judged as the pieces of one recording: ${listed([file, ...joined])}`);
  }
  const report = summaryOf(scores.sort((a, b) => byName(a.capture.file, b.capture.file)));
  const unknown = [...new Set(report.perClass.map((one) => one.class))]
    .filter((name) => !isKnown(name))
    .map((name) => `"${plain(name, 60)}"`);
  if (unknown.length > 0) {
    note(
      `unknown class, whose incidents count as neither right nor false: ${listed(unknown)}; ` +
        'begin the name of a file with benign__, port_scan__, brute_force__, ddos__, malware_c2__, data_exfil__ or anomaly__',
    );
  }
  return { report, joins, notes, failed };
};
