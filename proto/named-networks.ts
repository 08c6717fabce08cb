/**
 * Large sites answer from many adjacent addresses, so a resolved name is associated with a network instead of an address. The
 * network, an IPv4 /24 or an IPv6 /48, is represented by a number that is never 0.
 */
import { isTranslatedAt } from './nat64.ts';

/** Represents an address that the capture has truncated. */
export const CUT_OFF = 1;

const V4 = 0x0100_0000;
const V6 = 0x8000_0000;

/** Returns the network of the 4-byte IPv4 address at `at`. */
export const networkAtV4 = (view: DataView, at: number): number => V4 | (view.getUint32(at) >>> 8);

/** Returns the network of the 16-byte IPv6 address at `at`. Its two parts are spread separately, or neighbours would cancel out. */
export const networkAtV6 = (view: DataView, at: number): number =>
  isTranslatedAt(view, at)
    ? networkAtV4(view, at + 12)
    : (V6 |
        (Math.imul(view.getUint32(at), 0x9e3779b1) ^
          Math.imul(view.getUint16(at + 4), 0x85ebca6b))) >>>
      0;

const V4_MAPPED = 0xffff;

/** Returns the network of an address in a record, which stores IPv4 as ::ffff:a.b.c.d. */
export const networkAt = (view: DataView, at: number): number =>
  view.getUint32(at) === 0 && view.getUint16(at + 10) === V4_MAPPED
    ? networkAtV4(view, at + 12)
    : networkAtV6(view, at);
