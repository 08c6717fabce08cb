/**
 * Detection that takes minutes to days: whom a host contacts, how much it uploads, and where it logs in. Each finished flow updates
 * the habits of its initiator, and is flagged if it completes a suspicious pattern.
 */

import { hex } from '#proto/bytes.ts';
import type { EstimatedFlood } from '#proto/estimated-flood.ts';
import { floatsOf, recordsOf, WINDOW, windowSide } from '#proto/flow-batch.ts';
import { holds, type Lru, newLru, peek, touch } from '#proto/lru.ts';
import type { Threat } from '#proto/threats.ts';
import type { MathConfig } from '../config.ts';
import { type Customs, newCustoms } from '../forest/customs.ts';
import { type Fetches, isAfterProgram } from './after-program.ts';
import { type Callbacks, listen, newCallbacks } from './callbacks.ts';
import { tick, watchedNow } from './clock.ts';
import { type Contact, contactOf } from './contact.ts';
import { type Control, grasp, newControl } from './control.ts';
import { type DeadEnds, heedDeadEnd } from './dead-ends.ts';
import { type Doubts, doubt, newDoubts } from './doubts.ts';
import { addGuesses, type Guesses, guessesOf } from './guesses.ts';
import { acquaint, comesIn, type Home, isHome, networkOf, newHome } from './home.ts';
import {
  type Host,
  type Hosts,
  hostAt,
  newHosts,
  noteAudience,
  noteRole,
  suspect,
} from './hosts.ts';
import { heedKnock, type Knocks } from './knocks.ts';
import { type Leads, newLeads, obey } from './leads.ts';
import { heedMail, heedReader, type Mailings, type Readers } from './mailings.ts';
import { type Names, newNames, overhear, search } from './names.ts';
import { type Guarded, newTakings, type Takings, takeAway } from './open-stores.ts';
import { heedOrders, isBlindAt, newOrders, type Orders } from './orders.ts';
import { hearPings, type Pings } from './pings.ts';
import { isPutOutside } from './put-files.ts';
import { type Reading, relationOf } from './reading.ts';
import {
  AFTER_PROGRAM,
  ASKED_DROP_PLACE,
  ofCallbacks,
  ofChannel,
  ofDoubts,
  ofGrasp,
  ofGuesses,
  ofKeys,
  ofKnocks,
  ofLed,
  ofMailing,
  ofOrder,
  ofPages,
  ofPings,
  ofSearch,
  ofShares,
  ofSpread,
  ofStrangers,
  ofSwarm,
  ofTaking,
  ofTheft,
  ofTunnel,
  ofUpload,
  PUT_OUTSIDE,
  type Reasons,
} from './reasons.ts';
import { hearTunnel, newTunnels, type Tunnels } from './resolver-tunnels.ts';
import { heedPage, newSamePages, type SamePages } from './same-page.ts';
import { follow, newShares, openShares, type Shares } from './spread.ts';
import { heedKeys, newStrangeKeys, type StrangeKeys } from './strange-keys.ts';
import { type Strangers, seek } from './strangers.ts';
import { type Swarms, swarm } from './swarm.ts';
import { carryOff, gather, isInbox, newThefts, type Thefts } from './thefts.ts';
import { newUploads, type Uploads, weigh } from './uploads.ts';

export type Accusation = {
  /** Row of the flow in its batch; windows follow the flows. */
  readonly subject: number;
  readonly threat: Threat;
  /** The first reason has reached its limit. */
  readonly reasons: Reasons;
  /** Unless it is `both`, the other end is one of many, or a bystander. */
  readonly about: 'source' | 'target' | 'both';
  readonly flood?: EstimatedFlood;
};

export type Habits = {
  readonly home: Home;
  readonly hosts: Hosts;
  readonly callbacks: Callbacks;
  readonly uploads: Uploads;
  readonly names: Names;
  readonly orders: Orders;
  readonly control: Control;
  readonly leads: Leads;
  readonly keys: StrangeKeys;
  readonly pages: SamePages;
  readonly shares: Shares;
  readonly fetches: Fetches;
  readonly strangers: Strangers;
  readonly guesses: Guesses;
  readonly doubts: Doubts;
  readonly deadEnds: DeadEnds;
  readonly swarms: Swarms;
  readonly thefts: Thefts;
  readonly pings: Pings;
  readonly mailings: Mailings;
  readonly readers: Readers;
  readonly knocks: Knocks;
  readonly takings: Takings;
  readonly guarded: Guarded;
  readonly tunnels: Tunnels;
  readonly customs: Customs;
  readonly reading?: Reading;
  /** By flow, the newest findings in this source. They are repeated if it is interrupted, because they may be unpublished. */
  readonly found: Lru<string, readonly Accusation[]>;
  /** The latest end of a flow in capture time, s. */
  newestS: number;
  /** An earlier run counted the flows up to this time, s. They are skipped if the source repeats them after a restart. */
  countedS: number;
};

