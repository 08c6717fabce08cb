/**
 * The services that a thread provides to its actors: the register of incarnations, random numbers, and the channel to the main
 * thread.
 */
import { unixMs } from '#native/clock.ts';
import { isDiskRefusal } from '#native/disk-refusal.ts';
import type { LogFields, SystemEvent } from '../actor.ts';
import { bounded } from '../control/bounded.ts';
import { codesOf, restoreCodes } from '../error-codes.ts';
import { type Crash, TELLS_UNHANDLED } from '../events.ts';
import { type Dump, dumpOf } from '../flight/report.ts';
import type { ActorContext } from '../mailbox/actor-context.ts';
import { isOpen, openAsksOf } from '../mailbox/asks.ts';
import { backlogBytesMax } from '../mailbox/backlog-limit.ts';
import { Evacuated } from '../mailbox/evacuated-tells.ts';
import type { Host } from '../mailbox/host.ts';
import { PROGRAM, ProgramQuestions } from '../mailbox/program-questions.ts';
import { snapshotBudget } from '../mailbox/snapshot-budget.ts';
import { undeclaredCheck } from '../mailbox/undeclared.ts';
import { errorTexts, thrownText } from '../system/as-error.ts';
import type { ActorPlace } from '../system/directory.ts';
import type { Seed, ThreadEvent, ThreadSetup } from '../system/thread.ts';
import type { Machine, Shell } from './shell.ts';

/** Error and stack of whatever was thrown. */
export const thrown = (error: unknown): { readonly error: string; readonly stack: string } => {
  const { message, stack } = errorTexts(error);
  return { error: message, stack };
};

export const logFailedClose = (host: Host, actor: ActorContext, error: unknown): void =>
  host.log(actor, 'error', 'closing failed', thrown(error));

/** What an error that ended an actor means for its supervisor. */
export const crashReason = (error: unknown): Crash['reason'] =>
  isDiskRefusal(error) ? 'no-room' : 'crash';

/**
 * Random 32-bit words for trace and span ids: xorshift128. The seed is the main thread's: to load a source of randomness costs
 * a new thread milliseconds.
 */
const randomWords = ([a, b, c, d]: Seed): (() => number) => {
  let [x, y, z, w] = [a | 1, b, c, d];
  return () => {
    const t = x ^ (x << 11);
    x = y;
    y = z;
    z = w;
    w = w ^ (w >>> 19) ^ t ^ (t >>> 8);
    return w;
  };
};

/** The details of a crash. They are built on demand, because building them takes longer than a restart. */
export type Fall = {
  readonly reason: Crash['reason'];
  readonly crash: () => Crash;
  readonly dump: () => Dump | undefined;
};

/** The prefix of message kinds that the runtime's own actors send to themselves. Losing one loses no message of a program. */
const INTERNAL = '\0';

/** How many dead letters, and log lines of each level, a thread reports per second. Those above the limit are still counted. */
const LETTERS_A_SECOND = 100;
const LINES_A_SECOND = 1000;

/** Counts from 1 in each second. */
const everySecond = (): ((atMs: number) => number) => {
  let second = 0;
  let count = 0;
  return (atMs) => {
    const now = Math.floor(atMs / 1000);
    if (now !== second) count = 0;
    second = now;
    return ++count;
  };
};

const FIELD_SHOWN = { depthMax: 6, entriesMax: 50, textMax: 2000, valuesMax: 500 } as const;

/**
 * A field that cannot be passed to another thread, such as a URL or an object with a method, is replaced by plain data. Its text would
 * not do, because secrets are recognised by the names of their fields.
 */
const portable = ([name, value]: [string, unknown]): [string, unknown] => {
  try {
    const { copy, codes } = structuredClone({ copy: value, codes: codesOf([value]) });
    restoreCodes(codes);
    return [name, copy];
  } catch {
    return [name, bounded(value, FIELD_SHOWN, name)];
  }
};

