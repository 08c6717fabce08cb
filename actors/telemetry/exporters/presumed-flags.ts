/**
 * Infers missing TCP flags. Firewalls that export their connection table send none, and some routers only those of the first packet.
 * Most of them follow from the packet sizes, and from whether the conversation was exported before.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { CLIENT_PORT_FROM, isV4, SEGMENT_REPEATS_MAX, TCP, USER_PORT_FROM } from '#proto/ip.ts';
import { SERVICE_PORTS } from '#proto/service-ports.ts';
import type { Sight } from './domain.ts';
import { ipHeaderBytes, TCP_HEADER_BYTES } from './headers.ts';
import { asks, type FlowRecord, has, NOTHING_SENT, type Way } from './record.ts';

const { syn: SYN, ack: ACK, psh: PSH, rst: RST } = TCP_FLAG;

export const hasNoFlags = ({ protocol, forward, backward }: FlowRecord): boolean =>
  protocol === TCP && !forward.flags && !backward?.flags;

/** The counts of one direction, without the bytes of IP headers. */
type Sizes = { readonly packets: number; readonly bytes: number };

const sizesOf = ({ addresses }: FlowRecord, { packets, bytes }: Way = NOTHING_SENT): Sizes => ({
  packets,
  bytes: bytes - packets * ipHeaderBytes(isV4(addresses)),
});

const areAll = ({ packets, bytes }: Sizes, each: number): boolean => bytes === packets * each;

/** Whether the sizes fit identical packets without payload, such as a retransmitted SYN. */
const isRepeated = ({ packets, bytes }: Sizes): boolean =>
  bytes <= packets * TCP_HEADER_BYTES.offering && bytes % (4 * packets) === 0;

/** Detects payload. Headers are multiples of 4 bytes, and after the SYN either all or none have timestamps, except for a reset. */
const hasWords = ({ packets, bytes }: Sizes): boolean => {
  const { least, usual, offering } = TCP_HEADER_BYTES;
  if (bytes % 4 !== 0 || bytes > (packets - 1) * usual + offering) return true;
  return bytes > (packets - 1) * least + offering && bytes < (packets - 1) * usual + least;
};

const isRefused = (asked: Sizes, answer: Sizes): boolean =>
  isRepeated(asked) &&
  areAll(answer, TCP_HEADER_BYTES.least) &&
  (answer.packets === asked.packets || !areAll(asked, TCP_HEADER_BYTES.least));

/**
 * Whether `answer` is a reset of `asked`; each record has one direction. A server that answers a forged SYN without options looks the
 * same with the endpoints swapped, so `asked` must come from a client port, or begin first by more than `skewUs`.
 */
export const isRefusal = (asked: FlowRecord, answer: FlowRecord, skewUs: number): boolean =>
  (asked.sourcePort >= CLIENT_PORT_FROM ||
    (asked.sourcePort >= USER_PORT_FROM && answer.firstUs - asked.firstUs > skewUs)) &&
  isRefused(sizesOf(asked, asked.forward), sizesOf(answer, answer.forward));

type Flags = readonly [forward: number, backward: number];

/** The flags of a conversation that is already established. */
const flagsOfRest = (there: Sizes, back: Sizes): Flags => [
  hasWords(there) ? ACK | PSH : ACK,
  hasWords(back) ? ACK | PSH : ACK,
];

/** The client's two handshake packets, and one more segment. */
const BEGINNING_PACKETS = 3;

const flagsOfUnanswered = ({ sourcePort, destinationPort }: FlowRecord, there: Sizes): number => {
  const [rest] = flagsOfRest(there, NOTHING_SENT);
  // A host does not send this much without a response, so this is one half of an established connection.
  if (there.packets >= BEGINNING_PACKETS && hasWords(there) && !isRepeated(there))
    return SYN | rest;
  // Servers reset clients that are idle, and repeat their last segment to those that are gone.
  if (sourcePort < CLIENT_PORT_FROM && destinationPort >= CLIENT_PORT_FROM) return rest;
  const isFromService = SERVICE_PORTS.has(sourcePort) && !SERVICE_PORTS.has(destinationPort);
  if (isFromService && destinationPort >= USER_PORT_FROM && areAll(there, TCP_HEADER_BYTES.least))
    return rest;
  // Many identical segments are the acknowledgements of a download, unless they have the options of a SYN.
  const isPlain = areAll(there, TCP_HEADER_BYTES.least) || areAll(there, TCP_HEADER_BYTES.usual);
  if (isPlain && there.packets > SEGMENT_REPEATS_MAX) return rest;
  if (isRepeated(there)) return SYN;
  return there.packets > BEGINNING_PACKETS ? SYN | rest : rest;
};

/** The flags of a conversation that has not been exported before. It may have begun before this node started. */
const flagsOfNew = (record: FlowRecord, there: Sizes, back: Sizes): Flags => {
  if (back.packets === 0) return [flagsOfUnanswered(record, there), 0];
  if (isRefused(there, back)) return [SYN, RST | ACK];
  const rest = flagsOfRest(there, back);
  // Equal sizes in both directions are keepalives, because a SYN has different options from later segments.
  if (areAll(there, TCP_HEADER_BYTES.usual) && areAll(back, TCP_HEADER_BYTES.usual)) return rest;
  const isAsking =
    isRepeated(there) && (there.packets === 1 || !areAll(there, TCP_HEADER_BYTES.least));
  if (isAsking && isRepeated(back)) return [SYN, SYN | ACK];
  const isShort = there.packets < BEGINNING_PACKETS;
  if (isShort && (hasWords(there) || hasWords(back))) return rest;
  return [SYN | rest[0], SYN | rest[1]];
};

