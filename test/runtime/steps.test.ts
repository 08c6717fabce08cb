import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Actor, address, delivery, question, u32 } from '#runtime/actor.ts';
import { Queue } from '#runtime/mailbox/queue.ts';
import { CAUSE } from '#runtime/trace/ring.ts';
import { SWITCHES, TAPPED } from '#runtime/trace/sight.ts';
import { openWorld, SHOP, STORE } from '#test/kit/actors/two-mailboxes.ts';

const SEED = 20_261_228;
const HOUR_MS = 3_600_000;

const store = address('store', {
  note: { n: u32 },
  order: delivery({ n: u32 }),
  count: question({ n: u32 }, {}),
});
const KINDS = ['note', 'order', 'count', 'io', 'command', 'timer'] as const;
type Kind = (typeof KINDS)[number];

const actorOf = (step: (state: unknown, message: object) => void) =>
  ({ self: store, core: { init: () => undefined, step } }) as unknown as Actor;

/** Records the context of each step of the store, when it handles `inRow` messages in a row. */
const surroundings = (kinds: readonly Kind[], inRow: number, switches: number) => {
  const world = openWorld(4096, 100);
  const seen: object[] = [];
  const shop = world.open(
    SHOP,
    actorOf(() => {}),
  );
  const mailbox = world.open(
    STORE,
    actorOf((_, message) => {
      const { kind, out, hand, rootless, deadlines } = mailbox;
      const hasDeadline = deadlines.current() !== undefined;
      const { n } = message as { n: number };
      seen.push({ n, kind, rootless, hasDeadline, trace: out.trace(), held: hand.held() });
    }),
  );
  const ofCommand = [1, 2, 3, 4, 5, 6] as const;
  kinds.forEach((kind, k) => {
    const message = { kind, n: k + 1 };
    const says = {
      note: () => shop.fx.tell(store, message),
      order: () => shop.fx.deliver(store, message, message.n, message),
      count: () => shop.fx.ask(store, message, message, HOUR_MS),
      io: () => mailbox.deliver(message),
      command: () => mailbox.own({ message, trace: ofCommand, cause: CAUSE.io, isPlain: true }),
      timer: () => mailbox.own({ message, trace: undefined, cause: CAUSE.timer }),
    };
    shop.run('start', says[kind]);
    world.turn(SHOP, shop, 0);
  });
  world.publish(SHOP);
  world.sight.switches[SWITCHES] = switches;
  while (mailbox.waiting()) world.turn(STORE, mailbox, inRow);
  shop.close();
  return { seen, held: mailbox.hand.held() };
};

test('steps in a row have the kind, trace, deadline and suspect that they have when they are watched one by one', () => {
  const messages = fc.array(fc.constantFrom(...KINDS), { maxLength: 24 });
  fc.assert(
    fc.property(messages, fc.integer({ min: 1, max: 24 }), (kinds, inRow) => {
      const watched = surroundings(kinds, 1, TAPPED);
      expect(watched.seen).toHaveLength(kinds.length);
      expect(surroundings(kinds, inRow, 0)).toEqual(watched);
    }),
    { seed: SEED },
  );
});

test("the queue of an actor's own messages behaves like an array, across its pages", () => {
  const burst = fc.tuple(fc.constantFrom('push', 'unshift', 'shift'), fc.nat(130));
  fc.assert(
    fc.property(fc.array(burst), (bursts) => {
      const [queue, array] = [new Queue<number>(), [] as number[]].map((items) =>
        bursts.flatMap(([verb, times], b) =>
          Array.from({ length: times }, (_, k) => {
            if (verb !== 'shift') items[verb](b * 1000 + k);
            const taken = verb === 'shift' && items.length > 0 ? items.shift() : undefined;
            return `${taken} ${items.length} ${Array.isArray(items) ? items[0] : items.peek()}`;
          }),
        ),
      );
      expect(queue).toEqual(array);
    }),
    { seed: SEED },
  );
});
