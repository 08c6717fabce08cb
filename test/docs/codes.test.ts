import { expect, test } from 'vitest';
import { type Page, pageAt } from './pages.ts';
import { sourceCodes } from './source-codes.ts';

/** The error codes of a page, which are the words in backticks in the first column of its tables. */
const codesIn = ({ text }: Page): string[] =>
  [...text.matchAll(/^\| ([^|]*`[^|]*)\|/gm)].flatMap(([, cell]) =>
    [...cell!.matchAll(/`([a-z][a-z0-9-]*)`/g)].map((match) => match[1]!),
  );

test('every error code of the source is explained in docs/error-codes.md, and no other one', () => {
  const source = sourceCodes();
  const page = new Set(codesIn(pageAt('docs/error-codes.md')));
  expect(source.size).toBeGreaterThan(100);
  const unexplained = [...source].filter(([code]) => !page.has(code));
  expect(unexplained.map(([code, file]) => `${code} of ${file}`)).toEqual([]);
  expect([...page].filter((code) => !source.has(code))).toEqual([]);
});

test('codes are found by the names of their types, as values and in tables', () => {
  const source = sourceCodes();
  for (const code of [
    'bad-signature',
    'host-unseen',
    'not-canary',
    'proof-merkle',
    'bad-request',
  ]) {
    expect(source.has(code), code).toBe(true);
  }
  expect(codesIn({ path: '', text: '| `a-b`, `c` | `d` |\n| e | `f` |' })).toEqual(['a-b', 'c']);
});
