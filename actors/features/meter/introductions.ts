/**
 * Whether a host has resolved the address that it connects to. Ordinary programs look up a name first, while malware often has an IP
 * address built in. DNS answers are recorded here, and each new flow is marked with whether one of them led to its destination
 * (proto/doubts.ts). The flows of a host whose DNS queries were never seen are not marked.
 */

import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { FLOW, PACKET, QUESTION } from '#proto/flow-batch.ts';
import { type HomeNetworks, NO_NETWORKS } from '#proto/home-networks.ts';
import { TCP } from '#proto/ip.ts';
import { contextOfName, doubtsOfName } from '#proto/kinds-of-names.ts';
import { holds, type Lru, newLru, peek, remove, sizeOf, touch } from '#proto/lru.ts';
import { CUT_OFF, networkAt } from '#proto/named-networks.ts';
import { isLocalAt } from '#proto/private-networks.ts';
import { hashAddress } from '../windows/sketch.ts';
import { S } from './state.ts';

const { offset: P } = PACKET;

const PLACES_MAX = 16_384;
const CLIENTS_MAX = 8_192;
/** A host that has looked up its own public address uses it within this time. */
const KNOWS_ITSELF_US = 900e6;
/** A host usually connects within this time after a DNS answer. */
const SOON_US = 1e6;
const DAY_US = 86_400e6;
/** A host that shares files once a week stays known for it. */
const SHARES_FOR_US = 8 * DAY_US;

/** A DNS client. `ownUs` is when it last looked up its own address (0 = never), and `lastUs` when it last got any answer. */
type Client = {
  ownUs: number;
  lastUs: number;
  lastKind: number;
  /** The current run of nonexistent domains: its length, its newest domain, its start, and when it last was long enough. */
  lost: number;
  lostDomain: number;
  lostSinceUs: number;
  searchedUs: number;
  /** Whether the host runs a browser. */
  isPerson: boolean;
};

/** This many failed lookups of cheap names are a search and not typos. A name that resolves soon afterwards is its result. */
const LOST_MIN = 3;
const LOST_WITHIN_US = 60e6;
const FOUND_WITHIN_US = 30e6;

export type Introductions = {
  readonly home: HomeNetworks;
  /** The networks that names have resolved to, with the DOUBT bits for the kind of name. */
  readonly places: Lru<number, number>;
  /** The CONTEXT bits of the newest name for each network, if that name has any. */
  readonly contexts: Lru<number, number>;
  readonly clients: Lru<number, Client>;
  /** Hosts in a peer-to-peer file-sharing network, which connect to arbitrary addresses, and when each last showed it, µs. */
  readonly sharers: Lru<number, number>;
  /** The same for hosts that seem external. They are kept apart, because thousands of them would evict the internal ones. */
  readonly peers: Lru<number, number>;
  /** When a DNS answer was last truncated, so that its addresses are unknown, µs; 0 = never. */
  cutUs: number;
};

export const newIntroductions = (home = NO_NETWORKS): Introductions => ({
  ...{ home, places: newLru(), contexts: newLru(), clients: newLru() },
  ...{ sharers: newLru(), peers: newLru(), cutUs: 0 },
});

/** If several names resolve to one network, an ordinary name takes precedence. */
const note = ({ places }: Introductions, network: number, kind: number): void => {
  if (network === 0 || network === CUT_OFF) return;
  const known = peek(places, network);
  if (known === 0 && kind !== 0) return;
  touch(places, network, kind, PLACES_MAX);
};

const noteContext = ({ contexts }: Introductions, network: number, context: number): void => {
  if (network === 0 || network === CUT_OFF) return;
  if (context === 0) remove(contexts, network);
  else touch(contexts, network, context, PLACES_MAX);
};

/** An IPv4 address is its own key. IPv6 addresses are hashed whole, because sites number both subnets and hosts from 1. */
const clientAt = (view: DataView, at: number): number =>
  view.getUint32(at) === 0 ? view.getUint32(at + 12, true) : hashAddress(view, at) >>> 0;

const clientOf = ({ clients }: Introductions, key: number): Client => {
  const client = peek(clients, key) ?? {
    ...{ ownUs: 0, lastUs: 0, lastKind: 0, isPerson: false },
    ...{ lost: 0, lostDomain: 0, lostSinceUs: 0, searchedUs: 0 },
  };
  touch(clients, key, client, CLIENTS_MAX);
  return client;
};

/** Counts a nonexistent domain. Repeats are skipped, because the local domain is queried with many different prefixes. */
const heedLost = (client: Client, domain: number, timeUs: number): void => {
  if (domain === client.lostDomain) return;
  client.lostDomain = domain;
  if (timeUs - client.lostSinceUs > LOST_WITHIN_US)
    Object.assign(client, { lostSinceUs: timeUs, lost: 0 });
  client.lost += 1;
  if (client.lost >= LOST_MIN) client.searchedUs = timeUs;
};

const contextOf = (question: number, { searchedUs }: Client, timeUs: number): number =>
  contextOfName(question) |
  (searchedUs > 0 && timeUs - searchedUs <= FOUND_WITHIN_US ? CONTEXT.searched : 0);

/** The networks of the first two addresses in the DNS answer at `at`; 0 = none. */
export const namedNetworksAt = (view: DataView, at: number): readonly number[] =>
  view.getUint8(at + P.protocol) === TCP
    ? [view.getUint32(at + P.domainTail, true), view.getUint32(at + P.nameHash, true)]
    : [view.getUint32(at + P.tcpSequence, true), view.getUint32(at + P.tcpAcknowledgement, true)];

