/**
 * The vectors of a flood: the protocols and ports that it uses. A rate limit applies only to those that its report names. At a busy
 * server most packets are those of visitors, so the vectors follow from what the rules have counted, not from what is most frequent.
 */
import { WINDOW, windowSide } from '#proto/flow-batch.ts';
import { ATTRIBUTED_QUESTIONS_MIN, SOLE_SHARE } from '#proto/window.ts';
import { type Subject, UNPROVEN } from './subjects.ts';
import { type Reason, statisticOf } from './vote.ts';

export const ALL_PORTS = 0;

export type AttackVector = {
  /** `tcp`, `udp`, `icmp`, or '' for any other. */
  readonly protocol: string;
  /** `ALL_PORTS` where the flood uses several, and undefined where the sighting does not show them. */
  readonly port: number | undefined;
};

/** The vector of an attack with completed connections, which a window's counters cannot distinguish from legitimate traffic. */
export const plainVector = ({ protocol, ports }: Subject): AttackVector => ({
  protocol,
  port: protocol === 'icmp' ? ALL_PORTS : ports[0],
});

const { get } = WINDOW;

type Part = {
  readonly protocol: string;
  readonly packets: (view: DataView, row: number) => number;
};

const SYN: Part = {
  protocol: 'tcp',
  packets: (view, row) => get.synOnly(view, row) - get.handshakes(view, row),
};
const OTHER: Part = {
  protocol: '',
  packets: (view, row) => Math.min(get.strays(view, row), get.otherPackets(view, row)),
};
const STRAY: Part = {
  protocol: 'tcp',
  packets: (view, row) => get.strays(view, row) - OTHER.packets(view, row),
};
const UDP: Part = { protocol: 'udp', packets: get.unansweredUdp };
const ICMP: Part = { protocol: 'icmp', packets: get.icmpPackets };
const ALL_UDP: Part = { protocol: 'udp', packets: get.udpPackets };
const REFLECTED: Part = { protocol: 'udp', packets: get.reflectedPackets };
const QUESTIONS: Part = { protocol: 'udp', packets: get.questions };

/** The packets that a statistic of the rules counts, by protocol. */
const PARTS: ReadonlyMap<string, readonly Part[]> = new Map([
  ['halfOpen', [SYN]],
  ['synPerHandshake', [SYN]],
  ['strays', [STRAY, OTHER]],
  ['tcpStrays', [STRAY, OTHER]],
  ['unansweredUdp', [UDP]],
  ['udpPackets', [ALL_UDP]],
  ['udpBytes', [ALL_UDP]],
  ['tcpPackets', [{ protocol: 'tcp', packets: get.tcpPackets }]],
  ['otherPackets', [{ protocol: '', packets: get.otherPackets }]],
  ['reflectedPackets', [REFLECTED]],
  ['reflectedBytes', [REFLECTED]],
  ['lostNames', [QUESTIONS]],
  ['questions', [QUESTIONS]],
  ['icmpPackets', [ICMP]],
  ['unasked', [SYN, STRAY, OTHER, UDP, ICMP]],
]);

/** At this multiple of its limit a rule scores 0.9, and reports by itself. */
const CERTAIN_MULTIPLE = Math.log2(10);
/** Port shares decay by a fifth each second, so they reflect about this much recent traffic. */
const PORT_MEMORY_MS = 5_000;
/** A port is named if at most this share of the flood can have gone elsewhere. */
const ELSEWHERE_SHARE_MAX = 0.1;

