/**
 * Attempts that began a moment ago, and whose answer may still be on its way. A crowd that arrives within a second has hundreds of
 * handshakes open at a server, and a busy resolver has as many queries open, without any flood or scan.
 */

/** Nearly all round trips on the Internet are shorter. An attempt fades with this time constant. */
const ROUND_TRIP_US = 250_000;

/** The faded count, as it was at `freshUs`: of the SYNs that a destination got, or of the attempts that a source made. */
export type FreshAttempts = { fresh: number; freshUs: number };

export const freshAt = ({ fresh, freshUs }: FreshAttempts, timeUs: number): number =>
  fresh === 0 ? 0 : fresh * Math.exp(Math.min(0, freshUs - timeUs) / ROUND_TRIP_US);

/** `count` is -1 for an attempt that was refused, which needs no more time. */
export const addFresh = (host: FreshAttempts, timeUs: number, count: 1 | -1): void => {
  host.fresh = Math.max(0, freshAt(host, timeUs) + count);
  host.freshUs = Math.max(host.freshUs, timeUs);
};
