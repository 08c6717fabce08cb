/** Updates a known TCP conversation with its next segment. */
import { PACKET_MARK, SPEECH, TCP_FLAG } from '#proto/flow-batch.ts';
import { LOGIN_IN_HEADER, SENT_TO_LOGIN, UNKNOWN_LOGIN } from '#proto/web-logins.ts';
import { type Connections, E, REFUSALS_MAX, STATE } from './conversation.ts';
import type { Segment } from './segment.ts';
import { heedAnswer, heedGap } from './ssh-logins.ts';
import { heedWait } from './stalls.ts';

const { syn, ack, rst, fin } = TCP_FLAG;

/** Conversations that were followed from their beginning, by one side at least. */
const ENDS: ReadonlySet<number> = new Set([STATE.complete, STATE.unheard, STATE.unasked]);

/** Between two segments of a stream, what is acknowledged moves by less than a window. */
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
  if (turn.fromInitiator) {
    if (state === STATE.left) turn.abandoned = -1;
    // Before its handshake is complete, a reset proves nothing: whoever owns a forged address sends it, too.
    turn.probed = state === STATE.complete && isSilent;
    turn.withdrawn = state === STATE.answered && isSilent;
    turn.closed = state === STATE.complete;
  } else {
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
 * The initiator pushes on for seconds, although the responder has never said a word, and does not even acknowledge anything, or has
 * reset the connection. No stack does that: it waits for acknowledgements, and longer each time.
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
 * The second segment of what began out of nowhere: where it fits the first, or the other side goes along, both are the
 * middle of a stream. There the service has the lower port.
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

/** After an answer that nobody was seen to ask for: more of the same, or a conversation seen from one side. */
const onUnaskedAnswer = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  if (!turn.fromInitiator && (p.tcpFlags & syn) !== 0) {
    turn.stray = true;
    return;
  }
  turn.settled = true;
  turn.again = !turn.fromInitiator;
  const isProof = turn.fromInitiator && p.acknowledgement === table.words[at + E.expected];
  table.words[at + E.state] = isProof ? STATE.complete : STATE.midstream;
  if (!turn.fromInitiator) {
    table.words[at + E.state] = STATE.unasked;
    table.words[at + E.expected] = p.acknowledgement;
  }
  turn.completed = isProof;
  if (isProof) table.words[at + E.expected] = p.second;
};

const onInitiator = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  const state = table.words[at + E.state];
  const isFirst = table.words[at + E.bytes]! === 0;
  if (state === STATE.answered && p.acknowledgement === table.words[at + E.expected]) {
    table.words[at + E.state] = STATE.complete;
    table.words[at + E.expected] = p.second;
    turn.completed = true;
  } else if (state === STATE.begun) {
    table.words[at + E.state] = STATE.unheard;
    table.words[at + E.expected] = p.acknowledgement;
    turn.engaged = true;
  }
  // The answers take another way: no proof of the address, but no failed attempt either.
  if (table.words[at + E.state] === STATE.unheard && p.payloadBytes > 0 && isFirst)
    turn.answered = true;
};

/**
 * The responder goes on, so the sensor has lost a part of the handshake. What the responder says now serves as well: only who reads
 * it can acknowledge exactly that.
 */
const onResponder = (table: Connections, at: number, p: Segment): void => {
  const state = table.words[at + E.state]!;
  if (state !== STATE.begun && state !== STATE.answered && state !== STATE.unheard) return;
  table.turn.answered = state === STATE.begun;
  table.words[at + E.state] = STATE.answered;
  table.words[at + E.expected] = p.sequence + p.payloadBytes + (p.tcpFlags & fin);
};

/** Where one side alone was captured, it acknowledges what the other one has said. */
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

const LETS_IN: ReadonlySet<number> = new Set([SPEECH.webAnswer, SPEECH.webError, SPEECH.welcome]);

/** A proxy (SOCKS) chooses how to log in by two bytes, and refuses by two more (RFC 1928, 3): elsewhere so few mean nothing. */
const PROXY_BYTES = 2;

/** Who has been told more than this reads, and what he reads may tell of logins; a refusal is all that the answer says. */
const DENIED_BYTES_MAX = 8_192;

const isRefusal = (
  p: Segment,
  answerBytes: number,
  isTurn: boolean,
  isOfProxy: boolean,
): boolean =>
  p.speech === SPEECH.denial
    ? isTurn && answerBytes <= DENIED_BYTES_MAX
    : p.speech === SPEECH.refusal && (p.payloadBytes > PROXY_BYTES || isOfProxy);

