/**
 * The facts of a finished flow, for sources without packets. They are also expressed as a segment from the initiator and its effect
 * on the conversation, so that the exemptions for packets apply to flows too.
 */
import { hasPresumedFlags, hidesOpenConnections, isOfLog } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { PADDING_BYTES } from '#proto/features.ts';
import { F, FEATURE_COUNT, FLOW, FLOW_MARK, flowHandshake, SPEECH } from '#proto/flow-batch.ts';
import {
  CLIENT_PORT_FROM,
  isIcmp,
  SEGMENT_REPEATS_MAX,
  TCP,
  UDP,
  USER_PORT_FROM,
} from '#proto/ip.ts';
import { WEB_PORTS } from '#proto/service-ports.ts';
import { readControl, type Segment } from './segment.ts';
import { hashAddress } from './sketch.ts';
import { clearTurn, isWeb, type Turn } from './turn.ts';

const ICMP = 1;

export type Facts = {
  /** The initiator's volume. For an exported flow it is one second's share, because long flows are exported once a minute. */
  readonly packets: number;
  readonly bytes: number;
  readonly payloadBytes: number;
  /** The initiator's packets in its busiest second, estimated by the mean. */
  readonly perSecond: number;
  readonly seconds: number;
  /** The initiator's packets in the whole flow. */
  readonly sentPackets: number;
  /** It is unknown whether there was a response. */
  readonly isOneWay: boolean;
  readonly isExported: boolean;
  readonly isSampled: boolean;
  readonly isLogged: boolean;
  /** The flow comes from a log or an exporter with long timeouts, which do not report connections that are still open. */
  readonly isOpenUntold: boolean;
  /** The log shows no response, yet the client sent data, which requires one. So the sensor sees only one direction. */
  readonly isHalf: boolean;
  /** The log shows no response, but the client has connected and closed, as in one direction of a short connection. */
  readonly mayBeHalf: boolean;
  /**
   * The weight of the flow as a new conversation, 0..1. A server that stops ends thousands of connections at once, although they began
   * at different times.
   */
  readonly novelty: number;
  /** The number of connection attempts within one second. */
  readonly syn: number;
  /** The server sent a SYN-ACK. */
  readonly synAck: boolean;
  readonly rst: number;
  /** Both sides sent payload. */
  readonly talked: boolean;
  /** How far the flow counts as a connection that went on after its SYN, 0..1. That proves no address. */
  readonly engaged: number;
  /** In a table whose flags do not prove the handshake, both sides sent more than padding. */
  readonly isUncountedSession: boolean;
  /** The TCP server has sent data or a FIN, which it does only in a connection that it has accepted. */
  readonly isAccepted: boolean;
  /** Both sides took part in the TCP connection according to the exporter, whether or not the flow includes its start. */
  readonly isConnection: boolean;
  /** The flow continues a TCP connection whose start the exporter reported earlier or never saw. */
  readonly isRest: boolean;
  /** Segments that belong to no connection. They are ignored if their hosts are known peers. */
  readonly strays: number;
  /** A table's TCP row of several packets. Later rows of its hosts may be pieces of the same connection. */
  readonly mayGoOn: boolean;
  readonly failed: boolean;
  /** There was no response, and the exporter would have reported one. */
  readonly isUnanswered: boolean;
};

/** Counters are lower bounds, so a value that the exporter lacks (NaN) adds nothing. */
const known = (value: number): number => (Number.isNaN(value) ? 0 : value);

/** `at` gives a feature of the flow. Flags count once for each direction that had them. */
const straysOf = (at: (feature: number) => number, perSecond: number): number => {
  const [forward, backward] = [at(F.tot_fwd_pkts), at(F.tot_bwd_pkts)];
  const [syn, ack] = [at(F.syn_flag_cnt), at(F.ack_flag_cnt)];
  if (backward > 0) {
    const isReset = at(F.rst_flag_cnt) > 0 && at(F.totlen_bwd_pkts) === 0;
    return syn === 0 && isReset && forward <= SEGMENT_REPEATS_MAX ? forward : 0;
  }
  // This holds even if the responses are unknown: in a connection, every segment but the SYN and a reset has an ACK.
  const isOdd =
    at(F.fin_flag_cnt) > 0 || (at(F.rst_flag_cnt) === 0 && forward <= SEGMENT_REPEATS_MAX);
  if (backward !== 0) return syn === 0 && ack === 0 && isOdd ? perSecond : 0;
  // Servers reset idle clients, and attempts that the exporter has not reported. RST floods go to service ports instead.
  if (at(F.rst_flag_cnt) > 0 && at(F.dst_port) >= CLIENT_PORT_FROM) return 0;
  if (ack === 0) return syn === 0 ? perSecond : 0;
  return ack > 0 && forward <= SEGMENT_REPEATS_MAX ? perSecond : 0;
};

