/** Adds one packet to the state of its flow. */
import { FLOW_MARK, PACKET, PACKET_MARK, QUESTION, TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { heedClues, heedPing, heedWords } from './clues.ts';
import { heedServerName } from './introductions.ts';
import { heedNumbers } from './missed.ts';
import { heedOutage } from './outages.ts';
import { heedSequence } from './resent.ts';
import { BULK, observe, S } from './state.ts';
import { heedSegment } from './waiting.ts';
import { heedWake } from './wakes.ts';

const { offset: P, size: PACKET_BYTES } = PACKET;

/** Payload packets that make a bulk, and the gap that ends one (CICFlowMeter). */
const BULK_PACKETS = 4;
const BULK_GAP_US = 1_000_000;
const SUBFLOW_GAP_US = 1_000_000;

const ICMP = 1;
const ICMPV6 = 58;
/** Indexes in HANDSHAKES. */
const SYN_SEEN = 1;
const COMPLETE = 2;

const add = (slab: Float64Array, at: number, value: number): void => {
  slab[at] = slab[at]! + value;
};

const flags = (slab: Float64Array, base: number, bits: number, forward: boolean): void => {
  if (bits & TCP_FLAG.fin) {
    add(slab, base + S.fin, 1);
    add(slab, base + (forward ? S.fwdFin : S.bwdFin), 1);
  }
  if (bits & TCP_FLAG.syn) add(slab, base + S.syn, 1);
  if (bits & TCP_FLAG.rst) add(slab, base + S.rst, 1);
  if (bits & TCP_FLAG.psh) add(slab, base + (forward ? S.fwdPsh : S.bwdPsh), 1);
  if (bits & TCP_FLAG.ack) add(slab, base + S.ack, 1);
  if (bits & TCP_FLAG.urg) {
    add(slab, base + S.urg, 1);
    add(slab, base + (forward ? S.fwdUrg : S.bwdUrg), 1);
  }
  if (bits & TCP_FLAG.ece) add(slab, base + S.ece, 1);
  if (bits & TCP_FLAG.cwr) add(slab, base + S.cwr, 1);
};

/** A packet with payload ends the bulk of the other direction and continues that of its own. */
const bulk = (
  slab: Float64Array,
  at: number,
  other: number,
  bytes: number,
  timeUs: number,
): void => {
  slab[other + BULK.runPackets] = 0;
  const run = slab[at + BULK.runPackets]!;
  const lastUs = slab[at + BULK.runLastUs]!;
  slab[at + BULK.runLastUs] = timeUs;
  if (run === 0 || timeUs - lastUs > BULK_GAP_US) {
    slab[at + BULK.runPackets] = 1;
    slab[at + BULK.runBytes] = bytes;
    slab[at + BULK.runStartUs] = timeUs;
    return;
  }
  slab[at + BULK.runPackets] = run + 1;
  add(slab, at + BULK.runBytes, bytes);
  if (run + 1 === BULK_PACKETS) {
    add(slab, at + BULK.bulks, 1);
    add(slab, at + BULK.packets, BULK_PACKETS);
    add(slab, at + BULK.bytes, slab[at + BULK.runBytes]!);
    add(slab, at + BULK.durationUs, timeUs - slab[at + BULK.runStartUs]!);
  } else if (run + 1 > BULK_PACKETS) {
    add(slab, at + BULK.packets, 1);
    add(slab, at + BULK.bytes, bytes);
    add(slab, at + BULK.durationUs, timeUs - lastUs);
  }
};

/**
 * Tracks the handshake (HANDSHAKES). The initiator proves that it receives the responder's packets by acknowledging exactly what the
 * responder has sent. If the two directions take different ways to the sensor, the acknowledgement may be seen first.
 */
const followHandshake = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  bits: number,
  payloadBytes: number,
  forward: boolean,
): void => {
  if (!forward) {
    const control = (bits & TCP_FLAG.syn ? 1 : 0) + (bits & TCP_FLAG.fin ? 1 : 0);
    if (bits & TCP_FLAG.rst || payloadBytes + control === 0) return;
    const next = view.getUint32(at + P.tcpSequence, true) + payloadBytes + control;
    slab[base + S.bwdNextSequence] = next >>> 0;
    if (next >>> 0 === slab[base + S.fwdAcknowledged]) slab[base + S.handshake] = COMPLETE;
    return;
  }
  if (bits & TCP_FLAG.syn && slab[base + S.handshake] === 0) slab[base + S.handshake] = SYN_SEEN;
  if (slab[base + S.handshake] === COMPLETE || !(bits & TCP_FLAG.ack) || bits & TCP_FLAG.rst)
    return;
  const acknowledged = view.getUint32(at + P.tcpAcknowledgement, true);
  slab[base + S.fwdAcknowledged] = acknowledged;
  if (acknowledged === slab[base + S.bwdNextSequence]) slab[base + S.handshake] = COMPLETE;
};

