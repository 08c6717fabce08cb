/** The accounts file, with users and tokens. It stores only hashes of passwords and tokens. */

import { closeSync, openSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import { syncFolderOf, writeWhole } from '#native/disk.ts';
import { fileStamp, whenChanged } from '#native/file-stamp.ts';
import { makeFolder } from '#native/folders.ts';
import { readWithMode } from '#native/named-read.ts';
import { ROLES } from './identity.ts';
import { KEPT_PASSWORD } from './passwords.ts';

const VERSION = 1;
const OTHERS = 0o077;
const ACCOUNTS_MAX = 10_000;
const OWNER_ONLY = 0o600;

/** A name is safe in a log line, a cookie and a command line. E-mail addresses are valid names. */
export const NAME = /^[\p{L}\p{N}][\p{L}\p{N}._@+-]{0,63}$/u;
export const NAME_RULE =
  'a name has up to 64 letters, digits and . _ @ + -, and begins with a letter or a digit';

const everybody = { name: z.string().regex(NAME), role: z.enum(ROLES), madeAtMs: z.int().min(0) };

const user = z.strictObject({ ...everybody, password: z.string().regex(KEPT_PASSWORD) });
export type User = z.output<typeof user>;

const token = z.strictObject({
  ...everybody,
  /** SHA-256 of the token, which is too long to be guessed. */
  hash: z.string().regex(/^[\da-f]{64}$/),
  untilMs: z.int().min(0),
  /** The paths below /api/v1 that the token may call, including their subpaths. An empty list allows all. */
  only: z.array(z.string().startsWith('/')).max(100),
});
export type Token = z.output<typeof token>;

const accounts = z.strictObject({
  version: z.literal(VERSION),
  users: z.array(user).max(ACCOUNTS_MAX),
  tokens: z.array(token).max(ACCOUNTS_MAX),
});
export type Accounts = Omit<z.output<typeof accounts>, 'version'>;

const NONE: Accounts = { users: [], tokens: [] };

export const accountsFile = (dataDir: string, configured: string | undefined): string =>
  configured ?? path.join(dataDir, 'accounts.json');

/** A missing file means that there are no accounts. Other faults throw an error that names the file and the remedy. */
export const readAccounts = (file: string): Accounts => {
  const fault = (why: string, options?: ErrorOptions): Error =>
    new Error(`the accounts in ${file} ${why}`, options);
  let text: string;
  try {
    const { bytes, mode } = readWithMode(file);
    if ((mode & OTHERS) !== 0) throw fault('can be read by others than their owner (chmod 600)');
    text = bytes.toString();
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === undefined) throw cause;
    if (code === 'ENOENT') return NONE;
    throw fault(`cannot be read (${code})`, { cause });
  }
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw fault('are not valid JSON: restore the file from a copy');
  }
  const { version } = (json ?? {}) as { readonly version?: unknown };
  if (typeof version === 'number' && version > VERSION) {
    throw fault(`have version ${version}, which a newer release wrote: use that one`);
  }
  const parsed = accounts.safeParse(json);
  if (parsed.success) return { users: parsed.data.users, tokens: parsed.data.tokens };
  const { path: at, message } = parsed.error.issues[0]!;
  throw fault(`are damaged at ${at.join('.') || 'the start'}: ${message}`);
};

/** Preserves the file's owner, so that the node can still read it after root has changed it. A new file gets its folder's owner. */
const replace = (file: string, text: string): void =>
  writeWhole(file, text, OWNER_ONLY, statSync(file, { throwIfNoEntry: false }));

/** Atomically replaces the file with the result of `change`. A concurrent change is refused, as one would overwrite the other. */
export const changeAccounts = (file: string, change: (now: Accounts) => Accounts): void => {
  const lock = `${file}.lock`;
  try {
    // The node may never have run here.
    makeFolder(path.dirname(file));
    closeSync(openSync(lock, 'wx', OWNER_ONLY));
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code !== 'EEXIST') throw new Error(`the accounts in ${file} cannot be written (${code})`);
    throw new Error(`another command changes the accounts; if none does, remove ${lock}`);
  }
  try {
    const { users, tokens } = change(readAccounts(file));
    const changed = { version: VERSION, users, tokens };
    // A file that the node cannot read would log everybody out, and no command could repair it.
    const [issue] = accounts.safeParse(changed).error?.issues ?? [];
    if (issue !== undefined) {
      throw new Error(
        `the accounts are left as they are: ${issue.path.join('.')}: ${issue.message}`,
      );
    }
    replace(file, `${JSON.stringify(changed, null, 2)}\n`);
  } finally {
    rmSync(lock, { force: true });
    // The lock has reached the disk with the accounts, so a power failure would bring it back.
    syncFolderOf(lock);
  }
};

/** Returns a getter for the current accounts, which rereads the file when it changes. An unusable file yields no accounts. */
export const standingAccounts = (file: string, say: (fault: string) => void): (() => Accounts) => {
  let known = NONE;
  const read = (): void => {
    known = NONE;
    known = readAccounts(file);
  };
  const refresh = whenChanged(() => fileStamp(file), read, say);
  return () => {
    refresh();
    return known;
  };
};
