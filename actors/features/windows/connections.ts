/**
 * Who began a conversation, and how far it came: a bounded, set-associative table over packets. What it forgets
 * counts as new; a forgotten handshake is never completed, so its counts are lower bounds.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Connections, E, ENTRY_WORDS, STATE } from './conversation.ts';
import { isIcmp, type Segment } from './segment.ts';
import { isBelow, pair } from './sketch.ts';
import { isBeforeLogin, LOGIN, SMALL_BYTES } from './ssh-logins.ts';
import { expectPayload } from './stalls.ts';
import { followTcp } from './tcp.ts';
import { clearTurn, newTurn, type Turn } from './turn.ts';

const WAYS = 4;

/** Idle for longer, a conversation is over. */
const IDLE_MAX_S = 120;

/** `entries` is rounded up to a power of two. 64 bytes an entry. */
export const newConnections = (entries: number): Connections => {
  const sets = 2 ** Math.ceil(Math.log2(Math.max(entries, WAYS) / WAYS));
  const words = new Uint32Array(sets * WAYS * ENTRY_WORDS);
  const prints = new Int32Array(sets * WAYS);
  return { sets, prints, words, weights: new Float32Array(words.buffer), turn: newTurn() };
};

export const clearConnections = ({ words }: Connections): void => {
  for (let at = 0; at < words.length; at += ENTRY_WORDS) words[at + E.state] = STATE.empty;
};

const isOver = (state: number | undefined): boolean =>
  state === STATE.closed ||
  state === STATE.refused ||
  state === STATE.reset ||
  state === STATE.left;

const SNMP = 161;
/** Instead of the hash of a login: an answer that refuses one. */
const REFUSED = 1;
const TCP = 6;
const UDP = 17;

/** Where a conversation begins in the words of the table; -1 where it is not there. */
const find = ({ prints, words }: Connections, set: number, print: number): number => {
  for (let entry = set * WAYS; entry < (set + 1) * WAYS; entry += 1) {
    if (prints[entry] !== print) continue;
    const at = entry * ENTRY_WORDS;
    if (words[at + E.state] !== STATE.empty) return at;
  }
  return -1;
};

/** What has been over for so long gets no more packets. */
const SETTLED_S = 3;
const RANK = { over: 2_000, unfinished: 1_000 } as const;

/**
 * Conversations that are over give way first: a full table must not lose the attempts whose answers are on their way. Then unfinished
 * attempts do, because a flood must not wash the sessions out. Among equals it is the one that was idle longest.
 */
const dispensabilityOf = ({ words }: Connections, at: number, second: number): number => {
  const state = words[at + E.state];
  if (state === STATE.empty) return Number.MAX_SAFE_INTEGER;
  const idle = second - words[at + E.lastSecond]!;
  // Nothing marks the end of datagrams. A question and its answer are over within seconds, and a stream is not.
  const isBrief = words[at + E.lastSecond]! - words[at + E.firstSecond]! < SETTLED_S;
  const hasEnded = isOver(state) || (state === STATE.answered && isBrief);
  if (idle > IDLE_MAX_S || (hasEnded && idle >= SETTLED_S)) return idle + RANK.over;
  const isUnfinished =
    state === STATE.begun || state === STATE.lone || state === STATE.unaskedAnswer;
  return isUnfinished ? idle + RANK.unfinished : idle;
};

/** Where the conversation begins that gives way to a new one. */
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

/** The state in which a TCP conversation is that is first seen with this segment. */
const firstState = (flags: number): number => {
  if ((flags & rst) !== 0) return STATE.closed;
  if ((flags & syn) === 0) return STATE.lone;
  if ((flags & ack) === 0) return STATE.begun;
  // Nobody answers a SYN like that.
  return (flags & (fin | urg)) === 0 ? STATE.unaskedAnswer : STATE.lone;
};

const beginTcp = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  const state = firstState(p.tcpFlags);
  table.words[at + E.state] = state;
  turn.stray = state !== STATE.begun;
  turn.began = state === STATE.begun || state === STATE.lone;
  // Whatever its flags: a segment of a stream acknowledges something, and mostly carries data.
  const isOdd = (p.tcpFlags & ack) === 0 || (p.tcpFlags & syn) !== 0;
  turn.attempt = turn.began && (isOdd || p.payloadBytes === 0);
  if (state === STATE.begun) expectPayload(table, at, p);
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
  // `fill` leaves compiled code, which takes longer than to clear so few.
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
  // Of ICMP, only who asks for an echo wants something.
  turn.attempt = !isIcmp(p.protocol) || p.echoRequest;
  turn.unanswered = true;
};

/** Of pings, the size of the newest one is remembered as the bytes of their initiator. */
const echo = (table: Connections, at: number, p: Segment): void => {
  const { turn } = table;
  if (turn.fromInitiator) {
    if (p.echoRequest) table.words[at + E.bytes] = p.payloadBytes;
  } else turn.isSwollen = p.echoAnswer && p.payloadBytes > table.words[at + E.bytes]!;
};

/** Each request is a login or none, so what was refused is the newest one. */
const logIn = (table: Connections, at: number, p: Segment): void => {
  const { turn, words } = table;
  const before = words[at + E.login]!;
  // Whoever has the wrong name of a community hears nothing, and tries the next one.
  if (turn.fromInitiator && p.destinationPort === SNMP) {
    if (before !== 0 && p.clientHash !== before) turn.refusedForm = p.clientHash;
  }
  if (!turn.fromInitiator && p.clientHash === REFUSED) turn.refusedForm = words[at + E.login]!;
  words[at + E.login] = turn.fromInitiator ? p.clientHash : 0;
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
  const idle = p.second - table.words[at + E.lastSecond]!;
  const opens = p.protocol === TCP && firstState(p.tcpFlags) === STATE.begun;
  if (!known || idle > IDLE_MAX_S || (opens && isOver(state))) {
    begin(table, at, print, p, source, destination);
    return turn;
  }
  table.words[at + E.lastSecond] = p.second;
  turn.idleSeconds = idle;
  turn.fromInitiator = (table.words[at + E.initiator]! | 0) === source;
  if (p.protocol === TCP) {
    followTcp(table, at, p, source, destination);
    turn.initiatorBytes = table.words[at + E.bytes]!;
    turn.answerBytes = table.words[at + E.answerBytes]!;
    turn.helloBytes = table.words[at + E.hello]!;
    turn.speech = table.words[at + E.speech]!;
    turn.gotIn = table.words[at + E.smallest]! <= LOGIN.possible;
    turn.isLoginSeen = table.words[at + E.smallest] === LOGIN.seen;
    turn.refusals = table.words[at + E.refusals]!;
    turn.isBeforeLogin = turn.closed && isBeforeLogin(table, at);
    turn.seconds = p.second - table.words[at + E.firstSecond]!;
    return turn;
  }
  if (p.protocol !== UDP) echo(table, at, p);
  else logIn(table, at, p);
  if (!turn.fromInitiator && state === STATE.begun) {
    table.words[at + E.state] = STATE.answered;
    turn.answered = true;
  }
  turn.unanswered = table.words[at + E.state] === STATE.begun;
  return turn;
};
