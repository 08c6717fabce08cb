import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Actor } from '#runtime/actor.ts';
import { FlightRecorder } from '#runtime/flight/recorder.ts';
import { recorder } from '#runtime/recorder.ts';
import fragile from './fixtures/fragile.ts';

const config = { password: '', falls: '' } as const;
const add = (n: number) => ({ kind: 'add', n });

/** Runs `adds` through an actor, and returns its flight recorder and a copy of the state before each message. */
const flown = (
  actor: Actor,
  adds: readonly number[],
  given: { readonly capacity: number; readonly now: () => number; readonly passing?: number },
) => {
  const flight = new FlightRecorder(actor, config, given.capacity, given.now);
  const fx = recorder();
  const state = actor.core.init(config);
  flight.keepPhase('start', state, 0);
  actor.core.start?.(state, fx, 0);
  const before: unknown[] = [];
  for (const [k, n] of adds.entries()) {
    before.push(structuredClone(state));
    flight.time(k);
    flight.keep(add(n), state);
    if (k === given.passing) flight.pass();
    actor.core.step(state, add(n), fx, k);
  }
  return { flight, before, state };
};

const free = (): number => 0;
const adds = fc.array(fc.nat(100), { minLength: 1, maxLength: 100 });

test('whatever came before, the state that the newest message met is made again', () => {
  fc.assert(
    fc.property(adds, fc.integer({ min: 1, max: 40 }), (numbers, capacity) => {
      const { flight, before } = flown(fragile, numbers, { capacity, now: free });
      expect(flight.before()).toEqual({ known: true, state: before.at(-1) });
      expect(flight.kept().at(-1)).toMatchObject({ phase: 'step', atMs: numbers.length - 1 });
    }),
  );
});

test('where copies cost too much, none is taken; what is not known is called so', () => {
  let ms = 0;
  // Each reading advances the clock by 1 ms. A copy therefore costs 1 ms, and the next is allowed 100 ms later.
  const dear = (): number => ms++;
  const { flight } = flown(fragile, Array(100).fill(1), { capacity: 16, now: dear });
  expect(flight.before()).toEqual({
    known: false,
    why: 'more messages since its last copy than are kept',
  });
  expect(flight.kept()).toHaveLength(16);
});

test('a message in memory that is used again is known while it is in hand, later only behind a copy', () => {
  const numbers = [1, 2, 3, 4];
  const inHand = flown(fragile, numbers, { capacity: 16, now: free, passing: 3 });
  expect(inHand.flight.before()).toEqual({ known: true, state: inHand.before[3] });
  const copied = flown(fragile, numbers, { capacity: 16, now: free, passing: 1 });
  expect(copied.flight.before()).toEqual({ known: true, state: copied.before[3] });
  let ms = 0;
  const never = (): number => (ms === 0 ? ms++ : 0);
  const lost = flown(
    {
      ...fragile,
      core: {
        ...fragile.core,
        init: () => ({ ...fragile.core.init(config), own: new (class {})() }),
      },
    },
    numbers,
    { capacity: 16, now: never, passing: 1 },
  );
  expect(lost.flight.before()).toEqual({
    known: false,
    why: expect.stringContaining('an object of a class'),
  });
});

test('a state hidden in closures is not copied: it is made again from the beginning, while that is kept', () => {
  const closed: Actor = {
    ...fragile,
    core: {
      init: () => {
        let sum = 0;
        return {
          sum: () => sum,
          add: (n: number) => {
            sum += n;
          },
        };
      },
      step: (state: { add(n: number): void }, message: { n: number }) => state.add(message.n),
    },
  };
  const flight = new FlightRecorder(closed, config, 8, free);
  const state = closed.core.init(config);
  for (let n = 1; n <= 5; n++) {
    flight.time(n);
    flight.keep(add(n), state);
    if (n < 5) state.add(n);
  }
  const before = flight.before();
  expect(before.known && (before.state as { sum(): number }).sum()).toBe(10);
  for (let n = 6; n <= 20; n++) {
    flight.time(n);
    flight.keep(add(n), state);
  }
  expect(flight.before()).toEqual({
    known: false,
    why: 'it cannot be copied: hidden in functions',
  });
});

