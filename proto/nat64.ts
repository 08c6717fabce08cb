/**
 * An IPv6-only network reaches an IPv4 server at 64:ff9b::a.b.c.d (RFC 6052, 2.1). Taken as IPv6, all these servers would be one
 * network.
 */
import { type Address, type Cidr, contains, familyOf, isV4, parseCidr } from './ip.ts';

const TRANSLATED = parseCidr('64:ff9b::/96')!;

/** Whether the last four bytes are an IPv4 address, either mapped or translated. */
export const endsInV4 = (address: Address): boolean =>
  isV4(address) || contains(TRANSLATED, address);

/** Whether the 16 bytes at `at` are a translated address. */
export const isTranslatedAt = (view: DataView, at: number): boolean =>
  view.getUint32(at) === 0x0064_ff9b &&
  view.getUint32(at + 4) === 0 &&
  view.getUint32(at + 8) === 0;

/** The translated addresses of an IPv4 network; undefined for an IPv6 network. */
export const translatedForm = (network: Cidr): Cidr | undefined => {
  if (familyOf(network).family !== 4) return undefined;
  const address = network.address.slice();
  address.set(TRANSLATED.address.subarray(0, TRANSLATED.bits / 8));
  return { address, bits: network.bits };
};
