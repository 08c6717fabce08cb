/** The messages and the state of feedback's core, and its commands to its io. */
import type { Crypto } from '#proto/crypto.ts';
import type { Genesis } from '#proto/genesis.ts';
import type { RoleBook } from '#proto/roles.ts';
import type { Answered, Effects, MessagesTo } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';
import type { Bookmark } from '#runtime/bus/read-marks.ts';
import type { Reading, ReadingSelf, RecordPosition } from '#runtime/bus/reading.ts';
import type { persistence } from '../persistence/protocol.ts';
import type { FeedbackConfig } from './config.ts';
import type { Change } from './learning/changes.ts';
import type { Changes, EarlyReport, HeightWords, Ledger, PolicyTrack } from './ledger.ts';
import type { Anomaly } from './lifecycle.ts';
import type { feedback, LifecycleState } from './protocol.ts';

export type Incoming = MessagesTo<typeof feedback>;

export type ListQuestion = Extract<Incoming, { kind: 'list' }>;

export type OneQuestion = Extract<Incoming, { kind: 'one' }>;

export type JudgeQuestion = Extract<Incoming, { kind: 'judge' }>;

export type ThresholdsQuestion = Extract<Incoming, { kind: 'thresholds' }>;

export type AcksQuestion = Extract<Incoming, { kind: 'acks' }>;

export type SummaryQuestion = Extract<Incoming, { kind: 'summary' }>;

/** The topics that feedback reads, by subscription key. */
export const HEARD = [
  'anomalies',
  'evidenceRequests',
  'commits',
  'policyUpdates',
  'policyAcks',
] as const;

export type HeardTopic = (typeof HEARD)[number];

/** The topics on which validators report what became of an anomaly. */
export const REPORTING = ['evidenceRequests', 'commits'] as const;

type ReportingTopic = (typeof REPORTING)[number];

/** The end offsets, by partition, below which are all reports that were on the bus at `asOfMs` (Unix ms). */
type Backlog = {
  readonly asOfMs: number;
  readonly ends: { [T in ReportingTopic]?: readonly number[] };
};

/** What the store knows about anomalies and policies, and memory does not. */
export type Missed = {
  readonly reports: readonly EarlyReport[];
  readonly acks: readonly Pick<PolicyTrack, 'id' | 'acked'>[];
  /** The anomalies that were taken for new although they had ended, with their final states. */
  readonly repeated: Opened['finished'];
  /** The ids of anomalies that had ended without a block, and are committed now. */
  readonly committedLate: readonly string[];
  /** The outcomes for the acceptance rate, if those in memory are no longer right. */
  readonly outcomes?: readonly boolean[];
};

export type Opened = {
  readonly node: string;
  readonly missed: Missed;
  readonly genesis: Genesis;
  readonly bookmarks: { readonly [T in HeardTopic]: Bookmark };
  readonly open: readonly Anomaly[];
  readonly heights: readonly HeightWords[];
  readonly policies: readonly PolicyTrack[];
  readonly outcomes: readonly boolean[];
  /** Ids and their final states, oldest first, at most FINISHED_MAX. */
  readonly finished: readonly (readonly [id: string, state: LifecycleState])[];
};

export type Self =
  | Incoming
  | ({ readonly kind: 'opened' } & Opened)
  | ReadingSelf<HeardTopic>
  | { readonly kind: 'saved'; readonly records: readonly Finished[]; readonly missed: Missed }
  | { readonly kind: 'sweep' }
  | { readonly kind: 'ends'; readonly result: Answered<typeof bus, 'ends'> }
  | {
      readonly kind: 'backlog';
      readonly topic: ReportingTopic;
      readonly asOfMs: number;
      readonly result: Answered<typeof bus, 'ends'>;
    }
  | { readonly kind: 'projector'; readonly result: Answered<typeof persistence, 'status'> }
  | {
      readonly kind: 'listed';
      readonly replyTo: ListQuestion['replyTo'];
      readonly anomalies: Uint8Array;
      readonly total: number;
    }
  | {
      readonly kind: 'found';
      readonly replyTo: OneQuestion['replyTo'];
      readonly anomaly: Uint8Array | undefined;
    }
  | {
      readonly kind: 'judged';
      readonly replyTo: JudgeQuestion['replyTo'];
      readonly found: boolean;
    }
  | {
      readonly kind: 'learned';
      readonly replyTo: ThresholdsQuestion['replyTo'];
      readonly inForce: Uint8Array;
      readonly made: readonly Change[];
    }
  | {
      readonly kind: 'acked';
      readonly replyTo: AcksQuestion['replyTo'];
      readonly acks: Uint8Array;
    }
  | {
      readonly kind: 'counted';
      readonly replyTo: SummaryQuestion['replyTo'];
      readonly counts: { readonly [state: string]: number };
    };

export type Finished = RecordPosition<HeardTopic>;

export type Commands = {
  open: null;
  rewind: string;
  save: { readonly changes: Changes; readonly records: readonly Finished[] };
  list: ListQuestion;
  one: OneQuestion;
  judge: { readonly question: JudgeQuestion; readonly atMs: number };
  learn: { readonly question: ThresholdsQuestion; readonly atMs: number };
  acks: AcksQuestion;
  count: SummaryQuestion;
};

export type State = {
  readonly config: FeedbackConfig;
  readonly crypto: Crypto;
  readonly ledger: Ledger;
  readonly reading: Reading<HeardTopic>;
  /** When the signer accepted each detection, by content hash (hex). The newest 10,000 are kept. */
  readonly detected: Map<string, number>;
  /** When the first commit report for each height reached the bus, Unix ms. The newest 4,096 are kept. */
  readonly committedAtMs: Map<number, number>;
  roles: RoleBook | undefined;
  /** The time of the genesis in Unix seconds, rounded down like the times in the validators' messages. */
  genesisS: number;
  /** What has to be read before deadlines apply; undefined while no anomaly is overdue. */
  backlog: Backlog | undefined;
  /** The name of this node, or undefined until the store is open. */
  node: string | undefined;
  /** A finite source of this node has ended; the run is complete when all that it caused is settled. */
  drained: boolean;
  complete: boolean;
  busCaughtUp: boolean;
  /** Unix ms at which everything but SQL was settled; 0 before. */
  settledAtMs: number;
  asksProjector: boolean;
  /** When the wait for the end of the run began (Unix ms, 0 = not yet), and how long after that the next log line is due. */
  readonly waiting: { sinceMs: number; nextMs: number };
};

export type Fx = Effects<Self, Commands>;
