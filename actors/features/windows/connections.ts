/**
 * Tracks the initiator and the state of each conversation in a bounded, set-associative table. An evicted conversation counts as new.
 * An evicted handshake is never completed, so the counts of handshakes are lower bounds.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { isIcmp, TCP, UDP } from '#proto/ip.ts';
import { SNMP } from '#proto/service-ports.ts';
import { CALLED_WEIGHT } from './acquaintances.ts';
import { type Connections, E, ENTRY_WORDS, LOW_HALF, STATE } from './conversation.ts';
import { expectEcho, followEcho } from './echoes.ts';
import { OVERTAKEN_S_MAX } from './overtaken.ts';
import { isBeforeRdpLogin } from './rdp-logins.ts';
import type { Segment } from './segment.ts';
import { isBelow, pair } from './sketch.ts';
import { isBeforeLogin, LOGIN, SMALL_BYTES } from './ssh-logins.ts';
import { expectPayload, followPause, hasSeenSyn, isInSequence, isNextPayload } from './stalls.ts';
import { followTcp, heedFastOpen } from './tcp.ts';
import { clearTurn, newTurn, type Turn } from './turn.ts';

const WAYS = 4;

/** A conversation that is idle for longer is over. */
const IDLE_MAX_S = 120;

/** `entries` is rounded up to a power of two. 64 bytes an entry. */
export const newConnections = (entries: number): Connections => {
  const sets = 2 ** Math.ceil(Math.log2(Math.max(entries, WAYS) / WAYS));
  const words = new Uint32Array(sets * WAYS * ENTRY_WORDS);
  const prints = new Int32Array(sets * WAYS);
  const weights = new Float32Array(words.buffer);
  return { sets, prints, words, weights, turn: newTurn(), silentS: 0, resumedSecond: 0 };
};

export const clearConnections = (table: Connections): void => {
  const { words } = table;
  table.silentS = table.resumedSecond = 0;
  for (let at = 0; at < words.length; at += ENTRY_WORDS) words[at + E.state] = STATE.empty;
};

const isOver = (state: number | undefined): boolean =>
  state === STATE.closed ||
  state === STATE.refused ||
  state === STATE.reset ||
  state === STATE.left;

/** A response that rejects a login has this value in place of a login hash. */
const REFUSED = 1;

/** The offset of a conversation in `words`, or -1 if it is not in the table. */
const find = ({ prints, words }: Connections, set: number, print: number): number => {
  for (let entry = set * WAYS; entry < (set + 1) * WAYS; entry += 1) {
    if (prints[entry] !== print) continue;
    const at = entry * ENTRY_WORDS;
    if (words[at + E.state] !== STATE.empty) return at;
  }
  return -1;
};

/** The second of a conversation's newest packet. An early acknowledgement or a keep-alive leaves its time only in `E.expected`. */
const newestSecondOf = (words: Uint32Array, at: number): number =>
  words[at + E.state] === STATE.complete
    ? Math.max(words[at + E.lastSecond]!, words[at + E.expected]!)
    : words[at + E.lastSecond]!;

/** A conversation that ended this long ago gets no more packets. */
const SETTLED_S = 3;
const RANK = { over: 2_000, unfinished: 1_000 } as const;

/**
 * The eviction priority of an entry. Finished conversations go first, so that a full table keeps the attempts that await an answer.
 * Unfinished attempts go next, so that a flood does not evict established sessions. Within a rank, the entry that has been idle
 * longest goes first.
 */
const dispensabilityOf = ({ words }: Connections, at: number, second: number): number => {
  const state = words[at + E.state];
  if (state === STATE.empty) return Number.MAX_SAFE_INTEGER;
  const idle = second - newestSecondOf(words, at);
  // Datagrams have no teardown. A query and its response are over within seconds, unlike a stream.
  const isBrief = words[at + E.lastSecond]! - words[at + E.firstSecond]! < SETTLED_S;
  const hasEnded = isOver(state) || (state === STATE.answered && isBrief);
  if (idle > IDLE_MAX_S || (hasEnded && idle >= SETTLED_S)) return idle + RANK.over;
  const isUnfinished =
    state === STATE.begun || state === STATE.lone || state === STATE.unaskedAnswer;
  return isUnfinished ? idle + RANK.unfinished : idle;
};