/**
 * Tools that write tables split connections at a FIN or a timeout, so the last segments of either side are rows of their own. The
 * earlier rows may be missing, as in a sample, so only a single segment without data or a FIN counts. Some tools write no flags at all.
 */
const straysOfRow = (at: (feature: number) => number, perSecond: number): number => {
  if (at(F.tot_fwd_pkts) > 1 || hasClientData(at)) return 0;
  if (at(F.syn_flag_cnt) + at(F.fin_flag_cnt) > 0) return 0;
  if (at(F.ack_flag_cnt) + at(F.rst_flag_cnt) === 0) return 0;
  const isPadded = at(F.totlen_bwd_pkts) === PADDING_BYTES * at(F.tot_bwd_pkts);
  return straysOf((one) => (isPadded && one === F.totlen_bwd_pkts ? 0 : at(one)), perSecond);
};

/** A reset, a SYN-ACK, and data for a connection that the receiver has forgotten are not probes. */
const mayBeProbe = (at: (feature: number) => number): boolean =>
  at(F.totlen_fwd_pkts) === 0 &&
  at(F.syn_flag_cnt) === 0 &&
  (at(F.tot_bwd_pkts) > 0 || !(at(F.rst_flag_cnt) > 0));

/**
 * A table's row may begin with a SYN-ACK, which is no attempt. Some tools name its sender as the source, and others its receiver, which
 * may have sent nothing.
 */
const isOfSynAck = (at: (feature: number) => number): boolean =>
  at(F.tot_fwd_pkts) === 0 || (at(F.tot_bwd_pkts) === 0 && at(F.ack_flag_cnt) > 0);

/** A client needs three segments for that. Fewer that show the same flags have several of them set at once, as in a flood. */
const isOpenedAndClosed = (at: (feature: number) => number): boolean =>
  at(F.tot_fwd_pkts) >= 3 &&
  Math.min(at(F.syn_flag_cnt), at(F.ack_flag_cnt), at(F.fin_flag_cnt)) > 0;

/** The longest span over which floods are counted. */
const RECENT_S = 10;

const UNTIMED = FLOW_MARK.exported | FLOW_MARK.timeUnknown;
/** An exported flow without times is presumed to have had this modest rate, for at most a router's usual active timeout. */
const UNTIMED_PACKETS_PER_S = 5;
const UNTIMED_S_MAX = 60;

/** The time over which a flow's packets are spread. If an unknown duration counted as none, every telephone call would be a flood. */
const secondsOf = (at: (feature: number) => number, marks: number): number => {
  const durationUs = at(F.flow_duration);
  const packets = at(F.tot_fwd_pkts);
  // TCP without any ACK is no stream, however long it took.
  const isUnknown =
    durationUs === 0 &&
    (marks & UNTIMED) === UNTIMED &&
    !(at(F.protocol) === TCP && at(F.ack_flag_cnt) === 0);
  return Math.max(
    1,
    isUnknown ? Math.min(UNTIMED_S_MAX, packets / UNTIMED_PACKETS_PER_S) : durationUs / 1e6,
  );
};

/** An empty datagram asks nothing of a well-known service, so it fails whatever comes back. Keep-alives go to higher ports. */
const isEmptyProbe = (at: (feature: number) => number, marks: number): boolean =>
  (marks & (FLOW_MARK.exported | FLOW_MARK.sampled)) === FLOW_MARK.exported &&
  at(F.protocol) === UDP &&
  at(F.totlen_fwd_pkts) === 0 &&
  at(F.dst_port) > 0 &&
  at(F.dst_port) < USER_PORT_FROM;

const hasClientData = (at: (feature: number) => number): boolean =>
  at(F.totlen_fwd_pkts) > PADDING_BYTES * at(F.tot_fwd_pkts);
const hasServerData = (at: (feature: number) => number): boolean =>
  at(F.totlen_bwd_pkts) > PADDING_BYTES * at(F.tot_bwd_pkts);

/**
 * The original CICFlowMeter counts no flag twice. A handshake then shows in the server's data, or in a client that is answered and
 * sends more than SYNs. A SYN scan sends only one more packet, its reset.
 */
const hasUncountedHandshake = (at: (feature: number) => number): boolean => {
  const [forward, backward] = [at(F.tot_fwd_pkts), at(F.tot_bwd_pkts)];
  if (at(F.syn_flag_cnt) !== 1 || forward < 2 || backward === 0) return false;
  if (hasServerData(at)) return true;
  return forward > backward + 1 && at(F.totlen_fwd_pkts) > 0;
};

