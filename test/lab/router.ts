/**
 * What a router with the timeouts that docs/sources.md asks for tells of the lab's packets: each direction of a flow by itself, with
 * its sums and flags, in whole milliseconds.
 */
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { ipBytesOf, type LabPacket } from './packet.ts';

const INACTIVE_US = 15e6;
const ACTIVE_US = 60e6;
/** A connection that has ended leaves the cache when that is next looked through. */
const ENDED_US = 1e6;

/** A record, and when the router sends it. */
export type Export = {
  readonly atUs: number;
  readonly record: FlowRecord;
  /** Of its first packet alone. */
  readonly firstFlags: number;
  /** Another router has told it. */
  readonly isOfSecond?: boolean;
};

type Entry = {
  readonly first: LabPacket;
  lastUs: number;
  packets: number;
  bytes: number;
  flags: number;
};

const expiryOf = ({ first, lastUs, flags }: Entry): number => {
  const isEnded = (flags & (TCP_FLAG.fin | TCP_FLAG.rst)) !== 0;
  return Math.min(first.timeUs + ACTIVE_US, lastUs + (isEnded ? ENDED_US : INACTIVE_US));
};

/** Later fragments have no ports. */
const portsOf = ({
  fromPort = 0,
  toPort = 0,
  fragmentAt = 0,
}: LabPacket): readonly [number, number] => (fragmentAt > 0 ? [0, 0] : [fromPort, toPort]);

const wholeMs = (timeUs: number): number => timeUs - (timeUs % 1_000);

const exportOf = (entry: Entry, sampling: number): Export => {
  const { first, lastUs, packets, bytes, flags } = entry;
  const [sourcePort, destinationPort] = portsOf(first);
  const record = {
    addresses: Buffer.concat([first.from, first.to]),
    ...{ sourcePort, destinationPort, protocol: first.protocol },
    ...{ icmpType: first.icmpType ?? 0, icmpCode: first.icmpCode ?? 0 },
    ...{ firstUs: wholeMs(first.timeUs), lastUs: wholeMs(lastUs), isTimeUnknown: false },
    ...{ sampling, forward: { packets, bytes, flags } },
  };
  return { atUs: expiryOf(entry), record, firstFlags: first.flags ?? 0 };
};

/** In the order in which they are sent. `sampling`: these packets are one of so many. */
export const exportsOf = (packets: readonly LabPacket[], sampling: number): readonly Export[] => {
  const cache = new Map<string, Entry>();
  const entries: Entry[] = [];
  for (const packet of packets.toSorted((a, b) => a.timeUs - b.timeUs)) {
    const { from, to, protocol, icmpType, timeUs } = packet;
    const key = `${String.fromCharCode(...from, ...to, ...portsOf(packet), protocol)}${icmpType}`;
    let entry = cache.get(key);
    if (entry === undefined || timeUs >= expiryOf(entry)) {
      entry = { first: packet, lastUs: timeUs, packets: 0, bytes: 0, flags: 0 };
      cache.set(key, entry);
      entries.push(entry);
    }
    entry.lastUs = timeUs;
    entry.packets += 1;
    entry.bytes += ipBytesOf(packet);
    entry.flags |= packet.flags ?? 0;
  }
  return entries.map((entry) => exportOf(entry, sampling)).toSorted((a, b) => a.atUs - b.atUs);
};