export const newHabits = ({ habitHostsMax, habitPairsMax }: MathConfig): Habits => ({
  home: newHome(),
  hosts: newHosts(habitHostsMax),
  callbacks: newCallbacks(habitPairsMax),
  uploads: newUploads(habitPairsMax),
  names: newNames(habitPairsMax),
  orders: newOrders(habitPairsMax),
  control: newControl(habitPairsMax),
  leads: newLeads(habitPairsMax),
  keys: newStrangeKeys(habitPairsMax),
  pages: newSamePages(habitPairsMax),
  shares: newShares(habitHostsMax),
  fetches: new Map(),
  strangers: newLru(),
  guesses: newLru(),
  doubts: newDoubts(habitPairsMax),
  deadEnds: newLru(),
  swarms: newLru(),
  thefts: newThefts(habitPairsMax),
  pings: new Map(),
  mailings: newLru(),
  readers: newLru(),
  knocks: newLru(),
  takings: newTakings(habitPairsMax),
  guarded: newLru(),
  tunnels: newTunnels(habitPairsMax),
  customs: newCustoms(),
  found: newLru(),
  newestS: 0,
  countedS: 0,
});

/** Sources discard flows that arrive later than this, so no flow is repeated once capture time has advanced this far. */
const LATE_MAX_S = 900;

/** A longer silence between two epochs is time in which the sensor was off. */
const RESTART_S = 900;

/** Returns the habits for a restarted source: the existing ones if it continues the same traffic, and otherwise empty ones. */
export const resume = (config: MathConfig, habits: Habits, reading: Reading): Habits => {
  const relation = relationOf(habits, reading);
  if (relation === 'other') return { ...newHabits(config), reading };
  if (reading.first.beganS > habits.newestS) tick(habits.hosts.clock, reading.first, RESTART_S);
  if (relation === 'repeats') return { ...habits, reading, countedS: habits.newestS };
  return { ...habits, reading, found: newLru(), countedS: 0 };
};

const FOUND_MAX = 4_096;

const flowKey = ({ source, target, fromPort, toPort, beganS }: Contact): string =>
  `${source}${target}${fromPort}>${toPort}@${beganS}`;

const isCounted = (habits: Habits, { endedS }: Contact): boolean => {
  if (endedS > habits.countedS + LATE_MAX_S) habits.countedS = 0;
  return endedS <= habits.countedS;
};

/** Checks for DNS tunnels and generated domains. The queried resolver is only a bystander. */
const judgeNames = (
  { names, hosts }: Habits,
  host: Host,
  contact: Contact,
  subject: number,
): Accusation[] => {
  const channel = overhear(names, hosts, host, contact);
  const lost = search(host, contact);
  const reasons = channel ? ofChannel(channel) : lost && ofSearch(lost);
  if (reasons === undefined) return [];
  suspect(host, 'callbacks', contact.beganS);
  const threat = channel?.isOneWay === true ? 'data_exfil' : 'malware_c2';
  return [{ subject, threat, reasons, about: 'source' }];
};

type Lead = Pick<Accusation, 'reasons' | 'about'>;

const against = (about: Lead['about'], reasons: Reasons | undefined): Lead | undefined =>
  reasons && { reasons, about };

