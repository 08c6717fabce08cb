/**
 * Hundreds of machines may watch their gateway or one public address. Each keeps its own address and sends a small ping once a second
 * at most, whereas a flood needs fast senders, large packets or ever new addresses.
 */
import { isInternalAt } from '#proto/private-networks.ts';
import { ACQUAINTED_WEIGHT } from './acquaintances.ts';
import { isStreamUnderWay } from './datagrams.ts';
import { isServed } from './failures.ts';
import type { Facts } from './flow-facts.ts';
import type { Segment } from './segment.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** The usual programs send 32 to 72 bytes. */
const PING_BYTES_MAX = 128;
/** A flow with fewer pings shows no pace. */
const PACED_MIN = 3;

const isOwnPing = (p: Segment, view: DataView): boolean =>
  p.echoRequest &&
  p.payloadBytes <= PING_BYTES_MAX &&
  isInternalAt(p.home, view, p.sourceAt, p.destinationAt);

/** How much the current echo message of an initiator adds to a flood. */
export const weightOfPing = (windows: Windows, view: DataView, turn: Turn): number => {
  const p = windows.segment;
  if (!(turn.began || turn.idleSeconds > 0) || !isOwnPing(p, view)) return 1;
  const isWatching = turn.began
    ? isStreamUnderWay(windows, view, turn) ||
      isServed(windows, turn, p.destinationHash, p.destinationPort)
    : !turn.unanswered;
  return isWatching ? ACQUAINTED_WEIGHT : 1;
};

/** The echo messages per second that the current flow adds to a flood. */
export const pingsIn = (p: Segment, view: DataView, turn: Turn, facts: Facts): number => {
  const isPaced =
    facts.sentPackets >= PACED_MIN && facts.sentPackets <= Math.ceil(facts.seconds) + 1;
  if (!isPaced || !turn.answered || !isOwnPing(p, view)) return facts.perSecond;
  // The first ping counts in full, or a flood could change its address after every third one.
  return Math.min(facts.perSecond, Math.max(ACQUAINTED_WEIGHT, 1 / facts.sentPackets));
};