/** Recorders of one thread whose copies take 10 ms each. Their actors get a message in turn, one each millisecond. */
const copiesOf = (sizes: readonly number[], forMs: number): number[] => {
  const large = { notBeforeMs: 0 };
  let ms = 0;
  const actors = sizes.map((size) => {
    const actor = {
      copies: 0,
      flight: new FlightRecorder(fragile, config, 8, () => ms, large),
      state: {
        get entries() {
          actor.copies += 1;
          ms += 10;
          return Array(size).fill(0);
        },
      },
    };
    return actor;
  });
  while (ms < forMs) {
    for (const { flight, state } of actors) {
      flight.time(ms++);
      flight.keep(add(1), state);
    }
  }
  return actors.map(({ copies }) => copies);
};

test.each([
  ['large states', 10_000],
  ['states that are too large to copy', 200_000],
])('%s on one thread share one percent of its time, and a small one keeps its own', (_, size) => {
  const [small, ...others] = copiesOf([1, ...Array(8).fill(size)], 40_000);
  expect(others.reduce((sum, copies) => sum + copies)).toBeLessThanOrEqual(40 + others.length);
  expect(small).toBeGreaterThan(30);
});

test.each([0, 1])('a getter that throws does not crash a state that began with %i items', (n) => {
  const init = () => ({
    items: Array.from({ length: n }, () => ({ id: 1 })),
    get next() {
      return this.items[0]!.id;
    },
  });
  const flight = new FlightRecorder({ ...fragile, core: { init, step: () => {} } }, config, 4);
  const state = init();
  state.items.pop();
  for (let k = 0; k < 6; k++) flight.keep(add(k), state);
  expect(flight.before()).toEqual({ known: false, why: 'it cannot be copied: a getter throws' });
});

/** Takes two steps that count in the list which `listOf` finds in the config, and computes the state before a third. */
const countedIn = <C>(given: C, listOf: (given: C) => number[] | Int32Array) => {
  const core = { init: listOf, step: (list: number[] | Int32Array) => void list[0]!++ };
  const flight = new FlightRecorder({ ...fragile, core } as Actor, given, 16, free);
  const state = listOf(given);
  for (const n of [1, 2, 3]) {
    flight.keep(add(n), state);
    if (n < 3) core.step(state);
  }
  return { isKnown: flight.before().known, count: state[0] };
};

test('steps are not repeated on what a state has taken from its config', () => {
  const counters = () => new Int32Array(new SharedArrayBuffer(4));
  const untouched = { isKnown: false, count: 2 };
  expect(countedIn({ list: [0] }, ({ list }) => list).count).toBe(2);
  expect(countedIn([counters().buffer], ([memory]) => new Int32Array(memory!))).toEqual(untouched);
  expect(countedIn(new Map([[1, counters()]]), (map) => map.get(1)!).count).toBe(2);
});

test('steps are not repeated on the objects of messages', () => {
  const row = { balance: 100 };
  const step = (_: null, message: { row: typeof row }) => {
    message.row.balance -= 10;
  };
  const flight = new FlightRecorder(
    { ...fragile, core: { init: () => null, step } },
    config,
    16,
    free,
  );
  const paid = { kind: 'paid', row, error: new Error('kept as it is') };
  flight.keep(paid, null);
  step(null, paid);
  flight.keep(add(1), null);
  expect([flight.before().known, row]).toEqual([true, { balance: 90 }]);
  Object.assign(paid, { row: new (class {})() });
  expect(flight.before()).toMatchObject({
    why: 'a message cannot be copied: an object of a class',
  });
});

test('copying a state without functions does not run init', () => {
  let inits = 0;
  const core = { init: () => ({ n: inits++ }), step: () => {} };
  flown({ ...fragile, core }, Array(20).fill(1), { capacity: 4, now: free });
  expect(inits).toBe(1);
});
