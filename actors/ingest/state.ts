/** The state of ingest, its messages and its commands. */

import type { executor } from '#actors/executor/protocol.ts';
import { fromHex } from '#proto/bytes.ts';
import type { ChainContext } from '#proto/chain-context.ts';
import type { Committee } from '#proto/consensus/committee.ts';
import { committeeOf } from '#proto/consensus/committee.ts';
import type { Transaction } from '#proto/consensus/transaction.ts';
import type { Crypto, SignatureClaim } from '#proto/crypto.ts';
import { type RoleBook, roleBook } from '#proto/roles.ts';
import type { EvidenceRequestEvent } from '#proto/wire/evidence-request.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { VerifiedMessage, Verify } from '#proto/wire/verification.ts';
import type { Answered, Effects, MessagesTo } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';
import {
  type Outgoing,
  type Publisher,
  type PublisherMessage,
  publisher,
} from '#runtime/bus/publisher.ts';
import { type Subscription, subscription } from '#runtime/bus/subscription.ts';
import type { IngestConfig } from './config.ts';
import type { ForwardQueue } from './forward-queue.ts';
import type { Item } from './intake.ts';
import { type Lateness, onTime } from './lateness.ts';
import { type Mempool, mempool, type TopicPosition } from './mempool.ts';
import { type Nonces, nonces, type SeenNonce } from './nonces.ts';
import { type Pace, pace } from './pace.ts';
import type { ingest } from './protocol.ts';

/** A validation result that has not been signed yet. */
export type Report = Pick<
  EvidenceRequestEvent,
  | 'requestId'
  | 'anomalyId'
  | 'evidenceId'
  | 'evidenceAccepted'
  | 'rejectionReason'
  | 'timestamp'
  | 'blockHeight'
>;

export type SignedReport = { readonly key: string; readonly value: Uint8Array };

export type Self =
  | MessagesTo<typeof ingest>
  | { readonly kind: 'opened'; readonly publicKey: Uint8Array }
  | { readonly kind: 'informed'; readonly result: Answered<typeof executor, 'context'> }
  | { readonly kind: 'inform' }
  | {
      readonly kind: 'fetched';
      readonly topic: string;
      readonly result: Answered<typeof bus, 'fetch'>;
    }
  | { readonly kind: 'poll'; readonly topic: string }
  | {
      readonly kind: 'verifiedBatch';
      readonly batch: number;
      readonly results: readonly boolean[];
      /**
       * For each item, what another process has seen of its nonce. Left out if no nonces are
       * shared.
       */
      readonly sightings?: readonly (SeenNonce | null)[];
    }
  | {
      readonly kind: 'knownBatch';
      readonly batch: number;
      readonly result: Answered<typeof executor, 'known'>;
    }
  | { readonly kind: 'askKnown'; readonly batch: number }
  | PublisherMessage
  | { readonly kind: 'signed'; readonly reports: readonly SignedReport[] }
  | { readonly kind: 'retry' }
  | { readonly kind: 'tick' }
  | {
      readonly kind: 'nonceRead';
      readonly txId: string;
      readonly result: Answered<typeof executor, 'state'>;
    }
  | {
      readonly kind: 'rechecked';
      readonly txIds: readonly string[];
      readonly result: Answered<typeof executor, 'known'>;
    };

/** The claim to a nonce, for the processes that share nonces. */
export type NonceClaim = {
  /** The `nonceKey` of the nonce. */
  readonly key: string;
  /** SHA-256 of the content, in hex. */
  readonly contentHash: string;
  readonly place: TopicPosition;
  readonly ttlMs: number;
};

export type Commands = {
  open: Record<never, never>;
  /** Verifies signatures, and delivers `verifiedBatch`. */
  verify: {
    readonly batch: number;
    readonly claims: readonly SignatureClaim[];
    /**
     * One for each item of the batch, if nonces are shared. `signatures` says how many of `claims`
     * belong to the item.
     */
    readonly nonces?: readonly {
      readonly signatures: number;
      readonly claim: NonceClaim | null;
    }[];
  };
  /** Signs with the validator's key, and delivers `signed`. */
  sign: { readonly reports: readonly Report[] };
};

export type Fx = Effects<Self, Commands>;

/** A verified message that is not in the mempool yet. */
export type Waiting = { readonly item: Item; readonly message: VerifiedMessage };

/**
 * A message that is held back. It lacks room, if the mempool is full or the rate limit is reached,
 * or only the quota of its producer.
 */
export type Held = Waiting & {
  /** The id of its transaction, in hex. */
  readonly txId: string;
  lacks: 'room' | 'quota';
  /** When it was last found to lack that. */
  triedMs: number;
};

