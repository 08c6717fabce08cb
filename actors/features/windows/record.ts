/** Writes one window of one host as a WINDOW record. */

import { REPEATS_MAX, REPEATS_UNIT, WINDOW, WINDOW_SIDES } from '#proto/flow-batch.ts';
import { UNUSED_LIMIT } from '#proto/window.ts';
import { isSurge } from './bots.ts';
import { C, type Counter, firstUsOf, lastUsOf, type Sums } from './counters.ts';
import { peersOf } from './crowd.ts';
import {
  FAILED_PAIRS,
  FAILED_PEERS,
  FAILED_PORTS,
  FAILED_TCP_PAIRS,
  FAILED_TCP_PORTS,
  type Host,
  LENGTH_CLASSES,
  PEER_CLASSES,
  PEERS,
  PORT_CLASSES,
  PORTS,
  TOP_PEERS,
  TOP_PORTS,
  TOP_SOURCE_PORTS,
  writeAddress,
  writePeer,
} from './host.ts';
import { repeatsAmong } from './repeats.ts';
import { freshAt } from './round-trips.ts';
import { clientKindsOf } from './shared-address.ts';
import { signsSince } from './signs.ts';
import { distinct, entropyBits, heaviest, keyAt, shareAt, weightAt } from './sketch.ts';

export const SUMMED = [
  'packets',
  'flows',
  'synOnly',
  'synAck',
  'rst',
  'fin',
  'handshakes',
  'tcpPackets',
  'udpPackets',
  'icmpPackets',
  'otherPackets',
  'fragments',
  'unansweredUdp',
  'reflectedPackets',
  'authSessions',
  'guesses',
  'probes',
  'strays',
  'oddFlags',
  'fatalPackets',
  'engaged',
  'requests',
  'homeRequests',
  'pages',
  'bareKeys',
  'lostNames',
  'abandoned',
  'slowRequests',
  'stalls',
  'refusedRequests',
  'questions',
  'swollenEchoes',
  'retries',
] as const satisfies readonly Counter[];
export const SUMMED_BYTES = [
  'bytes',
  'payloadBytes',
  'udpBytes',
  'reflectedBytes',
] as const satisfies readonly Counter[];

const U16_MAX = 65_535;

/** The offsets of each sum in a bucket and in a WINDOW record. */
const FROM = Uint8Array.from(SUMMED, (name) => C[name]);
const TO = Uint16Array.from(SUMMED, (name) => WINDOW.offset[name]);
const BYTES_FROM = Uint8Array.from(SUMMED_BYTES, (name) => C[name]);
const BYTES_TO = Uint16Array.from(SUMMED_BYTES, (name) => WINDOW.offset[name]);

/**
 * Writes non-negative integers. A withdrawn count may belong to an earlier span, and weights leave fractions, which detections must
 * not contain.
 */
const writeSums = (view: DataView, row: number, sums: Sums): void => {
  const at = row * WINDOW.size;
  for (let i = 0; i < FROM.length; i += 1) {
    const sum = sums[FROM[i]!]!;
    if (sum > 0) view.setUint32(at + TO[i]!, sum, true);
  }
  for (let i = 0; i < BYTES_FROM.length; i += 1) {
    const sum = sums[BYTES_FROM[i]!]!;
    if (sum > 0) view.setFloat64(at + BYTES_TO[i]!, Math.round(sum), true);
  }
};

const writeHeavy = (view: DataView, row: number, host: Host): void => {
  const { set } = WINDOW;
  const { numbers, at } = host;
  const topPeers = at + TOP_PEERS;
  const topPorts = at + TOP_PORTS;
  const topSourcePorts = at + TOP_SOURCE_PORTS;
  const peer = heaviest(numbers, topPeers);
  if (peer >= 0) {
    writePeer(host, peer, view, row * WINDOW.size + WINDOW.offset.topPeer);
    set.topPeerPackets(view, row, Math.floor(weightAt(numbers, topPeers, peer)));
    set.topPeerShare(view, row, shareAt(numbers, topPeers, peer));
  }
  const port = heaviest(numbers, topPorts);
  if (port >= 0) {
    set.topPort(view, row, keyAt(numbers, topPorts, port));
    set.topPortShare(view, row, shareAt(numbers, topPorts, port));
  }
  const from = heaviest(numbers, topSourcePorts);
  if (from >= 0) {
    set.topSourcePort(view, row, keyAt(numbers, topSourcePorts, from));
    set.topSourcePortShare(view, row, shareAt(numbers, topSourcePorts, from));
  }
};

const ONE_OF_SEVERAL_SHARE_MAX = 0.5;

/**
 * Writes nothing if one peer dominates and may be named, because the ensemble of a node with an older version takes `repeats` as proof
 * of that address.
 */
