/**
 * Looks up a producer's nonce in this block, in its uncommitted ancestors and in the head. A block writes
 * nonces under the minute of its header time, so only one key has to be checked for each block.
 */
import { minuteOf, nonceStateKey } from '#proto/state.ts';
import { nonceDueMs } from './agenda.ts';
import { holds, type Scratch, write } from './scratch.ts';
import type { Branch } from './version.ts';

const keyIn = (
  pad: Scratch,
  branch: Branch,
  timeMs: number,
  producer: string,
  nonce: string,
): string | undefined => {
  const { parameters, nonceKeys } = branch.book;
  const own = nonceStateKey(minuteOf(timeMs), producer, nonce);
  if (pad.pending.has(own) || pad.writes.has(own)) return own;
  for (const { header, changes } of branch.uncommitted) {
    const key = nonceStateKey(minuteOf(header.timeMs), producer, nonce);
    if (changes.has(key) && nonceDueMs(minuteOf(header.timeMs), parameters) > timeMs) return key;
  }
  const committed = nonceKeys.get(`${producer}/${nonce}`);
  const dueMs = committed === undefined ? undefined : branch.book.dueMs.get(committed);
  return dueMs !== undefined && dueMs > timeMs ? committed : undefined;
};

/**
 * Returns whether the nonce was used, and whether for the same content (`contentHash`, in hex). A nonce counts until its minute
 * is `nonceTtlMs` behind the header time, whether or not it has been swept, because sweeping is bounded and may lag.
 */
export const nonceUse = (
  pad: Scratch,
  branch: Branch,
  timeMs: number,
  producer: string,
  nonce: string,
  contentHash: string,
): 'unused' | 'same' | 'other' => {
  const key = keyIn(pad, branch, timeMs, producer, nonce);
  if (key === undefined) return 'unused';
  return holds(pad, key, contentHash) ? 'same' : 'other';
};

export const useNonce = (
  pad: Scratch,
  timeMs: number,
  producer: string,
  nonce: string,
  contentHash: string,
): void => write(pad, nonceStateKey(minuteOf(timeMs), producer, nonce), contentHash);
