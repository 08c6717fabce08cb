/** Parses the addresses and networks in the settings, and matches clients against them. */
import { BlockList, isIP } from 'node:net';

const BITS = { 4: 32, 6: 128 } as const;

type Network = {
  readonly address: string;
  readonly bits: number;
  readonly family: 'ipv4' | 'ipv6';
};

const read = (text: string): Network | undefined => {
  const [, address = '', length] = /^([\d.:a-f]+)(?:\/(\d{1,3}))?$/i.exec(text) ?? [];
  const version = isIP(address);
  if (version !== 4 && version !== 6) return undefined;
  const bits = length === undefined ? BITS[version] : Number(length);
  return bits > BITS[version] ? undefined : { address, bits, family: `ipv${version}` };
};

export const isNetwork = (text: string): boolean => read(text) !== undefined;

/** Converts an IPv4-mapped IPv6 address to plain IPv4. */
export const plainAddress = (ip: string): string => ip.replace(/^::ffff:(?=[\d.]+$)/i, '');

/** Returns a test of whether an address is in one of the networks, which must all be valid. */
export const anyOf = (networks: readonly string[]): ((ip: string) => boolean) => {
  const list = new BlockList();
  for (const text of networks) {
    const { address, bits, family } = read(text)!;
    list.addSubnet(address, bits, family);
  }
  return (ip) => list.check(plainAddress(ip), isIP(plainAddress(ip)) === 6 ? 'ipv6' : 'ipv4');
};
