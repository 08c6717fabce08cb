/**
 * A checked topology as the actors' own checks see it: with every default filled in and every name
 * resolved.
 */
import { join } from 'node:path';

/** One actor of the tree. */
export type ActorView = {
  /** Tree path, e.g. `v1.replica` or `detection.engines.ml`. */
  readonly path: string;
  /** Its name in the tree, the last word of the path. */
  readonly name: string;
  /** Which actor it is: the folder under `actors/`. */
  readonly actor: string;
  /** Names of the supervisors above it, outermost first, without the root: `['detection', 'engines']`. */
  readonly branch: readonly string[];
  /** Its configuration as the actor's schema returned it. */
  readonly config: unknown;
  /** Path of the actor whose thread it lives on (its own path if it has one of its own). */
  readonly thread: string;
  /** Which node runs it, where the tree is spread over several. */
  readonly at?: string;
};

export type GenesisSection = {
  /** Keys, genesis and its pinned hash are made under dataDir at the first start. */
  readonly create: boolean;
  /** Absolute path of the genesis file. */
  readonly file: string;
  /** Pinned SHA-256 of the file's configuration hash, hex; '' when it is to be read from beside the file. */
  readonly sha256: string;
};

export type TopologyView = {
  /** Absolute path of the topology file. */
  readonly file: string;
  /** Name of the node and the absolute path of its data folder. */
  readonly node: { readonly name: string; readonly dataDir: string };
  readonly genesis: GenesisSection;
  readonly database: { readonly url: string };
  /** Sections whose keys belong to an actor (`bus`, `api`), as the file gives them. */
  readonly sections: { readonly [name: string]: unknown };
  /** The actors that run on this node. */
  readonly actors: readonly ActorView[];
};

/** A problem that the check of an actor has found: the tree path of the setting, and a sentence. */
export type CheckMessage = { readonly path: string; readonly message: string };

/**
 * `actors/<actor>/check.ts` may export `check: TopologyCheck`. It is called once for a topology
 * that has the actor, after all settings have passed their schemas.
 */
export type TopologyCheck = (topology: TopologyView) => readonly CheckMessage[];

/** `check.ts` may also export `warn: TopologyWarn`, for settings that are allowed but probably unintended. */
export type TopologyWarn = (
  topology: TopologyView,
  threads: { readonly offHeapMb: number },
) => readonly CheckMessage[];

/**
 * `check.ts` may also export `note: TopologyNote`: something worth knowing about a topology without
 * errors.
 */
export type TopologyNote = (topology: TopologyView) => string | undefined;

/** Every actor of that kind, in the order of the file. */
export const actorsOf = (topology: TopologyView, actor: string): readonly ActorView[] =>
  topology.actors.filter((one) => one.actor === actor);

/** Those of them that run on this node, for checks of files. The files of another node are on another machine. */
export const localActorsOf = (topology: TopologyView, actor: string): readonly ActorView[] =>
  actorsOf(topology, actor).filter(({ at }) => at === undefined || at === topology.node.name);

/** Whether the tree is spread over several nodes. */
export const isSpread = ({ actors }: TopologyView): boolean =>
  actors.some(({ at }) => at !== undefined);

/** Says that a command lacks an actor. Of several nodes another one may run it, so the file is not blamed then. */
export const lacks = (topology: TopologyView, what: string): string =>
  isSpread(topology)
    ? `this command reaches only the node ${topology.node.name}, which has no ${what}`
    : `${topology.file} has no ${what}`;

/** The folder of the actor or group at this path of the tree. */
export const folderAt = (dataDir: string, path: string): string =>
  join(dataDir, ...path.split('.'));
