/**
 * Blocks are found by their hash only until they are committed. A validator that was cut off may ask for one later, and would wait
 * for each peer in turn, with a timeout that doubles, before it asks for a range. So it gets that range at once.
 */
import type { HashHex } from '#proto/consensus/shape.ts';
import type { Effect } from './machine/events.ts';
import type { State } from './machine/state.ts';

/** The committed blocks that a peer lacks by its last heartbeat. Undefined if there are none, or if that heartbeat is old. */
export const missedBy = (
  { peers, committedHeight, params }: State,
  to: HashHex,
): Extract<Effect, { kind: 'serve-sync' }> | undefined => {
  const peer = peers.get(to);
  if (peer === undefined || peer.suspected || peer.committedHeight >= committedHeight)
    return undefined;
  return {
    kind: 'serve-sync',
    to,
    fromHeight: peer.committedHeight + 1,
    blocksMax: params.limits.syncBlocksMax,
  };
};
