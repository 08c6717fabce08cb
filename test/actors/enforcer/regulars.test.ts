/** Regulars are addresses that have sent datagrams for minutes. They are exempt from rate limits. */
import { expect, test } from 'vitest';
import { regulars, TALKER_MS } from '#actors/enforcer/backends/regulars.ts';

/** Returns the second in which an address becomes a regular. The firewall sees it when `isNoted`, and the agent polls every 30 s. */
const regularAtS = (isNoted: (second: number) => boolean): number | undefined => {
  const known = regulars();
  let expiresMs = 0;
  return Array.from({ length: 1_200 }, (_, second) => second).find((second) => {
    const atMs = second * 1000;
    if (isNoted(second)) expiresMs = atMs + TALKER_MS;
    const talkers = new Map(expiresMs > atMs ? [['192.0.2.7', expiresMs]] : []);
    return second % 30 === 0 && known.observe(talkers, atMs).length > 0;
  });
};

test('an address that sends at least once a minute is a regular after five minutes', () => {
  expect(regularAtS((second) => second % 50 === 0)).toBe(300);
});

test.each([
  ['its limit expires', 601],
  ['it returns to a limit that was released', 400],
])('a flooder, noted only before its limit and when %s, is none', (_, againS) => {
  expect(
    regularAtS((second) => second < 2 || (second >= againS && second < againS + 5)),
  ).toBeUndefined();
});
