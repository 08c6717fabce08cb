/** How a shutdown divides its time among the actors. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Member } from '#runtime/system/member.ts';
import type { Population } from '#runtime/system/population.ts';
import { STOP_MS, shutDown } from '#runtime/system/shutdown.ts';

type Busy = {
  path: string;
  stepMs: number;
  drainMs: number;
  shutdownMs: number;
  phase?: string;
  state?: string;
  /** Its thread dies after this time. */
  diesMs?: number;
  /** Tells of the program wait for it, and it has been started this often. */
  toldAfterStarts?: number;
};

/** Shuts down actors that begin their drain when their step ends. The phase `sinks` has one second of its own. */
const shutDownBusy = async (flowsMs: number, actors: readonly Busy[]) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const after = (ms: number) => new Promise((done) => setTimeout(done, ms, true));
  const members = actors.map((spec, index) => ({
    place: { path: spec.path, index },
    state: spec.state ?? 'running',
    starts: spec.toldAfterStarts ?? 1,
    spec,
  }));
  const diesAtMs = performance.now() + (actors[0]!.diesMs ?? Number.POSITIVE_INFINITY);
  const life = { alive: () => performance.now() < diesAtMs, cause: () => '' };
  const control = { drain: (index: number) => after(actors[index]!.stepMs), close: async () => {} };
  const thread = { ...life, waitedMs: () => 0, terminate: async () => true, control };
  const population = {
    ...{ members, residents: () => members, thread: () => thread },
    ...{ isGone: () => false, register: { leave: () => {} }, end: () => 0 },
    census: { proxies: () => [] },
  } as unknown as Population;
  const ended = async ({ place }: Member) => {
    const { stepMs, drainMs } = actors[place.index]!;
    await after(stepMs + drainMs);
  };
  const told = ({ place }: Member) =>
    actors[place.index]!.toldAfterStarts === undefined ? undefined : new Promise<void>(() => {});
  const on = { report: () => {}, busyAfter: async () => [], ended, told };
  const phases = [
    { name: 'flows', deadlineMs: flowsMs },
    { name: 'sinks', deadlineMs: 1000 },
  ];
  const stopping = shutDown(population, performance.now(), { phases, stopMs: STOP_MS }, on);
  await vi.advanceTimersByTimeAsync(30_000);
  return stopping;
};

test.each([
  { stepMs: 3000, drainMs: 200, shutdownMs: 20_000, late: [], elapsedMs: 3200 },
  { stepMs: 3000, drainMs: 60_000, shutdownMs: 20_000, late: ['busy'], elapsedMs: 20_000 },
  { stepMs: 60_000, drainMs: 200, shutdownMs: 20_000, late: ['busy'], elapsedMs: 4000 },
  { stepMs: 60_000, drainMs: 200, shutdownMs: 5000, late: ['busy'], elapsedMs: 1000 },
])(
  'a step of $stepMs ms before a drain of $drainMs ms may take a fifth of $shutdownMs ms',
  async ({ late, elapsedMs, ...times }) => {
    const report = await shutDownBusy(20_000, [{ path: 'busy', ...times }]);
    expect(report.late).toEqual(late);
    expect(report.elapsedMs).toBeCloseTo(elapsedMs, -2);
  },
);

test('a long step and its drain together leave the next phase its time', async () => {
  const { late } = await shutDownBusy(5000, [
    { path: 'busy', stepMs: 2400, drainMs: 60_000, shutdownMs: 20_000 },
    { path: 'sink', stepMs: 0, drainMs: 500, shutdownMs: 5000, phase: 'sinks' },
  ]);
  expect(late).toEqual(['busy']);
});

test('an actor that does not run is not late when the time is up', async () => {
  const idle = ['starting', 'stopped', 'failed', 'running'];
  const { late } = await shutDownBusy(
    0,
    idle.map((state) => ({ path: state, state, stepMs: 0, drainMs: 0, shutdownMs: 5000 })),
  );
  expect(late).toEqual(['running']);
});

test('of several actors that hang, only the first is waited for longer than a second', async () => {
  const hung = [...'abcdefgh'];
  const { late } = await shutDownBusy(20_000, [
    ...hung.map((path) => ({ path, stepMs: 60_000, drainMs: 0, shutdownMs: 20_000 })),
    { path: 'healthy', stepMs: 0, drainMs: 8000, shutdownMs: 20_000 },
  ]);
  expect(late).toEqual(hung);
});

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
    census: { proxies: () => [] },
  } as unknown as Population;
  const on = {
    report: () => {},
    busyAfter: async () => [],
    ended: async () => {},
    told: () => undefined,
  };
  const report = shutDown(population, performance.now(), { phases: [], stopMs: STOP_MS }, on);
  await vi.advanceTimersByTimeAsync(STOP_MS);
  expect(await report).toMatchObject({ order: ['hangs', 'older'], late: ['hangs'] });
});

test.each([
  [200, 200],
  [60_000, 500],
])(
  'tells that take %i ms to leave for another node’s child are awaited for %i',
  async (takesMs, awaitedMs) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const population = {
      members: [],
      census: { proxies: () => [{}] },
      end: () => 0,
    } as unknown as Population;
    const told = () => new Promise<void>((done) => setTimeout(done, takesMs));
    const on = { report: () => {}, busyAfter: async () => [], ended: async () => {}, told };
    const stopping = shutDown(population, performance.now(), { phases: [], stopMs: STOP_MS }, on);
    await vi.advanceTimersByTimeAsync(30_000);
    expect((await stopping).elapsedMs).toBeCloseTo(awaitedMs, -2);
  },
);

test.each([
  ['whose thread dies before its drain', { diesMs: 100 }, 100],
  ['that has never started to read its tells', { state: 'starting', toldAfterStarts: 0 }, 0],
])('a shutdown does not wait for an actor %s', async (_, how, elapsedMs) => {
  const actor = { path: 'a', stepMs: 60_000, drainMs: 0, shutdownMs: 20_000, ...how };
  expect((await shutDownBusy(20_000, [actor])).elapsedMs).toBeCloseTo(elapsedMs, -2);
});
