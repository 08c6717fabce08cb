/** Extracts the facts of an incident from a flow or a window: who did what to whom. */
import { CONTEXT, hasPresumedFlags } from '#proto/context.ts';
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
import { formatIp } from '#proto/ip.ts';
import type { Json } from '#proto/json.ts';
import { nameAt } from '#proto/known-addresses.ts';
import { unreachable } from '#proto/result.ts';
import type { Threat } from '#proto/threats.ts';

/** Of TCP; all 0 for what an attacker can send in anybody's name. */
export type Proof = {
  /** Share 0..1 of the conversations whose handshake was completed. */
  readonly handshakeShare: number;
  /** Connections completed and reset in silence. */
  readonly probes: number;
  /** Finished sessions where one logs in. */
  readonly authSessions: number;
};

export type Subject = {
  readonly kind: 'flow' | 'window';
  /** Of a window. */
  readonly spanMs?: number;
  /** '' where there are many. */
  readonly source: string;
  readonly target: string;
  /** The target of what is held against the source alone: people may know it, policies must not. */
  readonly peer?: string;
  readonly ports: readonly number[];
  /** Of a window: the port where sessions logged in; 0 or absent where none did. */
  readonly loginPort?: number;
  readonly isByDatagram?: boolean;
  /** Of a window: its address has had more than one peer. */
  readonly hasOtherPeers?: boolean;
  /** Of a window: it has echo replies that are larger than their requests, as an ICMP tunnel does. */
  readonly hasSwollenEchoes?: boolean;
  /** Its logins only look as if they had failed, as the short ones of programs do, or may have failed by an outdated password. */
  readonly isPresumed?: boolean;
  /** Several clients use the source's address: a NAT, a proxy, a resolver. */
  readonly isShared?: boolean;
  /** Another machine may have made up what is held against the source: it is reported, but does not count towards a drop. */
  readonly isForgeable?: boolean;
  /** tcp, udp, icmp or ''. */
  readonly protocol: string;
  /** What only a source that hears its target can have done. */
  readonly proof: Proof;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly flows: number;
  readonly packets: number;
  readonly bytes: number;
};

const UNPROVEN: Proof = { handshakeShare: 0, probes: 0, authSessions: 0 };
const PROVEN: Proof = { handshakeShare: 1, probes: 1, authSessions: 1 };
/** A flood is of completed connections when all but so few are. */
const HANDSHAKE_SHARE_MIN = 0.9;

/**
 * Whether what is held against the source shows that nobody forged it. Its other business does not count: who talks
 * normally with half the net can still be the victim of a scan in its name.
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
/** A source that sent this share of what a target got is named as its source. */
const SOLE_SHARE = 0.9;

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
    proof:
      flowHandshake(view, row) === 'complete' && !hasPresumedFlags(view, row) ? PROVEN : UNPROVEN,
    firstMs: flowFirstMs(view, row),
    lastMs: flowLastMs(view, row),
    flows: 1,
    packets: get.packets(view, row),
    bytes: get.bytes(view, row),
  };
};

/** A group is nobody, nor is the unspecified address. */
const isNobody = (address: Uint8Array): boolean =>
  isGroup(address) || address.every((byte) => byte === 0);

/** An attack that makes up less of a window is not told from the traffic beside it. */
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
 * The protocol of the attack, which a busy download beside it may outnumber. Ordinary traffic is answered: connections are
 * completed, and datagrams have replies. So the protocol is the one with most packets that are not; where there are
 * hardly any, as in a flood of completed connections, it is that of most packets.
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

/** The busiest port says nothing of an attack over another protocol than most packets have. */
const portsOf = (view: DataView, row: number, protocol: string): number[] => {
  const { get } = WINDOW;
  if (protocol !== busiestProtocol(view, row)) return [];
  const top = get.topPort(view, row);
  return top > 0 && get.topPortShare(view, row) >= SOLE_SHARE ? [top] : [];
};

/** Where somebody logged in, if anybody did. */
const loginPortOf = (view: DataView, row: number): number => {
  const { get } = WINDOW;
  return get.authSessions(view, row) > 0 ? get.authPort(view, row) : 0;
};

