/** The setting of a scenario: an internal network, the Internet, and a capture point. */
import { type Random, random } from '#actors/telemetry/synthetic/random.ts';
import { contains, parseCidr, parseIp } from '#proto/ip.ts';
import { isPrivate } from '#proto/private-networks.ts';
import type { Address, LabPacket } from './packet.ts';

export type Scene = {
  readonly rng: Random;
  readonly packets: LabPacket[];
  readonly beganUs: number;
  /** Only inbound packets are captured, because replies take another route. */
  readonly oneWay: boolean;
  readonly isV6: boolean;
  /** Host `n` of the network, 1..250. */
  readonly inside: (n: number) => Address;
  /** Returns a random Internet address. */
  readonly outside: () => Address;
};

/** An activity: adds the packets of one occurrence that starts at `atUs`. */
export type Habit = (scene: Scene, atUs: number) => void;

export const address = (text: string): Address => {
  const bytes = parseIp(text);
  if (bytes === undefined) throw new Error(`${text} is no address`);
  return bytes;
};

/** 2026-01-05, a Monday. */
const BEGAN_US = 1_767_600_000e6;
/** First octets of allocated public IPv4 ranges. */
const PUBLIC = [23, 45, 62, 81, 93, 104, 131, 146, 159, 178, 185, 195, 203, 212] as const;

export type Views = {
  /** Variants of the scenario may be captured in one direction only. */
  readonly oneWay: boolean;
  /** Variants of the scenario may use IPv6. */
  readonly v6: boolean;
};

export const newScene = (seed: number, views: Views): Scene => {
  const rng = random(seed);
  const isV6 = rng.unit() < 0.15 && views.v6;
  const oneWay = rng.unit() < 0.2 && views.oneWay;
  const net = `${rng.pick(['10.3', '172.20', '192.168', '81.20'])}.${rng.between(0, 250)}`;
  const inside = (n: number): Address =>
    address(isV6 ? `2001:db8:1::${n.toString(16)}` : `${net}.${n}`);
  const outside = (): Address => {
    const byte = (): number => rng.between(1, 254);
    if (isV6) return address(`2001:db8:${byte().toString(16)}:${byte()}::${byte().toString(16)}`);
    return address(`${rng.pick(PUBLIC)}.${byte()}.${byte()}.${byte()}`);
  };
  const beganUs = BEGAN_US + rng.between(0, 86_400) * 1e6 + rng.between(0, 999_999);
  return { rng, packets: [], beganUs, oneWay, isV6, inside, outside };
};

/** The public address of the internal network when it is behind a NAT. */
export const NAT_ADDRESS = address('81.2.69.160');

/** Returns a test for whether an address is in the scene's internal network. */
export const insideOf = ({ inside }: Scene): ((address: Address) => boolean) => {
  const network = inside(1).subarray(0, 15);
  return (address) => network.every((byte, i) => byte === address[i]);
};

const PUBLIC_SITES = ['81.20.0.0/16', '2001:db8:1::/64'].map((text) => parseCidr(text)!);

/** Whether an address is in one of the ranges from which scenes draw their internal networks. */
export const isOfSite = (address: Address): boolean =>
  isPrivate(address) || PUBLIC_SITES.some((site) => contains(site, address));

/** The packets that pass the capture point. */
export const recorded = (scene: Scene): readonly LabPacket[] => {
  if (!scene.oneWay) return scene.packets;
  const isInside = insideOf(scene);
  return scene.packets.filter(({ to }) => isInside(to));
};

/** Log-uniform between both ends: an attacker's rates and sizes span powers of ten. */
export const spread = (rng: Random, low: number, high: number): number =>
  low * (high / low) ** rng.unit();

export const ephemeral = (rng: Random): number => rng.between(32_768, 60_999);
