/** The states that a conversation can reach, and the fields that are stored for each conversation. */
import type { Turn } from './turn.ts';

export const STATE = {
  empty: 0,
  /** A SYN or a first datagram was seen. */
  begun: 1,
  /** The other side answered. */
  answered: 2,
  /** The initiator acknowledged the responder's own sequence number: its address is real. */
  complete: 3,
  closed: 4,
  /** The conversation was first seen in midstream, so its initiator is a guess. */
  midstream: 5,
  /** A single segment without a handshake: the middle of a stream, a probe, or one packet of a flood. */
  lone: 6,
  /** A SYN-ACK whose SYN was not seen, because it took another route or was spoofed. */
  unaskedAnswer: 7,
  /** The attempt was refused with a reset. */
  refused: 8,
  /** The initiator continues, but the responses take another route. */
  unheard: 9,
  /** The responder continues, but the requests take another route. */
  unasked: 10,
  /** The responder has reset the connection after the handshake. */
  reset: 11,
  /** The responder has sent a FIN, and the initiator has sent nothing since. */
  left: 12,
  /** The SYN-ACK was seen after its acknowledgement. The initiator's next segment completes the handshake. */
  overtaken: 13,
} as const;

export const WAIT = {
  none: 0,
  stalled: 1,
  /** Not stalled yet. The last payload was a web server's error response. */
  refused: 2,
  /** The client's newest payload looks like a stall, but may still be answered. */
  suspected: 3,
  /** Not stalled. The TLS server has sent data long after the handshake, or a keep-alive after its reply, so it has received a whole request. */
  served: 4,
  /** Not stalled yet. The TLS client has added a few bytes after a pause, as it does when it cancels a request or closes. */
  added: 5,
  /** The client's zero window looks like a stall, but a burst may have filled it only for a moment. */
  full: 6,
  /** Not stalled. The TLS client has given up its handshake and closed, so it cannot send more. */
  parted: 7,
} as const;

/** The 32-bit words of an entry. They fill one cache line, so that a packet waits for memory only once. */
export const E = {
  state: 0,
  /** The second of the newest packet, apart from keep-alives and early acknowledgements (stalls.ts). */
  lastSecond: 1,
  initiator: 2,
  /**
   * The sequence number that completes the handshake, and after that the second of the responder's last packet. For a lone segment or
   * a one-sided capture it is the first acknowledgement number, and for RTP the newest sequence number.
   */
  expected: 3,
  /** Payload of the initiator, and of the responder. */
  bytes: 4,
  answerBytes: 5,
  /** The application protocol, as a value of SPEECH. */
  speech: 6,
  /** The bytes that the responder has sent since the initiator's last payload. */
  answered: 7,
  /** A value of WAIT and two flags in the low 5 bits, and above them the low 27 bits of the initiator's next sequence number (stalls.ts). */
  wait: 8,
  /** Logins that were refused, up to REFUSALS_MAX. */
  refusals: 9,
  /** For SSH, the server's smallest encrypted segment, up to SMALL_BYTES. After a certain or possible login, a value of LOGIN. */
  smallest: 10,
  /** HTTP and TLS reuse the word for a request in the SYN that has not counted yet (fast-open.ts). */
  early: 10,
  /** HTTP also reuses it for a request that opens a WebSocket (web-sockets.ts). */
  upgrade: 10,
  /** Hash of the newest web request. */
  request: 11,
  /** SSH reuses the word for the server's shortest encrypted response of several segments; 0 = none yet. */
  shortestAnswer: 11,
  /** UDP reuses the word, through `weights`, for the lowest weight of any datagram so far; 0 = none yet. */
  lightest: 11,
  /** TLS to a service other than the web reuses the word for the number of the client's turns. */
  turns: 11,
  /** TLS to the web reuses the word to mark a connection that carries HTTP/2, or maybe a WebSocket (stalls.ts). */
  http2: 11,
  /** RDP reuses the word for the number of the client's turns before its credentials; 0 = they were sent, or it is VNC (rdp-logins.ts). */
  rdpTurns: 11,
  /** Other TCP protocols reuse the word for hashes of the client's newest messages (transcript.ts). */
  transcript: 11,
  /** ICMP reuses the word: 1 if the first message was an echo reply. */
  beganWithReply: 11,
  /** When the conversation began or, for TLS to the web, when the client sent its keys (stalls.ts). */
  firstSecond: 12,
  /** The total weight of the unanswered datagrams (datagrams.ts). It is a fraction, so it is accessed through `weights`. */
  unheard: 13,
  /** TCP reuses the word for the responder's next sequence number; 0 = unknown. */
  answerNext: 13,
  /** Hash of the user name and password in the newest request; 0 = none. */
  login: 14,
  /** Over TLS, the length of the initiator's first segment, in the low half of the word. */
  hello: 15,
  /** In the high half, the low 16 bits of the sequence number at which the first segment of the newest request ends. */
  firstEnd: 15,
} as const;
/** ICMP reuses these words for the sizes of its unanswered echo requests, newest first; 0 = none (echoes.ts). */
export const OPEN_PINGS = [E.expected, E.answered, E.refusals, E.hello] as const;
export const ENTRY_WORDS = 16;
export const HALF_BITS = 16;
export const LOW_HALF = 0xffff;
export const REFUSALS_MAX = 255;

export type Connections = {
  readonly sets: number;
  /** The fingerprints of the conversations. They are stored separately, so that a lookup touches only the matching entry. */
  readonly prints: Int32Array;
  readonly words: Uint32Array;
  /** A floating-point view of `words`. */
  readonly weights: Float32Array;
  readonly turn: Turn;
  /** The newest long time in which the sensor saw no traffic at all: its length, and the second that ended it. */
  silentS: number;
  resumedSecond: number;
};
