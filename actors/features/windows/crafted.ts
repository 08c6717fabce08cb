/** Packets that no ordinary network stack sends. They are crafted to fingerprint their receiver, or to crash it. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { C, plus } from './counters.ts';
import type { Host } from './host.ts';
import type { Segment } from './segment.ts';

const { syn, ack, rst, fin, urg } = TCP_FLAG;

/** Each segment begins a connection, acknowledges something or resets (RFC 9293, 3.10), and none begins one and ends it. */
const hasOddFlags = ({ tcpFlags, isCut }: Segment): boolean => {
  if ((tcpFlags & syn) !== 0) return (tcpFlags & (rst | fin)) !== 0;
  return (tcpFlags & (ack | rst)) === 0 && !isCut;
};

const NETBIOS = 139;

/** A connection that its receiver is to have with itself (land), and urgent words for NetBIOS, which knows none (WinNuke). */
const isFatal = (p: Segment): boolean =>
  (p.tcpFlags & syn) === 0
    ? (p.tcpFlags & urg) !== 0 && p.destinationPort === NETBIOS && p.payloadBytes > 0
    : p.sourcePort === p.destinationPort && p.sourceHash === p.destinationHash;

/** Counts the TCP segment in hand, where it is one of them. */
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
