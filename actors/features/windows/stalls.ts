/** Clients that keep a server waiting: by requests that never end, and by answers that they do not read. */
import { PACKET_MARK, SPEECH, TCP_FLAG } from '#proto/flow-batch.ts';
import { TLS_WEB_PORTS, WEB_PORTS } from '#proto/service-ports.ts';
import { type Connections, E, STATE, WAIT } from './conversation.ts';
import { isPlainAck, type Segment } from './segment.ts';
import { LOGIN } from './ssh-logins.ts';

/** A request is stalled if it pauses for this long within its first BEGINNING_BYTES_MAX bytes. */
const SILENCE_MIN_S = 3;
const BEGINNING_BYTES_MAX = 4_096;

const WORD_BYTES_MAX = 100;

const WAIT_BITS = 5;
const WAIT_MASK = 0b0111;
const ACKED_EARLY = 0b1000;
/** The newest segment was a keep-alive. */
const PROBED = 0b1_0000;
const SEQUENCE_MASK = -1 << WAIT_BITS;
const waitOf = (words: Uint32Array, at: number): number => words[at + E.wait]! & WAIT_MASK;
const setWait = (words: Uint32Array, at: number, wait: number): void => {
  words[at + E.wait] = (words[at + E.wait]! & ~WAIT_MASK) | wait;
};

/** Initialises the initiator's next sequence number from its SYN `p`. */
export const expectPayload = ({ words }: Connections, at: number, p: Segment): void => {
  words[at + E.wait] = (p.sequence + 1 + p.payloadBytes) << WAIT_BITS;
};

/** Without its SYN, the initiator's next sequence number is unknown. */
export const hasSeenSyn = ({ words }: Connections, at: number): boolean =>
  (words[at + E.wait]! & SEQUENCE_MASK) !== 0;

/** Whether `sequence` is that of the initiator's first byte, although it has sent more. If so, that byte is expected again. */
export const rewindPayload = ({ words }: Connections, at: number, sequence: number): boolean => {
  const bytes = words[at + E.bytes]!;
  if (bytes === 0 || (sequence + bytes) << WAIT_BITS !== (words[at + E.wait]! | 0)) return false;
  words[at + E.wait] = sequence << WAIT_BITS;
  return true;
};

const RESENT_BYTES_MAX = 65_535;

/**
 * Follows the initiator's payload, and returns whether `p` only repeats some of it. A client retransmits after growing pauses when its
 * server stops acknowledging. Only contiguous data counts, so that a segment from far ahead cannot make the next ones look old.
 */
const isRetransmission = ({ words }: Connections, at: number, p: Segment): boolean => {
  const end = (p.sequence + p.payloadBytes) << WAIT_BITS;
  const ahead = (end - (words[at + E.wait]! & SEQUENCE_MASK)) >> WAIT_BITS;
  if (ahead > 0 && ahead <= p.payloadBytes) words[at + E.wait] = end | waitOf(words, at);
  return ahead <= 0 && ahead >= -RESENT_BYTES_MAX;
};

/** Whether a sequence number of the initiator lies beyond the payload that the sensor has seen without a gap. */
export const isBeyondSeen = ({ words }: Connections, at: number, sequence: number): boolean =>
  ((sequence << WAIT_BITS) - (words[at + E.wait]! & SEQUENCE_MASK)) >> WAIT_BITS > 0;

/** A keep-alive lies one before its sender's next sequence number. That of Windows also has one byte (RFC 9293, 3.8.4). */
const isKeepAlive = ({ turn, words }: Connections, at: number, p: Segment): boolean =>
  p.payloadBytes <= 1 &&
  isPlainAck(p.tcpFlags) &&
  (turn.fromInitiator
    ? (p.sequence + 1) << WAIT_BITS === (words[at + E.wait]! & SEQUENCE_MASK)
    : p.sequence + 1 === words[at + E.answerNext]);

