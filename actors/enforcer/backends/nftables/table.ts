/** The names of our nftables table, and texts that several of its scripts share. Pure. */
import { effectName, type Family } from '../firewall-rules.ts';
import type { Element, SetSpec } from '../set-elements.ts';

export const FAMILY = 'inet';
export const TABLE = 'cybermesh';
export const OURS = `${FAMILY} ${TABLE}`;
export const FAMILIES: readonly Family[] = [4, 6];
const MS_PER_S = 1000;

export const addressType = (family: Family): string => (family === 4 ? 'ipv4_addr' : 'ipv6_addr');

/** The address field of a packet header, such as `ip saddr`. */
export const addressField = (family: Family, side: 'saddr' | 'daddr'): string =>
  `${family === 4 ? 'ip' : 'ip6'} ${side}`;

/** The part of the name that is shared by sets which differ only in their protocol. */
export const kindOf = (set: Pick<SetSpec, 'direction' | 'family' | 'effect' | 'shape'>): string =>
  `${set.direction}${set.family}_${effectName(set.effect)}_${set.shape}`;

type Field = { readonly type: string; readonly ofPacket: string };
const PROTOCOL: Field = { type: 'inet_proto', ofPacket: 'meta l4proto' };
const PORT: Field = { type: 'inet_service', ofPacket: 'th dport' };

/** The fields that an element has besides its address, by the shape of its set. */
const DETAILS: { readonly [shape: string]: readonly Field[] } = {
  proto: [PROTOCOL],
  port: [PROTOCOL, PORT],
  ports: [PORT],
};
const detailsOf = ({ shape }: SetSpec): readonly Field[] => DETAILS[shape] ?? [];

export const typeOf = (set: SetSpec): string =>
  [addressType(set.family), ...detailsOf(set).map(({ type }) => type)].join(' . ');

/** Matches packets whose source or destination is in the set, with protocol and port where it has them. */
export const matchOf = (set: SetSpec, side: 'saddr' | 'daddr'): string => {
  const { family, name, protocol } = set;
  const fields = [addressField(family, side), ...detailsOf(set).map(({ ofPacket }) => ofPacket)];
  const match = `${fields.join(' . ')} @${name}`;
  return protocol === undefined ? match : `meta l4proto ${protocol} ${match}`;
};

export const timeoutText = (ms: number): string =>
  `${Math.floor(ms / MS_PER_S)}s${Math.max(1, Math.floor(ms % MS_PER_S))}ms`;

export const addElements = (set: string, elements: readonly Element[], atMs: number): string => {
  const texts = elements.map(({ key, expiresMs }) =>
    Number.isFinite(expiresMs) ? `${key} timeout ${timeoutText(expiresMs - atMs)}` : key,
  );
  return `add element ${OURS} ${set} { ${texts.join(', ')} }`;
};
