/** One packet as the windows see it: read once from its record, and written over by the next one. */
import { DOUBT } from '#proto/doubts.ts';
import { PACKET, PACKET_MARK, SPEECH, TCP_FLAG } from '#proto/flow-batch.ts';
import { type HomeNetworks, NO_NETWORKS } from '#proto/home-networks.ts';
import { isEchoRequest, isIcmp, TCP, UDP } from '#proto/ip.ts';
import { hashAddress, mix } from './sketch.ts';

export type Segment = {
  /** The named networks of the site, which are the same for all packets. */
  readonly home: HomeNetworks;
  /** The offsets of the addresses in the batch of records. */
  sourceAt: number;
  destinationAt: number;
  sourceHash: number;
  destinationHash: number;
  sourcePort: number;
  destinationPort: number;
  protocol: number;
  tcpFlags: number;
  sequence: number;
  acknowledgement: number;
  ipBytes: number;
  payloadBytes: number;
  speech: number;
  /** The sender is in a peer-to-peer network for files or updates. */
  isShared: boolean;
  nameHash: number;
  /** Hash of the URL and range of a plain GET or HEAD request; 0 = none. */
  fetchHash: number;
  /** For a redirect, the `fetchHash` of the request that follows it; 0 = none. */
  redirectHash: number;
  /** Hash of a short message in a protocol other than HTTP and TLS, and the same if it only names a user; 0 = none. */
  messageHash: number;
  userHash: number;
  clientHash: number;
  /** The code of the intrusion that the payload shows; 0 = none. */
  intrusion: number;
  windowBytes: number;
  ttl: number;
  echoRequest: boolean;
  echoAnswer: boolean;
  /** An ICMP message about another packet (unreachable, time exceeded, redirect), which begins nothing. */
  isReport: boolean;
  icmpType: number;
  /** Any part of a datagram, the first one included. */
  isFragment: boolean;
  isLaterFragment: boolean;
  /** The TCP or UDP header is truncated. */
  isCut: boolean;
  asksHome: boolean;
  /** The PACKET_MARK bits `page` or `webSocket`, `parts`, and `passedOn` or `failure`. */
  webMarks: number;
  second: number;
};

export const newSegment = (home = NO_NETWORKS): Segment => ({
  home,
  sourceAt: 0,
  destinationAt: 0,
  sourceHash: 0,
  destinationHash: 0,
  sourcePort: 0,
  destinationPort: 0,
  protocol: 0,
  tcpFlags: 0,
  sequence: 0,
  acknowledgement: 0,
  ipBytes: 0,
  payloadBytes: 0,
  speech: 0,
  isShared: false,
  nameHash: 0,
  fetchHash: 0,
  redirectHash: 0,
  messageHash: 0,
  userHash: 0,
  clientHash: 0,
  intrusion: 0,
  windowBytes: 0,
  ttl: 0,
  echoRequest: false,
  echoAnswer: false,
  isReport: false,
  icmpType: 0,
  isFragment: false,
  isLaterFragment: false,
  isCut: false,
  asksHome: false,
  webMarks: 0,
  second: 0,
});

const { offset: P, size: SIZE } = PACKET;
const WEB_MARKS =
  PACKET_MARK.throttled | PACKET_MARK.page | PACKET_MARK.parts | PACKET_MARK.passedOn;
const ICMP = 1;
export const ICMP6 = 58;

const SCTP = 132;
const PROTOCOLS = 2 ** 18;

/** Each protocol without ports counts as a separate port, so that a protocol scan has as many failures as a port scan. */
export const hashOfPort = (protocol: number, port: number): number => {
  const hasPort = protocol === TCP || protocol === UDP || protocol === SCTP || isIcmp(protocol);
  return mix(hasPort ? port : PROTOCOLS + protocol);
};

/** `type` is the ICMP type. It has no meaning for other protocols. */
export const readControl = (p: Segment, type: number): void => {
  p.icmpType = type;
  p.echoRequest = isEchoRequest(p.protocol, type);
  p.echoAnswer = p.protocol === ICMP ? type === 0 : p.protocol === ICMP6 && type === 129;
  p.isReport = isIcmp(p.protocol) && !p.echoRequest && !p.echoAnswer;
};

/** Reads packet `row` of `view`, which is of capture time `second`. */
export const readSegment = (p: Segment, view: DataView, row: number, second: number): void => {
  const at = row * SIZE;
  p.sourceAt = at + P.source;
  p.destinationAt = at + P.destination;
  p.sourceHash = hashAddress(view, at + P.source);
  p.destinationHash = hashAddress(view, at + P.destination);
  p.sourcePort = view.getUint16(at + P.sourcePort, true);
  p.destinationPort = view.getUint16(at + P.destinationPort, true);
  p.protocol = view.getUint8(at + P.protocol);
  p.tcpFlags = view.getUint8(at + P.tcpFlags);
  p.sequence = view.getUint32(at + P.tcpSequence, true);
  p.acknowledgement = view.getUint32(at + P.tcpAcknowledgement, true);
  p.ipBytes = view.getUint32(at + P.ipBytes, true);
  p.payloadBytes = view.getUint32(at + P.payloadBytes, true);
  p.speech = view.getUint8(at + P.speech);
  p.isShared =
    p.speech === SPEECH.updates || (view.getUint32(at + P.doubts, true) & DOUBT.shares) !== 0;
  p.nameHash = view.getUint32(at + P.nameHash, true);
  p.fetchHash = p.speech === SPEECH.webRequest ? view.getUint32(at + P.domainTail, true) : 0;
  p.redirectHash = p.speech === SPEECH.webAnswer ? view.getUint32(at + P.domainTail, true) : 0;
  p.messageHash = p.speech === SPEECH.other ? view.getUint32(at + P.domainHead, true) : 0;
  p.userHash = p.speech === SPEECH.other ? view.getUint32(at + P.domainTail, true) : 0;
  p.clientHash = view.getUint32(at + P.clientHash, true);
  p.intrusion = view.getUint8(at + P.intrusion);
  p.ttl = view.getUint8(at + P.ttl);
  const marks = view.getUint8(at + P.marks);
  p.isFragment = (marks & PACKET_MARK.fragment) !== 0;
  p.isLaterFragment = (marks & PACKET_MARK.laterFragment) !== 0;
  p.asksHome = (marks & PACKET_MARK.homePage) !== 0;
  p.webMarks = marks & WEB_MARKS;
  // A window field that the capture cut off must not look like a zero window.
  p.isCut = (marks & PACKET_MARK.headerCut) !== 0;
  p.windowBytes = p.isCut ? 1 : view.getUint16(at + P.windowBytes, true);
  readControl(p, view.getUint8(at + P.icmpType));
  p.second = second;
};

/** Whether ACK is the only flag, apart from those that signal congestion (RFC 3168, 6.1). */
export const isPlainAck = (flags: number): boolean =>
  (flags & ~(TCP_FLAG.ece | TCP_FLAG.cwr)) === TCP_FLAG.ack;
