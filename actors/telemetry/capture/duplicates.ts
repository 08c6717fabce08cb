/**
 * Detects packets that the sensor captures more than once. A VLAN mirror copies them on ingress and egress, and `tcpdump -i any` at
 * each bridge and bond. Counted twice, a call looks like a flood and a response looks unsolicited.
 *
 * A flood may repeat one packet, and must count in full. Unlike copies, it continues: a packet that is seen a fifth time, or again
 * after more than a moment, was resent and counts from then on. Nothing is dropped until the sensor has proved to make copies, so the
 * flows of a sensor without copies match those of other flow meters exactly.
 */
import { PACKET, PACKET_MARK, TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import type { Frame } from './framing.ts';

/** A packet that is routed between two VLANs is seen entering and leaving each of them. */
const HEARD_MAX = 4;
/** Longer than a firewall needs to forward a packet, and shorter than any retransmission timeout. */
const APART_MAX_US = 5_000;
/** How long a packet is remembered as one that its sender repeats. */
const REPEATS_KEPT_US = 2_000_000;
/** Each slot holds the newest packet that hashes to it. Far fewer than 4,096 packets pass between two copies, even on a busy link. */
const SLOT_BITS = 12;

/** The values from the IP header that a router does not change. */
export type Headers = {
  /** 0 in IPv6 without fragments. */
  readonly identification: number;
  /** The field with the offset of a fragment and its flags. */
  readonly fragment: number;
  /** Where the layer above IP begins and ends in the frame. Padding behind it differs between copies. */
  readonly at: number;
  readonly endAt: number;
};

/** This many copies, each at most QUIET_MAX_US after the previous one, prove that the sensor duplicates packets. */
const PROOFS_MIN = 16;
const QUIET_MAX_US = 60_000_000;

export type Recent = {
  readonly fingerprints: Int32Array;
  /** When the packet was first seen, or last seen if its sender repeats it. */
  readonly timesUs: Float64Array;
  /** How often the packet was seen; HEARD_MAX + 1 if its sender repeats it, and 0 in an empty slot. */
  readonly heard: Uint8Array;
  /** The number of copies that cannot be retransmissions, and when the last one was seen. */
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

/** For each word of a record, a mask of the bits that are the same in every copy. */
const SHARED_BITS = ((): Int32Array => {
  const bits = new Uint8Array(SIZE).fill(0xff);
  bits.fill(0, P.timeUs, P.timeUs + 8).fill(0, P.number, P.number + 8);
  // A router decrements the TTL, and only the first copy of a fragment is recognised as continuing a header.
  bits[P.ttl] = 0;
  bits[P.marks] = ~PACKET_MARK.headerCut;
  return new Int32Array(bits.buffer);
})();

/** Covers a TCP header with its checksum and timestamps, or a UDP header and the counters at the start of its payload. */
const UPPER_BYTES = 32;
/** A router that clamps the MSS rewrites the options of a SYN, and with them its checksum, so only the fields before those count. */
const SYN_BYTES = 16;

/** Adds a word to a hash. If two lists differ in one word, so do their hashes. */
export const stir = (hash: number, word: number): number =>
  Math.imul((hash ^ (hash >>> 15)) + word, 0x85ebca6b);

const hashOfHeaders = (frame: Frame, headers: Headers, records: DataView, row: number): number => {
  let hash = headers.identification ^ (headers.fragment << 16);
  hash = stir(hash, records.getInt32(row * SIZE + P.source + 12, true));
  hash = stir(hash, records.getInt32(row * SIZE + P.destination + 12, true));
  const isSyn = (records.getUint8(row * SIZE + P.tcpFlags) & TCP_FLAG.syn) !== 0;
  const bytes = isSyn ? SYN_BYTES : UPPER_BYTES;
  const end = Math.min(frame.at + frame.captured, headers.endAt, headers.at + bytes);
  for (let at = headers.at; at + 4 <= end; at += 4)
    hash = stir(hash, frame.view.getInt32(at, true));
  return hash;
};

/**
 * Adds the record to the hash. The record holds everything that was extracted from the payload, so a harmful packet cannot pass for a
 * copy of a harmless packet with the same headers.
 */
const withRecord = (ofHeaders: number, records: DataView, row: number): number => {
  let hash = ofHeaders;
  for (let i = 0; i < SHARED_BITS.length; i++) {
    hash = stir(hash, records.getInt32(row * SIZE + 4 * i, true) & SHARED_BITS[i]!);
  }
  return hash;
};

/** Records the current packet. Returns true if it was seen a moment ago and its sender is not known to repeat it. */
const isHeardAgain = (
  { fingerprints, timesUs, heard }: Recent,
  frame: Frame,
  slot: number,
  fingerprint: number,
): boolean => {
  // The queues of a network card can deliver packets out of time order.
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
  // The headers are enough while nothing is dropped, which saves most of the work on a sensor without copies.
  const fingerprint = isCopying ? withRecord(hash, records, row) : hash;
  if (!isHeardAgain(recent, frame, hash >>> (32 - SLOT_BITS), fingerprint)) return false;
  // Datagrams without an IP identification or a TCP sequence number may be identical by chance.
  if (headers.identification !== 0 || PACKET.get.protocol(records, row) === TCP) {
    recent.proofs += 1;
    recent.proofUs = frame.timeUs;
  }
  return isCopying;
};
