/** A running system, as the program that has started it sees it. */
import type { Observable } from 'rxjs';
import type { Address, Declaration, Started, TreeNode } from '../actor.ts';
import type { Inside } from '../control/inside.ts';
import type { DeadLetters, Notice, RuntimeEvent } from '../events.ts';
import type { MetricsSnapshot } from '../metrics/numbers.ts';
import type { Snapshot } from '../metrics/snapshot.ts';
import type { ProgramCalls } from './program-calls.ts';
import type { IdleOutcome } from './quiescence.ts';
import type { Facts } from './record.ts';
import type { ShutdownReport } from './shutdown.ts';
import type { StartedLine } from './thread.ts';

/** Why and how a system stopped. `failed` means that its root supervisor gave up. */
export type Stopped = ShutdownReport & { readonly reason: 'asked' | 'shutdown' | 'failed' };

export type System = ProgramCalls & {
  readonly events: Observable<RuntimeEvent>;
  tree(): TreeNode;
  /** The metrics of every actor. */
  metrics(): MetricsSnapshot;
  /** The same in Prometheus text format 0.0.4. */
  metricsText(): string;
  /** What the report and the live view show. */
  snapshot(): Snapshot;
  facts(): Facts;
  notices(): readonly Notice[];
  deadLetters(): DeadLetters;
  /** Traces, live tables and OTP's sys verbs. */
  readonly inside: Inside;
  /** Terminates the thread of an actor from outside, as a crash would; its supervisor restarts it. */
  kill(path: string): Promise<void>;
  /** The actors on threads that a native call keeps from ending. While there are any, `process.exit` hangs. */
  held(): readonly string[];
  /**
   * Resolves when no actor of this node has a message, an open question or delivery, or a running io command. Timers are not waited
   * for. After `deadlineMs` it resolves to a failure that names the busy actors.
   */
  whenIdle(deadlineMs: number): Promise<IdleOutcome>;
  /** Coordinated shutdown, within ten seconds by default; the same promise for every caller. */
  stop(): Promise<Stopped>;
  /** Ends an actor or a group that was started at run time, gracefully and permanently. Resolves when it has ended. */
  stop(child: Address): Promise<void>;
  /**
   * Starts a child, like `fx.start`. Without `under`, the child is added to the root. Resolves to its address when all of its actors
   * are running, or to a failure value.
   */
  start<D extends Declaration>(of: Address<D>, child: StartedLine): Promise<Started<D>>;
  /** `whenStarted` waits for all actors, and `whenServing` for those in the foreground. They reject if one fails to start. */
  readonly whenStarted: Promise<void>;
  readonly whenServing: Promise<void>;
  /** Resolves when the system has stopped, for whatever reason. */
  readonly whenStopped: Promise<Stopped>;
};
