/** Extracts the facts of an incident from a flow or a window: who did what to whom. */
import { CONTEXT, hasPresumedFlags, mayBeOutage } from '#proto/context.ts';
import {
  F,
  FEATURE_NAMES,
  FLOW,
  FLOW_MARK,
  flowFirstMs,
  flowHandshake,
  flowLastMs,
  LOGIN_DOUBT,
  vectorAt,
  WINDOW,
  windowSide,
} from '#proto/flow-batch.ts';
import { isGroup } from '#proto/group-address.ts';
import { type HomeNetworks, isNamed } from '#proto/home-networks.ts';
import { intrusionsOf } from '#proto/intrusions.ts';
import { formatCidr, formatIp, parseIp } from '#proto/ip.ts';
import type { Json } from '#proto/json.ts';
import { nameAt } from '#proto/known-addresses.ts';
import { unreachable } from '#proto/result.ts';
import type { Threat } from '#proto/threats.ts';
import { copes, isTurnedAway, networkOf, SOLE_SHARE } from '#proto/window.ts';

/** Evidence from TCP that a source address is real. All fields are 0 for traffic that can be spoofed. */
export type Proof = {
  /** Share 0..1 of the conversations whose handshake was completed. */
  readonly handshakeShare: number;
  /** Connections that were completed and then reset without data. */
  readonly probes: number;
  /** Finished login sessions. */
  readonly authSessions: number;
};

export type Subject = {
  readonly kind: 'flow' | 'window';
  /** Set only for a window. */
  readonly spanMs?: number;
  /** '' where there are many. */
  readonly source: string;
  readonly target: string;
  /** The target of a finding that concerns only the source, or a flooded network. It is shown to operators, but policies must not use it. */
  readonly peer?: string;
  /** The network of a scanner that keeps changing its address. Policies must not use it. */
  readonly sourceNetwork?: string;
  /** The host that got the most packets of a source's window, even if too few to be its target. */
  readonly busiestTarget?: string;
  readonly ports: readonly number[];
  /** The port of a window's login sessions; 0 or absent if it has none. */
  readonly loginPort?: number;
  readonly isByDatagram?: boolean;
  /** The window's address had more than one peer. */
  readonly hasOtherPeers?: boolean;
  /** The window has echo replies that are larger than their requests, as an ICMP tunnel does. */
  readonly hasSwollenEchoes?: boolean;
  /** The window has exploit requests, and no sign that its peer controls the source. */
  readonly hasOnlyExploits?: boolean;
  /** The failed logins are uncertain: they may be short sessions of a program, or be caused by an outdated password. */
  readonly isPresumed?: boolean;
  /** The source has logged in there lately, or keeps repeating one login. */
  readonly mayBeOutdated?: boolean;
  /** Several clients use the source's address: a NAT, a proxy, a resolver. */
  readonly isShared?: boolean;
  /** Another machine may have forged the evidence against the source. It is reported, but does not count towards a drop. */
  readonly isForgeable?: boolean;
  /** The window is that of a server which answers promptly or is lightly used, so a rise of its traffic does not count towards a drop. */
  readonly isCoping?: boolean;
  /** The traffic may be that of a legitimate client during an outage, so it does not count towards a drop for a flood. */
  readonly mayBeOutage?: boolean;
  /** tcp, udp, icmp or ''. */
  readonly protocol: string;
  /** Activity that is possible only if the source receives the target's responses. */
  readonly proof: Proof;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly flows: number;
  readonly packets: number;
  readonly bytes: number;
};

export const UNPROVEN: Proof = { handshakeShare: 0, probes: 0, authSessions: 0 };
const PROVEN: Proof = { handshakeShare: 1, probes: 1, authSessions: 1 };
/** A flood counts as one of completed connections if at least this share has a handshake. */
const HANDSHAKE_SHARE_MIN = 0.9;

/**
 * Whether the attack traffic itself proves that the source address is not spoofed. The source's other traffic does not count, because
 * a scan can be spoofed with the address of a host that has many real connections.
 */