/** Records the DNS message in the packet at `at`, if it is an answer. */
export const hearName = (
  heard: Introductions,
  view: DataView,
  at: number,
  question: number,
  timeUs: number,
): void => {
  if ((question & QUESTION.answer) === 0) return;
  const kind = doubtsOfName(question);
  const client = clientOf(heard, clientAt(view, at + P.destination));
  if ((question & QUESTION.ownAddress) !== 0) client.ownUs = timeUs;
  client.lastUs = timeUs;
  client.lastKind = kind;
  if ((question & QUESTION.noSuchName) !== 0) {
    // Only cheap names count, because ad blockers return NXDOMAIN for all kinds of other names.
    const isCheap = (question & QUESTION.cheap) !== 0;
    if (isCheap) heedLost(client, view.getUint32(at + P.domainHead, true), timeUs);
    return;
  }
  const context = contextOf(question, client, timeUs);
  for (const network of namedNetworksAt(view, at)) {
    // Large responses with keys or texts are fragmented on any network, and hide no address.
    if (network === CUT_OFF && (question & QUESTION.unusual) === 0) heard.cutUs = timeUs;
    note(heard, network, kind);
    noteContext(heard, network, context);
  }
};

/** Records that the sender of the packet at `at` is in a file-sharing network. */
export const hearSharer = (
  { home, sharers, peers, clients }: Introductions,
  view: DataView,
  at: number,
  timeUs: number,
): void => {
  const host = clientAt(view, at + P.source);
  const isInternal =
    holds(sharers, host) || holds(clients, host) || isLocalAt(home, view, at + P.source);
  touch(isInternal ? sharers : peers, host, timeUs, CLIENTS_MAX);
};

const hasShared = ({ sharers, peers }: Introductions, host: number, timeUs: number): boolean => {
  const lastUs = peek(sharers, host) ?? peek(peers, host);
  return lastUs !== undefined && Math.abs(timeUs - lastUs) <= SHARES_FOR_US;
};

/** Whether the host with this address (four words of a FlowTable key) has shared files lately, maybe after its flow began. */
export const isSharer = (heard: Introductions, words: Uint32Array, timeUs: number): boolean =>
  hasShared(
    heard,
    words[0] === 0 ? words[3]! : clientAt(new DataView(words.buffer), words.byteOffset),
    timeUs,
  );

/** The DOUBT bits of a new flow between the addresses at `from` and `to`. */
export const doubtsOfPlace = (
  heard: Introductions,
  view: DataView,
  from: number,
  to: number,
  timeUs: number,
): number => {
  const { home, places, clients, cutUs } = heard;
  const client = clientAt(view, from);
  const shares = hasShared(heard, client, timeUs) ? DOUBT.shares : 0;
  const asked = peek(clients, client);
  if (asked === undefined || isLocalAt(home, view, to)) return shares;
  const isRecent = asked.ownUs > 0 && timeUs - asked.ownUs <= KNOWS_ITSELF_US;
  // Clients cache an answer for up to a day.
  const isCut = cutUs > 0 && Math.abs(timeUs - cutUs) <= DAY_US;
  const guessed = timeUs - asked.lastUs <= SOON_US ? asked.lastKind : 0;
  const kind = peek(places, networkAt(view, to)) ?? (isCut ? guessed : DOUBT.unnamed);
  return shares | kind | (isRecent ? DOUBT.knowsItself : 0);
};

/** Adds the bits for a TLS server's name, as the client or the server states it, to the flow at `base`. */
export const heedServerName = (slab: Float64Array, base: number, question: number): void => {
  slab[base + S.doubts] = slab[base + S.doubts]! | doubtsOfName(question);
  slab[base + S.context] = slab[base + S.context]! | contextOfName(question);
};

/** Bits of CONTEXT of a flow that begins towards the address at `to`. */
export const contextOfPlace = ({ contexts }: Introductions, view: DataView, to: number): number =>
  sizeOf(contexts) === 0 ? 0 : (peek(contexts, networkAt(view, to)) ?? 0);

const NO_BROWSER =
  DOUBT.tool |
  DOUBT.blunt |
  DOUBT.halfHello |
  DOUBT.agentless |
  DOUBT.pretends |
  DOUBT.scripted |
  DOUBT.stated;
const UNNAMED = CLUE.nameless | CLUE.numbered;

/** Whether the client has sent a browser's ClientHello or page request to a server that it addressed by name. */
const isBrowsing = (clues: number, doubts: number): boolean =>
  (clues & (CLUE.hello | CLUE.looks)) !== 0 &&
  (clues & (CLUE.unheard | UNNAMED)) === 0 &&
  (doubts & NO_BROWSER) === 0;

const { get, set, offset: O, size: FLOW_BYTES } = FLOW;

/** Adds what is known only when a flow ends: whether its initiator runs a browser, or has looked up its own address meanwhile. */
export const hearEnd = ({ home, clients }: Introductions, view: DataView, row: number): void => {
  const clues = get.clues(view, row);
  if (clues === 0 || get.protocol(view, row) !== TCP) return;
  const client = peek(clients, clientAt(view, row * FLOW_BYTES + O.source));
  if (client === undefined || isLocalAt(home, view, row * FLOW_BYTES + O.destination)) return;
  const doubts = get.doubts(view, row);
  client.isPerson ||= isBrowsing(clues, doubts);
  if (client.isPerson) set.context(view, row, get.context(view, row) | CONTEXT.person);
  const { ownUs } = client;
  const isAsked = ownUs > 0 && ownUs >= get.firstUs(view, row) && ownUs <= get.lastUs(view, row);
  if (isAsked) set.doubts(view, row, doubts | DOUBT.knowsItself);
};
