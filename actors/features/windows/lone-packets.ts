/**
 * Finds scans and floods among one-way flows, where a missing response proves nothing. One direction still shows that a conversation
 * begins, carries data, or goes on between the same ports. A lone packet has none of that. It may yet belong to an idle connection
 * that is older than the sensor, so lone packets count only in numbers that the ordinary flows around them do not explain.
 */
import { hasPresumedFlags } from '#proto/context.ts';
import { F, FEATURE_COUNT } from '#proto/flow-batch.ts';
import {
  CLIENT_PORT_FROM,
  isIcmp,
  isV4At,
  SEGMENT_REPEATS_MAX,
  TCP,
  UDP,
  USER_PORT_FROM,
} from '#proto/ip.ts';
import { isLocalAt } from '#proto/private-networks.ts';
import { IPSEC_NAT_PORT, SERVICE_PORTS } from '#proto/service-ports.ts';
import { acquaint, areAcquainted, isOneHouse } from './acquaintances.ts';
import { areKnownPeers } from './failures.ts';
import type { Facts } from './flow-facts.ts';
import {
  explain,
  isFlooding,
  isSweeping,
  type LoneTallies,
  newLoneTallies,
} from './lone-tallies.ts';
import { admitReflected } from './partial-flows.ts';
import type { Segment } from './segment.ts';
import { pair } from './sketch.ts';
import type { Windows } from './windows.ts';

const SCTP = 132;
/** Most stacks add timestamps to this header, and Windows sends a byte in its keep-alives. */
const BARE_HEADER_BYTES = 20;

/**
 * `opening` and `rest` are parts of a real conversation. Of the lone packets, a `probe` asks for a response, `reflected` is a
 * SYN-ACK that nothing follows, and `stray` is any other.
 */
type Kind = 'opening' | 'rest' | 'probe' | 'reflected' | 'stray' | 'unclear';

/** `at` gives a feature of the flow. */
const kindOfSegments = (at: (feature: number) => number): Kind => {
  const [packets, payloadBytes, port] = [at(F.tot_fwd_pkts), at(F.totlen_fwd_pkts), at(F.src_port)];
  const [isReset, isFew] = [at(F.rst_flag_cnt) > 0, packets <= SEGMENT_REPEATS_MAX];
  const isOfService = port < USER_PORT_FROM || SERVICE_PORTS.has(port);
  // Other segments are already counted as attempts or strays.
  if (!(at(F.ack_flag_cnt) > 0 || isReset)) return 'unclear';
  if (at(F.syn_flag_cnt) > 0) {
    const isEnded = isReset || at(F.fin_flag_cnt) > 0;
    if (isOfService && isFew && !isEnded && !(payloadBytes > 0)) return 'reflected';
    if (packets > 1) return 'opening';
    return isEnded ? 'probe' : 'unclear';
  }
  // A stack marks the end of its data with PSH (RFC 9293, 3.9.1.2).
  const isBare =
    payloadBytes > 0
      ? at(F.psh_flag_cnt) === 0
      : at(F.fwd_header_len) === packets * BARE_HEADER_BYTES;
  if (!isBare || !isFew) return 'rest';
  // Servers close and reset the idle connections of a whole NAT.
  if (packets > 1 || isOfService) return 'unclear';
  // A host that is scanned or flooded refuses each attempt, and must not be blamed for that.
  if (isReset && at(F.dst_port) >= CLIENT_PORT_FROM) return 'unclear';
  return isReset || payloadBytes > 0 ? 'stray' : 'probe';
};

/** A single datagram may be a whole conversation, unless it has at most one byte. */
const kindOfDatagrams = (at: (feature: number) => number): Kind => {
  const packets = at(F.tot_fwd_pkts);
  // Idle VPN clients send one byte, from whichever port their NAT has chosen (RFC 3948, 2.3).
  if (at(F.dst_port) === IPSEC_NAT_PORT && at(F.totlen_fwd_pkts) === packets) return 'unclear';
  if (at(F.totlen_fwd_pkts) <= packets) return packets === 1 ? 'stray' : 'unclear';
  return packets === 1 ? 'unclear' : 'rest';
};

const kindOf = (at: (feature: number) => number): Kind => {
  if (at(F.protocol) === TCP) return kindOfSegments(at);
  if (at(F.protocol) === UDP) return kindOfDatagrams(at);
  if (at(F.tot_fwd_pkts) > 1) return 'rest';
  return at(F.protocol) === SCTP || at(F.totlen_fwd_pkts) === 0 ? 'probe' : 'stray';
};

/** The hash of the receiver's /24 or /64. */
export const networkHashOf = ({ destinationAt: at }: Segment, view: DataView): number =>
  isV4At(view, at) ? view.getUint32(at + 12) >>> 8 : pair(view.getInt32(at), view.getInt32(at + 4));

/** Whether `from` has sent no lone packet to the current address and port within an hour. Remembers this one. */
const isNewTarget = ({ ways }: LoneTallies, from: number, p: Segment): boolean => {
  const to = pair(p.destinationHash, p.destinationPort);
  const isNew = !areAcquainted(ways, from, to, p.second);
  acquaint(ways, from, to, p.second);
  return isNew;
};

/**
 * Whether the sender has had a conversation with the `network`, or these ports a packet, within an hour. Any host of the network will
 * do, because the clients behind a NAT use many servers of one farm. Remembers the current flow.
 */