/** Whether the payload of `p` is that of a keep-alive, or repeats the end of the newest response. */
export const isOldPayload = (table: Connections, at: number, p: Segment): boolean => {
  const { turn, words } = table;
  // Scrubbed and generated captures may have no sequence numbers.
  if (p.sequence === 0) return false;
  if (isKeepAlive(table, at, p)) return true;
  // A FIN takes a sequence number too.
  const isLast = (words[at + E.answerNext]! - p.sequence - p.payloadBytes) >>> 0 <= 1;
  if (turn.fromInitiator || !isLast) return false;
  // After a gap, a response that has not begun yet was overtaken and not repeated.
  const mayHaveGap = words[at + E.smallest]! <= LOGIN.possible;
  return p.payloadBytes <= words[at + (mayHaveGap ? E.answered : E.answerBytes)]!;
};

/**
 * Follows keep-alives, and returns whether the initiator's pause goes on after `p`. It does after a keep-alive and its reply, and after
 * an acknowledgement of payload that the sensor has yet to see.
 */
export const followPause = (table: Connections, at: number, p: Segment): boolean => {
  const { turn, words } = table;
  if (words[at + E.state] !== STATE.complete) return false;
  const wait = words[at + E.wait]!;
  const wasProbed = (wait & PROBED) !== 0;
  // After a response, small messages in step with the keep-alives may be the heartbeats of a WebSocket.
  const isProbe = isKeepAlive(table, at, p) && !mayHaveResponded(table, at);
  words[at + E.wait] = isProbe ? wait | PROBED : wait & ~PROBED;
  // Keep-alives without a reply show that the path is down, so the pause is not the initiator's doing.
  if (isProbe) return !wasProbed;
  if (p.payloadBytes > 0 || !isPlainAck(p.tcpFlags)) return false;
  // The responder must have been heard just now, or a flood could reply to its own keep-alives.
  if (turn.fromInitiator) return wasProbed && p.second - words[at + E.expected]! <= AT_ONCE_S;
  return wasProbed || isBeyondSeen(table, at, p.acknowledgement);
};

/** Whether the initiator's segment `p` has exactly the next sequence number. */
export const isInSequence = ({ words }: Connections, at: number, p: Segment): boolean =>
  p.sequence << WAIT_BITS === (words[at + E.wait]! & SEQUENCE_MASK);

/** Whether the initiator's segment `p` continues or ends its payload without a gap. After a gap, an acknowledgement was not early. */
export const isNextPayload = (table: Connections, at: number, p: Segment): boolean =>
  (p.payloadBytes > 0 || (p.tcpFlags & TCP_FLAG.fin) !== 0) && isInSequence(table, at, p);

/** Notes whether the initiator's segment `p` acknowledges a response that the sensor has yet to see. */
export const heedAcknowledgement = ({ words }: Connections, at: number, p: Segment): void => {
  const next = words[at + E.answerNext]!;
  // A FIN takes a sequence number too.
  const isEarly = next === 0 || ((p.acknowledgement - next) | 0) > 1;
  words[at + E.wait] = (words[at + E.wait]! & ~ACKED_EARLY) | (isEarly ? ACKED_EARLY : 0);
};

/** Whether the client has got its response already. The time until the sensor sees it is then a delay of the tap, not of the server. */
export const isAckedEarly = ({ words }: Connections, at: number): boolean =>
  (words[at + E.wait]! & ACKED_EARLY) !== 0;

const isWordAfterPause = ({ turn }: Connections, p: Segment): boolean =>
  turn.idleSeconds >= SILENCE_MIN_S && p.payloadBytes > 0 && p.payloadBytes <= WORD_BYTES_MAX;

/** The sizes of a record of TLS 1.3, and of TLS 1.2 with AES-GCM, that holds only an RST_STREAM frame of HTTP/2 (RFC 9113, 6.4). */
const CANCEL_BYTES: ReadonlySet<number> = new Set([35, 42]);

/** An HTTP/2 client keeps its connection when it cancels a request, and its next request is compressed to a few bytes. */
const isCancel = (p: Segment): boolean => CANCEL_BYTES.has(p.payloadBytes);

/** Whether a TLS client adds a few bytes to an unanswered request after a pause. */
const isDrip = (table: Connections, at: number, p: Segment): boolean =>
  isWordAfterPause(table, p) &&
  !isCancel(p) &&
  TLS_WEB_PORTS.has(p.destinationPort) &&
  table.words[at + E.state] === STATE.complete &&
  table.words[at + E.speech] === SPEECH.secret &&
  table.words[at + E.answered] === 0 &&
  table.words[at + E.bytes]! <= BEGINNING_BYTES_MAX;