const intervals = (
  slab: Float64Array,
  base: number,
  timeUs: number,
  forward: boolean,
  activityTimeoutUs: number,
): void => {
  const gapUs = timeUs - slab[base + S.lastUs]!;
  observe(slab, base + S.interval, gapUs);
  if (gapUs > SUBFLOW_GAP_US) add(slab, base + S.subflows, 1);
  if (gapUs > activityTimeoutUs) {
    const activeUs = slab[base + S.lastUs]! - slab[base + S.activeStartUs]!;
    if (activeUs > 0) observe(slab, base + S.active, activeUs);
    observe(slab, base + S.idle, gapUs);
    slab[base + S.activeStartUs] = timeUs;
  }
  const own = base + (forward ? S.fwdLastUs : S.bwdLastUs);
  const seen = slab[base + (forward ? S.fwdLength : S.bwdLength)]!;
  if (seen > 0) {
    observe(slab, base + (forward ? S.fwdInterval : S.bwdInterval), timeUs - slab[own]!);
  }
  slab[own] = timeUs;
  slab[base + S.lastUs] = timeUs;
};

const begin = (slab: Float64Array, base: number, view: DataView, at: number, timeUs: number) => {
  slab[base + S.firstUs] = timeUs;
  slab[base + S.lastUs] = timeUs;
  slab[base + S.fwdLastUs] = timeUs;
  slab[base + S.bwdLastUs] = timeUs;
  slab[base + S.activeStartUs] = timeUs;
  slab[base + S.subflows] = 1;
  slab[base + S.bwdNextSequence] = -1;
  slab[base + S.fwdAcknowledged] = -1;
  slab[base + S.firstSequence] = view.getUint32(at + P.tcpSequence, true);
  slab[base + S.requestEnd] = slab[base + S.firstSequence]! + 1;
  slab[base + S.originNumber] = view.getFloat64(at + P.number, true);
  slab[base + S.fileIndex] = view.getUint32(at + P.fileIndex, true);
  slab[base + S.protocol] = view.getUint8(at + P.protocol);
  slab[base + S.icmpType] = view.getUint8(at + P.icmpType);
  slab[base + S.icmpCode] = view.getUint8(at + P.icmpCode);
};

/** Counts a DNS message. A repeated name adds no bytes. Among several domains, the one with the most name bytes is kept. */
const ask = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  bits: number,
  forward: boolean,
): void => {
  if ((bits & QUESTION.answer) !== 0) {
    if ((bits & QUESTION.noSuchName) !== 0) add(slab, base + S.noSuchNames, 1);
    return;
  }
  // If a response overtook its query, the resolver is the initiator. With that query, the client would pass for a resolver.
  if (!forward) return;
  add(slab, base + S.questions, 1);
  if ((bits & QUESTION.unusual) !== 0) add(slab, base + S.unusualQuestions, 1);
  const head = view.getUint32(at + P.domainHead, true);
  const tail = view.getUint32(at + P.domainTail, true);
  const hash = view.getUint32(at + P.nameHash, true);
  const bytes = view.getUint8(at + P.nameBytes);
  const isSame = slab[base + S.domainHead] === head && slab[base + S.domainTail] === tail;
  const keptBytes = slab[base + S.nameBytes]!;
  // The kept domain wins a tie, because domains that take turns with equally long names would otherwise never add up.
  if (isSame ? slab[base + S.nameHash] === hash : keptBytes > 0 && bytes <= keptBytes) return;
  if (!isSame) slab[base + S.nameBytes] = 0;
  slab[base + S.domainHead] = head;
  slab[base + S.domainTail] = tail;
  slab[base + S.nameHash] = hash;
  add(slab, base + S.nameBytes, bytes);
};

