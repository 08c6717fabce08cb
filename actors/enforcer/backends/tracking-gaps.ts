/**
 * A limit spares connections and solicited responses only where connection tracking sees both directions. Elsewhere no rule can tell
 * them from a flood, so the agent tells the operator. Pure.
 */
import type { SetSpec } from './set-elements.ts';

export const TRACKING_COUNTS = ['untracked_drops', 'forwarded_astray', 'forwarded_known'] as const;

/**
 * Packets since our rules were written.
 * - `untracked_drops`: untracked ones that an inbound limit has dropped. ICMPv6 is left out, because the kernel never tracks some of it.
 * - `forwarded_astray`: forwarded ACKs that conntrack finds invalid, as it does when it has missed the answer to their SYN. Other
 *   packets without a reply say nothing about routes, because a flood often gets no reply.
 * - `forwarded_known`: forwarded ones whose connection has had a reply.
 */
export type Tracking = Record<(typeof TRACKING_COUNTS)[number], number>;

export const NO_TRACKING: Readonly<Tracking> = {
  untracked_drops: 0,
  forwarded_astray: 0,
  forwarded_known: 0,
};

/** A few invalid packets are usual on any gateway. */
const ASTRAY_MIN = 100;

export const LIMITS_UNTRACKED =
  'a rate limit has dropped packets that a notrack rule keeps out of connection tracking, and cannot tell whether they belong to a connection: add the clients and name servers that matter to neverBlock';

export const SEES_ONE_WAY =
  'this host forwards packets but sees no replies: if replies take another route, a rate limit slows open connections and drops the DNS responses to its victim, so add the clients and name servers that matter to neverBlock';

const isLimiting = ({ direction, effect }: SetSpec): boolean =>
  direction === 'in' && effect.action === 'rate_limit' && !effect.dryRun;

/** What the operator should know while one of these sets limits traffic. */
export const trackingGaps = (counts: Tracking, sets: readonly SetSpec[]): readonly string[] => {
  if (!sets.some(isLimiting)) return [];
  const isOneWay = counts.forwarded_astray >= ASTRAY_MIN && counts.forwarded_known === 0;
  return [
    ...(counts.untracked_drops > 0 ? [LIMITS_UNTRACKED] : []),
    ...(isOneWay ? [SEES_ONE_WAY] : []),
  ];
};
