/** The messages, state and I/O commands of the notify actor. */
import type { Crypto } from '#proto/crypto.ts';
import type { Genesis } from '#proto/genesis.ts';
import type { RoleBook } from '#proto/roles.ts';
import type { Answered, Effects } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';
import type { Bookmark } from '#runtime/bus/read-marks.ts';
import type { Reading, ReadingSelf, RecordPosition } from '#runtime/bus/reading.ts';
import type { NotifyConfig } from './config.ts';
import type { Channel, Facts, Notice, NoticeKind } from './notice.ts';

/** The subscribed topics, by subscription key. */
export const HEARD = [
  'anomalies',
  'evidenceRequests',
  'commits',
  'policyUpdates',
  'policyAcks',
] as const;
export type HeardTopic = (typeof HEARD)[number];

/** A detection that the committee is processing. The validators' messages about it may arrive before it does. */
export type Detection = {
  /** When the detection arrived, in Unix ms; 0 if only the validators' messages have. */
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
  /** Whether enough validators have committed or rejected the detection. */
  isSettled: boolean;
};

export type Agent = {
  readonly name: string;
  /** When its last acknowledgement was read, in Unix ms. */
  readonly heardMs: number;
  /** The time of its newest acknowledgement on the bus. Absent if an earlier release stored the agent. */
  readonly busMs?: number;
  readonly isSilent: boolean;
};

/** A policy that every agent must acknowledge. Acknowledgements may arrive before it does. */
export type Awaited = {
  /** When the policy arrived, in Unix ms; 0 if only acknowledgements have. */
  heardMs: number;
  /** The time of the policy on the bus. */
  busMs: number;
  /** The agents that have answered, as far as their times do not show it. */
  answeredBy: string[];
  /** A policy is remembered after its check, because validators may publish it again and agents answer only once. */
  isChecked: boolean;
};

/** A subject of notifications. It is reported once, and again whenever `sign` changes. */
export type Matter = {
  readonly kind: NoticeKind;
  severity: number;
  text: string;
  facts: Facts;
  sign: string;
  isOver: boolean;
  /** The affected policies, newest last; at most `POLICIES_MAX` (matters.ts). */
  policies: string[];
  count: number;
  /** When the next report is due, in Unix ms; 0 if there is nothing new. */
  dueMs: number;
  changedMs: number;
  toldMs: number;
  toldSign: string;
  toldSeverity: number;
  /** `count` at the last report. Absent before the first one, and if an earlier release stored the matter. */
  toldCount?: number;
  /** Whether the last report was only counted in a summary. Absent if an earlier release made it. */
  wasLeftOut?: boolean;
  /** The id by which a restarted detector cites the incident. An attack can last longer than that detection is kept. */
  alias?: string;
};

export type Minute = {
  beganMs: number;
  told: number;
  /** How many of each kind were left out. The ends of matters are counted under `over`. */
  leftOut: { [kind: string]: number };
  worst: { readonly severity: number; readonly text: string };
};

export type Queued = {
  readonly channel: Channel;
  readonly notice: Notice;
  refusals: number;
  /** The recipients that still lack a message which the others have, and when the next attempt is due, in Unix ms. */
  readonly deferral?: {
    readonly to: readonly string[];
    readonly attempts: number;
    readonly dueMs: number;
  };
};

export type Times = Pick<State, 'committedMs' | 'validatorMs' | 'latestMs'>;

/** The first start of a topic, unless its earlier records were skipped by their offsets. */
export type FirstStart = {
  /** When the node started, by the machine's clock, in Unix ms. */
  readonly firstMs: number;
  /** End offsets that were learned later. Only records below them are judged by their time, so a wrong clock hides no others. */
  readonly ends?: readonly number[];
};

/** The persistent state, by shelf and key. Every shelf is bounded. */
export type Shelves = {
  detections: Detection;
  agents: Agent;
  awaited: Awaited;
  matters: Matter;
  minute: Minute;
  queue: Queued;
  /** For each channel, the number of dropped messages that have not been reported yet. */
  dropped: number;
  /** `Times` under the key `last`, and a `FirstStart` under that of its topic. */
  times: Times | FirstStart;
};
export type Shelf = keyof Shelves;
export type Kept = { readonly [S in Shelf]: Map<string, Shelves[S]> };

/** Empty shelves. */
export const newKept = (): Kept => ({
  ...{ detections: new Map(), agents: new Map(), awaited: new Map(), matters: new Map() },
  ...{ minute: new Map(), queue: new Map(), dropped: new Map(), times: new Map() },
});

