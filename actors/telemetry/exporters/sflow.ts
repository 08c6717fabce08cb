/**
 * Decodes sFlow v5 (sflow.org, sflow_version_5.txt), in which switches send the first bytes of sampled packets. Each sample becomes
 * a flow record, and those of one flow are merged while they wait.
 */
import { PACKET, recordsOf } from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { newTunnels, readDatagram } from '../capture/datagram.ts';
import { stir } from '../capture/duplicates.ts';
import { newFrame } from '../capture/framing.ts';
import { datagramOffset } from '../capture/link.ts';
import { trustIn } from '../capture/tunnel.ts';
import { ADDRESSES_BYTES, type FlowRecord, recordOf } from './record.ts';

export type Datagram = {
  /** Stands for the address of the switch, which behind a relay is not the sender's. An IPv6 address is hashed. */
  readonly agent: number;
  readonly subAgent: number;
  readonly sequence: number;
  /** Where its samples begin. */
  readonly at: number;
};

const ADDRESS_BYTES: { readonly [type: number]: number } = { 0: 0, 1: 4, 2: 16 };

/** The address of the switch that has sent a datagram with a whole head. */
export const agentAddress = (view: DataView): string => {
  const bytes = ADDRESS_BYTES[view.getUint32(4, false)]!;
  if (bytes === 0) return 'unknown';
  const address = new Uint8Array(16).fill(0xff, 10, 12);
  for (let i = 0; i < bytes; i++) address[16 - bytes + i] = view.getUint8(8 + i);
  return formatIp(address);
};

/** The head of a datagram of version 5; undefined where it is cut off or its agent's address is of no defined type. */
export const datagramOf = (view: DataView): Datagram | undefined => {
  if (view.byteLength < 8) return undefined;
  const addressBytes = ADDRESS_BYTES[view.getUint32(4, false)];
  if (addressBytes === undefined) return undefined;
  const at = 8 + addressBytes;
  // Sub-agent, sequence, uptime, number of samples.
  if (view.byteLength < at + 16) return undefined;
  let agent = 0;
  for (let word = 8; word < at; word += 4) agent = stir(agent, view.getInt32(word, false));
  return {
    agent,
    subAgent: view.getUint32(at, false),
    sequence: view.getUint32(at + 4, false),
    at: at + 16,
  };
};

/** For each sample format, the offsets of the sampling rate and of the records. */
const SAMPLES: { readonly [format: number]: { readonly rate: number; readonly records: number } } =
  {
    1: { rate: 8, records: 32 },
    3: { rate: 12, records: 44 },
  };
const RECORD = { frame: 1, ip4: 3, ip6: 4 } as const;
const LINK = { ethernet: 1, ip: 101 } as const;
/** Maps sFlow's header protocols to link types. */
const LINKS: { readonly [protocol: number]: number } = {
  1: LINK.ethernet,
  11: LINK.ip,
  12: LINK.ip,
};

/** Visits each length-prefixed block up to `end`. Returns false if a block overruns `end` or `see` rejects it. */
const eachBlock = (
  view: DataView,
  from: number,
  end: number,
  see: (format: number, at: number, end: number) => boolean,
): boolean => {
  let at = from;
  while (end - at >= 8) {
    const format = view.getUint32(at, false);
    const next = at + 8 + view.getUint32(at + 4, false);
    if (next > end || !see(format, at + 8, next)) return false;
    at = next;
  }
  return true;
};

type Way = { readonly rate: number; readonly nowUs: number };

