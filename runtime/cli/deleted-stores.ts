/** Notices stores that are deleted or replaced while the node has them open. SQLite goes on writing to them without an error. */
import { readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { codeOf } from '#native/disk-refusal.ts';
import { isShortage } from '#native/shortage.ts';
import type { Display } from './session.ts';

const CHECK_EVERY_MS = 10_000;
const DESCRIPTORS = '/proc/self/fd';
/** How Linux names a deleted store or its write-ahead log. The index (`-shm`) holds nothing that must last. */
const DELETED_STORE = /^(.+\.(?:sqlite|db))(?:-wal)? \(deleted\)$/s;

/** Another thread may close a descriptor after it was listed, and a machine may have no /proc. A shortage passes. */
const unlessMissing = <T>(read: () => T): T | undefined => {
  try {
    return read();
  } catch (fault) {
    if (codeOf(fault as Error) === 'ENOENT' || isShortage(fault)) return undefined;
    throw fault;
  }
};

/** The paths are relative to `folder`, which has no symbolic links and ends with a slash. */
const deletedStoresIn = (folder: string): readonly string[] =>
  (unlessMissing(() => readdirSync(DESCRIPTORS)) ?? []).flatMap((descriptor) => {
    const target = unlessMissing(() => readlinkSync(`${DESCRIPTORS}/${descriptor}`));
    if (target?.startsWith(folder) !== true) return [];
    return DELETED_STORE.exec(target.slice(folder.length))?.slice(1) ?? [];
  });

/** Logs each such store once. Returns a function that checks a last time, which must happen before the actors close their stores. */
export const watchStores = (dataDir: string, say: Display['say']): (() => void) => {
  const folder = `${realpathSync(dataDir)}/`;
  const reported = new Set<string>();
  const check = (): void => {
    const stores = [...new Set(deletedStoresIn(folder)).difference(reported)].sort();
    if (stores.length === 0) return;
    for (const store of stores) reported.add(store);
    const cause = `another program has deleted or replaced ${stores.join(', ')} in ${dataDir}`;
    const text = `${cause}: what the node writes there is lost when it stops. Restart it (docs/recovery.md#a-store-is-damaged)`;
    say({ level: 'error', actor: 'runtime', text, fields: {} });
  };
  const checkOrSay = (): void => {
    try {
      check();
    } catch (fault) {
      clearInterval(timer);
      const text = 'stores that are deleted while the node runs cannot be noticed';
      say({ level: 'info', actor: 'runtime', text, fields: { reason: String(fault) } });
    }
  };
  const timer = setInterval(checkOrSay, CHECK_EVERY_MS).unref();
  return () => {
    clearInterval(timer);
    checkOrSay();
  };
};
