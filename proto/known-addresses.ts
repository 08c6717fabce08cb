/**
 * Caches the text of addresses in records. A few hosts have most of the traffic, so the text is usually cached, and a map that is
 * keyed by it need not hash it again.
 */

import { hex } from './bytes.ts';
import { type Address, formatIp } from './ip.ts';

/**
 * The cache is set-associative. With one slot for each hash, two of five hosts in a network of 2,000 would share theirs, and keep
 * evicting each other.
 */
const SET_BITS = 11;
const WAYS = 4;
const SLOTS = WAYS << SET_BITS;

type At<T> = (view: DataView, at: number) => T;

/** Returns a function that applies `make` to the 16-byte address at an offset, and caches the results. */
export const remembering = <T extends string | Address>(make: (address: Address) => T): At<T> => {
  const words = new Int32Array(4 * SLOTS);
  const made: (T | undefined)[] = new Array(SLOTS).fill(undefined);
  /** By set, how often it has been written to, which gives its oldest slot. */
  const writes = new Uint8Array(SLOTS / WAYS);
  return (view, at) => {
    const a = view.getInt32(at, true);
    const b = view.getInt32(at + 4, true);
    const c = view.getInt32(at + 8, true);
    const d = view.getInt32(at + 12, true);
    const mixed = Math.imul(a ^ Math.imul(b ^ Math.imul(c ^ d, 31), 31), 0x9e3779b1);
    const set = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b) >>> (32 - SET_BITS);
    for (let slot = set * WAYS; slot < (set + 1) * WAYS; slot += 1) {
      const k = 4 * slot;
      if (words[k + 3] !== d || words[k + 2] !== c || words[k + 1] !== b || words[k] !== a)
        continue;
      const known = made[slot];
      if (known !== undefined) return known;
    }
    const fresh = make(new Uint8Array(view.buffer, view.byteOffset + at, 16));
    const slot = set * WAYS + (writes[set]!++ % WAYS);
    words[4 * slot] = a;
    words[4 * slot + 1] = b;
    words[4 * slot + 2] = c;
    words[4 * slot + 3] = d;
    made[slot] = fresh;
    return fresh;
  };
};

/** Returns the text form of the 16-byte address at an offset. */
export const nameAt = remembering(formatIp);
/** Returns a copy of the address that outlives the record. The copy is shared and must not be modified. */
export const addressAt = remembering((address) => address.slice());
/** Returns the address in hexadecimal. */
export const digitsAt = remembering(hex);

/** A power of two. On a collision, the newer pair replaces the older one. */
const PLACES = 4_096;

type Pair = { readonly from: string; readonly to: string; readonly text: string };
const pairs: (Pair | undefined)[] = new Array(PLACES).fill(undefined);

/** Returns two adjacent addresses as one hex string. It is cached, because the same few pairs of hosts keep recurring. */
export const pairDigitsAt: At<string> = (view, at) => {
  const [from, to] = [digitsAt(view, at), digitsAt(view, at + 16)];
  const mixed = Math.imul(view.getInt32(at + 12, true), 0x9e3779b1) ^ view.getInt32(at + 28, true);
  const place = (Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b) >>> 16) & (PLACES - 1);
  const known = pairs[place];
  if (known !== undefined && known.from === from && known.to === to) return known.text;
  const text = from + to;
  pairs[place] = { from, to, text };
  return text;
};
