/**
 * Detects remote control. The client of a connection normally speaks first after a pause. If the server does so repeatedly and the
 * client always responds, the client is waiting for commands, whatever the protocol. Services that work like this by design have
 * their own ports.
 */

import { CLUE } from '#proto/clues.ts';
import { TCP } from '#proto/ip.ts';
import { holds, type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { watchedAt } from './clock.ts';
import { type Contact, has, isOpen, isUnheard } from './contact.ts';
import { type Hosts, isRare, MARK_LASTS_S } from './hosts.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';
import { isService, WEB } from './services.ts';
import { withSigns } from './signs.ts';

/** The totals for one host and one server port, since a connection to it began in an unknown protocol. */
type Lead = {
  orders: number;
  pulses: number;
  upBytes: number;
  downBytes: number;
  /** The times of the newest orders and pulses, s. Those that were saved without a time count from the next one. */
  orderedS?: readonly number[];
  pulsedS?: readonly number[];
};

export type Leads = {
  readonly leads: Kept<Lead>;
  /** By host, the peers with which it has such connections. A P2P node has many. */
  readonly partners: Lru<string, string[]>;
  /** By host and partner, the watched time of their latest traffic, s. Habits that an earlier version saved lack it. */
  metS?: Lru<string, number>;
};
export const newLeads = (pairsMax: number): Leads => ({
  leads: newKept(pairsMax),
  partners: newLru(),
});
const PARTNERS_MAX = 3;

const ORDERS_MIN = 3;
/** Servers that push updates are common internally and on web ports, but their clients send little. */
const ORDERS_USUAL_MIN = 4;
const TOLD_PER_ASKED = 2;
/** The minimum response per command. Command output is longer than an acknowledgement, such as a till's to its card terminal. */
const TOLD_BYTES_MIN = 32;
/** A VPN tunnel carries more than this. */
const TOLD_BYTES_MAX = 2e6;

export type Led = {
  readonly kind: 'orders' | 'pulses';
  readonly count: number;
  readonly countMin: number;
};

/** Idle IoT bots send and receive two bytes a minute. The keep-alives of vendors' software are longer. */
const PULSES_MIN = 6;
const PULSE_BYTES_MAX = 6;

const pulsesOf = ({ isBegun, upSegments, upBytes, downBytes }: Contact): number => {
  const bytesMax = PULSE_BYTES_MAX * upSegments;
  const isTiny = upBytes <= bytesMax && downBytes > 0 && downBytes <= bytesMax + PULSE_BYTES_MAX;
  // The keep-alives of TCP repeat one byte, whereas each message has new ones.
  const messages = Math.min(upSegments, upBytes);
  return isTiny && !isBegun && messages > 1 ? messages : 0;
};

/**
 * Whether the protocol is unknown, or is TLS with an untrusted certificate and no SNI. Clients that identify themselves are exempt:
 * one that draws on a remote display is sent its user's input, which looks like commands.
 */
const isStrange = (contact: Contact): boolean =>
  (isUnheard(contact) && !isOpen(contact)) || has(contact, CLUE.lone, CLUE.nameless);

/** Renews the contacted peer, and forgets the silent ones. Stray peers must not add up over months. */
const notePartner = (leads: Leads, { clock }: Hosts, { source, target, beganS }: Contact): void => {
  leads.metS ??= newLru();
  const { partners, metS } = leads;
  const { sizeMax } = leads.leads;
  const nowS = watchedAt(clock, beganS);
  const others = (peek(partners, source) ?? []).filter(
    (peer) => peer !== target && nowS - (peek(metS, source + peer) ?? nowS) <= MARK_LASTS_S,
  );
  const known = [...others.slice(-PARTNERS_MAX), target];
  for (const peer of known) {
    // A partner that was saved without a time counts from now.
    const atS = peer === target ? nowS : (peek(metS, source + peer) ?? nowS);
    touch(metS, source + peer, atS, (PARTNERS_MAX + 1) * sizeMax);
  }
  touch(partners, source, known, sizeMax);
};

const leadOf = ({ leads: kept, partners }: Leads, contact: Contact): Lead | undefined => {
  const { source, target, toPort } = contact;
  const isBegun = contact.isBegun && isStrange(contact);
  // Most hosts have no lead. `partners` shows that cheaply, because it has the same capacity and is renewed with the leads.
  if (!isBegun && !holds(partners, source)) return undefined;
  const key = `${source}${target}${toPort}`;
  if (!isBegun) return peek(kept.settled, key) ?? peek(kept.fresh, key);
  const lead = keptAt(kept, key, () => ({ orders: 0, pulses: 0, upBytes: 0, downBytes: 0 }));
  settleAt(kept, key);
  return lead;
};

/** Returns the number of answered commands or keep-alives, if the contacted server appears to control the host. */
export const obey = (
  leads: Leads,
  hosts: Hosts,
  contact: Contact,
  isInside: boolean,
): Led | undefined => {
  const { protocol, toPort, wakes, upSegments, upBytes, downBytes } = contact;
  const isWeb = WEB.has(toPort);
  if (protocol !== TCP || isService(toPort)) return undefined;
  // TLS on a web port is treated as ordinary web traffic.
  if (isWeb && has(contact, CLUE.hello)) return undefined;
  const lead = leadOf(leads, contact);
  if (lead === undefined) return undefined;
  notePartner(leads, hosts, contact);
  const answered = Math.min(wakes, upSegments);
  lead.orders += answered;
  const pulses = pulsesOf(contact);
  lead.pulses += pulses;
  lead.upBytes += upBytes;
  lead.downBytes += downBytes;
  if (wakes + pulses === 0) return undefined;
  lead.orderedS = withSigns(lead.orderedS ?? [], lead.orderedS ? answered : lead.orders, contact);
  lead.pulsedS = withSigns(lead.pulsedS ?? [], lead.pulsedS ? pulses : lead.pulses, contact);
  if (!isRare(hosts, contact.target, contact.source)) return undefined;
  if ((peek(leads.partners, contact.source)?.length ?? 0) > PARTNERS_MAX) return undefined;
  const { orders, orderedS, pulsedS } = lead;
  if (!isInside && !isWeb) {
    if (orderedS.length >= ORDERS_MIN)
      return { kind: 'orders', count: orders, countMin: ORDERS_MIN };
    if (pulsedS.length < PULSES_MIN) return undefined;
    return { kind: 'pulses', count: lead.pulses, countMin: PULSES_MIN };
  }
  const isTelling =
    lead.upBytes >= Math.max(TOLD_PER_ASKED * lead.downBytes, TOLD_BYTES_MIN * orders) &&
    lead.upBytes <= TOLD_BYTES_MAX;
  if (orderedS.length < ORDERS_USUAL_MIN || !isTelling) return undefined;
  return { kind: 'orders', count: orders, countMin: ORDERS_USUAL_MIN };
};
