/** Updates a known TCP conversation with its next segment. */
import { PACKET_MARK, SPEECH, TCP_FLAG } from '#proto/flow-batch.ts';
import { CLIENT_PORT_FROM } from '#proto/ip.ts';
import { NON_WEB_PORTS } from '#proto/service-ports.ts';
import { type Connections, E, HALF_BITS, LOW_HALF, STATE } from './conversation.ts';
import { forgetIgnored, hasRequest, holdRequest, isHeld, releaseRequest } from './fast-open.ts';
import { heedCredentials, heedVerdict } from './login-turns.ts';
import { heedRdpTurn } from './rdp-logins.ts';
import type { Segment } from './segment.ts';
import { heedAnswer, heedGap } from './ssh-logins.ts';
import { heedAcknowledgement, heedWait, isAckedEarly, isOldPayload } from './stalls.ts';
import { heedProtocol } from './transcript.ts';
import { CONTROL_BYTES_MAX } from './turn.ts';
import { heedUpgrade, isUpgrading } from './web-sockets.ts';

const { syn, ack, rst, fin } = TCP_FLAG;

/** Conversations that were followed from their beginning, by one side at least. */
const ENDS: ReadonlySet<number> = new Set([STATE.complete, STATE.unheard, STATE.unasked]);

/** Between two segments of a stream, the acknowledgement number moves by less than a window. */
const WINDOW_BYTES_MAX = 2 ** 24;

const isNear = (a: number, b: number): boolean => {
  const ahead = (a - b) >>> 0;
  return ahead < WINDOW_BYTES_MAX || 2 ** 32 - ahead < WINDOW_BYTES_MAX;
};

const onReset = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  const state = table.words[at + E.state];
  const isSilent = table.words[at + E.bytes]! === 0;
  if (state === STATE.closed || state === STATE.refused || state === STATE.reset) return;
  turn.isHeardBack = state === (turn.fromInitiator ? STATE.unasked : STATE.unheard);
  if (turn.fromInitiator) {
    if (state === STATE.left) turn.abandoned = -1;
    // A reset before the end of the handshake proves nothing, because the real owner of a spoofed address sends one too.
    turn.probed = state === STATE.complete && isSilent;
    turn.withdrawn = state === STATE.answered && isSilent;
    turn.closed = state === STATE.complete;
  } else {
    turn.disengaged = turn.isHeardBack && table.words[at + E.answerBytes] === 0;
    turn.refused = state === STATE.begun || (state === STATE.lone && isSilent);
    turn.closed = state === STATE.complete;
    if (state === STATE.complete) {
      table.words[at + E.state] = STATE.reset;
      table.words[at + E.expected] = p.second;
      return;
    }
  }
  table.words[at + E.state] =
    state === STATE.begun || state === STATE.lone ? STATE.refused : STATE.closed;
};

const UNHEEDED_AFTER_S = 3;
const UNHEEDED_IDLE_MAX_S = 1;

/**
 * Whether the initiator keeps sending for seconds, although the responder has never sent payload and has either stopped acknowledging
 * or reset the connection. A real stack waits for acknowledgements and backs off.
 */
const isUnheeded = (table: Connections, at: number, p: Segment): boolean => {
  const { turn, words } = table;
  const state = words[at + E.state];
  if (state !== STATE.complete && state !== STATE.reset) return false;
  if (!turn.fromInitiator) {
    words[at + E.expected] = p.second;
    return false;
  }
  return (
    p.payloadBytes > 0 &&
    words[at + E.answerBytes] === 0 &&
    turn.idleSeconds <= UNHEEDED_IDLE_MAX_S &&
    p.second - words[at + E.expected]! >= UNHEEDED_AFTER_S
  );
};

/**
 * Handles the second segment of a conversation without a handshake. If it matches the first or comes from the other side, both are
 * from the middle of a stream, and the lower port is taken as the service's.
 */
const onLone = (
  table: Connections,
  at: number,
  p: Segment,
  source: number,
  destination: number,
): void => {
  const { turn } = table;
  const before = table.words[at + E.expected]!;
  const moves = p.payloadBytes > 0 || p.acknowledgement !== before;
  const fits = (p.tcpFlags & ack) !== 0 && moves && isNear(p.acknowledgement, before);
  if (turn.fromInitiator && !fits) {
    turn.stray = true;
    return;
  }
  turn.settled = true;
  turn.again = turn.fromInitiator;
  table.words[at + E.state] = STATE.midstream;
  table.words[at + E.initiator] = p.sourcePort < p.destinationPort ? destination : source;
};