/** Who says what: requests, and logins that are refused. */
const listen = (table: Connections, at: number, p: Segment): void => {
  if (p.payloadBytes === 0) return;
  const { turn } = table;
  const known = table.words[at + E.speech]!;
  const isTelling = p.speech > SPEECH.unseen && p.speech !== SPEECH.error;
  if (known <= SPEECH.refusal && isTelling) table.words[at + E.speech] = p.speech;
  if (turn.fromInitiator) {
    turn.readBytes = table.words[at + E.answered]!;
    turn.asked = turn.readBytes > 0 || table.words[at + E.bytes]! === 0;
    table.words[at + E.answered] = 0;
    if (p.speech === SPEECH.secret && table.words[at + E.bytes]! === 0) {
      table.words[at + E.hello] = p.payloadBytes;
    }
    if (p.speech === SPEECH.webRequest) {
      if ((p.webMarks & PACKET_MARK.parts) !== 0) turn.stalled = true;
      if ((p.webMarks & PACKET_MARK.passedOn) !== 0) turn.pages = -1;
      table.words[at + E.request] = p.nameHash;
      table.words[at + E.login] = 0;
    }
    // Some programs send the form behind the headers.
    if (p.clientHash !== 0) table.words[at + E.login] = p.clientHash;
    // Where nobody hears the server, what shows a guess is that the next one follows.
    if (table.words[at + E.state] === STATE.unheard && p.clientHash !== UNKNOWN_LOGIN)
      turn.refusedForm = p.clientHash;
    table.words[at + E.bytes] = table.words[at + E.bytes]! + p.payloadBytes;
    return;
  }
  const isTurn = table.words[at + E.answered] === 0;
  const isOfProxy = table.words[at + E.answerBytes] === PROXY_BYTES;
  if ((p.webMarks & PACKET_MARK.page) !== 0) turn.pages = 1;
  if (table.words[at + E.speech] === SPEECH.ssh) heedAnswer(table, at, p.payloadBytes);
  table.words[at + E.answered] = table.words[at + E.answered]! + p.payloadBytes;
  table.words[at + E.answerBytes] = table.words[at + E.answerBytes]! + p.payloadBytes;
  turn.isSentToLogin = p.nameHash === SENT_TO_LOGIN && table.words[at + E.login]! <= UNKNOWN_LOGIN;
  if (p.speech === SPEECH.webError || turn.isSentToLogin)
    turn.refusedRequest = table.words[at + E.request]!;
  // ... or the browser is sent back to where its form was.
  const isBack = p.nameHash !== 0 && p.nameHash === table.words[at + E.request];
  const login = table.words[at + E.login]!;
  // Whoever has the right password in a header gets a page for it.
  if ((p.clientHash !== 0 || isBack) && (login & LOGIN_IN_HEADER) === 0) turn.refusedForm = login;
  table.words[at + E.login] = 0;
  const refusals = table.words[at + E.refusals]!;
  const isTurnedDown = p.speech === SPEECH.error && login !== 0;
  if (isTurnedDown || isRefusal(p, table.words[at + E.answerBytes]!, isTurn, isOfProxy)) {
    // Whoever brings no password to a web server is only told that he needs one, or a new ticket.
    if (login === 0 && known === SPEECH.webRequest) return;
    turn.refusedLogins = 1;
    turn.guess = login === UNKNOWN_LOGIN ? 0 : login;
    table.words[at + E.refusals] = Math.min(REFUSALS_MAX, refusals + 1);
  } else if (refusals > 0 && LETS_IN.has(p.speech)) {
    // A browser asks without a password first, and again with one; and whoever gets in has mistyped it.
    turn.refusedLogins = -refusals;
    table.words[at + E.refusals] = 0;
  }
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
  if (state === STATE.refused) {
    turn.stray = turn.fromInitiator;
    return;
  }
  if (state === STATE.lone) onLone(table, at, p, source, destination);
  else if (state === STATE.unaskedAnswer) onUnaskedAnswer(table, at, p);
  else if ((flags & (syn | ack)) === (syn | ack)) {
    if (turn.fromInitiator || state !== STATE.begun) return;
    table.words[at + E.expected] = table.words[at + E.answerNext] = p.sequence + 1;
    table.words[at + E.state] = STATE.answered;
    turn.answered = true;
    return;
  } else if ((flags & syn) !== 0) return;
  else if (turn.fromInitiator) onInitiator(table, at, p);
  else onResponder(table, at, p);
  if (table.words[at + E.state] === STATE.left && turn.fromInitiator) {
    turn.abandoned = -1;
    table.words[at + E.state] = STATE.closed;
  }
  turn.stray ||= isUnheeded(table, at, p);
  heedWait(table, at, p);
  overhear(table, at, p);
  if (!turn.fromInitiator) heedGap(table, at, p);
  listen(table, at, p);
  if ((flags & fin) !== 0 && ENDS.has(table.words[at + E.state]!)) {
    const isLeft = !turn.fromInitiator && table.words[at + E.state] === STATE.complete;
    turn.closed = true;
    turn.abandoned = isLeft ? 1 : 0;
    table.words[at + E.state] = isLeft ? STATE.left : STATE.closed;
  }
};
