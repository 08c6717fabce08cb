/** Which addresses are internal: those that the Internet does not route, named ones, and public ones at the site of their peer. */
import { type HomeNetworks, isNamed, isNamedAt } from './home-networks.ts';
import type { Address } from './ip.ts';

const V4_MAPPED = 0xffff;

/**
 * Matches RFC 1918, 6598 and 3927, and IPv6 unique local (RFC 4193) and link-local addresses. `first` is bytes 0 and 1, `mark` is
 * bytes 10 and 11, and `a` and `b` are the first two octets of a mapped IPv4 address.
 */
const isUnrouted = (first: number, mark: number, a: number, b: number): boolean => {
  if (first !== 0) return (first & 0xfe00) === 0xfc00 || (first & 0xffc0) === 0xfe80;
  if (mark !== V4_MAPPED) return false;
  if (a === 10) return true;
  if (a === 172) return (b & 0xf0) === 16;
  if (a === 100) return (b & 0xc0) === 64;
  return (a === 192 && b === 168) || (a === 169 && b === 254);
};

/** Whether the 16 bytes at `at` are such an address. */
export const isPrivateAt = (view: DataView, at: number): boolean =>
  isUnrouted(
    view.getUint16(at),
    view.getUint16(at + 10),
    view.getUint8(at + 12),
    view.getUint8(at + 13),
  );

export const isPrivate = (address: Address): boolean =>
  isUnrouted(
    (address[0]! << 8) | address[1]!,
    (address[10]! << 8) | address[11]!,
    address[12]!,
    address[13]!,
  );

/** Whether the address at `at` is certain to be the site's own: it is private, or the operator has named its network. */
export const isLocalAt = (home: HomeNetworks, view: DataView, at: number): boolean =>
  isPrivateAt(view, at) || isNamedAt(home, view, at);

export const isLocal = (home: HomeNetworks, address: Address): boolean =>
  isPrivate(address) || isNamed(home, address);

/** Whether two addresses are in the same IPv4 /16 or IPv6 /48, which is about what one site has. */
export const haveOnePrefix = (view: DataView, a: number, b: number): boolean => {
  const first = view.getUint32(a);
  if (first !== view.getUint32(b) || view.getUint16(a + 4) !== view.getUint16(b + 4)) return false;
  // Bytes 10 to 13 are the mark of a mapped IPv4 address and its first two octets.
  return first !== 0 || view.getUint32(a + 10) === view.getUint32(b + 10);
};

/** A translator in front of IPv6-only servers maps the whole IPv4 Internet into a /96, usually one of the site's own (RFC 7755). */
export const mayBeTranslated = (view: DataView, at: number): boolean =>
  view.getUint32(at + 8) === 0 && view.getUint8(at + 12) !== 0;

/** An address that may end in an IPv4 address is judged by the /16 of that. */
const mayBeFromAfar = (view: DataView, at: number, peerAt: number): boolean =>
  mayBeTranslated(view, at) && view.getUint16(at + 12) !== view.getUint16(peerAt + 12);

/** Whether the address at `at` is internal to its peer. Networks with IPv6 or much IPv4 space have no private addresses. */
export const isInternalAt = (
  home: HomeNetworks,
  view: DataView,
  at: number,
  peerAt: number,
): boolean =>
  isLocalAt(home, view, at) ||
  (haveOnePrefix(view, at, peerAt) && !mayBeFromAfar(view, at, peerAt));
