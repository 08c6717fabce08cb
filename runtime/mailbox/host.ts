/**
 * What an actor needs of the thread that it runs on. Types only: `runtime/thread/host.ts`
 * implements them.
 */
import type { EndReason } from '#native/lanes/register.ts';
import type { SlabPool } from '#native/lanes/slab.ts';
import type { LogFields, LogLevel, SystemEvent } from '../actor.ts';
import type { DeadReason } from '../events.ts';
import type { MainControl } from '../system/thread.ts';
import type { Sight } from '../trace/sight.ts';
import type { ActorContext } from './actor-context.ts';
import type { Evacuated } from './evacuated-tells.ts';
import type { ProgramQuestions } from './program-questions.ts';
import type { Publishable } from './receipts.ts';
import type { SnapshotBudget } from './snapshot-budget.ts';

/** Identifies a question for both sides. */
export type Question = {
  readonly from: number;
  readonly incarnation: number;
  readonly ask: number;
};

export type Host = {
  readonly pool: SlabPool;
  readonly sight: Sight;
  /** Questions that the program has asked actors of this thread. */
  readonly program: ProgramQuestions;
  /** Starts and stops children in the supervision tree. */
  readonly tree: Pick<MainControl, 'start' | 'stop'>;
  /** How many messages the flight recorder of each actor keeps. */
  readonly flightMessages: number;
  readonly evacuated: Evacuated;
  readonly snapshots: SnapshotBudget;
  /** Marks a lane or a confirmation as having writes that other threads cannot see yet. They are published with the next batch. */
  touch(what: Publishable): void;
  /**
   * Makes the thread look for work again: after the current work, at the latest in the next turn of
   * the event loop.
   */
  soon(): void;
  random(): number;
  incarnation(actor: number): number;
  /** Changes whenever the actor's unconfirmed deliveries have to be resent. */
  round(actor: number): number;
  /** The incarnation with which the actor began. */
  first(actor: number): number;
  gone(actor: number): boolean;
  /** The actor has ended and is being restarted. */
  down(actor: number): boolean;
  /** The reason why the actor's most recently ended incarnation ended. */
  endedBy(actor: number): EndReason;
  /** The incarnation that asked this question still lives and is waiting for the answer. */
  waits(asked: Question): boolean;
  /** The incarnation that asked still lives and has given the question up. */
  givenUp(from: number, incarnation: number, ask: number): boolean;
  /** Makes the given thread recheck everything that depends on shared tables, such as open questions. */
  stir(thread: number): void;
  /**
   * Reports a dead letter. `peer` is an address, or '#' and the index of an actor. `isTold` marks a tell, whose sender never learns
   * of the failure. A tell that is lost because an actor has stopped therefore counts even during a shutdown.
   */
  dead(actor: ActorContext, reason: DeadReason, peer: string, kind: string, isTold?: boolean): void;
  signal(actor: ActorContext, event: SystemEvent): void;
  log(actor: ActorContext, level: LogLevel, text: string, fields?: LogFields): void;
  crash(actor: ActorContext, kind: string, error: unknown): void;
};
