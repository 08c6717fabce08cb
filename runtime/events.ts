/** The events that a running system sends to its subscribers. */
import type { LogFields, LogLevel, SystemEvent } from './actor.ts';

export type DeadReason =
  | 'no-such-actor'
  | 'actor-stopped'
  | 'mailbox-full'
  | 'dropped-new'
  | 'stale-reply'
  | 'expired'
  | 'cancelled'
  | 'stash-full'
  | 'undecodable'
  /** The message has crashed its actor as often in a row as `mailbox.attempts` allows. */
  | 'poison';

/** The name of an actor's counter for tells that became dead letters because an actor ended before they were handled. */
export const TELLS_UNHANDLED = 'tells_unhandled';

export type DeadLetter = {
  readonly atMs: number;
  readonly reason: DeadReason;
  /** Path of the actor that reported it. */
  readonly path: string;
  /** The other actor, as an address or a path. */
  readonly peer: string;
  readonly kind: string;
  /** W3C trace id, 32 hex digits. */
  readonly trace: string;
};

export type Crash = {
  readonly actor: number;
  readonly path: string;
  /**
   * `no-room`: a disk is full or read-only. The actor is started again until the disk accepts data.
   */
  readonly reason: 'crash' | 'no-room';
  /** Kind of the message that was being handled, or the phase: init, open, start, io. */
  readonly kind: string;
  readonly error: string;
  readonly stack: string;
  /** W3C trace id of that message, or ''. */
  readonly trace: string;
};

/** A line that an actor logs. */
export type LogLine = {
  readonly kind: 'log';
  readonly path: string;
  readonly level: LogLevel;
  readonly text: string;
  readonly fields: LogFields;
  readonly atMs: number;
};

export type RuntimeEvent =
  /** An actor has called `fx.signal`. */
  | {
      readonly kind: 'signal';
      readonly path: string;
      readonly event: SystemEvent;
      readonly atMs: number;
    }
  | LogLine
  | { readonly kind: 'crash'; readonly crash: Crash; readonly atMs: number }
  /** For a remote actor, this means that its address is known here, not that its node has been reached. */
  | { readonly kind: 'started'; readonly path: string; readonly incarnation: number }
  | { readonly kind: 'restarted'; readonly path: string; readonly restarts: number }
  /** The actor has ended for good. */
  | { readonly kind: 'ended'; readonly path: string; readonly reason: string }
  /**
   * A supervisor has given up and left the decision to the one above it. The path of the root is
   * ''. The cause is too many restarts, unless `byDecider` says that its decider has escalated or failed.
   */
  | { readonly kind: 'escalated'; readonly path: string; readonly byDecider?: true }
  | { readonly kind: 'dead'; readonly letter: DeadLetter }
  /**
   * Actors were waiting for each other in a circle. The waiting messages of the first one were
   * discarded.
   */
  | { readonly kind: 'deadlock'; readonly paths: readonly string[]; readonly discarded: number }
  /**
   * A thread must end but is in a native call that does not return. Only ending the process helps.
   */
  | { readonly kind: 'stuck'; readonly thread: number; readonly paths: readonly string[] }
  /**
   * The progress of a shutdown: the name of the phase whose actors drain, then `stop`, then
   * `stopped`.
   */
  | { readonly kind: 'phase'; readonly phase: string };

export type Notice = {
  readonly atMs: number;
  readonly path: string;
  readonly topic: string;
  readonly text: string;
};

export type DeadLetters = {
  readonly total: number;
  readonly byReason: { readonly [reason in DeadReason]?: number };
  /** Oldest first, at most 200. */
  readonly newest: readonly DeadLetter[];
};

export const whyEscalated = ({ byDecider }: { readonly byDecider?: true }): string =>
  byDecider ? 'its decider did not allow a restart' : 'too many restarts';