/** The busiest port may be the visitors'. It is the flood's only if all other ports together have too few packets to hide it. */
const portOf = (view: DataView, row: number, { protocol, packets }: Part): number => {
  if (protocol !== 'tcp' && protocol !== 'udp') return ALL_PORTS;
  const windows = PORT_MEMORY_MS / Math.max(1, get.lastMs(view, row) - get.firstMs(view, row));
  // The visitors were there before the window, and the flood may have begun with it.
  const flood = packets(view, row) * Math.min(1, windows);
  const visitors = Math.max(0, get.packets(view, row) - packets(view, row)) * windows;
  const elsewhere = (1 - get.topPortShare(view, row)) * (flood + visitors);
  return elsewhere <= ELSEWHERE_SHARE_MAX * flood ? get.topPort(view, row) : ALL_PORTS;
};

/** Fragments are not counted by protocol. Visitors mostly use TCP, so it is the last one that is tried. */
const fragmentVector = (view: DataView, row: number): AttackVector => {
  const [udp, other] = [get.udpPackets(view, row), get.otherPackets(view, row)];
  const icmp = get.packets(view, row) - get.tcpPackets(view, row) - udp - other;
  const half = get.fragments(view, row) / 2;
  const found = Object.entries({ icmp, udp, '': other }).find(([, packets]) => packets >= half);
  return { protocol: found?.[0] ?? 'tcp', port: undefined };
};

/**
 * `reasons` are the rules' reasons for this window, strongest first. A weaker reason adds a vector only if it would have been reported
 * by itself, so that a flood does not cause a limit on unrelated monitoring traffic.
 */
export const vectorsIn = (
  view: DataView,
  row: number,
  subject: Subject,
  reasons: readonly Reason[],
): readonly AttackVector[] =>
  reasons.flatMap((reason, k) => {
    const certain = CERTAIN_MULTIPLE * reason.limit;
    if (k > 0 && reason.value < certain) return [];
    const statistic = statisticOf(reason);
    if (statistic === 'fragments') return fragmentVector(view, row);
    const parts = PARTS.get(statistic);
    if (parts === undefined) return plainVector(subject);
    const most = Math.max(...parts.map(({ packets }) => packets(view, row)));
    if (statistic === 'unasked' && get.fragments(view, row) > most)
      return fragmentVector(view, row);
    return parts
      .filter(({ packets }) => packets(view, row) >= Math.min(most, certain))
      .map((part) => ({ protocol: part.protocol, port: portOf(view, row, part) }));
  });

/** A named peer may leave a tenth of the packets to others. From twice that share on, most of the counted packets must be its own. */
const COUNTED_SHARE_MIN = 2 * (1 - SOLE_SHARE);

/** Whether the peer that the window names is known to have most of these packets. */
const isOfPeer = (view: DataView, row: number, parts: readonly Part[]): boolean => {
  const counted = parts.reduce((sum, { packets }) => sum + packets(view, row), 0);
  if (parts.includes(QUESTIONS) && counted >= ATTRIBUTED_QUESTIONS_MIN) return true;
  return counted >= COUNTED_SHARE_MIN * get.packets(view, row);
};

/**
 * Narrows a window's subject to the packets that its reasons count, if each counts one kind. A few pings beside a download are not
 * about the download's protocol, port or server. The strongest reason gives the protocol, and any of them can justify the peer.
 */
export const countedSubject = (
  view: DataView,
  row: number,
  subject: Subject,
  reasons: readonly Reason[],
): Subject => {
  if (subject.kind === 'flow') return subject;
  const kinds = reasons.map((reason) => PARTS.get(statisticOf(reason)));
  const [strongest] = kinds;
  if (strongest === undefined || !kinds.every((parts) => parts !== undefined)) return subject;
  const { protocol } = strongest.reduce((most, part) =>
    part.packets(view, row) > most.packets(view, row) ? part : most,
  );
  const narrowed =
    protocol === subject.protocol ? subject : { ...subject, protocol, ports: [], proof: UNPROVEN };
  if (subject.hasOtherPeers !== true || kinds.some((parts) => isOfPeer(view, row, parts))) {
    return narrowed;
  }
  const peer = windowSide(view, row) === 'source' ? 'target' : 'source';
  return { ...narrowed, [peer]: '', ports: [] };
};
