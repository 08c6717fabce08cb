/** The files in the inbox. Each is delivered once, and kept until it is in the log. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isShortage } from '#native/shortage.ts';
import { partsOf } from './entry.ts';
import type { Letter } from './inbox.ts';
import { newest } from './reading.ts';

/** How many recent entries are searched for duplicates. No batch of inbox files is larger. */
const RECENT_MAX = 1000;

/** A file that cannot be read for this long is recorded as unreadable, and deleted. */
const UNREADABLE_MS = 60_000;

const UNSEARCHED =
  'a file of the audit log cannot be read, so a command in it may be recorded again';
const UNLISTED = 'the inbox of the audit log cannot be read: commands are recorded once it can';
export const UNDELETED = 'a file that the audit log no longer needs cannot be deleted';

type Warn = (text: string, fault: unknown) => void;

const EVERYTHING = { before: 0, who: '', action: '', target: '', outcome: '' };

export type Inbox = {
  readonly take: () => Promise<readonly Letter[]>;
  readonly discard: (names: readonly string[]) => Promise<void>;
};

/** The request id of each recent entry of a command. */
const recentRequests = async (folder: string, warn?: Warn): Promise<readonly string[]> => {
  const wanted = { ...EVERYTHING, via: 'command', limit: RECENT_MAX };
  const entries = await newest(folder, wanted, (fault) => {
    if (isShortage(fault)) throw fault;
    // A file of the log may stay unreadable, and a duplicate is better than a missing entry.
    warn?.(UNSEARCHED, fault);
  });
  return entries.map(({ request }) => request);
};

/** What the log still lacks of a command, if anything. A crash may come between the entries of a long one. */
const restOf = (letter: Letter, written: readonly string[]): Letter | undefined => {
  const { name, deed } = letter;
  const count = written.filter((request) => request === deed.request).length;
  if (count === 0) return letter;
  const targets = partsOf(deed).map(({ target }) => target);
  if (count >= targets.length) return undefined;
  return { name, deed: { ...deed, target: targets.slice(count).join(' ') } };
};

export const openInbox = (folder: string, now: () => number, warn?: Warn): Inbox => {
  const taken = new Set<string>();
  /** The request ids that are already in the log. Their inbox files remain if a crash prevented their deletion. */
  let written: readonly string[] | undefined;
  /** The files that the last poll could not read, and since when that is so. */
  let failing = new Map<string, number>();
  let hasWarned = false;
  const discard: Inbox['discard'] = async (names) => {
    const inbox = await import('./inbox.ts');
    for (const name of names) {
      try {
        inbox.discard(folder, name);
        taken.delete(name);
      } catch (fault) {
        // The file stays taken, so that it is not recorded again. The next start tries to delete it.
        warn?.(UNDELETED, fault);
      }
    }
  };
  return {
    discard,
    take: async () => {
      // Most nodes never receive a command, and need not load the code that reads the inbox.
      if (!existsSync(join(folder, 'inbox'))) return [];
      let letters: readonly Letter[] = [];
      try {
        const { lettersIn } = await import('./inbox.ts');
        const [before, nowMs] = [failing, now()];
        failing = new Map();
        const isRetried = (name: string): boolean => {
          const sinceMs = before.get(name) ?? nowMs;
          failing.set(name, sinceMs);
          return nowMs - sinceMs < UNREADABLE_MS;
        };
        letters = lettersIn(folder, (name) => taken.has(name), nowMs, isRetried);
        hasWarned = false;
        if (letters.length === 0) return [];
        // Mark the files first, because searching a long log can outlast the polling interval.
        for (const { name } of letters) taken.add(name);
        written ??= await recentRequests(folder, warn);
      } catch (fault) {
        // The files wait for a later poll. A restarted actor would meet the same fault, and in the end stop the node.
        if (!hasWarned) warn?.(UNLISTED, fault);
        hasWarned = true;
        for (const { name } of letters) taken.delete(name);
        return [];
      }
      const rests = letters.map((letter) => restOf(letter, written!));
      const old = letters.filter((_, k) => rests[k] === undefined);
      await discard(old.map(({ name }) => name));
      return rests.filter((rest) => rest !== undefined);
    },
  };
};
