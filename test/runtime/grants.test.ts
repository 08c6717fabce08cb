/** Which actors their threads may restart without asking, and what it costs to find that out. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { monotonicMs } from '#native/clock.ts';
import { Grants } from '#runtime/system/grants.ts';
import type { Judgement } from '#runtime/system/judgement.ts';
import type { Population } from '#runtime/system/population.ts';
import { BACKOFF } from '#supervisors/backoff.ts';
import { decide, type History, NO_HISTORY } from '#supervisors/decide.ts';
import { comesBackAlone } from '#supervisors/grant.ts';
import { type Child, type Strategy, type Supervisor, startOrder } from '#supervisors/tree.ts';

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
    (top, lines, ends) => {
      const children = lines.map(({ leaf, strategy, leaves }, k): Child => {
        const below = leaves.map((one, n) => ({ ...LEAF, ...one, path: `c${k}.a${n}` }));
        const child =
          below.length === 0 ? { ...LEAF, path: `c${k}` } : groupOf(`c${k}`, strategy, below);
        return { ...child, ...leaf };
      });
      const [tree, atMs] = [groupOf('', top, children), monotonicMs()];
      let history = NO_HISTORY;
      for (const [k, reason] of ends) {
        const paths = runningIn(tree, history);
        if (paths.length === 0) break;
        const exit = { paths: [paths[k % paths.length]!], reason, atMs };
        history = decide(tree, history, exit, SETTINGS).history;
      }
      const isAlone = (path: string): boolean =>
        comesBackAlone(tree, history, path, atMs, SETTINGS);
      expect(granted(tree, history)).toEqual(runningIn(tree, history).filter(isAlone));
    },
  );
  fc.assert(property, { seed: SETTINGS.seed, numRuns: 300 });
});