/**
 * `settles` is the record that is finished when the bus has taken this dead letter. It is null for
 * a report.
 */
export type Post = Outgoing & { readonly settles: TopicPosition | null };

export type Lane = {
  readonly topic: string;
  readonly sub: Subscription;
  /** Whether a batch of this topic has been fetched and not been admitted yet. */
  busy: boolean;
  held: Held[];
};

export type Batch = {
  readonly id: number;
  /** The topic that the batch was read from. It is null if a peer forwarded the batch. */
  readonly lane: Lane | null;
  readonly items: readonly Item[];
  results: readonly boolean[];
  sightings: readonly (SeenNonce | null)[];
};

/** The rules of the genesis, prepared for use. */
export type Chain = {
  readonly context: ChainContext;
  readonly roles: RoleBook;
  readonly committee: Committee;
  /** How many messages a minute each producer may send, by its public key in hex. */
  readonly quotas: ReadonlyMap<string, number>;
};

export type State = {
  readonly config: IngestConfig;
  readonly crypto: Crypto;
  readonly verify: Verify;
  publicKey: Uint8Array | undefined;
  chain: Chain | undefined;
  height: number;
  readonly lateness: Lateness;
  readonly lanes: ReadonlyMap<string, Lane>;
  readonly pool: Mempool;
  readonly nonces: Nonces;
  readonly pace: Pace;
  readonly letters: Publisher<Post>;
  readonly reports: Publisher<Post>;
  /** Reports that will be signed at the end of the step, or when the key is loaded. */
  unsigned: Report[];
  /** Whether the timer for the next `retry` is running. */
  isRetrySet: boolean;
  readonly batches: Map<number, Batch>;
  nextBatch: number;
  /** Forwarded transactions that have not been decoded yet. */
  readonly forwards: ForwardQueue;
  /**
   * Transactions that were admitted in this step. At its end they are reported to the executor, and
   * our own ones are queued for forwarding.
   */
  fresh: { readonly tx: Transaction; readonly txId: Uint8Array; readonly own: boolean }[];
  /**
   * Our own transactions that have not been forwarded to the peers yet, in the order of admission.
   */
  unforwarded: { readonly txId: string; readonly admittedMs: number }[];
  /** When the chain refused each transaction of the last seconds, by its id in hex. */
  readonly refusedMs: Map<string, number>;
  /** When a record of an unknown producer was last logged. */
  strangerLoggedMs: number | undefined;
  /** When a record from a producer with a wrong clock was last logged. */
  clockLoggedMs: number | undefined;
  /** The last `pending` message that was sent to the replica. */
  told: { count: number; latestMs: number };
};

/** Messages that were held back get room in this order, so no flood keeps an operator waiting. */
const READ_TOPICS = [TOPICS.policy, TOPICS.anomalies, TOPICS.evidence];

const laneOf = (topic: string, config: IngestConfig): Lane => ({
  topic,
  sub: subscription({
    topic,
    group: `validator-${config.name}`,
    maxRecords: config.batchRecords,
  }),
  busy: false,
  held: [],
});

export const initialState = (config: IngestConfig, crypto: Crypto, verify: Verify): State => ({
  config,
  crypto,
  verify,
  publicKey: undefined,
  chain: undefined,
  height: 0,
  lateness: onTime(),
  lanes: new Map(READ_TOPICS.map((topic) => [topic, laneOf(topic, config)])),
  pool: mempool({
    transactionsMax: config.poolTransactionsMax,
    bytesMax: config.poolBytesMax,
    severityStepMs: config.severityStepMs,
  }),
  nonces: nonces(config.noncesMax),
  pace: pace(config.admissionsPerSecondMax),
  letters: publisher({ topic: TOPICS.dlq }),
  reports: publisher({ topic: TOPICS.evidenceRequests }),
  unsigned: [],
  isRetrySet: false,
  batches: new Map(),
  nextBatch: 1,
  forwards: new Map(),
  fresh: [],
  unforwarded: [],
  refusedMs: new Map(),
  strangerLoggedMs: undefined,
  clockLoggedMs: undefined,
  // Even an empty mempool is reported, because the replica may still have the count from before a restart of this actor.
  told: { count: -1, latestMs: 0 },
});

export const chainOf = (context: ChainContext, crypto: Crypto): Chain => ({
  context,
  roles: roleBook(context),
  committee: committeeOf(
    context.chainId,
    0,
    context.validators.map((one) => ({ ...one, publicKey: fromHex(one.publicKey) })),
    crypto,
  ),
  quotas: new Map(context.producers.map((one) => [one.publicKey, one.quotaPerMinute])),
});
