/** The states that a conversation can reach, and the fields that are stored for each conversation. */
import type { Turn } from './turn.ts';

export const STATE = {
  empty: 0,
  /** Begun: a SYN, or a first datagram. */
  begun: 1,
  /** The other side answered. */
  answered: 2,
  /** The initiator acknowledged the responder's own sequence number: its address is real. */
  complete: 3,
  closed: 4,
  /** First seen in its middle: its initiator is a guess. */
  midstream: 5,
  /** One segment out of nowhere: the middle of a stream, or a probe, or one packet of a flood. */
  lone: 6,
  /** An answer to a SYN that nobody has seen: it took another way, or was forged. */
  unaskedAnswer: 7,
  /** The responder wants nothing of it. */
  refused: 8,
  /** The initiator goes on, and the answers take another way. */
  unheard: 9,
  /** The responder goes on, and what it answers to takes another way. */
  unasked: 10,
  /** The responder has reset it after all. */
  reset: 11,
  /** The responder has hung up, and nothing was heard of the initiator since. */
  left: 12,
} as const;

export const WAIT = {
  none: 0,
  stalled: 1,
  /** Not yet, and the last words were those with which a web server has refused a request. */
  refused: 2,
  /** By its newest words, which may still be answered. */
  suspected: 3,
  /** No, and over TLS the responder has spoken long after the handshake: it has had a whole request. */
  served: 4,
  /** Not yet: over TLS it has added one word after a pause, as a client does that cancels a request or closes. */
  added: 5,
  /** By its window, which a burst may have filled for a moment. */
  full: 6,
} as const;

/**
 * Words of a conversation: one line of the cache, so that a packet waits for memory once.
 */
export const E = {
  state: 0,
  lastSecond: 1,
  initiator: 2,
  /**
   * Sequence number that completes the handshake, and from then on the second in which the responder was heard last; of a lone
   * segment, and of one side alone, what it acknowledged first. Of sound and pictures (RTP), the number of the newest datagram.
   */
  expected: 3,
  /** Payload of the initiator, and of the responder. */
  bytes: 4,
  answerBytes: 5,
  /** What it speaks, of SPEECH. */
  speech: 6,
  /** What the responder has said since the initiator spoke, bytes. */
  answered: 7,
  /** Whether the initiator made it wait, of WAIT. Above that are the low 29 bits of its next sequence number (stalls.ts). */
  wait: 8,
  /** Logins that were refused, up to REFUSALS_MAX. */
  refusals: 9,
  /** Of SSH, the responder's smallest segment since it has keys, up to SMALL_BYTES; one of LOGIN once somebody got in, or may have. */
  smallest: 10,
  /** Hash of the newest web request. */
  request: 11,
  /** The same word of SSH: the responder's shortest answer of several segments under its keys; 0 = none yet. */
  shortestAnswer: 11,
  /** The same word of datagrams, in `weights`: the least that one of them has weighed; 0 = none yet. */
  lightest: 11,
  firstSecond: 12,
  /** What its datagrams weigh that have no answer yet (datagrams.ts): a fraction, so it is in `weights`. */
  unheard: 13,
  /** The same word of TCP: the sequence number with which the responder will go on; 0 = not known. */
  answerNext: 13,
  /** Hash of the name and the password that the newest web request brought; 0 = none. */
  login: 14,
  /** Over TLS, the length of the initiator's first segment. */
  hello: 15,
} as const;
export const ENTRY_WORDS = 16;
export const REFUSALS_MAX = 255;

export type Connections = {
  readonly sets: number;
  /** Of each conversation, by which it is found: side by side, so that a search touches none but the right one. */
  readonly prints: Int32Array;
  readonly words: Uint32Array;
  /** The same memory. */
  readonly weights: Float32Array;
  readonly turn: Turn;
};
