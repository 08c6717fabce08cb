/**
 * Detects ARP sweeps (RFC 826). Every host asks for a few neighbours, and those requests are ignored. If one asks for dozens that do
 * not exist, they count as failed attempts, because that is all that a scan of the local network shows for dead hosts. The messages
 * of a storm (arp-storm.ts) become packets to the broadcast address.
 */
import { renew } from '#proto/bounded-map.ts';
import { PACKET } from '#proto/flow-batch.ts';
import { ARP_PROTOCOL } from '#proto/ip.ts';
import { isPrivateAt } from '#proto/private-networks.ts';
import { type ArpRates, isOfStorm, newArpRates } from './arp-storm.ts';
import type { Frame } from './framing.ts';

const { offset: P, size: SIZE } = PACKET;

const BROADCAST = 0xffff_ffff;

/** Ethernet, IPv4, and the lengths of their addresses; an operation follows. */
const HEAD = 0x0001_0800;
const LENGTHS = 0x0604;
const MESSAGE_BYTES = 28;
/** The ARP message starts within this many bytes, which covers the longest link header with tags. */
const BEGINS_BEFORE = 40;
const ASKS = 1;
const ANSWERS = 2;
const SENDER_AT = 14;
const WANTED_AT = 24;

/** Routers send requests on behalf of other hosts, so a few unanswered requests within a minute do not count. */
const WITHIN_US = 60e6;
const WANTED_MIN = 40;
/**
 * A host that many others ask for is probably a router, and counts only if it sweeps a whole network. Replies to it are unicast, so a
 * sensor elsewhere sees only its requests.
 */
const OF_ROUTER_MIN = 200;
const SEEKERS_MIN = 5;
/** They must ask within a week, because over the months that many ask for any host. */
const SOUGHT_US = 7 * 86_400e6;
const WANTED_KEPT = 4_096;
const ASKERS_MAX = 256;

type Asker = {
  sinceUs: number;
  readonly wanted: Set<number>;
  /** The hosts that have asked for this host, up to SEEKERS_MIN, and when each last did. */
  readonly seekers: Map<number, number>;
};
/** By address, the least recent first. */
type Askers = Map<number, Asker>;

export type Neighbours = { readonly askers: Askers; readonly rates: ArpRates };

export const newNeighbours = (): Neighbours => ({ askers: new Map(), rates: newArpRates() });

const messageAt = ({ view, at, captured }: Frame): number => {
  const last = Math.min(at + BEGINS_BEFORE, at + captured - MESSAGE_BYTES);
  for (let from = at; from <= last; from += 2) {
    if (view.getUint32(from) === HEAD && view.getUint16(from + 4) === LENGTHS) return from;
  }
  return -1;
};

const askerAt = (askers: Askers, address: number, timeUs: number): Asker => {
  const known = askers.get(address);
  const isRecent = known !== undefined && Math.abs(timeUs - known.sinceUs) <= WITHIN_US;
  const seekers = known?.seekers ?? new Map<number, number>();
  const asker = isRecent ? known : { sinceUs: timeUs, wanted: new Set<number>(), seekers };
  renew(askers, address, asker, ASKERS_MAX);
  return asker;
};

const putAddress = (out: DataView, at: number, address: number): void => {
  out.setUint16(at + 10, 0xffff, true);
  out.setUint32(at + 12, address);
};

type Message = {
  readonly isAsked: boolean;
  readonly sender: number;
  readonly other: number;
  readonly timeUs: number;
};

/** A router keeps its role, because a host that stays on refreshes its cache by unicast, which the sensor may not see. */
const noteSeeker = (seekers: Asker['seekers'], { sender, timeUs }: Message): void => {
  if (seekers.size >= SEEKERS_MIN) return;
  for (const [one, atUs] of seekers) if (timeUs - atUs > SOUGHT_US) seekers.delete(one);
  seekers.set(sender, timeUs);
};

/** Counts the message, and returns whether it is part of a sweep. */
const isOfSearch = (askers: Askers, message: Message): boolean => {
  const { isAsked, sender, other, timeUs } = message;
  // Ignore address probes and gratuitous ARP.
  if (sender === 0 || sender === other) return false;
  const asker = askerAt(askers, isAsked ? sender : other, timeUs);
  if (!isAsked) asker.wanted.delete(sender);
  else if (asker.wanted.size < WANTED_KEPT) asker.wanted.add(other);
  const sought = isAsked ? askers.get(other)?.seekers : undefined;
  if (sought !== undefined) noteSeeker(sought, message);
  const isRouter = asker.seekers.size >= SEEKERS_MIN;
  return asker.wanted.size >= (isRouter ? OF_ROUTER_MIN : WANTED_MIN);
};

const putPacket = (out: DataView, base: number, source: number, destination: number): void => {
  for (let i = 0; i < SIZE; i += 8) out.setFloat64(base + i, 0, true);
  putAddress(out, base + P.source, source);
  putAddress(out, base + P.destination, destination);
  out.setUint32(base + P.ipBytes, MESSAGE_BYTES, true);
  out.setUint8(base + P.protocol, ARP_PROTOCOL);
};

/** Writes the frame's ARP request or reply as a packet into record `row`. Returns false if the frame is skipped. */
export const readNeighbour = (
  { askers, rates }: Neighbours,
  frame: Frame,
  out: DataView,
  row: number,
): boolean => {
  const { view, timeUs } = frame;
  const at = messageAt(frame);
  if (at < 0) return false;
  const operation = view.getUint16(at + 6);
  if (operation !== ASKS && operation !== ANSWERS) return false;
  const sender = view.getUint32(at + SENDER_AT);
  const other = view.getUint32(at + WANTED_AT);
  const base = row * SIZE;
  if (isOfSearch(askers, { isAsked: operation === ASKS, sender, other, timeUs })) {
    putPacket(out, base, sender, other);
    // Only private addresses count, because anyone on the Internet can cause requests for public ones.
    if (isPrivateAt(out, base + P.destination) && isPrivateAt(out, base + P.source)) return true;
  }
  if (!isOfStorm(rates, sender, other, timeUs, operation === ASKS)) return false;
  putPacket(out, base, sender, BROADCAST);
  return true;
};
