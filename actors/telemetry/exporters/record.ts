/** A flow record, independent of the export protocol. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { isIcmp } from '#proto/ip.ts';

/** The traffic in one direction. */
export type Way = {
  readonly packets: number;
  /** IP headers included. */
  readonly bytes: number;
  /** All TCP flags that were seen, bits of TCP_FLAG; undefined where the exporter does not say. */
  readonly flags: number | undefined;
  /** Bytes without any headers. If the source does not report them, they are derived from `bytes`. */
  readonly payloadBytes?: number;
};

export const NOTHING_SENT: Way = { packets: 0, bytes: 0, flags: 0 };

/** A DNS query, in the form that FLOW stores. */
export type Question = {
  readonly domainHead: number;
  readonly domainTail: number;
  readonly nameHash: number;
  readonly nameBytes: number;
  readonly isUnusual: boolean;
  /** The response was NXDOMAIN. A resolver's log may report that several lines later, or never. */
  isLost: boolean;
};

/** A request and its answer, as FLOW has them (proto/exchange.ts). */
export type Exchange = {
  readonly bits: number;
  readonly requestHash: number;
  readonly targetHash: number;
  /** The length of the URL that `targetHash` stands for, if its response has content. */
  readonly targetBytes?: number;
  readonly loginHash: number;
  readonly answerBytes: number;
};

export type FlowRecord = {
  /** Source and destination, 16 bytes each (IPv4 as ::ffff:a.b.c.d). */
  readonly addresses: Uint8Array;
  /** 0 where there are none. */
  readonly sourcePort: number;
  readonly destinationPort: number;
  readonly protocol: number;
  readonly icmpType: number;
  readonly icmpCode: number;
  /** Time of the first and last packet, whole microseconds since 1970. */
  readonly firstUs: number;
  readonly lastUs: number;
  /** The exporter did not give both times, so they are estimated, by default from the export time. */
  readonly isTimeUnknown: boolean;
  /**
   * The sampling rate: one packet in this many was sampled. Counts are not scaled up, because one sampled packet represents a thousand
   * only on average, and scaling would make it look like a flood.
   */
  readonly sampling: number;
  /** The record is one sampled packet of a flow, and more samples may follow. */
  readonly isSample?: boolean;
  /** The TCP_FLAG bits that the source is able to report; all of them by default. */
  readonly flagsTold?: number | undefined;
  /** The flags were inferred from packet sizes, because the exporter does not send them. */
  readonly areFlagsPresumed?: boolean | undefined;
  readonly forward: Way;
  /** Present if the record covers both directions (RFC 5103). */
  readonly backward?: Way | undefined;
  /** The flow comes from a log, which records it after it has ended. */
  readonly isLogged?: boolean | undefined;
  /** The flow was exported minutes after its last packet. */
  readonly isToldLate?: boolean | undefined;
  /** The log identified the flow as SSH, on any port. */
  readonly isShell?: boolean | undefined;
  /** Set for entries of a DNS log. The packet and byte counts are then the minimum for a query and its response. */
  readonly question?: Question | undefined;
  /** Set for logged web requests and logins, whose counts are also minimums. */
  readonly exchange?: Exchange | undefined;
};

/** Whether the record describes one message within a flow, and not the whole flow. */
export const isExcerpt = ({ question, exchange }: FlowRecord): boolean =>
  question !== undefined || exchange !== undefined;

export const has = ({ forward }: FlowRecord, flag: number): boolean =>
  ((forward.flags ?? 0) & flag) !== 0;

/** Whether the source requested a connection with a SYN. A response to a SYN has an ACK as well. */
export const asks = (record: FlowRecord): boolean =>
  has(record, TCP_FLAG.syn) && !has(record, TCP_FLAG.ack);

export const ADDRESSES_BYTES = 32;

/** The addresses of a record with the destination first. */
export const swapped = (addresses: Uint8Array): Uint8Array =>
  Uint8Array.of(...addresses.subarray(16), ...addresses.subarray(0, 16));

