/**
 * An actor as the parts of its mailbox, the flight recorder and the traces see it. `Mailbox`
 * implements this type. Its parts import this file instead of `mailbox.ts`, because `mailbox.ts` is
 * built from them and the files would otherwise import each other in a circle.
 */
import type { Hand } from '#native/lanes/hand.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { Protocol } from '#native/lanes/layout.ts';
import type { Actor, ReplyTo } from '../actor.ts';
import type { FlightRecorder } from '../flight/recorder.ts';
import type { MetricsWriter } from '../metrics/metrics.ts';
import type { Deadlines } from './deadlines.ts';
import type { OutEnvelope } from './envelope.ts';
import type { Message, Received } from './message.ts';
import type { Own } from './own-messages.ts';

export type ActorContext = {
  /** Position in start order. It identifies the actor everywhere in shared memory. */
  readonly index: number;
  readonly path: string;
  readonly actor: Actor;
  /** URL of the module whose default export is the actor, and its settings. */
  readonly module: string;
  readonly config: unknown;
  readonly state: unknown;
  /** The effects that the core is given. */
  readonly fx: Parameters<Actor['core']['step']>[2];
  readonly flight: FlightRecorder;
  readonly metrics: MetricsWriter;
  /** The entry in shared memory that says which message is being handled. */
  readonly hand: Hand;
  readonly out: OutEnvelope;
  readonly deadlines: Deadlines;
  readonly routes: { isBarred(name: string): boolean };
  /** Unix milliseconds of the current pass. */
  readonly atMs: number;
  /** Kind of the message that is being handled. */
  readonly kind: string;
  /** This incarnation has ended. */
  readonly closed: boolean;
  /** Puts a message into the actor's own queue. */
  own(item: Own): void;
  /** Makes sure that deadlines are checked at this time (monotonic milliseconds). */
  wakeAt(dueMs: number): void;
  /** Writes a message into a lane. Returns false when there is no room. */
  write(lane: Lane, protocol: Protocol, message: Message, ask: number): boolean;
  /** True if the asker is no longer waiting for this answer. */
  unclaimed(to: ReplyTo<unknown>): boolean;
  /** Returns the context to store with a message that will be handled in a later step. */
  contextOf(message: Received): Partial<Own>;
};