/** A table counts the flags of every packet, so repeated SYNs and their resets must not pass for a handshake. */
const hasResetHandshake = (at: (feature: number) => number): boolean =>
  at(F.tot_bwd_pkts) > 0 &&
  at(F.tot_fwd_pkts) > 1 &&
  at(F.rst_flag_cnt) === 1 &&
  at(F.syn_flag_cnt) === 2;

/** Health checks are empty, and so are floods of connections. This share shows that the server accepts, and leaves their number to decide. */
const EMPTY_ENGAGED = 0.1;

/** A table's row that counts one SYN never shows a handshake. A SYN of a flood has no FIN after it, but may be padded. */
const engagedOfRow = (at: (feature: number) => number, talked: boolean): number => {
  if (at(F.syn_flag_cnt) !== 1) return Number(talked);
  const isAnswered = at(F.tot_fwd_pkts) > 1 && at(F.tot_bwd_pkts) > 0;
  const isClosed = isAnswered && at(F.fin_flag_cnt) > 0 && at(F.rst_flag_cnt) === 0;
  if (hasClientData(at) || hasServerData(at)) return Number(talked || isClosed);
  if (isAnswered && talked) return 1;
  return isClosed ? EMPTY_ENGAGED : 0;
};

/** A table's presumed handshakes leave out its empty connections, so the windows count all of them as `engaged` instead. */
const isPresumedRow = (columns: DataView, row: number): boolean =>
  hasPresumedFlags(columns, row) && (FLOW.get.marks(columns, row) & FLOW_MARK.exported) === 0;

/** Row `row` of `columns` (FLOW records), with its vector. */
export const factsOf = (columns: DataView, row: number, vectors: Float32Array): Facts => {
  const at = (index: number): number => vectors[row * FEATURE_COUNT + index] ?? 0;
  const marks = FLOW.get.marks(columns, row);
  const isExported = (marks & FLOW_MARK.exported) !== 0;
  const isTcp = FLOW.get.protocol(columns, row) === TCP;
  const [forward, backward] = [at(F.tot_fwd_pkts), at(F.tot_bwd_pkts)];
  const [foreBytes, backBytes] = [at(F.totlen_fwd_pkts), at(F.totlen_bwd_pkts)];
  const seconds = secondsOf(at, marks);
  const perSecond = Math.ceil(forward / seconds);
  const share = isExported ? 1 / seconds : 1;
  const strays = isTcp ? (isExported ? straysOf : straysOfRow)(at, perSecond) : 0;
  const complete = flowHandshake(columns, row) === 'complete';
  const begun = at(F.syn_flag_cnt) > 0 && strays === 0;
  // In a one-way flow, a client that sent no ACK has failed, and a client that sent one has a connection.
  const isOneWay = (marks & FLOW_MARK.oneWay) !== 0;
  const gaveUp = isOneWay && ((begun && at(F.ack_flag_cnt) === 0) || isEmptyProbe(at, marks));
  const isLogged = isOfLog(columns, row);
  // Suricata reports no SYN for a connection whose client it does not see.
  const goesOn = at(F.ack_flag_cnt) > 0 && (begun || forward > SEGMENT_REPEATS_MAX);
  const isHalf = isLogged && backward === 0 && goesOn && foreBytes > 0;
  const wentOn = isHalf || (isOneWay && begun && at(F.ack_flag_cnt) > 0);
  const isReset = at(F.rst_flag_cnt) > 0;
  const synAck = at(F.syn_flag_cnt) > 1;
  const mayBeHandshake = isExported || hasResetHandshake(at);
  const isUncounted = !isExported && hasUncountedHandshake(at);
  // A health check resets the connection that it has just established.
  const isMade = complete || isUncounted || (synAck && at(F.ack_flag_cnt) > 1 && mayBeHandshake);
  const isBare = backBytes === 0 || (!isExported && backBytes === PADDING_BYTES * backward);
  const refused = isTcp && isReset && isBare && foreBytes === 0;
  const isTried = !isTcp || (begun && (isExported || !isOfSynAck(at)));
  const isProbe = isExported && strays > 0 && mayBeProbe(at);
  // A SYN flood from one port is a single flow, with more SYNs than any stack retransmits.
  const mayBeSyns = isExported || at(F.syn_flag_cnt) > SEGMENT_REPEATS_MAX;
  const syns =
    mayBeSyns && !isMade && forward > SEGMENT_REPEATS_MAX && foreBytes === 0 ? perSecond : 1;
  const talked = foreBytes > 0 && backBytes > 0;
  const novelty = isTcp && talked && seconds > RECENT_S ? share : 1;
  return {
    packets: Math.ceil(forward * share),
    bytes: known(foreBytes + at(F.fwd_header_len)) * share,
    payloadBytes: known(foreBytes) * share,
    perSecond,
    seconds,
    sentPackets: forward,
    isOneWay,
    isExported,
    isSampled: (marks & FLOW_MARK.sampled) !== 0,
    isLogged,
    isOpenUntold: hidesOpenConnections(columns, row),
    isHalf,
    mayBeHalf: isLogged && backward === 0 && isOpenedAndClosed(at),
    strays,
    mayGoOn: isTcp && !isExported && forward > 1,
    novelty,
    syn: begun && forward !== 0 && !wentOn ? syns * novelty : 0,
    synAck,
    rst: backward > 0 ? known(at(F.rst_flag_cnt)) : 0,
    talked,
    engaged: isExported ? Number(talked) : engagedOfRow(at, talked || isPresumedRow(columns, row)),
    isUncountedSession: isUncounted && hasClientData(at) && hasServerData(at),
    isAccepted: backBytes > 0 || at(F.fin_flag_cnt) > 1,
    isConnection:
      isMade || (wentOn && foreBytes > 0) || (isTcp && !begun && backward > 0 && !isReset),
    isRest: isExported && isTcp && at(F.syn_flag_cnt) === 0 && (isReset || at(F.ack_flag_cnt) > 0),
    failed: gaveUp || isProbe || (!isMade && (backward === 0 || refused) && isTried),
    isUnanswered: backward === 0,
  };
};

