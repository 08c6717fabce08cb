/** Packets that no ordinary network stack sends. They are crafted to fingerprint their receiver, or to crash it. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { C, plus } from './counters.ts';
import type { Host } from './host.ts';
import type { Segment } from './segment.ts';

const { syn, ack, rst, fin, urg } = TCP_FLAG;

/** Every valid segment has SYN, ACK or RST (RFC 9293, 3.10), and none combines SYN with FIN or RST. */
const hasOddFlags = ({ tcpFlags, isCut }: Segment): boolean => {
  if ((tcpFlags & syn) !== 0) return (tcpFlags & (rst | fin)) !== 0;
  return (tcpFlags & (ack | rst)) === 0 && !isCut;
};

const NETBIOS = 139;

/** Detects LAND, a SYN from the receiver's own address and port, and WinNuke, urgent data for NetBIOS, which uses none. */
const isFatal = (p: Segment): boolean =>
  (p.tcpFlags & syn) === 0
    ? (p.tcpFlags & urg) !== 0 && p.destinationPort === NETBIOS && p.payloadBytes > 0
    : p.sourcePort === p.destinationPort && p.sourceHash === p.destinationHash;

/** Counts the current TCP segment if it is crafted. */
export const countCrafted = (
  p: Segment,
  sender: Host | undefined,
  receiver: Host | undefined,
): void => {
  if (sender !== undefined && hasOddFlags(p)) plus(sender, C.oddFlags);
  if (!isFatal(p)) return;
  if (sender !== undefined) plus(sender, C.fatalPackets);
  if (receiver !== undefined) plus(receiver, C.fatalPackets);
};
