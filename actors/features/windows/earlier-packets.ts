/**
 * A flow counts with one second's packets, but carpet bombing is summed over ten seconds. All pings of a sender to a host are one
 * flow, and so are datagrams between fixed ports. Their earlier seconds therefore count too.
 */
import { isIcmp, UDP } from '#proto/ip.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import { C, countAt, FINE, FINE_BUCKETS, plus, sumOf } from './counters.ts';
import type { Facts } from './flow-facts.ts';
import type { Host } from './host.ts';
import { HOSTS_MIN } from './networks.ts';
import type { Segment } from './segment.ts';
import { mayBeStream } from './unanswered-flows.ts';
import type { Windows } from './windows.ts';

const hasNoCause = (p: Segment, facts: Facts): boolean => {
  // Later fragments have no ports, and may be part of a stream.
  if (p.protocol === UDP) return p.destinationPort > 0 && !mayBeStream(p, facts);
  // Replies and errors may have a cause that a one-way router does not export.
  return isIcmp(p.protocol) && (p.echoRequest || !facts.isOneWay);
};

/** Whether the whole flow is unsolicited, and its sender is external and has enough flows to cover a network. */
export const hasEarlierPackets = (
  p: Segment,
  view: DataView,
  sender: Host,
  facts: Facts,
  unasked: number,
): boolean =>
  facts.isExported &&
  unasked >= facts.perSecond &&
  facts.seconds >= 2 &&
  hasNoCause(p, facts) &&
  !isInternalAt(p.home, view, p.sourceAt, p.destinationAt) &&
  sumOf(sender, FINE, p.second - FINE_BUCKETS + 1, p.second, C.flows) >= HOSTS_MIN;

export const countEarlierPackets = (
  { moment, segment }: Windows,
  target: Host,
  { seconds, sentPackets, bytes, payloadBytes }: Facts,
): void => {
  const rate = (sentPackets - 1) / seconds;
  for (let back = Math.min(FINE_BUCKETS, Math.floor(seconds)) - 1; back > 0; back -= 1) {
    // The history ranks hosts by their packets, which must be whole numbers.
    const packets = Math.floor(rate * back) - Math.floor(rate * (back - 1));
    countAt(target, moment.second - back, moment.timeUs - back * 1e6);
    plus(target, C.packets, packets);
    plus(target, C.bytes, bytes);
    plus(target, C.payloadBytes, payloadBytes);
    if (segment.protocol === UDP) {
      plus(target, C.udpPackets, packets);
      plus(target, C.udpBytes, bytes);
      plus(target, C.unansweredUdp, packets);
    } else plus(target, C.icmpPackets, packets);
  }
  countAt(target, moment.second, moment.timeUs);
};
