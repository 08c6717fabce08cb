/** How a shutdown divides its time among the actors. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Population } from '#runtime/system/population.ts';
import { STOP_MS, shutDown } from '#runtime/system/shutdown.ts';

test('an actor that hangs leaves time for earlier ones, also if it has reused the first place', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const places = [
    { path: 'older', index: 1 },
    { path: 'hangs', index: 0 },
  ];
  const members = places.map((place) => ({ place, state: 'running', spec: { shutdownMs: 5000 } }));
  const close = (index: number) => new Promise((done) => index === 1 && setTimeout(done, 50));
  const thread = { alive: () => true, waitedMs: () => 0, terminate: async () => true };
  const population = {
    ...{ members, residents: () => members, thread: () => ({ ...thread, control: { close } }) },
    ...{ isGone: () => false, register: { leave: () => {} }, end: () => 0 },
  } as unknown as Population;
  const on = { report: () => {}, ended: async () => {}, told: () => undefined };
  const report = shutDown(population, performance.now(), { phases: [], stopMs: STOP_MS }, on);
  await vi.advanceTimersByTimeAsync(STOP_MS);
  expect(await report).toMatchObject({ order: ['hangs', 'older'], late: ['hangs'] });
});
