/** The executor's state once its store has been read, and the commands of that store. */
import type { Header } from '#proto/consensus/header.ts';
import type { HashHex } from '#proto/consensus/shape.ts';
import type { Change } from '#proto/merkle.ts';
import type { Tree } from '#proto/merkle-tree.ts';
import type { EvidenceState } from '#proto/state.ts';
import type { MessagesTo } from '#runtime/actor.ts';
import type { ExecutorConfig } from './config.ts';
import type { Ledger } from './ledger.ts';
import type { executor } from './protocol.ts';
import type { Version } from './version.ts';

export type Ask<K extends MessagesTo<typeof executor>['kind']> = Extract<
  MessagesTo<typeof executor>,
  { kind: K }
>;

/** A read that the store carries out. */
export type ReadJob = {
  readonly fromHeight: number;
  readonly maxBlocks: number;
  readonly maxBytes: number;
  readonly waitMs: number;
  /** The read is collecting blocks and is not answered before its timer fires, even if blocks are available. */
  readonly gathers?: boolean;
  readonly replyTo: Ask<'read'>['replyTo'];
};

/** A read of a value from disk. The rest of the answer is already known. */
export type ValueJob = {
  readonly ask: Ask<'state'>;
  readonly hash: Uint8Array;
  readonly answer: {
    readonly height: number;
    readonly proof: Uint8Array;
    readonly root: Uint8Array;
  };
};

/** The answer to a state query without its value. `hash` is null if there is no value to read. */
export type Lookup = Omit<ValueJob, 'hash'> & { readonly hash: Uint8Array | null };

/** A state version that is older than those in memory and is being rebuilt from undo rows. */
export type OlderVersion = {
  readonly height: number;
  readonly asks: Ask<'state'>[];
  /** The height to which `tree` has been rolled back so far. */
  at: number;
  tree: Tree;
  /** One for each of `asks`, once this version has been reached or has proved to be out of reach. */
  lookups: readonly Lookup[] | undefined;
};

/** The changed pages of the state tree, by position. null removes a page. */
export type PageChanges = readonly (readonly [place: number, bytes: Uint8Array | null])[];

/** One block with all that a restart needs of it. */
export type BlockRow = {
  readonly height: number;
  readonly hash: HashHex;
  readonly header: Uint8Array;
  /** Encoded CommittedBlock. */
  readonly committed: Uint8Array;
  readonly proof: Uint8Array;
  readonly changes: readonly Change[];
};

export type StateRow = { readonly key: string; readonly value: Uint8Array };

export type KeptEvidence = { readonly id: string } & Omit<EvidenceState, 'contentHash'>;

export type Commands = {
  load: Record<never, never>;
  /** Writes the genesis state of a new chain. */
  begin: {
    readonly header: Header;
    readonly changes: readonly Change[];
    readonly pages: PageChanges;
  };
  /** Appends blocks in one transaction and deletes undo rows below the horizon. Delivers `appended` when they are durable. */
  append: {
    readonly blocks: readonly BlockRow[];
    readonly pages: PageChanges;
    readonly horizonBlocks: number;
  };
  read: ReadJob;
  headers: Ask<'headers'>;
  convictions: Ask<'convictions'>;
  evidence: Ask<'evidence'>;
  value: ValueJob;
  /** Reads the undo rows of the heights from `from` down to `to + 1`, or of the highest ones if there are too many rows. */
  undo: { readonly from: number; readonly to: number };
  /** Anomalies and evidence that are due later than `fromMs`, up to `toMs`. */
  dues: { readonly fromMs: number; readonly toMs: number };
  known: Ask<'known'>;
};

/** The blocks that are being written to disk, and the commit requests that wait for them. */
export type Storing = {
  readonly line: readonly Version[];
  readonly proof: Uint8Array;
  readonly waiting: Ask<'commit'>[];
};

export type Chain = {
  readonly config: ExecutorConfig;
  readonly ledger: Ledger;
  /** The head and every executed block above it. */
  readonly executed: Map<HashHex, Version>;
  /** Transactions whose signatures have already been verified, in order of arrival. */
  readonly verified: Set<HashHex>;
  storing: Storing | undefined;
  /** Commits that arrived while others are being stored. */
  commits: Ask<'commit'>[];
  /** Long polls that wait for the next block. */
  readonly reads: Map<number, ReadJob>;
  nextRead: number;
  /** Height of the damaged block that was reported last; 0: none. */
  damaged: number;
  /** The key of the damaged value that was reported last; '': none. */
  damagedKey: string;
  /** Whether a bad page of the file has been reported. */
  hasBadPage: boolean;
  /** The queue of older versions to rebuild. The first one is in progress, and passes others on its way. */
  readonly older: OlderVersion[];
  /** Requests that wait until the expiries up to their block's time have been read from disk. */
  readonly early: (Ask<'build'> | Ask<'execute'> | Ask<'commit'>)[];
};
