/**
 * The brake file, `panic.json` in the data folder of a node: while it is there and its time is not over, no agent of
 * the node enforces anything. Each use of the brake is written to `panic.log`.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { DiskFullError, diskFault, writeWhole } from '#native/disk.ts';
import { appendForOwner } from '#native/ownership.ts';

const panic = z.object({
  atMs: z.number(),
  /** Unix milliseconds; from then on the file means nothing. */
  untilMs: z.number(),
  by: z.string(),
  reason: z.string(),
});
export type BrakeFile = z.output<typeof panic>;

const fileOf = (dataDir: string): string => join(dataDir, 'panic.json');
export const auditFile = (dataDir: string): string => join(dataDir, 'panic.log');
const PRIVATE = 0o600;

/** A file that cannot be understood counts as a pulled brake: somebody meant it. */
const BROKEN: BrakeFile = {
  atMs: 0,
  untilMs: Number.POSITIVE_INFINITY,
  by: 'unknown',
  reason: 'the brake file cannot be read',
};

/** undefined while nothing stands in the way of enforcing. */
export const readBrake = (dataDir: string, nowMs: number): BrakeFile | undefined => {
  let text: string;
  try {
    text = readFileSync(fileOf(dataDir), 'utf8');
  } catch (fault) {
    return (fault as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : BROKEN;
  }
  const parsed = panic.safeParse(jsonOf(text));
  const found = parsed.success ? parsed.data : BROKEN;
  return found.untilMs > nowMs ? found : undefined;
};

const jsonOf = (text: string): unknown => {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
};

/**
 * It has to work on a full disk, too: a file without content needs no room there, and counts as a brake that holds until
 * somebody ends it. Throws where not even that is possible.
 */
const pull = (file: string, found: BrakeFile): void => {
  try {
    writeWhole(file, `${JSON.stringify(found)}\n`, PRIVATE);
  } catch (fault) {
    if (!(fault instanceof DiskFullError)) throw fault;
    writeFileSync(file, '', { mode: PRIVATE });
  }
};

/** Gives why nobody can read later who it was; '' where it is written down. */
export const engageBrake = (dataDir: string, found: BrakeFile): string => {
  const unsaid = auditFault(dataDir, 'panic', found);
  pull(fileOf(dataDir), found);
  return unsaid;
};

/** As `engageBrake`. */
export const releaseBrake = (dataDir: string, by: string, atMs: number): string => {
  const unsaid = auditFault(dataDir, 'end', { atMs, untilMs: atMs, by, reason: '' });
  rmSync(fileOf(dataDir), { force: true });
  return unsaid;
};

/** For what must be done whether it can be written down or not: why it could not, or ''. */
export const auditFault = (dataDir: string, event: string, details: object): string => {
  try {
    audit(dataDir, event, details);
    return '';
  } catch (fault) {
    return (fault as Error).message;
  }
};

/** One line of JSON an event. Throws DiskFullError where there is no room for it. */
export const audit = (dataDir: string, event: string, details: object): void => {
  const line = JSON.stringify({ event, ...details });
  const file = auditFile(dataDir);
  try {
    appendForOwner(file, `${line}\n`, PRIVATE);
  } catch (cause) {
    throw diskFault(cause, file);
  }
};
