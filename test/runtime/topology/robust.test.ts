import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { loadText } from '#runtime/topology/load.ts';
import { closest, distance, formerName } from '#runtime/topology/nearest.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { actorLine, groupLine, pool } from '#runtime/topology/schema.ts';
import { SECTION_NAMES } from '#runtime/topology/sections.ts';

const actorsRoot = new URL('../fixtures-topology/actors/', import.meta.url);
const good = readFileSync(new URL('../fixtures-topology/good.yaml', import.meta.url), 'utf8');
const seed = Number(process.env.FAULT_SEED ?? 1);

/** Loads a topology, and returns whether every error has a location and a message. */
const isOrderly = async (content: string, set: readonly string[] = []): Promise<boolean> => {
  const result = await loadText('t.yaml', content, { actorsRoot, env: {}, set });
  return result.ok
    ? true
    : result.error.length > 0 &&
        result.error
          .map(formatProblem)
          .every((text) => /^(t\.yaml:\d+:\d+|--set) .*: ./s.test(text));
};

test(`a damaged file gives errors with places, never an exception (seed ${seed})`, async () => {
  const damage = fc.record({
    at: fc.nat(good.length),
    cut: fc.nat(12),
    put: fc.oneof(
      fc.string({ maxLength: 6 }),
      fc.constantFrom(
        'null',
        '[]',
        '{}',
        '$self',
        '$x',
        '*a',
        '&a ',
        '- ',
        ': ',
        '\n',
        '\t',
        '!!set',
      ),
    ),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(damage, { minLength: 1, maxLength: 3 }), async (damages) => {
      let content = good;
      for (const { at, cut, put } of damages) {
        content = content.slice(0, at) + put + content.slice(at + cut);
      }
      return isOrderly(content);
    }),
    { seed, numRuns: 300 },
  );
});

test(`any text and any setting give errors with places, never an exception (seed ${seed})`, async () => {
  const words = fc.constantFrom(
    'v1',
    'main',
    'config',
    'peers',
    'bus',
    'node',
    'with',
    '0',
    '__proto__',
  );
  const path = fc.array(fc.oneof(words, fc.string({ maxLength: 4 })), {
    minLength: 1,
    maxLength: 5,
  });
  const setting = fc
    .tuple(path, fc.string({ maxLength: 8 }))
    .map(([p, v]) => `${p.join('.')}=${v}`);
  await fc.assert(
    fc.asyncProperty(fc.array(setting, { maxLength: 3 }), fc.string(), async (set, text) => {
      return (await isOrderly(good, set)) && (await isOrderly(text));
    }),
    { seed, numRuns: 300 },
  );
});

test('an actor is named by a name, not by a path or a URL', async () => {
  for (const actor of ['A:x', '../bus', '/bus', 'file:///bus', 'bus/../bus']) {
    const content = `genesis: { create: true }\nsupervise: { children: [ { name: a, actor: "${actor}" } ] }`;
    const result = await loadText('t.yaml', content, { actorsRoot, env: {} });
    expect(result.ok ? '' : formatProblem(result.error[0]!)).toMatch(/^t\.yaml:2:44 a\.actor: /);
  }
});

test(`the distance of words is a metric (seed ${seed})`, () => {
  const word = fc.string({ maxLength: 8 });
  fc.assert(
    fc.property(word, word, (a, b) => {
      expect(distance(a, b)).toBe(distance(b, a));
      expect(distance(a, b) === 0).toBe(a === b);
      expect(distance(a, b)).toBeLessThanOrEqual(Math.max(a.length, b.length));
    }),
    { seed, numRuns: 300 },
  );
  expect(distance('ab', 'ba')).toBe(1);
  expect(closest('c', ['a', 'b'])).toBeUndefined();
});

const problemsIn = async (content: string, set: readonly string[] = []): Promise<string[]> => {
  const result = await loadText('t.yaml', content, { actorsRoot, env: {}, set });
  return result.ok ? [] : result.error.map(formatProblem);
};

