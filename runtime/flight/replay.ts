/** Runs a core with the state and the message of a crash report, and compares the exceptions. */
import type { Actor } from '../actor.ts';
import { inSources } from '../bundle/stacks.ts';
import type { Message } from '../mailbox/message.ts';
import { placed } from '../own-place.ts';
import type { Recorded } from '../recorder.ts';
import { errorTexts, NO_TEXT } from '../system/as-error.ts';
import { decodeValue, type Supply } from './encode.ts';
import { functionAt } from './functions.ts';
import { replayEffects } from './replay-effects.ts';
import { type CrashReport, type Dump, REPORT_VERSION, shownError } from './report.ts';

export type Replayed = {
  /** The step threw an exception with the same name and message. */
  readonly reproduced: boolean;
  /** What the step threw; undefined when it did not throw. */
  readonly thrown:
    | { readonly name: string; readonly message: string; readonly stack: string }
    | undefined;
  readonly message: Message | undefined;
  /** The state before the step, already converted for display, because the step may change it. */
  readonly stateBefore: unknown;
  /** The effects of the step until it threw. */
  readonly effects: readonly Recorded[];
  /** Functions that the report does not contain and for which stand-ins were called. */
  readonly stoodIn: readonly string[];
};

const MISSING = 'is not part of a crash report';

/**
 * Takes functions from a fresh state of the same actor. For a function that exists only at run
 * time, such as one with a private key, the actor's stand-in is used and reported to `called`.
 * Without a stand-in the replay is refused.
 */
const supplyFrom =
  (actor: Actor, fresh: unknown, called: (place: string) => void): Supply =>
  (place) => {
    const found = functionAt(actor, fresh, place);
    if (found !== undefined) return found;
    const name = place.slice(1);
    const standIn = actor.core.standIns?.[name];
    return (...given: never[]) => {
      if (standIn === undefined) throw new Error(`the function ${name} ${MISSING}`);
      called(name);
      return standIn(...given);
    };
  };

/** Parses a report. Throws an error with a readable message if the text is not a report. */
export const parseReport = (text: string): CrashReport => {
  let report: Partial<CrashReport> | null;
  try {
    report = JSON.parse(text) as Partial<CrashReport> | null;
  } catch {
    throw new Error('this is not a crash report: not JSON');
  }
  if (report?.version !== REPORT_VERSION || typeof report.path !== 'string') {
    throw new Error(`this is not a crash report of version ${REPORT_VERSION}`);
  }
  return report as CrashReport;
};

const thrownOf = (error: unknown): Replayed['thrown'] => {
  const texts = errorTexts(error);
  return { ...texts, stack: inSources(texts.stack) };
};

const isSame = (thrown: Replayed['thrown'], { error }: Dump): boolean => {
  // The reports of earlier releases have the same text for every plain object.
  const isAnyObject = error.name === '' && error.message === NO_TEXT;
  return (
    thrown?.name === error.name &&
    (isAnyObject || shownError(thrown.message) === shownError(error.message))
  );
};

/** `dump.phase` must not be 'io'. `show` converts the state for display. */
export const replayDump = (
  dump: Dump,
  given: Actor,
  show: (state: unknown) => unknown = (state) => state,
): Replayed => {
  const actor = placed(given, dump.place);
  const stoodIn = new Set<string>();
  const supply = (from: unknown): Supply => supplyFrom(actor, from, (place) => stoodIn.add(place));
  const config = decodeValue(dump.config, supply(undefined));
  let fresh: unknown;
  try {
    fresh = actor.core.init(config);
  } catch (error) {
    if (dump.phase !== 'start') throw error;
    const thrown = thrownOf(error);
    const nothing = { message: undefined, stateBefore: undefined, effects: [] };
    return { reproduced: isSame(thrown, dump), thrown, ...nothing, stoodIn: [...stoodIn] };
  }
  // A report about `start` may contain no state. Then the fresh one is used.
  const state = dump.stateIs === 'none' ? fresh : decodeValue(dump.state, supply(fresh));
  const message = decodeValue(dump.message, supply(undefined)) as Message | null;
  const stateBefore = show(state);
  const { fx, take } = replayEffects(actor, dump.sizes);
  const { core } = actor;
  let thrown: Replayed['thrown'];
  try {
    if (dump.phase === 'step') core.step(state, message, fx, dump.atMs);
    else if (dump.phase !== 'io') core[dump.phase]?.(state, fx, dump.atMs);
  } catch (error) {
    thrown = thrownOf(error);
  }
  const reproduced = isSame(thrown, dump);
  const effects = take();
  return {
    ...{ reproduced, thrown, message: message ?? undefined, stateBefore, effects },
    stoodIn: [...stoodIn],
  };
};
