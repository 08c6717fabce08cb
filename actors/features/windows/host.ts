/**
 * The state of one address as a source or as a destination: rings of counters, sketches and histograms. It is reused when a busier
 * address evicts this one.
 *
 * Every packet touches two hosts out of thousands, and would spend most of its time on cache misses. So the values that a packet
 * updates are adjacent, in one array for all hosts of a side. They are added to the rings once a second.
 */
import type { WindowSide } from '#proto/flow-batch.ts';
import { type AnswerSizes, forgetAnswerSizes } from './answer-sizes.ts';
import { BUCKET, type Counted, clearCounters, RING_NUMBERS } from './counters.ts';
import type { Crowded } from './crowd.ts';
import type { Losses } from './lost-packets.ts';
import { forgetVisits, type Visited } from './outage.ts';
import { forgetRepeats, newRepeats, type Repeats } from './repeats.ts';
import type { FreshAttempts } from './round-trips.ts';
import { type Clients, forgetClients } from './shared-address.ts';
import { forgetShedding, newShedding, type Shedding } from './shedding.ts';
import type { Signs } from './signs.ts';
import {
  ageHeavy,
  ageHistogram,
  clearDistinct,
  clearHeavy,
  type Distinct,
  distinctWords,
  HEAD_WORDS,
  HEAVY_KEYS,
  HEAVY_NUMBERS,
  HISTOGRAM_BINS,
  type Histogram,
  keptAfter,
  mark,
  pair,
  unmark,
} from './sketch.ts';

/**
 * A host's numbers begin with the bucket for its newest packets. The next cache line holds its weight and the masks of its filled
 * histogram bins. The heavy hitters follow, and then the histograms of peers, destination ports and lengths.
 */
const WEIGHT = BUCKET;
const FILLED = WEIGHT + 1;
export const TOP_PEERS = FILLED + 3;
export const TOP_PORTS = TOP_PEERS + HEAVY_NUMBERS;
export const TOP_SOURCE_PORTS = TOP_PORTS + HEAVY_NUMBERS;
const BINS = 8 * Math.ceil((TOP_SOURCE_PORTS + HEAVY_NUMBERS) / 8);
const HOST_NUMBERS = BINS + 3 * HISTOGRAM_BINS;

const histogram = (number: number): Histogram => ({
  bins: BINS + number * HISTOGRAM_BINS,
  filled: FILLED + number,
});
export const PEER_CLASSES = histogram(0);
export const PORT_CLASSES = histogram(1);
export const LENGTH_CLASSES = histogram(2);

/** A host's words hold the heads of its sketches, its address, the addresses of its heaviest peers, and the sketches. */
export const ADDRESS_WORDS = 4;
const OWN_ADDRESS = 16;
const PEER_ADDRESSES = OWN_ADDRESS + ADDRESS_WORDS;
const SKETCHES = PEER_ADDRESSES + HEAVY_KEYS * ADDRESS_WORDS;

let heads = 0;
let wordsEnd = SKETCHES;
const sketch = (slots: number): Distinct => {
  const at = wordsEnd;
  const head = heads;
  wordsEnd += distinctWords(slots);
  heads += HEAD_WORDS;
  return { head, at, slots };
};
export const PEERS = sketch(512);
export const PORTS = sketch(512);
const DESTINATION_WORDS = 16 * Math.ceil(wordsEnd / 16);
/** Only sources have the following sketches. */
export const FAILED_PAIRS = sketch(1024);
export const FAILED_PEERS = sketch(256);
export const FAILED_PORTS = sketch(256);
export const FAILED_TCP_PAIRS = sketch(512);
export const FAILED_TCP_PORTS = sketch(256);
const SOURCE_WORDS = 16 * Math.ceil(wordsEnd / 16);

const DESTINATION_SKETCHES = [PEERS, PORTS];
const SOURCE_SKETCHES = [
  ...[...DESTINATION_SKETCHES, FAILED_PAIRS, FAILED_PEERS, FAILED_PORTS],
  ...[FAILED_TCP_PAIRS, FAILED_TCP_PORTS],
];

const REFUSED_KEPT = 16;

/** The rings and words of `BLOCK_HOSTS` adjacent hosts. A separate array for each host would cost another cache miss. */
type Block = { readonly rings: Float64Array; readonly words: Uint32Array };
const BLOCK_HOSTS = 64;

