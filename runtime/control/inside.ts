/**
 * Looks into a running system and intervenes: traces, live tables, and the operations of OTP's
 * `sys` module. Calls that reach an actor go through the control port of its thread and are carried
 * out between two steps. Each has a deadline, and a thread that does not answer in time is named.
 */
import { monotonicMs, unixMs } from '#native/clock.ts';
import { type Numbers, readNumbers } from '../live/top-numbers.ts';
import { programPath } from '../remote/spread.ts';
import type { Setting } from '../spec.ts';
import type { Member } from '../system/member.ts';
import type { Population } from '../system/population.ts';
import type { Beat, Inspection } from '../system/thread.ts';
import { type Thread, whileAlive } from '../system/threads.ts';
import { withDeadline } from '../thread/port.ts';
import type { Span, TapReading, TapWish, TraceSummary } from '../trace/sightings.ts';
import { noActor, spellingsOf } from './actor-names.ts';

/** The default timeout of OTP's `sys`. */
const SYS_DEADLINE_MS = 5000;

export type Inside = {
  /** Spans of the traces whose ids begin with these digits, oldest first. */
  spansOf(prefix: string): Promise<readonly Span[]>;
  /** Recorded traces, those with the most actors first. */
  traces(most: number): Promise<readonly TraceSummary[]>;
  /** Share of traces that is recorded now. */
  recording(): Promise<number>;
  record(ratio: number, forMs: number): Promise<void>;
  openTap(wish: TapWish): Promise<number>;
  readTap(id: number): Promise<TapReading>;
  closeTap(id: number): Promise<void>;
  numbers(): Promise<Numbers>;
  /** The settings in force, with secrets masked. */
  settings(): Promise<readonly Setting[]>;
  inspect(path: string): Promise<Inspection>;
  suspend(path: string): Promise<void>;
  resume(path: string): Promise<void>;
  /**
   * Closes the actor in order and starts it again on its thread. Other actors on the thread are not
   * affected.
   */
  restart(path: string): Promise<void>;
  /** Ends the actor's thread as a crash would. Its supervisor restarts it. */
  kill(path: string): Promise<void>;
};

/** What these calls need of the system. */
export type Outer = {
  readonly population: Population;
  readonly settings: readonly Setting[];
  readonly beats: () => ReadonlyMap<number, Beat>;
  readonly restart: (member: Member) => Promise<void>;
  readonly terminate: (thread: Thread) => Promise<void>;
  /** Called when an operator has intervened, for the log and for the status. */
  readonly told: (member: Member, text: string) => void;
};

const elsewhere = ({ place: { path, at } }: Member): RangeError =>
  new RangeError(`${path} runs on the node ${at}: give the command there`);

/** Finds an actor by its path, or by the end of the path when no other actor matches. Actors on this node take precedence. */
const memberOf = ({ members, census }: Population, name: string): Member => {
  const exact = members.find(({ place: { path } }) => path === name);
  const isNamed = ({ place }: Member): boolean =>
    spellingsOf(place.path).some((path) => `.${path}`.endsWith(`.${name}`));
  const named = members.filter(isNamed);
  // The mailbox of a durable child has the child's name too.
  const keepers = new Set(named.map(({ place }) => place.keeper));
  const actors = named.filter(({ place }) => !keepers.has(place.path));
  const local = actors.filter(({ place }) => place.at === undefined);
  const found = local.length > 0 ? local : actors;
  const member = exact ?? found[0];
  if (exact === undefined && found.length > 1) {
    throw new RangeError(`${name} could mean ${found.map((m) => m.place.path).join(', ')}`);
  }
  if (member === undefined) {
    const proxy = census.proxies().find(isNamed);
    if (proxy !== undefined) throw elsewhere(proxy);
    const paths = members.map((m) => m.place.path);
    throw noActor(name, paths, 'actors alone');
  }
  return member;
};

/**
 * Finds an actor to intervene in. For a remote actor that would only affect its stand-in here, while the actor itself keeps running.
 * The stand-in of another node's program is the exception, because it stands for the connection.
 */
const localMemberOf = (population: Population, name: string): Member => {
  const member = memberOf(population, name);
  const { path, at } = member.place;
  if (at === undefined || path === programPath(at)) return member;
  throw elsewhere(member);
};

const threadOf = (population: Population, member: Member): Thread => {
  const thread = population.thread(member);
  const { path } = member.place;
  if (!thread?.alive() || member.state !== 'running') {
    throw new RangeError(`${path} is ${member.state}: it does not run`);
  }
  return thread;
};

const sys = <T>(thread: Thread, work: Promise<T>, member: Member, more = ''): Promise<T> => {
  const what = `${member.place.path}: thread ${member.place.thread} is in a long step or in native code${more}`;
  return withDeadline(whileAlive(thread, work, member.place.path), SYS_DEADLINE_MS, what);
};

export const insideOf = (outer: Outer): Inside => {
  const { population } = outer;
  const { sightings } = population;
  const suspend = async (path: string, suspended: boolean): Promise<void> => {
    const member = localMemberOf(population, path);
    const thread = threadOf(population, member);
    const done = suspended ? 'suspended' : 'resumed';
    // The call cannot be taken back, so it is logged when it takes effect, even after the deadline.
    const work = thread.control
      .suspend(member.place.index, suspended)
      .then(() => outer.told(member, `${done} by an operator`));
    await sys(thread, work, member, ` (it is ${done} when its thread answers)`);
  };
  return {
    spansOf: async (prefix) => sightings.spansOf(prefix),
    traces: async (most) => sightings.traces(most),
    recording: async () => sightings.recording(),
    record: async (ratio, forMs) => sightings.record(ratio, forMs),
    openTap: async (wish) => sightings.openTap(wish),
    readTap: async (id) => sightings.readTap(id),
    closeTap: async (id) => sightings.closeTap(id),
    numbers: async () => readNumbers(population, outer.beats(), unixMs(), monotonicMs()),
    settings: async () => outer.settings,
    inspect: async (path) => {
      const member = memberOf(population, path);
      const thread = threadOf(population, member);
      return sys(thread, thread.control.inspect(member.place.index), member);
    },
    suspend: (path) => suspend(path, true),
    resume: (path) => suspend(path, false),
    restart: async (path) => {
      const member = localMemberOf(population, path);
      if (member.place.at !== undefined) {
        throw new RangeError(
          `${member.place.path} starts only with a connection: kill it to reconnect`,
        );
      }
      threadOf(population, member);
      outer.told(member, 'restarted by an operator');
      await outer.restart(member);
    },
    kill: async (path) => {
      const member = localMemberOf(population, path);
      const thread = threadOf(population, member);
      outer.told(member, 'killed by an operator');
      await outer.terminate(thread);
    },
  };
};

/** The names of all calls, for both ends of the socket. */
export const INSIDE_CALLS = [
  'spansOf',
  'traces',
  'recording',
  'record',
  'openTap',
  'readTap',
  'closeTap',
  'numbers',
  'settings',
  'inspect',
  'suspend',
  'resume',
  'restart',
  'kill',
] as const satisfies readonly (keyof Inside)[];
