import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { ownModule } from '#runtime/own-modules.ts';
import { importsOf } from '#test/kit/house/source-scan.ts';
import { ROOT } from '#test/kit/node/processes.ts';

const root = `${pathToFileURL(ROOT).href.replace(/\/$/, '')}/`;
const parent = `${root}runtime/thread/shell.ts`;

type Asked = { readonly specifier: string; readonly parent: string };

/** Every import of the product and of what the tests load on threads. */
const imports = (): readonly Asked[] => {
  const folders = ['proto', 'native', 'supervisors', 'runtime', 'actors', 'test/runtime/fixtures'];
  const listed = execFileSync('git', ['ls-files', '-z', ...folders], { cwd: ROOT });
  return String(listed)
    .split('\0')
    .filter((file) => file.endsWith('.ts') && !file.endsWith('.d.ts'))
    .flatMap((file) =>
      importsOf(readFileSync(path.join(ROOT, file), 'utf8'))
        .filter(({ typeOnly }) => !typeOnly)
        .map(({ specifier }) => ({ specifier, parent: root + file })),
    );
};

/** Resolves the imports with Node's own resolver, in a process without hooks. */
const byNode = (asked: readonly Asked[]): readonly string[] => {
  const program = `let text = '';
    for await (const part of process.stdin) text += part;
    const urls = JSON.parse(text).map((a) => import.meta.resolve(a.specifier, a.parent));
    console.log(JSON.stringify(urls));`;
  const flags = ['--experimental-import-meta-resolve', '--input-type=module', '-e', program];
  const input = JSON.stringify(asked);
  return JSON.parse(String(execFileSync(process.execPath, flags, { input }))) as string[];
};

test('each import of our modules is found where Node finds it, and most of them are found', () => {
  const asked = imports();
  const found = asked.flatMap((one) => {
    const own = ownModule(one.specifier, one.parent, root);
    return own === undefined ? [] : [{ ...one, url: own.url }];
  });
  expect(found.map(({ url }) => url)).toEqual(byNode(found));
  expect(ownModule('#native/clock.ts', parent)?.url).toBe(`${root}native/clock.ts`);
  const named = asked.filter(({ specifier }) => /^[.#]/.test(specifier));
  expect(found).toHaveLength(named.length);
  expect(found.length).toBeGreaterThan(1000);
});

test('what is not ours is left to Node', () => {
  const packaged = `${root}node_modules/cborg/lib/encode.js`;
  for (const [specifier, from] of [
    ['node:fs', parent],
    ['zod', parent],
    ['zod/mini.js', parent],
    ['./data.json', parent],
    ['./shell.ts?again', parent],
    ['../../../elsewhere/x.ts', parent],
    ['./token.js', packaged],
    ['#lib/token.js', packaged],
    ['./x.ts', 'file:///elsewhere/actor.ts'],
    ['./x.ts', undefined],
  ] as const) {
    expect(ownModule(specifier, from, root), specifier).toBeUndefined();
  }
});

test('in a published package, which lies in a node_modules itself, our modules are JavaScript and ours', () => {
  const installed = 'file:///app/node_modules/cybermesh/';
  const url = `${installed}native/clock.js`;
  const own = ownModule('#native/clock.js', `${installed}runtime/thread/host.js`, installed);
  expect(own).toEqual({ url, format: 'module' });
  const nested = `${installed}node_modules/rxjs/index.js`;
  expect(ownModule('./observable.js', nested, installed)).toBeUndefined();
});
