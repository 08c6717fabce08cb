/**
 * Detects more ARP messages than any network needs. A host repeats a request once a second (RFC 1122, 2.3.2.1), and a network that
 * has just come up asks once for each host. A switching loop or an attack tool exceeds both.
 */

/** Mirror ports copy a broadcast several times, and a host that takes over an address announces it five times. */
const REPEATS_MAX = 20;
/** The burst size and the sustained rate that are allowed for all hosts together. */
const BURST_MAX = 4_096;
const PER_SECOND_MAX = 300;
/** Sets the size of the hash table of each second's messages. Colliding messages evict each other and count as new. */
const PLACE_BITS = 10;
/** The hosts of a link are in a few networks, even at a provider. Randomly forged senders are in ever new ones, counted as /16s. */
const NEW_NETWORKS = { burstMax: 256, perSecondMax: 20, knownS: 60 } as const;

export type ArpRates = {
  /** For each slot, the hash of its message and how often that message was seen in this second. */
  readonly hashes: Int32Array;
  readonly repeats: Uint32Array;
  second: number;
  /** A leaky bucket of all messages. */
  level: number;
  /** For each /16, the second until which it is known. */
  readonly knownUntil: Uint32Array;
  /** A leaky bucket of the requests from unknown networks. */
  strangers: number;
};

export const newArpRates = (): ArpRates => ({
  hashes: new Int32Array(1 << PLACE_BITS),
  repeats: new Uint32Array(1 << PLACE_BITS),
  second: 0,
  level: 0,
  knownUntil: new Uint32Array(1 << 16),
  strangers: 0,
});

/** Counts the sender's network, and returns whether it is one new network too many. */
const isForged = (rates: ArpRates, sender: number): boolean => {
  const { knownUntil, second } = rates;
  if (knownUntil[sender >>> 16]! <= second) {
    if (rates.strangers >= NEW_NETWORKS.burstMax) return true;
    rates.strangers += 1;
  }
  knownUntil[sender >>> 16] = second + NEW_NETWORKS.knownS;
  return false;
};

/** Counts a message from `sender` about `other`, both IPv4 addresses, and returns whether it is part of a storm. */
export const isOfStorm = (
  rates: ArpRates,
  sender: number,
  other: number,
  timeUs: number,
  isAsked: boolean,
): boolean => {
  const second = Math.floor(timeUs / 1e6);
  // Packets from several interfaces arrive slightly out of order, and time can jump back in merged captures.
  if (second > rates.second || second < rates.second - 1) {
    const passedS = Math.abs(second - rates.second);
    rates.level = Math.max(0, rates.level - passedS * PER_SECOND_MAX);
    rates.strangers = Math.max(0, rates.strangers - passedS * NEW_NETWORKS.perSecondMax);
    rates.second = second;
    rates.repeats.fill(0);
  }
  const hash = Math.imul(Math.imul(sender, 0x85ebca6b) ^ other, 0x9e3779b1);
  const place = hash >>> (32 - PLACE_BITS);
  const repeats = rates.hashes[place] === hash ? rates.repeats[place]! + 1 : 1;
  rates.hashes[place] = hash;
  rates.repeats[place] = repeats;
  if (repeats > REPEATS_MAX || rates.level >= BURST_MAX) return true;
  rates.level += 1;
  // With proxy ARP, a router answers in the name of any address, and the sensor may not see the request.
  return isAsked && isForged(rates, sender);
};