/** What is remembered of all hosts of a side. */
export type HostMemory = {
  /** The values that packets update. The operating system allocates pages only for the hosts in use. */
  readonly numbers: Float64Array;
  /** Blocks are allocated on demand. */
  readonly blocks: Block[];
};

const wordsOf = (side: WindowSide): number =>
  side === 'source' ? SOURCE_WORDS : DESTINATION_WORDS;

export const newHostMemory = (hostsMax: number): HostMemory => ({
  numbers: new Float64Array(hostsMax * HOST_NUMBERS),
  blocks: [],
});

const blockOf = (side: WindowSide, blocks: Block[], place: number): Block => {
  const block = Math.floor(place / BLOCK_HOSTS);
  blocks[block] ??= {
    rings: new Float64Array(BLOCK_HOSTS * RING_NUMBERS),
    words: new Uint32Array(BLOCK_HOSTS * wordsOf(side)),
  };
  return blocks[block];
};

/** A host's `numbers` array is shared by all hosts of its side. */
export type Host = Counted &
  Clients &
  Losses &
  AnswerSizes &
  Crowded &
  Visited &
  FreshAttempts & {
    readonly side: WindowSide;
    /** The words of the host's block. Its own begin at `wordsAt`. */
    readonly words: Uint32Array;
    readonly wordsAt: number;
    readonly address: Uint8Array;
    /** The `hashAddress` of the address. */
    hash: number;
    /** Second up to which histograms and heavy hitters are aged. */
    agedSecond: number;
    lastSecond: number;
    /** The packets in the current second, and the count at which the next early record is due. */
    burst: number;
    burstSecond: number;
    burstNext: number;
    /** The entry is on the list of those whose records are due. It stays there when another address takes it. */
    dirty: boolean;
    authPort: number;
    /** When a login was last refused over UDP, where the source can be spoofed. */
    datagramLoginSecond: number;
    /** When a login was last refused by a service that has not let its client in before. */
    strangerSecond: number;
    /** Such refusals in a row by one SSH server. `service` is the hash of the ends and the port, and 0 once a login there follows. */
    readonly sshRefusals: { service: number; count: number; second: number };
    /** How many refused logins are still excused as typos by the host's successful logins (logins.ts). */
    typosDue: number;
    /** The TTL of the newest traceroute probe, and the number of probes with that TTL. */
    readonly hop: { ttl: number; probes: number };
    /** The host's unanswered packets, each of which may cause an ICMP error (reports.ts). */
    reportsDue: number;
    /** How many of its other packets may still cause an ICMP error (reports.ts). */
    reportsPossible: number;
    /** The hash of the domain that it mostly asks external servers for, and its lead over the others (recursion.ts). */
    readonly domain: { hash: number; lead: number };
    /** The number and size of its possible heartbeats, and the second of the newest (heartbeats.ts). */
    readonly beats: { count: number; bytes: number; second: number };
    /** A port that it is trying again, and when it last failed there (failed-ports.ts). */
    readonly failedPort: { port: number; second: number };
    /** Connections for FTP transfers that it may still open (ftp-transfers.ts). */
    transfersDue: number;
    readonly refusals: {
      /** A ring with the hashes of the newest refused requests, and the index of its next slot. */
      readonly ring: Uint32Array;
      next: number;
      /** When a new request was last refused, and a hash of the ends of the newest refusal (refused-requests.ts). */
      second: number;
      ends: number;
      /** When a login was last refused that was no guess; 0 = never. */
      noGuessS: number;
    };
    readonly repeats: Repeats;
    readonly shedding: Shedding;
    /** How many more of its requests and connections count as a bot's in `botSecond` (bots.ts). */
    botSecond: number;
    botPagesLeft: number;
    botConnectionsLeft: number;
    isRepeater: boolean;
    /** A server's baseline of requests per second from repeating clients, as of `usualSecond`. */
    usualRepeats: number;
    usualSecond: number;
    /** The host's signs of intrusion, if it has any (signs.ts). */
    signs: Signs | undefined;
  };

/**
 * The initial value of fields that will hold more than small integers, until `recycle` clears them. Otherwise V8 changes the layout of
 * all hosts at the first such value, often during an attack, and recompiles all code that touches a host.
 */
