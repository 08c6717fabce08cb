/**
 * The height that a database server had when the node stopped. A lower one at the next start shows that it was restored from a
 * backup meanwhile. Nothing in the database itself reveals the acknowledgements that it has lost with that.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeWhole } from '#native/disk.ts';

const HEIGHT_FILE = 'sql.height';

export const lastHeightIn = (folder: string): number => {
  const file = join(folder, HEIGHT_FILE);
  return existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0;
};

export const keepHeight = (folder: string, height: number): void =>
  writeWhole(join(folder, HEIGHT_FILE), `${height}\n`, 0o600);