/** Returns the signs that the host is controlled by the contacted server, or by a server among decoys. */
const judgeLead = (
  { hosts, orders, leads, keys, pages, fetches, doubts, deadEnds, readers }: Habits,
  host: Host,
  contact: Contact,
  isInside: boolean,
): Lead | undefined => {
  const order = heedOrders(orders, hosts, contact, isInside);
  const led = obey(leads, hosts, contact, isInside);
  const strange = heedKeys(keys, hosts, contact, isInside);
  const page = isInside ? undefined : heedPage(pages, contact);
  const points = doubt(doubts, hosts, contact, isInside, { fetches, deadEnds, readers });
  const own = (order && ofOrder(order)) ?? (led && ofLed(led)) ?? (strange && ofKeys(strange));
  const lead =
    against('both', own) ??
    against('source', page && ofPages(page)) ??
    against(
      'both',
      !isInside && isAfterProgram(fetches, hosts, contact) ? AFTER_PROGRAM : undefined,
    ) ??
    against('both', points && ofDoubts(points));
  if (lead !== undefined) suspect(host, 'orders', contact.beganS);
  return lead;
};

/** Checks a contact between two internal hosts. */
const judgeInside = (habits: Habits, host: Host, contact: Contact): Reasons | undefined => {
  const { hosts, control } = habits;
  const peer = hostAt(hosts, contact.target, contact.beganS);
  if (contact.asks !== undefined) noteRole(peer, 'answersNames');
  gather(habits.thefts, hosts.sizeMax, contact);
  const held = grasp(control, contact);
  const lead = judgeLead(habits, host, contact, true);
  const opened = openShares(habits.shares, contact);
  if (held !== undefined || opened !== undefined) suspect(host, 'orders', contact.beganS);
  const begun = follow(host, peer, contact);
  if (held !== undefined) return ofGrasp(held);
  if (lead !== undefined) return lead.reasons;
  if (opened !== undefined) return ofShares(opened);
  return begun === undefined ? undefined : ofSpread(begun, host);
};

const judgeOutside = (
  config: MathConfig,
  habits: Habits,
  host: Host,
  contact: Contact,
): Omit<Accusation, 'subject'>[] => {
  const { hosts, callbacks, uploads, thefts } = habits;
  // All traffic counts towards an address's popularity, even if no detector examines it: mail, DNS, and updates from a CDN.
  noteAudience(hosts, contact.target, contact.source);
  const lead = judgeLead(habits, host, contact, false);
  const servers = heedMail(habits.mailings, hosts.sizeMax, contact);
  const regular = contact.isCall ? listen(callbacks, hosts, host, contact) : undefined;
  const isMeasured = !Number.isNaN(contact.upBytes + contact.downBytes);
  const upload = isMeasured
    ? weigh(uploads, hosts, host, contact, config.uploadMinBytes)
    : undefined;
  const sites =
    host.isCalled === true ? undefined : heedKnock(habits.knocks, hosts.sizeMax, contact);
  const parts = hearTunnel(habits.tunnels, contact);
  const isBlind = isBlindAt(habits.orders, contact);
  const theft = isMeasured ? carryOff(thefts, hosts, contact, isBlind) : undefined;
  // These patterns involve many servers or a public service. A policy against such a server would only hit its other users.
  const ofHost =
    (servers === undefined ? undefined : ofMailing(servers)) ??
    (sites === undefined ? undefined : ofKnocks(sites)) ??
    (parts === undefined ? undefined : ofTunnel(parts)) ??
    (theft !== undefined && isInbox(theft, contact) ? ASKED_DROP_PLACE : undefined);
  const called =
    lead ?? against('both', regular && ofCallbacks(regular)) ?? against('source', ofHost);
  const taken = upload ? ofUpload(upload, config.uploadMinBytes) : theft && ofTheft(theft);
  return [
    ...(called ? [{ threat: 'malware_c2', ...called } as const] : []),
    ...(taken ? [{ threat: 'data_exfil', reasons: taken, about: 'both' } as const] : []),
  ];
};

/** Checks a connection from an external host to an internal one. */
const judgeStranger = (
  { home, hosts, takings, guarded }: Habits,
  contact: Contact,
  subject: number,
): Accusation[] => {
  const { target, beganS } = contact;
  if (holds(hosts.known, target)) noteRole(hostAt(hosts, target, beganS), 'isCalled');
  const bytes = takeAway(takings, guarded, home.named, contact);
  if (bytes === undefined) return [];
  return [{ subject, threat: 'data_exfil', reasons: ofTaking(bytes), about: 'both' }];
};

