/**
 * Sets that the firewall fills as packets pass. `clients` holds the addresses that completed a TCP handshake within the last hour. A
 * forged address cannot do that, so limits let these addresses through. `talkers` holds the senders of datagrams. `hits` counts the
 * packets from known clients that a policy stopped. `strangers` counts all other packets for each limited address; when there are few
 * of them, the attack is over. `translated` does the same for packets that had two destinations, by the pair of them. Pure.
 */

import type { Direction, Family } from '../firewall-rules.ts';
import { ADDRESSES_MAX } from '../policy-effects.ts';
import { CLIENT_MS, TALKER_MS } from '../regulars.ts';
import type { Element, SetSpec } from '../set-elements.ts';
import {
  addressField,
  addressType,
  FAMILIES,
  IS_TRANSLATED,
  OURS,
  originalField,
  timeoutText,
} from './table.ts';

export const clientsOf = (family: Family): string => `clients${family}`;
export const hitsOf = (family: Family): string => `hits${family}`;
export const talkersOf = (family: Family): string => `talkers${family}`;
export const strangersOf = (family: Family): string => `strangers${family}`;
export const translatedOf = (family: Family): string => `translated${family}`;

export const clientSets = (): readonly string[] =>
  FAMILIES.flatMap((family) =>
    [clientsOf, talkersOf, hitsOf, strangersOf, translatedOf].map((nameOf) => {
      const address = addressType(family);
      const type = nameOf === translatedOf ? `${address} . ${address}` : address;
      return (
        `add set ${OURS} ${nameOf(family)} { type ${type}; ` +
        `size ${ADDRESSES_MAX}; flags dynamic,timeout; timeout ${(nameOf === talkersOf ? TALKER_MS : CLIENT_MS) / 1000}s; }`
      );
    }),
  );

/** Matches senders that are neither known clients nor in `exempt`, if that set is given. */
export const isStranger = (family: Family, exempt?: SetSpec): string => {
  const sets = exempt === undefined ? [clientsOf(family)] : [clientsOf(family), exempt.name];
  return sets.map((name) => `${addressField(family, 'saddr')} != @${name}`).join(' ');
};

/** Counts a packet for the limited address, which is on this side of it. */
export const countStranger = (family: Family, side: 'saddr' | 'daddr'): string =>
  `update @${strangersOf(family)} { ${addressField(family, side)} counter }`;

export const countingChainOf = (family: Family): string => `count${family}`;

/**
 * Chains that count a packet for its destination. A translated packet meets only one of the limits on its two destinations, and the other
 * must not seem idle. The two may also be the same address, which a rule cannot test, so the pair is counted and the agent splits it.
 */
export const countingChains = (): readonly string[] =>
  FAMILIES.flatMap((family) => {
    const chain = `${OURS} ${countingChainOf(family)}`;
    const pair = `${originalField(family)} . ${addressField(family, 'daddr')}`;
    return [
      `add chain ${chain}`,
      `add rule ${chain} ${IS_TRANSLATED} update @${translatedOf(family)} { ${pair} counter } return`,
      `add rule ${chain} ${countStranger(family, 'daddr')}`,
    ];
  });

/** A connection is assured when both sides have answered each other. */
export const LEARNING: readonly string[] = FAMILIES.map((family) => {
  const source = addressField(family, 'saddr');
  const isConnected = 'meta l4proto tcp ct state established ct status assured';
  return `${isConnected} update @${clientsOf(family)} { ${source} }`;
});

/**
 * An untracked connection is never assured, but the host sends data only after a complete handshake. A bare ACK would prove nothing,
 * because the host also sends one in answer to forged packets.
 */
export const LEARNING_UNTRACKED: readonly string[] = FAMILIES.map((family) => {
  const isData = 'tcp flags & (syn | rst | psh | ack) == psh | ack';
  return `${isData} update @${clientsOf(family)} { ${addressField(family, 'daddr')} }`;
});

/** These rules come after the limits, because metered packets do not show which senders were active before an attack. */
export const NOTING_TALKERS: readonly string[] = FAMILIES.map((family) => {
  const source = addressField(family, 'saddr');
  return `meta l4proto != tcp update @${talkersOf(family)} { ${source} }`;
});

/**
 * The chain that stops the packets of a set. Hits are charged to the policies on their sender, so only inbound sets go through the chain
 * that counts them.
 */
export const endingOf = (direction: Direction, stage: string): string =>
  direction === 'in' ? `do_in_${stage}` : `do_${stage}`;

/** Rules that count packets from known clients, for the chains that drop or reject packets. */
export const COUNTING_HITS: readonly string[] = FAMILIES.map((family) => {
  const source = addressField(family, 'saddr');
  return `${source} @${clientsOf(family)} update @${hitsOf(family)} { ${source} counter }`;
});

/**
 * An element gets the full timeout, because the client's next packet renews it for the full time. With a shorter timeout, its expiry
 * would then exceed that timeout, and nft rejects a whole saved ruleset that contains such an element.
 */
const clientText = ({ key, expiresMs }: Element, atMs: number): string =>
  expiresMs - atMs >= CLIENT_MS
    ? key
    : `${key} timeout ${CLIENT_MS / 1000}s expires ${timeoutText(expiresMs - atMs)}`;

/** Adds known clients, such as the ones that the table held before it was replaced. */
export const rememberClients = (clients: readonly Element[], atMs: number): readonly string[] =>
  FAMILIES.flatMap((family) => {
    const own = clients.filter(
      ({ key, expiresMs }) => key.includes(':') === (family === 6) && expiresMs > atMs,
    );
    const texts = own.map((client) => clientText(client, atMs)).join(', ');
    return own.length === 0 ? [] : [`add element ${OURS} ${clientsOf(family)} { ${texts} }`];
  });

/** Adding an element that is there leaves its expiry as it is, so each one is deleted in between. The first add keeps that from failing. */
export const renewClients = (clients: readonly Element[], atMs: number): readonly string[] =>
  FAMILIES.flatMap((family) => {
    const own = clients.filter(({ key }) => key.includes(':') === (family === 6));
    if (own.length === 0) return [];
    const added = rememberClients(own, atMs);
    const keys = own.map(({ key }) => key).join(', ');
    return [...added, `delete element ${OURS} ${clientsOf(family)} { ${keys} }`, ...added];
  });