/** A capture that begins in the middle of a slow request shows one header after another, and no request line. */
const isEndlessHeader = (table: Connections, at: number, p: Segment): boolean =>
  table.words[at + E.state] === STATE.midstream &&
  waitOf(table.words, at) === WAIT.none &&
  table.words[at + E.answerBytes] === 0 &&
  table.turn.idleSeconds >= SILENCE_MIN_S &&
  p.speech === SPEECH.other &&
  (p.webMarks & PACKET_MARK.parts) !== 0;

/** nginx rejects a form before it is complete, but still waits for the rest. Legitimate clients stop or send a new request. */
const goesOnRefused = (table: Connections, at: number, p: Segment): boolean =>
  waitOf(table.words, at) === WAIT.refused &&
  isWordAfterPause(table, p) &&
  p.speech !== SPEECH.webRequest;

/** Times are whole seconds. */
const AT_ONCE_S = 1;

/** The sizes of a record that holds only the acknowledgement of HTTP/2's settings (RFC 9113, 6.5.3), as in `CANCEL_BYTES`. */
const SETTLED_BYTES: ReadonlySet<number> = new Set([31, 38]);

/** The mark in `E.http2`. It lies above any number of turns, which other services keep in the same word. */
const HTTP2 = 2 ** 29;

/** Each side of HTTP/2 acknowledges the other's settings at once, and at least one of them usually does so in a record of its own. */
const showsHttp2 = ({ words, turn }: Connections, at: number, p: Segment): boolean =>
  SETTLED_BYTES.has(p.payloadBytes) &&
  p.speech === SPEECH.secret &&
  turn.idleSeconds <= AT_ONCE_S &&
  TLS_WEB_PORTS.has(turn.fromInitiator ? p.destinationPort : p.sourcePort) &&
  (!turn.fromInitiator || words[at + E.answered]! > 0);

/** Another mark in `E.http2`: the TLS server had the last word before a pause, with a response or only with its session tickets. */
const REPLIED = HTTP2 + 1;

/** The server has sent more than session tickets, so it has responded to a whole request. */
const RESPONDED = HTTP2 + 2;
/** Like REPLIED, but nothing shows that the server's last word was only session tickets or the end of its handshake. */
const UNCLEAR = HTTP2 + 3;
/** The client has sent its keys. The size of the server's next segment is added to this mark. */
const KEYED = HTTP2 + 4;
/** This bit is added too, once a second ticket or the ChangeCipherSpec of TLS 1.2 shows that the segment was no response. */
const TICKETED = 0x1000;
const CIPHER_CHANGE_BYTES = 6;
/** Tickets are shorter. Certificates, which come late if the hello is retried, are longer. */
const REPLY_BYTES_MAX = 1_200;

/** The session tickets of a connection have one size. So if two segments after the client's keys differ, one is a response. */
const heedReplies = ({ words, turn }: Connections, at: number, p: Segment): void => {
  const mark = words[at + E.http2]!;
  if (turn.fromInitiator) {
    const isKeys =
      mark < HTTP2 && words[at + E.answered]! > 0 && words[at + E.speech] === SPEECH.secret;
    if (!isKeys || !TLS_WEB_PORTS.has(p.destinationPort)) return;
    words[at + E.http2] = KEYED;
    // The connection's age counts from here, or the tickets after a slow handshake would pass for a late response.
    words[at + E.firstSecond] = p.second;
  } else if (mark >= KEYED && p.speech === SPEECH.secret) {
    if (words[at + E.speech] !== SPEECH.secret) return;
    const sized = KEYED + p.payloadBytes;
    if (p.payloadBytes > REPLY_BYTES_MAX) {
      if (mark >= KEYED + TICKETED) words[at + E.http2] = RESPONDED;
    } else if (mark === KEYED) words[at + E.http2] = sized;
    else if ((mark & ~TICKETED) === sized || p.payloadBytes === CIPHER_CHANGE_BYTES) {
      words[at + E.http2] = mark | TICKETED;
    } else if (p.payloadBytes > WORD_BYTES_MAX) {
      // The end of a TLS 1.2 handshake and the settings of HTTP/2 are shorter than a response.
      words[at + E.http2] = RESPONDED;
    }
  }
};

