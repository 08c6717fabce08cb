/** The records that the collector GoFlow2 (version 2) writes for NetFlow, IPFIX and sFlow. Each is one direction of a flow. */

import { formatIp, isIcmp, isV4, mapped, parseIp } from '#proto/ip.ts';
import { ipHeaderBytes } from '../exporters/headers.ts';
import { ADDRESSES_BYTES, type FlowRecord, recordOf } from '../exporters/record.ts';
import { type Fields, microsecondsOf, numberOf, protocolOf, quoted } from '../logs/format.ts';

export type RouterFlow = {
  readonly record: FlowRecord;
  /** The router's address. */
  readonly router: string;
  /** When the collector received it, in Unix us. */
  readonly receivedUs: number;
  /** See `Exporter`. */
  readonly jitterUs: number;
};

/** In the order of their numbers in the protobuf, which begin at 1. */
export const FLOW_TYPES: readonly unknown[] = ['SFLOW_5', 'NETFLOW_V5', 'NETFLOW_V9', 'IPFIX'];

/** Version 1 capitalises its fields. */
export const isOfGoflow = ({ type, Type, time_received_ns }: Fields): boolean =>
  time_received_ns !== undefined || FLOW_TYPES.includes(type ?? Type);

/** A mapping file can leave fields out. Without the rate, for example, samples would pass for whole flows. */
const REQUIRED: readonly string[] = [
  ...['time_received_ns', 'time_flow_start_ns', 'time_flow_end_ns', 'type', 'sampler_address'],
  ...['sampling_rate', 'src_addr', 'dst_addr', 'src_port', 'dst_port', 'proto', 'packets', 'bytes'],
];

/** An sFlow sample counts its Ethernet header and checksum. */
const FRAMING_BYTES = 18;
/** A flow waits until the collector's clock has passed its end, so a router that is ahead delays detection. */
const AHEAD_US_MAX = 60e6;
/** Waiting flows are kept by 32-bit seconds. */
const RECEIVED_US_MAX = 4e15;

/** The renderer `datetimenano` writes ISO 8601, and some shippers turn large numbers into text. */
const timeOf = (ns: unknown): number => numberOf(ns) / 1e3 || microsecondsOf(ns);

/** The protobuf has 4 or 16 bytes, and JSON has text. */
const addressOf = (value: unknown): Uint8Array | undefined => {
  if (typeof value === 'string') return parseIp(value);
  if (!(value instanceof Uint8Array)) return undefined;
  if (value.length === 4) return mapped(value);
  return value.length === 16 ? value : undefined;
};

const endsOf = ({ src_addr, dst_addr }: Fields): Uint8Array | undefined => {
  const [source, destination] = [addressOf(src_addr), addressOf(dst_addr)];
  if (source === undefined || destination === undefined) return undefined;
  const addresses = new Uint8Array(ADDRESSES_BYTES);
  addresses.set(source);
  addresses.set(destination, 16);
  return addresses;
};

const lacks = (name: string): { readonly fault: string } => ({
  fault: `it has no ${name}: use version 2 of GoFlow2, and keep that field in its mapping`,
});

export const routerFlowOf = (fields: Fields): RouterFlow | 'other' | { readonly fault: string } => {
  const missing = REQUIRED.find((name) => fields[name] === undefined);
  if (missing !== undefined) return lacks(missing);
  const { type } = fields;
  const isSample = type === 'SFLOW_5';
  const [addresses, sampler] = [endsOf(fields), addressOf(fields.sampler_address)];
  // Switches also sample frames without IP, such as ARP.
  if (addresses === undefined) return isSample ? 'other' : { fault: 'it has no IP addresses' };
  const router = sampler === undefined ? 'unknown' : formatIp(sampler);
  const protocol = protocolOf(fields.proto, '');
  if (Number.isNaN(protocol))
    return { fault: `its protocol is ${quoted(fields.proto)}: give GoFlow2 -format bin` };
  if (isIcmp(protocol) && fields.icmp_type === undefined) return lacks('icmp_type');
  const [packets, bytes, flags] = [
    numberOf(fields.packets),
    numberOf(fields.bytes),
    numberOf(fields.tcp_flags),
  ];
  if (packets === 0)
    return { fault: `it counts no packets: have ${quoted(router)} export packetDeltaCount` };
  const receivedUs = timeOf(fields.time_received_ns);
  const [firstUs, lastUs] = [timeOf(fields.time_flow_start_ns), timeOf(fields.time_flow_end_ns)];
  const untilUs = receivedUs + AHEAD_US_MAX;
  if (lastUs > untilUs)
    return { fault: `it ends after it was received: set the clock of ${quoted(router)}` };
  const ipBytes = isSample
    ? Math.max(bytes - FRAMING_BYTES, ipHeaderBytes(isV4(addresses)))
    : bytes;
  const record = recordOf(
    {
      addresses,
      protocol,
      firstUs,
      lastUs,
      isSample,
      sourcePort: numberOf(fields.src_port),
      destinationPort: numberOf(fields.dst_port),
      // Both are 0 if the router has put them into the destination port.
      icmp: numberOf(fields.icmp_type) * 256 + (numberOf(fields.icmp_code) || 0) || Number.NaN,
      // GoFlow2 puts the second of the export in place of times that it cannot read.
      isTimeUnknown: type === 'IPFIX' && firstUs === lastUs && lastUs % 1e6 === 0,
      sampling: Math.max(1, numberOf(fields.sampling_rate)),
      forward: { packets, bytes: ipBytes, flags: Number.isNaN(flags) ? undefined : flags & 0xff },
    },
    untilUs,
  );
  if (record === undefined || !(receivedUs < RECEIVED_US_MAX && record.sampling >= 1))
    return { fault: 'no flow can have such times, counts and ports' };
  // The times of version 9 are computed from the whole second in the header of each packet.
  return { record, router, receivedUs, jitterUs: type === 'NETFLOW_V9' ? 1e6 : 0 };
};
