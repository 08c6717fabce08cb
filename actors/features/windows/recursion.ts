/**
 * A resolver whose uplink or IPv6 route fails asks hundreds of name servers in vain, but only a few for each domain. A scan for open
 * resolvers has to ask for recursion, and other scans ask all of their targets for the same domain.
 */
import { PACKET, QUESTION } from '#proto/flow-batch.ts';
import type { Host } from './host.ts';
import { pair } from './sketch.ts';
import { leavesSite } from './uplink.ts';
import type { Windows } from './windows.ts';

const DNS = 53;
/** The root and the largest top-level domains have this many name servers. */
const SERVERS_MAX = 13;

/** Follows the DNS query in `row`, and returns whether it leaves the site and is not for a domain that dominates its sender's queries. */
export const followRecursion = (
  { uplinks, segment: p }: Windows,
  view: DataView,
  row: number,
  host: Host,
): boolean => {
  if ((PACKET.get.question(view, row) & QUESTION.iterative) === 0) return false;
  if (p.destinationPort !== DNS || !leavesSite(uplinks, p, view)) return false;
  const domain = pair(PACKET.get.domainHead(view, row), PACKET.get.domainTail(view, row));
  // This is the majority vote of Boyer and Moore. The lead is limited, so that an old majority soon gives way.
  if (host.domain.lead === 0) host.domain.hash = domain;
  const isLeading = domain === host.domain.hash;
  host.domain.lead = Math.min(2 * SERVERS_MAX, host.domain.lead + (isLeading ? 1 : -1));
  return !isLeading || host.domain.lead <= SERVERS_MAX;
};
