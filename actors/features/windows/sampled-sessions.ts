/**
 * Sampling cuts a call or a tunnel into many short flows, so a server with thousands of them seems to get a flood of new ones. But
 * their senders keep their ports. A flood between fixed ports does too, and is left to the volumes of `math`.
 */
import type { Facts } from './flow-facts.ts';
import type { Border } from './one-way.ts';
import type { Segment } from './segment.ts';
import { pair } from './sketch.ts';

/** Each slot has the hash of a sender and a receiver, and their last ports. Pairs of hosts that collide replace each other. */
const SLOTS = 1 << 17;

/** Whether the current UDP flow is part of a longer conversation. Remembers its ports. */
export const isOfSession = (border: Border, p: Segment, facts: Facts): boolean => {
  border.sessions ??= new Int32Array(2 * SLOTS);
  const { sessions } = border;
  const ports = (p.sourcePort << 16) | p.destinationPort;
  // Later fragments have no ports, and must not replace those of the first ones.
  const hosts = pair(p.sourceHash + Number(ports === 0), p.destinationHash) | 0;
  const at = 2 * (hosts & (SLOTS - 1));
  // A flood of one port repeats source ports by chance. The calls of a gateway have a port of their own at both ends.
  const isSameTarget = sessions[at] === hosts && (sessions[at + 1]! & 0xffff) === p.destinationPort;
  const goesOn = isSameTarget ? sessions[at + 1] === ports : facts.sentPackets > 1;
  sessions[at] = hosts;
  sessions[at + 1] = ports;
  return goesOn || !facts.isOneWay;
};
