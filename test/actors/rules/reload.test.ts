/** A file of rules that is changed under a running engine. */
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Self } from '#actors/rules/core.ts';
import { lookerAt } from '#actors/rules/io.ts';

/** Returns what the engine receives if successive polls find these texts in the file. `undefined` means that the file is missing. */
const loadedOf = async (...texts: readonly (string | undefined)[]): Promise<readonly string[]> => {
  const folder = mkdtempSync(join(tmpdir(), 'rules-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'rules.yaml');
  const loaded: string[] = [];
  const deliver = (message: Self): boolean =>
    loaded.push(message.kind === 'file' ? message.text : message.kind) > 0;
  const look = lookerAt(file, { deliver });
  for (const text of texts) {
    if (text === undefined) rmSync(file, { force: true });
    else {
      writeFileSync(file, text);
      // Some deployment tools give every file the same modification time.
      utimesSync(file, 1, 1);
    }
    await look();
  }
  return loaded;
};

test('a file that is still being written is not loaded, since a rule may lack its last conditions', async () => {
  expect(await loadedOf('old', 'half', 'the whole', 'the whole', 'the whole')).toEqual([
    'old',
    'the whole',
  ]);
});

test('a change is noticed that leaves the size and the time of the file as they were', async () => {
  expect(await loadedOf('limit: 10', 'limit: 20', 'limit: 20')).toEqual(['limit: 10', 'limit: 20']);
});

test('a missing file is reported once each time that it goes away', async () => {
  expect(await loadedOf('old', undefined, undefined, 'old', undefined)).toEqual([
    'old',
    'unreadable',
    'unreadable',
  ]);
});

test('a file that was missing at the start is not loaded while it is being written', async () => {
  expect(await loadedOf(undefined, 'half', 'whole', 'whole')).toEqual(['unreadable', 'whole']);
});
