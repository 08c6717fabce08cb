/** What a router tells of the lab's packets: each direction of a flow by itself, with its sums and flags, in whole milliseconds. */
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { endOf, ipBytesOf, type LabPacket, TCP } from './packet.ts';

/** When a flow leaves the cache of a router, in seconds after its last packet, or for `active` after its first one. */
export type Timeouts = {
  readonly active: number;
  readonly tcp: number;
  readonly fin: number;
  readonly rst: number;
  readonly other: number;
  /** The cache is looked through so often. Without it, all the time. */
  readonly every?: number;
  /** Both directions are one entry, and leave together. */
  readonly isJoint?: boolean;
};

/** As docs/sources.md asks for. */
const ASKED_FOR: Timeouts = { active: 60, tcp: 15, fin: 1, rst: 1, other: 15 };

/** As routers have them that nobody has set. */
export const TIMEOUTS = {
  /** A connection that has ended is told at once, and what has fallen silent after half a minute or a whole one. */
  'idle-30': { ...ASKED_FOR, active: 1_800, tcp: 30, other: 30 },
  'idle-60': { ...ASKED_FOR, active: 1_800, tcp: 60, other: 60 },
  /** The defaults of fprobe, which does not care for flags. */
  fprobe: { active: 300, tcp: 60, fin: 60, rst: 60, other: 60, every: 5 },
  /** Those of softflowd and pmacct. */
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
  /** Of its first packet alone. */
  readonly firstFlags: number;
  /** Another router has told it. */
  readonly isOfSecond?: boolean;
};

/** What decides when an entry leaves the cache. */
type Life = { readonly first: LabPacket; lastUs: number; flags: number };

type Entry = Life & {
  packets: number;
  bytes: number;
  /** Its own, or that of both directions. */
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

/** In the order in which they are sent. `sampling`: these packets are one of so many. */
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