export const isProven = (threat: Threat, { proof }: Subject): boolean => {
  switch (threat) {
    case 'port_scan':
      return proof.probes > 0;
    case 'brute_force':
      return proof.authSessions > 0;
    case 'ddos':
    case 'dos':
    case 'malware_c2':
    case 'data_exfil':
    case 'anomaly':
      return proof.handshakeShare >= HANDSHAKE_SHARE_MIN;
    default:
      return unreachable(threat);
  }
};

const PROTOCOLS: { readonly [code: number]: string } = {
  1: 'icmp',
  6: 'tcp',
  17: 'udp',
  58: 'icmp',
};

export const flowSubject = (view: DataView, row: number): Subject => {
  const { get, size, offset } = FLOW;
  const protocol = get.protocol(view, row);
  const port = get.destinationPort(view, row);
  const isKnown = (get.marks(view, row) & FLOW_MARK.addressUnknown) === 0;
  return {
    kind: 'flow',
    source: isKnown ? nameAt(view, row * size + offset.source) : '',
    target: isKnown ? nameAt(view, row * size + offset.destination) : '',
    ports: port > 0 ? [port] : [],
    protocol: PROTOCOLS[protocol] ?? '',
    isShared: (get.context(view, row) & CONTEXT.shared) !== 0,
    mayBeOutage: mayBeOutage(view, row),
    proof:
      flowHandshake(view, row) === 'complete' && !hasPresumedFlags(view, row) ? PROVEN : UNPROVEN,
    firstMs: flowFirstMs(view, row),
    lastMs: flowLastMs(view, row),
    flows: 1,
    packets: get.packets(view, row),
    bytes: get.bytes(view, row),
  };
};

/** Multicast, broadcast and unspecified addresses identify no host. */
const isNobody = (address: Uint8Array): boolean =>
  isGroup(address) || address.every((byte) => byte === 0);

/** An attack with a smaller share of a window's packets cannot be distinguished from the other traffic. */
const ATTACK_SHARE_MIN = 0.1;

/** The protocol of most packets. */
const busiestProtocol = (view: DataView, row: number): string => {
  const { get } = WINDOW;
  const most = Math.max(
    get.tcpPackets(view, row),
    get.udpPackets(view, row),
    get.icmpPackets(view, row),
  );
  if (most === 0) return '';
  if (get.tcpPackets(view, row) === most) return 'tcp';
  return get.udpPackets(view, row) === most ? 'udp' : 'icmp';
};

/**
 * The protocol of the attack, which may have fewer packets than a concurrent download. Ordinary traffic is answered, so this is the
 * protocol with the most unanswered packets. If there are hardly any, as in a flood of completed connections, it is the protocol with
 * the most packets.
 */
const protocolOf = (view: DataView, row: number): string => {
  const { get } = WINDOW;
  const unanswered: readonly (readonly [string, number])[] = [
    ['tcp', get.synOnly(view, row) - get.handshakes(view, row)],
    ['udp', Math.max(get.unansweredUdp(view, row), get.reflectedPackets(view, row))],
    ['icmp', get.icmpPackets(view, row)],
  ];
  const [name, packets] = unanswered.reduce((most, one) => (one[1] > most[1] ? one : most));
  const isAttack = packets > 0 && packets >= ATTACK_SHARE_MIN * get.packets(view, row);
  return isAttack ? name : busiestProtocol(view, row);
};

/** Only TCP has handshakes. Probes and logins are facts about TCP, whatever else the window holds. */
const proofOf = (view: DataView, row: number, protocol: string): Proof => {
  const { get } = WINDOW;
  if (get.presumedFlags(view, row) === 1 || get.forgeableSource(view, row) === 1) return UNPROVEN;
  // A hundred requests that were answered prove an address as well, however long ago their connections were made.
  const isAnswered = get.repeats(view, row) > 0 && windowSide(view, row) === 'source';
  const handshakes = isAnswered ? 1 : get.handshakes(view, row) / Math.max(1, get.flows(view, row));
  return {
    handshakeShare: protocol === 'tcp' ? Math.min(1, handshakes) : 0,
    probes: get.probes(view, row),
    authSessions: get.datagramLogins(view, row) === 1 ? 0 : get.authSessions(view, row),
  };
};

