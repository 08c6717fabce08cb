/**
 * The traffic of an incident as filters: BPF (https://www.tcpdump.org/manpages/pcap-filter.7.html) and Wireshark's display
 * filters (https://www.wireshark.org/docs/man-pages/wireshark-filter.html). Only addresses and numbers get into them, no text of a
 * detector.
 */

import { z } from 'zod';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { PORT_MAX } from '#proto/ip.ts';
import type { Json } from '#proto/json.ts';
import { DHCP_SERVER } from '#proto/service-ports.ts';
import { COUNTED_AT } from '../flow-times.ts';
import { type Ends, endsOf } from './ends.ts';
import { countedIn, isArpStorm, isDhcpFlood } from './storms.ts';

/** One condition in both languages. */
export type Filter = { readonly bpf: string; readonly display: string };

export type Selection = Ends & {
  /** '' where it is not known, or there are several. */
  readonly protocol: 'tcp' | 'udp' | 'icmp' | 'arp' | '';
  /** The targets' ports; empty if filtering by them would exclude part of the attack. */
  readonly ports: readonly number[];
  /** The source port of reflected responses; 0 if there is no single one. */
  readonly sourcePort: number;
  /** The attack consists only of SYN packets. */
  readonly isSyn: boolean;
  readonly hasFragments: boolean;
  /** The protocol and the ports select the attack even if no address is known. */
  readonly needsNoAddress?: boolean;
};

const PORTS_MAX = 8;
const SOLE_SHARE = 0.9;
const OF_SYN = ['halfOpen', 'synPerHandshake'];
/** A larger share of a window's packets is taken to be part of the attack, not background traffic. */
const NOTABLE_SHARE = 0.1;

const port = z.int().min(0).max(PORT_MAX);
const window = z.object({
  subject: z.object({
    ...{ packets: z.number(), fragments: z.number(), otherPackets: z.number() },
    ...{ topSourcePort: port, topSourcePortShare: z.number() },
  }),
});

const probing = z.object({
  subject: z.object({
    ...{ packets: z.number(), synOnly: z.number(), handshakes: z.number() },
    ...{ unansweredUdp: z.number(), topPortShare: z.number() },
  }),
});

/** A payload names one protocol, even for a scan of both TCP and UDP. */
const isMixedScan = ({ type }: AnomalyPayload, evidence: Json): boolean => {
  const seen = probing.safeParse(evidence).data?.subject;
  if (type !== 'port_scan' || seen === undefined) return false;
  const fewer = Math.min(seen.synOnly - seen.handshakes, seen.unansweredUdp);
  return fewer > NOTABLE_SHARE * seen.packets;
};

/** A payload lists only the ports that stood out at some time. That is all of them only for a sweep that keeps to one port. */
const hasUnlistedPorts = (payload: AnomalyPayload, evidence: Json, { targets }: Ends): boolean => {
  if (payload.type !== 'port_scan') return false;
  const share = probing.safeParse(evidence).data?.subject.topPortShare ?? 1;
  return targets.length === 1 || payload.dst_ports.length > 1 || share < SOLE_SHARE;
};

export const selectionOf = (payload: AnomalyPayload, evidence: Json): Selection => {
  const ends = endsOf(payload, evidence);
  const plain = { ports: [], sourcePort: 0, isSyn: false, hasFragments: false };
  if (isArpStorm(payload)) return { ...plain, sources: ends.sources, targets: [], protocol: 'arp' };
  if (isDhcpFlood(payload)) {
    const ports = [DHCP_SERVER];
    return { ...plain, ...ends, targets: [], protocol: 'udp', ports, needsNoAddress: true };
  }
  const seen = window.safeParse(evidence).data?.subject;
  // A payload names only three protocols, though most of a scan or a flood may have others.
  const hasOthers = seen !== undefined && seen.otherPackets > NOTABLE_SHARE * seen.packets;
  if (hasOthers || isMixedScan(payload, evidence)) {
    return { ...plain, ...ends, protocol: '' };
  }
  const protocol = (['tcp', 'udp', 'icmp'] as const).find((one) => one === payload.protocol) ?? '';
  const hasFragments = seen !== undefined && seen.fragments > 0;
  // Later fragments have no ports.
  if (hasFragments || (protocol !== 'tcp' && protocol !== 'udp')) {
    return { ...plain, ...ends, protocol, hasFragments };
  }
  const counted = countedIn(payload);
  const isOnly = (names: readonly string[]): boolean =>
    counted.length > 0 && counted.every((name) => names.includes(name));
  const ports = payload.dst_ports.filter((one) => port.safeParse(one).success);
  const isReflected = counted.includes('reflectedPackets') && seen !== undefined;
  return {
    ...{ ...ends, protocol, hasFragments },
    ports: hasUnlistedPorts(payload, evidence, ends) || ports.length > PORTS_MAX ? [] : ports,
    sourcePort: isReflected && seen.topSourcePortShare >= SOLE_SHARE ? seen.topSourcePort : 0,
    isSyn: protocol === 'tcp' && ends.sources.length === 0 && isOnly(OF_SYN),
  };
};

