import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { holderOf } from '#actors/persistence/holder.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder('holder-');
afterAll(() => folder.remove());

test.each(['', '\0'.repeat(36), 'b7e1\0\0\0'])('a damaged name is replaced, once: %j', (stored) => {
  writeFileSync(join(folder.path, 'holder.id'), stored);
  const holder = holderOf(folder.path, 'local');
  expect(holder).toMatch(/^local\/[\da-f-]{36}$/);
  expect(holderOf(folder.path, 'local')).toBe(holder);
});

test('any other name is kept', () => {
  writeFileSync(join(folder.path, 'holder.id'), 'rack-7\n');
  expect(holderOf(folder.path, 'local')).toBe('local/rack-7');
});
