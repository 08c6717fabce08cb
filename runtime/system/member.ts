/** One actor of the system, and the description of it that its thread receives. */
import { rmdirSync } from 'node:fs';
import type { Declaration } from '#native/lanes/fields.ts';
import { type ActorSpec, ATTEMPTS_DEFAULT, STASH_DEFAULT } from '../spec.ts';
import { folderAt } from '../topology/view.ts';
import { type ActorPlace, isAtOrBelow, parentOf } from './directory.ts';
import type { Resident } from './thread.ts';

export type Member = {
  readonly place: ActorPlace;
  readonly spec: ActorSpec;
  readonly metrics: SharedArrayBuffer;
  /** For an actor that was started at run time: the Unix time in milliseconds at which its metrics began. */
  readonly sinceMs?: number;
  state: 'starting' | 'running' | 'stopping' | 'stopped' | 'failed';
  restarts: number;
  /** How often the main thread has started it. */
  starts: number;
  /** The layouts of its messages (sendings.ts), once its first thread has reported them. */
  layouts?: string;
  /** The name of its module's own address, which is reported with the layouts. */
  address?: string;
  /** The names of the settings that its `sends` reads, which are reported with the layouts. */
  sendsBy?: readonly string[];
};

/** Events and answers use different ports, so the report of an actor's end can arrive after it has been closed and started again. */
export const isOutdated = (member: Member, start: number | undefined): boolean =>
  start !== undefined && start !== member.starts;

/** Undefined until the actor's module has been loaded, because its place may still have the protocol of an earlier actor. */
export const loadedDeclaration = (
  { place, address }: Member,
  protocols: ReadonlyMap<number, Declaration>,
): Declaration | undefined => (address === undefined ? undefined : protocols.get(place.index));

/** The path of the child with which these actors were started at run time. */
export const lineOf = ([first]: readonly Member[]): string => first?.place.origin ?? '';

/** The time limit for closing the io of a `brutal_kill` actor, which has no limit of its own. */
export const CLOSE_MS = 1000;

/** Removes the folders of the child at `path` that are empty. Every actor with an io gets one, and names may never repeat. */
export const dropFolders = (dataDir: string, path: string, members: readonly Member[]): void => {
  for (const { place } of members) {
    for (let at = place.path; isAtOrBelow(path, at); at = parentOf(at)) {
      try {
        rmdirSync(folderAt(dataDir, at));
      } catch {
        // There is no such folder, or it holds data for the next actor of this name.
      }
    }
  }
};

/** The actors that a new thread loads first. A child that is being added loads its modules itself, so that only it fails on them. */
export const settledOf = (members: readonly Member[]): readonly Member[] =>
  members.filter(({ place, layouts }) => place.origin === undefined || layouts !== undefined);

export const residentOf = (
  { place, spec, metrics, layouts }: Member,
  dataDir: string,
): Resident => ({
  index: place.index,
  module: spec.module,
  config: spec.config,
  rawConfig: spec.rawConfig === true,
  metrics,
  dataDir: folderAt(dataDir, place.path),
  closeMs: spec.shutdownMs === 'brutal_kill' ? CLOSE_MS : spec.shutdownMs,
  stashMax: spec.mailbox.stash ?? STASH_DEFAULT,
  attempts: spec.mailbox.attempts ?? ATTEMPTS_DEFAULT,
  passivateMs: spec.passivateMs,
  keeps: spec.keeps,
  layouts,
});
