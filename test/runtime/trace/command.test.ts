import { expect, test } from 'vitest';
import type { Mailbox } from '#runtime/mailbox/mailbox.ts';
import { commandTrace, controlBytes, Sight } from '#runtime/trace/sight.ts';

const sight = new Sight(
  {
    control: new SharedArrayBuffer(controlBytes()),
    ring: new SharedArrayBuffer(1 << 16),
    carried: true,
  },
  () => {},
);
const inTrace = (n: number) => ({ out: { trace: () => [n, n, n, n] } }) as unknown as Mailbox;
const now = (): number | undefined => commandTrace()?.[0];

test('what a command does belongs to its step: at once, after an await, and not when it is over', async () => {
  const seen: (number | undefined)[] = [];
  let later: (() => void) | undefined;
  const slow = async (): Promise<void> => {
    seen.push(now());
    await new Promise<void>((done) => {
      later = done;
    });
    seen.push(now());
    setTimeout(() => seen.push(now()), 1);
  };
  const running = sight.command(inTrace(1), slow, undefined);
  expect(now()).toBeUndefined();
  // A second command runs while the first is pending, and a third is nested in the second.
  const inner = (): void => void seen.push(now());
  const outer = (): void => {
    sight.command(inTrace(3), inner, undefined);
    seen.push(now());
  };
  sight.command(inTrace(2), outer, undefined);
  later!();
  await running;
  await expect.poll(() => seen).toHaveLength(5);
  expect(seen).toEqual([1, 3, 2, 1, undefined]);
});

test('a command that throws leaves nothing behind', () => {
  const fails = (): void => {
    throw new Error('thrown by the test');
  };
  expect(() => sight.command(inTrace(4), fails, undefined)).toThrow('thrown by the test');
  expect(now()).toBeUndefined();
});
