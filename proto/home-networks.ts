/** The networks that the operator has named as the site's own (`homeNetworks` of features). Their addresses count as private ones. */
import { type Address, type Cidr, masked, parseNetwork } from './ip.ts';

/** For each network, the four words of its address and then the four of its mask. */
export type HomeNetworks = Int32Array;
export const NO_NETWORKS: HomeNetworks = new Int32Array(0);

const NETWORK_WORDS = 8;
const ALL_ONES = new Uint8Array(16).fill(0xff);

const wordOf = (address: Address, at: number): number =>
  (address[at]! << 24) | (address[at + 1]! << 16) | (address[at + 2]! << 8) | address[at + 3]!;

const wordsOf = ({ address, bits }: Cidr): number[] =>
  [address, masked(ALL_ONES, bits)].flatMap((one) => [0, 4, 8, 12].map((at) => wordOf(one, at)));

/** Leaves out texts that are neither a network nor an address. */
export const homeNetworksOf = (texts: readonly string[]): HomeNetworks =>
  Int32Array.from(texts.flatMap((text) => parseNetwork(text) ?? []).flatMap(wordsOf));

/** Each batch carries the networks of its site, so that features and the engines cannot disagree about them. */
export type WithHome = { readonly home?: Uint8Array | undefined };

export const withHome = (home: HomeNetworks): WithHome =>
  home.length === 0 ? {} : { home: new Uint8Array(home.buffer) };

export const homeNetworksIn = ({ home }: WithHome): HomeNetworks =>
  home === undefined ? NO_NETWORKS : new Int32Array(new Uint8Array(home).buffer);

/**
 * A translator in front of IPv6-only servers maps the whole IPv4 Internet into a /96, usually one of the site's own (RFC 7755). So an
 * address that may end in an IPv4 address matches only a network that is narrower than that.
 */
const matches = (home: HomeNetworks, a: number, b: number, c: number, d: number): boolean => {
  const mayBeTranslated = c === 0 && d >>> 24 !== 0;
  for (let at = 0; at < home.length; at += NETWORK_WORDS) {
    // The last word tells IPv4 networks apart, and the first one most IPv6 networks.
    if ((d & home[at + 7]!) !== home[at + 3] || (a & home[at + 4]!) !== home[at]) continue;
    if ((b & home[at + 5]!) !== home[at + 1] || (c & home[at + 6]!) !== home[at + 2]) continue;
    if (!mayBeTranslated || home[at + 7] !== 0) return true;
  }
  return false;
};

/** Whether the 16 bytes at `at` are an address of these networks. */
export const isNamedAt = (home: HomeNetworks, view: DataView, at: number): boolean =>
  home.length > 0 &&
  matches(
    home,
    view.getInt32(at),
    view.getInt32(at + 4),
    view.getInt32(at + 8),
    view.getInt32(at + 12),
  );

export const isNamed = (home: HomeNetworks, address: Address): boolean =>
  home.length > 0 &&
  matches(home, wordOf(address, 0), wordOf(address, 4), wordOf(address, 8), wordOf(address, 12));
