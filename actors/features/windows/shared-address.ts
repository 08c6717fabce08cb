/**
 * Whether an address is shared by several clients, as that of a NAT, a proxy or a load balancer is. Blocking one attacker there
 * would block all of them.
 */
import { PACKET_MARK } from '#proto/flow-batch.ts';
import { isPrivateAt } from '#proto/private-networks.ts';
import { areVaried, countBits, sizeClassOf } from './answer-sizes.ts';
import { isAnsweredFlood, type Repeats } from './repeats.ts';
import type { Segment } from './segment.ts';
import { isWeb, type Turn } from './turn.ts';

/** Signs are gathered for so long, and count for as long again: so there is no moment at which all is forgotten. */
const PERIOD_S = 600;

/** Sets of bits, each of this period and of the one before. */
export type Clients = {
  /** Classes of the hop limits with which connections were completed. */
  systems: number;
  systemsBefore: number;
  /** Classes of the sizes of what web servers have answered. */
  sizes: number;
  sizesBefore: number;
  periodSecond: number;
  /** When it last passed on somebody else's web request from a private address; 0 = never. */
  proxySecond: number;
  /** When one of its windows last showed connections with many hosts; 0 = never. */
  busySecond: number;
  /** When it last was charged with requests or logins that another machine could have forged; 0 = never. */
  unprovenSecond: number;
  /** When one of its windows last showed health checks that reset their connections; 0 = never. */
  checkerSecond: number;
};

export const forgetClients = (clients: Clients): void => {
  clients.systems = clients.systemsBefore = clients.sizes = clients.sizesBefore = 0;
  clients.periodSecond = clients.proxySecond = clients.busySecond = clients.unprovenSecond = 0;
  clients.checkerSecond = 0;
};

const turnPeriod = (clients: Clients, second: number): void => {
  const pastS = second - clients.periodSecond;
  if (pastS <= PERIOD_S) return;
  const isNext = pastS <= 2 * PERIOD_S;
  clients.systemsBefore = isNext ? clients.systems : 0;
  clients.sizesBefore = isNext ? clients.sizes : 0;
  clients.systems = clients.sizes = 0;
  clients.periodSecond = second;
};

const UNPROVEN_SYSTEM = 8;

/** Heeds a packet of somebody who has begun its conversation. */
export const noteClient = (clients: Clients, p: Segment, turn: Turn, view: DataView): void => {
  if (turn.completed && p.ttl > 0) {
    turnPeriod(clients, p.second);
    // Systems begin at 64, 128 or 255, and no path is long enough to take one for the other.
    clients.systems |= p.ttl <= 64 ? 1 : p.ttl <= 128 ? 2 : 4;
  }
  // Anybody can keep a server waiting in the name of an address whose owner completes other connections.
  if (turn.stalled && !turn.isProven) {
    turnPeriod(clients, p.second);
    clients.systems |= UNPROVEN_SYSTEM;
  }
  const isPassedOn = (p.webMarks & PACKET_MARK.passedOn) !== 0;
  if (isPassedOn && isPrivateAt(view, p.sourceAt)) clients.proxySecond = p.second;
  // Of the own network all machines browse, and a router there shows by the many servers that it asks.
  if (turn.readBytes === 0 || !isWeb(turn) || isPrivateAt(view, p.sourceAt)) return;
  const size = sizeClassOf(turn.readBytes);
  if (size === 0) return;
  turnPeriod(clients, p.second);
  clients.sizes |= size;
};

/**
 * Heeds a packet of either side of a TCP conversation. Requests and logins count where only one direction is captured, so one machine
 * can make them up in the name of another: by what it acknowledges, or by rejecting logins that nobody has tried.
 */
export const noteUnproven = (clients: Clients, p: Segment, turn: Turn): void => {
  if (turn.isProven || turn.completed) return;
  const isLogin = turn.refusedLogins > 0 || turn.refusedForm !== 0;
  // A session of SSH or TLS is judged by its sizes when it closes.
  if (isLogin || turn.closed || (turn.readBytes > 0 && isWeb(turn))) {
    clients.unprovenSecond = p.second;
  }
};

/**
 * Heeds a connection or a request of which a flow record or a log shows no answer. They have no sequence numbers, so a forged ACK looks like
 * the right one. A server that is flooded fails to answer some requests, and that must not shield a source whose other requests prove it.
 */
export const noteUnanswered = (host: Clients & { repeats: Repeats }, second: number): void => {
  if (!isAnsweredFlood(host.repeats, second)) host.unprovenSecond = second;
};

/** It is a proxy or a balancer of the own network. A stranger who says that he passes requests on is not believed. */
export const isProxy = ({ proxySecond }: Clients, second: number): boolean =>
  proxySecond > 0 && second - proxySecond <= PERIOD_S;

/**
 * How many parties are behind the address at least. Where all machines are of one system, those who read pages are taken for
 * others than the one who attacks.
 */
export const clientKindsOf = (clients: Clients, second: number): number => {
  const isRead = areVaried(clients.sizes | clients.sizesBefore);
  const systems = countBits(clients.systems | clients.systemsBefore);
  return Math.max(systems, isRead || isProxy(clients, second) ? 2 : 0);
};

/** As long as the longest window. */
const BUSY_FOR_S = 60;

/** Whether others would be blocked with whoever attacks from the address. */
export const isShared = (clients: Clients, second: number): boolean =>
  (clients.busySecond > 0 && second - clients.busySecond <= BUSY_FOR_S) ||
  clientKindsOf(clients, second) > 1;
