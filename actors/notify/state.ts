/** What the core of notify is told, what it remembers, and what it asks of its io. */
import type { Crypto } from '#proto/crypto.ts';
import type { Genesis } from '#proto/genesis.ts';
import type { RoleBook } from '#proto/roles.ts';
import type { Answered, Effects } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';
import type { Reading, ReadingSelf, RecordPosition } from '#runtime/bus/reading.ts';
import type { NotifyConfig } from './config.ts';
import type { Channel, Facts, Notice, NoticeKind } from './notice.ts';

/** Which topics are heard, by the key of the subscription. */
export const HEARD = [
  'anomalies',
  'evidenceRequests',
  'commits',
  'policyUpdates',
  'policyAcks',
] as const;
export type HeardTopic = (typeof HEARD)[number];

/** A detection on its way through the committee. Words on it may come before it does. */
export type Detection = {
  /** Unix ms; 0: only words on it have come. */
  heardMs: number;
  /** The id of the first detection of the same incident. */
  incident: string;
  type: string;
  severity: number;
  facts: Facts;
  /** `height:validator`. */
  committedBy: string[];
  admitted: boolean;
  rejectedBy: string[];
  /** Nothing is waited for any more. */
  isSettled: boolean;
};

export type Agent = { readonly name: string; heardMs: number; isSilent: boolean };

/** Something that people are told of: once, and again when `sign` has become another. */
export type Matter = {
  readonly kind: NoticeKind;
  severity: number;
  text: string;
  facts: Facts;
  sign: string;
  isOver: boolean;
  /** Policies that it is about, the newest last; at most as many as `matters.ts` says. */
  policies: string[];
  count: number;
  /** When it is to be told next, Unix ms; 0: there is nothing new to tell. */
  dueMs: number;
  changedMs: number;
  toldMs: number;
  toldSign: string;
  toldSeverity: number;
};

export type Minute = {
  beganMs: number;
  told: number;
  /** How many of each kind were left out. */
  leftOut: { [kind: string]: number };
  worst: { readonly severity: number; readonly text: string };
};

export type Queued = { readonly channel: Channel; readonly notice: Notice; refusals: number };

export type Times = Pick<State, 'committedMs' | 'validatorMs' | 'latestMs'>;

/** What outlives the process, by shelf and key. All of it is bounded. */
export type Shelves = {
  detections: Detection;
  agents: Agent;
  matters: Matter;
  minute: Minute;
  queue: Queued;
  /** By channel, what its queue had no room for since it was told last. */
  dropped: number;
  times: Times;
};
export type Shelf = keyof Shelves;
export type Kept = { readonly [S in Shelf]: Map<string, Shelves[S]> };

/** Empty shelves. */
export const newKept = (): Kept => ({
  ...{ detections: new Map(), agents: new Map(), matters: new Map() },
  ...{ minute: new Map(), queue: new Map(), dropped: new Map(), times: new Map() },
});

export type Finished = RecordPosition<HeardTopic>;

/** A value that is undefined is taken off its shelf. */
export type Change = { readonly shelf: Shelf; readonly key: string; readonly value: unknown };

export type Opened = {
  readonly genesis: Genesis;
  /** Where each topic is read on, by partition; empty for one that was never read. */
  readonly positions: { readonly [T in HeardTopic]: readonly number[] };
  readonly kept: Kept;
};

/**
 * `partial`: some receivers have it, and a repeat would reach those again; `refused`: the receiver has read it and does not
 * want it; `failed`: it may work later.
 */
export type Outcome = 'delivered' | 'partial' | 'refused' | 'failed';

export type Self =
  | ({ readonly kind: 'opened' } & Opened)
  | {
      readonly kind: 'ends';
      readonly topic: HeardTopic;
      readonly result: Answered<typeof bus, 'ends'>;
    }
  | { readonly kind: 'begin'; readonly topic: HeardTopic }
  | ReadingSelf<HeardTopic>
  | { readonly kind: 'saved'; readonly records: readonly Finished[]; readonly seq: number }
  | { readonly kind: 'sweep' }
  | {
      readonly kind: 'sent';
      readonly channel: Channel;
      readonly key: string;
      readonly outcome: Outcome;
      readonly detail: string;
    }
  | { readonly kind: 'retry'; readonly channel: Channel };

export type Commands = {
  open: null;
  save: {
    readonly changes: readonly Change[];
    readonly records: readonly Finished[];
    /** Messages up to this number are in the changes. */
    readonly seq: number;
  };
  send: { readonly channel: Channel; readonly key: string; readonly notice: Notice };
};

/** How a channel fares. */
export type Line = {
  /** Key of the message under way, or ''. */
  sending: string;
  isPausing: boolean;
  failures: number;
  fault: string;
};

export type State = {
  readonly config: NotifyConfig;
  readonly crypto: Crypto;
  readonly reading: Reading<HeardTopic>;
  readonly lines: { readonly [C in Channel]: Line };
  kept: Kept;
  roles: RoleBook | undefined;
  changes: Map<string, Change>;
  /** Of the newest message in a queue, and of the newest that is on the disk. */
  seq: number;
  durableSeq: number;
  /** Policies that agents have to answer, by id, and who has. In memory only: after a restart the next policy counts. */
  readonly awaited: Map<string, { heardMs: number; readonly answeredBy: Set<string> }>;
  /** When each topic had been read to its end last, Unix ms. */
  readonly caughtUpMs: { [T in HeardTopic]: number };
  /** When this life began, when a detection was committed last, and when any validator said anything, Unix ms. */
  openedMs: number;
  committedMs: number;
  validatorMs: number;
  /** The time of the last step. All times here go on where the machine's clock is set back, and are then `aheadMs` ahead of it. */
  latestMs: number;
  aheadMs: number;
};

export type Fx = Effects<Self, Commands>;

const noted = (state: State, change: Change): void => {
  state.changes.set(`${change.shelf}/${change.key}`, change);
};

export const drop = (state: State, shelf: Shelf, key: string): void => {
  if (state.kept[shelf].delete(key)) noted(state, { shelf, key, value: undefined });
};

/** Puts it on its shelf, or says that it has changed there. */
export const keep = <S extends Shelf>(
  state: State,
  shelf: S,
  key: string,
  value: Shelves[S],
): void => {
  const entries: Map<string, Shelves[S]> = state.kept[shelf];
  entries.set(key, value);
  noted(state, { shelf, key, value });
};

/** Drops the oldest of a shelf at its bound. */
export const bound = (state: State, shelf: Shelf, max: number): void => {
  const { size } = state.kept[shelf];
  if (size > max) drop(state, shelf, state.kept[shelf].keys().next().value!);
};