/** The offset of the entry to evict for a new conversation. */
const victimIn = (table: Connections, set: number, second: number): number => {
  let victim = set * WAYS * ENTRY_WORDS;
  let victimAge = -1;
  for (let way = 0; way < WAYS; way += 1) {
    const at = (set * WAYS + way) * ENTRY_WORDS;
    const age = dispensabilityOf(table, at, second);
    if (age > victimAge) {
      victim = at;
      victimAge = age;
    }
  }
  return victim;
};

const { syn, ack, rst, fin, urg } = TCP_FLAG;

/** The initial state of a TCP conversation whose first captured segment has these flags. */
const firstState = (flags: number): number => {
  if ((flags & rst) !== 0) return STATE.closed;
  if ((flags & syn) === 0) return STATE.lone;
  if ((flags & ack) === 0) return STATE.begun;
  // No stack answers a SYN with FIN or URG set.
  return (flags & (fin | urg)) === 0 ? STATE.unaskedAnswer : STATE.lone;
};

const beginTcp = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  const state = firstState(p.tcpFlags);
  table.words[at + E.state] = state;
  turn.stray = state !== STATE.begun;
  turn.began = state === STATE.begun || state === STATE.lone;
  // Only a segment with an ACK, data and no SYN is taken for the middle of a stream, whatever its other flags are.
  const isOdd = (p.tcpFlags & ack) === 0 || (p.tcpFlags & syn) !== 0;
  turn.attempt = turn.began && (isOdd || p.payloadBytes === 0);
  if (state === STATE.begun) {
    expectPayload(table, at, p);
    heedFastOpen(table, at, p);
  }
  if (state === STATE.unaskedAnswer) table.words[at + E.expected] = p.sequence + 1;
  if (state === STATE.lone) table.words[at + E.expected] = p.acknowledgement;
};

const begin = (
  table: Connections,
  at: number,
  print: number,
  p: Segment,
  source: number,
  destination: number,
): void => {
  const { turn } = table;
  const tcp = p.protocol === TCP;
  const isAnswer = tcp && firstState(p.tcpFlags) === STATE.unaskedAnswer;
  // For so few elements a loop is faster than `fill`, which calls out of compiled code.
  for (let i = at; i < at + ENTRY_WORDS; i += 1) table.words[i] = 0;
  table.prints[at / ENTRY_WORDS] = print;
  table.words[at + E.initiator] = isAnswer ? destination : source;
  table.words[at + E.bytes] = isAnswer ? 0 : p.payloadBytes;
  table.words[at + E.speech] = p.speech;
  table.words[at + E.login] = p.clientHash;
  table.words[at + E.smallest] = SMALL_BYTES;
  table.words[at + E.firstSecond] = p.second;
  table.words[at + E.lastSecond] = p.second;
  turn.fromInitiator = !isAnswer;
  if (tcp) return beginTcp(table, at, p);
  table.words[at + E.state] = STATE.begun;
  turn.began = true;
  // The only ICMP message that expects an answer is an echo request.
  turn.attempt = !isIcmp(p.protocol) || p.echoRequest;
  turn.unanswered = true;
  if (p.echoRequest) expectEcho(table, at, p.payloadBytes);
  if (p.echoAnswer) table.words[at + E.beganWithReply] = 1;
};

