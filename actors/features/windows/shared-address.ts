/** Whether others are behind an address, who would be blocked with whoever attacks from it: a NAT, a proxy, a balancer. */
import { PACKET_MARK } from '#proto/flow-batch.ts';
import { isPrivateAt } from '#proto/private-networks.ts';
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
};

export const forgetClients = (clients: Clients): void => {
  clients.systems = clients.systemsBefore = clients.sizes = clients.sizesBefore = 0;
  clients.periodSecond = clients.proxySecond = 0;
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

/** Less is a refusal, or word that nothing has changed. */
const READ_BYTES_MIN = 1_024;
/** Sizes of one class differ by less than a fifth, as those of a page that is made anew each time. */
const CLASSES_PER_DOUBLING = 4;
/** A few pages with their pictures have so many. Whoever floods or guesses gets the same answer again and again. */
const SIZES_MIN = 10;
/** ... of which the largest is 16 times the smallest. The answers to a flood of searches differ, too, but by less. */
const SIZES_APART_MIN = 4 * CLASSES_PER_DOUBLING;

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
  if (turn.readBytes < READ_BYTES_MIN || !isWeb(turn) || isPrivateAt(view, p.sourceAt)) return;
  turnPeriod(clients, p.second);
  const size = Math.floor(CLASSES_PER_DOUBLING * Math.log2(turn.readBytes / READ_BYTES_MIN));
  clients.sizes |= 1 << Math.min(31, size);
};

const countBits = (bits: number): number => {
  let count = 0;
  for (let rest = bits; rest !== 0; rest &= rest - 1) count += 1;
  return count;
};

/** `sizes`: bits of their classes. */
const arePages = (sizes: number): boolean => {
  const apart = Math.clz32(sizes & -sizes) - Math.clz32(sizes);
  return countBits(sizes) >= SIZES_MIN && apart >= SIZES_APART_MIN;
};

/** It is a proxy or a balancer of the own network. A stranger who says that he passes requests on is not believed. */
export const isProxy = ({ proxySecond }: Clients, second: number): boolean =>
  proxySecond > 0 && second - proxySecond <= PERIOD_S;

/**
 * How many parties are behind the address at least. Where all machines are of one system, those who read pages are taken for
 * others than the one who attacks.
 */
export const clientKindsOf = (clients: Clients, second: number): number => {
  const isRead = arePages(clients.sizes | clients.sizesBefore);
  const systems = countBits(clients.systems | clients.systemsBefore);
  return Math.max(systems, isRead || isProxy(clients, second) ? 2 : 0);
};
