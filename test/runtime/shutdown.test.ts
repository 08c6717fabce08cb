/** How a shutdown divides its time among the actors. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Population } from '#runtime/system/population.ts';
import { STOP_MS, shutDown } from '#runtime/system/shutdown.ts';

test.each([
  { stepMs: 3000, drainMs: 200, late: [], elapsedMs: 3200 },
  { stepMs: 9000, drainMs: 60_000, late: ['busy'], elapsedMs: 21_000 },
  { stepMs: 60_000, drainMs: 200, late: ['busy'], elapsedMs: 10_000 },
])(
  'a step of $stepMs ms before a drain of $drainMs ms may take half of 20 seconds',
  async ({ stepMs, drainMs, late, elapsedMs }) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const after = (ms: number) => new Promise((done) => setTimeout(done, ms, true));
    const place = { path: 'busy', index: 0 };
    const members = [{ place, state: 'running', spec: { shutdownMs: 20_000 } }];
    const control = { drain: () => after(stepMs), close: async () => {} };
    const thread = { alive: () => true, waitedMs: () => 0, terminate: async () => true, control };
    const population = {
      ...{ members, residents: () => members, thread: () => thread },
      ...{ isGone: () => false, register: { leave: () => {} }, end: () => 0 },
    } as unknown as Population;
    const ended = async () => void (await after(stepMs + drainMs));
    const on = { report: () => {}, ended, told: () => undefined };
    const times = { phases: [{ name: 'flows', deadlineMs: 20_000 }], stopMs: STOP_MS };
    const stopping = shutDown(population, performance.now(), times, on);
    await vi.advanceTimersByTimeAsync(30_000);
    const report = await stopping;
    expect(report.late).toEqual(late);
    expect(report.elapsedMs).toBeCloseTo(elapsedMs, -2);
  },
);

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