/** Handles a segment after an unsolicited SYN-ACK. It is either another stray, or shows a partly captured conversation. */
const onUnaskedAnswer = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  if (!turn.fromInitiator && (p.tcpFlags & syn) !== 0) {
    turn.stray = true;
    return;
  }
  turn.settled = true;
  turn.again = !turn.fromInitiator;
  // A SYN-ACK proves nothing, because a client can announce its SYN with a false SYN-ACK, which its server then seems to acknowledge.
  const isPlain = turn.fromInitiator && (p.tcpFlags & syn) === 0;
  turn.isHandshakeMissed = isPlain && p.acknowledgement === table.words[at + E.expected];
  // A server also acknowledges a false SYN-ACK in a connection that the sensor has forgotten. Only its port tells it from a client.
  const isProof = turn.isHandshakeMissed && p.sourcePort >= CLIENT_PORT_FROM;
  table.words[at + E.state] = isProof ? STATE.complete : STATE.midstream;
  if (!turn.fromInitiator) {
    table.words[at + E.state] = STATE.unasked;
    table.words[at + E.expected] = p.acknowledgement;
  }
  turn.completed = isProof;
  if (isProof) table.words[at + E.expected] = p.second;
};

/**
 * Where the two directions take different ways to the sensor, a whole short connection can overtake its SYN-ACK. The acknowledgement
 * that the initiator has sent then shows that its attempt did not fail.
 */
const onSynAck = (table: Connections, at: number, p: Segment): void => {
  const { turn, words } = table;
  const state = words[at + E.state];
  if (state === STATE.begun) forgetIgnored(table, at, p.acknowledgement);
  turn.disengaged =
    (state === STATE.unheard || state === STATE.closed) && words[at + E.answerNext] === 0;
  turn.isOvertaken = turn.disengaged && words[at + E.expected] === p.sequence + 1;
  turn.isHeardBack = state === STATE.unheard && !turn.isOvertaken;
  if (state !== STATE.begun && !turn.isOvertaken) return;
  words[at + E.expected] = words[at + E.answerNext] = p.sequence + 1;
  if (state === STATE.begun) words[at + E.state] = STATE.answered;
  turn.answered = true;
  if (state !== STATE.unheard) return;
  words[at + E.state] = STATE.overtaken;
  // The responses that were inferred from acknowledgements are still to come, and would count twice.
  words[at + E.answerBytes] = words[at + E.answered] = 0;
};

/** The reset of a half-open check can overtake its SYN-ACK too, which then counts for both. */
const onRefused = ({ turn, words }: Connections, at: number, p: Segment): void => {
  turn.stray = turn.fromInitiator;
  const isSynAck = (p.tcpFlags & (syn | ack)) === (syn | ack);
  if (turn.fromInitiator || !isSynAck || words[at + E.answerNext] !== 0) return;
  words[at + E.answerNext] = p.sequence + 1;
  turn.answered = turn.withdrawn = true;
};

/** With Fast Open the response may precede the end of the handshake, and the client acknowledges the SYN-ACK first, or both at once. */
const isProving = (table: Connections, at: number, { acknowledgement }: Segment): boolean =>
  acknowledgement === table.words[at + E.expected] ||
  (isHeld(table, at) && acknowledgement === table.words[at + E.answerNext]);

const onInitiator = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  const state = table.words[at + E.state];
  if (state === STATE.begun) forgetIgnored(table, at, p.sequence);
  const isFirst = table.words[at + E.bytes]! === 0;
  turn.isOvertaken = state === STATE.overtaken;
  const isProof = state === STATE.answered && isProving(table, at, p);
  if (isProof || turn.isOvertaken) {
    table.words[at + E.state] = STATE.complete;
    table.words[at + E.expected] = p.second;
    turn.completed = true;
  } else if (state === STATE.begun) {
    table.words[at + E.state] = STATE.unheard;
    table.words[at + E.expected] = p.acknowledgement;
    turn.engaged = true;
  }
  // The responses take another route. The address is not proven, but the attempt has not failed either.
  if (table.words[at + E.state] === STATE.unheard && p.payloadBytes > 0 && isFirst)
    turn.answered = true;
};

