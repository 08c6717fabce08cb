import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { loadTopology } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { FORMS } from '#test/kit/traffic/encodings.ts';

const actorsRoot = new URL('../fixtures-topology/actors/', import.meta.url);
const good = readFileSync(new URL('../fixtures-topology/good.yaml', import.meta.url), 'utf8');
const made = temporaryFolder('cybermesh-forms-');
afterAll(() => made.remove());

const load = (bytes: Uint8Array | string) => {
  const file = path.join(made.path, 'saved.yaml');
  writeFileSync(file, bytes);
  return loadTopology(file, { actorsRoot, env: {} });
};
const problems = async (bytes: Uint8Array | string): Promise<string[]> => {
  const result = await load(bytes);
  return result.ok ? [] : result.error.map((one) => path.basename(formatProblem(one)));
};

test.each(FORMS)('a topology in %s is the same topology', async (_, save) => {
  const [saved, plain] = [await load(save(good)), await load(good)];
  expect(plain.ok && plain.value.view.actors.length).toBeGreaterThan(0);
  expect(saved.ok && saved.value.view).toEqual(plain.ok && plain.value.view);
});

test('a comment in a code page does no harm; a value in one is refused with its place', async () => {
  const comment = Buffer.from(`# gepr\u00FCft\n${good}`, 'latin1');
  expect(await problems(comment)).toEqual([]);
  const value = Buffer.from('node:\n  name: k\u00F6ln\nsupervise: {}\n', 'latin1');
  expect(await problems(value)).toEqual([
    'saved.yaml:2:9 (document): "k\uFFFDln" holds bytes that are not UTF-8; save the file as UTF-8',
  ]);
});

test('a no-break space that came with a copied line is named', async () => {
  const [first] = await problems('node:\n  name:\u00A0here\n  dataDir: x\nsupervise: {}\n');
  expect(first).toMatch(/^saved\.yaml:2:.*no-break space \(U\+00A0\)/);
});

test('a second document in the file is named, with its remedy', async () => {
  expect(await problems('node: {}\n---\nsupervise: {}\n')).toEqual([
    'saved.yaml:2:1 (document): a second YAML document begins here, and a topology is one: remove this separator',
  ]);
});
