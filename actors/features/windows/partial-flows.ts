/**
 * Detects floods in sampled traffic, or in one direction of it. The outcome of a single conversation is unknown there, but the
 * totals are not: a server receives more packets of established connections than SYNs, and sends about as many datagrams as it
 * receives. Each flow counts once, so a download or a stream is one among thousands, while a flood from many addresses or ports
 * counts many times.
 */
import { FLOW, FLOW_MARK, flowHandshake } from '#proto/flow-batch.ts';
import { TCP, UDP } from '#proto/ip.ts';
import { hasAmplifiedSize } from '#proto/service-ports.ts';
import { ACQUAINTED_WEIGHT, isOneHouse } from './acquaintances.ts';
import { C, FINE_BUCKETS, plus } from './counters.ts';
import { isReflection } from './failures.ts';
import type { Facts } from './flow-facts.ts';
import type { Host } from './host.ts';
import { ASKED_BY_ALL } from './one-way.ts';
import { isSampleOfVisitor, noteSampledSegment } from './outage.ts';
import { isOfSession } from './sampled-sessions.ts';
import { pair } from './sketch.ts';
import { open, type Windows } from './windows.ts';

const DNS = 53;
const HTTP3 = 443;

/** A client sends at least three more packets per SYN. They offset only half each, so that busy clients do not hide a flood. */
const GOES_ON_WEIGHT = -1 / 2;
/** A sent datagram offsets more than one received datagram, because sampling is random. */
const SENT_WEIGHT = -2;
/** Ordinary DNS and NTP responses are shorter than those that are worth reflecting. */
const AMPLIFIED_BYTES_MIN = 400;

/** A router may observe only one direction, so common requests and their usual responses have no weight. */
const weightOfDatagram = ({ segment, collectorPorts }: Windows): number => {
  const { sourcePort, destinationPort, payloadBytes } = segment;
  if (collectorPorts.has(destinationPort)) return ACQUAINTED_WEIGHT;
  if (sourcePort !== HTTP3 && payloadBytes >= AMPLIFIED_BYTES_MIN && ASKED_BY_ALL.has(sourcePort))
    return 1;
  return ASKED_BY_ALL.has(sourcePort) || ASKED_BY_ALL.has(destinationPort) ? 0 : 1;
};

/** The weight of one UDP flow. A sampled flow stands for many. If both directions are reported, its response is already known. */
const shareOf = (marks: number): number => {
  if ((marks & FLOW_MARK.sampled) !== 0) return 1;
  return (marks & FLOW_MARK.oneWay) === 0 ? 0 : ACQUAINTED_WEIGHT;
};

/** Counts the current flow, row `row` of `view`, for its receiver. */
export const countPartial = (
  windows: Windows,
  view: DataView,
  row: number,
  receiver: Host,
  facts: Facts,
): void => {
  const { segment: p, border } = windows;
  const marks = FLOW.get.marks(view, row);
  const { isSampled } = facts;
  if (p.protocol === UDP && shareOf(marks) > 0 && !(isSampled && isOfSession(border, p, facts))) {
    plus(receiver, C.unansweredUdp, shareOf(marks) * weightOfDatagram(windows));
  }
  if (p.protocol !== TCP || !isSampled) return;
  if (flowHandshake(view, row) !== 'syn') {
    noteSampledSegment(receiver, p.destinationPort, p.second);
    plus(receiver, C.synOnly, GOES_ON_WEIGHT);
  } else if (!isSampleOfVisitor(receiver, p.destinationPort, p.second)) {
    // A sample does not show which hosts were clients before, and internal clients keep retrying a service that restarts.
    plus(receiver, C.synOnly, isOneHouse(p, view) ? ACQUAINTED_WEIGHT : 1);
  }
};

/** A host that sends datagrams is presumed to have answered some of those that it received. */
export const creditSender = (windows: Windows, view: DataView, row: number): void => {
  const { protocol, sourceHash, sourceAt } = windows.segment;
  const share = shareOf(FLOW.get.marks(view, row));
  if (protocol !== UDP || share === 0) return;
  const sender = open(windows, 'destination', sourceHash, view, sourceAt);
  if (sender !== undefined) plus(sender, C.unansweredUdp, share * SENT_WEIGHT);
};

/** A resolver gets large responses too, but it takes a new port for each query. */
const REFLECTED_DNS_PACKETS_MIN = 8;
/** One server may be streaming, or answering a pool of sockets. It adds only this many packets, so it takes ten to make a flood. */
const REFLECTED_PER_SENDER_MAX = 10;
const REFLECTORS_MAX = 8_192;

/** Returns how many of the current flow's packets still count for its sender, in the longest span in which floods are counted. */
export const admitReflected = ({ border, segment: p }: Windows, packets: number): number => {
  const { reflected } = border;
  if (Math.abs(p.second - border.reflectedS) >= FINE_BUCKETS || reflected.size >= REFLECTORS_MAX) {
    reflected.clear();
    border.reflectedS = p.second;
  }
  const ends = pair(p.sourceHash, p.destinationHash);
  const before = reflected.get(ends) ?? 0;
  const admitted = Math.min(packets, REFLECTED_PER_SENDER_MAX - before);
  reflected.set(ends, before + admitted);
  return admitted;
};

/**
 * The weight of the current flow as reflected traffic, 0..1, if its request may be unreported. A few hundred reflectors that send to
 * one port fill any link with only a few hundred flows.
 */
export const presumedReflection = (windows: Windows, view: DataView, facts: Facts): number => {
  if (!facts.isOneWay || !facts.isExported || !isReflection(windows)) return 0;
  const { sourcePort, payloadBytes } = windows.segment;
  if (!hasAmplifiedSize(sourcePort, payloadBytes) || isOneHouse(windows.segment, view)) return 0;
  const isAmplified = sourcePort !== DNS || facts.sentPackets >= REFLECTED_DNS_PACKETS_MIN;
  return isAmplified && facts.perSecond > 0
    ? admitReflected(windows, facts.perSecond) / facts.perSecond
    : 0;
};