const FRACTION = 0.5;

/** The host can be used only after `recycle` has given it an address. */
export const newHost = (side: WindowSide, { numbers, blocks }: HostMemory, place: number): Host => {
  const { rings, words } = blockOf(side, blocks, place);
  const wordsAt = (place % BLOCK_HOSTS) * wordsOf(side);
  // The fields that every packet reads come first.
  return {
    numbers,
    at: place * HOST_NUMBERS,
    lastSecond: 0,
    dirty: false,
    agedSecond: 0,
    burstSecond: 0,
    burst: 0,
    burstNext: 0,
    words,
    wordsAt,
    rings,
    ringsAt: (place % BLOCK_HOSTS) * RING_NUMBERS,
    width: 0,
    slowSecond: FRACTION,
    side,
    address: new Uint8Array(words.buffer, 4 * (wordsAt + OWN_ADDRESS), 4 * ADDRESS_WORDS),
    hash: 0,
    authPort: 0,
    datagramLoginSecond: 0,
    strangerSecond: 0,
    sshRefusals: { service: 0, count: 0, second: 0 },
    typosDue: 0,
    systems: 0,
    systemsBefore: 0,
    earlySystem: 0,
    sizes: 0,
    sizesBefore: 0,
    periodSecond: 0,
    proxySecond: 0,
    busySecond: 0,
    unprovenSecond: 0,
    checkerSecond: 0,
    missedSecond: 0,
    spareHandshakes: 0,
    hop: { ttl: 0, probes: 0 },
    reportsDue: 0,
    reportsPossible: 0,
    domain: { hash: 0, lead: 0 },
    beats: { count: 0, bytes: 0, second: 0 },
    failedPort: { port: 0, second: 0 },
    transfersDue: 0,
    refusals: { ring: new Uint32Array(REFUSED_KEPT), next: 0, second: 0, ends: 0, noGuessS: 0 },
    repeats: newRepeats(),
    shedding: newShedding(),
    answerClasses: 0,
    answerSecond: 0,
    variedSecond: 0,
    fresh: FRACTION,
    freshUs: FRACTION,
    botSecond: 0,
    botPagesLeft: 0,
    botConnectionsLeft: 0,
    isRepeater: false,
    usualRepeats: FRACTION,
    usualSecond: 0,
    visitedPort: 0,
    visits: FRACTION,
    visitedSecond: 0,
    answeredUs: FRACTION,
    excusedLeft: FRACTION,
    excusedSecond: 0,
    signs: undefined,
    crowd: undefined,
  };
};

/** Resets a host and assigns it to the address at `offset` of `view`. */
export const recycle = (host: Host, hash: number, view: DataView, offset: number): void => {
  const { words, wordsAt } = host;
  host.hash = hash;
  for (let i = 0; i < 16; i += 1) host.address[i] = view.getUint8(offset + i);
  words.fill(0, wordsAt + PEER_ADDRESSES, wordsAt + SKETCHES);
  for (const items of host.side === 'source' ? SOURCE_SKETCHES : DESTINATION_SKETCHES) {
    clearDistinct(words, items, wordsAt);
  }
  const { numbers, at } = host;
  numbers.fill(0, at + WEIGHT, at + HOST_NUMBERS);
  for (const heavy of [TOP_PEERS, TOP_PORTS, TOP_SOURCE_PORTS]) clearHeavy(numbers, at + heavy);
  clearCounters(host);
  host.agedSecond = host.lastSecond = host.slowSecond = 0;
  forgetClients(host);
  forgetAnswerSizes(host);
  forgetVisits(host);
  host.datagramLoginSecond = host.strangerSecond = host.sshRefusals.service = host.typosDue = 0;
  host.botSecond = host.fresh = host.freshUs = host.missedSecond = host.spareHandshakes = 0;
  host.authPort = host.hop.ttl = host.hop.probes = host.reportsDue = host.transfersDue = 0;
  host.reportsPossible = host.domain.hash = host.domain.lead = 0;
  host.beats.count = host.beats.bytes = host.beats.second = host.failedPort.second = 0;
  host.refusals.ring.fill(0);
  host.refusals.noGuessS = 0;
  host.refusals.next = host.refusals.second = host.usualRepeats = host.usualSecond = 0;
  forgetRepeats(host.repeats);
  forgetShedding(host.shedding);
  host.signs = host.crowd = undefined;
  host.burst = host.burstSecond = host.burstNext = 0;
};

