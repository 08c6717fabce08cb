/**
 * A model test of deliveries without threads. Real mailboxes on real lanes are run step by step, and are killed at
 * any point, even with unpublished writes.
 */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Actor, address, delivery, u32 } from '#runtime/actor.ts';
import type { Mailbox } from '#runtime/mailbox/mailbox.ts';
import { openWorld, SHOP, STORE } from '#test/kit/actors/two-mailboxes.ts';

const SEED = 20_261_220;

const store = address('store', { order: delivery({ n: u32 }) });
type Seen = { readonly n: number; readonly delivery: object };
type Effects_ = { deliver: (...given: unknown[]) => void; confirm: (delivery: object) => void };

type Command =
  | { readonly do: 'deliver'; readonly gap: number }
  | { readonly do: 'turn' | 'publish'; readonly who: number; readonly steps: number }
  | { readonly do: 'confirm'; readonly which: number }
  | { readonly do: 'kill'; readonly who: number };

const who = fc.constantFrom(SHOP, STORE);
const command: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ do: fc.constant('deliver' as const), gap: fc.constantFrom(1, 1, 1, 5) }),
  },
  { weight: 5, arbitrary: fc.record({ do: fc.constant('turn' as const), who, steps: fc.nat(6) }) },
  {
    weight: 5,
    arbitrary: fc.record({ do: fc.constant('publish' as const), who, steps: fc.constant(0) }),
  },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('confirm' as const), which: fc.nat(5) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('kill' as const), who }) },
);

const runAll = (commands: readonly Command[], words: number, depthMax: number): void => {
  const world = openWorld(words, depthMax);
  /** Numbers that the sender has durably decided to deliver. */
  const wanted: number[] = [];
  const confirmed = new Set<number>();
  let open: Seen[] = [];
  let seenInLife = 0;
  const shopActor = {
    self: address('shop', {}),
    core: { init: () => undefined, step: (_: unknown, m: { n: number }) => confirmed.add(m.n) },
  } as unknown as Actor;
  const storeActor = {
    self: store,
    core: {
      init: () => undefined,
      step: (_: unknown, message: Seen) => {
        const skipped = wanted.filter((n) => n > seenInLife && n < message.n);
        // Within one incarnation the numbers increase, and only confirmed ones are skipped.
        expect(message.n).toBeGreaterThan(seenInLife);
        expect(message.n).toBeGreaterThan(world.word.upTo);
        expect(skipped.every((n) => n <= world.word.upTo)).toBe(true);
        seenInLife = message.n;
        open.push(message);
      },
    },
  } as unknown as Actor;
  const begin = (index: number): Mailbox => {
    const mailbox = world.open(index, index === SHOP ? shopActor : storeActor);
    world.move(index);
    if (index === STORE) {
      open = [];
      seenInLife = 0;
    } else for (const n of wanted) if (!confirmed.has(n)) give(mailbox, n);
    return mailbox;
  };
  const give = ({ fx }: Mailbox, n: number): void =>
    (fx as unknown as Effects_).deliver(store, { kind: 'order', n }, n, { kind: 'done', n });
  const ends = [begin(SHOP), begin(STORE)];
  const confirm = (which: number): void => {
    const [one] = open.splice(which % Math.max(1, open.length), 1);
    if (one === undefined) return;
    world.move(STORE);
    ends[STORE]!.run('confirm', () => ends[STORE]!.fx.confirm(one.delivery as never));
  };
  const carryOut = (c: Command): void => {
    switch (c.do) {
      case 'deliver': {
        const n = (wanted.at(-1) ?? 0) + c.gap;
        wanted.push(n);
        world.move(SHOP);
        return give(ends[SHOP]!, n);
      }
      case 'turn':
        return world.turn(c.who, ends[c.who]!, c.steps);
      case 'publish':
        return world.publish(c.who);
      case 'confirm':
        return confirm(c.which);
      case 'kill':
        world.kill(c.who);
        ends[c.who] = begin(c.who);
        return;
    }
  };
  for (const c of commands) carryOut(c);
  for (let k = 0; k < 40 + 4 * wanted.length && confirmed.size < wanted.length; k++) {
    for (const index of [SHOP, STORE]) {
      world.turn(index, ends[index]!, 100);
      world.publish(index);
    }
    while (open.length > 0) confirm(0);
    world.publish(STORE);
  }
  expect([...confirmed].sort((a, b) => a - b)).toEqual(wanted);
  expect(ends[SHOP]!.deliveries.pending).toBe(0);
  expect(world.word.upTo).toBe(wanted.at(-1) ?? 0);
};

test('whatever is killed whenever: in order, never past an unconfirmed one, never again after its confirmation, all in the end', () => {
  const lanes = fc.constantFrom([1024, 4] as const, [1024, 1000] as const, [256, 1000] as const);
  fc.assert(
    fc.property(fc.array(command, { maxLength: 200 }), lanes, (commands, [words, depthMax]) =>
      runAll(commands, words, depthMax),
    ),
    { seed: SEED, numRuns: 500 },
  );
});