/** Follows logins over UDP. Each request replaces the stored login, so a rejection refers to the newest request. */
const logIn = (table: Connections, at: number, p: Segment): void => {
  const { turn, words } = table;
  const before = words[at + E.login]!;
  // An SNMP client with a wrong community string gets no response, and tries the next string.
  if (turn.fromInitiator && p.destinationPort === SNMP) {
    if (before !== 0 && p.clientHash !== before) turn.refusedForm = p.clientHash;
  }
  if (!turn.fromInitiator && p.clientHash === REFUSED) turn.refusedForm = words[at + E.login]!;
  words[at + E.login] = turn.fromInitiator ? p.clientHash : 0;
};

/**
 * The weight that an idle conversation passes on when it begins again; 0 = none. A stream that was idle only while the sensor saw
 * nothing has probably gone on, and the reason for its weight will not be seen a second time. Neither will the answer to a tunnel
 * that carries a one-way stream, until its next keep-alive.
 */
const keptWeightOf = (table: Connections, at: number, p: Segment): number => {
  const lastSecond = table.words[at + E.lastSecond]!;
  if (p.protocol !== UDP || lastSecond >= table.resumedSecond) return 0;
  if (p.second - lastSecond - table.silentS > IDLE_MAX_S) return 0;
  const isAnswered = table.words[at + E.state] === STATE.answered;
  return isAnswered ? CALLED_WEIGHT : table.weights[at + E.lightest]!;
};

/** The sensor rarely misses more of a response. Linux begins just beyond this when it reuses the ports of a connection in TIME-WAIT. */
const MISSED_BYTES_MAX = 65_535;

/** Whether a sequence number of the responder cannot belong to this conversation. */
const isForeign = ({ words }: Connections, at: number, sequence: number): boolean => {
  const next = words[at + E.answerNext]!;
  const ahead = (sequence - next) | 0;
  const distance = ahead > 0 ? ahead : -ahead - words[at + E.answerBytes]!;
  return next !== 0 && distance > MISSED_BYTES_MAX;
};

/**
 * Whether `p` begins another connection between the same ports. A SYN-ACK stands in for a lost SYN only if it keeps the roles that the
 * last SYN has shown. Otherwise a client could pose as the server of its own connection, and refuse logins that nobody has tried.
 */
const isReopened = (table: Connections, at: number, p: Segment, source: number): boolean => {
  if (p.protocol !== TCP) return false;
  const state = table.words[at + E.state];
  const first = firstState(p.tcpFlags);
  if (first === STATE.begun) return isOver(state) || state === STATE.midstream;
  if (first !== STATE.unaskedAnswer || !isOver(state) || !hasSeenSyn(table, at)) return false;
  return (table.words[at + E.initiator]! | 0) !== source && isForeign(table, at, p.sequence);
};

/** Whether `p` continues an idle TCP connection. Somebody who spoofs its addresses does not know the responder's sequence number. */
const isAwakening = (table: Connections, at: number, p: Segment, source: number): boolean => {
  const { words } = table;
  const state = words[at + E.state];
  // A connection counts as closed from its first FIN, but the other end may keep its half open for long.
  const isHalfClosed =
    (state === STATE.closed || state === STATE.left) && words[at + E.answerBytes]! > 0;
  if (state !== STATE.complete && state !== STATE.midstream && !isHalfClosed) return false;
  if ((p.tcpFlags & syn) !== 0 || words[at + E.answerNext] === 0) return false;
  const fromInitiator = (words[at + E.initiator]! | 0) === source;
  // A reset need not acknowledge anything, but its own number must be exact (RFC 5961, 3.2).
  if (fromInitiator && p.tcpFlags === rst && hasSeenSyn(table, at))
    return isInSequence(table, at, p);
  return !isForeign(table, at, fromInitiator ? p.acknowledgement : p.sequence);
};

