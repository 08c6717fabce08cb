/** Types and helpers that all log formats share for turning lines into flows. */

import { TCP_FLAG } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { textOfValue } from '#proto/text.ts';
import {
  ADDRESSES_BYTES,
  type FlowRecord,
  isTimeSpan,
  recordOf,
  type Way,
} from '../exporters/record.ts';

export type Fields = { readonly [name: string]: unknown };

/** How a connection over TLS began. */
export type TlsHandshake = {
  /** Addresses and ports of its connection. */
  readonly ends: string;
  readonly lastUs: number;
  /** Bits of CLUE, DOUBT and CONTEXT. */
  readonly clues: number;
  readonly doubts: number;
  readonly context: number;
};

/** The result of parsing a line: a flow, a handshake, `other` for an irrelevant line, or the reason why it is unusable. */
export type Told = FlowRecord | TlsHandshake | 'other' | { readonly fault: string };

export type LogFormat = {
  /** Parses the next line, given without its line ending. */
  line(text: string): Told;
  /** Takes a line from the top of a file that is resumed further down. Only its description of later lines is used. */
  header(text: string): void;
  /** The advice to give if a log contains no flows. */
  readonly remedy?: string;
  /** Lines of the next file may refer to those of this one. */
  readonly outlastsFile?: boolean;
  /** Whether the lines so far show that the writer was reading a capture file, and so logs flows in no particular order. */
  isUnordered?(): boolean;
};

export const isFlow = (told: Told): told is FlowRecord =>
  typeof told === 'object' && 'addresses' in told;

export const isTlsHandshake = (told: object | 'other'): told is TlsHandshake =>
  typeof told === 'object' && 'ends' in told;

/** Quotes the start of an untrusted value, which may be long, for a log message. */
export const quoted = (value: unknown): string =>
  value === undefined || value === null
    ? 'nothing'
    : JSON.stringify(textOfValue(value).slice(0, 64));

export const timeFault = (time: unknown): Told => ({
  fault: `its time is ${quoted(time)}, which cannot be read`,
});

/** Parses a line as a JSON object. Returns undefined if it is something else or is cut off. */
export const objectIn = (text: string): Fields | undefined => {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Fields) : undefined;
  } catch {
    return undefined;
  }
};

/** Decodes escapes such as `\x09`. */
export const unescaped = (text: string): string =>
  text.replace(/\\x([0-9a-f]{2})/gi, (_, code: string) =>
    String.fromCharCode(Number.parseInt(code, 16)),
  );

export type Endpoint = { readonly address: unknown; readonly port: unknown };

/** One end of a flow, and what it sent. */
export type End = Endpoint & { readonly sent: Way };

export type Connection = {
  readonly client: End;
  readonly server: End;
  /** The protocol's name or number. */
  readonly protocol: unknown;
  /** The ICMP type * 256 + code, or NaN. */
  readonly icmp: number;
  /** The original timestamp, for error messages. */
  readonly time: unknown;
  readonly firstUs: number;
  readonly lastUs: number;
  readonly flagsTold?: number;
  readonly areFlagsPresumed?: boolean;
  /** The application protocols that were detected, separated by commas. */
  readonly services: unknown;
};

const PROTOCOLS: { readonly [name: string]: number } = {
  ...{ icmp: 1, igmp: 2, 'ip-in-ip': 4, tcp: 6, udp: 17, ipv6: 41, gre: 47, esp: 50, ah: 51 },
  ...{ 'ipv6-icmp': 58, sctp: 132, hopopt: 0, ipv4: 4, 'ipv6-frag': 44, rsvp: 46, eigrp: 88 },
  ...{ ospfigp: 89, pim: 103, vrrp: 112, l2tp: 115, icmpv6: 58 },
};
const ICMP6 = 58;

