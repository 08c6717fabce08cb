/**
 * Some peers answer from another port than they listen on. Routers that watch their links (BFD, RFC 5881, 4) and firewalls that share
 * their state each send to the same port of the other, so the two directions look like two unanswered conversations.
 */
import { acquaint, areAcquainted } from './acquaintances.ts';
import { mix, pair } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

const UDP = 17;
/** The quieter direction may have only keep-alives. */
const KEPT_S = 60;
/** Is added to a port to mean that the sender has gone on from the same socket without an answer. */
const STREAM = 2 ** 16;

/** Remembers the current datagram, which is unanswered. */
export const noteCounterpart = ({ counterparts, segment: p }: Windows, turn: Turn): void => {
  const port = p.destinationPort + (turn.began ? 0 : STREAM);
  acquaint(counterparts, pair(p.sourceHash, p.destinationHash), mix(port), p.second);
};

/** A flood whose spoofed source is its victim would be its own counterpart. */
const hasSentBack = ({ counterparts, segment: p }: Windows, port: number): boolean =>
  p.sourceHash !== p.destinationHash &&
  areAcquainted(counterparts, pair(p.destinationHash, p.sourceHash), mix(port), p.second, KEPT_S);

/**
 * Whether the receiver of the current datagram keeps sending to the same port of its sender. A single datagram is not enough, because
 * an attacker can make a resolver send a query, or spoof the servers that it asks anyway.
 */
export const isMutualStream = (windows: Windows): boolean =>
  hasSentBack(windows, windows.segment.destinationPort + STREAM);

/** Whether the current datagram is an attempt whose receiver has made the same attempt in return. Neither of them has then failed. */
export const isMutualAttempt = (windows: Windows, turn: Turn): boolean =>
  turn.attempt &&
  windows.segment.protocol === UDP &&
  (hasSentBack(windows, windows.segment.destinationPort) || isMutualStream(windows));
