/**
 * Who causes the pauses of a TCP flow. A client that waits for a slow server, a connection pool and Slowloris have flows with the same
 * statistics, but only the last leaves a request unfinished, or adds to it after a pause. Retransmissions add nothing.
 */
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { PACKET, PACKET_MARK, SPEECH, TCP_FLAG } from '#proto/flow-batch.ts';
import { NON_WEB_PORTS } from '#proto/service-ports.ts';
import { isPlainAck } from '../windows/segment.ts';
import { resentOf } from './resent.ts';
import { S, totalOf } from './state.ts';

const { offset: P } = PACKET;

/** Long enough for a lost segment, and for the second that clients wait for `100 Continue`. */
const AT_ONCE_US = 2_000_000;

/** Bits of `S.request`. */
const REQUEST = {
  /** The initiator sent the newest payload. */
  pending: 0x01,
  /** The initiator's newest segment began a request and did not end it. */
  unfinished: 0x02,
  /** The initiator has added to its request after a pause, at `S.requestUs`. A client does so once, when it cancels or closes. */
  added: 0x04,
  /** The initiator's receive window is zero. */
  full: 0x08,
  /** The remaining bits describe the whole flow. */
  stalled: 0x10,
  waited: 0x20,
  reused: 0x40,
  /** The initiator's first payload in this flow began a request. */
  begun: 0x80,
  /** That payload was a TLS record, so the flow uses TLS even if its handshake was not seen. */
  encrypted: 0x100,
  /** That addition is a stall, unless the initiator closes at once. */
  parting: 0x200,
  /** The initiator has sent payload other than keep-alives. */
  spoken: 0x400,
  /** In this flow or an earlier one, the responder has served a reused connection whose initiator had not stalled, as in a WebSocket. */
  conversed: 0x800,
  /** In this flow or an earlier one, the responder has answered an initiator that had not stalled. */
  answered: 0x1000,
  /** The connection carries plain HTTP, in which each request is due a response, or the capture is too short to tell. */
  http: 0x2000,
  /** The initiator has sent a TLS record that may be a piece of a slow web request. */
  dripped: 0x4000,
  /** The initiator's newest message is its TLS hello, which a server answers for an attacker too. */
  hello: 0x8000,
} as const;
const OF_NEWEST = REQUEST.pending | REQUEST.unfinished | REQUEST.added;
const STALLING = REQUEST.unfinished | REQUEST.stalled | REQUEST.full | REQUEST.parting;

const isLate = (slab: Float64Array, base: number, timeUs: number): boolean =>
  timeUs - slab[base + S.requestUs]! > AT_ONCE_US;

/** A slow request grows by no more than this at a time, and a whole request over TLS is longer. */
const DRIP_BYTES_MAX = 100;

/** Whether a segment is not just the next few bytes of a slow web request that began before the flow did. */
const beginsRequest = (view: DataView, at: number, bytes: number): boolean => {
  const speech = view.getUint8(at + P.speech);
  if (speech === SPEECH.webRequest) return true;
  if (speech === SPEECH.secret && bytes > DRIP_BYTES_MAX) return true;
  return NON_WEB_PORTS.has(view.getUint16(at + P.destinationPort, true));
};

/** How to judge `bytes` that the initiator adds after a pause to a request that has no response. */
const blameOf = (slab: Float64Array, base: number, bytes: number): number => {
  const state = slab[base + S.request]!;
  if ((state & REQUEST.added) !== 0) return REQUEST.stalled;
  if ((slab[base + S.clues]! & CLUE.hello) !== 0) return REQUEST.waited;
  // Without the handshake, only a message as short as an alert is excused. A slow request may outlast a flow.
  if (bytes > DRIP_BYTES_MAX) return REQUEST.stalled;
  if ((state & REQUEST.encrypted) !== 0) return REQUEST.waited;
  return (state & STALLING) === 0 ? REQUEST.waited | REQUEST.parting : REQUEST.stalled;
};

/** Updates `state` with what the initiator's segment shows of the protocol. */
const withProtocol = (state: number, view: DataView, at: number, bytes: number): number => {
  const speech = view.getUint8(at + P.speech);
  if (speech === SPEECH.secret)
    return beginsRequest(view, at, bytes) ? state : state | REQUEST.dripped;
  if (speech !== SPEECH.webRequest && speech !== SPEECH.cut) return state;
  const isUpgrade = (view.getUint8(at + P.marks) & PACKET_MARK.webSocket) !== 0;
  return isUpgrade ? state & ~REQUEST.http : state | REQUEST.http;
};

