/**
 * The brake file, `panic.json` in the data folder of a node: while it is there and its time is not over, no agent of
 * the node enforces anything. Each use of the brake is written to `panic.log`.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { DiskFullError, diskFault, syncFolderOf, writeWhole } from '#native/disk.ts';
import { fileStamp } from '#native/file-stamp.ts';
import { appendForOwner } from '#native/ownership.ts';

const panic = z.object({
  atMs: z.number(),
  /** When the brake expires, in Unix milliseconds. After that the file is ignored. */
  untilMs: z.number(),
  by: z.string(),
  reason: z.string(),
});
export type BrakeFile = z.output<typeof panic>;

const fileOf = (dataDir: string): string => join(dataDir, 'panic.json');
export const auditFile = (dataDir: string): string => join(dataDir, 'panic.log');
const PRIVATE = 0o600;

/** An unreadable or malformed file counts as an engaged brake, because somebody created it to stop enforcement. */
const BROKEN: BrakeFile = {
  atMs: 0,
  untilMs: Number.POSITIVE_INFINITY,
  by: 'unknown',
  reason: 'the brake file cannot be read',
};

/**
 * Returns a function that gives the brake, or undefined if it is not engaged. A process that has no file descriptor left cannot open
 * the file, whether or not there is one. So `stat`, which needs none, decides whether it is missing or still the one that was read.
 */
export const standingBrake = (dataDir: string): ((nowMs: number) => BrakeFile | undefined) => {
  const file = fileOf(dataDir);
  let known = { stamp: '', found: BROKEN };
  return (nowMs) => {
    const stamp = fileStamp(file);
    if (stamp === 'ENOENT') return undefined;
    try {
      known = { stamp, found: panic.safeParse(jsonOf(readFileSync(file, 'utf8'))).data ?? BROKEN };
    } catch (fault) {
      if ((fault as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      if (stamp !== known.stamp) return BROKEN;
    }
    return known.found.untilMs > nowMs ? known.found : undefined;
  };
};

/** Returns undefined if the brake is not engaged. */
export const readBrake = (dataDir: string, nowMs: number): BrakeFile | undefined =>
  standingBrake(dataDir)(nowMs);

const jsonOf = (text: string): unknown => {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
};

/**
 * Writes the brake file. On a full disk it writes an empty file, which needs no space and counts as a brake that holds until it is
 * released. Throws if even that fails.
 */
const pull = (file: string, found: BrakeFile): void => {
  try {
    writeWhole(file, `${JSON.stringify(found)}\n`, PRIVATE);
  } catch (fault) {
    if (!(fault instanceof DiskFullError)) throw fault;
    writeFileSync(file, '', { mode: PRIVATE });
    syncFolderOf(file);
  }
};

/** Returns the reason why the audit log could not be written, or '' if it was written. */
export const engageBrake = (dataDir: string, found: BrakeFile): string => {
  const unsaid = auditFault(dataDir, 'panic', found);
  pull(fileOf(dataDir), found);
  return unsaid;
};

/** Returns the audit log's error or '', like `engageBrake`. */
export const releaseBrake = (dataDir: string, by: string, atMs: number): string => {
  const unsaid = auditFault(dataDir, 'end', { atMs, untilMs: atMs, by, reason: '' });
  const file = fileOf(dataDir);
  const wasEngaged = existsSync(file);
  rmSync(file, { force: true });
  if (wasEngaged) syncFolderOf(file);
  return unsaid;
};

/** Audits an action that must proceed even if the log cannot be written. Returns the error message, or '' on success. */
export const auditFault = (dataDir: string, event: string, details: object): string => {
  try {
    audit(dataDir, event, details);
    return '';
  } catch (fault) {
    return (fault as Error).message;
  }
};

/** Appends one line of JSON per event. Throws DiskFullError if the disk is full. */
export const audit = (dataDir: string, event: string, details: object): void => {
  const line = JSON.stringify({ event, ...details });
  const file = auditFile(dataDir);
  try {
    appendForOwner(file, `${line}\n`, PRIVATE);
  } catch (cause) {
    throw diskFault(cause, file);
  }
};
