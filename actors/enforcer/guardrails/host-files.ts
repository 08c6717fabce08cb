/** Reads files of the host, below a folder that is `/` except in tests. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isShortage } from '#native/shortage.ts';

/** A shortage or an I/O error says nothing about the file, so it must not pass for a host without name servers or sessions. */
export const mayPass = (fault: unknown): boolean =>
  isShortage(fault) || (fault as NodeJS.ErrnoException).code === 'EIO';

const unseen = (fault: unknown): undefined => {
  if (mayPass(fault)) throw fault;
  return undefined;
};

/** Undefined where the file is not there or may not be read. */
export const textOf = (...file: readonly string[]): string | undefined => {
  try {
    return readFileSync(join(...file), 'utf8');
  } catch (fault) {
    return unseen(fault);
  }
};

/** Like `textOf`, for a file that the kernel may take seconds to write. */
export const longTextOf = (...file: readonly string[]): Promise<string | undefined> =>
  readFile(join(...file), 'latin1').catch(unseen);

/** Undefined where the folder is not there or may not be read. */
export const namesIn = (...folder: readonly string[]): readonly string[] | undefined => {
  try {
    return readdirSync(join(...folder));
  } catch (fault) {
    return unseen(fault);
  }
};

/**
 * Returns '' for a link that does not exist. This happens without /proc, and always in this process's own fd folder, because the
 * descriptor that was used to list the folder is closed by then.
 */
export const linkOf = (file: string): string => {
  try {
    return readlinkSync(file);
  } catch {
    return '';
  }
};

/** Inodes of the sockets that a process holds; undefined where the process has ended or may not be looked at. */
export const socketsOf = (root: string, pid: string): readonly string[] | undefined => {
  const folder = join(root, 'proc', pid, 'fd');
  return namesIn(folder)?.flatMap((fd) => {
    const [, inode] = /^socket:\[(\d+)\]$/.exec(linkOf(join(folder, fd))) ?? [];
    return inode === undefined ? [] : [inode];
  });
};
