/**
 * Later fragments have no ports, so they belong to no conversation. Tunnels, file servers and paths with a small MTU make thousands
 * of them a second. They weigh as much as the first fragment that the same host has just sent to the same receiver.
 */
import { PACKET_MARK } from '#proto/flow-batch.ts';
import { isPrivateAt } from '#proto/private-networks.ts';
import { type Connections, E, STATE } from './conversation.ts';
import { C, plus } from './counters.ts';
import type { Host } from './host.ts';
import { isIcmp, type Segment } from './segment.ts';
import { pair } from './sketch.ts';
import type { Turn } from './turn.ts';

const TCP = 6;
const UDP = 17;

/** Pairs of hosts that send fragments at the same time. One that shares its place with another counts in full for a moment. */
const PLACES = 1 << 12;
/** The largest datagram has so many later fragments on Ethernet. */
const PARTS_MAX = 44;
/** Only the last fragment of a datagram is smaller. It uses up as much as all the others, so a flood of tiny ones is not excused. */
const FULL_BYTES_MIN = 512;
const OF_DATAGRAM = 2 * PARTS_MAX;
/** Fragments overtake each other, so those of a few datagrams are expected at once. */
const EXPECTED_MAX = 4 * OF_DATAGRAM;
/** Parts of datagrams that overlap or are too long are made to bring their receiver down, and few are enough. */
const ABSURD_WEIGHT = 20;

/** Everybody answers pings, whoever floods him with them. People try the largest one once a second, and three a second are an alarm. */
const PING_WEIGHT = 1 / 4;

export type Fragments = {
  readonly prints: Int32Array;
  /** How many more are expected, and what each of them weighs. */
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
  const { protocol, sourcePort, destinationAt } = known.segment;
  if (protocol === TCP) {
    const state = known.connections.words[turn.at + E.state];
    return state === STATE.complete || state === STATE.midstream ? 0 : 1;
  }
  if (turn.unanswered) return protocol === UDP ? turn.unheard : 1;
  if (isIcmp(protocol)) return turn.fromInitiator ? PING_WEIGHT : 0;
  // Somebody may have asked for this in the name of its receiver.
  const isReflected = !turn.fromInitiator && known.reflectorPorts.has(sourcePort);
  return isReflected && !isPrivateAt(view, destinationAt) ? 1 : 0;
};

/** The packet in hand is a first fragment, and has had this turn in its conversation. */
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

/** Adds the later fragment in hand to both of its ends. */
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