/** `address` is that of either endpoint. It is needed because ICMP has a different number over IPv6. */
export const protocolOf = (protocol: unknown, address: unknown): number => {
  const number = numberOf(protocol);
  const known = Number.isNaN(number)
    ? PROTOCOLS[textOfValue(protocol).trim().toLowerCase()]
    : number;
  return known === 1 && textOfValue(address).includes(':') ? ICMP6 : (known ?? Number.NaN);
};

export const addressesOf = (source: unknown, destination: unknown) => {
  const addresses = new Uint8Array(ADDRESSES_BYTES);
  for (const [at, text] of [source, destination].entries()) {
    const address = typeof text === 'string' ? parseIp(text.trim()) : undefined;
    if (address === undefined)
      return { fault: `its address is ${quoted(text)}: only IP addresses count` };
    addresses.set(address, at * 16);
  }
  return addresses;
};

const isSaid = ({ packets, bytes }: Way): boolean => !Number.isNaN(packets) && !Number.isNaN(bytes);

export const flowOf = (connection: Connection): Told => {
  const { client, server, firstUs, lastUs, icmp, time, services, flagsTold = 0xff } = connection;
  if (!isSaid(client.sent)) return { fault: 'its packets or bytes are missing' };
  const protocol = protocolOf(connection.protocol, client.address);
  if (Number.isNaN(protocol)) {
    return { fault: `its protocol is ${quoted(connection.protocol)}, which is not known` };
  }
  // If the logged client sent nothing, or only reset unsolicited packets, the other side counts as the initiator.
  const hasRefused = client.sent.flags === TCP_FLAG.rst && server.sent.packets > 0;
  const isTurned = (client.sent.packets === 0 || hasRefused) && isSaid(server.sent);
  const [from, to] = isTurned ? [server, client] : [client, server];
  const addresses = addressesOf(from.address, to.address);
  if ('fault' in addresses) return addresses;
  if (!isTimeSpan(firstUs, lastUs)) return timeFault(time);
  const record = recordOf(
    {
      ...{ addresses, protocol, icmp, firstUs, lastUs, flagsTold },
      sourcePort: numberOf(from.port),
      destinationPort: numberOf(to.port),
      isTimeUnknown: false,
      isLogged: true,
      areFlagsPresumed: connection.areFlagsPresumed,
      isShell: typeof services === 'string' && services.split(',').includes('ssh'),
      sampling: 1,
      forward: from.sent,
      backward: isSaid(to.sent) ? to.sent : undefined,
    },
    lastUs,
  );
  return record ?? { fault: 'no flow can have such numbers of packets, bytes and ports' };
};

const ISO = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:[.,](\d{1,9}))?\s*(Z|[+-]\d\d:?\d\d)$/i;
/** Unix seconds have ten digits until the year 2286, so values above this limit are milliseconds. */
const SECONDS_MAX = 1e11;

/** Whole microseconds since 1970, from seconds, milliseconds or ISO 8601 with its zone; NaN for anything else. */
export const microsecondsOf = (time: unknown): number => {
  const text = typeof time === 'string' ? time.trim() : '';
  const [, day, clock, fraction = '', zone = ''] = ISO.exec(text) ?? [];
  if (day !== undefined) {
    const offset = zone.length === 5 ? `${zone.slice(0, 3)}:${zone.slice(3)}` : zone.toUpperCase();
    return (
      Date.parse(`${day}T${clock}${offset}`) * 1e3 + Number(fraction.padEnd(6, '0').slice(0, 6))
    );
  }
  const number = numberOf(typeof time === 'number' ? time : text);
  const us = Math.round(number * (number > SECONDS_MAX ? 1e3 : 1e6));
  return Number.isSafeInteger(us) ? us : Number.NaN;
};

/** Parses a non-negative decimal number. Anything else, such as '' or '0x1f', gives NaN. */
export const numberOf = (value: unknown): number => {
  if (typeof value === 'number') return value >= 0 && value < Infinity ? value : Number.NaN;
  return typeof value === 'string' && /^\d+(\.\d+)?$/.test(value) ? Number(value) : Number.NaN;
};
