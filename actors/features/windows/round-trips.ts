/**
 * Handshakes that began a moment ago, and whose last packet may still be on its way. When a crowd arrives within a second, or the
 * node starts beside a busy server, hundreds of them are open at once without any flood.
 */

/** Nearly all round trips on the Internet are shorter. A SYN fades with this time constant. */
const ROUND_TRIP_US = 250_000;

/** The faded count of the SYNs that a server got, as it was at `freshSynUs`. */
export type RoundTrips = { freshSyn: number; freshSynUs: number };

export const freshSynAt = ({ freshSyn, freshSynUs }: RoundTrips, timeUs: number): number =>
  freshSyn === 0 ? 0 : freshSyn * Math.exp(Math.min(0, freshSynUs - timeUs) / ROUND_TRIP_US);

export const noteSyn = (server: RoundTrips, timeUs: number): void => {
  server.freshSyn = freshSynAt(server, timeUs) + 1;
  server.freshSynUs = Math.max(server.freshSynUs, timeUs);
};
