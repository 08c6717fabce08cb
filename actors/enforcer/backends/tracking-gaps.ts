/**
 * A limit spares connections and solicited responses only where connection tracking sees both directions. Elsewhere no rule can tell
 * them from a flood, so the agent tells the operator. Pure.
 */
import type { SetSpec } from './set-elements.ts';

export const TRACKING_COUNTS = ['untracked_drops', 'forwarded_new', 'forwarded_known'] as const;

/**
 * Packets since our rules were written: untracked ones that an inbound limit has dropped, forwarded ones that have reached the limits,
 * and forwarded ones whose connection has had a reply.
 */
export type Tracking = Record<(typeof TRACKING_COUNTS)[number], number>;

export const NO_TRACKING: Readonly<Tracking> = {
  untracked_drops: 0,
  forwarded_new: 0,
  forwarded_known: 0,
};

/** A few packets without a reply are usual on any quiet gateway. */
const UNANSWERED_MIN = 100;

export const LIMITS_UNTRACKED =
  'a rate limit has dropped packets that a notrack rule keeps out of connection tracking, and cannot tell whether they belong to a connection: add the clients and name servers that matter to neverBlock';

export const SEES_ONE_WAY =
  'this host forwards packets but sees no replies: if replies take another route, a rate limit slows open connections and drops the DNS responses to its victim, so add the clients and name servers that matter to neverBlock';

const isLimiting = ({ direction, effect }: SetSpec): boolean =>
  direction === 'in' && effect.action === 'rate_limit' && !effect.dryRun;

/** What the operator should know while one of these sets limits traffic. */
export const trackingGaps = (counts: Tracking, sets: readonly SetSpec[]): readonly string[] => {
  if (!sets.some(isLimiting)) return [];
  // Untracked packets never have a reply, so they say nothing about routes.
  if (counts.untracked_drops > 0) return [LIMITS_UNTRACKED];
  const isOneWay = counts.forwarded_new >= UNANSWERED_MIN && counts.forwarded_known === 0;
  return isOneWay ? [SEES_ONE_WAY] : [];
};
