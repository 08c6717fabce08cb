/**
 * Checks on real threads that the runtime restarts what `decide` says, across strategies, restart types and kinds
 * of exit. Each kind of exit has one system with groups of three actors. The second actor is made to exit, and the
 * third shares the thread of the first. If the exit does not end a thread, all groups run on a single thread.
 */
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import type { RestartType, Strategy } from '#runtime/spec.ts';
import { supervisorOf } from '#runtime/system/supervision-tree.ts';
import { decide, NO_HISTORY } from '#supervisors/decide.ts';
import { actor, supervisor, type TestSystem, testSystem } from '#test/kit/actors/system.ts';
import { type Driver, fixture, openDriver } from './driver.ts';

const STRATEGIES: readonly Strategy[] = ['one_for_one', 'one_for_all', 'rest_for_one'];
const TYPES: readonly RestartType[] = ['permanent', 'transient', 'temporary'];
const WAYS = ['throw', 'reject', 'exit', 'exhaust', 'hang', 'grow', 'kill', 'end'] as const;
type Way = (typeof WAYS)[number];
const victimOf = (name: string): string => `${name}-victim`;

let system: TestSystem | undefined;
let driver: Driver | undefined;
afterEach(async () => {
  driver?.close();
  await system?.end();
  system = undefined;
});

/** These exits are tested with every strategy and restart type. Supervisors treat a thread's death like an exception. */
const THOROUGH: readonly Way[] = ['throw', 'end'];
const THREAD_LIVES: readonly Way[] = ['throw', 'reject', 'end'];

/** The first group of each system. */
const HOST = 'one-for-one-permanent';

const groupOf = (strategy: Strategy, restart: RestartType, how: Way) => {
  const name = `${strategy.replaceAll('_', '-')}-${restart}`;
  const isLodger = THREAD_LIVES.includes(how) && name !== HOST;
  const member = (given: Parameters<typeof actor>[2] & { name: string }) =>
    actor(given.name, fixture('mortal'), { actor: 'mortal', ...given });
  return supervisor(
    name,
    [
      member({ name: 'first', thread: isLodger ? `.${HOST}.first` : 'own' }),
      member({
        name: victimOf(name),
        restart,
        ...(THREAD_LIVES.includes(how) ? { thread: 'first' } : {}),
      }),
      member({ name: 'third', thread: 'first' }),
    ],
    strategy,
  );
};
/** These exits are the slowest to test, and differ only in how the thread ends, so each gets a single group. */
const DEAR: readonly Way[] = ['exhaust', 'hang', 'grow'];

/** For the remaining kinds of exit, each strategy and each restart type occurs once. */
const groupsOf = (how: Way) => {
  if (DEAR.includes(how)) return [groupOf('rest_for_one', 'permanent', how)];
  return STRATEGIES.flatMap((strategy, row) =>
    TYPES.filter((_, column) => row === column || THOROUGH.includes(how)).map((type) =>
      groupOf(strategy, type, how),
    ),
  );
};

test.each(WAYS)(
  '%s: what restarts under each strategy and type is what was decided',
  async (how) => {
    const groups = groupsOf(how);
    driver = openDriver(
      'driver',
      groups.map(({ name }) => `mortal:${victimOf(name)}`),
    );
    const s = await testSystem([...groups, driver.spec], {
      memoryMb: 40,
      offHeapMb: 64,
      silentMs: 1500,
    });
    system = s;
    const restarts = (): Record<string, number> =>
      Object.fromEntries(s.metrics().actors.map((a) => [a.path, a.restarts]));
    const tree = supervisorOf(supervisor('root', [...groups, driver.spec]));
    const expected: Record<string, number> = Object.fromEntries(
      Object.keys(restarts()).map((path) => [path, 0]),
    );
    const ended = new Set<string>();
    for (const { name } of groups) {
      const path = `${name}.${victimOf(name)}`;
      const reason = how === 'end' ? 'normal' : 'crash';
      const exit = { paths: [path], reason, atMs: 0 } as const;
      const plan = decide(tree, NO_HISTORY, exit, { seed: 1 });
      for (const started of plan.start) expected[started] = 1;
      for (const gone of plan.gone) ended.add(gone);
      const to = `mortal:${victimOf(name)}`;
      const file = join(s.dataDir, `deaths-${name}`);
      const death = { kind: 'die', how, times: 1, file, tells: false };
      if (how === 'kill') await s.kill(path);
      else driver.run({ do: 'tell', to, message: how === 'end' ? { kind: 'end' } : death });
    }
    const seenEnded = (): Set<string> =>
      new Set(s.seen.flatMap((e) => (e.kind === 'ended' ? [e.path] : [])));
    await s
      .until(
        () =>
          JSON.stringify(restarts()) === JSON.stringify(expected) &&
          seenEnded().size === ended.size,
      )
      .catch(() => {}); // After a timeout, the assertions below show what is missing.
    expect(restarts()).toEqual(expected);
    expect(seenEnded()).toEqual(ended);
    expect(s.seen.filter((e) => e.kind === 'escalated')).toEqual([]);
  },
);
