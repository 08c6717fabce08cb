/** Topologies for tests that do not need SQL. The embedded database takes about a second of CPU time at each start. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ROOT } from './processes.ts';

const CHANGES = [
  [/^ +- \{ name: persistence,.*\n/m, ''],
  [/, history\b/, ''],
  [/actor: feedback,/, 'actor: feedback, config: { projectionWaitMs: 0 },'],
] as const;

/** Writes a topology of the repository into a folder, without the actor that keeps SQL. Returns the file. */
export const withoutSql = (topology: string, folder: string): string => {
  let text = readFileSync(path.join(ROOT, topology), 'utf8');
  for (const [given, wanted] of CHANGES) {
    if (!given.test(text)) throw new Error(`${topology} has no ${given}`);
    text = text.replace(given, wanted);
  }
  const file = path.join(folder, path.basename(topology));
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  writeFileSync(file, text);
  return file;
};