export const writeAddress = ({ words, wordsAt }: Host, view: DataView, offset: number): void => {
  for (let i = 0; i < ADDRESS_WORDS; i += 1) {
    view.setUint32(offset + 4 * i, words[wordsAt + OWN_ADDRESS + i]!, true);
  }
};

/** Stores the address at `offset` of `view` for index `place` of the heaviest peers. */
export const notePeer = (host: Host, place: number, view: DataView, offset: number): void => {
  const at = host.wordsAt + PEER_ADDRESSES + place * ADDRESS_WORDS;
  for (let i = 0; i < ADDRESS_WORDS; i += 1) {
    host.words[at + i] = view.getUint32(offset + 4 * i, true);
  }
};

/** Writes what `notePeer` has remembered. */
export const writePeer = (host: Host, place: number, view: DataView, offset: number): void => {
  const at = host.wordsAt + PEER_ADDRESSES + place * ADDRESS_WORDS;
  for (let i = 0; i < ADDRESS_WORDS; i += 1) {
    view.setUint32(offset + 4 * i, host.words[at + i]!, true);
  }
};

/** Records that the host's attempt on a peer and port has failed so far. `second` is capture time. */
export const markFailure = (
  host: Host,
  peerHash: number,
  portHash: number,
  tcp: boolean,
  second: number,
): void => {
  const { words, wordsAt } = host;
  const pairHash = pair(peerHash, portHash);
  mark(words, FAILED_PAIRS, pairHash, second, wordsAt);
  mark(words, FAILED_PEERS, peerHash, second, wordsAt);
  mark(words, FAILED_PORTS, portHash, second, wordsAt);
  if (!tcp) return;
  mark(words, FAILED_TCP_PAIRS, pairHash, second, wordsAt);
  mark(words, FAILED_TCP_PORTS, portHash, second, wordsAt);
};

/** Withdraws a failure, because the attempt was answered after all. */
export const unmarkFailure = (
  host: Host,
  peerHash: number,
  portHash: number,
  tcp: boolean,
): void => {
  const { words, wordsAt } = host;
  const pairHash = pair(peerHash, portHash);
  unmark(words, FAILED_PAIRS, pairHash, wordsAt);
  unmark(words, FAILED_PEERS, peerHash, wordsAt);
  unmark(words, FAILED_PORTS, portHash, wordsAt);
  if (!tcp) return;
  unmark(words, FAILED_TCP_PAIRS, pairHash, wordsAt);
  unmark(words, FAILED_TCP_PORTS, portHash, wordsAt);
};

/** Withdraws a failed datagram, but neither its peer nor its port. */
export const unmarkPair = ({ words, wordsAt }: Host, peerHash: number, portHash: number): void =>
  unmark(words, FAILED_PAIRS, pair(peerHash, portHash), wordsAt);

/** A decaying count of recent packets. The stored one fades only when the host is active, so the time since then is applied here. */
export const weightOf = ({ numbers, at, agedSecond }: Host, second: number): number =>
  numbers[at + WEIGHT]! * keptAfter(Math.max(0, second - agedSecond));

export const gainWeight = ({ numbers, at }: Host): void => {
  numbers[at + WEIGHT] = numbers[at + WEIGHT]! + 1;
};

/** Lets histograms and heavy hitters fade up to `second`. */
export const fade = (host: Host, second: number): void => {
  const seconds = second - host.agedSecond;
  if (seconds <= 0) return;
  if (host.agedSecond > 0) {
    const { numbers, at } = host;
    const kept = keptAfter(seconds);
    ageHistogram(numbers, at, PEER_CLASSES, kept);
    ageHistogram(numbers, at, PORT_CLASSES, kept);
    ageHistogram(numbers, at, LENGTH_CLASSES, kept);
    ageHeavy(numbers, at + TOP_PEERS, kept);
    ageHeavy(numbers, at + TOP_PORTS, kept);
    ageHeavy(numbers, at + TOP_SOURCE_PORTS, kept);
    numbers[at + WEIGHT] = numbers[at + WEIGHT]! * kept;
  }
  host.agedSecond = second;
};