const joined = (filters: readonly Filter[], bpf: string, display: string): Filter => ({
  bpf: filters.map((one) => one.bpf).join(bpf),
  display: filters.map((one) => one.display).join(display),
});

/** Joins the filters with `or`. An empty list gives no condition. */
const anyOf = (filters: readonly Filter[]): readonly Filter[] => {
  if (filters.length < 2) return filters;
  const { bpf, display } = joined(filters, ' or ', ' || ');
  return [{ bpf: `(${bpf})`, display: `(${display})` }];
};

const isV6 = (address: string): boolean => address.includes(':');

const host = (address: string, side: 'dst' | 'either'): Filter => {
  const layer = isV6(address) ? 'ipv6' : 'ip';
  const kind = address.includes('/') ? 'net' : 'host';
  return side === 'dst'
    ? { bpf: `dst ${kind} ${address}`, display: `${layer}.dst == ${address}` }
    : { bpf: `${kind} ${address}`, display: `${layer}.addr == ${address}` };
};

const arpSender = (address: string): Filter => ({
  bpf: `arp src host ${address}`,
  display: `arp.src.proto_ipv4 == ${address}`,
});

/** A scanner looks for hosts on its own network by ARP, and for unused addresses that is the only traffic. */
const hostOrArp = (address: string): readonly Filter[] => {
  const own = host(address, 'either');
  if (isV6(address)) return [own];
  return [{ bpf: own.bpf, display: `(${own.display} || ${arpSender(address).display})` }];
};

const NUMBERS = { tcp: 6, udp: 17, icmp: 1, icmp6: 58 } as const;

const protocolFilter = (name: keyof typeof NUMBERS, v6: boolean, isCut: boolean): Filter => {
  const whole = name === 'icmp6' ? 'icmpv6' : name;
  if (!isCut) return { bpf: name, display: whole };
  // Wireshark does not dissect the protocol above IP in a fragment that it has not reassembled.
  const fragment = `${v6 ? 'ipv6.fraghdr.nxt' : 'ip.proto'} == ${NUMBERS[name]}`;
  return { bpf: name, display: `(${whole} || ${fragment})` };
};

/** In BPF, `tcp[]` works only for IPv4. With IPv6, the TCP flags are at byte 53. */
const syn = (v6: boolean): Filter => ({
  bpf: `${v6 ? 'ip6[53]' : 'tcp[13]'} & 0x12 == 0x02`,
  display: 'tcp.flags.syn == 1 && tcp.flags.ack == 0',
});

/** Returns undefined if no address is known, because the filter would then match every host. */
export const filterOf = (selection: Selection): Filter | undefined => {
  const { sources, targets, protocol, ports, sourcePort, isSyn, hasFragments } = selection;
  if (protocol === 'arp') {
    const senders = anyOf(sources.filter((one) => !isV6(one)).map(arpSender));
    return senders[0] ?? { bpf: 'arp', display: 'arp' };
  }
  const [first = ''] = [...targets, ...sources];
  if (first === '' && selection.needsNoAddress !== true) return undefined;
  // If the senders are unknown, the target's responses to them cannot be distinguished from its other traffic.
  const isInbound = sources.length === 0;
  const mayAsk = protocol === '' && targets.length === 0;
  const name = protocol === 'icmp' && isV6(first) ? 'icmp6' : protocol;
  const portFilter = (one: number): Filter =>
    isInbound
      ? { bpf: `dst port ${one}`, display: `${protocol}.dstport == ${one}` }
      : { bpf: `port ${one}`, display: `${protocol}.port == ${one}` };
  const from = { bpf: `src port ${sourcePort}`, display: `${protocol}.srcport == ${sourcePort}` };
  const conditions = [
    ...anyOf(sources.flatMap((one) => (mayAsk ? hostOrArp(one) : [host(one, 'either')]))),
    ...anyOf(targets.map((one) => host(one, isInbound ? 'dst' : 'either'))),
    ...(name === '' ? [] : [protocolFilter(name, isV6(first), hasFragments)]),
    ...anyOf(ports.map(portFilter)),
    ...(sourcePort === 0 ? [] : [from]),
    ...(isSyn ? [syn(isV6(first))] : []),
  ];
  return joined(conditions, ' and ', ' && ');
};

/**
 * Includes the whole milliseconds `fromMs` and `toMs`, because packet timestamps are finer than those of incidents. A bound is left out
 * if counted packets of this kind of source may lie beyond it.
 */
export const during = (display: string, source: string, fromMs: number, toMs: number): string => {
  const seconds = (ms: number): string => (ms / 1000).toFixed(3);
  const at = COUNTED_AT.get(source);
  return [
    display,
    ...(at === undefined || at === 'start' ? [`frame.time_epoch >= ${seconds(fromMs)}`] : []),
    ...(at === undefined || at === 'end' ? [`frame.time_epoch < ${seconds(toMs + 1)}`] : []),
  ].join(' && ');
};