test('an alias without an anchor is an error, and does not stand for the defaults', async () => {
  expect(await problemsIn('api: &mine {}\nnode: *mien\n')).toEqual([
    't.yaml:2:7 (document): no anchor &mien stands before the alias *mien',
  ]);
});

test('an alias inside its own anchor is an error', async () => {
  expect(await problemsIn('node: &all { trace: *all }\n')).toEqual([
    't.yaml:1:21 (document): the alias *all stands inside its own anchor',
  ]);
});

test('a template that uses itself, directly or through another, is an error', async () => {
  const content = `genesis: { create: true }
templates:
  a: { children: [{ name: x, use: b }] }
  b: { children: [{ name: y, use: a }] }
supervise: { children: [{ name: v, use: a }] }
`;
  expect(await problemsIn(content)).toEqual([
    't.yaml:4:35 v.x.y.use: the template a uses itself: a, b, a',
  ]);
});

test('no error quotes a password, whatever is wrong with the text around it', async () => {
  const url = 'postgres://me:hunter2@db/x';
  const problems = [
    ...(await problemsIn(good, [`database.url:${url}`])),
    ...(await problemsIn(`database: { url: '${url}\uFFFD' }`)),
    ...(await problemsIn(`database: { '${url}' }`)),
  ].join('\n');
  expect(problems).not.toContain('hunter2');
  expect(problems.match(/me:\*\*\*@db/g)).toHaveLength(3);
});

test('a key that is left empty gives errors with places, never an exception', async () => {
  const withLine = (line: object) => ({ supervise: { children: [{ name: 'a', ...line }] } });
  const keys = Object.keys({ ...actorLine.shape, ...groupLine.shape, ...pool.shape });
  for (const key of [...keys, ...SECTION_NAMES, 'use', 'with']) {
    const empty = { [key]: null };
    const group = { children: [{ name: 'b', actor: 'bus' }], ...empty };
    for (const sections of [
      { supervise: group },
      withLine(group),
      withLine({ actor: 'bus', ...empty }),
      withLine({ actor: 'bus', pool: { size: 2, ...empty } }),
      { ...withLine({ actor: 'bus' }), ...empty },
      { ...withLine({ use: 't', ...empty }), templates: { t: group } },
    ]) {
      const content = JSON.stringify({ genesis: { create: true }, ...sections });
      expect(await isOrderly(content), content).toBe(true);
    }
  }
  expect(await problemsIn(good.replace('config: $bus', 'pool: '))).toEqual([
    expect.stringMatching(/^t\.yaml:16:\d+ bus\.pool: /),
  ]);
});

const BARE = 'genesis: { create: true }\nsupervise: { children: [{ name: bus, actor: bus }] }';

test('a fault in a section causes no errors about settings that are right', async () => {
  const set = [
    'genesis={ file: g.json, sha256: abc }',
    'node={ logLevel: loud, shutdown: [{ name: last, deadlineMs: 1 }] }',
    'bus.phase=last',
  ];
  const result = await loadText('t.yaml', BARE, { set });
  expect(result.ok || result.error.map(({ path }) => path)).toEqual([
    'node.logLevel',
    'genesis.sha256',
  ]);
});

test('settings that reach no actor give a warning', async () => {
  const warned = async (content: string, ...set: string[]) => {
    const result = await loadText('t.yaml', content, { set });
    return result.ok && result.value.warnings().map(({ path }) => path);
  };
  expect(await warned(BARE, 'bus.driver=kafka', 'templates.typo.strategy=one_for_all')).toEqual([
    'bus',
    'templates.typo',
  ]);
  expect(
    await warned(BARE.replace('actor: bus', 'actor: bus, config: $bus'), 'bus.driver=embedded'),
  ).toEqual([]);
});

test('a member of every object is no former name of a setting', () => {
  expect(['constructor', '__proto__'].map(formerName)).toEqual([undefined, undefined]);
});
