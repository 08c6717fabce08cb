/** What the signer holds in memory of the detections in its outbox. */
import { TIMESTAMP_TOLERANCE_S, TOPICS } from '#proto/wire/topics.ts';
import { type Outgoing, type Publisher, publisher } from '#runtime/bus/publisher.ts';
import type { SignerConfig } from './config.ts';
import type { Release } from './envelope.ts';
import { type Limiter, limiter } from './limiter.ts';
import type { Fate, Part } from './messages.ts';
import { type Rounds, rounds } from './rounds.ts';
import type { Waiting } from './store.ts';

export type Entry = {
  readonly row: number;
  readonly id: string;
  readonly entity: string;
  epoch: number;
  seq: number;
  release: Release;
  stage: 'queued' | 'sending' | 'finishing';
  /** Its round has begun: it only waits for another detection of its entity. */
  isDue: boolean;
  bytes: { readonly evidence: Uint8Array; readonly anomaly: Uint8Array } | undefined;
  /** An attempt to publish it has failed. It keeps its entity busy even while it is queued again. */
  hasFailed: boolean;
  /** When it last got a place among those that are retried, and how many detections had been published by then. */
  turn: { readonly beganMs: number; readonly published: number };
  /** The parts that the bus does not have yet, and how many of them are in flight. */
  left: readonly Part[];
  underway: number;
  fate: Fate;
};

/** The anomaly or the evidence of a detection, on its way to the bus. */
type Message = Outgoing & { readonly row: number };

export type State = {
  readonly config: SignerConfig;
  readonly limiter: Limiter;
  readonly rounds: Rounds;
  readonly publishers: { readonly [P in Part]: Publisher<Message> };
  /** The age at which a detection is signed again. */
  freshMs: number;
  loaded: boolean;
  /** The name of this node, once the outbox is loaded. */
  node: string;
  instance: number;
  counter: number;
  /** Oldest first, except that a detection goes to the end when its turn of retries is over. */
  readonly entries: Map<number, Entry>;
  /** Entities that have a detection on its way. */
  readonly busy: Set<string>;
  /**
   * The rows that are in flight for the first time, and those that are being retried. Each set holds at most `inFlightMax`, so that
   * retries for a partition without a leader do not block other detections.
   */
  readonly trying: Set<number>;
  readonly repeating: Set<number>;
  /** The newest detection came from a live source. */
  isLive: boolean;
  /** The entries of a live source for which the ensemble has no answer yet. */
  readonly unanswered: Set<Entry>;
  /** Detections that are being stored in the outbox. */
  accepting: number;
  published: number;
  ended: boolean;
  draining: boolean;
};

const publisherOf = (topic: string, config: SignerConfig): Publisher<Message> => {
  const { publishTimeoutMs: deadlineMs, retryFirstMs, retryLastMs } = config;
  // The limit covers both sets of rows, so that no message queues in a publisher, where it could expire unnoticed.
  const inFlightMax = 2 * config.inFlightMax;
  return publisher({ topic, inFlightMax, deadlineMs, retryFirstMs, retryLastMs });
};

/** The rest of the time is left for the way into a block, as it is with the defaults. */
const FRESH_SHARE = 0.8;
/** A signature that is outdated before it is on disk would never be sent. */
const FRESH_MIN_MS = 1_000;

/** The range of `resignAfterMs` fits the default genesis. A stricter chain would reject the detections that have waited for the bus. */
export const freshMsOf = ({ resignAfterMs }: SignerConfig, skewMs: number | undefined): number =>
  skewMs === undefined || skewMs >= TIMESTAMP_TOLERANCE_S * 1000
    ? resignAfterMs
    : Math.min(resignAfterMs, Math.max(FRESH_MIN_MS, FRESH_SHARE * skewMs));

export const init = (config: SignerConfig): State => ({
  config,
  limiter: limiter(config.perSecondMax),
  rounds: rounds(config.gatherMs),
  publishers: {
    anomaly: publisherOf(TOPICS.anomalies, config),
    evidence: publisherOf(TOPICS.evidence, config),
  },
  freshMs: config.resignAfterMs,
  loaded: false,
  node: '',
  instance: 0,
  counter: 0,
  entries: new Map(),
  busy: new Set(),
  trying: new Set(),
  repeating: new Set(),
  isLive: false,
  unanswered: new Set(),
  accepting: 0,
  published: 0,
  ended: false,
  draining: false,
});

export const entryOf = ({ row, id, entity, epoch, seq, release }: Waiting): Entry => ({
  row,
  id,
  entity,
  epoch,
  seq,
  release,
  stage: 'queued',
  isDue: false,
  hasFailed: false,
  turn: { beganMs: 0, published: 0 },
  bytes: undefined,
  left: ['anomaly', 'evidence'],
  underway: 0,
  fate: 'published',
});