const marksOf = (marks: number): number =>
  (marks & PACKET_MARK.ipv6 ? FLOW_MARK.ipv6 : 0) |
  (marks & PACKET_MARK.fragment ? FLOW_MARK.fragments : 0);

/**
 * Adds the packet in `row` at `timeUs` (its own time, or the flow's last where it came out of
 * order).
 */
export const addPacket = (
  slab: Float64Array,
  base: number,
  view: DataView,
  row: number,
  timeUs: number,
  forward: boolean,
  activityTimeoutUs: number,
): void => {
  const at = row * PACKET_BYTES;
  const protocol = view.getUint8(at + P.protocol);
  const payloadBytes = view.getUint32(at + P.payloadBytes, true);
  // CICFlowMeter counts no payload in ICMP; the columns keep what was really there.
  const length = protocol === ICMP || protocol === ICMPV6 ? 0 : payloadBytes;
  const headerBytes = view.getUint16(at + P.headerBytes, true);
  const pauseUs = timeUs - slab[base + S.lastUs]!;
  if (slab[base + S.length] === 0) begin(slab, base, view, at, timeUs);
  else {
    intervals(slab, base, timeUs, forward, activityTimeoutUs);
    heedWake(slab, base, view, at, forward, length, pauseUs);
  }
  if (forward) {
    if (slab[base + S.fwdLength] === 0) {
      slab[base + S.fwdWindow] = view.getUint16(at + P.windowBytes, true);
      slab[base + S.fwdSegmentMin] = headerBytes;
    } else if (headerBytes < slab[base + S.fwdSegmentMin]!) {
      slab[base + S.fwdSegmentMin] = headerBytes;
    }
    observe(slab, base + S.fwdLength, length);
    add(slab, base + S.fwdHeaderBytes, headerBytes);
    if (length > 0) {
      heedWords(slab, base, view, at, length);
      add(slab, base + S.fwdDataPackets, 1);
    }
  } else {
    if (slab[base + S.bwdLength] === 0) {
      slab[base + S.bwdWindow] = view.getUint16(at + P.windowBytes, true);
    }
    observe(slab, base + S.bwdLength, length);
    add(slab, base + S.bwdHeaderBytes, headerBytes);
  }
  observe(slab, base + S.length, length);
  if (length > 0) {
    const own = base + (forward ? S.fwdBulk : S.bwdBulk);
    bulk(slab, own, base + (forward ? S.bwdBulk : S.fwdBulk), length, timeUs);
  }
  add(slab, base + S.ipBytes, view.getUint32(at + P.ipBytes, true));
  add(slab, base + S.payloadBytes, payloadBytes);
  slab[base + S.marks] = slab[base + S.marks]! | marksOf(view.getUint8(at + P.marks));
  const label = view.getUint16(at + P.labelIndex, true);
  if (label !== 0) slab[base + S.labelIndex] = label;
  const question = view.getUint16(at + P.question, true);
  if ((question & QUESTION.asked) !== 0) ask(slab, base, view, at, question, forward);
  else if (question !== 0) heedServerName(slab, base, question);
  const doubts = view.getUint32(at + P.doubts, true);
  if (doubts !== 0) slab[base + S.doubts] = slab[base + S.doubts]! | doubts;
  if (protocol === ICMP || protocol === ICMPV6) heedPing(slab, base, view, at, payloadBytes);
  if (protocol === TCP) addSegment(slab, base, view, at, forward, length, pauseUs);
};

const addSegment = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  forward: boolean,
  length: number,
  pauseUs: number,
): void => {
  const clues = view.getUint32(at + P.clues, true);
  const sequence = view.getUint32(at + P.tcpSequence, true);
  const newBytes = length > 0 ? heedSequence(slab, base, sequence, length, forward) : 0;
  if (clues !== 0 || (slab[base + S.helloBytes] !== 0 && newBytes > 0)) {
    heedClues(slab, base, view, at, clues, forward, newBytes);
  }
  const bits = view.getUint8(at + P.tcpFlags);
  heedSegment(slab, base, view, at, forward, pauseUs);
  heedOutage(slab, base, view, at, forward, newBytes, pauseUs);
  heedNumbers(slab, base, bits, sequence, view.getUint32(at + P.tcpAcknowledgement, true), forward);
  flags(slab, base, bits, forward);
  followHandshake(slab, base, view, at, bits, length, forward);
};
