/**
 * Keeps the last log lines of each actor on the main thread, and writes a crash report for each
 * crash.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { LogFields } from '../actor.ts';
import { invocation, LAUNCHER } from '../cli/invocation.ts';
import { quoted } from '../cli/shell-words.ts';
import { cut } from '../control/bounded.ts';
import type { Crash } from '../events.ts';
import { packageVersion } from '../package-version.ts';
import type { SystemSpec } from '../spec.ts';
import { redact } from '../topology/secrets.ts';
import { openCrashFiles } from './crash-files.ts';
import {
  type CrashReport,
  type Dump,
  type LogEntry,
  REPORT_VERSION,
  shownDump,
  shownError,
} from './report.ts';

const LINES_MAX = 50;
/** Characters of a line. All lines must fit into a report, which otherwise leaves out the state and the message. */
const LINE_MAX = 10_000;

export type Told = { readonly level: 'warn' | 'error'; readonly text: string };

/** A line of an actor's log, or a notice that it gave for the status. */
export type Said = LogEntry & { readonly path: string; readonly fields: LogFields };

export type Witness = {
  readonly log: (said: Said) => void;
  /** The actor at this path has left the tree. */
  readonly forget: (path: string) => void;
  /** `dump` is missing when the thread ended without an exception. */
  readonly crashed: (crash: Crash, dump: Dump | undefined, atMs: number) => void;
  /** Reports written since the start. */
  readonly written: () => number;
  /** Crashes without a report, because there were too many at once or the disk was full. */
  readonly missed: () => number;
  readonly settled: () => Promise<void>;
};

/** Returns the command that replays a report from the current folder. The standalone runtime has no CLI and gets only the path. */
export const replayOf = (file: string, launcher = LAUNCHER, folder = '.'): string => {
  if (!existsSync(join(launcher, 'index.js'))) return file;
  return `${invocation(launcher, folder)} replay ${quoted(file)}`;
};

/** JSON has no bigint, which is the value of every `i64` field. */
const fieldsText = (fields: LogFields): string =>
  JSON.stringify(redact(fields), (_, value) => (typeof value === 'bigint' ? `${value}` : value));

type Witnessed = Pick<SystemSpec, 'seed' | 'lanes' | 'slabs'> & {
  readonly node: { readonly name: string; readonly dataDir: string };
};

/** `tell` is called when a report has been written, or could not be. */
export const openWitness = (
  { node, seed = 1, lanes, slabs }: Witnessed,
  tell: (path: string, told: Told) => void,
): Witness => {
  const files = openCrashFiles(node.dataDir);
  const lines = new Map<string, LogEntry[]>();
  let written = 0;
  let missed = 0;
  const write = async (report: Omit<CrashReport, 'version' | 'cybermesh'>): Promise<void> => {
    const { path } = report;
    try {
      // The version is read from a file, which fails if the actor has crashed for want of a file descriptor.
      const file = await files.write({
        version: REPORT_VERSION,
        cybermesh: packageVersion(),
        ...report,
      });
      if (file === undefined) {
        missed++;
        return;
      }
      written++;
      tell(path, { level: 'warn', text: `crash report: ${replayOf(file)}` });
    } catch (error) {
      missed++;
      const text = `the crash report could not be written: ${(error as Error).message}`;
      tell(path, { level: 'error', text });
    }
  };
  return {
    log: ({ path, atMs, level, text, fields }) => {
      const known = lines.get(path) ?? [];
      const more = Object.keys(fields).length === 0 ? '' : ` ${fieldsText(fields)}`;
      known.push({ atMs, level, text: cut(String(redact(text)) + more, LINE_MAX) });
      if (known.length > LINES_MAX) known.shift();
      lines.set(path, known);
    },
    forget: (path) => void lines.delete(path),
    crashed: (crash, dump, atMs) => {
      const { path, kind, trace } = crash;
      void write({
        node: node.name,
        path,
        atMs,
        kind,
        trace,
        seed,
        // A copy, because the next incarnation may log something before the report is written.
        log: [...(lines.get(path) ?? [])],
        dump: dump === undefined ? null : { ...shownDump(dump), sizes: { lanes, slabs } },
        error: shownError(crash.error),
        stack: shownError(crash.stack),
      });
    },
    written: () => written,
    missed: () => missed,
    settled: files.settled,
  };
};
