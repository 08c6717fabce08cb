/** Simulates a router's flow export: one record per direction, with totals, flags and ms times. */
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { endOf, ipBytesOf, type LabPacket, TCP } from './packet.ts';

/** Flow cache timeouts, in seconds since a flow's last packet (for `active`, since its first). */
export type Timeouts = {
  readonly active: number;
  readonly tcp: number;
  readonly fin: number;
  readonly rst: number;
  readonly other: number;
  /** Seconds between checks for expired flows. If undefined, flows are exported as they expire. */
  readonly every?: number;
  /** Both directions share one cache entry and expire together. */
  readonly isJoint?: boolean;
};

/** The timeouts that docs/sources.md asks for. */
const ASKED_FOR: Timeouts = { active: 60, tcp: 15, fin: 1, rst: 1, other: 15 };

/** Default timeouts of routers that have not been configured. */
export const TIMEOUTS = {
  /** Closed connections are exported at once, and idle flows after 30 or 60 seconds. */
  'idle-30': { ...ASKED_FOR, active: 1_800, tcp: 30, other: 30 },
  'idle-60': { ...ASKED_FOR, active: 1_800, tcp: 60, other: 60 },
  /** The defaults of fprobe, which ignores FIN and RST. */
  fprobe: { active: 300, tcp: 60, fin: 60, rst: 60, other: 60, every: 5 },
  /** The defaults of softflowd and pmacct. */
  softflowd: {
    active: 604_800,
    tcp: 3_600,
    fin: 300,
    rst: 120,
    other: 300,
    every: 60,
    isJoint: true,
  },
} as const satisfies { readonly [name: string]: Timeouts };

/** A record, and when the router sends it. */
export type Export = {
  readonly atUs: number;
  readonly record: FlowRecord;
  /** The TCP flags of the flow's first packet. */
  readonly firstFlags: number;
  /** True if the second router exported the record. */
  readonly isOfSecond?: boolean;
};

/** What decides when an entry leaves the cache. */
type Life = { readonly first: LabPacket; lastUs: number; flags: number };

type Entry = Life & {
  packets: number;
  bytes: number;
  /** Shared with the reverse direction if `isJoint` is set. */
  readonly life: Life;
};

const idleOf = ({ first, flags }: Life, timeouts: Timeouts): number => {
  if (first.protocol !== TCP) return timeouts.other;
  if ((flags & TCP_FLAG.rst) !== 0) return timeouts.rst;
  return (flags & TCP_FLAG.fin) !== 0 ? timeouts.fin : timeouts.tcp;
};

const expiryOf = (life: Life, timeouts: Timeouts): number => {
  const activeUs = life.first.timeUs + timeouts.active * 1e6;
  const dueUs = Math.min(activeUs, life.lastUs + idleOf(life, timeouts) * 1e6);
  const everyUs = (timeouts.every ?? 0) * 1e6;
  return everyUs === 0 ? dueUs : Math.ceil(dueUs / everyUs) * everyUs;
};

/** Later fragments have no ports. */
const portsOf = ({
  fromPort = 0,
  toPort = 0,
  fragmentAt = 0,
}: LabPacket): readonly [number, number] => (fragmentAt > 0 ? [0, 0] : [fromPort, toPort]);

const wholeMs = (timeUs: number): number => timeUs - (timeUs % 1_000);

const exportOf = (entry: Entry, sampling: number, timeouts: Timeouts): Export => {
  const { first, lastUs, packets, bytes, flags } = entry;
  const [sourcePort, destinationPort] = portsOf(first);
  const record = {
    addresses: Buffer.concat([first.from, first.to]),
    ...{ sourcePort, destinationPort, protocol: first.protocol },
    ...{ icmpType: first.icmpType ?? 0, icmpCode: first.icmpCode ?? 0 },
    ...{ firstUs: wholeMs(first.timeUs), lastUs: wholeMs(lastUs), isTimeUnknown: false },
    ...{ sampling, forward: { packets, bytes, flags } },
  };
  return { atUs: expiryOf(entry.life, timeouts), record, firstFlags: first.flags ?? 0 };
};

const keyOf = (packet: LabPacket, isBack: boolean): string => {
  const { from, to, protocol, icmpType } = packet;
  const [source, destination] = portsOf(packet);
  const [sender, receiver] = [endOf(from, source), endOf(to, destination)];
  return `${isBack ? receiver + sender : sender + receiver}${protocol} ${icmpType}`;
};

/** Returns the records in export order. `packets` have already been sampled, 1 in `sampling`. */
export const exportsOf = (
  packets: readonly LabPacket[],
  sampling: number,
  timeouts: Timeouts = ASKED_FOR,
): readonly Export[] => {
  const cache = new Map<string, Entry>();
  const entries: Entry[] = [];
  const cached = (key: string, nowUs: number): Entry | undefined => {
    const entry = cache.get(key);
    return entry !== undefined && nowUs < expiryOf(entry.life, timeouts) ? entry : undefined;
  };
  for (const packet of packets.toSorted((a, b) => a.timeUs - b.timeUs)) {
    const [key, { timeUs }] = [keyOf(packet, false), packet];
    let entry = cached(key, timeUs);
    if (entry === undefined) {
      const own = { first: packet, lastUs: timeUs, flags: 0 };
      const back = timeouts.isJoint === true ? cached(keyOf(packet, true), timeUs) : undefined;
      entry = { ...own, packets: 0, bytes: 0, life: back?.life ?? own };
      cache.set(key, entry);
      entries.push(entry);
    }
    entry.packets += 1;
    entry.bytes += ipBytesOf(packet);
    for (const one of [entry, entry.life]) {
      one.lastUs = timeUs;
      one.flags |= packet.flags ?? 0;
    }
  }
  const exported = entries.map((entry) => exportOf(entry, sampling, timeouts));
  return exported.toSorted((a, b) => a.atUs - b.atUs);
};

/** Returns the records of a switch that sends each sampled packet at once, by sFlow. */
export const samplesOf = (packets: readonly LabPacket[], sampling: number): readonly Export[] =>
  packets.map((packet) => {
    const [one] = exportsOf([packet], sampling) as [Export];
    return { ...one, atUs: packet.timeUs, record: { ...one.record, isSample: true } };
  });
