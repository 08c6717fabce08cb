/**
 * Records commands whether or not the node runs. Each command writes a file, before it acts and again with its outcome, and the
 * actor moves it into the log.
 */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { writeWhole } from '#native/disk.ts';
import { makeFolder } from '#native/folders.ts';
import { handOverAll, otherOwnerOf } from '#native/ownership.ts';
import { bornAt, isRunning } from '#native/processes.ts';
import { isShortage } from '#native/shortage.ts';
import type { Intervention } from '#runtime/intervention.ts';
import { withoutSecrets } from '#runtime/topology/secrets.ts';
import type { Deed } from './entry.ts';

const PRIVATE = 0o600;
/** How many files are read at a time. The others wait for the next poll. */
const TAKEN_MAX = 256;
const NAME = /^(\d{15}-[\w-]{1,64})\.json$/;

export const inboxOf = (folder: string): string => join(folder, 'inbox');

/** Writes the command's file to the inbox, and returns once it is on disk. */
export const post = (dataDir: string, folder: string, what: Intervention): void => {
  const inbox = inboxOf(folder);
  if (!existsSync(inbox)) {
    const made = makeFolder(inbox);
    if (made !== undefined) handOverAll(made, otherOwnerOf(dataDir));
  }
  const file = join(inbox, `${String(what.atMs).padStart(15, '0')}-${what.id}.json`);
  const { pid } = process;
  const masked = { target: withoutSecrets(what.target), reason: withoutSecrets(what.reason) };
  writeWhole(file, JSON.stringify({ ...what, ...masked, pid, born: bornAt(pid) }), PRIVATE);
};

const posted = z.object({
  ...{ id: z.string(), atMs: z.number(), who: z.string(), action: z.string(), target: z.string() },
  ...{ outcome: z.enum(['begun', 'done', 'failed']), reason: z.string(), pid: z.number() },
  born: z.string().default(''),
});

/** Process ids are reused, in a container at every start, so the start time is compared too if it is known. */
const isAlive = (pid: number, born: string): boolean =>
  isRunning(pid) && (born === '' || ['', born].includes(bornAt(pid)));

const CUT_OFF = 'the command was interrupted, and may have taken effect';

export type Letter = { readonly name: string; readonly deed: Deed };

const UNREADABLE: Omit<Deed, 'atMs' | 'target' | 'request'> = {
  ...{ who: '', role: '', via: 'command', from: '', action: 'unknown', outcome: 'failed' },
  ...{ reason: 'the file in which a command has said what it does cannot be read' },
};

/** Whether a file that the system has just failed to read is left for a later poll. */
type IsRetried = (name: string) => boolean;

/** Returns undefined while the file's command is still running, or the file is to be read again. */
const letterIn = (
  inbox: string,
  name: string,
  nowMs: number,
  isRetried: IsRetried,
  hasEnded = false,
): Letter | undefined => {
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(join(inbox, name), 'utf8'));
  } catch (fault) {
    // A file that is recorded as unreadable is then deleted, and this one is sound.
    if (isShortage(fault)) throw fault;
    if (!(fault instanceof SyntaxError) && isRetried(name)) return undefined;
    value = undefined;
  }
  const parsed = posted.safeParse(value);
  if (!parsed.success)
    return { name, deed: { ...UNREADABLE, atMs: nowMs, target: name, request: name } };
  const { id, outcome, reason, pid, born, ...about } = parsed.data;
  const isCutOff = outcome === 'begun';
  if (isCutOff && !hasEnded) {
    // The command may have written its outcome and ended since the file was read.
    return isAlive(pid, born) ? undefined : letterIn(inbox, name, nowMs, isRetried, true);
  }
  const end = isCutOff
    ? ({ outcome: 'failed', reason: CUT_OFF } as const)
    : ({ outcome: outcome === 'done' ? 'done' : 'failed', reason } as const);
  return { name, deed: { ...about, ...end, role: '', via: 'command', from: '', request: id } };
};

/** Reads the oldest inbox files, except those that match `isTaken`. */
export const lettersIn = (
  folder: string,
  isTaken: (name: string) => boolean,
  nowMs: number,
  isRetried: IsRetried = () => false,
): readonly Letter[] => {
  const inbox = inboxOf(folder);
  if (!existsSync(inbox)) return [];
  return readdirSync(inbox)
    .filter((name) => NAME.test(name) && !isTaken(name))
    .sort()
    .slice(0, TAKEN_MAX)
    .flatMap((name) => letterIn(inbox, name, nowMs, isRetried) ?? []);
};

export const discard = (folder: string, name: string): void =>
  rmSync(join(inboxOf(folder), name), { force: true });