/** The main thread lists the fields of each line. It would throw on null, and make a field of each character or byte. */
const fieldsOf = (given: unknown): LogFields => {
  if (given === undefined || given === null) return {};
  const isRecord = typeof given === 'object' && !ArrayBuffer.isView(given);
  return isRecord ? (given as LogFields) : { value: given };
};

const postLine = (
  post: (event: ThreadEvent) => void,
  line: ThreadEvent & { kind: 'log' },
): void => {
  const postWith = (fields: LogFields): void => {
    const codes = codesOf(Object.values(fields));
    post({ ...line, fields, ...(codes.size > 0 && { codes }) });
  };
  try {
    postWith(line.fields);
  } catch {
    postWith(Object.fromEntries(Object.entries(line.fields).map(portable)));
  }
};

/** Each level has its own limit, so that a flood of debug lines, which may not even be shown, cannot hide an error. */
const logTo = (post: (event: ThreadEvent) => void): Host['log'] => {
  const lines = {
    ...{ debug: everySecond(), info: everySecond() },
    ...{ warn: everySecond(), error: everySecond() },
  };
  const log: Host['log'] = (actor, level, text, fields) => {
    // Plain JavaScript can pass any level, often in a rare branch that reports another problem.
    if (!Object.hasOwn(lines, level)) {
      const fault = `the log level ${thrownText(level)} is none of ${Object.keys(lines).join(', ')}`;
      return log(actor, 'warn', `${thrownText(text)} (${fault})`, fields);
    }
    const { path, metrics } = actor;
    const atMs = unixMs();
    const count = lines[level](atMs);
    const line = { kind: 'log', path, level, atMs } as const;
    if (count <= LINES_A_SECOND) {
      return postLine(post, { ...line, text: thrownText(text), fields: fieldsOf(fields) });
    }
    metrics.count('log_lines_left_out', 1);
    if (count > LINES_A_SECOND + 1) return;
    const notice = `more than ${LINES_A_SECOND} lines in a second: the rest is left out`;
    post({ ...line, text: notice, fields: {} });
  };
  return log;
};

/** Programs in plain JavaScript signal numbers and objects and read them back, so a value becomes text only if it has to. */
const factOf = (value: string): string => {
  try {
    const copy = structuredClone(value);
    JSON.stringify([copy, String(copy)]);
    return copy;
  } catch {
    return thrownText(value);
  }
};

/** The main thread keeps these fields and writes them as text and as JSON, where no supervisor would catch an error. */
const signalOf = (event: SystemEvent): SystemEvent => {
  switch (event?.kind) {
    case 'fact':
      return { ...event, name: thrownText(event.name), value: factOf(event.value) };
    case 'notice':
      return { ...event, topic: thrownText(event.topic), text: thrownText(event.text) };
    case 'failed':
      return { ...event, text: thrownText(event.text) };
    default:
      if (event !== undefined && event !== null) return event;
      throw new TypeError("fx.signal needs an event, such as { kind: 'ready' }");
  }
};

/** Counts dead letters, reports them up to the rate limit, and logs an explanation if the cause is a common mistake. */
const lettersTo = (
  places: readonly ActorPlace[],
  post: (event: ThreadEvent) => void,
  log: Host['log'],
): Host['dead'] => {
  const letters = everySecond();
  const undeclared = undeclaredCheck();
  const named = (peer: string): string =>
    peer.startsWith('#') ? (places[Number(peer.slice(1))]?.path ?? peer) : peer;
  return (mailbox, reason, peer, given, isTold = false) => {
    const kind = thrownText(given); // Nothing checks the messages of an actor's own io.
    if (kind.startsWith(INTERNAL)) return;
    mailbox.metrics.count(`dead_letters:${reason}`, 1);
    if (isTold && reason === 'actor-stopped') mailbox.metrics.count(TELLS_UNHANDLED, 1);
    const mistake = reason === 'no-such-actor' ? undeclared(mailbox, peer) : undefined;
    if (mistake !== undefined) log(mailbox, 'error', mistake);
    const atMs = unixMs();
    if (letters(atMs) > LETTERS_A_SECOND) return; // The letter has still been counted.
    const { path, out } = mailbox;
    const letter = { atMs, reason, path, peer: named(peer), kind, trace: out.traceId() };
    post({ kind: 'dead', letter });
  };
};