/** The busiest port is irrelevant if the attack does not use the busiest protocol. */
const portsOf = (view: DataView, row: number, protocol: string): number[] => {
  const { get } = WINDOW;
  if (protocol !== busiestProtocol(view, row)) return [];
  const top = get.topPort(view, row);
  return top > 0 && get.topPortShare(view, row) >= SOLE_SHARE ? [top] : [];
};

/** The port of the window's login sessions; 0 if there are none. */
const loginPortOf = (view: DataView, row: number): number => {
  const { get } = WINDOW;
  return get.authSessions(view, row) > 0 ? get.authPort(view, row) : 0;
};

/**
 * Narrows the subject to the threat: password guessing to the login port, and an ICMP tunnel to ICMP. A finding that concerns only the
 * source or only the target (`about`) does not name the other, so that no policy is made against it.
 */
export const subjectOf = (
  threat: Threat,
  subject: Subject,
  about?: 'source' | 'target',
): Subject => {
  if (about === 'source') return { ...subject, target: '', peer: subject.target, ports: [] };
  if (about === 'target') {
    const scanner = threat === 'port_scan' ? parseIp(subject.source) : undefined;
    const network = scanner && { sourceNetwork: formatCidr(networkOf(scanner)) };
    return subjectOf(threat, { ...subject, source: '', ...network });
  }
  if (threat === 'malware_c2' && subject.hasSwollenEchoes === true) {
    return { ...subject, protocol: 'icmp', ports: [], proof: UNPROVEN };
  }
  const { loginPort = 0 } = subject;
  if (threat !== 'brute_force' || loginPort === 0) return subject;
  return { ...subject, protocol: subject.isByDatagram ? 'udp' : 'tcp', ports: [loginPort] };
};

/** No rule treats fewer unsolicited packets as a flood. */
const UNASKED_MIN = 30;

/**
 * Whether a single peer sent the flood. The busiest peer may be a legitimate client: it may have been busy before the window, be
 * uploading during a flood of few packets, or have made the handshakes that would count as proof of the flood's source.
 */
const hasSoleSender = (view: DataView, row: number): boolean => {
  const { get } = WINDOW;
  if (get.topPeerShare(view, row) < SOLE_SHARE) return false;
  const handshakes = get.handshakes(view, row);
  const unasked =
    Math.max(0, get.synOnly(view, row) - handshakes) +
    get.fragments(view, row) +
    get.icmpPackets(view, row) +
    get.strays(view, row) +
    get.unansweredUdp(view, row);
  if (unasked < UNASKED_MIN) return true;
  return handshakes === 0 && unasked >= get.packets(view, row) / 2;
};

/** Whether a single peer received the flagged traffic. An ICMP tunnel may have far fewer packets than a concurrent download. */
const hasSoleReceiver = (view: DataView, row: number): boolean => {
  const { get } = WINDOW;
  if (get.distinctPeers(view, row) === 1) return true;
  const isTunnelAside = get.swollenEchoes(view, row) > 0 && busiestProtocol(view, row) !== 'icmp';
  return get.topPeerShare(view, row) >= SOLE_SHARE && !isTunnelAside;
};

/** No rule treats fewer swollen echoes as a tunnel. One may be due to a request that the sensor missed. */
const SWOLLEN_MIN = 4;

const hasOnlyExploits = (view: DataView, row: number): boolean => {
  const counts = WINDOW.get.intrusions(view, row);
  if (counts === 0 || WINDOW.get.swollenEchoes(view, row) >= SWOLLEN_MIN) return false;
  return intrusionsOf(counts, 'shells') + intrusionsOf(counts, 'loads') === 0;
};

