/**
 * A search for devices (SSDP, WS-Discovery, mDNS, CoAP) goes to a multicast group, and each device answers from its own address.
 * Those answers belong to no conversation, so they look unsolicited.
 */

import { UDP } from '#proto/ip.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import { acquaint, areAcquainted } from './acquaintances.ts';
import { mix, pair } from './sketch.ts';
import type { Windows } from './windows.ts';

/** Replaces the port of a group to mean any port. */
const ANY_PORT = 2 ** 16;
/** The longest that a device may delay its answer (UPnP 1.0). A router may take far longer to report the next search. */
const ANSWERED_WITHIN_S = 120;

/** Echo, daytime, QOTD, chargen, NTP and memcached. A request to all hosts at these ports is a fraggle attack rather than a search. */
const NEVER_SOUGHT: ReadonlySet<number> = new Set([7, 13, 17, 19, 123, 11211]);

/**
 * Remembers the sender of the current datagram or flow, which goes to a group. A broadcast to a subnet may have been routed there with
 * a spoofed source, so its answers still count as amplification.
 */
export const noteSearch = ({ searches, segment: p }: Windows, isToSubnet = false): void => {
  if (NEVER_SOUGHT.has(p.destinationPort)) return;
  const searcher = pair(p.sourceHash, p.sourcePort);
  acquaint(searches, searcher, mix(ANY_PORT), p.second);
  if (!isToSubnet) acquaint(searches, searcher, mix(p.destinationPort), p.second);
};

/** A search does not leave its site, so nothing from outside answers it. */
const hasSearched = (windows: Windows, view: DataView, port: number, isBack: boolean): boolean => {
  const { searches, segment: p, isOfFlows } = windows;
  const deviceAt = isBack ? p.destinationAt : p.sourceAt;
  const searcherAt = isBack ? p.sourceAt : p.destinationAt;
  if (p.protocol !== UDP || !isInternalAt(p.home, view, deviceAt, searcherAt)) return false;
  const searcher = isBack
    ? pair(p.sourceHash, p.sourcePort)
    : pair(p.destinationHash, p.destinationPort);
  const keptS = isOfFlows ? undefined : ANSWERED_WITHIN_S;
  return areAcquainted(searches, searcher, mix(port), p.second, keptS);
};

/** Whether the current datagram or flow goes to a port that has searched. Some devices answer from another port than they listen on. */
export const isToSearcher = (windows: Windows, view: DataView): boolean =>
  hasSearched(windows, view, ANY_PORT, false);

/**
 * Whether the current datagram or flow also comes from the service that was searched for; with `isBack`, whether its response does.
 * Most hosts send mDNS, which must not excuse what a neighbour's memcached reflects to that port.
 */
export const isSought = (windows: Windows, view: DataView, isBack = false): boolean => {
  const { sourcePort, destinationPort } = windows.segment;
  return hasSearched(windows, view, isBack ? destinationPort : sourcePort, isBack);
};
