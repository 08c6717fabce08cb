import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '#test/kit/node/processes.ts';
import { anchorsOf, linksOf, type Page, pageAt, pages } from './pages.ts';

/** Returns why a link is broken, or undefined if it is valid or external. */
const brokenLink = (page: Page, target: string): string | undefined => {
  if (/^https?:/.test(target)) return undefined;
  const [file = '', anchor] = target.split('#');
  const found = path.posix.join(path.posix.dirname(page.path), file);
  if (file !== '' && !existsSync(path.join(ROOT, found))) return `no file ${found}`;
  if (anchor === undefined) return undefined;
  const isThere = anchorsOf(file === '' ? page : pageAt(found)).has(anchor);
  return isThere ? undefined : `no heading #${anchor} in ${file === '' ? page.path : found}`;
};

const brokenIn = (page: Page): string[] =>
  linksOf(page).flatMap(({ target, where }) => {
    const fault = brokenLink(page, target);
    return fault === undefined ? [] : [`${where}: ${fault}`];
  });

test('every link of a document leads to a file or a heading that exists', () => {
  const all = pages();
  expect(all.flatMap(linksOf).length).toBeGreaterThan(20);
  expect(all.flatMap(brokenIn)).toEqual([]);
});

const PRODUCT = ['proto', 'native', 'supervisors', 'runtime', 'actors', 'bench', 'config'];

test('a document that a comment of the code cites exists', () => {
  const files = PRODUCT.flatMap((folder) =>
    readdirSync(path.join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.(?:ts|yaml)$/.test(file))
      .map((file) => path.join(folder, file)),
  );
  const cited = files.flatMap((file) => {
    const text = readFileSync(path.join(ROOT, file), 'utf8');
    return [...text.matchAll(/(?<![\w./])((?:docs\/)?[A-Za-z-]+\.md)\b/g)].map(([, name]) => ({
      name: name!,
      file,
    }));
  });
  expect(cited.length).toBeGreaterThan(5);
  expect(cited.filter(({ name }) => !existsSync(path.join(ROOT, name)))).toEqual([]);
});

test('README lists every page under docs/', () => {
  const listed = new Set(linksOf(pageAt('README.md')).map(({ target }) => target));
  const missing = pages().filter(({ path: file }) => /^docs\//.test(file) && !listed.has(file));
  expect(missing.map(({ path: file }) => file)).toEqual([]);
});

test('a link to a file or a heading that is not there is found', () => {
  const page = (text: string): Page => ({ path: 'docs/x.md', text });
  expect(brokenIn(page('# A b\n[a](#a-b) [b](../README.md) [c](https://a.example)'))).toEqual([]);
  expect(brokenIn(page('[a](#a-b)'))).toHaveLength(1);
  expect(brokenIn(page('[a](none.md) [b](../README.md#none)'))).toHaveLength(2);
  expect(brokenIn(page('```\n[a](none.md)\n```\n'))).toEqual([]);
});
