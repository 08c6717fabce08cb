/**
 * Caches the text of addresses in records. A few hosts have most of the traffic, so the text is usually cached, and a map that is
 * keyed by it need not hash it again.
 */

import { hex } from './bytes.ts';
import { type Address, formatIp } from './ip.ts';

/** A power of two. An address shares its place with others; the newest has it. */
const PLACES = 4_096;

type At<T> = (view: DataView, at: number) => T;

/** `make`, for the address whose 16 bytes stand at a place; what was made last of each is there already. */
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

/** The address whose 16 bytes stand at `at`, as people write it. */
export const nameAt = remembering(formatIp);
/** The address itself, which outlives the record: not to be changed. */
export const addressAt = remembering((address) => address.slice());
/** The same in hexadecimal digits. */
export const digitsAt = remembering(hex);

type Pair = { readonly from: string; readonly to: string; readonly text: string };
const pairs: (Pair | undefined)[] = new Array(PLACES).fill(undefined);

/** The digits of two addresses that stand side by side, as one text: the same few hosts talk with each other again and again. */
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