/** Whether the TLS server has responded to a request, which it never does for a client that withholds the end of its headers. */
export const hasResponded = ({ words }: Connections, at: number): boolean =>
  words[at + E.http2] === RESPONDED;

/** Whether the TLS server has sent something after the client's keys, if only session tickets. */
const mayHaveResponded = ({ words }: Connections, at: number): boolean =>
  words[at + E.speech] === SPEECH.secret &&
  words[at + E.http2]! >= HTTP2 &&
  words[at + E.http2] !== KEYED;

/** Node sends both tickets in one segment of over 500 bytes. The response that opens a WebSocket is usually shorter. */
const TICKETS_BYTES_MIN = 400;

/** Whether the TLS server's last word can be a response. Some servers send no tickets, or send them in the same segment. */
export const isReplyUnclear = ({ words }: Connections, at: number): boolean => {
  const mark = words[at + E.http2]!;
  if (words[at + E.speech] !== SPEECH.secret) return false;
  if (mark === UNCLEAR) return true;
  const bytes = words[at + E.answered]!;
  if (bytes >= TICKETS_BYTES_MIN && bytes <= REPLY_BYTES_MAX) return false;
  return mark >= KEYED && mark < KEYED + TICKETED && bytes > WORD_BYTES_MAX;
};

const followsReply = (table: Connections, at: number, p: Segment): boolean =>
  isWordAfterPause(table, p) &&
  !hasResponded(table, at) &&
  table.words[at + E.answered]! > 0 &&
  table.words[at + E.speech] === SPEECH.secret &&
  TLS_WEB_PORTS.has(p.destinationPort);

/** Whether the connection may be a WebSocket over TLS, because its server may have accepted the request. */
export const mayBeUpgraded = ({ words }: Connections, at: number): boolean =>
  words[at + E.http2] === REPLIED || words[at + E.http2] === UNCLEAR;

/** What a web server sends before the client's keys is its handshake, however late it comes. */
const isLateResponse = ({ words }: Connections, at: number, p: Segment): boolean =>
  p.speech === SPEECH.secret &&
  p.second - words[at + E.firstSecond]! >= SILENCE_MIN_S &&
  (words[at + E.http2]! >= HTTP2 || !TLS_WEB_PORTS.has(p.sourcePort));

/** Updates the wait state for payload that does not begin a stall. The rest of an error page changes nothing. */
const heedWords = (table: Connections, at: number, p: Segment): void => {
  const { words, turn } = table;
  const wait = waitOf(words, at);
  if (wait === WAIT.stalled || wait === WAIT.served || wait === WAIT.full) return;
  heedReplies(table, at, p);
  if (wait !== WAIT.suspected && showsHttp2(table, at, p)) words[at + E.http2] = HTTP2;
  if (wait === WAIT.suspected) {
    turn.resumed =
      !turn.fromInitiator && turn.idleSeconds <= AT_ONCE_S && p.speech !== SPEECH.webError;
    setWait(words, at, turn.resumed ? WAIT.none : WAIT.stalled);
  } else if (turn.fromInitiator) {
    if (turn.idleSeconds >= SILENCE_MIN_S && isReplyUnclear(table, at))
      words[at + E.http2] = UNCLEAR;
    else if (!turn.isHttp2 && followsReply(table, at, p)) words[at + E.http2] = REPLIED;
    if (wait === WAIT.added && !isCancel(p)) return;
    setWait(words, at, isDrip(table, at, p) ? WAIT.added : WAIT.none);
  } else if (p.speech === SPEECH.webError) setWait(words, at, WAIT.refused);
  else if (isLateResponse(table, at, p)) setWait(words, at, WAIT.served);
};

/** Whether an unanswered request continues after a pause. Metric and log collectors never answer, so they are left out. */
const isEndless = ({ words, turn }: Connections, at: number, p: Segment): boolean =>
  p.payloadBytes > 0 &&
  turn.idleSeconds >= SILENCE_MIN_S &&
  words[at + E.bytes]! > 0 &&
  words[at + E.bytes]! <= BEGINNING_BYTES_MAX &&
  words[at + E.answerBytes] === 0 &&
  (words[at + E.speech] !== SPEECH.other || WEB_PORTS.has(p.destinationPort));

