/**
 * Approvals by a person of policies that exceed the limits of an agent. They are in a file of the node's data folder,
 * so whoever may write there may approve. A file that cannot be understood approves nothing.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { writeWhole } from '#native/disk.ts';
import { lockFile } from '#native/file-lock.ts';
import { appendForOwner } from '#native/ownership.ts';
import { audit } from '../brake/file.ts';

const approvals = z.record(z.string(), z.object({ by: z.string(), untilMs: z.number() }));
/** Approvals by policy id. `untilMs` is the time at which the policy expires. */
export type Approvals = z.output<typeof approvals>;

const PRIVATE = 0o600;
const fileOf = (dataDir: string): string => join(dataDir, 'approvals.json');

/** Throws if reading fails, which says nothing about the approvals in the file. */
export const readApprovals = (dataDir: string): Approvals => {
  try {
    const parsed = approvals.safeParse(JSON.parse(readFileSync(fileOf(dataDir), 'utf8')));
    return parsed.success ? parsed.data : {};
  } catch (fault) {
    const isMissing = (fault as NodeJS.ErrnoException).code === 'ENOENT';
    if (isMissing || fault instanceof SyntaxError) return {};
    throw fault;
  }
};

export type Approved = {
  readonly id: string;
  readonly untilMs: number;
  /** Why the agent holds the policy. */
  readonly held: string;
};

/** Keeps other commands and the API from changing the approvals until the returned function is called. */
const lockApprovals = (dataDir: string): (() => void) => {
  const lock = join(dataDir, 'approvals.lock');
  // The node must be able to open a lock that root has made.
  appendForOwner(lock, '', PRIVATE);
  const release = lockFile(lock);
  if (release === undefined) throw new Error('another command is approving; try again');
  return release;
};

/** Writes the audit log first, then saves the approvals. Approvals of expired policies are dropped. */
export const approve = (
  dataDir: string,
  policies: readonly Approved[],
  by: string,
  reason: string,
  atMs: number,
): void => {
  const release = lockApprovals(dataDir);
  try {
    const kept = Object.entries(readApprovals(dataDir)).filter(([, one]) => one.untilMs > atMs);
    for (const { id, held } of policies)
      audit(dataDir, 'approve', { atMs, policy: id, held, by, reason });
    const added = policies.map(({ id, untilMs }) => [id, { by, untilMs }] as const);
    const file = fileOf(dataDir);
    const text = JSON.stringify(Object.fromEntries([...kept, ...added]));
    writeWhole(file, `${text}\n`, PRIVATE);
  } finally {
    release();
  }
};
