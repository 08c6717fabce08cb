/**
 * Counts the peers of a server that has more than its sketch can tell apart. Rules divide by that number, so visitors who each ask
 * once would seem to ask many times. A second sketch counts one peer in 64 (multiresolution bitmap: Estan, Varghese and Fisk, IMC
 * 2003).
 */
import { type Distinct, distinct, distinctWords, HEAD_WORDS, hitLately, mark } from './sketch.ts';

/** Few hosts have this many peers, so the second sketch is allocated on demand. */
export type Crowded = { crowd: Uint32Array | undefined };

const SAMPLE_BITS = 6;
const SAMPLE: Distinct = { head: 0, at: HEAD_WORDS, slots: 512 };

/** Sampling starts at this many peers a minute. The sample misses those first peers, which matters little among thousands. */
const CROWD_BEGINS = 128;
/** Up to here the sketch of all peers is the more accurate one. */
const COUNTED_MAX = 2_000;

/**
 * Adds a peer that the host's sketch `peers` has just counted. The low bits of a hash choose its slot, so the high ones choose the
 * sample.
 */
export const samplePeer = (
  host: Crowded & { readonly words: Uint32Array; readonly wordsAt: number },
  peers: Distinct,
  peerHash: number,
  second: number,
): void => {
  if (peerHash >>> (32 - SAMPLE_BITS) !== 0) return;
  if (hitLately(host.words, peers, host.wordsAt) < CROWD_BEGINS) return;
  host.crowd ??= new Uint32Array(HEAD_WORDS + distinctWords(SAMPLE.slots));
  mark(host.crowd, SAMPLE, peerHash, second);
};

/** Peers since `fromSecond`, up to about 200,000. `counted` is what the sketch of all peers says. */
export const peersOf = ({ crowd }: Crowded, counted: number, fromSecond: number): number => {
  if (counted <= COUNTED_MAX || crowd === undefined) return counted;
  return Math.max(counted, distinct(crowd, SAMPLE, fromSecond) << SAMPLE_BITS);
};