const hostSubject = (view: DataView, row: number): Subject => {
  const { get, address, size, offset } = WINDOW;
  const own = nameAt(view, row * size + offset.address);
  const protocol = protocolOf(view, row);
  const peers = get.distinctPeers(view, row);
  const peer = address.topPeer(view, row);
  const isSource = windowSide(view, row) === 'source';
  const isMain = isSource ? hasSoleReceiver(view, row) : hasSoleSender(view, row);
  const busiest = peers < 10 && !isNobody(peer) ? nameAt(view, row * size + offset.topPeer) : '';
  const other = isMain ? busiest : '';
  const doubt = get.presumedLogins(view, row);
  return {
    kind: 'window',
    spanMs: get.spanMs(view, row),
    source: isSource ? own : other,
    target: isSource ? other : own,
    busiestTarget: isSource ? busiest : '',
    ports: portsOf(view, row, protocol),
    loginPort: loginPortOf(view, row),
    isByDatagram: get.datagramLogins(view, row) === 1,
    hasOtherPeers: peers > 1,
    hasOnlyExploits: hasOnlyExploits(view, row),
    hasSwollenEchoes: get.swollenEchoes(view, row) > 0,
    isPresumed: doubt !== LOGIN_DOUBT.none,
    mayBeOutdated: doubt === LOGIN_DOUBT.outdated || doubt === LOGIN_DOUBT.repeated,
    isShared: get.sharedSource(view, row) === 1,
    isForgeable: get.forgeableSource(view, row) === 1,
    isCoping: copes(view, row),
    mayBeOutage: isTurnedAway(view, row),
    protocol,
    proof: proofOf(view, row, protocol),
    firstMs: get.firstMs(view, row),
    lastMs: get.lastMs(view, row),
    flows: get.flows(view, row),
    packets: get.packets(view, row),
    bytes: get.bytes(view, row),
  };
};

/** A derived policy names a single address, so a network is shown to operators but is no target. */
export const windowSubject = (view: DataView, row: number): Subject => {
  const subject = hostSubject(view, row);
  if (windowSide(view, row) !== 'network') return subject;
  const peer = formatCidr(networkOf(WINDOW.address.address(view, row)));
  return { ...subject, source: '', target: '', peer };
};

const figure = (value: number): number => (Number.isFinite(value) ? value : 0);

/** A replay needs to know which of the window's two addresses were in the named networks of the site. */
const homeFacts = (view: DataView, row: number, home: HomeNetworks) => {
  const ends = [WINDOW.address.address(view, row), WINDOW.address.topPeer(view, row)];
  const homeAddresses = ends.filter((end) => isNamed(home, end)).map(formatIp);
  return homeAddresses.length > 0 && { homeAddresses };
};

/** All fields of the window record, for the evidence. */
export const windowFacts = (
  view: DataView,
  row: number,
  home: HomeNetworks,
): { readonly [name: string]: Json } => ({
  ...Object.fromEntries(
    Object.entries(WINDOW.get).map(([name, of]) => [name, figure(of(view, row))]),
  ),
  side: windowSide(view, row),
  address: formatIp(WINDOW.address.address(view, row)),
  topPeer: formatIp(WINDOW.address.topPeer(view, row)),
  ...homeFacts(view, row, home),
  ...(isTurnedAway(view, row) && { outage: 1 }),
});

/** The vector by the names of its features, and where the flow begins in its capture. */
export const flowFacts = (
  view: DataView,
  row: number,
  vectors: Float32Array,
): { readonly [name: string]: Json } => {
  const vector = vectorAt(vectors, row);
  return {
    source: formatIp(FLOW.address.source(view, row)),
    destination: formatIp(FLOW.address.destination(view, row)),
    firstUs: FLOW.get.firstUs(view, row),
    lastUs: FLOW.get.lastUs(view, row),
    handshake: flowHandshake(view, row),
    ...(hasPresumedFlags(view, row) && { presumedFlags: 1 }),
    ...(mayBeOutage(view, row) && { outage: 1 }),
    origin: {
      file: FLOW.get.fileIndex(view, row),
      number: FLOW.get.originNumber(view, row),
    },
    // A feature that an exporter could not measure is omitted, not recorded as 0.
    vector: Object.fromEntries(
      FEATURE_NAMES.flatMap((name) => {
        const value = vector[F[name]] ?? 0;
        return Number.isFinite(value) ? [[name, value]] : [];
      }),
    ),
  };
};
