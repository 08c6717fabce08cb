/** After a rotation, rsync copies the new log first, and then the rotated files, which have the lines before it. */
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { pause } from '#native/pause.ts';
import { codeOf } from '../files.ts';
import { familyOf } from '../inspect.ts';

const POLL_MS = 250;
/** The copy counts as complete after a second without a temporary file, or after five minutes. */
const CALM_POLLS = 4;
const POLLS_MAX = 1200;

/** rsync writes `eve.json.1` as `.eve.json.1.Ab12Cd`, and renames it then. */
const TEMPORARY = /^\.(.+)\.\w{6}$/;

/** An rsync that was killed leaves its temporary file behind. */
const ABANDONED_MS = 60_000;

const isBeingCopied = (log: string): boolean => {
  const [folder, family] = [path.dirname(log), familyOf(path.basename(log))];
  const isWritten = (name: string): boolean => {
    const final = TEMPORARY.exec(name)?.[1];
    if (final === undefined || familyOf(final) !== family) return false;
    return Date.now() - statSync(path.join(folder, name)).mtimeMs < ABANDONED_MS;
  };
  try {
    return readdirSync(folder).some(isWritten);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return false;
    throw error;
  }
};

/** Yields before each pause, until no more files of the log arrive. */
export async function* whileCopied(log: string, signal: AbortSignal): AsyncGenerator<void> {
  let calm = 0;
  for (let polls = 0; polls < POLLS_MAX && calm < CALM_POLLS && !signal.aborted; polls++) {
    yield;
    await pause(POLL_MS, signal);
    calm = isBeingCopied(log) ? 0 : calm + 1;
  }
}