/** Checks whether an actor still awaits an answer. Tables are opened lazily, so the memory of unused places is not touched. */
const questionsIn = (openAsks: SharedArrayBuffer): ((from: number, ask: number) => boolean) => {
  const tables: Int32Array[] = [];
  return (from, ask) => {
    tables[from] ??= openAsksOf(openAsks, from);
    return isOpen(tables[from], ask);
  };
};

type Setup = Pick<ThreadSetup, 'seed' | 'openAsks' | 'offHeapMb' | 'memoryMb'> & {
  readonly places: readonly ActorPlace[];
};

/** `shell` is a getter, because the shell is created after the host. */
export const hostOf = (
  shell: () => Shell,
  machine: Machine & Pick<Host, 'sight' | 'flightMessages'>,
  { places, seed, openAsks, offHeapMb, memoryMb }: Setup,
  outside: {
    readonly post: (event: ThreadEvent) => void;
    readonly fallen: (actor: ActorContext, fall: Fall) => void;
    readonly tree: Host['tree'];
  },
): Host => {
  const { register, pool, wakers, sight, flightMessages } = machine;
  const isAsked = questionsIn(openAsks);
  const log = logTo(outside.post);
  const dead = lettersTo(places, outside.post, log);
  const program = new ProgramQuestions(dead);
  return {
    ...{ pool, sight, program, flightMessages, dead, log },
    evacuated: new Evacuated(backlogBytesMax(offHeapMb)),
    snapshots: snapshotBudget(offHeapMb, memoryMb),
    tree: outside.tree,
    touch: (what) => shell().touch(what),
    soon: () => shell().soon(),
    random: randomWords(seed),
    incarnation: (actor) => register.incarnation(actor),
    round: (actor) => register.round(actor),
    first: (actor) => places[actor]?.firstLife ?? 0,
    gone: (actor) => register.life(actor) === 'gone',
    down: (actor) => register.life(actor) === 'down',
    endedBy: (actor) => register.endedBy(actor),
    waits: ({ from, incarnation, ask }) =>
      from === PROGRAM
        ? program.isOpen(ask)
        : register.incarnation(from) === incarnation && isAsked(from, ask),
    givenUp: (from, incarnation, ask) =>
      from === PROGRAM
        ? !program.isOpen(ask)
        : register.incarnation(from) === incarnation && !isAsked(from, ask),
    stir: (thread) => {
      register.stir();
      wakers.wake(thread);
    },
    // Signals have no rate limit, because each one matters and they are rare.
    signal: ({ index: actor }, event) =>
      outside.post({ kind: 'signal', actor, event: signalOf(event), atMs: unixMs() }),
    crash: (mailbox, kind, error) => {
      if (mailbox.closed || shell().stopped) return;
      const { index: actor, path } = mailbox;
      const reason = crashReason(error);
      const dump = (): Dump | undefined => dumpOf(mailbox, kind, error);
      // Dump at once if the current message has views of slabs, because they become invalid when its step ends.
      const early = pool.viewed.length > 0 ? { dump: dump() } : undefined;
      outside.fallen(mailbox, {
        reason,
        crash: () => {
          const trace = mailbox.out.traceId(); // This is still the trace of the actor's last message.
          return { ...{ actor, path, reason, kind: thrownText(kind), trace }, ...thrown(error) };
        },
        dump: () => (early === undefined ? dump() : early.dump),
      });
    },
  };
};
