/**
 * Batches that peers have forwarded and that wait for verification. Each peer has its own bounds and the peers take turns, so a
 * faulty one can neither fill the memory nor crowd out the others, or this validator's own proofs of misbehaviour.
 */
import { TXS_ENCODED_BYTES_MAX } from '#proto/consensus/transaction.ts';

/** The batches of each peer, oldest first. The peer whose turn it is comes first, and no list is empty. */
export type ForwardQueue = Map<string, Uint8Array[]>;

/** Queues a batch. Returns false if the peer has `batchesMax` batches waiting, or would exceed the bytes of one block. */
export const offerForward = (
  queue: ForwardQueue,
  from: string,
  batch: Uint8Array,
  batchesMax: number,
): boolean => {
  const waiting = queue.get(from) ?? [];
  const bytes = waiting.reduce((sum, one) => sum + one.length, batch.length);
  if (waiting.length >= batchesMax || bytes > TXS_ENCODED_BYTES_MAX) return false;
  waiting.push(batch);
  queue.set(from, waiting);
  return true;
};

export const takeForward = (queue: ForwardQueue): Uint8Array | undefined => {
  const first = queue.entries().next().value;
  if (first === undefined) return undefined;
  const [from, [oldest, ...rest]] = first;
  queue.delete(from);
  if (rest.length > 0) queue.set(from, rest);
  return oldest;
};