/** A packet whose addresses and ports the switch has read itself. */
const fromFields = (view: DataView, at: number, isIp4: boolean, { rate, nowUs }: Way) => {
  const bytes = isIp4 ? 4 : 16;
  const addresses = new Uint8Array(ADDRESSES_BYTES);
  for (const side of [0, 1]) {
    if (isIp4) addresses.fill(0xff, side * 16 + 10, side * 16 + 12);
    const to = side * 16 + 16 - bytes;
    for (let i = 0; i < bytes; i++) addresses[to + i] = view.getUint8(at + 8 + side * bytes + i);
  }
  const ports = at + 8 + 2 * bytes;
  return recordOf(
    {
      addresses,
      protocol: view.getUint32(at + 4, false),
      sourcePort: view.getUint32(ports, false),
      destinationPort: view.getUint32(ports + 4, false),
      icmp: Number.NaN,
      firstUs: nowUs,
      lastUs: nowUs,
      isTimeUnknown: false,
      sampling: rate,
      isSample: true,
      forward: {
        packets: 1,
        bytes: view.getUint32(at, false),
        flags: view.getUint32(ports + 8, false) & 0xff,
      },
    },
    nowUs,
  );
};

const fromPacket = (
  view: DataView,
  addresses: Uint8Array,
  { rate, nowUs }: Way,
): FlowRecord | undefined => {
  const { get } = PACKET;
  return recordOf(
    {
      addresses,
      protocol: get.protocol(view, 0),
      sourcePort: get.sourcePort(view, 0),
      destinationPort: get.destinationPort(view, 0),
      icmp: get.icmpType(view, 0) * 256 + get.icmpCode(view, 0),
      firstUs: nowUs,
      lastUs: nowUs,
      isTimeUnknown: false,
      sampling: rate,
      isSample: true,
      forward: { packets: 1, bytes: get.ipBytes(view, 0), flags: get.tcpFlags(view, 0) },
    },
    nowUs,
  );
};

export type SampleReader = (
  view: DataView,
  from: number,
  nowUs: number,
  /** The record is undefined if the sample has no IP packet, or too little of one. */
  tell: (record: FlowRecord | undefined) => void,
) => boolean;

/** Emits a datagram's packet samples, and skips counters. If it is malformed, returns false after emitting the earlier samples. */
export const sampleReader = (): SampleReader => {
  const frame = newFrame();
  const tunnels = newTunnels(trustIn([]));
  /** The PACKET record of the latest sample. */
  const packet = new Uint8Array(PACKET.size);
  const fields = recordsOf(packet);
  // The source and destination addresses are adjacent.
  const from = PACKET.offset.source;
  const addresses = packet.subarray(from, from + ADDRESSES_BYTES);
  const fromFrame = (view: DataView, at: number, end: number, way: Way): FlowRecord | undefined => {
    const link = LINKS[view.getUint32(at, false)];
    const bytes = view.getUint32(at + 12, false);
    if (link === undefined || at + 16 + bytes > end) return undefined;
    frame.view = view;
    frame.at = at + 16;
    frame.captured = bytes;
    // The frame's length includes what the agent has stripped, such as the checksum.
    const wholeBytes = view.getUint32(at + 4, false) - view.getUint32(at + 8, false);
    frame.originalBytes = Math.max(bytes, wholeBytes);
    frame.link = link;
    const begin = datagramOffset(frame);
    if (begin < 0) return undefined;
    const isPacket = readDatagram(frame, begin, fields, 0, tunnels) === 'packet';
    return isPacket ? fromPacket(fields, addresses, way) : undefined;
  };
  return (view, from, nowUs, tell) =>
    eachBlock(view, from, view.byteLength, (format, at, end) => {
      const sample = SAMPLES[format];
      if (sample === undefined) return true;
      if (end - at < sample.records) return false;
      const way = { rate: Math.max(1, view.getUint32(at + sample.rate, false)), nowUs };
      let found: FlowRecord | undefined;
      const isWhole = eachBlock(view, at + sample.records, end, (kind, begin, stop) => {
        const bytes = stop - begin;
        // One packet, which may be described in several ways.
        if (kind === RECORD.frame && bytes >= 16)
          found = fromFrame(view, begin, stop, way) ?? found;
        else if (kind === RECORD.ip4 && bytes >= 32) found ??= fromFields(view, begin, true, way);
        else if (kind === RECORD.ip6 && bytes >= 56) found ??= fromFields(view, begin, false, way);
        return true;
      });
      tell(found);
      return isWhole;
    });
};
