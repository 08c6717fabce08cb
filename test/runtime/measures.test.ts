/** The metrics of actors and threads when some of them are slow. */
import { afterEach, expect, test } from 'vitest';
import { actor, type TestSystem, testSystem } from '#test/kit/actors/system.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { type Driver, fixture, openDriver } from './driver.ts';

let system: TestSystem | undefined;
let driver: Driver | undefined;
afterEach(async () => {
  driver?.close();
  await system?.end();
  system = undefined;
  driver = undefined;
});

const oneEcho = async (): Promise<[TestSystem, Driver]> => {
  driver = openDriver();
  system = await testSystem([actor('echo', fixture('echo')), driver.spec]);
  await driver.heard('up');
  return [system, driver];
};
const lagMs = ({ metrics }: TestSystem): number =>
  Math.max(0, ...metrics().threads.map((thread) => thread.lagMs));

test('a message that kept its thread is seen in the lag of the thread', async () => {
  const [s, d] = await oneEcho();
  d.run({ do: 'tell', to: '', message: { kind: 'sleep', ms: 1500 } });
  await s.until(() => lagMs(s) >= 1500);
});

test(
  'so is io that keeps the event loop from others',
  async () => {
    system = await testSystem([actor('busy-io', fixture('busy-io'))]);
    const s = system;
    // An idle thread gets a heartbeat every five seconds, and that may fall between two periods in which it is blocked.
    await s.until(() => lagMs(s) >= 100, PATIENCE_MS);
  },
  2 * PATIENCE_MS,
);

test('every tenth message takes 20 ms: the quantiles and the sum show it', async () => {
  const [s, d] = await oneEcho();
  const ROUNDS = 30;
  const slow = { do: 'tell', to: '', message: { kind: 'sleep', ms: 20 } } as const;
  const short = { do: 'tell', to: '', message: { kind: 'note' }, times: 9 } as const;
  d.run(...Array.from({ length: ROUNDS }, () => [slow, short]).flat());
  const echo = () => s.metrics().actors[0]!;
  await s.until(() => echo().messages === 10 * ROUNDS);
  const { atMost, p50, p99, sum } = echo().handling!;
  expect(10 * ROUNDS - atMost(0.015)).toBeGreaterThanOrEqual(ROUNDS);
  expect(p50).toBeLessThan(0.015);
  expect(p99).toBeGreaterThan(0.015);
  expect(sum).toBeGreaterThanOrEqual(0.02 * ROUNDS);
});

test('a flood of log lines is cut to so many a second, counted, and hides no other level', async () => {
  const LINES = 50_000;
  driver = openDriver();
  system = await testSystem([driver.spec]);
  const s = system;
  await driver.heard('up');
  driver.run({ do: 'log', level: 'debug', text: 'line', times: LINES });
  driver.run({ do: 'log', level: 'error', text: 'heard', times: 1 });
  const texts = (text: string): number =>
    s.seen.filter((event) => event.kind === 'log' && event.text === text).length;
  await s.until(() => texts('heard') === 1);
  const left = s.metrics().actors[0]!.counters.log_lines_left_out!;
  expect(left).toBeGreaterThan(0);
  expect(texts('line')).toBe(LINES - left);
  expect(texts('more than 1000 lines in a second: the rest is left out')).toBeGreaterThan(0);
});
