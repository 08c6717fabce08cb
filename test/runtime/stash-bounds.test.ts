import { expect, test } from 'vitest';
import { Stash } from '#runtime/mailbox/stash.ts';

const nothing = (): undefined => undefined;

/** Nothing is copied here, so that one block of memory can stand for a gibibyte. */
const stashOf = (max: number) => {
  const [dead, givenUp]: [string[], number[]] = [[], []];
  const mailbox = {
    hand: { putAside: nothing },
    out: { trace: nothing },
    metrics: { gauge: nothing },
    contextOf: nothing,
    receipts: { giveUp: ({ n }: { n: number }) => givenUp.push(n) },
  };
  const host = {
    pool: { detached: (message: object) => message },
    dead: (_: unknown, reason: string) => dead.push(reason),
  };
  return { stash: new Stash(mailbox as never, host as never, max), dead, givenUp };
};

test.each([
  ['number', 0, 65_536],
  ['size', 16 << 20, 64],
])(
  'beyond their %s stashed deliveries are given up, and other messages keep their room',
  (_, size, fit) => {
    const { stash, dead, givenUp } = stashOf(1);
    const body = new Uint8Array(size);
    const deliver = (n: number) =>
      stash.add({ kind: 'job', body, delivery: { from: 0, n } } as never);
    for (let n = 1; n <= fit + 1; n++) deliver(n);
    stash.add({ kind: 'note', body } as never);
    expect([dead, givenUp]).toEqual([['stash-full'], [fit + 1]]);
    expect(stash.take()).toHaveLength(fit + 1);
    deliver(fit + 2);
    expect(stash.pending).toBe(1);
  },
);
