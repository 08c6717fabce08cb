/** What a host answers to packets that belong to none of its conversations (RFC 9293, 3.10.7; RFC 1122, 3.2.2). */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { isV4 } from '#proto/ip.ts';
import { ICMP, ICMP6, type LabPacket, TCP, UDP } from './packet.ts';

const { syn, ack, rst } = TCP_FLAG;
const OPEN_PORTS: ReadonlySet<number> = new Set([22, 80, 443]);
const DELAY_US = 60;
/** An error quotes the headers of the packet that caused it. */
const QUOTED_BYTES = 28;

type Content = Omit<LabPacket, 'timeUs' | 'from' | 'to'>;

const tcpAnswer = (packet: LabPacket): Content | undefined => {
  const { flags = 0, fromPort = 0, toPort = 0, sequence = 0, acknowledgement = 0 } = packet;
  if ((flags & rst) !== 0) return undefined;
  const back = { protocol: TCP, fromPort: toPort, toPort: fromPort, window: 0 };
  if ((flags & ack) !== 0) return { ...back, flags: rst, sequence: acknowledgement };
  const next = { ...back, acknowledgement: (sequence + 1) >>> 0 };
  if (!OPEN_PORTS.has(toPort)) return { ...next, flags: rst | ack };
  if ((flags & syn) === 0) return undefined;
  return { ...next, flags: syn | ack, sequence: ~sequence >>> 0, window: 64_240 };
};

const contentOf = (packet: LabPacket): Content | undefined => {
  if (packet.moreFragments === true || (packet.fragmentAt ?? 0) > 0) return undefined;
  const { protocol, icmpType = 8, payload = 0 } = packet;
  if (protocol === TCP) return tcpAnswer(packet);
  if (protocol === ICMP && icmpType === 8) return { protocol, icmpType: 0, payload };
  if (protocol === ICMP6 && icmpType === 128) return { protocol, icmpType: 129, payload };
  if (protocol !== UDP) return undefined;
  return isV4(packet.to)
    ? { protocol: ICMP, icmpType: 3, icmpCode: 3, payload: QUOTED_BYTES }
    : { protocol: ICMP6, icmpType: 1, icmpCode: 4, payload: QUOTED_BYTES };
};

/** Returns the receiver's reply to `packet`, if it sends one. */
export const answersTo = (packet: LabPacket): LabPacket[] => {
  const content = contentOf(packet);
  const { timeUs, from, to } = packet;
  return content === undefined
    ? []
    : [{ ...content, timeUs: timeUs + DELAY_US, from: to, to: from }];
};
