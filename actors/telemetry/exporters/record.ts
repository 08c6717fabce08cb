/** A flow record, independent of the export protocol. */
import { TCP_FLAG } from '#proto/flow-batch.ts';

/** What went one way. */
export type Way = {
  readonly packets: number;
  /** IP headers included. */
  readonly bytes: number;
  /** All TCP flags that were seen, bits of TCP_FLAG; undefined where the exporter does not say. */
  readonly flags: number | undefined;
  /** Without any headers; where the source does not say, it is derived from the bytes. */
  readonly payloadBytes?: number;
};

export const NOTHING_SENT: Way = { packets: 0, bytes: 0, flags: 0 };

/** A question to a name server (DNS), as FLOW has it. */
export type Question = {
  readonly domainHead: number;
  readonly domainTail: number;
  readonly nameHash: number;
  readonly nameBytes: number;
  readonly isUnusual: boolean;
  /** An answer has said that there is no such name. The log of a resolver may tell that lines later, or never. */
  isLost: boolean;
};

/** A request and its answer, as FLOW has them (proto/exchange.ts). */
export type Exchange = {
  readonly bits: number;
  readonly requestHash: number;
  readonly targetHash: number;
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
  /** The exporter does not say when: both are when it told. */
  readonly isTimeUnknown: boolean;
  /**
   * One packet of so many was looked at. What is counted is those: a single one that was met by chance stands for a thousand
   * only on average, and would be a flood.
   */
  readonly sampling: number;
  /** One packet of a flow, and more of them may come. */
  readonly isSample?: boolean;
  /** The flags of which the source tells whether they were seen, bits of TCP_FLAG; without it all of them. */
  readonly flagsTold?: number | undefined;
  /** Its exporter tells none: they follow from the sizes of its packets. */
  readonly areFlagsPresumed?: boolean | undefined;
  readonly forward: Way;
  /** Where one record tells of both directions (RFC 5103). */
  readonly backward?: Way | undefined;
  /** A log tells it, when it is over. */
  readonly isLogged?: boolean | undefined;
  /** Its exporter has told it minutes after its last packet. */
  readonly isToldLate?: boolean | undefined;
  /** That log has recognised SSH in it, at whatever port. */
  readonly isShell?: boolean | undefined;
  /** Of a log of names: packets and bytes are then what it takes at least to ask and to answer. */
  readonly question?: Question | undefined;
  /** The same of a log of web requests or logins. */
  readonly exchange?: Exchange | undefined;
};

/** It tells of something that was said in a flow, and not of the flow. */
export const isExcerpt = ({ question, exchange }: FlowRecord): boolean =>
  question !== undefined || exchange !== undefined;

export const has = ({ forward }: FlowRecord, flag: number): boolean =>
  ((forward.flags ?? 0) & flag) !== 0;

/** It asked for a connection; an answer to that has an ACK as well. */
export const asks = (record: FlowRecord): boolean =>
  has(record, TCP_FLAG.syn) && !has(record, TCP_FLAG.ack);

export const ADDRESSES_BYTES = 32;

const ICMP: ReadonlySet<number> = new Set([1, 58]);
const PACKETS_MAX = 0xffff_ffff;

/** It says that a packet could not be delivered (RFC 792, RFC 4443). */
export const isControlReport = ({ protocol, icmpType }: FlowRecord): boolean =>
  protocol === 1 ? icmpType === 3 || icmpType === 11 : protocol === 58 && icmpType < 128;

/** What a record says, NaN or undefined where it does not. */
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
  /** One packet of a flow, and more of them may come. */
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

const isPossible = ({ packets, bytes }: Way): boolean =>
  packets >= 0 && packets <= PACKETS_MAX && bytes >= packets;

const isWithin = (value: number, max: number): boolean => !(value > max);

/**
 * The record of what was said, with the same addresses in memory; undefined where no flow can be like that. It cannot have ended
 * after `untilUs`, when it was told.
 */
export const recordOf = (said: Said, untilUs: number): FlowRecord | undefined => {
  const { firstUs, lastUs, protocol, sourcePort, destinationPort, forward, backward } = said;
  if (!(firstUs > 0 && firstUs <= lastUs && lastUs <= untilUs)) return undefined;
  if (!(protocol >= 0 && protocol <= 255)) return undefined;
  if (!isWithin(sourcePort, 0xffff) || !isWithin(destinationPort, 0xffff)) return undefined;
  if (!isPossible(forward) || forward.packets === 0) return undefined;
  if (backward !== undefined && !isPossible(backward)) return undefined;
  const isIcmp = ICMP.has(protocol);
  const icmp = Number.isNaN(said.icmp) ? destinationPort || 0 : said.icmp;
  return {
    addresses: said.addresses,
    sourcePort: isIcmp ? 0 : sourcePort || 0,
    destinationPort: isIcmp ? 0 : destinationPort || 0,
    protocol,
    icmpType: isIcmp ? (icmp >> 8) & 0xff : 0,
    icmpCode: isIcmp ? icmp & 0xff : 0,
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
