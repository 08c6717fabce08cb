/** The names of our nftables table, and texts that several of its scripts share. Pure. */
import { effectName, type Family, WITH_PORTS } from '../firewall-rules.ts';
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

/** The destination that a packet had before the host translated it. */
export const originalField = (family: Family): string =>
  `ct original ${addressField(family, 'daddr')}`;

/** Answers are left out, because their connection has the same original destination. */
export const IS_TRANSLATED = 'ct status dnat ct direction original';

/** The part of the name that is shared by sets which differ only in their protocol. */
export const kindOf = (set: Pick<SetSpec, 'direction' | 'family' | 'effect' | 'shape'>): string =>
  `${set.direction}${set.family}_${effectName(set.effect)}_${set.shape}`;

type Field = { readonly type: string; readonly ofPacket: string; readonly original: string };
const PROTOCOL: Field = { type: 'inet_proto', ofPacket: 'meta l4proto', original: 'meta l4proto' };
const PORT: Field = {
  type: 'inet_service',
  ofPacket: 'th dport',
  original: 'ct original proto-dst',
};

/** The fields that an element has besides its address, by the shape of its set. */
const DETAILS: { readonly [shape: string]: readonly Field[] } = {
  proto: [PROTOCOL],
  port: [PROTOCOL, PORT],
  ports: [PORT],
};
const detailsOf = ({ shape }: SetSpec): readonly Field[] => DETAILS[shape] ?? [];

export const typeOf = (set: SetSpec): string =>
  [addressType(set.family), ...detailsOf(set).map(({ type }) => type)].join(' . ');

const keyOf = (set: SetSpec, side: 'saddr' | 'daddr'): string =>
  [addressField(set.family, side), ...detailsOf(set).map(({ ofPacket }) => ofPacket)].join(' . ');

/** Matches packets whose source or destination is in the set, with protocol and port where it has them. */
export const matchOf = (set: SetSpec, side: 'saddr' | 'daddr'): string => {
  const { name, protocol } = set;
  const match = `${keyOf(set, side)} @${name}`;
  return protocol === undefined ? match : `meta l4proto ${protocol} ${match}`;
};

/**
 * Matches packets whose destination was in the set before the host translated it, as it does for the published port of a container.
 * Packets whose new destination is in the set too are left out, so that none matches both this and `matchOf`.
 */
export const translatedMatchOf = (set: SetSpec): string => {
  const { family, name, protocol } = set;
  const details = detailsOf(set);
  // nft knows the type of the original port only in a rule that names protocols with ports.
  const protocols =
    protocol ?? (details.includes(PORT) ? `{ ${[...WITH_PORTS].join(', ')} }` : undefined);
  const original = [originalField(family), ...details.map((one) => one.original)].join(' . ');
  const match = `${keyOf(set, 'daddr')} != @${name} ${original} @${name}`;
  // The test for a translation comes first, because it is the cheapest and most packets fail it.
  return `${IS_TRANSLATED} ${protocols === undefined ? '' : `meta l4proto ${protocols} `}${match}`;
};

/** The matches for all packets that are sent to the set. */
export const destinationMatchesOf = (set: SetSpec): readonly string[] => [
  matchOf(set, 'daddr'),
  translatedMatchOf(set),
];

export const timeoutText = (ms: number): string =>
  `${Math.floor(ms / MS_PER_S)}s${Math.max(1, Math.floor(ms % MS_PER_S))}ms`;

export const addElements = (set: string, elements: readonly Element[], atMs: number): string => {
  const texts = elements.map(({ key, expiresMs }) =>
    Number.isFinite(expiresMs) ? `${key} timeout ${timeoutText(expiresMs - atMs)}` : key,
  );
  return `add element ${OURS} ${set} { ${texts.join(', ')} }`;
};
