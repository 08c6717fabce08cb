/** Tracks first fragments, so that later fragments of the same datagram are not counted a second time. */
import { renew } from '#proto/bounded-map.ts';

/** More first fragments than are under way at once. */
const FIRSTS_MAX = 1024;
const TCP_HEADER_BYTES_MAX = 60;

/** Maps the key that a datagram's fragments share to the number of contiguous bytes received. */
export type Firsts = Map<string, number>;

export const noteFirst = (firsts: Firsts, key: string, bytes: number): void =>
  renew(firsts, key, bytes, FIRSTS_MAX);

/** True for the next piece of a TCP header that was cut into fragments (RFC 1858), and only once for each. */
export const continuesHeader = (
  firsts: Firsts,
  key: string,
  from: number,
  bytes: number,
): boolean => {
  if (firsts.get(key) !== from || bytes === 0 || from + bytes > TCP_HEADER_BYTES_MAX) return false;
  firsts.set(key, from + bytes);
  return true;
};