/**
 * If the responder continues, the sensor has missed part of the handshake. This segment can prove the initiator's address instead,
 * because only its receiver can acknowledge it exactly.
 */
const onResponder = (table: Connections, at: number, p: Segment): void => {
  const state = table.words[at + E.state]!;
  if (state !== STATE.begun && state !== STATE.answered && state !== STATE.unheard) return;
  if (state === STATE.answered && isHeld(table, at)) return;
  table.turn.answered = state === STATE.begun;
  table.turn.isHandshakeMissed = state === STATE.unheard;
  table.words[at + E.state] = STATE.answered;
  table.words[at + E.expected] = p.sequence + p.payloadBytes + (p.tcpFlags & fin);
};

/** If only one side is captured, its acknowledgements show how many bytes the other side has sent. */
const overhear = (table: Connections, at: number, p: Segment): void => {
  const state = table.words[at + E.state];
  const isOfInitiator = table.turn.fromInitiator;
  if (state === STATE.unasked && isOfInitiator) table.words[at + E.state] = STATE.midstream;
  if (state !== (isOfInitiator ? STATE.unheard : STATE.unasked)) return;
  const said = (p.acknowledgement - table.words[at + E.expected]!) >>> 0;
  const of = at + (isOfInitiator ? E.answerBytes : E.bytes);
  if (said <= table.words[of]! || said > WINDOW_BYTES_MAX) return;
  table.words[at + E.answered] = isOfInitiator
    ? table.words[at + E.answered]! + said - table.words[of]!
    : 0;
  table.words[of] = said;
};

/**
 * The first segment of a large request is full, whatever follows it. The rest is known when the next request begins. It is measured by
 * sequence numbers, because a flood causes retransmissions and makes the sensor miss segments.
 */
const measureRequest = ({ turn, words }: Connections, at: number, p: Segment): void => {
  const word = words[at + E.firstEnd]!;
  const end = p.sequence + p.payloadBytes;
  turn.askedBytes = words[at + E.bytes] === 0 ? 0 : (end - (word >>> HALF_BITS)) & LOW_HALF;
  words[at + E.firstEnd] = (end << HALF_BITS) | (word & LOW_HALF);
};

/**
 * Enough for a TLS handshake and the start of a login. These turns count on every port, because a flood of them costs any server
 * dearly. The further turns of a long login would make a flood of a pool that fills.
 */
const OPENING_TURNS = 4;

/** TLS hides the protocol, so only the port tells the queries to a database from web requests. */
const countServiceTurn = ({ turn, words }: Connections, at: number, p: Segment): void => {
  if (words[at + E.speech] !== SPEECH.secret || !NON_WEB_PORTS.has(p.destinationPort)) return;
  words[at + E.turns] = words[at + E.turns]! + 1;
  turn.isServiceCall = words[at + E.turns]! > OPENING_TURNS;
};

const SSH = 22;

/** The protocol of a conversation after segment `p`. SSH logins are judged by sizes, so without payload their port is enough. */
const speechAfter = (known: number, p: Segment): number => {
  if (p.speech === SPEECH.cut) {
    if (known !== SPEECH.unseen) return known;
    return p.sourcePort === SSH || p.destinationPort === SSH ? SPEECH.ssh : SPEECH.cut;
  }
  const isTelling = p.speech > SPEECH.unseen && p.speech !== SPEECH.error;
  return isTelling && (known <= SPEECH.refusal || known === SPEECH.cut) ? p.speech : known;
};

/** Headers and TLS session tickets fit into this. A server may send them at once, however long the content takes. */
const PREAMBLE_BYTES_MAX = 4_096;

/** Measures how long the client has waited for the responder's payload `p`, which is not counted yet. */
const measureWait = (table: Connections, at: number, p: Segment): void => {
  const { turn, words } = table;
  const before = words[at + E.answered]!;
  const isContent = before <= PREAMBLE_BYTES_MAX && p.payloadBytes > CONTROL_BYTES_MAX;
  if ((before === 0 || isContent) && !isAckedEarly(table, at))
    turn.waitedSeconds = turn.idleSeconds;
};

/** A 404 takes the application's work too. A 401 or 429 is neither a success nor a failure, because a proxy sends those while its backend is down. */
const readStatus = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  if (p.speech !== SPEECH.webAnswer && p.speech !== SPEECH.webError) return;
  if ((p.webMarks & PACKET_MARK.throttled) !== 0) return;
  turn.succeeded = (p.webMarks & PACKET_MARK.failure) === 0;
  turn.failed = !turn.succeeded && !isUpgrading(table, at);
};