const isFamiliar = (windows: Windows, lone: LoneTallies, kind: Kind, network: number): boolean => {
  const { sourceHash, sourcePort, protocol, second } = windows.segment;
  const sender = pair(sourceHash, protocol);
  const isReal = kind === 'opening' || kind === 'rest';
  if (isReal || areAcquainted(lone.peers, sender, network, second) || areKnownPeers(windows)) {
    acquaint(lone.peers, sender, network, second);
    return true;
  }
  return !isNewTarget(lone, pair(sender, sourcePort), windows.segment);
};

/** A sample is a single packet of any conversation, and a site's own hosts keep many idle connections. */
const isJudged = (p: Segment, view: DataView, row: number, facts: Facts): boolean =>
  (facts.isOneWay || (facts.isUnanswered && facts.isRest)) &&
  facts.isExported &&
  !facts.isLogged &&
  !isIcmp(p.protocol) &&
  !facts.isSampled &&
  !hasPresumedFlags(view, row) &&
  !isLocalAt(p.home, view, p.sourceAt) &&
  !isOneHouse(p, view);

/**
 * A flow with data, timestamps or many packets explains this many lone packets. If a router samples without saying so, nearly all
 * its records of a transfer are single segments without PSH.
 */
const EXPLAINED_BY_REST = 32;
/** A familiar single packet explains fewer, because a flood also repeats some of its ports. */
const EXPLAINED_BY_FAMILIAR = 4;
/** A service on a high port seems to probe the ports of a NAT, but half of those are ephemeral, unlike the ports that scanners try. */
const TO_CLIENT_WEIGHT = -2;
/** A server adds 80 SYN-ACKs in ten seconds, eight for each datagram that a reflector may add. */
const REFLECTED_COST = 1 / 8;
/** IANA has assigned none of these protocol numbers, so tunnels between sites do not use them. */
const UNASSIGNED = { from: 148, to: 252 } as const;

/** A probe goes from a client's port to a service's, if it has ports at all. */
const isToService = ({ sourcePort, destinationPort }: Segment): boolean =>
  destinationPort < (sourcePort >= CLIENT_PORT_FROM ? CLIENT_PORT_FROM : USER_PORT_FROM);

/** The port that the client would have if the packet were part of a connection. A SYN-ACK to a well-known port has no client. */
const clientPortOf = ({ protocol, sourcePort, destinationPort }: Segment, kind: Kind): number => {
  if (kind === 'reflected') return destinationPort < USER_PORT_FROM ? 0 : destinationPort;
  return protocol === TCP || protocol === UDP ? sourcePort : 0;
};

/**
 * Even if both directions are exported, resets to ephemeral ports are no strays, because servers reset their idle clients. But those
 * have a port each. Resets with an ACK may refuse the unreported SYNs of a scanner, which does use one port.
 */
const isResetFlood = (windows: Windows, at: (feature: number) => number): boolean => {
  const { segment: p, border } = windows;
  if (at(F.ack_flag_cnt) !== 0 || p.destinationPort < CLIENT_PORT_FROM || areKnownPeers(windows))
    return false;
  border.lone ??= newLoneTallies();
  return isFlooding(border.lone, pair(p.destinationHash, p.destinationPort), p.sourcePort, windows);
};

/** Returns the unsolicited packets per second of the current flow, and marks it as a failed attempt if it is part of a scan. */
export const weighLonePackets = (
  windows: Windows,
  view: DataView,
  row: number,
  vectors: Float32Array,
  facts: Facts,
): number => {
  const { segment: p, border, connections } = windows;
  if (!isJudged(p, view, row, facts)) return 0;
  const at = (feature: number): number => vectors[row * FEATURE_COUNT + feature]!;
  if (!facts.isOneWay) return Number(isResetFlood(windows, at));
  const kind = kindOf(at);
  if (kind === 'unclear') return 0;
  const isUnassigned = p.protocol >= UNASSIGNED.from && p.protocol <= UNASSIGNED.to;
  if (isUnassigned && kind !== 'probe') return facts.perSecond;
  border.lone ??= newLoneTallies();
  const { lone } = border;
  const network = pair(
    networkHashOf(p, view),
    p.protocol === TCP || p.protocol === UDP ? p.protocol : 0,
  );
  if (isFamiliar(windows, lone, kind, network)) {
    const packets = kind === 'rest' ? EXPLAINED_BY_REST : EXPLAINED_BY_FAMILIAR;
    if (kind !== 'opening') explain(lone, network, packets, windows);
    return 0;
  }
  const weight = isToService(p) ? 1 : TO_CLIENT_WEIGHT;
  // A scanner moves on, whereas the idle connections of a proxy or a NAT go to the same service.
  const isScan =
    kind === 'probe' &&
    isNewTarget(lone, pair(p.sourceHash, p.protocol), p) &&
    isSweeping(lone, pair(p.sourceHash, network), weight, p.second);
  if (isScan) connections.turn.attempt = true;
  // A few servers that answer a SYN flood or health checks are no reflectors.
  if (kind === 'reflected' && admitReflected(windows, REFLECTED_COST) <= 0) return 0;
  return Number(isFlooding(lone, network, clientPortOf(p, kind), windows));
};