const heedRequest = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  bytes: number,
): void => {
  const sequence = view.getUint32(at + P.tcpSequence, true);
  // A later flow may begin with a segment of the responder. A single byte at its start is taken for a keep-alive.
  if (slab[base + S.fwdDataPackets] === 1 && slab[base + S.syn] === 0)
    slab[base + S.requestEnd] = sequence + 1;
  const ahead = (sequence + bytes - slab[base + S.requestEnd]!) | 0;
  if (ahead <= 0) return;
  const isFirst = (slab[base + S.request]! & REQUEST.spoken) === 0;
  const timeUs = slab[base + S.lastUs]!;
  let state = withProtocol(slab[base + S.request]! & ~REQUEST.unfinished, view, at, bytes);
  const isNew = (state & REQUEST.pending) === 0;
  const isAfterPause = !isFirst && isLate(slab, base, timeUs);
  if (isNew) state &= ~REQUEST.hello;
  if (isFirst && beginsRequest(view, at, bytes)) {
    state |= REQUEST.begun;
    const isOld = slab[base + S.syn] === 0;
    if (view.getUint8(at + P.speech) === SPEECH.secret)
      state |= isOld ? REQUEST.encrypted : REQUEST.hello;
  }
  if (isNew || isAfterPause) slab[base + S.requestUs] = timeUs;
  if (isAfterPause) state |= isNew ? REQUEST.reused : REQUEST.added | blameOf(slab, base, bytes);
  // Only contiguous data counts, so that a segment from far ahead cannot make the next ones look old.
  if ((isNew && !isFirst) || ahead <= bytes) slab[base + S.requestEnd] = sequence + bytes;
  const isHeaderAlone = (view.getUint8(at + P.marks) & PACKET_MARK.parts) !== 0;
  if (isHeaderAlone || view.getUint8(at + P.unfinished) !== 0) state |= REQUEST.unfinished;
  slab[base + S.request] = state | REQUEST.pending | REQUEST.spoken;
};

/**
 * A slow response may have begun at once, with session tickets or headers. A client that reads slowly ends such a pause itself, by
 * opening its window.
 */
const heedResponse = (slab: Float64Array, base: number, pauseUs: number): void => {
  const state = slab[base + S.request]!;
  const isPending = (state & REQUEST.pending) !== 0;
  const isSlow = isPending ? isLate(slab, base, slab[base + S.lastUs]!) : pauseUs > AT_ONCE_US;
  const blame = (state & STALLING) === 0 ? REQUEST.waited : REQUEST.stalled;
  const isBlamed = isSlow || (state & REQUEST.parting) !== 0;
  const proof = (state & (REQUEST.reused | STALLING)) === REQUEST.reused ? REQUEST.conversed : 0;
  const answered = isPending && (state & (STALLING | REQUEST.hello)) === 0 ? REQUEST.answered : 0;
  slab[base + S.request] = (state & ~OF_NEWEST) | (isBlamed ? blame : 0) | proof | answered;
};

/** A burst may fill the initiator's window for a moment. A client that reopens it only after a pause is reading slowly. */
const heedWindow = (slab: Float64Array, base: number, bytes: number, pauseUs: number): void => {
  const state = slab[base + S.request]!;
  if (bytes === 0) slab[base + S.request] = state | REQUEST.full;
  else if ((state & REQUEST.full) !== 0) {
    slab[base + S.request] = (state & ~REQUEST.full) | (pauseUs > AT_ONCE_US ? REQUEST.stalled : 0);
  }
};

export const ENDING = TCP_FLAG.fin | TCP_FLAG.rst;

/** A server that closes after a client's last message, such as the QUIT of MySQL, has only been told to. */
const heedEnd = (slab: Float64Array, base: number): void => {
  const isFirst = slab[base + S.fin] === 0 && slab[base + S.rst] === 0;
  if (!isFirst || (slab[base + S.request]! & REQUEST.pending) !== 0) return;
  slab[base + S.context] = slab[base + S.context]! | CONTEXT.dismissed;
};

/**
 * A slow attack has to keep its connection open. So what a client sends just before it closes is whole and no stall, such as the alerts
 * of TLS or the Terminate of PostgreSQL. The FIN may be feigned, so `added` stays set and the next addition is a stall.
 */
const heedLeave = (slab: Float64Array, base: number): void => {
  const state = slab[base + S.request]!;
  if ((state & REQUEST.pending) === 0 || isLate(slab, base, slab[base + S.lastUs]!)) return;
  slab[base + S.request] = (state & ~REQUEST.parting) | REQUEST.begun;
};

