/**
 * The exports of `cybermesh/runtime`: the actor API, a system to run actors, and an effect recorder for tests. Every actor's thread
 * also loads this file, so code that only the main thread needs is loaded on demand.
 */
import type { RuntimeEvent } from './events.ts';
import type { SystemOptions } from './standalone.ts';
import type { System } from './system.ts';
import { beingImported } from './thread/importing.ts';

export { z } from 'zod';
// A program that emits declarations needs a name for each type that it gets from here.
export type {
  Delivery,
  DeliveryOf,
  Field,
  Fields,
  Question,
  QuestionOf,
  TellOf,
} from '#native/lanes/fields.ts';
export { type Err, err, type Ok, ok, type Result, unreachable } from '#proto/result.ts';
export type { Backoff } from '#supervisors/backoff.ts';
export type { Directive, Failure } from '#supervisors/decide.ts';
export type { AutoShutdown } from '#supervisors/tree.ts';
export * from './actor.ts';
export type { ActorOptions, ChildOptions, GroupOptions } from './child-options.ts';
export type { Inside } from './control/inside.ts';
export type { Durable, KafkaOptions } from './durable/keeping.ts';
export type { Crash, DeadLetter, DeadLetters, DeadReason, Notice, RuntimeEvent } from './events.ts';
export { feed } from './feed.ts';
export type { ActorNumbers, MetricsSnapshot } from './metrics/numbers.ts';
export type { Snapshot } from './metrics/snapshot.ts';
export type { SystemDeliveryFailure, SystemDeliveryOutcome } from './outcomes.ts';
export type { PoolShape } from './pool-spec.ts';
export { type Recorded, type Recorder, recorder } from './recorder.ts';
export type {
  ActorSpec,
  Intensity,
  LaneSettings,
  OnFull,
  OtlpSettings,
  RestartType,
  ShutdownPhase,
  SlabSettings,
  Start,
  Strategy,
  TraceSettings,
} from './spec.ts';
export type { SystemOptions } from './standalone.ts';
export type { Decider } from './system/deciders.ts';
export type { Busy, IdleOutcome } from './system/quiescence.ts';
export type { Facts } from './system/record.ts';
export type { ShutdownReport } from './system/shutdown.ts';
export type { Inspection, StartedLine } from './system/thread.ts';
export type { Stopped, System } from './system.ts';

/**
 * Starts the actors in order, each on its thread. If one fails to start, this rejects and leaves nothing running. `watch` receives
 * every event, including those of the start.
 */
export const startSystem = async (
  options: SystemOptions,
  watch?: (event: RuntimeEvent) => void,
): Promise<System> => {
  const importing = beingImported();
  return (await import('./standalone.ts')).startSystem(options, watch, importing);
};
