/**
 * Which addresses belong to the monitored network. Private and named ones do, and so do others whose network talks to many others.
 * Wherever the sensor is, one end of nearly every conversation is local, so an external network is seen talking to hardly any other.
 */

import { FLOW, FLOW_MARK } from '#proto/flow-batch.ts';
import { type HomeNetworks, isNamed, NO_NETWORKS } from '#proto/home-networks.ts';
import type { Address } from '#proto/ip.ts';
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { endsInV4 } from '#proto/nat64.ts';
import { isLocal, isPrivate } from '#proto/private-networks.ts';
import { MARK_LASTS_S } from './hosts.ts';

const NETWORKS_MAX = 2_048;
/** A network that has talked to this many others within MARK_LASTS_S counts as local. */
const OTHERS_MIN = 24;

export type Home = {
  /** The networks that the current batch names. Each batch replaces them, so the saved ones have no effect. */
  named: HomeNetworks;
  /** Networks with which each public network has talked, up to OTHERS_MIN of them, the latest last. */
  readonly networks: Lru<string, string[]>;
  /** In the same order, when it last did so, in watched time, s. */
  readonly metS: Lru<string, number[]>;
  /** Domain controllers: hosts that receive Kerberos or LDAP connections (tries/domain.ts), each with the watched time of its last sign, s. */
  readonly controllers: Lru<string, number>;
};

export const newHome = (): Home => ({
  named: NO_NETWORKS,
  networks: newLru(),
  metS: newLru(),
  controllers: newLru(),
});

/** A cache of the names of the 65,536 IPv4 networks, which are needed several times per flow. */
const v4Names: (string | undefined)[] = new Array(65_536).fill(undefined);

/** An IPv4 /16 or an IPv6 /48: what one site or one provider's region has, roughly. */
export const networkOf = (address: Address): string => {
  if (!endsInV4(address)) return address.subarray(0, 6).join('.');
  const [a, b] = [address[12]!, address[13]!];
  const place = a * 256 + b;
  const known = v4Names[place] ?? `${a}.${b}`;
  v4Names[place] = known;
  return known;
};

/** A site whose prefix changes is a new network each time. Its earlier prefixes must not make the servers that it uses local. */
const meet = ({ networks, metS }: Home, network: string, other: string, nowS: number): void => {
  const others = peek(networks, network) ?? [];
  // What was saved without a time counts from now.
  const times = peek(metS, network) ?? others.map(() => nowS);
  const at = others.lastIndexOf(other);
  if (at >= 0) {
    others.splice(at, 1);
    times.splice(at, 1);
  }
  others.push(other);
  times.push(nowS);
  while (others.length > OTHERS_MIN || nowS - times[0]! > MARK_LASTS_S) {
    others.shift();
    times.shift();
  }
  touch(metS, network, times, NETWORKS_MAX);
  touch(networks, network, others, NETWORKS_MAX);
};

export const isHome = ({ named, networks }: Home, address: Address): boolean =>
  isLocal(named, address) || (peek(networks, networkOf(address))?.length ?? 0) >= OTHERS_MIN;

/** This is less than a day, so that a server is not seen talking to many prefixes of a site that gets a new one each night. */
const LATELY_S = 6 * 3_600;

const othersLately = ({ metS }: Home, address: Address, nowS: number): number =>
  peek(metS, networkOf(address))?.filter((atS) => nowS - atS < LATELY_S).length ?? 0;

/**
 * Whether a contact between two addresses that are not known to be local goes to the monitored network. A quiet public network takes
 * hours to count as local, but soon talks to more others than any of its visitors does. Otherwise its own servers could be
 * limited as C2.
 */
export const comesIn = (home: Home, from: Address, to: Address, nowS: number): boolean =>
  othersLately(home, to, nowS) > 2 * othersLately(home, from, nowS);

/** Learns from one conversation. `nowS` is watched time. */
export const acquaint = (home: Home, a: Address, b: Address, nowS: number): void => {
  if (isPrivate(a) || isPrivate(b)) return;
  const [own, other] = [networkOf(a), networkOf(b)];
  if (own === other) return;
  // A popular server talks to all networks of a large site, and that must not make it local.
  if (!isNamed(home.named, b)) meet(home, own, other, nowS);
  if (!isNamed(home.named, a)) meet(home, other, own, nowS);
};

/** Flows with these marks do not show reliably who initiated them and how they ended. */
const UNUSABLE =
  FLOW_MARK.addressUnknown | FLOW_MARK.timeUnknown | FLOW_MARK.oneWay | FLOW_MARK.exported;

/** Whether an internal host initiated the flow to an external one. */
export const goesOut = (home: Home, view: DataView, row: number): boolean =>
  (FLOW.get.marks(view, row) & UNUSABLE) === 0 &&
  !isHome(home, FLOW.address.destination(view, row)) &&
  isHome(home, FLOW.address.source(view, row));
