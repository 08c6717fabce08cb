import { expect, test } from 'vitest';
import { decide, type History, NO_HISTORY } from '#supervisors/decide.ts';
import type { Reason } from '#supervisors/strategy.ts';
import {
  type AutoShutdown,
  type Child,
  type Leaf,
  type Restart,
  type Strategy,
  type Supervisor,
  startOrder,
} from '#supervisors/tree.ts';
import { OtpModel } from './otp-model.ts';

const STRATEGIES: readonly Strategy[] = ['one_for_one', 'one_for_all', 'rest_for_one'];
const RESTARTS: readonly Restart[] = ['permanent', 'transient', 'temporary'];
const AUTO: readonly AutoShutdown[] = ['never', 'any_significant', 'all_significant'];
const REASONS: readonly Reason[] = ['crash', 'normal', 'halt'];

type Bare = { readonly restart: Restart; readonly significant: boolean };
const KINDS: readonly Bare[] = RESTARTS.flatMap((restart) =>
  [false, true].map((significant) => ({ restart, significant })),
);

/** Every list of `size` items. */
const lists = <T>(items: readonly T[], size: number): T[][] =>
  size === 0 ? [[]] : lists(items, size - 1).flatMap((list) => items.map((i) => [...list, i]));

const leaf = (path: string, kind: Bare): Leaf => ({ kind: 'actor', path, ...kind });
const supervisor = (
  path: string,
  strategy: Strategy,
  autoShutdown: AutoShutdown,
  children: readonly Child[],
  given: Partial<Supervisor> = {},
): Supervisor => ({
  kind: 'supervisor',
  path,
  restart: 'transient',
  significant: false,
  strategy,
  autoShutdown,
  intensity: { restarts: 1, periodS: 1 },
  children,
  ...given,
});

/** Generates every supervisor with `size` actors. */
const flat = function* (size: number): Generator<Supervisor> {
  for (const strategy of STRATEGIES) {
    for (const auto of AUTO) {
      for (const kinds of lists(KINDS, size)) {
        yield supervisor(
          '',
          strategy,
          auto,
          kinds.map((kind, k) => leaf('abc'[k]!, kind)),
        );
      }
    }
  }
};

/** Every supervisor with an actor, a group of two, and another actor. */
const nested = function* (): Generator<Supervisor> {
  for (const [outer, inner] of lists(STRATEGIES, 2) as [Strategy, Strategy][]) {
    for (const [outerAuto, innerAuto] of lists(AUTO, 2) as [AutoShutdown, AutoShutdown][]) {
      for (const group of KINDS) {
        for (const [first, second] of lists(KINDS, 2) as [Bare, Bare][]) {
          const below = [leaf('g.a', first), leaf('g.b', second)];
          const given = { ...group, intensity: { restarts: 0, periodS: 1 } };
          const middle = supervisor('g', inner, innerAuto, below, given);
          const x = leaf('x', { restart: 'temporary', significant: true });
          const y = leaf('y', { restart: 'permanent', significant: false });
          yield supervisor('', outer, outerAuto, [x, middle, y]);
        }
      }
    }
  }
};

const subsets = <T>([first, ...rest]: readonly T[]): T[][] =>
  first === undefined ? [[]] : subsets(rest).flatMap((set) => [set, [first, ...set]]);

/** Every exit of actors that run and are siblings. */
const exitsOf = (model: OtpModel): (readonly [readonly string[], Reason])[] => {
  const running = model.running();
  const groups = Map.groupBy(running, (path) => path.slice(0, Math.max(0, path.lastIndexOf('.'))));
  return [...groups.values()]
    .flatMap(subsets)
    .filter((set) => set.length > 0)
    .flatMap((paths) => REASONS.map((reason) => [paths, reason] as const));
};

