/**
 * Recognises the SYNs of clients that wait for a restarting service, which refuses them or stays silent. A flooded server does
 * answer, so a SYN that gets a SYN-ACK is not exempt, unless it is a health check that resets the connection at once.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { RETRY_WEIGHT } from './acquaintances.ts';
import { C, plus } from './counters.ts';
import { isPassedCheck, isServed } from './failures.ts';
import type { Host } from './host.ts';
import { isOfVisitor, noteAnswer } from './outage.ts';
import { addFresh } from './round-trips.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

const { syn, ack } = TCP_FLAG;

/** Counts the current packet, which has the SYN flag or resets a half-open connection. `port` is the service's port. */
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
  if (!isSyn && !turn.answered && !isPassedCheck(turn)) return;
  const isKnown = turn.isRoutine || isServed(windows, turn, peerHash, port);
  // A SYN-ACK that the reset of its check has overtaken is both an answer and a passed check.
  const sign = Number(isSyn || isPassedCheck(turn)) - Number(turn.answered);
  const weight = (1 - RETRY_WEIGHT) * sign;
  if (isKnown && beginner !== undefined) plus(beginner, C.retries, weight);
  if (target === undefined) return;
  if (isSyn) addFresh(target, timeUs, 1);
  else if (turn.answered) noteAnswer(target, port, timeUs);
  if (isKnown || (isSyn && isOfVisitor(target, port, timeUs))) plus(target, C.retries, weight);
};
