/**
 * The interface of the drivers behind the bus actor. The same contract tests run on each of them.
 */
import { fnv1a } from '#proto/fnv.ts';
import { BEGINNING } from './protocol.ts';
import type { BusPosition, BusRecord } from './record.ts';

export type Publish = {
  readonly topic: string;
  readonly key: string;
  readonly value: Uint8Array;
  readonly headers: { readonly [name: string]: string };
};

export type PublishOutcome =
  | { readonly outcome: 'ok'; readonly partition: number; readonly offset: number }
  | { readonly outcome: 'too-large' | 'unknown-topic' | 'unavailable' };

export type FetchOutcome =
  | {
      readonly outcome: 'ok';
      readonly records: readonly BusRecord[];
      /** The next offset of each partition after these records. */
      readonly positions: readonly number[];
    }
  | { readonly outcome: 'unknown-topic' | 'unavailable' };

export type RecordAt =
  | { readonly outcome: 'ok'; readonly record: BusRecord }
  /** Retention or compaction has removed the record. */
  | { readonly outcome: 'dropped' }
  /** The topic has no such partition, or the partition ends before the offset. */
  | { readonly outcome: 'beyond' }
  | { readonly outcome: 'unavailable' };

/** A fetch stops after the record that brings it to this size. */
export const FETCH_BYTES_MAX = 4 << 20;

/** How long a reader without a deadline waits for a broker's quota. Brokers measure it over eleven seconds by default. */
export const QUOTA_WAIT_MS = 30_000;

/**
 * The group of a command that only looks at a topic. It never commits, so the embedded bus keeps no records for it. The name may be in
 * the access lists of a broker.
 */
export const LOOKING_GROUP = 'dlq-reader';

export type Bus = {
  /** Appends a batch. Resolves when it is durable, with one outcome for each message, in order. */
  publish(batch: readonly Publish[]): Promise<readonly PublishOutcome[]>;
  /**
   * Returns the available records without waiting: at most `recordsMax` records and about 4 MiB. Older records come first, so that a
   * lagging consumer advances evenly in all partitions.
   */
  fetch(
    topic: string,
    group: string,
    positions: readonly number[],
    recordsMax: number,
  ): Promise<FetchOutcome>;
  commit(topic: string, group: string, positions: readonly number[]): Promise<void>;
  ends(
    topic: string,
    group: string,
  ): Promise<{ readonly ends: readonly number[]; readonly committed: readonly number[] }>;
  close(): Promise<void>;
};

/** What a driver offers to its own process. */
export type Driver = Bus & {
  /** Looks at one record, without moving any consumer. */
  readonly recordAt: (topic: string, place: BusPosition) => Promise<RecordAt>;
};

/**
 * Where a consumer that keeps its own positions begins, by partition. If the topic has more
 * partitions than the consumer knows, the others are new and unread. If it has fewer, it is another
 * topic of the same name, and the consumer begins at its beginning.
 */
export const startsOf = (positions: readonly number[], partitions: number): readonly number[] => {
  const known = positions.length > partitions ? [] : positions;
  return Array.from({ length: partitions }, (_, part) => known[part] ?? BEGINNING);
};

/** The partition of a key, so that records of one key stay in order. FNV-1a, 32 bits. */
export const partitionOf = (key: string, partitions: number): number =>
  (fnv1a(key) >>> 0) % partitions;