/** The record as its destination would tell it. `forward` and `backward` are the directions before the turn. */
export const turned = (record: FlowRecord, forward: Way, backward: Way): FlowRecord => ({
  ...record,
  addresses: swapped(record.addresses),
  ...{ sourcePort: record.destinationPort, destinationPort: record.sourcePort },
  ...{ forward: backward, backward: forward },
});

const PACKETS_MAX = 0xffff_ffff;

/** Whether the flow is an ICMP error about an undeliverable packet (RFC 792, RFC 4443). */
export const isControlReport = ({ protocol, icmpType }: FlowRecord): boolean =>
  protocol === 1 ? icmpType === 3 || icmpType === 11 : protocol === 58 && icmpType < 128;

/** The unvalidated values of a record. Missing values are NaN or undefined. */
export type Said = {
  readonly addresses: Uint8Array;
  readonly sourcePort: number;
  readonly destinationPort: number;
  readonly protocol: number;
  /** Type * 256 + code; many exporters write it as the destination port. */
  readonly icmp: number;
  readonly firstUs: number;
  readonly lastUs: number;
  readonly isTimeUnknown: boolean;
  readonly sampling: number;
  /** The record is one sampled packet of a flow, and more samples may follow. */
  readonly isSample?: boolean;
  readonly flagsTold?: number;
  readonly areFlagsPresumed?: boolean | undefined;
  readonly forward: Way;
  readonly backward?: Way | undefined;
  readonly isLogged?: boolean;
  readonly isShell?: boolean;
  readonly question?: Question;
  readonly exchange?: Exchange;
};

/** Linux may merge segments into packets of up to 512 KiB (BIG TCP). A damaged count far above that would pass for an upload. */
const PACKET_BYTES_MAX = 1 << 20;

const isPossible = ({ packets, bytes }: Way): boolean =>
  packets >= 0 &&
  packets <= PACKETS_MAX &&
  bytes >= packets &&
  bytes <= Math.max(1, packets) * PACKET_BYTES_MAX;

const isWithin = (value: number, max: number): boolean => !(value > max);

/** Whether a flow can begin and end at these times. A start within the first microsecond could be rounded to 0, which means no time. */
export const isTimeSpan = (firstUs: number, lastUs: number): boolean =>
  firstUs >= 1 && firstUs <= lastUs;

/**
 * Validates the values and builds a record that shares their address memory. Returns undefined for an impossible flow, such as one
 * that ends after its export time, `untilUs`.
 */
export const recordOf = (said: Said, untilUs: number): FlowRecord | undefined => {
  const { firstUs, lastUs, protocol, sourcePort, destinationPort, forward, backward } = said;
  if (!(isTimeSpan(firstUs, lastUs) && lastUs <= untilUs)) return undefined;
  // A log has no export time to limit a damaged duration, and an infinite end could not be saved in its position.
  if (lastUs > Number.MAX_SAFE_INTEGER) return undefined;
  if (!(protocol >= 0 && protocol <= 255)) return undefined;
  if (!isWithin(sourcePort, 0xffff) || !isWithin(destinationPort, 0xffff)) return undefined;
  if (!isPossible(forward) || forward.packets === 0) return undefined;
  if (backward !== undefined && !isPossible(backward)) return undefined;
  const hasTypes = isIcmp(protocol);
  const icmp = Number.isNaN(said.icmp) ? destinationPort || 0 : said.icmp;
  return {
    addresses: said.addresses,
    sourcePort: hasTypes ? 0 : sourcePort || 0,
    destinationPort: hasTypes ? 0 : destinationPort || 0,
    protocol,
    icmpType: hasTypes ? (icmp >> 8) & 0xff : 0,
    icmpCode: hasTypes ? icmp & 0xff : 0,
    firstUs: Math.round(firstUs),
    lastUs: Math.round(lastUs),
    isTimeUnknown: said.isTimeUnknown,
    sampling: said.sampling,
    isSample: said.isSample === true,
    flagsTold: said.flagsTold,
    areFlagsPresumed: said.areFlagsPresumed,
    forward,
    backward,
    isLogged: said.isLogged,
    isShell: said.isShell,
    question: said.question,
    exchange: said.exchange,
  };
};