export type Finished = RecordPosition<HeardTopic>;

/** An undefined value deletes the key from its shelf. */
export type Change = { readonly shelf: Shelf; readonly key: string; readonly value: unknown };

export type Opened = {
  readonly genesis: Genesis;
  /** A topic that was never read has none. */
  readonly bookmarks: { readonly [T in HeardTopic]?: Bookmark };
  readonly kept: Kept;
  /** How long the node has run. */
  readonly uptimeMs: number;
};

/**
 * `partial`: some recipients have the message, so only the deferred ones may be tried again. `refused`: the receiver has rejected the
 * message. `failed`: a retry may succeed.
 */
export type Outcome = 'delivered' | 'partial' | 'refused' | 'failed';

type Ends = { readonly topic: HeardTopic; readonly result: Answered<typeof bus, 'ends'> };

export type Self =
  | ({ readonly kind: 'opened' } & Opened)
  | ({ readonly kind: 'ends' } & Ends)
  | ({ readonly kind: 'last-ends' } & Ends)
  | { readonly kind: 'begin'; readonly topic: HeardTopic }
  | ReadingSelf<HeardTopic>
  | { readonly kind: 'saved'; readonly records: readonly Finished[]; readonly seq: number }
  | { readonly kind: 'sweep' | 'stop-reading' | 'stop' }
  | {
      readonly kind: 'sent';
      readonly channel: Channel;
      readonly key: string;
      readonly outcome: Outcome;
      readonly detail: string;
      readonly retryAfterMs?: number;
      readonly deferred?: readonly string[];
    }
  | { readonly kind: 'retry'; readonly channel: Channel };

export type Commands = {
  open: null;
  rewind: string;
  save: {
    readonly changes: readonly Change[];
    readonly records: readonly Finished[];
    /** Messages up to this number are in the changes. */
    readonly seq: number;
  };
  send: {
    readonly channel: Channel;
    readonly key: string;
    readonly notice: Notice;
    readonly only?: readonly string[];
  };
};

/** The delivery state of a channel. */
export type Line = {
  /** Key of the message under way, or ''. */
  sending: string;
  isPausing: boolean;
  failures: number;
  fault: string;
};

export type Stopping = {
  /** The end offsets of each topic when the stop began. */
  readonly ends: { [T in HeardTopic]?: readonly number[] };
  /** From then on, further records are left on the bus. */
  hasRead: boolean;
};

export type State = {
  readonly config: NotifyConfig;
  readonly crypto: Crypto;
  readonly reading: Reading<HeardTopic>;
  readonly lines: { readonly [C in Channel]: Line };
  kept: Kept;
  /** The kept detections of which only the validators' messages have arrived, oldest first. */
  readonly unheard: Set<string>;
  roles: RoleBook | undefined;
  changes: Map<string, Change>;
  /** The sequence numbers of the newest queued message and of the newest one on disk. */
  seq: number;
  durableSeq: number;
  /** When each topic had been read to its end last, Unix ms. */
  readonly caughtUpMs: { [T in HeardTopic]: number };
  /** For each topic with a backlog, the time on the bus of the last record that was read, and when that was read, in Unix ms. */
  readonly behind: Map<HeardTopic, { readonly busMs: number; readonly readMs: number }>;
  /** When the actor started, when a detection was last committed, and when a validator last sent a message, in Unix ms. */
  openedMs: number;
  committedMs: number;
  validatorMs: number;
  /** The time of the last step. All times here are monotonic, and run `aheadMs` ahead of a machine clock that was set back. */
  latestMs: number;
  aheadMs: number;
  /** When the node started, by the machine's clock, in Unix ms. */
  nodeStartMs: number;
  stopping: Stopping | undefined;
};

export type Fx = Effects<Self, Commands>;

const noted = (state: State, change: Change): void => {
  state.changes.set(`${change.shelf}/${change.key}`, change);
};

export const drop = (state: State, shelf: Shelf, key: string): void => {
  if (state.kept[shelf].delete(key)) noted(state, { shelf, key, value: undefined });
};

/** Stores or updates a value, and marks it to be saved. */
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

/** Drops the oldest entry if the shelf has more than `max`. */
export const bound = (state: State, shelf: Shelf, max: number): void => {
  const { size } = state.kept[shelf];
  if (size > max) drop(state, shelf, state.kept[shelf].keys().next().value!);
};