const writeRepeats = (view: DataView, row: number, host: Host, count: number): void => {
  if (count < REPEATS_UNIT || !isSurge(host, count, WINDOW.get.spanMs(view, row) / 1000)) return;
  if (WINDOW.get.topPeerShare(view, row) > ONE_OF_SEVERAL_SHARE_MAX) return;
  WINDOW.set.repeats(view, row, Math.min(REPEATS_MAX, Math.floor(count / REPEATS_UNIT)));
};

/** The entropies of the host whose records are being written. They are computed when the first record needs them. */
export type Entropies = { isKnown: boolean; peer: number; port: number; length: number };
export const newEntropies = (): Entropies => ({ isKnown: false, peer: 0, port: 0, length: 0 });

export const entropiesOf = ({ numbers, at }: Host, into: Entropies): void => {
  into.peer = entropyBits(numbers, at, PEER_CLASSES);
  into.port = entropyBits(numbers, at, PORT_CLASSES);
  into.isKnown = true;
  into.length = entropyBits(numbers, at, LENGTH_CLASSES);
};

export const FAILURES = [
  ...(['failedPairs', 'failedPeers', 'failedPorts'] as const),
  ...(['failedTcpPairs', 'failedTcpPorts'] as const),
];

/** Takes the attempts that may still be answered at `nowUs` out of the failures of a source's record. Returns how many those are. */
export const withholdFresh = (view: DataView, row: number, host: Host, nowUs: number): number => {
  const failed = WINDOW.get.failedPairs(view, row);
  const fresh = Math.min(failed, Math.floor(freshAt(host, nowUs)));
  if (fresh === 0) return 0;
  for (const name of FAILURES) {
    WINDOW.set[name](view, row, Math.min(WINDOW.get[name](view, row), failed - fresh));
  }
  return fresh;
};

const FIRST_USE_US = 3e6;

/**
 * Whether a source has just opened many connections, and may still use them. A busy client opens all before it writes to the first. A
 * flood that closes its connections gets no such time.
 */
export const mayStillSpeak = (sums: Sums, nowUs: number): boolean =>
  sums[C.handshakes]! - sums[C.fin]! - sums[C.rst]! >= UNUSED_LIMIT &&
  sums[C.payloadBytes] === 0 &&
  nowUs - firstUsOf(sums) < FIRST_USE_US;

/** `row` of `view` must be zeroed. Spans are in whole seconds, `fromSecond` the first of them. */
export const writeWindow = (
  view: DataView,
  row: number,
  host: Host,
  sums: Sums,
  entropies: Entropies,
  spanMs: number,
  fromSecond: number,
): void => {
  const { set } = WINDOW;
  const { side, words, wordsAt } = host;
  set.startMs(view, row, fromSecond * 1000);
  set.firstMs(view, row, firstUsOf(sums) / 1000);
  set.lastMs(view, row, lastUsOf(sums) / 1000);
  set.spanMs(view, row, spanMs);
  set.side(view, row, WINDOW_SIDES.indexOf(side));
  const addressAt = row * WINDOW.size + WINDOW.offset.address;
  writeAddress(host, view, addressAt);
  writeSums(view, row, sums);
  const peers = distinct(words, PEERS, fromSecond, wordsAt);
  set.distinctPeers(view, row, peersOf(host, peers, fromSecond));
  set.distinctPorts(view, row, distinct(words, PORTS, fromSecond, wordsAt));
  if (side === 'source') {
    set.repeats(view, row, repeatsAmong(host.repeats, sums[C.requests]!, fromSecond));
    set.variedAnswers(view, row, host.variedSecond >= fromSecond ? 1 : 0);
    set.failedPairs(view, row, distinct(words, FAILED_PAIRS, fromSecond, wordsAt));
    set.failedPeers(view, row, distinct(words, FAILED_PEERS, fromSecond, wordsAt));
    set.failedPorts(view, row, distinct(words, FAILED_PORTS, fromSecond, wordsAt));
    set.failedTcpPairs(view, row, distinct(words, FAILED_TCP_PAIRS, fromSecond, wordsAt));
    set.failedTcpPorts(view, row, distinct(words, FAILED_TCP_PORTS, fromSecond, wordsAt));
  } else {
    set.botPages(view, row, Math.min(U16_MAX, sums[C.botPages]!));
    set.botConnections(view, row, Math.min(U16_MAX, sums[C.botConnections]!));
    const share = freshAt(host, lastUsOf(sums)) / Math.max(1, sums[C.synOnly]!);
    set.freshSynPercent(view, row, Math.round(100 * Math.min(1, share)));
  }
  set.authPort(view, row, host.authPort);
  set.datagramLogins(view, row, host.datagramLoginSecond >= fromSecond ? 1 : 0);
  set.clientKinds(view, row, clientKindsOf(host, fromSecond));
  set.intrusions(view, row, signsSince(host.signs, fromSecond));
  set.entropyPeer(view, row, entropies.peer);
  set.entropyPort(view, row, entropies.port);
  set.entropyLength(view, row, entropies.length);
  writeHeavy(view, row, host);
  if (side === 'destination') writeRepeats(view, row, host, sums[C.botRepeats]!);
};
