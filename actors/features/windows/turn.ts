/** What one packet did to its conversation. One object, overwritten by every call. */
import { SPEECH } from '#proto/flow-batch.ts';

export type Turn = {
  /** The packet's sender began the conversation. */
  fromInitiator: boolean;
  began: boolean;
  /** The packet is an attempt that can fail: a first TCP segment, a first datagram or an echo request. */
  attempt: boolean;
  /** The first response (SYN-ACK, datagram or echo reply), or the first data in a connection that is seen in one direction. */
  answered: boolean;
  completed: boolean;
  /** Its handshake was completed before this packet: the initiator has not forged its address. */
  isProven: boolean;
  /** The conversation goes on, although the sensor has missed its SYN or its SYN-ACK. */
  isHandshakeMissed: boolean;
  /** The packet belongs to a connection that has ended. */
  isAfterEnd: boolean;
  /** The responder refused by RST. */
  refused: boolean;
  /** An established session was closed. `initiatorBytes`, `answerBytes` and `seconds` hold its totals. */
  closed: boolean;
  /** The initiator completed the handshake, and reset without having sent payload. */
  probed: boolean;
  /** The initiator reset it instead of completing the handshake, as SYN scans and some health checks do. */
  withdrawn: boolean;
  /** It opens or fails an attempt that the initiator makes round after round (routines.ts), as a resolver or as a STUN client. */
  isRoutine: boolean;
  /** The conversation has had no response so far. */
  unanswered: boolean;
  /** The TCP segment belongs to no known connection of its receiver. */
  stray: boolean;
  /** An earlier stray has turned out to be part of this conversation. */
  settled: boolean;
  /** Qualifies `settled`: the earlier stray came from the same side as this packet. */
  again: boolean;
  /** Qualifies `settled`: the packet itself continues a connection that was idle for long, so there was no stray. */
  isAwakened: boolean;
  /** The initiator went on although no answer was seen. */
  engaged: boolean;
  /** The connection seemed one-sided, but this is a reset from its other side, or a SYN-ACK that does not fit. */
  isHeardBack: boolean;
  /** Takes `engaged` back: a SYN-ACK was seen after all, or a reset before the initiator had acknowledged any response. */
  disengaged: boolean;
  /** The answer was seen only after the initiator had acknowledged it. */
  isOvertaken: boolean;
  /** The packet is a SYN whose SYN-ACK was seen a moment ago. */
  isLateSyn: boolean;
  /** The packet begins a request: it is the initiator's first payload, or its first after a response. */
  asked: boolean;
  /** Qualifies `asked`: it follows the opening turns of a TLS session with a service other than the web. */
  isServiceCall: boolean;
  /** The size of the response that preceded this request. */
  readBytes: number;
  /** The size of this segment and of the previous request without its first one, modulo 65,536. */
  askedBytes: number;
  /** The initiator makes the responder wait, for the first time in this conversation. */
  stalled: boolean;
  /** A suspected stall has ended at once: it was a ping, the end of a request, or a briefly full window. */
  resumed: boolean;
  /** That stall was the initiator's last message before it closed. */
  gaveUp: boolean;
  /** The TLS connection carries HTTP/2, whose whole requests can be as short as the pieces of a slow one. */
  isHttp2: boolean;
  /** 1 when the responder closes the connection, and -1 when the initiator reacts to that. */
  abandoned: number;
  /** 1 for a response with a web page; -1 for a proxied request, whose page is for another client. */
  pages: number;
  /** The time since the conversation's previous packet, unless that was an early acknowledgement of this one. */
  idleSeconds: number;
  /** The same if the packet begins a response or its content, and otherwise 0. An outage is no wait for an established client (shedding.ts). */
  waitedSeconds: number;
  /** The packet begins an HTTP response that reports a failure of the server. */
  failed: boolean;
  /** Qualifies `failed`: the server goes on serving other requests of this client (shedding.ts). */
  isShed: boolean;
  /** The packet begins an HTTP response that reports no such failure, and has neither the status 401 nor 429. */
  succeeded: boolean;
  /** Logins refused by this packet; negative where a refusal was part of a login that succeeded. */
  refusedLogins: number;
  /** Hash of a user name and password that a login form has rejected; 0 = none. */
  refusedForm: number;
  /** Hash of a name and a password that the responder has refused; 0 = none. */
  guess: number;
  /** Hash of all that the client has sent for the refused login (transcript.ts); 0 = unknown. */
  transcript: number;
  /** Qualifies `refusedLogins`: the login had no password. */
  isLoginEmpty: boolean;
  /** Qualifies `refusedLogins`: the login was empty, or the same as a recent one (logins.ts). */
  isNoGuess: boolean;
  /** Qualifies `isNoGuess`: the client is no stranger. */
  isExcused: boolean;
  /** Qualifies `refusedLogins`: the request was cut off, so it may have had no new password. */
  isLoginUnseen: boolean;
  /** A web server has accepted a login by Digest or NTLM, whose refusals cannot be compared. */
  isLetIn: boolean;
  /** The offset of the conversation in the table. */
  at: number;
  /** The amount to add to the unanswered datagrams. It is negative when they are answered after all. */
  unheard: number;
  /** An echo reply is larger than its request, although RFC 792 requires the same data. */
  isSwollen: boolean;
  /** Hash of a web request that the server could not serve; 0 = none. */
  refusedRequest: number;
  /** The request was redirected to a login, which happens to every user whose session has expired. */
  isSentToLogin: boolean;
  initiatorBytes: number;
  answerBytes: number;
  /** The part of `answerBytes` that has come since the initiator's last payload. */
  lastAnswerBytes: number;
  /** The size of a TLS client's first segment, which is included in `initiatorBytes`. */
  helloBytes: number;
  /** An SSH login succeeded, or a login of any protocol may have succeeded in segments that the sensor missed. */
  gotIn: boolean;
  /** An SSH login was actually seen to succeed. */
  isLoginSeen: boolean;
  /** The SSH or RDP session was closed during or right after its key exchange, so no password can have been tried. */
  isBeforeLogin: boolean;
  /** The refused logins in the conversation so far. For SSH, the number of small encrypted responses. */
  refusals: number;
  /** The application protocol, as a value of SPEECH. */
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
  isHandshakeMissed: false,
  isAfterEnd: false,
  refused: false,
  closed: false,
  probed: false,
  withdrawn: false,
  isRoutine: false,
  unanswered: false,
  stray: false,
  settled: false,
  again: false,
  isAwakened: false,
  engaged: false,
  isHeardBack: false,
  disengaged: false,
  isOvertaken: false,
  isLateSyn: false,
  asked: false,
  isServiceCall: false,
  readBytes: 0,
  askedBytes: 0,
  stalled: false,
  resumed: false,
  gaveUp: false,
  isHttp2: false,
  abandoned: 0,
  pages: 0,
  idleSeconds: 0,
  waitedSeconds: 0,
  failed: false,
  isShed: false,
  succeeded: false,
  refusedLogins: 0,
  refusedForm: 0,
  guess: 0,
  transcript: 0,
  isLoginEmpty: false,
  isNoGuess: false,
  isExcused: false,
  isLoginUnseen: false,
  isLetIn: false,
  at: 0,
  unheard: 0,
  isSwollen: false,
  refusedRequest: 0,
  isSentToLogin: false,
  initiatorBytes: 0,
  answerBytes: 0,
  lastAnswerBytes: 0,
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
  turn.refused = turn.closed = turn.probed = turn.unanswered = turn.isOvertaken = false;
  turn.stray = turn.settled = turn.again = turn.engaged = turn.disengaged = turn.asked = false;
  turn.stalled = turn.resumed = turn.gaveUp = turn.isHttp2 = false;
  turn.isLoginEmpty = turn.isNoGuess = turn.isExcused = false;
  turn.isSwollen = turn.withdrawn = turn.isRoutine = turn.isAwakened = false;
  turn.gotIn = turn.isLetIn = turn.isLoginSeen = turn.isBeforeLogin = turn.isSentToLogin = false;
  turn.idleSeconds = turn.refusedRequest = turn.unheard = turn.readBytes = turn.lastAnswerBytes = 0;
  turn.refusedLogins = turn.initiatorBytes = turn.answerBytes = turn.speech = turn.seconds = 0;
  turn.askedBytes = turn.waitedSeconds = turn.transcript = 0;
  turn.isServiceCall = turn.isLateSyn = turn.isLoginUnseen = turn.isHeardBack = false;
  turn.failed = turn.isShed = turn.succeeded = turn.isHandshakeMissed = turn.isAfterEnd = false;
  turn.refusals = turn.refusedForm = turn.guess = turn.helloBytes = turn.pages = turn.abandoned = 0;
};

