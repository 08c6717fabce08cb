/** The documentation agrees with the source on routes, topics, domains, metrics and the defaults of settings. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { WINDOW_STATISTICS } from '#actors/rules/statistics.ts';
import { faultyMax, quorum } from '#proto/consensus/quorum.ts';
import { defaultParameters } from '#proto/genesis.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { STAGES } from '#runtime/metrics/snapshot.ts';
import { ACTORS_ROOT, actorNames, loadActor } from '#runtime/topology/actors.ts';
import { nodeSection } from '#runtime/topology/sections.ts';
import { type Shape, shapeOf } from '#runtime/topology/shape.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { ROUTES } from './api-routes.ts';
import { pageAt, pages, proseOf } from './pages.ts';
import { settingsRows } from './settings-table.ts';

const sourceOf = (folder: string): string =>
  readdirSync(path.join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(path.join(ROOT, folder, file), 'utf8'))
    .join('\n');

test('the page on the API has every route, and no other', () => {
  const { text } = pageAt('docs/api.md');
  const listed = [...text.matchAll(/^\| `(\/[^`]*)` \|/gm)].map((match) => match[1]!);
  expect(listed.sort()).toEqual(ROUTES.map((route) => route.path).sort());
});

test('the page on writing rules has every statistic of a window, and no other', () => {
  const { text } = pageAt('docs/writing-rules.md');
  const cells = text.slice(text.indexOf('### Volume')).match(/^\| `[^|]*/gm) ?? [];
  const listed = cells.flatMap((cell) => cell.match(/\w+/g) ?? []);
  expect(listed.sort()).toEqual([...WINDOW_STATISTICS.keys()].sort());
});

test('the page on wire formats has every topic and every domain, and no other', () => {
  const { text } = pageAt('docs/wire-formats.md');
  const named = (pattern: RegExp): string[] =>
    [...new Set([...text.matchAll(pattern)].map((match) => match[1]!))].sort();
  const topics = Object.values(TOPICS);
  const domains = [
    ...sourceOf('proto').matchAll(/'((?:[A-Z]+_)+V1|(?:ai|control)\.[a-z.]+\.v1)'/g),
  ].map((match) => match[1]!);
  expect(named(/`((?:[A-Z]+_)+V1|(?:ai|control)\.[a-z.]+\.v1)`/g)).toEqual(
    [...new Set<string>([...topics, ...domains])].sort(),
  );
});

test('the lines for a dashboard in another topology show as much as the local node does', () => {
  const shown = (text: string): string | undefined => /^api: .*shows: \[(.*?)\]/m.exec(text)?.[1];
  const local = readFileSync(path.join(ROOT, 'config/local.yaml'), 'utf8');
  expect(shown(local)).toContain('chain');
  expect(shown(pageAt('docs/dashboard.md').text)).toBe(shown(local));
});

const UNITS: { readonly [unit: string]: number } = {
  ms: 1,
  millisecond: 1,
  second: 1000,
  minute: 60_000,
  hour: 3_600_000,
  day: 86_400_000,
  KiB: 1024,
  MiB: 1024 ** 2,
};
const MS_PER_S = 1000;

/** The cells of the table with this header row. */
const tableBelow = (file: string, head: string): string[][] => {
  const { text } = pageAt(file);
  const [, , ...rows] = text
    .slice(text.indexOf(`| ${head} |`))
    .split('\n\n')[0]!
    .split('\n');
  return rows.map((row) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
};

test('the votes and faults that the page on consensus lists are those of the formula', () => {
  const rows = tableBelow('docs/consensus.md', 'validators | votes that decide | may be faulty');
  expect(rows.length).toBeGreaterThan(3);
  for (const [validators, votes, faulty] of rows) {
    const weight = Number(validators);
    expect([votes, faulty]).toEqual([`${quorum(weight)}`, `${faultyMax(weight)}`]);
  }
});

test('the times of policies that the page on firewalls lists are those of a new chain', () => {
  const rows = tableBelow('docs/firewalls.md', 'attack against the same target | the policy lasts');
  const told = rows
    .flatMap(([, times]) => times!.split(', '))
    .map((time) => {
      const [number, unit = ''] = time.split(' ');
      return (Number(number) * UNITS[unit.replace(/s$/, '')]!) / MS_PER_S;
    });
  expect(told).toEqual(defaultParameters.ttlLadderS);
});

test('the view that README shows has the stages of a node', () => {
  const { text } = pageAt('README.md');
  const stages = STAGES.map(([stage]) => stage).join('  ');
  expect(text).toContain(`\n${stages}\n`);
});

test('metrics that documents name exist', () => {
  const counted = sourceOf('actors');
  const runtime = sourceOf('runtime/metrics');
  const named = pages().flatMap(({ text }) => [...text.matchAll(/`cybermesh_([a-z_]+)`/g)]);
  expect(named.length).toBeGreaterThan(3);
  const isKnown = (name: string): boolean => {
    const [, actor = '', rest = '', total] = /^([a-z]+)_(.+?)(_total)?$/.exec(name) ?? [];
    if (runtime.includes(`['cybermesh', '${actor}_${rest}']`)) return true;
    if (actor === 'actor') return runtime.includes(`'${total ? 'counter' : 'gauge'}', '${rest}'`);
    return new RegExp(`${total ? 'emit' : 'gauge'}\\('${rest}'`).test(counted);
  };
  expect(named.map((match) => match[1]!).filter((name) => !isKnown(name))).toEqual([]);
});

/** Matches a default value followed by its setting, as in "5 minutes (`feedback.timeoutMs`)". */
const STATED = /([\d,.]+)(?:\s+([A-Za-z]+?)s?)?\s+\(`([a-z]+)\.([A-Za-z.]+)`\)/g;

const defaultsOf = async (): Promise<Map<string, string>> => {
  const shapes: [string, Shape][] = [['node', shapeOf(nodeSection)]];
  for (const name of actorNames(ACTORS_ROOT)) {
    const actor = await loadActor(ACTORS_ROOT, name);
    if (!actor.ok) throw new Error(actor.error);
    shapes.push([name, actor.value.shape]);
  }
  const rows = shapes.flatMap(([name, shape]) =>
    settingsRows(shape).map((row) => [`${name}.${row[0]!.slice(1, -1)}`, row[1]!.slice(1, -1)]),
  );
  return new Map(rows as [string, string][]);
};

/** Converts a number to the unit that the suffix of the setting's name states. */
const inUnitOf = (setting: string, number: number, unit: string | undefined): number => {
  const factor = unit === undefined ? 1 : UNITS[unit];
  if (factor === undefined) return number;
  return setting.endsWith('S') ? (number * factor) / MS_PER_S : number * factor;
};

test('a number beside the name of a setting is its default', async () => {
  const defaults = await defaultsOf();
  const stated = pages().flatMap((page) =>
    [...proseOf(page).matchAll(STATED)].map((match) => ({ page: page.path, match })),
  );
  expect(stated.length).toBeGreaterThan(10);
  const wrong = stated.filter(({ match }) => {
    const [, number = '', unit, actor, setting = ''] = match;
    const value = inUnitOf(setting, Number(number.replaceAll(',', '')), unit);
    return defaults.get(`${actor}.${setting}`) !== String(value);
  });
  expect(wrong.map(({ page, match }) => `${page}: ${match[0]}`)).toEqual([]);
});
