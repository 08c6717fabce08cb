/** What one packet did to its conversation. One object, overwritten by every call. */
import { SPEECH } from '#proto/flow-batch.ts';

export type Turn = {
  /** The sender of this packet is the one who began. */
  fromInitiator: boolean;
  began: boolean;
  /** Something was asked that can fail: a TCP segment out of nowhere, a datagram or an echo request. */
  attempt: boolean;
  /** The first answer (SYN-ACK, datagram back, echo reply), or data on what was one-way. */
  answered: boolean;
  completed: boolean;
  /** Its handshake was completed before this packet: the initiator has not forged its address. */
  isProven: boolean;
  /** The responder refused by RST. */
  refused: boolean;
  /** A completed session was closed: with the payload of both and its length in seconds. */
  closed: boolean;
  /** The initiator completed the handshake, and reset without having sent payload. */
  probed: boolean;
  /** The initiator reset it instead of completing the handshake, as SYN scans and some health checks do. */
  withdrawn: boolean;
  /** It opens or fails an attempt that the initiator makes round after round (routines.ts). */
  isRoutine: boolean;
  /** Nobody has answered so far. */
  unanswered: boolean;
  /** A TCP segment that belongs to nothing that its receiver takes part in, as far as anybody saw. */
  stray: boolean;
  /** What looked like that is part of a conversation after all. */
  settled: boolean;
  /** Of what settled: its first segment came from the same side. */
  again: boolean;
  /** The initiator went on although no answer was seen. */
  engaged: boolean;
  /** The initiator spoke after it had been answered, or for the first time: one request. */
  asked: boolean;
  /** Of such a request: the size of the answer before it. */
  readBytes: number;
  /** The initiator makes the responder wait, for the first time in this conversation. */
  stalled: boolean;
  /** What looked like that has been answered at once: it was a ping, or the end of a request. */
  resumed: boolean;
  /** 1 where the responder hangs up, and -1 where the initiator has taken notice of it. */
  abandoned: number;
  /** Pages for people that it brings; -1 where the one to come is somebody else's. */
  pages: number;
  /** Since the packet before, s. */
  idleSeconds: number;
  /** Logins refused by this packet; negative where a refusal was part of a login that succeeded. */
  refusedLogins: number;
  /** Hash of a name and a password that a web page did not let in; 0 = none. */
  refusedForm: number;
  /** Hash of a name and a password that the responder has refused; 0 = none. */
  guess: number;
  /** The place of the conversation in the table. */
  at: number;
  /** What it adds to the datagrams without an answer; negative where they have one after all. */
  unheard: number;
  /** The answer to a ping is larger than the ping, though RFC 792 has it return what came. */
  isSwollen: boolean;
  /** Hash of a web request that the responder did not have an answer for; 0 = none. */
  refusedRequest: number;
  /** ... but sent its initiator to a login: everybody is, whose session has run out. */
  isSentToLogin: boolean;
  initiatorBytes: number;
  answerBytes: number;
  /** Of initiatorBytes, the first segment of a conversation over TLS. */
  helloBytes: number;
  /** Of SSH: its login succeeded. Of any: it may have, in words that the sensor has lost. */
  gotIn: boolean;
  /** The first of these for sure. */
  isLoginSeen: boolean;
  /** Of SSH that was closed: nobody can have tried a password, since it has ended while keys were exchanged. */
  isBeforeLogin: boolean;
  /** Logins that the conversation has had refused so far; of SSH, small answers under its keys. */
  refusals: number;
  /** What the conversation speaks, of SPEECH. */
  speech: number;
  seconds: number;
};

export const newTurn = (): Turn => ({
  fromInitiator: true,
  began: false,
  attempt: false,
  answered: false,
  completed: false,
  isProven: false,
  refused: false,
  closed: false,
  probed: false,
  withdrawn: false,
  isRoutine: false,
  unanswered: false,
  stray: false,
  settled: false,
  again: false,
  engaged: false,
  asked: false,
  readBytes: 0,
  stalled: false,
  resumed: false,
  abandoned: 0,
  pages: 0,
  idleSeconds: 0,
  refusedLogins: 0,
  refusedForm: 0,
  guess: 0,
  at: 0,
  unheard: 0,
  isSwollen: false,
  refusedRequest: 0,
  isSentToLogin: false,
  initiatorBytes: 0,
  answerBytes: 0,
  helloBytes: 0,
  gotIn: false,
  isLoginSeen: false,
  isBeforeLogin: false,
  refusals: 0,
  speech: 0,
  seconds: 0,
});

export const clearTurn = (turn: Turn): void => {
  turn.began = turn.attempt = turn.answered = turn.completed = turn.isProven = false;
  turn.refused = turn.closed = turn.probed = turn.unanswered = false;
  turn.stray = turn.settled = turn.again = turn.engaged = turn.asked = false;
  turn.stalled = turn.resumed = turn.isSwollen = turn.withdrawn = turn.isRoutine = false;
  turn.gotIn = turn.isLoginSeen = turn.isBeforeLogin = turn.isSentToLogin = false;
  turn.idleSeconds = turn.refusedRequest = turn.unheard = turn.readBytes = 0;
  turn.refusedLogins = turn.initiatorBytes = turn.answerBytes = turn.speech = turn.seconds = 0;
  turn.refusals = turn.refusedForm = turn.guess = turn.helloBytes = turn.pages = turn.abandoned = 0;
};

/** The conversation is one of the web, or over TLS. */
export const isWeb = ({ speech }: Turn): boolean =>
  speech === SPEECH.webRequest ||
  speech === SPEECH.webAnswer ||
  speech === SPEECH.webError ||
  speech === SPEECH.secret;

/** Over TLS, so few bytes close a connection or ping a WebSocket. The shortest request of HTTP/2 has 34. */
const CONTROL_BYTES_MAX = 31;

export const isRequest = (turn: Turn, payloadBytes: number): boolean =>
  turn.asked && isWeb(turn) && (turn.speech !== SPEECH.secret || payloadBytes > CONTROL_BYTES_MAX);
