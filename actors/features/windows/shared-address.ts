/**
 * Whether an address is shared by several clients, as that of a NAT, a proxy or a load balancer is. Blocking one attacker there
 * would block all of them.
 */
import { PACKET_MARK } from '#proto/flow-batch.ts';
import { isInternalAt, isPrivateAt } from '#proto/private-networks.ts';
import { areVaried, countBits, sizeClassOf } from './answer-sizes.ts';
import { isAnsweredFlood, type Repeats } from './repeats.ts';
import type { Segment } from './segment.ts';
import { isWeb, type Turn } from './turn.ts';

/** Evidence is gathered for one period and stays valid during the next, so that it never expires all at once. */
const PERIOD_S = 600;

/** The evidence of several clients behind an address. Each bit set is kept for the current and the previous period. */
export type Clients = {
  /** Classes of the hop limits with which connections were completed. */
  systems: number;
  systemsBefore: number;
  /** The class of the newest acknowledgement that was seen before its SYN-ACK. */
  earlySystem: number;
  /** The size classes of web responses. */
  sizes: number;
  sizesBefore: number;
  periodSecond: number;
  /** When it last passed on somebody else's web request from an internal address; 0 = never. */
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
  clients.checkerSecond = clients.earlySystem = 0;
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

/** Operating systems start with a TTL of 64, 128 or 255, and no path is long enough to confuse them. */
const systemOf = (ttl: number): number => (ttl <= 64 ? 1 : ttl <= 128 ? 2 : 4);

/** A late SYN-ACK has confirmed the client's acknowledgement, which may have been its last segment. */
export const noteOvertaken = (clients: Clients, second: number): void => {
  turnPeriod(clients, second);
  clients.systems |= clients.earlySystem;
};

/** Follows a packet from the initiator of a conversation. */
export const noteClient = (clients: Clients, p: Segment, turn: Turn, view: DataView): void => {
  if (turn.completed && p.ttl > 0) {
    turnPeriod(clients, p.second);
    clients.systems |= systemOf(p.ttl);
  }
  if (turn.engaged && p.ttl > 0) clients.earlySystem = systemOf(p.ttl);
  // An attacker can stall a server from a spoofed address whose real owner completes other connections.
  if (turn.stalled && !turn.isProven && !turn.completed) {
    turnPeriod(clients, p.second);
    clients.systems |= UNPROVEN_SYSTEM;
  }
  const isPassedOn = (p.webMarks & PACKET_MARK.passedOn) !== 0;
  if (isPassedOn && isInternalAt(p.home, view, p.sourceAt, p.destinationAt)) {
    clients.proxySecond = p.second;
  }
  // Private addresses are skipped: all internal machines browse, and an internal router is recognised by its many servers.
  // Named ones are not, because the public addresses of the site's NAT gateways are among them.
  if (turn.readBytes === 0 || !isWeb(turn) || isPrivateAt(view, p.sourceAt)) return;
  const size = sizeClassOf(turn.readBytes);
  if (size === 0) return;
  turnPeriod(clients, p.second);
  clients.sizes |= size;
};

/** Whether the packet shows a login or a request. A session of SSH or TLS is judged by its sizes when it closes. */
export const isForgeable = (turn: Turn): boolean =>
  turn.refusedLogins > 0 ||
  turn.refusedForm !== 0 ||
  turn.closed ||
  (turn.readBytes > 0 && isWeb(turn));

/**
 * Follows a packet from either side of a TCP conversation. Requests and logins count even if only one direction is captured, so one
 * machine can forge them for another, through its acknowledgement numbers or by rejecting logins that were never tried.
 */
export const noteUnproven = (clients: Clients, p: Segment, turn: Turn): void => {
  if (!turn.isProven && !turn.completed && isForgeable(turn)) clients.unprovenSecond = p.second;
};

/**
 * Notes a connection or a request that has no response in a flow record or a log. These have no sequence numbers, so a forged ACK
 * looks valid. A flooded server leaves some requests unanswered, which must not protect a source whose other requests prove its
 * address.
 */
export const noteUnanswered = (host: Clients & { repeats: Repeats }, second: number): void => {
  if (!isAnsweredFlood(host.repeats, second)) host.unprovenSecond = second;
};

/** Whether the host is an internal proxy or load balancer. An external host's claim to forward requests is not trusted. */
export const isProxy = ({ proxySecond }: Clients, second: number): boolean =>
  proxySecond > 0 && second - proxySecond <= PERIOD_S;

/**
 * A lower bound on the clients behind the address. Even if they all run the same operating system, ordinary browsing is presumed to
 * come from a client other than the attacker.
 */
export const clientKindsOf = (clients: Clients, second: number): number => {
  const isRead = areVaried(clients.sizes | clients.sizesBefore);
  const systems = countBits(clients.systems | clients.systemsBefore);
  return Math.max(systems, isRead || isProxy(clients, second) ? 2 : 0);
};

/** As long as the longest window. */
const BUSY_FOR_S = 60;

/** Whether blocking an attacker at this address would block other clients too. */
export const isShared = (clients: Clients, second: number): boolean =>
  (clients.busySecond > 0 && second - clients.busySecond <= BUSY_FOR_S) ||
  clientKindsOf(clients, second) > 1;
