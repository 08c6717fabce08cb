/**
 * SIP sets up audio that may flow in one direction only: music on hold, announcements, or the copies for a recorder. It often comes
 * from another address than the signalling does.
 */
import { SIP } from '#proto/service-ports.ts';
import { acquaint, areAcquainted } from './acquaintances.ts';
import { E } from './conversation.ts';
import { type Host, unmarkFailure, unmarkPair } from './host.ts';
import { find } from './host-table.ts';
import { isUnheard } from './one-way.ts';
import { hashOfPort } from './segment.ts';
import { mix } from './sketch.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

const SIP_TLS = 5_061;
/** Replaces the hash of a port to mean that a host takes calls. */
const TAKES_CALLS = mix(2 ** 19 + 2);
/** The weight of a datagram of a call. An exchange may have a hundred on hold, each with 50 a second. */
export const CALL_WEIGHT = 1 / 64;

/** Remembers both hosts if the current packet is a response of SIP. */
export const noteSignalling = ({ services, segment: p }: Windows, turn: Turn): void => {
  if (p.sourcePort !== SIP && p.sourcePort !== SIP_TLS) return;
  if (turn.fromInitiator || turn.stray || p.payloadBytes === 0) return;
  acquaint(services, p.sourceHash, TAKES_CALLS, p.second);
  acquaint(services, p.destinationHash, TAKES_CALLS, p.second);
};

/** A scan for open RTP ports numbers its probes too, but leaves each port sooner. */
const SETTLED_S = 2;

/** Returns the sender if the current datagram is the first with which its stream has lasted that long. */
const settledSender = (
  { sources, connections, segment: p }: Windows,
  view: DataView,
  turn: Turn,
): Host | undefined => {
  const seconds = p.second - connections.words[turn.at + E.firstSecond]!;
  if (seconds !== SETTLED_S || turn.idleSeconds !== 1) return undefined;
  return find(sources, p.sourceHash, view, p.sourceAt);
};

/** Follows a datagram that continues an unanswered stream, and returns whether its receiver takes calls. */
export const followCall = (windows: Windows, view: DataView, turn: Turn): boolean => {
  const { services, segment: p } = windows;
  if (!areAcquainted(services, p.destinationHash, TAKES_CALLS, p.second)) return false;
  const sender = settledSender(windows, view, turn);
  if (sender === undefined) return true;
  unmarkFailure(sender, p.destinationHash, hashOfPort(p.protocol, p.destinationPort), false);
  return true;
};

/** A scanner repeats a probe at most a few times. */
const STREAM_DATAGRAMS_MIN = 16;

/**
 * Follows an unanswered datagram. If the sensor sees only one direction, every call looks unanswered, and its setup may be invisible.
 * The peer still counts, because other datagrams to it look failed too, and they would otherwise seem to go to fewer hosts.
 */
export const followUnheardCall = (windows: Windows, view: DataView, turn: Turn): void => {
  const { border, connections, segment: p } = windows;
  if (!isUnheard(border, p, view)) return;
  const { weights } = connections;
  if (weights[turn.at + E.unheard]! < STREAM_DATAGRAMS_MIN * weights[turn.at + E.lightest]!) return;
  const sender = settledSender(windows, view, turn);
  if (sender === undefined) return;
  unmarkPair(sender, p.destinationHash, hashOfPort(p.protocol, p.destinationPort));
};
