/**
 * Which SYNs are those of clients that wait for a service. It is started anew, and they try until it is there: it refuses their SYN, or
 * is silent. A server that is flooded answers, so whatever gets its SYN-ACK is not excused.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { RETRY_WEIGHT } from './acquaintances.ts';
import { C, plus } from './counters.ts';
import { isServed } from './failures.ts';
import type { Host } from './host.ts';
import { isOfVisitor, noteAnswer } from './outage.ts';
import { addFresh } from './round-trips.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

const TCP = 6;
const { syn, ack } = TCP_FLAG;

/** The packet in hand has the flag SYN. `port` is that of the service. */
export const countSyn = (
  windows: Windows,
  beginner: Host | undefined,
  target: Host | undefined,
  turn: Turn,
  peerHash: number,
  port: number,
): void => {
  const { protocol, tcpFlags } = windows.segment;
  const { timeUs } = windows.moment;
  if (protocol !== TCP) return;
  const isSyn = turn.fromInitiator && (tcpFlags & (syn | ack)) === syn;
  if (!isSyn && !turn.answered) return;
  const isKnown = isServed(windows, turn, peerHash, port);
  const weight = (1 - RETRY_WEIGHT) * (isSyn ? 1 : -1);
  if (isKnown && beginner !== undefined) plus(beginner, C.retries, weight);
  if (target === undefined) return;
  if (isSyn) addFresh(target, timeUs, 1);
  else noteAnswer(target, port, timeUs);
  if (isKnown || (isSyn && isOfVisitor(target, port, timeUs))) plus(target, C.retries, weight);
};
