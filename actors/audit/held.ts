/** The heads of other nodes' logs on this node's disk: a file for each key. */
import {
  appendFileSync,
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import { syncFolderOf, writeWhole } from '#native/disk.ts';
import { makeFolder } from '#native/folders.ts';
import type { Crypto } from '#proto/crypto.ts';
import type { Head } from './heads.ts';
import { readSigned } from './signed-line.ts';

/** Above this file size, every second head in the older half is deleted. */
const BYTES_MAX = 1 << 20;
const LINE_MAX = 1024;
const PRIVATE = 0o600;

const folderOf = (folder: string): string => join(folder, 'held');

const linesOf = (file: string): string[] =>
  readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '');

const endsInMidLine = (file: string): boolean => {
  const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  if (size === 0) return false;
  const last = Buffer.alloc(1);
  const descriptor = openSync(file, 'r');
  try {
    readSync(descriptor, last, 0, 1, size - 1);
  } finally {
    closeSync(descriptor);
  }
  return last.toString() !== '\n';
};

const thinned = (lines: readonly string[]): readonly string[] =>
  lines.filter((_, k) => k >= lines.length / 2 || k % 2 === 0);

/** Stores the valid heads and returns their number. `isOthers` tests whether a key belongs to another node of the genesis. */
export const hold = (
  folder: string,
  lines: readonly string[],
  isOthers: (key: string) => boolean,
  crypto: Crypto,
): number => {
  let count = 0;
  const files = new Set<string>();
  for (const line of lines) {
    if (line.length > LINE_MAX || line.includes('\n')) continue;
    const head = readSigned<Head>('audit.head.v1', line, crypto);
    if (!head.ok || !isOthers(head.value.key)) continue;
    makeFolder(folderOf(folder));
    const file = join(folderOf(folder), `${head.value.key}.jsonl`);
    // A full disk or a power failure may have left half a line, which would spoil this one.
    const isTorn = !files.has(file) && endsInMidLine(file);
    appendFileSync(file, `${isTorn ? '\n' : ''}${line}\n`, { mode: PRIVATE });
    if (statSync(file).size > BYTES_MAX) {
      writeWhole(file, `${thinned(linesOf(file)).join('\n')}\n`, PRIVATE);
    }
    files.add(file);
    count++;
  }
  // The offset on the bus is committed next, and a node whose log does not change sends no further head.
  for (const file of files) appendFileSync(file, '', { flush: true });
  const [any] = files;
  if (any !== undefined) for (const made of [any, folderOf(folder)]) syncFolderOf(made);
  return count;
};

/** Returns the heads of all nodes that are stored in this folder. Invalid lines are skipped. Throws if a file cannot be read. */
export const heldIn = (folder: string, crypto: Crypto): readonly Head[] => {
  const held = folderOf(folder);
  if (statSync(held, { throwIfNoEntry: false }) === undefined) return [];
  return readdirSync(held)
    .flatMap((name) => linesOf(join(held, name)))
    .flatMap((line) => {
      const head = readSigned<Head>('audit.head.v1', line, crypto);
      return head.ok ? [head.value] : [];
    });
};
