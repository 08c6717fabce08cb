/**
 * The height that a database server had when the node stopped. A lower one at the next start shows that it was restored from a
 * backup meanwhile. Nothing in the database itself reveals the acknowledgements that it has lost with that.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { writeWhole } from '#native/disk.ts';
import { readNamed } from '#native/named-read.ts';

const HEIGHT_FILE = 'sql.height';

export const lastHeightIn = (folder: string): number => {
  const file = join(folder, HEIGHT_FILE);
  return existsSync(file) ? Number(readNamed(file).toString()) : 0;
};

export const keepHeight = (folder: string, height: number): void =>
  writeWhole(join(folder, HEIGHT_FILE), `${height}\n`, 0o600);
