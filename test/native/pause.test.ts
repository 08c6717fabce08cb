import { expect, test } from 'vitest';
import { pause } from '#native/pause.ts';

const DAY_MS = 86_400_000;

test('a pause ends without an error when it is called off, before or while it lasts', async () => {
  await expect(pause(DAY_MS, AbortSignal.abort())).resolves.toBeUndefined();
  const off = new AbortController();
  const paused = pause(DAY_MS, off.signal);
  off.abort(new Error('closed'));
  await expect(paused).resolves.toBeUndefined();
});

test('what is no pause is an error, and not a pause that was called off', async () => {
  const noSignal = {} as AbortSignal;
  await expect(pause(1, noSignal)).rejects.toThrow(/AbortSignal/);
});

test('a pause that is longer than a timer of Node does not end at once', async () => {
  const over = new AbortController();
  const long = pause(2 ** 31, over.signal).then(() => 'long');
  expect(await Promise.race([long, pause(1).then(() => 'short')])).toBe('short');
  over.abort();
  await long;
});