/** Follows the payload of both sides, to find requests and refused logins. */
const listen = (table: Connections, at: number, p: Segment): void => {
  if (p.payloadBytes === 0) return;
  const { turn } = table;
  const known = table.words[at + E.speech]!;
  table.words[at + E.speech] = speechAfter(known, p);
  heedProtocol(table, at, known);
  if (turn.fromInitiator) {
    turn.readBytes = table.words[at + E.answered]!;
    turn.asked = turn.readBytes > 0 || table.words[at + E.bytes]! === 0;
    table.words[at + E.answered] = 0;
    if (p.speech === SPEECH.secret && table.words[at + E.bytes]! === 0) {
      table.words[at + E.hello] = Math.min(LOW_HALF, p.payloadBytes);
    }
    if (turn.asked) {
      measureRequest(table, at, p);
      countServiceTurn(table, at, p);
    }
    if (p.speech === SPEECH.webRequest) {
      if ((p.webMarks & PACKET_MARK.parts) !== 0) turn.stalled = true;
      if ((p.webMarks & PACKET_MARK.passedOn) !== 0) turn.pages = -1;
      heedUpgrade(table, at, p);
    }
    heedCredentials(table, at, p);
    heedRdpTurn(table, at, p, known);
    table.words[at + E.bytes] = table.words[at + E.bytes]! + p.payloadBytes;
    return;
  }
  measureWait(table, at, p);
  readStatus(table, at, p);
  if ((p.webMarks & PACKET_MARK.page) !== 0 && !isUpgrading(table, at)) turn.pages = 1;
  if (table.words[at + E.speech] === SPEECH.ssh) heedAnswer(table, at, p.payloadBytes);
  heedVerdict(table, at, p, known);
  table.words[at + E.answered] = table.words[at + E.answered]! + p.payloadBytes;
  table.words[at + E.answerBytes] = table.words[at + E.answerBytes]! + p.payloadBytes;
};

/** Follows the payload of the SYN `p`, which has begun a conversation. */
export const heedFastOpen = (table: Connections, at: number, p: Segment): void => {
  if (!hasRequest(p)) return;
  table.words[at + E.bytes] = 0;
  listen(table, at, p);
  holdRequest(table, at, p);
};

/** `table.turn.fromInitiator` is set; `source` and `destination` are the hashes of both ends. */
export const followTcp = (
  table: Connections,
  at: number,
  p: Segment,
  source: number,
  destination: number,
): void => {
  const { turn } = table;
  const flags = p.tcpFlags;
  const state = table.words[at + E.state];
  turn.isProven = state === STATE.complete;
  if ((flags & rst) !== 0) return onReset(table, at, p);
  if (state === STATE.refused) return onRefused(table, at, p);
  if (state === STATE.lone) onLone(table, at, p, source, destination);
  else if (state === STATE.unaskedAnswer) onUnaskedAnswer(table, at, p);
  else if ((flags & (syn | ack)) === (syn | ack)) {
    if (!turn.fromInitiator) onSynAck(table, at, p);
    return;
  } else if ((flags & syn) !== 0) return;
  else if (turn.fromInitiator) onInitiator(table, at, p);
  else onResponder(table, at, p);
  if (table.words[at + E.state] === STATE.left && turn.fromInitiator) {
    turn.abandoned = -1;
    table.words[at + E.state] = STATE.closed;
  }
  turn.stray ||= isUnheeded(table, at, p);
  // The packet's volume has been counted, and it is no further request or response.
  if (p.payloadBytes > 0 && isOldPayload(table, at, p)) p.payloadBytes = 0;
  heedWait(table, at, p);
  overhear(table, at, p);
  if (turn.fromInitiator) heedAcknowledgement(table, at, p);
  else heedGap(table, at, p);
  listen(table, at, p);
  if (turn.completed || turn.engaged) releaseRequest(table, at, p);
  if ((flags & fin) !== 0 && ENDS.has(table.words[at + E.state]!)) {
    const isLeft = !turn.fromInitiator && table.words[at + E.state] === STATE.complete;
    turn.closed = true;
    turn.abandoned = isLeft ? 1 : 0;
    table.words[at + E.state] = isLeft ? STATE.left : STATE.closed;
  }
};