/**
 * Guessing passwords is about the port where one logs in, and an ICMP tunnel about ICMP, whatever else the source does. What is
 * held against the source alone (`isOfSource`) names no target, so that no policy is made against one.
 */
export const subjectOf = (threat: Threat, subject: Subject, isOfSource = false): Subject => {
  if (isOfSource) return { ...subject, target: '', peer: subject.target, ports: [] };
  if (threat === 'malware_c2' && subject.hasSwollenEchoes === true) {
    return { ...subject, protocol: 'icmp', ports: [], proof: UNPROVEN };
  }
  const { loginPort = 0 } = subject;
  if (threat !== 'brute_force' || loginPort === 0) return subject;
  return { ...subject, protocol: subject.isByDatagram ? 'udp' : 'tcp', ports: [loginPort] };
};

/** Fewer are no flood for any rule. */
const UNASKED_MIN = 30;

/**
 * Whether one peer has sent what a host is flooded with. The busiest one may be an honest client: of the time before the window,
 * with an upload beside a flood of few packets, or with the handshakes that would prove the flood's source.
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

/** Whether one peer got what a source is accused of. An ICMP tunnel may have far fewer packets than a download beside it. */
const hasSoleReceiver = (view: DataView, row: number): boolean => {
  const { get } = WINDOW;
  if (get.distinctPeers(view, row) === 1) return true;
  const isTunnelAside = get.swollenEchoes(view, row) > 0 && busiestProtocol(view, row) !== 'icmp';
  return get.topPeerShare(view, row) >= SOLE_SHARE && !isTunnelAside;
};

export const windowSubject = (view: DataView, row: number): Subject => {
  const { get, address, size, offset } = WINDOW;
  const own = nameAt(view, row * size + offset.address);
  const protocol = protocolOf(view, row);
  const peers = get.distinctPeers(view, row);
  const peer = address.topPeer(view, row);
  const isSource = windowSide(view, row) === 'source';
  const isMain = isSource ? hasSoleReceiver(view, row) : hasSoleSender(view, row);
  const isSole = isMain && peers < 10 && !isNobody(peer);
  const other = isSole ? nameAt(view, row * size + offset.topPeer) : '';
  return {
    kind: 'window',
    spanMs: get.spanMs(view, row),
    source: isSource ? own : other,
    target: isSource ? other : own,
    ports: portsOf(view, row, protocol),
    loginPort: loginPortOf(view, row),
    isByDatagram: get.datagramLogins(view, row) === 1,
    hasOtherPeers: peers > 1,
    hasSwollenEchoes: get.swollenEchoes(view, row) > 0,
    isPresumed: get.presumedLogins(view, row) !== LOGIN_DOUBT.none,
    isShared: get.sharedSource(view, row) === 1,
    isForgeable: get.forgeableSource(view, row) === 1,
    protocol,
    proof: proofOf(view, row, protocol),
    firstMs: get.firstMs(view, row),
    lastMs: get.lastMs(view, row),
    flows: get.flows(view, row),
    packets: get.packets(view, row),
    bytes: get.bytes(view, row),
  };
};

const figure = (value: number): number => (Number.isFinite(value) ? value : 0);

/** The record as it stood, for evidence. */
export const windowFacts = (view: DataView, row: number): { readonly [name: string]: Json } => ({
  ...Object.fromEntries(
    Object.entries(WINDOW.get).map(([name, of]) => [name, figure(of(view, row))]),
  ),
  side: windowSide(view, row),
  address: formatIp(WINDOW.address.address(view, row)),
  topPeer: formatIp(WINDOW.address.topPeer(view, row)),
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
    origin: {
      file: FLOW.get.fileIndex(view, row),
      number: FLOW.get.originNumber(view, row),
    },
    // What an exporter could not say is missing, and no 0.
    vector: Object.fromEntries(
      FEATURE_NAMES.flatMap((name) => {
        const value = vector[F[name]] ?? 0;
        return Number.isFinite(value) ? [[name, value]] : [];
      }),
    ),
  };
};
