/**
 * Some peers answer from another port than they listen on. Routers that watch their links (BFD, RFC 5881, 4) and firewalls that share
 * their state each send to the same port of the other, so the two directions look like two unanswered conversations.
 */

import { UDP } from '#proto/ip.ts';
import { acquaint, areAcquainted } from './acquaintances.ts';
import { mix, pair } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/**
 * The ports of conntrackd and of BFD over one hop, several hops (RFC 5883) and bundled links (RFC 7130). Other ports are left out,
 * because an attacker can make a host send DNS or SIP requests, or spoof the servers that it asks anyway.
 */
const PORTS: ReadonlySet<number> = new Set([3_780, 3_784, 4_784, 6_784]);
/** The quieter direction may have only keep-alives. */
const KEPT_S = 60;

/** Remembers the current datagram, which is unanswered. */
export const noteCounterpart = ({ counterparts, segment: p }: Windows): void => {
  if (!PORTS.has(p.destinationPort)) return;
  acquaint(counterparts, pair(p.sourceHash, p.destinationHash), mix(p.destinationPort), p.second);
};

/**
 * Whether the receiver of the current datagram has recently sent to the same port of its sender. A flood whose spoofed source is its
 * victim must not be its own counterpart.
 */
export const isMutual = ({ counterparts, segment: p }: Windows): boolean =>
  p.protocol === UDP &&
  PORTS.has(p.destinationPort) &&
  p.sourceHash !== p.destinationHash &&
  areAcquainted(
    counterparts,
    pair(p.destinationHash, p.sourceHash),
    mix(p.destinationPort),
    p.second,
    KEPT_S,
  );

/** Whether the current datagram is an attempt whose receiver has made the same attempt in return. Neither of them has then failed. */
export const isMutualAttempt = (windows: Windows, turn: Turn): boolean =>
  turn.attempt && isMutual(windows);
