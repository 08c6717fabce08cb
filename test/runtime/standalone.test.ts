import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { specOf } from '#runtime/standalone.ts';
import { withDeadline } from '#runtime/thread/port.ts';
import { until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';
import { illDefined } from './fixtures/ill-defined.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'cybermesh-'));
let system: System | undefined;
afterEach(async () => {
  await system?.stop();
  system = undefined;
  rmSync(dataDir, { recursive: true, force: true });
});

test('a tree as plain data: defaults as in a topology, groups, pools, settings through the schema', async () => {
  system = await startSystem({
    dataDir,
    strategy: 'rest_for_one',
    children: [
      { name: 'group', children: [{ name: 'echo', module: fixture('echo') }] },
      { name: 'caller', module: fixture('caller').href },
      { name: 'more', actor: 'worker', module: fixture('echo'), pool: { size: 3, threads: 1 } },
    ],
  });
  await until(() => system!.facts().caller?.said === 'HELLO');
  const paths = system.metrics().actors.map((a) => a.path);
  expect(paths).toEqual(['group.echo', 'caller', 'more.more-1', 'more.more-2', 'more.more-3']);
  expect(system.tree()).toMatchObject({ strategy: 'rest_for_one', state: 'running' });
});

test('a thread has a limit outside its heap unless the system says otherwise', () => {
  expect(specOf({ children: [] })).toMatchObject({ offHeapMb: 1024 });
  expect(specOf({ children: [], offHeapMb: undefined as never }).offHeapMb).toBe(1024);
  expect(specOf({ children: [], offHeapMb: 64, spares: 1 })).toMatchObject({
    offHeapMb: 64,
    spares: 1,
  });
});

test('null, as a file of settings may have it, is no heap limit that is too small', () => {
  expect(() => specOf({ children: [], memoryMb: null as never })).not.toThrow();
});

test.each([
  [{ children: [{ name: 'A', module: '' }] }, /^A: .*name/s],
  [{ children: [{ name: 'g', children: [{ name: 'a', module: '', shutdownMs: -1 }] }] }, /^g\.a: /],
  [{ children: [], shutdown: [] }, /^system: .*shutdown/s],
  [{ children: [], offHeapMb: Number.NaN }, /^offHeapMb: .*not NaN.*Infinity/],
  [{ children: [], offHeapMb: 0 }, /^offHeapMb: .*not 0/],
  [{ children: [], offHeapMb: null as never }, /^offHeapMb: .*not null/],
  [{ children: [], flightMessages: Number.POSITIVE_INFINITY }, /^flightMessages: .*not Infinity/],
  [{ children: [], flightMessages: 0.5 }, /^flightMessages: .*not 0\.5/],
  [{ children: [], slabs: { count: 8, bytes: 4096, reserve: -1 } }, /^slabs.reserve: .*not -1/],
  [{ children: [], memoryMb: 0 }, /^memoryMb: .*at least 8.*leave it out/],
  [
    { children: [{ name: 'a', module: '', phase: 'upload' }] },
    /^a: no phase upload in shutdown, which has sources, flows, sinks/,
  ],
  [
    { children: [{ name: 'a', module: './worker.ts' }] },
    /^a: the module \.\/worker\.ts is relative; write new URL\('\.\/worker\.ts', import\.meta\.url\)/,
  ],
])('what cannot be is refused with its place: %#', async (options, said) => {
  await expect(startSystem(options)).rejects.toThrow(said);
});

test('a module that is not there, and settings that the schema refuses, end the start by name', async () => {
  const absent = new URL('./fixtures/absent.ts', import.meta.url);
  await expect(startSystem({ dataDir, children: [{ name: 'a', module: absent }] })).rejects.toThrow(
    /absent\.ts/,
  );
  const config = { text: 1 };
  const bad = { name: 'caller', module: fixture('caller'), config };
  await expect(startSystem({ dataDir, children: [bad] })).rejects.toThrow(
    /caller\.config: .*text/s,
  );
});

test('settings for an actor that takes none end the start by name', async () => {
  const given = { name: 'relay', module: fixture('relay'), config: { text: 'hello' } };
  await expect(startSystem({ dataDir, children: [given] })).rejects.toThrow(
    'relay.config: the actor takes no settings',
  );
});

test('a pool has restart limits and delays of its own, as a group has', () => {
  const pool = { size: 2, intensity: { restarts: 50 }, backoff: { firstMs: 0, mostMs: 0 } };
  const { root } = specOf({ children: [{ name: 'w', module: fixture('echo'), pool }] });
  expect(root.children[0]).toMatchObject({
    intensity: { restarts: 50, periodS: 10 },
    backoff: { firstMs: 0, mostMs: 0 },
  });
  const usual = specOf({ children: [{ name: 'w', module: fixture('echo'), pool: { size: 2 } }] });
  expect(usual.root.children[0]).toMatchObject({ intensity: { restarts: 5, periodS: 10 } });
});

test('a deadline without end, such as that of a ping with silentMs Infinity, does not pass at once', async () => {
  const answer = pause(5, 'pong');
  expect(await withDeadline(answer, Number.POSITIVE_INFINITY, 'ping')).toBe('pong');
});

test('a child without a module is refused by its name', () => {
  const children = [{ name: 'shop' }] as never;
  expect(() => specOf({ children })).toThrow(/^shop: expected a module/);
  const decided = { children: [{ name: 'a', module: fixture('echo') }], decider: () => 'stop' };
  expect(() => specOf(decided as never)).toThrow(/^root: expected a module/);
});

test('a misspelt option is named in a warning', async () => {
  const texts: string[] = [];
  const options = { dataDir, spares: 0, children: [{ name: 'echo', module: fixture('echo') }] };
  system = await startSystem({ ...options, memoryMB: 64 } as typeof options, (event) => {
    if (event.kind === 'log' && event.level === 'warn') texts.push(event.text);
  });
  expect(texts).toEqual(['startSystem has no option memoryMB']);
});

test('a system whose actors all start in the background is handed over only when it can take a child', async () => {
  const late = { name: 'late', module: fixture('ill-defined'), start: 'background' } as const;
  const options = { dataDir, spares: 0, waitsFor: 'foreground', children: [late] } as const;
  system = await startSystem(options, () => {});
  const child = { name: 'child', module: late.module, thread: 'late' };
  expect(await system.start(illDefined, child)).toMatchObject({ ok: true });
  await system.whenStarted;
});
