import { expect, test } from 'vitest';
import { Hand, handsBytes } from '#native/lanes/hand.ts';

const memory = (): SharedArrayBuffer => new SharedArrayBuffer(handsBytes(3));
const hand = (shared: SharedArrayBuffer): Hand => new Hand(shared, 1);
const take = (h: Hand, from: number, position: number, span1 = 0): void => {
  h.begin(3);
  h.take(from, position, span1);
};

test('who dies with nothing in hand suspects nothing', () => {
  const h = hand(memory());
  expect(h.blame()).toBe(false);
  take(h, 0, 64);
  h.done();
  expect(h.blame()).toBe(false);
  expect(h.suspect()).toBeUndefined();
});

test('the message in hand at a death is the suspect of the next incarnation, at the second death poison', () => {
  const shared = memory();
  const first = hand(shared);
  take(first, 2, 640);
  expect(first.blame()).toBe(true);
  const second = hand(shared);
  expect(second.suspect()).toEqual({ from: 2, position: 640, delivery: 0, poison: false });
  take(second, 2, 640);
  second.blame();
  expect(hand(shared).suspect()).toEqual({ from: 2, position: 640, delivery: 0, poison: true });
});

test('a suspect that is handled after all is none any more; what is handled before it changes nothing', () => {
  const h = hand(memory());
  take(h, 2, 640);
  h.blame();
  take(h, 0, 640);
  h.done();
  expect(h.suspect()).toBeDefined();
  take(h, 2, 640);
  h.done();
  expect(h.suspect()).toBeUndefined();
});

test('deaths are counted for one message: another one begins anew', () => {
  const h = hand(memory());
  take(h, 2, 640);
  h.blame();
  take(h, 2, 704);
  h.blame();
  expect(h.suspect()).toEqual({ from: 2, position: 704, delivery: 0, poison: false });
});

test('a delivery is known by its number, wherever its sender writes it again', () => {
  const shared = memory();
  const h = hand(shared);
  take(h, 2, 640);
  h.delivers(7);
  h.blame();
  take(h, 2, 640); // This is another message at the same position.
  h.done();
  take(h, 2, 704);
  h.delivers(6);
  h.done();
  expect(h.isPoison(2, 7)).toBe(false);
  take(h, 2, 768);
  h.delivers(7);
  h.blame();
  expect(hand(shared).isPoison(2, 7)).toBe(true);
  expect(h.isPoison(1, 7)).toBe(false);
  expect(h.isPoison(2, 8)).toBe(false);
  take(h, 2, 832); // passed over without being handled
  h.done();
  expect(h.isPoison(2, 7)).toBe(true);
});

test('the span of a broken step is known until its death is dealt with, and a completed step has none', () => {
  const h = hand(memory());
  take(h, 2, 640, 4);
  h.done();
  expect(h.broken()).toBeUndefined();
  take(h, 2, 704, 5);
  expect(h.broken()).toEqual({ span0: 3, span1: 5 });
  h.blame();
  expect(h.broken()).toBeUndefined();
});

test('a kill from outside suspects nothing, and acquits what was tried again', () => {
  const h = hand(memory());
  take(h, 2, 640);
  h.acquit();
  expect(h.suspect()).toBeUndefined();
  take(h, 2, 640);
  h.blame();
  take(h, 2, 640);
  h.acquit();
  expect(h.suspect()).toBeUndefined();
});

test('each actor has a hand of its own', () => {
  const shared = memory();
  take(new Hand(shared, 0), 1, 2);
  expect(new Hand(shared, 2).blame()).toBe(false);
  expect(new Hand(shared, 0).blame()).toBe(true);
});

test('a delivery that is put aside has not been handled: taken up again, it is the same suspect', () => {
  const h = hand(memory());
  take(h, 2, 640);
  h.delivers(7);
  h.blame();
  take(h, 2, 704, 1);
  h.delivers(7);
  h.putAside();
  h.done();
  h.takeAgain(2, 7, 2);
  h.blame();
  expect(h.isPoison(2, 7)).toBe(true);
});

test('a message may kill as often as the actor allows, and a death that is not its fault does not count', () => {
  const shared = memory();
  const dies = (counts: boolean): boolean | undefined => {
    const h = new Hand(shared, 1, 3);
    take(h, 2, 640);
    h.blame(counts);
    return h.suspect()?.poison;
  };
  expect([true, false, true, false, true].map(dies)).toEqual([false, false, false, false, true]);
  const once = new Hand(memory(), 1, 1);
  take(once, 2, 640);
  once.blame(false);
  expect(once.suspect()?.poison).toBe(false);
  take(once, 2, 640);
  once.blame();
  expect(once.suspect()?.poison).toBe(true);
});
