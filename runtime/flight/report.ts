/**
 * The crash report of an actor: the message that it was handling, the state before it, the messages
 * before that, and the error.
 */
import { unixMs } from '#native/clock.ts';
import { bounded } from '../control/bounded.ts';
import type { ActorContext } from '../mailbox/actor-context.ts';
import type { OwnPlace } from '../own-place.ts';
import type { Sizes } from '../spec.ts';
import { errorTexts, thrownText } from '../system/as-error.ts';
import { redact } from '../topology/secrets.ts';
import { textOf } from '../trace/tap.ts';
import { type Encoded, encodeValue } from './encode.ts';
import { functionNames } from './functions.ts';

export const REPORT_VERSION = 1;
/** A report that is longer leaves its state out. */
export const REPORT_BYTES_MAX = 8 << 20;
const STATE_SHOWN = { depthMax: 6, entriesMax: 50, textMax: 500, valuesMax: 5000 } as const;

/** One log line of the actor. */
export type LogEntry = { readonly atMs: number; readonly level: string; readonly text: string };

/**
 * What the actor's thread reports, or what was found in shared memory after the thread had died.
 */
export type Dump = {
  readonly actor: string;
  /** URL of the module whose default export is the actor. */
  readonly module: string;
  readonly config: Encoded;
  /** The place that was passed to the actor's `init`. Reports from earlier releases lack it. */
  readonly place?: OwnPlace | undefined;
  /** The system's `lanes` and `slabs`. What is missing has its default. */
  readonly sizes?: Sizes;
  readonly incarnation: number;
  /** What threw: `start`, `step` or `drain` of the core, or the actor's io. `start` includes `init`. Without kept messages it is `io`. */
  readonly phase: 'start' | 'step' | 'drain' | 'io';
  /** The message that was being handled; null when there was none. */
  readonly message: Encoded;
  /** Path of the sender. Only set when the whole thread died. */
  readonly from?: string;
  readonly atMs: number;
  readonly error: { readonly name: string; readonly message: string; readonly stack: string };
  /**
   * `before`: the state before the message. `after`: the state after the crash, for the reason in
   * `why`. `none`: no state.
   */
  readonly stateIs: 'before' | 'after' | 'none';
  readonly why: string;
  readonly state: Encoded;
  /** The messages before, oldest first, each in one line. */
  readonly messages: readonly {
    readonly atMs: number;
    readonly kind: string;
    readonly text: string;
  }[];
};

/** The content of the file. */
export type CrashReport = {
  readonly version: typeof REPORT_VERSION;
  readonly cybermesh: string;
  readonly node: string;
  readonly path: string;
  readonly atMs: number;
  readonly kind: string;
  readonly trace: string;
  /** Seed of the restart delays. Cores themselves are not random. */
  readonly seed: number;
  readonly log: readonly LogEntry[];
  /** Null when the thread ended without an exception while it handled no message, or when even a dump without state is too large. */
  readonly dump: Dump | null;
  readonly error: string;
  readonly stack: string;
};

type States = Pick<Dump, 'stateIs' | 'why' | 'state'>;

const statesOf = (mailbox: ActorContext): States => {
  const before = mailbox.flight.before();
  try {
    const names = functionNames(mailbox.actor, mailbox.config);
    return before.known
      ? { stateIs: 'before', why: '', state: encodeValue(before.state, names) }
      : { stateIs: 'after', why: before.why, state: encodeValue(mailbox.state, names) };
  } catch (error) {
    return { stateIs: 'none', why: `it cannot be written: ${String(error)}`, state: null };
  }
};

/**
 * Called on the actor's thread right after the crash. It never throws, because the restart must not
 * fail on the report. Returns undefined when not even a report without state can be made.
 */
export const dumpOf = (mailbox: ActorContext, kind: string, error: unknown): Dump | undefined => {
  try {
    return dumped(mailbox, kind, error);
  } catch {
    return undefined; // the crash itself is reported in any case
  }
};

/** The same for an actor whose `init` has thrown, which has no mailbox yet. */
export const dumpOfInit = (who: Who, incarnation: number, error: unknown): Dump | undefined => {
  try {
    return {
      ...{ ...originOf(who), incarnation, phase: 'start', message: null, atMs: unixMs() },
      ...{
        error: errorTexts(error),
        stateIs: 'none',
        why: 'init threw',
        state: null,
        messages: [],
      },
    };
  } catch {
    return undefined;
  }
};

type Who = Pick<ActorContext, 'actor' | 'module' | 'config'>;

const originOf = ({ actor, module, config }: Who) => ({
  actor: actor.self.name,
  module,
  config: encodeValue(config),
  place: actor.place,
});

const dumped = (mailbox: ActorContext, kind: string, error: unknown): Dump => {
  const kept = mailbox.flight.kept();
  const last = kept.at(-1);
  const isCore = kind === mailbox.kind && last !== undefined;
  const phase = isCore ? last.phase : 'io';
  const shown = kept.slice(0, isCore ? -1 : undefined);
  const why =
    kind === mailbox.kind
      ? 'no message is kept (node.flight.messages is 0)'
      : 'io failed, not the core';
  const states = isCore ? statesOf(mailbox) : ({ stateIs: 'none', why, state: null } as const);
  return {
    ...originOf(mailbox),
    incarnation: mailbox.out.incarnation,
    phase,
    message: phase === 'step' ? encodeValue(last!.message) : null,
    atMs: last?.atMs ?? mailbox.atMs,
    error: errorTexts(error),
    ...states,
    messages: shown.map(({ message, atMs }) => ({
      atMs,
      kind: thrownText(message.kind), // Nothing checks the messages that an actor sends to itself.
      text: textOf(message),
    })),
  };
};

const lengthOf = (report: CrashReport): number => Buffer.byteLength(JSON.stringify(report));

/** The text of the file. If it would be too long, first the state is left out, then the message. */
export const reportText = (report: CrashReport): string => {
  const { dump } = report;
  if (dump === null || lengthOf(report) <= REPORT_BYTES_MAX) return JSON.stringify(report, null, 1);
  const why = `the report would be longer than ${REPORT_BYTES_MAX >> 20} MiB`;
  const stateless: Dump = { ...dump, stateIs: 'none', why, state: null };
  const fits = (one: Dump): boolean => lengthOf({ ...report, dump: one }) <= REPORT_BYTES_MAX;
  const shorter = [stateless, { ...stateless, message: null }].find(fits) ?? null;
  return JSON.stringify({ ...report, dump: shorter }, null, 1);
};

/** The error without secrets, because exceptions often quote the value that caused them. */
export const shownError = (text: string): string => String(redact(text));

/** Masks secrets in the error texts of a dump. Its values were masked when they were encoded. */
export const shownDump = ({ error, why, ...dump }: Dump): Dump => ({
  ...dump,
  error: { name: error.name, message: shownError(error.message), stack: shownError(error.stack) },
  why: shownError(why),
});

/** The state as it is shown to people. */
export const stateShown = (state: unknown): unknown => bounded(state, STATE_SHOWN);
