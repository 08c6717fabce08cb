/** Which actors their threads may restart without asking, and what it costs to find that out. */
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { monotonicMs } from '#native/clock.ts';
import { Grants } from '#runtime/system/grants.ts';
import type { Judgement } from '#runtime/system/judgement.ts';
import type { Population } from '#runtime/system/population.ts';
import { BACKOFF } from '#supervisors/backoff.ts';
import { decide, type History, NO_HISTORY } from '#supervisors/decide.ts';
import { comesBackAlone } from '#supervisors/grant.ts';
import { type Child, type Strategy, type Supervisor, startOrder } from '#supervisors/tree.ts';
import { until } from '#test/kit/actors/system.ts';

const STRATEGIES = ['one_for_one', 'one_for_all', 'rest_for_one'] as const;
const SETTINGS = { seed: 1 };
const LEAF = { kind: 'actor', restart: 'permanent', significant: false } as const;

const groupOf = (path: string, strategy: Strategy, children: readonly Child[]): Supervisor => ({
  ...{ ...LEAF, kind: 'supervisor', path, strategy, children, autoShutdown: 'any_significant' },
  intensity: { restarts: 2, periodS: 3600 },
  backoff: { ...BACKOFF, resetMs: 3_600_000 },
});

const runningIn = (tree: Supervisor, { gone, ended }: History): string[] =>
  startOrder(tree).flatMap(({ path }) => (gone.includes(path) || ended.includes(path) ? [] : path));

const granted = (tree: Supervisor, history: History): string[] => {
  const paths = runningIn(tree, history);
  const members = paths.map((path, index) => ({ place: { path, index }, state: 'running' }));
  const found: string[] = [];
  const register = { grant: (index: number, may: boolean) => may && found.push(paths[index]!) };
  const population = { members, register } as unknown as Population;
  const grants = new Grants(population, { tree, history } as Judgement, SETTINGS.seed);
  grants.renew();
  grants.close();
  return found;
};

test.each(STRATEGIES)('the work grows only with the size of a %s group', (strategy) => {
  const readsAt = (length: number): number => {
    let reads = 0;
    const children = Array.from({ length }, (_, k) => ({
      ...LEAF,
      get path(): string {
        reads++;
        return `a${k}`;
      },
    }));
    granted(groupOf('', strategy, children), NO_HISTORY);
    return reads;
  };
  expect(readsAt(100)).toBeLessThan(3 * readsAt(50));
});

test('the work does not grow with the square of the number of actors that have crashed', () => {
  const readsAt = (length: number): number => {
    let reads = 0;
    const counted = <T extends object>(object: T): T =>
      new Proxy(object, { get: (...access) => ++reads && Reflect.get(...access) });
    const children = Array.from({ length }, (_, k) => ({ ...LEAF, path: `a${k}` }));
    const intensity = { restarts: 1000, periodS: 3600 };
    const tree = { ...groupOf('', 'one_for_one', children), intensity };
    let history = NO_HISTORY;
    for (const { path } of children) {
      const exit = { paths: [path], reason: 'crash', atMs: monotonicMs() } as const;
      history = decide(tree, history, exit, SETTINGS).history;
    }
    const restarts = { '': counted(history.restarts['']!) };
    granted(tree, { ...history, restarts, attempts: counted(history.attempts) });
    return reads;
  };
  expect(readsAt(100)).toBeLessThan(3 * readsAt(50));
});

test('in a large group, quick changes share a check, and the last one is not overlooked', async () => {
  const children = Array.from({ length: 1000 }, (_, k) => ({ ...LEAF, path: `a${k}` }));
  const members = children.map(({ path }, index) => ({ place: { path, index }, state: 'running' }));
  const ofFirst: boolean[] = [];
  const register = { grant: (index: number, may: boolean) => index === 0 && ofFirst.push(may) };
  const judgement = { tree: groupOf('', 'one_for_one', children), history: NO_HISTORY };
  const grants = new Grants({ members, register } as never, judgement as Judgement, 1);
  onTestFinished(() => grants.close());
  for (let left = 1000; left > 0; left--) {
    if (left === 1) members[0]!.state = 'failed';
    grants.doubt();
    grants.renew();
  }
  await until(() => ofFirst.at(-1) === false);
  expect(ofFirst.length).toBeLessThan(500);
});

test('an actor has a grant exactly if the whole tree would restart it alone', () => {
  const restart = fc.constantFrom('permanent', 'transient', 'temporary');
  const leaf = fc.record({ restart, significant: fc.boolean() });
  const strategy = fc.constantFrom(...STRATEGIES);
  const inner = fc.record({ leaf, strategy, leaves: fc.array(leaf, { maxLength: 3 }) });
  const exits = fc.array(fc.tuple(fc.nat(), fc.constantFrom('crash', 'normal', 'halt')), {
    maxLength: 4,
  });
  const property = fc.property(
    strategy,
    fc.array(inner, { maxLength: 4 }),
    exits,
    fc.record({ asks: fc.boolean(), forgotten: fc.nat(2) }),
    (top, lines, ends, { asks, forgotten }) => {
      const children = lines.map(({ leaf, strategy, leaves }, k): Child => {
        const below = leaves.map((one, n) => ({ ...LEAF, ...one, path: `c${k}.a${n}` }));
        const child =
          below.length === 0 ? { ...LEAF, path: `c${k}` } : groupOf(`c${k}`, strategy, below);
        return { ...child, ...leaf };
      });
      const [tree, atMs] = [
        { ...groupOf('', top, children), ...(asks && { asks }) },
        monotonicMs(),
      ];
      let history = NO_HISTORY;
      for (const [n, [k, reason]] of ends.entries()) {
        const paths = runningIn(tree, history);
        if (paths.length === 0) break;
        const exit = {
          paths: [paths[k % paths.length]!],
          reason,
          atMs: n < forgotten ? atMs - 7_200_000 : atMs,
        };
        history = decide(tree, history, exit, SETTINGS).history;
      }
      const isAlone = (path: string): boolean =>
        comesBackAlone(tree, history, path, atMs, SETTINGS);
      expect(granted(tree, history)).toEqual(runningIn(tree, history).filter(isAlone));
    },
  );
  fc.assert(property, { seed: SETTINGS.seed, numRuns: 1000 });
});