/** The table of known connections takes 8 MiB. On a collision, the older connection is forgotten. */
const KNOWN_BITS = 20;
/** Clients use their ports again, so a connection is forgotten after this silence. TCP sends keepalives after two hours. */
const SILENT_S_MAX = 3 * 3_600;

/** The name of the connection in each slot, and the Unix second of its last packet. */
type Known = { readonly names: Int32Array; readonly lastS: Uint32Array };

const newKnown = (): Known => ({
  names: new Int32Array(1 << KNOWN_BITS),
  lastS: new Uint32Array(1 << KNOWN_BITS),
});

/** A hash that is the same for both directions. It has no seed, so that results are reproducible. */
const nameOf = ({ addresses, sourcePort, destinationPort }: FlowRecord): number => {
  let [one, other] = [sourcePort, destinationPort];
  for (let i = 0; i < 16; i += 1) {
    one = Math.imul(one ^ (addresses[i]! << 16), 0x9e3779b1) ^ (one >>> 13);
    other = Math.imul(other ^ (addresses[16 + i]! << 16), 0x9e3779b1) ^ (other >>> 13);
  }
  return Math.imul(one + other, 0x85ebca6b) | 1;
};

/** A server sends only its SYN until the client acknowledges it. If it sent more, the client's later flags are missing. */
const lacksLaterFlags = (record: FlowRecord): boolean => {
  if (!asks(record) || record.forward.packets < 2) return false;
  const { packets, bytes } = sizesOf(record, record.backward);
  return ((record.backward?.flags ?? 0) & SYN) !== 0 && bytes > packets * TCP_HEADER_BYTES.most;
};

/** Infers from a flow which flags its exporter sends; undefined if the flow is inconclusive. */
const habitOf = (record: FlowRecord): Sight['flags'] => {
  if (!hasNoFlags(record)) {
    if (lacksLaterFlags(record)) return 'first';
    return has(record, SYN) && has(record, ACK) && has(record, PSH) ? 'all' : undefined;
  }
  // Some scanners send packets without flags, but real responses and data always have flags.
  const { forward, backward } = record;
  const isTalk = forward.packets > BEGINNING_PACKETS && hasWords(sizesOf(record, forward));
  return isTalk || (backward?.packets ?? 0) > 0 ? 'none' : undefined;
};

const withFlags = (record: FlowRecord, [there, back]: Flags): FlowRecord => {
  const { forward, backward } = record;
  const flags = backward?.packets === 0 ? 0 : back | (backward?.flags ?? 0);
  return {
    ...record,
    areFlagsPresumed: true,
    forward: { ...forward, flags: there | (forward.flags ?? 0) },
    backward: backward && { ...backward, flags },
  };
};

/** Adds the inferred flags of the packets after the first. */
const withLaterFlags = (record: FlowRecord): FlowRecord => {
  const { forward, backward } = record;
  const isAccepted = asks(record) && ((backward?.flags ?? 0) & SYN) !== 0;
  if (!isAccepted || forward.packets === 1) return record;
  const [there, back] = [sizesOf(record, forward), sizesOf(record, backward)];
  const [flags, backFlags] = flagsOfNew(record, there, back);
  // The server's SYN shows that it did not refuse the connection.
  return withFlags(record, [flags, backFlags & ~RST]);
};

/** Infers the flags of flows whose exporter sends none, or only those of the first packet. Other flows are unchanged. */
export const flagPresumer = (): ((record: FlowRecord, sight: Sight) => FlowRecord) => {
  let known: Known | undefined;
  return (record, sight) => {
    const { protocol, sampling, forward, backward } = record;
    if (protocol !== TCP || sampling > 1) return record;
    // Later fragments have neither ports nor flags, regardless of the exporter.
    if (record.sourcePort === 0 && record.destinationPort === 0) {
      return { ...record, forward: { ...forward, flags: forward.flags ?? 0 } };
    }
    sight.flags = habitOf(record) ?? sight.flags;
    if (!hasNoFlags(record)) return sight.flags === 'first' ? withLaterFlags(record) : record;
    if (forward.flags !== undefined && sight.flags !== 'none') return record;
    known ??= newKnown();
    const name = nameOf(record);
    const at = name >>> (32 - KNOWN_BITS);
    const sizes = [sizesOf(record, forward), sizesOf(record, backward)] as const;
    const isKnown =
      known.names[at] === name && record.firstUs / 1e6 - known.lastS[at]! <= SILENT_S_MAX;
    const flags = isKnown ? flagsOfRest(...sizes) : flagsOfNew(record, ...sizes);
    if (isKnown || ((flags[0] | flags[1]) & PSH) !== 0) {
      known.names[at] = name;
      known.lastS[at] = record.lastUs / 1e6;
    }
    return withFlags(record, flags);
  };
};
