/** The name under which an installation holds the lease of the projector. */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeWhole } from '#native/disk.ts';
import { makeFolder } from '#native/folders.ts';

const HOLDER_FILE = 'holder.id';

/** Returns the name of this installation. It survives restarts and differs between data folders. */
export const holderOf = (folder: string, node: string): string => {
  const file = join(folder, HOLDER_FILE);
  if (!existsSync(file)) {
    // `rebuild-sql` may come before the first start, or after the folder was removed.
    makeFolder(folder);
    writeWhole(file, randomUUID(), 0o600);
  }
  return `${node}/${readFileSync(file, 'utf8').trim()}`;
};
