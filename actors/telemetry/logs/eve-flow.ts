/** An event of type `flow` in Suricata's log. Its counters and flags say less than they seem to, and are put right here. */

import { TCP_FLAG } from '#proto/flow-batch.ts';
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

const TCP = 6;
const { syn: SYN, ack: ACK, psh: PSH, rst: RST } = TCP_FLAG;
const ETHERNET_BYTES = 14;
const VLAN_BYTES = 4;
/** A datagram has no less: the headers of IPv4 and UDP. */
const IP_BYTES_MIN = 28;

export const fieldsOf = (value: unknown): Fields =>
  typeof value === 'object' && value !== null ? (value as Fields) : {};

export const partOf = (fields: Fields, name: string): Fields => fieldsOf(fields[name]);

export const idOf = (event: Fields, side: 'src' | 'dest'): Endpoint => ({
  address: event[`${side}_ip`],
  port: event[`${side}_port`],
});

/** All flags of a direction, in two hexadecimal digits. */
const flagsIn = (text: unknown): number | undefined =>
  typeof text === 'string' && /^[0-9a-f]{2}$/i.test(text) ? Number.parseInt(text, 16) : undefined;

const wayOf = (event: Fields, to: 'server' | 'client'): Way => {
  const flow = partOf(event, 'flow');
  const packets = numberOf(flow[`pkts_to${to}`]);
  const frames = numberOf(flow[`bytes_to${to}`]);
  // Suricata counts whole frames. Interfaces without Ethernet have none, which shows where too little would be left.
  const vlans = Array.isArray(event.vlan) ? event.vlan.length : 0;
  const bytes = frames - packets * (ETHERNET_BYTES + VLAN_BYTES * vlans);
  return {
    packets,
    bytes: bytes < packets * IP_BYTES_MIN ? frames : bytes,
    flags: flagsIn(partOf(event, 'tcp')[to === 'server' ? 'tcp_flags_ts' : 'tcp_flags_tc']),
  };
};

type Ends = { readonly client: End; readonly server: End };

/** Suricata counts errors of ICMP as answers of the flow that they are about, which stays `new` all the same. */
const hasOnlyErrors = (event: Fields, protocol: number, { client, server }: Ends): boolean => {
  if (protocol !== TCP) return partOf(event, 'flow').state === 'new';
  return server.sent.flags === 0 && ((client.sent.flags ?? 0) & (SYN | ACK)) === SYN;
};

/** Behind the header of IP: a reset with the padding of a short frame, and a header with timestamps. */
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
 * Suricata follows TCP from a SYN on, and tells no flags of anything else: of connections that are older than it is or have paused
 * for long, of those whose client it does not hear, and of scans. Its client is whoever sent the first packet that it saw.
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