/** Whether the conversation uses HTTP or TLS. */
export const isWeb = ({ speech }: Turn): boolean =>
  speech === SPEECH.webRequest ||
  speech === SPEECH.webAnswer ||
  speech === SPEECH.webError ||
  speech === SPEECH.secret;

/** A TLS record this short closes a connection or pings a WebSocket. The shortest HTTP/2 request has 34 bytes. */
export const CONTROL_BYTES_MAX = 31;

/** A request without payload stands for a TLS hello that came in the SYN. */
export const isRequest = (turn: Turn, payloadBytes: number): boolean =>
  turn.asked &&
  !turn.isServiceCall &&
  isWeb(turn) &&
  (turn.speech !== SPEECH.secret || (payloadBytes || turn.helloBytes) > CONTROL_BYTES_MAX);

/** Whether a packet changes anything that the windows of its two ends count. Most responses do not. */
export const isEventful = (turn: Turn): boolean =>
  turn.began ||
  turn.answered ||
  turn.completed ||
  turn.isHandshakeMissed ||
  turn.disengaged ||
  turn.refused ||
  turn.closed ||
  turn.probed ||
  turn.settled ||
  turn.resumed ||
  turn.refusedLogins !== 0 ||
  turn.refusedRequest !== 0 ||
  turn.refusedForm !== 0 ||
  turn.isLetIn ||
  turn.pages !== 0 ||
  turn.waitedSeconds > 0 ||
  turn.failed ||
  turn.abandoned !== 0 ||
  turn.isSwollen;