/** Follows a segment that the flow has counted already, except for its flags, and that came `pauseUs` after the one before. */
export const heedSegment = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  forward: boolean,
  pauseUs: number,
): void => {
  const bytes = view.getUint32(at + P.payloadBytes, true);
  const flags = view.getUint8(at + P.tcpFlags);
  // A window field that the capture cut off must not look like a zero window.
  const hasWindow = (view.getUint8(at + P.marks) & PACKET_MARK.headerCut) === 0;
  if (bytes > 0 && forward) heedRequest(slab, base, view, at, bytes);
  else if (bytes > 0) heedResponse(slab, base, pauseUs);
  else if (forward && isPlainAck(flags) && hasWindow) {
    heedWindow(slab, base, view.getUint16(at + P.windowBytes, true), pauseUs);
  }
  if (!forward && (flags & ENDING) !== 0) heedEnd(slab, base);
  // A reset ends the flow, so nothing would show that it was feigned. A lone segment with payload and FIN may belong to a spoofed flood.
  const isLone = bytes > 0 && slab[base + S.fwdDataPackets] === 1;
  if (forward && (flags & ENDING) === TCP_FLAG.fin && !isLone) heedLeave(slab, base);
};

/** Whether the initiator's segment is a FIN that follows an unfinished request without a gap, so that the rest was never sent. */
export const leavesUnsent = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
): boolean =>
  (view.getUint8(at + P.tcpFlags) & TCP_FLAG.fin) !== 0 &&
  (slab[base + S.request]! & REQUEST.unfinished) !== 0 &&
  view.getUint32(at + P.tcpSequence, true) === slab[base + S.requestEnd]! >>> 0 &&
  isLate(slab, base, slab[base + S.lastUs]!);

/**
 * Whether the flow has no payload but keep-alives. Those of Windows repeat one byte (RFC 9293, 3.8.4), whereas
 * a slow request has to add new ones.
 */
const isKeptAlive = (slab: Float64Array, base: number): boolean =>
  (slab[base + S.request]! & REQUEST.spoken) === 0 &&
  slab[base + S.fwdPsh] === 0 &&
  totalOf(slab, base + S.bwdLength) === 0 &&
  totalOf(slab, base + S.fwdLength) - resentOf(slab, base, true) === 1;

/** Whether the flow's only payload is one message of the initiator, such as a ping or an alert. A slow request would have grown. */
const isOneMessage = (slab: Float64Array, base: number): boolean =>
  (slab[base + S.request]! & OF_NEWEST) === REQUEST.pending &&
  totalOf(slab, base + S.bwdLength) === 0;

/** The value of `S.request` with which the next flow of the same connection begins. */
export const nextRequestOf = (slab: Float64Array, base: number): number =>
  slab[base + S.request]! & (REQUEST.conversed | REQUEST.answered | REQUEST.http);

/** Whether the responder has accepted a session in which messages may need no response, as in MQTT or a WebSocket. */
const isSession = (state: number): boolean =>
  (state & (REQUEST.answered | REQUEST.http)) === REQUEST.answered;

/** Whether this later flow of a session has only messages of the initiator, and none that could belong to a web request. */
const isPublishing = (slab: Float64Array, base: number): boolean => {
  const state = slab[base + S.request]!;
  if (!isSession(state) || totalOf(slab, base + S.bwdLength) > 0) return false;
  return (state & (REQUEST.spoken | REQUEST.dripped | REQUEST.full)) === REQUEST.spoken;
};

/** Whether the flow's stall may be the heartbeats of a session. Only the windows can tell those from a slow request over TLS. */
export const mayBeHeartbeats = (slab: Float64Array, base: number): boolean => {
  const state = slab[base + S.request]!;
  return isSession(state) && (state & (REQUEST.stalled | REQUEST.parting)) !== 0;
};

/** Whether the responder of a long conversation has stopped responding. Its client's heartbeats then look like a slow request. */
export const hasFallenSilent = (slab: Float64Array, base: number): boolean =>
  (slab[base + S.request]! & REQUEST.conversed) !== 0 && totalOf(slab, base + S.bwdLength) === 0;

/** The CONTEXT bits of a finished flow. If its SYN is missing, the first request may have been seen only in part. */
export const pausesOf = (slab: Float64Array, base: number): number => {
  const state = slab[base + S.request]!;
  if ((state & REQUEST.full) === 0 && isKeptAlive(slab, base)) return CONTEXT.waited;
  if (isPublishing(slab, base)) return CONTEXT.waited;
  if ((state & STALLING) !== 0) return CONTEXT.stalled;
  if (slab[base + S.syn] === 0 && (state & REQUEST.begun) === 0)
    return isOneMessage(slab, base) ? CONTEXT.waited : 0;
  const isUnanswered =
    (state & REQUEST.pending) !== 0 &&
    (totalOf(slab, base + S.bwdLength) === 0 || isLate(slab, base, slab[base + S.lastUs]!));
  const hasWaited = isUnanswered || (state & REQUEST.waited) !== 0;
  return (hasWaited ? CONTEXT.waited : 0) | ((state & REQUEST.reused) === 0 ? 0 : CONTEXT.reused);
};
