/** Every piece of YAML in the documents is accepted as a part of a topology. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { loadTopology } from '#runtime/topology/load.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { type Block, blocksOf, pages } from './pages.ts';

type Line = { readonly name: string; readonly children?: readonly Line[] };
type Topology = {
  readonly bus?: { readonly driver?: string };
  readonly supervise?: { readonly children?: readonly Line[] };
  readonly [section: string]: unknown;
};

const folder = temporaryFolder('cybermesh-yaml-');
afterAll(folder.remove);

/** Replaces each line of the tree, at any depth, with the given line of the same name. Other given lines are appended. */
const replaced = (lines: readonly Line[], given: readonly Line[]): readonly Line[] => {
  const unplaced = new Set(given);
  const place = (line: Line): Line => {
    const other = given.find((one) => one.name === line.name);
    if (other !== undefined) {
      unplaced.delete(other);
      return other;
    }
    return line.children === undefined ? line : { ...line, children: line.children.map(place) };
  };
  const placed = lines.map(place);
  return [...placed, ...unplaced];
};

/** Merges the example into a shipped topology: detector.yaml if it uses Kafka, and local.yaml otherwise. */
const completed = (example: Topology): Topology => {
  const file = example.bus?.driver === 'kafka' ? 'detector.yaml' : 'local.yaml';
  const base = parse(readFileSync(path.join(ROOT, 'config', file), 'utf8')) as Topology;
  const { supervise, ...sections } = example;
  const children = replaced(base.supervise?.children ?? [], supervise?.children ?? []);
  return { ...base, ...sections, supervise: { ...base.supervise, ...supervise, children } };
};

/** The certificate and password files that the examples name do not exist here. */
const NOT_HERE = /cannot be read \(ENOENT\)$/;

const faultsOf = async ({ text, where }: Block): Promise<string[]> => {
  const file = path.join(folder.path, 'topology.yaml');
  writeFileSync(file, stringify(completed(parse(text) as Topology)));
  const loaded = await loadTopology(file, {});
  if (loaded.ok) return [];
  const faults = loaded.error.filter((one) => !NOT_HERE.test(one.message));
  return faults.map((one) => `${where}: ${one.path}: ${one.message}`);
};

test('every YAML example is accepted', async () => {
  const blocks = pages().flatMap(blocksOf);
  const examples = blocks.filter((block) => block.language === 'yaml');
  expect(examples.length).toBeGreaterThan(5);
  const faults: string[] = [];
  for (const example of examples) faults.push(...(await faultsOf(example)));
  expect(faults).toEqual([]);
});

test('an example with an unknown name or a wrong value is found', async () => {
  const wrong = [
    'bus: { drver: embedded }',
    'supervise: { children: [{ name: api, actor: ap }] }',
    'supervise: { children: [{ name: added, actor: ap }] }',
  ];
  for (const text of wrong) {
    expect(await faultsOf({ language: 'yaml', text, where: 'x' })).not.toEqual([]);
  }
});
