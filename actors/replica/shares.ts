/**
 * Each peer has a share of the replica's mailbox, and waits when that is used up. So it can neither fill the mailbox nor delay
 * timers and other peers.
 */
import type { HashHex } from '#proto/consensus/shape.ts';
import type { Commands, Self } from './messages.ts';

/** A share in units. A frame costs one unit, plus one for each `UNIT_BYTES`. The mailbox has room for 100 shares. */
const SHARE_MAX = 256;
const UNIT_BYTES = 64 << 10;

type Share = {
  /** The units that were delivered and are not yet known to be handled. */
  used: number;
  /** The part of `used` that no `heardSoFar` message covers yet. */
  unmarked: number;
};

export type Shares = {
  /** Calls `take` if the peer's share has room. Returns false if it has none, or if `take` returns false. */
  readonly within: (peer: HashHex, frameBytes: number, take: () => boolean) => boolean;
  readonly release: (handled: Commands['release']) => void;
};

/** The core answers each `heardSoFar` with `release`, which shows that it has handled all earlier messages. */
export const peerShares = (deliver: (message: Self) => boolean): Shares => {
  const shares = new Map<HashHex, Share>();
  const shareOf = (peer: HashHex): Share => {
    const share = shares.get(peer) ?? { used: 0, unmarked: 0 };
    shares.set(peer, share);
    return share;
  };
  return {
    within: (peer, frameBytes, take) => {
      const share = shareOf(peer);
      const isTaken = share.used < SHARE_MAX && take();
      const units = isTaken ? 1 + Math.floor(frameBytes / UNIT_BYTES) : 0;
      share.used += units;
      share.unmarked += units;
      // `heardSoFar` is sent at half of the share, so that a peer whose messages are handled in time never waits.
      const isDue = share.unmarked >= SHARE_MAX / 2;
      if (isDue && deliver({ kind: 'heardSoFar', peer, units: share.unmarked })) share.unmarked = 0;
      return isTaken;
    },
    release: ({ peer, units }) => {
      shareOf(peer).used -= units;
    },
  };
};