/** Writes the addresses, the ports and the protocol of the row into `p`. */
export const readEnds = (p: Segment, columns: DataView, row: number): void => {
  const { get, offset, size } = FLOW;
  p.sourceAt = row * size + offset.source;
  p.destinationAt = row * size + offset.destination;
  p.sourceHash = hashAddress(columns, p.sourceAt);
  p.destinationHash = hashAddress(columns, p.destinationAt);
  p.sourcePort = get.sourcePort(columns, row);
  p.destinationPort = get.destinationPort(columns, row);
  p.protocol = get.protocol(columns, row);
};

/** Writes the flow into `p` as a packet from its initiator, and the flow's outcome into `turn`. */
export const readFlow = (
  p: Segment,
  turn: Turn,
  columns: DataView,
  row: number,
  vectors: Float32Array,
  facts: Facts,
): void => {
  const { get } = FLOW;
  const from = row * FEATURE_COUNT;
  readEnds(p, columns, row);
  const initiatorBytes = known(vectors[from + F.totlen_fwd_pkts]!);
  p.payloadBytes = Math.floor(initiatorBytes / Math.max(1, vectors[from + F.tot_fwd_pkts]!));
  p.ttl = 0;
  // Flow tables lack the ICMP type, so their ICMP flows are treated as echo requests.
  readControl(p, facts.isExported ? get.icmpType(columns, row) : p.protocol === ICMP ? 8 : 128);
  clearTurn(turn);
  turn.fromInitiator = true;
  turn.attempt = facts.failed && (p.echoRequest || !isIcmp(p.protocol));
  turn.completed = turn.closed =
    flowHandshake(columns, row) === 'complete' && !isPresumedRow(columns, row);
  const hasEcho = (p.protocol === UDP || isIcmp(p.protocol)) && vectors[from + F.tot_bwd_pkts]! > 0;
  turn.answered = turn.completed || hasEcho;
  turn.engaged = facts.isHalf;
  turn.settled = facts.isConnection && !turn.completed;
  turn.initiatorBytes = initiatorBytes;
  turn.answerBytes = known(vectors[from + F.totlen_bwd_pkts]!);
  turn.seconds = Math.floor(vectors[from + F.flow_duration]! / 1e6);
  // A flow has no payload to inspect, so traffic to a web port is presumed to be web traffic.
  turn.speech = WEB_PORTS.has(p.destinationPort) ? SPEECH.secret : SPEECH.unseen;
  if ((get.doubts(columns, row) & DOUBT.shell) !== 0) turn.speech = SPEECH.ssh;
  // Pages and failed logins are told from the sizes of a finished session. Neither leads to a drop.
  if (facts.isUncountedSession) turn.closed = true;
  // If the responses are not reported, a web server is presumed to have sent as much as its client.
  const isUntold = facts.isHalf || Number.isNaN(vectors[from + F.tot_bwd_pkts]);
  if (turn.settled && isWeb(turn) && isUntold) {
    turn.closed = true;
    turn.answerBytes = initiatorBytes;
  }
};
