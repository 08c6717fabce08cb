/** The turns of a TLS handshake are taken back at its first request, which may come in a later window. */
import { expect, test } from 'vitest';
import { newRepeats, repeatsAmong } from '#actors/features/windows/repeats.ts';

test('a window with more requests taken back than made has no repeated requests', () => {
  expect(repeatsAmong({ ...newRepeats(), second: 20 }, -1, 11)).toBe(0);
});
