/**
 * Hundreds of machines may watch their gateway or one public address. Each keeps its own address and sends a small ping once a second
 * at most, whereas a flood needs fast senders, large packets or ever new addresses.
 */
import { isIcmp } from '#proto/ip.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import { ACQUAINTED_WEIGHT } from './acquaintances.ts';
import { C, countAt, FINE, FINE_BUCKETS, plus, sumOf } from './counters.ts';
import { isStreamUnderWay } from './datagrams.ts';
import { isServed } from './failures.ts';
import type { Facts } from './flow-facts.ts';
import type { Host } from './host.ts';
import { HOSTS_MIN } from './networks.ts';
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

/**
 * A flow counts with one second's packets, but carpet bombing is summed over ten seconds, and all pings of a sender to a host are one
 * flow. So their earlier seconds count too, if the sender is external and has enough flows to cover a network.
 */
export const hasEarlierPings = (
  p: Segment,
  view: DataView,
  sender: Host,
  facts: Facts,
  unasked: number,
): boolean =>
  facts.isExported &&
  isIcmp(p.protocol) &&
  unasked >= facts.perSecond &&
  // Replies and errors may have a cause that a one-way router does not export.
  (p.echoRequest || !facts.isOneWay) &&
  facts.seconds >= 2 &&
  !isInternalAt(p.home, view, p.sourceAt, p.destinationAt) &&
  sumOf(sender, FINE, p.second - FINE_BUCKETS + 1, p.second, C.flows) >= HOSTS_MIN;

export const countEarlierPings = (
  { moment }: Windows,
  target: Host,
  { seconds, sentPackets, bytes, payloadBytes }: Facts,
): void => {
  const rate = (sentPackets - 1) / seconds;
  for (let back = Math.min(FINE_BUCKETS, Math.floor(seconds)) - 1; back > 0; back -= 1) {
    // The history ranks hosts by their packets, which must be whole numbers.
    const pings = Math.floor(rate * back) - Math.floor(rate * (back - 1));
    countAt(target, moment.second - back, moment.timeUs - back * 1e6);
    plus(target, C.packets, pings);
    plus(target, C.icmpPackets, pings);
    plus(target, C.bytes, bytes);
    plus(target, C.payloadBytes, payloadBytes);
  }
  countAt(target, moment.second, moment.timeUs);
};
