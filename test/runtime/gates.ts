/** The test's end of gated actors (fixtures/gated.ts). */
import { setEnvironmentData } from 'node:worker_threads';
import { at } from '#runtime/actor.ts';
import type { ActorSpec } from '#runtime/spec.ts';
import { actor, type TestSystem, testSystem, until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';
import { type Gate, gated, HOLD, HOLDING, WORDS, wordOf } from './fixtures/gated.ts';
import { numbersOf } from './scripts.ts';

export let system: TestSystem;
export let orders: Int32Array;

export const begin = async (...given: Parameters<typeof testSystem>): Promise<void> => {
  orders = new Int32Array(new SharedArrayBuffer(WORDS * 4));
  setEnvironmentData('gated', orders);
  system = await testSystem(...given);
};
export const line = (name: string, more: Partial<ActorSpec> = {}) =>
  actor(name, fixture('gated'), { actor: 'gated', thread: '.h', ...more });
export const host = (more: Partial<ActorSpec> = {}) => line('h', { thread: 'own', ...more });
export const to = (path: string) => at(gated, `.${path}`);

export const order = (path: string, gate: Gate, what: number): void => {
  Atomics.store(orders, wordOf(path, gate), what);
  Atomics.notify(orders, wordOf(path, gate));
};
/** Calls `act`, and resolves when that has brought the actor to the gate. */
export const hold = async (path: string, gate: Gate, act: () => unknown): Promise<void> => {
  order(path, gate, HOLD);
  act();
  await until(() => Atomics.load(orders, wordOf(path, gate)) === HOLDING);
};
export const crashes = () =>
  system.seen.flatMap((e) => (e.kind === 'crash' ? `${e.crash.path} ${e.crash.reason}` : []));
export const opened = (path: string): number => numbersOf(system, path)?.counters.opened ?? 0;
/** Resolves when all actors run and this one has started so often, or when the system is stopping. */
export const settled = (path: string, starts: number) =>
  until(() => {
    if (system.seen.some(({ kind }) => kind === 'phase')) return true;
    const signals = system.seen.filter((e) => e.kind === 'signal' && e.path === path);
    const { actors } = system.metrics();
    return signals.length >= starts && actors.every(({ state }) => state === 'running');
  });
