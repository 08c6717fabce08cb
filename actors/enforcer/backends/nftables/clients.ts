/**
 * Sets that the firewall fills by itself while packets pass. `clients` holds who has completed a TCP handshake within the
 * last hour: nobody can do that under a forged address, so limits let these addresses through. `talkers` holds who sends datagrams. `hits` counts the packets of
 * such clients that a policy stopped. `strangers` counts, for each limited address, the packets of everybody else: when
 * they are few, the attack is over. Pure.
 */

import type { Family } from '../firewall-rules.ts';
import { CLIENT_MS, TALKER_MS } from '../regulars.ts';
import type { Element } from '../set-elements.ts';
import { addressField, addressType, FAMILIES, OURS, timeoutText } from './table.ts';

/** A full set learns nobody new until others have expired. The agent reads all of them at each comparison. */
const ADDRESSES_MAX = 16_384;

export const clientsOf = (family: Family): string => `clients${family}`;
export const hitsOf = (family: Family): string => `hits${family}`;
export const talkersOf = (family: Family): string => `talkers${family}`;
export const strangersOf = (family: Family): string => `strangers${family}`;

export const clientSets = (): readonly string[] =>
  FAMILIES.flatMap((family) =>
    [clientsOf, talkersOf, hitsOf, strangersOf].map(
      (nameOf) =>
        `add set ${OURS} ${nameOf(family)} { type ${addressType(family)}; ` +
        `size ${ADDRESSES_MAX}; flags dynamic,timeout; timeout ${(nameOf === talkersOf ? TALKER_MS : CLIENT_MS) / 1000}s; }`,
    ),
  );

/** A connection is assured when both sides have answered each other. */
export const LEARNING: readonly string[] = FAMILIES.map((family) => {
  const source = addressField(family, 'saddr');
  const isConnected = 'meta l4proto tcp ct state established ct status assured';
  return `${isConnected} update @${clientsOf(family)} { ${source} }`;
});

/** At the end of the limits: what they look at says nothing about who was there before. */
export const NOTING_TALKERS: readonly string[] = FAMILIES.map((family) => {
  const source = addressField(family, 'saddr');
  return `meta l4proto != tcp update @${talkersOf(family)} { ${source} }`;
});

/** For the chains in which a packet ends that a policy stops. */
export const COUNTING_HITS: readonly string[] = FAMILIES.map((family) => {
  const source = addressField(family, 'saddr');
  return `${source} @${clientsOf(family)} update @${hitsOf(family)} { ${source} counter }`;
});

/**
 * The client's next packet renews it for the full time. With a shorter timeout of its own it would then expire after that timeout,
 * and nft refuses a saved ruleset with such an element as a whole.
 */
const clientText = ({ key, expiresMs }: Element, atMs: number): string =>
  expiresMs - atMs >= CLIENT_MS
    ? key
    : `${key} timeout ${CLIENT_MS / 1000}s expires ${timeoutText(expiresMs - atMs)}`;

/** Adds clients, as those that the table held before it was replaced. */
export const rememberClients = (clients: readonly Element[], atMs: number): readonly string[] =>
  FAMILIES.flatMap((family) => {
    const own = clients.filter(
      ({ key, expiresMs }) => key.includes(':') === (family === 6) && expiresMs > atMs,
    );
    const texts = own.map((client) => clientText(client, atMs)).join(', ');
    return own.length === 0 ? [] : [`add element ${OURS} ${clientsOf(family)} { ${texts} }`];
  });
