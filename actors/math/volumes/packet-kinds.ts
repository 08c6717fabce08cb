/**
 * The kinds of packets that a host's volume is counted in. Ordinary traffic mixes them in known proportions: a connection has more
 * segments than SYNs, and a fragment has a first part. A flood consists of one kind.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { isEchoRequest, isIcmp, SEGMENT_REPEATS_MAX, TCP, UDP } from '#proto/ip.ts';
import { COLLECTOR_PORTS, hasAmplifiedSize, REFLECTOR_PORTS } from '#proto/service-ports.ts';
import type { Direction } from './direction.ts';

/** Indices into a host's counts. The kinds that it receives come first, and are followed by those that it sends. */
export const KIND = {
  ...{ syn: 0, control: 1, ack: 2, data: 3, tcpFragment: 4 },
  ...{ datagram: 5, reflected: 6, misplaced: 7, udpFragment: 8, icmp: 9, other: 10 },
  ...{ collected: 11, sentData: 12, sentAck: 13, sentUdp: 14, sentOther: 15 },
} as const;
export type Kind = (typeof KIND)[keyof typeof KIND];
export const KINDS = Object.keys(KIND).length;

export type Symptom = {
  readonly feature: string;
  /** Kinds that legitimate packets of this kind come with, and how many packets each of theirs accounts for. */
  readonly explainedBy: readonly (readonly [Kind, number])[];
  /** Fewer samples than this may lack those other kinds by chance. */
  readonly samplesMin: number;
  /** `baseline`: a few hosts get such packets all the time. `responses`: only missing responses set them apart from ordinary ones. */
  readonly needs?: 'baseline' | 'responses';
  /** Multiplies the lowest limit. */
  readonly factor?: number;
};

const symptom = (
  name: string,
  weights: { readonly [name in keyof typeof KIND]?: number },
  needs?: Symptom['needs'],
): Symptom => ({
  feature: `habit.volume.${name}`,
  explainedBy: Object.entries(weights).map(([of, n]) => [KIND[of as keyof typeof KIND], n]),
  samplesMin: Math.max(100, 4 * Math.max(...Object.values(weights))),
  ...(needs && { needs }),
});

/** A network card merges up to 45 segments, which then get one ACK. The rest is a margin for the chance in sampling. */
const PER_RESPONSE = 128;

export const SYMPTOMS: { readonly [kind in Kind]?: Symptom } = {
  [KIND.syn]: symptom('syn', { ack: 1, data: 1 }),
  [KIND.control]: symptom('control', { syn: 1, ack: 1, data: 2, sentAck: 2 }),
  [KIND.ack]: symptom('ack', { sentData: 4, sentAck: 4 }, 'responses'),
  [KIND.data]: symptom('data', { sentData: 4, sentAck: PER_RESPONSE }, 'responses'),
  [KIND.tcpFragment]: symptom('fragment', { data: 8 }, 'baseline'),
  [KIND.datagram]: symptom('datagram', { sentUdp: PER_RESPONSE }, 'responses'),
  [KIND.reflected]: symptom('reflected', { datagram: 1, sentUdp: 2 }),
  [KIND.misplaced]: symptom('misplaced', { datagram: 1, sentUdp: 8 }, 'baseline'),
  [KIND.udpFragment]: symptom('fragment', { datagram: 8, collected: 8, sentUdp: 8 }, 'baseline'),
  [KIND.icmp]: symptom('icmp', { sentData: 1, sentUdp: 2, sentOther: 2 }, 'baseline'),
  [KIND.other]: symptom('other', { sentOther: PER_RESPONSE }, 'responses'),
};

/**
 * These apply to a host whose responses are not seen. A service that moves to it looks the same as a flood, so that must be far
 * larger. A change of routes brings TCP traffic as well.
 */
export const BLIND_SYMPTOMS: typeof SYMPTOMS = {
  [KIND.datagram]: { ...symptom('datagram', { ack: 4, data: 4 }, 'baseline'), factor: 30 },
  [KIND.other]: { ...symptom('other', { ack: 4, data: 4 }, 'baseline'), factor: 30 },
};

const { syn, ack, psh, fin, rst } = TCP_FLAG;

const kindOfSegments = ({ packets, payloadBytes, flags }: Direction): Kind => {
  if ((flags & (syn | ack)) === syn) return KIND.syn;
  if (flags !== 0 && (flags & ack) === 0) return KIND.control;
  if (payloadBytes > 0) return KIND.data;
  // The flags of a longer flow may be those of just one of its packets.
  const isControl = (flags & (syn | fin | rst)) !== 0 && (flags & psh) === 0;
  return isControl && packets <= SEGMENT_REPEATS_MAX ? KIND.control : KIND.ack;
};

const DNS = 53;
const REFLECTORS: ReadonlySet<number> = new Set(REFLECTOR_PORTS);
const COLLECTORS: ReadonlySet<number> = new Set(COLLECTOR_PORTS);
/** Attackers aim at the port of the service that they want to take down, even if it has no use for datagrams. */
const TCP_ONLY_PORTS: ReadonlySet<number> = new Set([0, 21, 22, 23, 25, 80, 110, 143, 445]);
/** No DNS query is this large. */
const DNS_LARGE_BYTES = 1_000;

const kindOfDatagrams = ({ fromPort, toPort, payloadBytes }: Direction): Kind => {
  if (REFLECTORS.has(fromPort) && hasAmplifiedSize(fromPort, payloadBytes)) return KIND.reflected;
  if (payloadBytes === 0 || TCP_ONLY_PORTS.has(toPort)) return KIND.misplaced;
  if (toPort === DNS && payloadBytes >= DNS_LARGE_BYTES) return KIND.misplaced;
  return COLLECTORS.has(toPort) ? KIND.collected : KIND.datagram;
};

/** Later fragments have no ports. `hasPorts` says whether other flows do, because an exporter may leave them out. */
export const receivedKindOf = (direction: Direction, hasPorts: boolean): Kind => {
  const { protocol, fromPort, toPort } = direction;
  const isPortless = fromPort + toPort === 0;
  if (protocol === TCP)
    return isPortless && hasPorts ? KIND.tcpFragment : kindOfSegments(direction);
  if (protocol !== UDP) return isIcmp(protocol) ? KIND.icmp : KIND.other;
  if (isPortless) return hasPorts ? KIND.udpFragment : KIND.datagram;
  return kindOfDatagrams(direction);
};

/** The receiver of an upload also sends short messages, such as the window updates of HTTP/2. */
const ACK_BYTES_MAX = 256;

/** Undefined for resets, SYN-ACKs, ICMP errors and echo replies, which a host also sends in response to a flood. */
export const sentKindOf = (direction: Direction): Kind | undefined => {
  const { protocol, flags, icmpType, payloadBytes } = direction;
  if (protocol === UDP) return KIND.sentUdp;
  if (protocol === TCP) {
    if (kindOfSegments(direction) === KIND.control && (flags & fin) === 0) return undefined;
    return payloadBytes > ACK_BYTES_MAX ? KIND.sentData : KIND.sentAck;
  }
  return !isIcmp(protocol) || isEchoRequest(protocol, icmpType) ? KIND.sentOther : undefined;
};
