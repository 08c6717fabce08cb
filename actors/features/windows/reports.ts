/**
 * Routers and hosts tell the sender of a packet what became of it (RFC 792: unreachable, time exceeded). A scanner gets hundreds
 * of such reports, and has asked for each of them. Only those count as a flood that exceed what a host has sent in vain.
 */
import type { Host } from './host.ts';
import { find } from './host-table.ts';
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

/** Of so many reports like the one in hand, those for which their receiver has given no reason. */
export const unexpectedOf = (
  { sources, segment }: Windows,
  view: DataView,
  count: number,
): number => {
  const host = find(sources, segment.destinationHash, view, segment.destinationAt);
  if (host === undefined) return count;
  const expected = Math.min(count, host.reportsDue);
  host.reportsDue -= expected;
  return count - expected;
};
