/** Counts the ports and the peers of a host, in the same way for packets and for finished flows. */
import { samplePeer } from './crowd.ts';
import {
  type Host,
  notePeer,
  PEER_CLASSES,
  PEERS,
  PORT_CLASSES,
  PORTS,
  TOP_PEERS,
  TOP_PORTS,
  TOP_SOURCE_PORTS,
} from './host.ts';
import { hashOfPort, type Segment } from './segment.ts';
import { add, addMore, HISTOGRAM_BINS, mark, weigh } from './sketch.ts';

export const countPorts = (
  { numbers, at, words, wordsAt }: Host,
  sourcePort: number,
  destinationPort: number,
  protocol: number,
  second: number,
): void => {
  const hash = hashOfPort(protocol, destinationPort);
  mark(words, PORTS, hash, second, wordsAt);
  weigh(numbers, at, PORT_CLASSES, hash & (HISTOGRAM_BINS - 1));
  add(numbers, at + TOP_PORTS, destinationPort);
  add(numbers, at + TOP_SOURCE_PORTS, sourcePort);
};

/** Counts the sender of a packet that belongs to no conversation, so that no other peer is blamed for the packet. */
export const countSender = (host: Host, p: Segment, view: DataView): void => {
  const place = countDealing(host, p.sourceHash, p.second);
  if (place >= 0) notePeer(host, place, view, p.sourceAt);
};

/**
 * Weighs a flood between two ports, which is one flow, by its packets or requests. Otherwise the peer and port with most flows are
 * blamed. Call it before the flow's peer is counted, which stores the address of a peer that has just got a slot.
 */
export const weighFlood = ({ numbers, at, side }: Host, p: Segment, weight: number): void => {
  if (!(weight > 1)) return;
  const peerHash = side === 'source' ? p.destinationHash : p.sourceHash;
  addMore(numbers, at + TOP_PEERS, peerHash, weight - 1);
  addMore(numbers, at + TOP_PORTS, p.destinationPort, weight - 1);
};

/** Returns the peer's index among the heavy hitters, or a negative number. */
export const countDealing = (host: Host, peerHash: number, second: number): number => {
  const { numbers, at, words, wordsAt } = host;
  mark(words, PEERS, peerHash, second, wordsAt);
  // A source needs no sample: its peers are compared with its failed peers, whose sketch saturates even earlier.
  if (host.side === 'destination') samplePeer(host, PEERS, peerHash, second);
  weigh(numbers, at, PEER_CLASSES, peerHash & (HISTOGRAM_BINS - 1));
  return add(numbers, at + TOP_PEERS, peerHash);
};