/** Begins an idle connection again in midstream. Its first segment is no stray, because a whole pool may close or wake at once. */
const awaken = (table: Connections, at: number, p: Segment, source: number): Turn => {
  const { turn, words } = table;
  const initiator = words[at + E.initiator]! | 0;
  const answerNext = words[at + E.answerNext]!;
  begin(table, at, table.prints[at / ENTRY_WORDS]!, p, initiator, initiator);
  words[at + E.state] = (p.tcpFlags & rst) === 0 ? STATE.midstream : STATE.closed;
  turn.fromInitiator = initiator === source;
  words[at + E.answerNext] = turn.fromInitiator ? answerNext : p.sequence + p.payloadBytes;
  turn.stray = turn.began = turn.attempt = false;
  turn.settled = turn.isAwakened = true;
  return turn;
};

/** Follows one packet; the returned turn is valid until the next call. */
export const follow = (table: Connections, p: Segment): Turn => {
  const { turn } = table;
  clearTurn(turn);
  const source = pair(p.sourceHash, p.sourcePort);
  const destination = pair(p.destinationHash, p.destinationPort);
  const low = isBelow(source, destination) ? source : destination;
  const high = low === source ? destination : source;
  const set = pair(low, high) & (table.sets - 1);
  const print = pair(high ^ p.protocol, low);
  const found = find(table, set, print);
  const known = found >= 0;
  const at = known ? found : victimIn(table, set, p.second);
  turn.at = at;
  const state = table.words[at + E.state];
  const idle = p.second - newestSecondOf(table.words, at);
  if (known && idle > IDLE_MAX_S && isAwakening(table, at, p, source))
    return awaken(table, at, p, source);
  if (!known || idle > IDLE_MAX_S || isReopened(table, at, p, source)) {
    const lightest = known ? keptWeightOf(table, at, p) : 0;
    begin(table, at, print, p, source, destination);
    if (lightest > 0) table.weights[at + E.lightest] = lightest;
    return turn;
  }
  turn.idleSeconds = idle;
  turn.fromInitiator = (table.words[at + E.initiator]! | 0) === source;
  const awaitsSyn = state === STATE.unaskedAnswer && turn.fromInitiator && idle <= OVERTAKEN_S_MAX;
  if (awaitsSyn && p.protocol === TCP && firstState(p.tcpFlags) === STATE.begun) {
    const expected = table.words[at + E.expected]!;
    begin(table, at, print, p, source, destination);
    table.words[at + E.expected] = expected;
    turn.isLateSyn = true;
    return turn;
  }
  const pause = p.second - table.words[at + E.lastSecond]!;
  // Without keep-alives, a longer pause would have begun the conversation anew.
  const isBridged = pause > idle && pause <= IDLE_MAX_S;
  if (isBridged && turn.fromInitiator && isNextPayload(table, at, p)) turn.idleSeconds = pause;
  if (!followPause(table, at, p)) table.words[at + E.lastSecond] = p.second;
  if (p.protocol === TCP) {
    turn.isAfterEnd =
      isOver(state) && !isForeign(table, at, turn.fromInitiator ? p.acknowledgement : p.sequence);
    followTcp(table, at, p, source, destination);
    turn.initiatorBytes = table.words[at + E.bytes]!;
    turn.answerBytes = table.words[at + E.answerBytes]!;
    turn.lastAnswerBytes = table.words[at + E.answered]!;
    turn.helloBytes = table.words[at + E.hello]! & LOW_HALF;
    turn.speech = table.words[at + E.speech]!;
    turn.gotIn = table.words[at + E.smallest]! <= LOGIN.possible;
    turn.isLoginSeen = table.words[at + E.smallest] === LOGIN.seen;
    turn.refusals = table.words[at + E.refusals]!;
    turn.isBeforeLogin = turn.closed && (isBeforeLogin(table, at) || isBeforeRdpLogin(table, at));
    turn.seconds = p.second - table.words[at + E.firstSecond]!;
    return turn;
  }
  if (p.protocol !== UDP) followEcho(table, at, p);
  else logIn(table, at, p);
  if (!turn.fromInitiator && state === STATE.begun) {
    table.words[at + E.state] = STATE.answered;
    turn.answered = true;
  }
  turn.unanswered = table.words[at + E.state] === STATE.begun;
  return turn;
};
