/** Parses Suricata's `flow` events, and corrects their counters and flags where they are misleading. */

import { TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { textOfValue } from '#proto/text.ts';
import { ipHeaderBytes, TCP_HEADER_BYTES } from '../exporters/headers.ts';
import { NOTHING_SENT, type Way } from '../exporters/record.ts';
import {
  type End,
  type Endpoint,
  type Fields,
  flowOf,
  microsecondsOf,
  numberOf,
  protocolOf,
  type Told,
} from './format.ts';

const { syn: SYN, ack: ACK, psh: PSH, rst: RST } = TCP_FLAG;
const ETHERNET_BYTES = 14;
const VLAN_BYTES = 4;
/** The smallest datagram, which has only the IPv4 and UDP headers. */
const IP_BYTES_MIN = 28;

export const fieldsOf = (value: unknown): Fields =>
  typeof value === 'object' && value !== null ? (value as Fields) : {};

export const partOf = (fields: Fields, name: string): Fields => fieldsOf(fields[name]);

export const idOf = (event: Fields, side: 'src' | 'dest'): Endpoint => ({
  address: side === 'src' ? event.src_ip : event.dest_ip,
  port: side === 'src' ? event.src_port : event.dest_port,
});

/** All flags of a direction, in two hexadecimal digits. */
const flagsIn = (text: unknown): number | undefined =>
  typeof text === 'string' && /^[0-9a-f]{2}$/i.test(text) ? Number.parseInt(text, 16) : undefined;

const wayOf = (event: Fields, to: 'server' | 'client'): Way => {
  const flow = partOf(event, 'flow');
  const packets = numberOf(to === 'server' ? flow.pkts_toserver : flow.pkts_toclient);
  const frames = numberOf(to === 'server' ? flow.bytes_toserver : flow.bytes_toclient);
  // Suricata counts whole frames. If subtracting the Ethernet headers leaves too little, the interface has no such headers.
  const vlans = Array.isArray(event.vlan) ? event.vlan.length : 0;
  const bytes = frames - packets * (ETHERNET_BYTES + VLAN_BYTES * vlans);
  return {
    packets,
    bytes: bytes < packets * IP_BYTES_MIN ? frames : bytes,
    flags: flagsIn(partOf(event, 'tcp')[to === 'server' ? 'tcp_flags_ts' : 'tcp_flags_tc']),
  };
};

type Ends = { readonly client: End; readonly server: End };

/** Suricata counts ICMP errors as responses of the flow that caused them, but leaves that flow in the state `new`. */
const hasOnlyErrors = (event: Fields, protocol: number, { client, server }: Ends): boolean => {
  if (protocol !== TCP) return partOf(event, 'flow').state === 'new';
  return server.sent.flags === 0 && ((client.sent.flags ?? 0) & (SYN | ACK)) === SYN;
};

/** Sizes after the IP header: a reset with Ethernet padding, and a TCP header with timestamps. */
const TCP_BYTES = { bare: 26, usual: TCP_HEADER_BYTES.usual } as const;

const hasAtMost = ({ address, sent }: End, each: number): boolean =>
  sent.bytes <= sent.packets * (each + ipHeaderBytes(!textOfValue(address).includes(':')));

const withFlags = (end: End, flags: number): End => ({
  ...end,
  sent: { ...end.sent, flags: end.sent.packets > 0 ? flags : 0 },
});

const goingOn = (end: End): End =>
  withFlags(end, hasAtMost(end, TCP_BYTES.usual) ? ACK : ACK | PSH);

/**
 * Suricata tracks TCP only from a SYN. It reports no flags for scans, or for connections that began before it started, were long idle,
 * or whose client it cannot see. It takes the sender of the first packet that it saw for the client.
 */
const unfollowed = ({ client, server }: Ends): Ends => {
  if (server.sent.packets === 0) return { client: goingOn(client), server };
  const isProbe = hasAtMost(client, TCP_BYTES.usual) && client.sent.packets === server.sent.packets;
  if (isProbe && hasAtMost(server, TCP_BYTES.bare)) {
    return { client: goingOn(client), server: withFlags(server, RST) };
  }
  const [higher, lower] =
    numberOf(client.port) < numberOf(server.port) ? [server, client] : [client, server];
  return { client: goingOn(higher), server: goingOn(lower) };
};

export const flowEventOf = (event: Fields): Told => {
  const flow = partOf(event, 'flow');
  const client = { ...idOf(event, 'src'), sent: wayOf(event, 'server') };
  const server = { ...idOf(event, 'dest'), sent: wayOf(event, 'client') };
  const protocol = protocolOf(event.proto, client.address);
  const areFlagsPresumed = protocol === TCP && client.sent.flags === 0 && server.sent.flags === 0;
  const isInVain = server.sent.packets > 0 && hasOnlyErrors(event, protocol, { client, server });
  const ends = { client, server: isInVain ? { ...server, sent: NOTHING_SENT } : server };
  return flowOf({
    ...(areFlagsPresumed ? unfollowed(ends) : ends),
    areFlagsPresumed,
    protocol: event.proto,
    icmp: numberOf(event.icmp_type) * 256 + numberOf(event.icmp_code),
    time: flow.start,
    firstUs: microsecondsOf(flow.start),
    lastUs: microsecondsOf(flow.end),
    services: event.app_proto,
  });
};
