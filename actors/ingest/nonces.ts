/**
 * The nonces of admitted messages, in buckets of one minute. Each is kept with the hash of its
 * content and the position of its record. They are forgotten when they are older than the newest
 * block by `nonceTtlMs`, a parameter of the chain.
 */
import type { TopicPosition } from './mempool.ts';

export type SeenNonce = {
  /** SHA-256 of the content, in hex. */
  readonly contentHash: string;
  /** It is null while the nonce is known from a peer only. */
  place: TopicPosition | null;
};

export type Nonces = {
  /** By the minute of admission (Unix milliseconds / 60,000), and in it by `nonceKey`. */
  readonly buckets: Map<number, Map<string, SeenNonce>>;
  /** The `nonceKey` of each content hash. The same content with another nonce is a duplicate. */
  readonly contents: Map<string, string>;
  readonly entriesMax: number;
  size: number;
};

const MINUTE_MS = 60_000;

export const nonces = (entriesMax: number): Nonces => ({
  buckets: new Map(),
  contents: new Map(),
  entriesMax,
  size: 0,
});

export const nonceKey = (producer: string, nonce: string): string => `${producer}/${nonce}`;

export const findNonce = (seen: Nonces, key: string): SeenNonce | undefined => {
  for (const bucket of seen.buckets.values()) {
    const found = bucket.get(key);
    if (found !== undefined) return found;
  }
  return undefined;
};

/**
 * Beyond `entriesMax` the oldest minute is forgotten. That is safe, because the chain checks nonces
 * again.
 */
export const rememberNonce = (seen: Nonces, key: string, entry: SeenNonce, atMs: number): void => {
  const known = findNonce(seen, key);
  if (known !== undefined) {
    known.place ??= entry.place;
    return;
  }
  const minute = Math.floor(atMs / MINUTE_MS);
  const bucket = seen.buckets.get(minute) ?? new Map<string, SeenNonce>();
  bucket.set(key, entry);
  seen.contents.set(entry.contentHash, key);
  seen.buckets.set(minute, bucket);
  seen.size += 1;
  if (seen.size > seen.entriesMax) forgetBucket(seen, Math.min(...seen.buckets.keys()));
};

const forgetBucket = (seen: Nonces, minute: number): void => {
  for (const { contentHash } of seen.buckets.get(minute)?.values() ?? []) {
    seen.contents.delete(contentHash);
  }
  seen.size -= seen.buckets.get(minute)?.size ?? 0;
  seen.buckets.delete(minute);
};

/** Forgets a message that was dropped uncommitted, so that it can be sent again. */
export const forgetContent = (seen: Nonces, contentHash: string): void => {
  const key = seen.contents.get(contentHash);
  if (key === undefined) return;
  seen.contents.delete(contentHash);
  for (const bucket of seen.buckets.values()) if (bucket.delete(key)) seen.size -= 1;
};

/** Forgets the minutes that ended before `oldestMs`. */
export const forgetNonces = (seen: Nonces, oldestMs: number): void => {
  for (const minute of [...seen.buckets.keys()]) {
    if ((minute + 1) * MINUTE_MS <= oldestMs) forgetBucket(seen, minute);
  }
};

/** Whether this content was admitted with another nonce. */
export const isDuplicate = (seen: Nonces, key: string, contentHash: string): boolean => {
  const known = seen.contents.get(contentHash);
  return known !== undefined && known !== key;
};
