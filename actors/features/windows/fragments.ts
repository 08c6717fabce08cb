/**
 * Later fragments have no ports, so they belong to no conversation. Tunnels, file servers and paths with a small MTU make thousands
 * of them a second. They weigh as much as the first fragment that the same host has just sent to the same receiver.
 */
import { PACKET_MARK } from '#proto/flow-batch.ts';
import { isIcmp, TCP, UDP } from '#proto/ip.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import { IPSEC_NAT_PORT } from '#proto/service-ports.ts';
import { type Connections, E, STATE } from './conversation.ts';
import { C, plus } from './counters.ts';
import type { Host } from './host.ts';
import type { Segment } from './segment.ts';
import { pair } from './sketch.ts';
import type { Turn } from './turn.ts';

/** Slots for the host pairs that send fragments at the same time. After a collision, a pair's fragments briefly count in full. */
const PLACES = 1 << 12;
/** The number of later fragments of the largest datagram on Ethernet. */
const PARTS_MAX = 44;
/** Only a datagram's last fragment is smaller. It uses as much allowance as all others, so floods of tiny fragments count. */
const FULL_BYTES_MIN = 512;
const OF_DATAGRAM = 2 * PARTS_MAX;
/** Fragments may be reordered, so the allowance covers a few datagrams at once. */
const EXPECTED_MAX = 4 * OF_DATAGRAM;
/** Overlapping or oversized fragments are crafted to crash their receiver, so a few are enough for an alarm. */
const ABSURD_WEIGHT = 20;

/** Answered pings count, because hosts answer floods too. One maximum-size ping a second is a test, and three are an alarm. */
const PING_WEIGHT = 1 / 4;

export type Fragments = {
  readonly prints: Int32Array;
  /** How many more fragments are expected, and the weight of each. */
  readonly expected: Uint16Array;
  readonly weights: Float32Array;
};

export const newFragments = (): Fragments => ({
  prints: new Int32Array(PLACES),
  expected: new Uint16Array(PLACES),
  weights: new Float32Array(PLACES),
});

export const forgetFragments = ({ expected }: Fragments): void => {
  expected.fill(0);
};

const printOf = ({ sourceHash, destinationHash, protocol }: Segment): number =>
  pair(sourceHash ^ protocol, destinationHash) | 0;

type Known = {
  readonly fragments: Fragments;
  readonly connections: Connections;
  readonly reflectorPorts: ReadonlySet<number>;
  readonly segment: Segment;
};

const weightOfFirst = (known: Known, view: DataView, turn: Turn): number => {
  const { home, protocol, sourcePort, sourceAt, destinationAt } = known.segment;
  if (protocol === TCP) {
    const state = known.connections.words[turn.at + E.state];
    return state === STATE.complete || state === STATE.midstream ? 0 : 1;
  }
  if (turn.unanswered) return protocol === UDP ? turn.unheard : 1;
  if (isIcmp(protocol)) return turn.fromInitiator ? PING_WEIGHT : 0;
  // A gateway sends ESP only after an authenticated key exchange, which a spoofed address cannot complete.
  if (sourcePort === IPSEC_NAT_PORT && known.segment.sequence !== 0) return 0;
  // The request for this response may have had a spoofed source.
  const isReflected = !turn.fromInitiator && known.reflectorPorts.has(sourcePort);
  return isReflected && !isInternalAt(home, view, destinationAt, sourceAt) ? 1 : 0;
};

/** Allows for the later fragments of the current packet, which is a first fragment. */
export const expectFragments = (known: Known, view: DataView, turn: Turn): void => {
  const { prints, expected, weights } = known.fragments;
  const print = printOf(known.segment);
  const at = print & (PLACES - 1);
  const before = prints[at] === print ? expected[at]! : 0;
  prints[at] = print;
  expected[at] = Math.min(EXPECTED_MAX, before + OF_DATAGRAM);
  weights[at] = weightOfFirst(known, view, turn);
};

const weightOfLater = ({ prints, expected, weights }: Fragments, p: Segment): number => {
  if ((p.webMarks & PACKET_MARK.parts) !== 0) return ABSURD_WEIGHT;
  const print = printOf(p);
  const at = print & (PLACES - 1);
  const used = p.ipBytes < FULL_BYTES_MIN ? PARTS_MAX : 1;
  if (prints[at] !== print || expected[at]! < used) return 1;
  expected[at]! -= used;
  return weights[at]!;
};

/** Counts the current packet, a later fragment, for its sender and its receiver. */
export const countFragment = (
  known: Known,
  sender: Host | undefined,
  receiver: Host | undefined,
): void => {
  const weight = weightOfLater(known.fragments, known.segment);
  if (weight === 0) return;
  for (const host of [sender, receiver]) {
    if (host === undefined) continue;
    plus(host, C.fragments, weight);
    plus(host, C.reflectedBytes, Math.min(1, weight) * known.segment.ipBytes);
  }
};
