/** The name under which an installation holds the lease of the projector. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { writeWhole } from '#native/disk.ts';
import { makeFolder } from '#native/folders.ts';
import { readNamed } from '#native/named-read.ts';

const HOLDER_FILE = 'holder.id';

/** Returns the name of this installation. It survives restarts and differs between data folders. */
export const holderOf = (folder: string, node: string): string => {
  const file = join(folder, HOLDER_FILE);
  const stored = existsSync(file) ? readNamed(file).toString().trim() : '';
  // A crash of the machine can leave a copied file empty or full of zeros, which PostgreSQL refuses in a text.
  if (stored !== '' && !stored.includes('\0')) return `${node}/${stored}`;
  // `rebuild-sql` may come before the first start, or after the folder was removed.
  makeFolder(folder);
  const fresh = randomUUID();
  writeWhole(file, fresh, 0o600);
  return `${node}/${fresh}`;
};
