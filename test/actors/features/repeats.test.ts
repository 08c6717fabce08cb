/** Which clients count as repeating one request. */
import { expect, test } from 'vitest';
import { isRepeating, newRepeats, noteLoggedRepeat } from '#actors/features/windows/repeats.ts';
import { newSegment } from '#actors/features/windows/segment.ts';
import { newTurn } from '#actors/features/windows/turn.ts';

const URL_HASH = 7;

/** Whether a client is ever taken for a bot, if it sends `count` equal requests every `everyS` for two minutes. */
const isEverRepeating = (count: number, everyS: number): boolean => {
  const [repeats, turn] = [newRepeats(), { ...newTurn(), readBytes: 900 }];
  for (let second = 1; second < 120; second += everyS) {
    for (let k = 0; k < count; k += 1) {
      noteLoggedRepeat(repeats, { ...newSegment(), second }, turn, URL_HASH);
      if (isRepeating(repeats, second)) return true;
    }
  }
  return false;
};

test.each([1, 2, 3])('one request a second is no bot, if they come %i at a time', (count) => {
  expect(isEverRepeating(count, count)).toBe(false);
});

test.each([1, 2])('two requests a second are a bot, if they come every %i seconds', (everyS) => {
  expect(isEverRepeating(2 * everyS, everyS)).toBe(true);
});
