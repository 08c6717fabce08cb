/**
 * What `import ... from 'cybermesh/runtime'` gives: the vocabulary of actors, a system to run them, and a test's sink. Every
 * actor's thread loads this file, too, so what only a main thread needs is loaded when it is asked for.
 */
import type { RuntimeEvent } from './events.ts';
import type { SystemOptions } from './standalone.ts';
import type { System } from './system.ts';
import { beingImported } from './thread/importing.ts';

export { z } from 'zod';
export { err, ok, type Result, unreachable } from '#proto/result.ts';
export type { Directive, Failure } from '#supervisors/decide.ts';
export * from './actor.ts';
export type { ActorOptions, ChildOptions, GroupOptions } from './child-options.ts';
export type { Crash, DeadLetter, DeadLetters, DeadReason, Notice, RuntimeEvent } from './events.ts';
export type { ActorNumbers, MetricsSnapshot } from './metrics/numbers.ts';
export { type Recorded, type Recorder, recorder } from './recorder.ts';
export type { Intensity, OnFull, RestartType, ShutdownPhase, Strategy } from './spec.ts';
export type { SystemOptions } from './standalone.ts';
export type { Decider } from './system/deciders.ts';
export type { ShutdownReport } from './system/shutdown.ts';
export type { Stopped, System } from './system.ts';

/**
 * Starts the actors in order, each on its thread; rejects when one does not start, and nothing is left then. `watch` sees
 * every event from the first on.
 */
export const startSystem = async (
  options: SystemOptions,
  watch?: (event: RuntimeEvent) => void,
): Promise<System> => {
  const importing = beingImported();
  return (await import('./standalone.ts')).startSystem(options, watch, importing);
};