/** No operating system has a receive buffer this small by default. */
const TINY_BYTES_MAX = 32_768;
/** Twice the usual receive buffer, and the time within which a client that reads at all receives more than that. */
const USUAL_BYTES_MAX = 262_144;
const UNREAD_MIN_S = 6;

/** Whether the client's window is zero because it does not read, rather than because it plays a video at its own pace. */
const readsNothing = ({ words }: Connections, at: number, p: Segment): boolean => {
  const bytes = words[at + E.answerBytes]!;
  if (p.windowBytes !== 0 || bytes === 0 || bytes > USUAL_BYTES_MAX) return false;
  return bytes <= TINY_BYTES_MAX || p.second - words[at + E.firstSecond]! >= UNREAD_MIN_S;
};

/** Whether segment `p` is the first with which the client stalls its server in this conversation. */
const isStalling = (table: Connections, at: number, p: Segment): boolean => {
  const wait = waitOf(table.words, at);
  // New payload after a FIN shows that the FIN was feigned.
  if (wait === WAIT.parted) return p.payloadBytes > 0;
  if ((wait === WAIT.added && isDrip(table, at, p)) || isEndlessHeader(table, at, p)) return true;
  if (wait === WAIT.stalled || wait === WAIT.suspected || wait === WAIT.full) return false;
  const state = table.words[at + E.state];
  // If the server's packets are not captured, the client's acknowledgements show whether there was a response.
  if (state === STATE.unheard && table.words[at + E.speech] === SPEECH.webRequest)
    return isEndless(table, at, p);
  if (state !== STATE.complete) return false;
  return isEndless(table, at, p) || goesOnRefused(table, at, p) || readsNothing(table, at, p);
};

/** The client reopens a zero window. Unless it does so at once, it is reading slowly. */
const heedWindow = ({ words, turn }: Connections, at: number): void => {
  turn.resumed = turn.idleSeconds <= AT_ONCE_S && words[at + E.answerBytes]! > TINY_BYTES_MAX;
  setWait(words, at, turn.resumed ? WAIT.none : WAIT.stalled);
};

/** Whether the suspected stall may be the alerts with which a TLS client gives up on a server that has never responded. */
const isParting = ({ words }: Connections, at: number): boolean =>
  waitOf(words, at) === WAIT.suspected &&
  words[at + E.state] === STATE.complete &&
  words[at + E.speech] === SPEECH.secret &&
  words[at + E.answerBytes] === 0;

/** A FIN in the same second as the alerts takes the stall back, because a slow attack has to keep its connection open. */
const heedParting = ({ words, turn }: Connections, at: number, p: Segment): void => {
  if (turn.idleSeconds > 0 || p.payloadBytes > WORD_BYTES_MAX) setWait(words, at, WAIT.stalled);
  else if ((p.tcpFlags & TCP_FLAG.fin) !== 0) {
    turn.resumed = turn.gaveUp = true;
    setWait(words, at, WAIT.parted);
  }
};

/** Whether a TLS server sends a keep-alive after what can be a response. It then holds the connection open of its own accord. */
const isKeptOpen = (table: Connections, at: number, p: Segment): boolean => {
  if (table.turn.fromInitiator || !isKeepAlive(table, at, p)) return false;
  const wait = waitOf(table.words, at);
  if (wait !== WAIT.none && wait !== WAIT.added) return false;
  return hasResponded(table, at) || isReplyUnclear(table, at);
};

/** Follows a segment from either side, before its payload is counted. */
export const heedWait = (table: Connections, at: number, p: Segment): void => {
  const { fromInitiator } = table.turn;
  table.turn.isHttp2 = table.words[at + E.http2] === HTTP2;
  if (fromInitiator && p.payloadBytes > 0 && isRetransmission(table, at, p)) return;
  if (fromInitiator && p.windowBytes > 0 && waitOf(table.words, at) === WAIT.full) {
    heedWindow(table, at);
  } else if (fromInitiator && isParting(table, at)) {
    heedParting(table, at, p);
  } else if (fromInitiator && isStalling(table, at, p)) {
    table.turn.stalled = true;
    setWait(table.words, at, p.payloadBytes > 0 ? WAIT.suspected : WAIT.full);
  } else if (p.payloadBytes > 0) heedWords(table, at, p);
  else if (isKeptOpen(table, at, p)) setWait(table.words, at, WAIT.served);
};
