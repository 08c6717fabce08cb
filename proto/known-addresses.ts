/**
 * Caches the text of addresses in records. A few hosts have most of the traffic, so the text is usually cached, and a map that is
 * keyed by it need not hash it again.
 */

import { hex } from './bytes.ts';
import { type Address, formatIp } from './ip.ts';

/** The number of cache slots, a power of two. On a collision, the newer address replaces the older one. */
const PLACES = 4_096;

type At<T> = (view: DataView, at: number) => T;

/** Returns a function that applies `make` to the 16-byte address at an offset, and caches the results. */
export const remembering = <T extends string | Address>(make: (address: Address) => T): At<T> => {
  const words = new Int32Array(4 * PLACES);
  const made: (T | undefined)[] = new Array(PLACES).fill(undefined);
  return (view, at) => {
    const a = view.getInt32(at, true);
    const b = view.getInt32(at + 4, true);
    const c = view.getInt32(at + 8, true);
    const d = view.getInt32(at + 12, true);
    const mixed = Math.imul(a ^ Math.imul(b ^ Math.imul(c ^ d, 31), 31), 0x9e3779b1);
    const place = (Math.imul(mixed ^ d, 0x85ebca6b) >>> 16) & (PLACES - 1);
    const from = 4 * place;
    const known = made[place];
    const isSame =
      words[from] === a && words[from + 1] === b && words[from + 2] === c && words[from + 3] === d;
    if (known !== undefined && isSame) return known;
    const fresh = make(new Uint8Array(view.buffer, view.byteOffset + at, 16));
    words[from] = a;
    words[from + 1] = b;
    words[from + 2] = c;
    words[from + 3] = d;
    made[place] = fresh;
    return fresh;
  };
};

/** Returns the text form of the 16-byte address at an offset. */
export const nameAt = remembering(formatIp);
/** Returns a copy of the address that outlives the record. The copy is shared and must not be modified. */
export const addressAt = remembering((address) => address.slice());
/** Returns the address in hexadecimal. */
export const digitsAt = remembering(hex);

type Pair = { readonly from: string; readonly to: string; readonly text: string };
const pairs: (Pair | undefined)[] = new Array(PLACES).fill(undefined);

/** Returns two adjacent addresses as one hex string. It is cached, because the same few pairs of hosts keep recurring. */
export const pairDigitsAt: At<string> = (view, at) => {
  const [from, to] = [digitsAt(view, at), digitsAt(view, at + 16)];
  const mixed = Math.imul(view.getInt32(at + 12, true), 0x9e3779b1) ^ view.getInt32(at + 28, true);
  const place = (Math.imul(mixed, 0x85ebca6b) >>> 16) & (PLACES - 1);
  const known = pairs[place];
  if (known !== undefined && known.from === from && known.to === to) return known.text;
  const text = from + to;
  pairs[place] = { from, to, text };
  return text;
};
