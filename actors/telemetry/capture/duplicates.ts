/**
 * Packets that the sensor hears more than once. A mirror of a whole VLAN copies them on their way in and on their way out, and
 * `tcpdump -i any` at each bridge and bond that they pass. Counted twice, a call is a flood and an answer has no question.
 *
 * Floods may consist of one packet over and over, and have to count in full. They differ from copies in that they go on: what comes
 * a fifth time, or again after more than a moment, has been sent again, and counts from then on. Nothing is left out before
 * the sensor has shown that it makes copies, so that the flows of a sound one are exactly those of other meters.
 */
import { PACKET, PACKET_MARK } from '#proto/flow-batch.ts';
import type { Frame } from './framing.ts';

/** In and out of two VLANs with a router between them. */
const HEARD_MAX = 4;
/** Longer than a firewall needs to pass a packet on, and shorter than anybody waits before asking again. */
const APART_MAX_US = 5_000;
/** So long it is remembered that a sender repeats a packet. */
const REPEATS_KEPT_US = 2_000_000;
/** A slot holds the newest of the packets whose hashes lead there. Far fewer than 4,096 pass between two copies, even on a busy line. */
const SLOT_BITS = 12;

/** What the IP header of a packet says, and a router leaves as it is. */
export type Headers = {
  /** 0 in IPv6 without fragments. */
  readonly identification: number;
  /** The field with the offset of a fragment and its flags. */
  readonly fragment: number;
  /** Where the layer above IP begins and ends in the frame. Padding behind it differs between copies. */
  readonly at: number;
  readonly endAt: number;
};

/** So many copies show that the sensor makes them, where no more than QUIET_MAX_US pass from one to the next. */
const PROOFS_MIN = 16;
const QUIET_MAX_US = 60_000_000;
const TCP = 6;

export type Recent = {
  readonly fingerprints: Int32Array;
  /** When it was heard first; of one that its sender repeats, last. */
  readonly timesUs: Float64Array;
  /** How often it was heard; HEARD_MAX + 1 where its sender repeats it, and 0 in an empty slot. */
  readonly heard: Uint8Array;
  /** Copies of packets that no sender repeats so soon, and when the last one was heard. */
  proofs: number;
  proofUs: number;
};

export const newRecent = (): Recent => ({
  fingerprints: new Int32Array(1 << SLOT_BITS),
  timesUs: new Float64Array(1 << SLOT_BITS),
  heard: new Uint8Array(1 << SLOT_BITS),
  proofs: 0,
  proofUs: 0,
});

const { offset: P, size: SIZE } = PACKET;

/** Of each word of a record, the bits that a copy shares. */
const SHARED_BITS = ((): Int32Array => {
  const bits = new Uint8Array(SIZE).fill(0xff);
  bits.fill(0, P.timeUs, P.timeUs + 8).fill(0, P.number, P.number + 8);
  // A router counts the hops down, and only the first copy of a fragment is known to continue a header.
  bits[P.ttl] = 0;
  bits[P.marks] = ~PACKET_MARK.headerCut;
  return new Int32Array(bits.buffer);
})();

/** The header of TCP with its checksum and timestamps, or that of UDP with the counters of what it carries. */
const UPPER_BYTES = 32;

const stir = (hash: number, word: number): number =>
  Math.imul((hash ^ (hash >>> 15)) + word, 0x85ebca6b);

const hashOfHeaders = (frame: Frame, headers: Headers, records: DataView, row: number): number => {
  let hash = headers.identification ^ (headers.fragment << 16);
  hash = stir(hash, records.getInt32(row * SIZE + P.source + 12, true));
  hash = stir(hash, records.getInt32(row * SIZE + P.destination + 12, true));
  const end = Math.min(frame.at + frame.captured, headers.endAt, headers.at + UPPER_BYTES);
  for (let at = headers.at; at + 4 <= end; at += 4)
    hash = stir(hash, frame.view.getInt32(at, true));
  return hash;
};

/**
 * A record holds all that was read from the payload. So a harmless packet cannot make a harmful one with the same headers pass for
 * its copy.
 */
const withRecord = (ofHeaders: number, records: DataView, row: number): number => {
  let hash = ofHeaders;
  for (let i = 0; i < SHARED_BITS.length; i++) {
    hash = stir(hash, records.getInt32(row * SIZE + 4 * i, true) & SHARED_BITS[i]!);
  }
  return hash;
};

/** Notes the packet in hand; true where it came a moment ago, and its sender is not known to repeat it. */
const isHeardAgain = (
  { fingerprints, timesUs, heard }: Recent,
  frame: Frame,
  slot: number,
  fingerprint: number,
): boolean => {
  // The queues of a network card do not keep the order of times.
  const apartUs = Math.abs(frame.timeUs - timesUs[slot]!);
  const times = heard[slot]!;
  const isKnown = times > 0 && fingerprints[slot] === fingerprint && apartUs <= REPEATS_KEPT_US;
  if (isKnown && times < HEARD_MAX && apartUs <= APART_MAX_US) {
    heard[slot] = times + 1;
    return true;
  }
  fingerprints[slot] = fingerprint;
  timesUs[slot] = frame.timeUs;
  heard[slot] = isKnown ? HEARD_MAX + 1 : 1;
  return false;
};

/** Whether the packet that was just read into record `row` is a copy of one that has counted. */
export const isDuplicate = (
  recent: Recent,
  frame: Frame,
  headers: Headers,
  records: DataView,
  row: number,
): boolean => {
  if (Math.abs(frame.timeUs - recent.proofUs) > QUIET_MAX_US) recent.proofs = 0;
  const isCopying = recent.proofs >= PROOFS_MIN;
  const hash = hashOfHeaders(frame, headers, records, row);
  // While nothing is left out the headers are enough, which spares a sound sensor most of the work.
  const fingerprint = isCopying ? withRecord(hash, records, row) : hash;
  if (!isHeardAgain(recent, frame, hash >>> (32 - SLOT_BITS), fingerprint)) return false;
  // Datagrams without a number may be alike by chance.
  if (headers.identification !== 0 || PACKET.get.protocol(records, row) === TCP) {
    recent.proofs += 1;
    recent.proofUs = frame.timeUs;
  }
  return isCopying;
};
