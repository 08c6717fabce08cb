/** Crash reports on disk: a folder under dataDir, 0700, files 0600; the newest 32 are kept. */
import { existsSync } from 'node:fs';
import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { makeFolderAsync } from '#native/folders.ts';
import { type CrashReport, reportText } from './report.ts';

export const REPORTS_MAX = 32;
/**
 * Reports that may wait to be written. When many actors crash at once, further reports are left
 * out.
 */
const WAITING_MAX = 8;

export const crashFolder = (dataDir: string): string => join(dataDir, 'crashes');

const nameOf = (atMs: number, path: string): string => {
  const time = new Date(atMs).toISOString().replaceAll(':', '-');
  return `${time}-${path === '' ? 'node' : path}.json`;
};

/** If an actor crashes twice in one millisecond, the second report is named after the next one, which preserves their order. */
const freeFile = (folder: string, { atMs, path }: CrashReport): string => {
  let file = join(folder, nameOf(atMs, path));
  for (let later = 1; existsSync(file); later += 1) file = join(folder, nameOf(atMs + later, path));
  return file;
};

const remove = async (folder: string, names: readonly string[]): Promise<void> => {
  for (const name of names) await rm(join(folder, name), { force: true });
};

const endingIn = async (folder: string, ending: string): Promise<string[]> =>
  (await readdir(folder)).filter((name) => name.endsWith(ending)).sort();

export type CrashFiles = {
  /**
   * Resolves to the path of the file, or to undefined when too many are waiting. Rejects with the
   * error of the disk.
   */
  write(report: CrashReport): Promise<string | undefined>;
  /** Resolves when everything is written. */
  settled(): Promise<void>;
};

export const openCrashFiles = (dataDir: string): CrashFiles => {
  const folder = crashFolder(dataDir);
  let waiting = 0;
  /** The reports of this process, oldest first. They are newer than all others, whatever the clock has said. */
  let own: readonly string[] = [];
  let last: Promise<unknown> = Promise.resolve();
  const put = async (report: CrashReport): Promise<string> => {
    await makeFolderAsync(folder);
    // A full disk or a kill may have left unfinished files.
    await remove(folder, await endingIn(folder, '.json.new'));
    // List the old reports first. If the clock was set back, the new report would sort as the oldest and be removed.
    const earlier = await endingIn(folder, '.json');
    earlier.sort((a, b) => own.lastIndexOf(a) - own.lastIndexOf(b));
    const file = freeFile(folder, report);
    // Written under another name first, so that nobody reads half a report.
    await writeFile(`${file}.new`, `${reportText(report)}\n`, { mode: 0o600 });
    await rename(`${file}.new`, file);
    own = [...own, basename(file)].slice(-REPORTS_MAX);
    await remove(folder, earlier.slice(0, 1 - REPORTS_MAX));
    return file;
  };
  return {
    write: async (report) => {
      if (waiting >= WAITING_MAX) return undefined;
      waiting++;
      const work = last.then(() => put(report)).finally(() => waiting--);
      last = work.catch(() => undefined); // The caller of `write` gets the error.
      return work;
    },
    settled: async () => {
      await last;
    },
  };
};
