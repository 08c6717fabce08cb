import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { pieceAfter, placeOf } from '#actors/telemetry/logs/rotation.ts';

/** Logs by name with what they begin with, each a minute newer than the one before. */
const folderWith = (files: { readonly [name: string]: string }): string => {
  const folder = mkdtempSync(path.join(tmpdir(), 'telemetry-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  Object.entries(files).forEach(([name, text], minute) => {
    const file = path.join(folder, name);
    writeFileSync(file, name.endsWith('.gz') ? gzipSync(text) : text);
    utimesSync(file, 1_700_000_000 + minute * 60, 1_700_000_000 + minute * 60);
  });
  return path.join(folder, 'eve.json');
};
const found = async (log: string, place: Parameters<typeof pieceAfter>[1]) => {
  const { piece, isLost } = await pieceAfter(log, place);
  return { name: piece?.file.name, offset: piece?.offset, isLost };
};
const head = Buffer.from('first');

test('after several rotations every file is read, the oldest first', async () => {
  const files = { 'eve.json.3.gz': 'first', 'eve.json.2.gz': 'second', 'eve.json.1': 'third' };
  const log = folderWith({ ...files, 'stats.log': 'other', 'eve.json': 'fourth' });
  expect(await found(log, placeOf(head, 3))).toEqual({
    name: 'eve.json.3.gz',
    offset: 3,
    isLost: false,
  });
  const next = ['first', 'second', 'third'].map(
    async (text) => (await found(log, placeOf(Buffer.from(text), text.length, true))).name,
  );
  expect(await Promise.all(next)).toEqual(['eve.json.2.gz', 'eve.json.1', 'eve.json']);
});

test('where the file is gone in which reading had stopped, that is said, unless it was read to its end', async () => {
  const log = folderWith({ 'eve.json': 'second' });
  expect(await found(log, placeOf(head, 3))).toEqual({ name: 'eve.json', offset: 0, isLost: true });
  expect(await found(log, placeOf(head, 5, true))).toEqual({
    name: 'eve.json',
    offset: 0,
    isLost: false,
  });
});
