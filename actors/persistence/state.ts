/** The types of the projector's state, messages and commands. */
import type { Answered, at, Effects, MessagesTo } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';
import type { BusPosition, BusRecord } from '#runtime/bus/record.ts';
import type { Subscription } from '#runtime/bus/subscription.ts';
import type { executor } from '../executor/protocol.ts';
import type { PersistenceConfig } from './config.ts';
import type { persistence } from './protocol.ts';

/** What SQL holds, and whether this projector may write. */
export type Standing = {
  readonly holds: boolean;
  readonly height: number;
  /** Whether SQL holds any acknowledgement. */
  readonly hasAcks: boolean;
  /** How far SQL has their topic, by partition. */
  readonly ackOffsets?: readonly number[];
};

export type Self =
  | MessagesTo<typeof persistence>
  | ({
      readonly kind: 'opened';
      readonly validators: readonly string[];
    } & Standing)
  | ({ readonly kind: 'lease' } & Standing)
  /** The lease was renewed, or the outcome is unknown until the next attempt. `hasFailed`: the database is at fault. */
  | { readonly kind: 'leaseKept'; readonly hasFailed?: true }
  | { readonly kind: 'fenced' }
  | { readonly kind: 'leaseDue' }
  /** `all`: SQL has all of these blocks; `height` is 0 where it has none. */
  | { readonly kind: 'compared'; readonly height: number; readonly all: boolean }
  | { readonly kind: 'unavailable'; readonly reason: string }
  | { readonly kind: 'retry' }
  | { readonly kind: 'read'; readonly result: Answered<typeof executor, 'read'> }
  | { readonly kind: 'projected'; readonly height: number; readonly seconds: number }
  /** Nothing was written: SQL has lost blocks, and ends at `height`. */
  | { readonly kind: 'setBack'; readonly height: number }
  /** SQL has lost transactions of this projector; which ones is not known. */
  | { readonly kind: 'rewound' }
  | { readonly kind: 'diverged'; readonly height: number; readonly reason: string }
  | {
      readonly kind: 'validator';
      readonly id: string;
      readonly result: Answered<typeof executor, 'state'>;
    }
  | { readonly kind: 'validatorsFailed' }
  | { readonly kind: 'drainTo'; readonly result: Answered<typeof executor, 'head'> }
  | { readonly kind: 'acks'; readonly result: Answered<typeof bus, 'fetch'> }
  | { readonly kind: 'pollAcks' }
  | { readonly kind: 'ackEnds'; readonly result: Answered<typeof bus, 'ends'> }
  | { readonly kind: 'askAckEnds' }
  | {
      readonly kind: 'acksSaved';
      readonly places: readonly BusPosition[];
      readonly refused: number;
    }
  | { readonly kind: 'acksFailed' }
  | { readonly kind: 'acksAgain' };

export type Commands = {
  open: null;
  /** CBOR list of CommittedBlock. */
  project: Uint8Array;
  /** The same list, to be compared by a projector without the lease. */
  compare: Uint8Array;
  /** Renews the lease or takes it. */
  lease: null;
  validator: { readonly id: string; readonly value: Uint8Array; readonly height: number };
  acks: readonly BusRecord[];
};

export type State = {
  readonly config: PersistenceConfig;
  readonly source: ReturnType<typeof at<(typeof executor)['declaration']>>;
  readonly acks: Subscription;
  /** Ids of the validators whose rows follow the state. */
  validators: readonly string[];
  /** Their last update has failed. It is repeated when the lease is renewed, because no further block may come. */
  lacksValidators: boolean;
  /** Acknowledgements that SQL has not taken yet. */
  unsavedAcks: readonly BusRecord[];
  /** How often in a row they could not be written. */
  ackFailures: number;
  /** SQL lacks acknowledgements below the committed offsets, so the next fetch begins at the start of the topic. */
  lacksAcks: boolean;
  /** How far SQL had the topic when the lease was taken, until the next fetch has been set to begin there. */
  ackOffsets: readonly number[] | undefined;
  /** Newest projected block; -1 before the database has opened. */
  height: number;
  head: number;
  /** Whether the chain has confirmed the newest block that SQL had at the start. */
  checked: boolean;
  /** The newest block that a comparison has found in SQL. */
  matched: number;
  /** SQL may have lost its newest block: the next read begins with that one again. */
  isDoubted: boolean;
  connected: boolean;
  /** Whether this projector holds the lease and therefore writes. */
  holds: boolean;
  /** Whether the last attempt to take or renew the lease failed. While no block is due, nothing else shows an outage. */
  hasLeaseFailed: boolean;
  /** What `status` shows of the projector. */
  role: string;
  failures: number;
  /** At a coordinated shutdown: the block after which the projector may end; -1 otherwise. */
  drainTo: number;
  /** The operation or the batch of blocks to retry after a pause. */
  pending: 'open' | 'read' | Uint8Array;
};

export type Fx = Effects<Self, Commands>;