const judgeContact = (
  config: MathConfig,
  habits: Habits,
  contact: Contact,
  subject: number,
): Accusation[] => {
  const { home, hosts } = habits;
  const nowS = watchedNow(hosts.clock);
  acquaint(home, contact.from, contact.to, nowS);
  const isNear = networkOf(contact.from) === networkOf(contact.to);
  const staysIn = isHome(home, contact.to) || isNear;
  // Inbound attacks are detected in windows, except for those that are too slow for a window.
  if (!isHome(home, contact.from) && !isNear) {
    const logins = guessesOf(habits.guesses, contact);
    if (logins !== undefined) {
      return [{ subject, threat: 'brute_force', reasons: ofGuesses(logins), about: 'both' }];
    }
    if (staysIn || comesIn(home, contact.from, contact.to, nowS))
      return judgeStranger(habits, contact, subject);
  }
  const host = hostAt(hosts, contact.source, contact.beganS);
  heedReader(habits.readers, hosts.sizeMax, contact, nowS);
  const named = judgeNames(habits, host, contact, subject);
  if (named.length > 0) return named;
  if (!staysIn) {
    const found = judgeOutside(config, habits, host, contact);
    return found.map((one) => ({ subject, ...one }));
  }
  const reasons = judgeInside(habits, host, contact);
  return reasons ? [{ subject, threat: 'malware_c2', reasons, about: 'source' }] : [];
};

/** A host is suspected after it has rejected this many logins within a minute. */
const GUESSES_MIN = 12;

/** Counts failed logins, and marks the target of password guessing as suspect, because a guess may have succeeded. */
export const heedGuesses = (habits: Habits, aggregates: Uint8Array, windows: number): void => {
  const { home, hosts, guesses } = habits;
  const view = recordsOf(aggregates);
  for (let row = 0; row < windows; row += 1) {
    const isSource = windowSide(view, row) === 'source';
    if (isSource) addGuesses(guesses, home, view, row, hosts.sizeMax);
    if (isSource || WINDOW.get.authSessions(view, row) < GUESSES_MIN) continue;
    const address = WINDOW.address.address(view, row);
    if (!isHome(home, address)) continue;
    const atS = WINDOW.get.lastMs(view, row) / 1000;
    suspect(hostAt(hosts, hex(address), atS), 'guessedPasswords', atS);
  }
};

export type Flows = {
  readonly flows: number;
  readonly vectors: Uint8Array;
  readonly columns: Uint8Array;
};

/** Runs the detectors that also examine unanswered flows and ICMP. */
const judgeFlow = (
  habits: Habits,
  view: DataView,
  row: number,
  vectors: Float32Array,
): Accusation[] => {
  const { home, hosts } = habits;
  heedDeadEnd(habits.deadEnds, home, hosts.sizeMax, view, row);
  const networks = seek(habits.strangers, home, hosts, view, row, vectors);
  const peers = swarm(habits.swarms, home, hosts.sizeMax, view, row);
  const told = hearPings(habits.pings, view, row);
  const of = (threat: Threat, reasons: Reasons, about: Accusation['about']): Accusation[] => [
    { subject: row, threat, reasons, about },
  ];
  if (isPutOutside(home, view, row)) return of('data_exfil', PUT_OUTSIDE, 'both');
  if (networks !== undefined) return of('malware_c2', ofStrangers(networks), 'source');
  if (peers !== undefined) return of('malware_c2', ofSwarm(peers), 'source');
  return told === undefined ? [] : of('data_exfil', ofPings(told), 'both');
};

export const judgeHabits = (config: MathConfig, habits: Habits, batch: Flows): Accusation[] => {
  const vectors = floatsOf(batch.vectors);
  const columns = recordsOf(batch.columns);
  const accusations: Accusation[] = [];
  for (let row = 0; row < batch.flows; row += 1) {
    accusations.push(...judgeFlow(habits, columns, row, vectors));
    const contact = contactOf(columns, row, vectors);
    if (contact === undefined) continue;
    if (isCounted(habits, contact)) {
      const before = peek(habits.found, flowKey(contact)) ?? [];
      accusations.push(...before.map((one) => ({ ...one, subject: row })));
      continue;
    }
    const hasJumped = tick(habits.hosts.clock, contact);
    habits.newestS = hasJumped ? contact.endedS : Math.max(habits.newestS, contact.endedS);
    const found = judgeContact(config, habits, contact, row);
    if (found.length > 0) {
      touch(habits.found, flowKey(contact), found, FOUND_MAX);
    }
    accusations.push(...found);
  }
  return accusations;
};