const orders = new WeakMap<Supervisor, readonly string[]>();
/** The paths of a tree in the order of their start. */
const orderOf = (tree: Supervisor): readonly string[] => {
  const order = orders.get(tree) ?? startOrder(tree).map((one) => one.path);
  orders.set(tree, order);
  return order;
};

type Outcome = {
  readonly running: readonly string[];
  readonly stop: readonly string[];
  readonly start: readonly string[];
  /** The actors that ran and are not started again. Only these are reported as ended, to watchers and to senders. */
  readonly gone: readonly string[];
  readonly escalated: readonly string[];
  readonly system: string;
};
const textOf = ({ running, stop, start, gone, escalated, system }: Outcome): string =>
  `${running}|${stop}|${start}|${gone}|${escalated}|${system}`;

type Step = readonly [readonly string[], Reason, number];
let compared = 0;

/** The state of the OTP model and of our implementation after the same steps. */
type Standing = {
  readonly model: OtpModel;
  readonly history: History;
  readonly running: ReadonlySet<string>;
  readonly steps: readonly Step[];
};

const begin = (tree: Supervisor): Standing => {
  const model = new OtpModel(tree);
  return { model, history: NO_HISTORY, running: new Set(model.running()), steps: [] };
};

/** Applies a step to the model and to our implementation. A difference fails with the steps that reproduce it. */
const compare = (tree: Supervisor, before: Standing, step: Step): Standing => {
  const [paths, reason, atMs] = step;
  const model = before.model.copy();
  model.exit(paths, reason, atMs);
  const plan = decide(tree, before.history, { paths, reason, atMs }, { seed: 1 });
  const running = new Set(before.running);
  for (const path of [...paths, ...plan.stop]) running.delete(path);
  for (const path of plan.start) running.add(path);
  const after = { model, history: plan.history, running, steps: [...before.steps, step] };
  compared++;
  const order = orderOf(tree);
  const sorted = (list: readonly string[]): string[] => order.filter((p) => list.includes(p));
  const left = model.running();
  const want: Outcome = {
    running: left,
    stop: sorted(model.stopped).reverse(),
    start: sorted(model.started),
    gone: order.filter((path) => before.running.has(path) && !left.includes(path)),
    escalated: model.escalated,
    system: model.system,
  };
  const got: Outcome = {
    running: sorted([...running]),
    stop: plan.stop,
    start: plan.start,
    gone: plan.gone,
    escalated: plan.escalated,
    system: plan.system,
  };
  if (textOf(got) === textOf(want)) return after;
  // `expect` is called only on a mismatch, because calling it at every step would take minutes.
  const seen = `${JSON.stringify(after.steps)} in ${JSON.stringify(tree)}`;
  expect(got, seen).toEqual(want);
  return after;
};

/** Compares every sequence of up to `depth` exits in each tree. */
const explore = (trees: Iterable<Supervisor>, depth: number): void => {
  const go = (tree: Supervisor, at: Standing): void => {
    const { model, steps } = at;
    if (steps.length === depth || model.system !== 'goes on') return;
    for (const [paths, reason] of exitsOf(model)) {
      go(tree, compare(tree, at, [paths, reason, steps.length * 100]));
    }
  };
  for (const tree of trees) go(tree, begin(tree));
};

test('every supervisor of one or two actors, over every three exits, decides as OTP does', () => {
  compared = 0;
  explore(flat(1), 3);
  explore(flat(2), 3);
  expect(compared).toBeGreaterThan(20_000);
});

test('every supervisor of three actors, over every exit, decides as OTP does', () => {
  compared = 0;
  explore(flat(3), 1);
  expect(compared).toBe(3 * 3 * 6 ** 3 * 7 * 3);
});

test('every supervisor above a group, over every exit: shutdowns and crashes climb as in OTP', () => {
  compared = 0;
  explore(nested(), 1);
  expect(compared).toBe(3 ** 2 * 3 ** 2 * 6 * 6 ** 2 * (3 + 3) * 3);
});
