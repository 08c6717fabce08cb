/**
 * ICMP errors tell a sender what happened to its packet (RFC 792: unreachable, time exceeded). A scanner gets hundreds of them and
 * has caused each one, so only those beyond a host's own failed packets count as a flood.
 */

import { TCP } from '#proto/ip.ts';
import { C, plus } from './counters.ts';
import { countSender } from './dealings.ts';
import type { Host } from './host.ts';
import { find } from './host-table.ts';
import { ICMP6, type Segment } from './segment.ts';
import type { Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** The limit on expected errors, so that a flood is soon detected even at a host with many unanswered packets. */
const EXPECTED_MAX = 256;
/** Flows need a higher limit, because all errors from one sender form one flow, which is reported after the last error. */
const EXPECTED_OF_FLOWS_MAX = 4_096;

/** Allows for one ICMP error if the host's packet is unanswered so far. */
export const expectReport = (host: Host, turn: Turn): void => {
  if (!turn.attempt && !turn.unanswered) return;
  if (host.reportsDue < EXPECTED_MAX) host.reportsDue += 1;
};

/** Like `expectReport`, for the packets of a flow. */
export const expectReports = (host: Host, packets: number): void => {
  host.reportsDue = Math.min(EXPECTED_OF_FLOWS_MAX, host.reportsDue + packets);
};

/** Hardly any path is too narrow for a packet of this size (RFC 8200, 5). */
const FITTING_BYTES_MAX = 1_280;

/**
 * Answered conversations cause errors too: a response comes after its socket has closed, a stream outlasts its receiver, mtr lets its
 * pings expire, and large segments do not fit into a tunnel.
 */
export const allowForReport = (sender: Host, p: Segment, turn: Turn): void => {
  if (turn.unanswered || (p.protocol === TCP && p.ipBytes <= FITTING_BYTES_MAX)) return;
  if (sender.reportsPossible < EXPECTED_MAX) sender.reportsPossible += 1;
};

/** Such errors still count, because a busy server sends enough packets to excuse a large flood. */
const POSSIBLE_WEIGHT = 1 / 16;

/** Whether the message says that a packet was undeliverable, too large or expired. */
const isError = ({ protocol, icmpType }: Segment): boolean =>
  protocol === ICMP6 ? icmpType >= 1 && icmpType <= 3 : icmpType === 3 || icmpType === 11;

/** Multicast listener reports (RFC 2710, RFC 3810), and solicitations of routers and neighbours (RFC 4861). */
const TO_GROUPS: ReadonlySet<number> = new Set([131, 132, 133, 135, 143]);
/** Neighbour solicitations and advertisements. */
const TO_NEIGHBOURS: ReadonlySet<number> = new Set([135, 136]);
/** No packet that has passed a router has this hop limit. */
const ON_LINK = 255;
/** Each IPv6 host sends a few when it comes up, and more every minute: a large network has hundreds a second. */
const UPKEEP_WEIGHT = 1 / 16;

/** Whether the message is routine IPv6 neighbour discovery or a multicast listener report. */
const isUpkeep = ({ protocol, icmpType, destinationAt, ttl }: Segment, view: DataView): boolean => {
  if (protocol !== ICMP6) return false;
  if (view.getUint8(destinationAt) === 0xff) return TO_GROUPS.has(icmpType);
  return ttl === ON_LINK && TO_NEIGHBOURS.has(icmpType);
};

/** How much `count` ICMP messages like the current one add to a flood. Those that their receiver has caused do not count. */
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
  const possible = isError(segment) ? Math.min(count - expected, host.reportsPossible) : 0;
  host.reportsPossible -= possible;
  return count - expected - possible * (1 - POSSIBLE_WEIGHT);
};

/** Adds the current ICMP message to its receiver's window, unless it was expected. */
export const countReport = (windows: Windows, receiver: Host, view: DataView): void => {
  const weight = unexpectedOf(windows, view, 1);
  if (weight === 0) return;
  plus(receiver, C.icmpPackets, weight);
  countSender(receiver, windows.segment, view);
};
