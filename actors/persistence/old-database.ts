/** Deletes an embedded database, so that a crash leaves all of it in place or nothing. */
import { lstatSync, renameSync, rmSync } from 'node:fs';
import { syncFolderOf } from '#native/disk.ts';

export const removeOld = (folder: string): void =>
  rmSync(`${folder}.old`, { recursive: true, force: true });

/** Moves the database away before it deletes it, because one that lacks some of its files may still open. */
export const removeDatabase = (folder: string): void => {
  removeOld(folder);
  if (lstatSync(folder, { throwIfNoEntry: false }) === undefined) return;
  renameSync(folder, `${folder}.old`);
  syncFolderOf(folder);
  removeOld(folder);
};
