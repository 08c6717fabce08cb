/**
 * ICMP errors tell a sender what happened to its packet (RFC 792: unreachable, time exceeded). A scanner gets hundreds of them and
 * has caused each one, so only those beyond a host's own failed packets count as a flood.
 */
import { C, plus } from './counters.ts';
import { countSender } from './dealings.ts';
import type { Host } from './host.ts';
import { find } from './host-table.ts';
import { ICMP6, type Segment } from './segment.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** So many are expected at most: whoever floods a host that has sent much in vain is found soon after. */
const EXPECTED_MAX = 256;
/** All reports of one sender are one flow, which is told after the last of them. */
const EXPECTED_OF_FLOWS_MAX = 4_096;

/** The host has sent a packet that nobody has answered so far. */
export const expectReport = (host: Host, turn: Turn): void => {
  if (!turn.attempt && !turn.unanswered) return;
  if (host.reportsDue < EXPECTED_MAX) host.reportsDue += 1;
};

/** The same of a flow. */
export const expectReports = (host: Host, packets: number): void => {
  host.reportsDue = Math.min(EXPECTED_OF_FLOWS_MAX, host.reportsDue + packets);
};

/** Multicast listener reports (RFC 2710, RFC 3810), and solicitations of routers and neighbours (RFC 4861). */
const TO_GROUPS: ReadonlySet<number> = new Set([131, 132, 133, 135, 143]);
/** Neighbour solicitations and advertisements. */
const TO_NEIGHBOURS: ReadonlySet<number> = new Set([135, 136]);
/** No packet that has passed a router has this hop limit. */
const ON_LINK = 255;
/** Each IPv6 host sends a few when it comes up, and more every minute: a large network has hundreds a second. */
const UPKEEP_WEIGHT = 1 / 16;

/** Whether the message is one by which an IPv6 host keeps its place on the link. */
const isUpkeep = ({ protocol, icmpType, destinationAt, ttl }: Segment, view: DataView): boolean => {
  if (protocol !== ICMP6) return false;
  if (view.getUint8(destinationAt) === 0xff) return TO_GROUPS.has(icmpType);
  return ttl === ON_LINK && TO_NEIGHBOURS.has(icmpType);
};

/** What so many reports like the one in hand add to a flood: those for which their receiver has given no reason. */
export const unexpectedOf = (
  { sources, segment }: Windows,
  view: DataView,
  count: number,
): number => {
  if (isUpkeep(segment, view)) return UPKEEP_WEIGHT * count;
  const host = find(sources, segment.destinationHash, view, segment.destinationAt);
  if (host === undefined) return count;
  const expected = Math.min(count, host.reportsDue);
  host.reportsDue -= expected;
  return count - expected;
};

/** Adds the report in hand to the window of its receiver, as far as it is unexpected. */
export const countReport = (windows: Windows, receiver: Host, view: DataView): void => {
  const weight = unexpectedOf(windows, view, 1);
  if (weight === 0) return;
  plus(receiver, C.icmpPackets, weight);
  countSender(receiver, windows.segment, view);
};
