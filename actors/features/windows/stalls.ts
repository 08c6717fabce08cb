/** Clients that keep a server waiting: by requests that never end, and by answers that they do not read. */
import { PACKET_MARK, SPEECH } from '#proto/flow-batch.ts';
import { TLS_WEB_PORTS, WEB_PORTS } from '#proto/service-ports.ts';
import { type Connections, E, STATE, WAIT } from './conversation.ts';
import type { Segment } from './segment.ts';

/** So long a server waits for the rest of a request, whose beginning is no longer than this. */
const SILENCE_MIN_S = 3;
const BEGINNING_BYTES_MAX = 4_096;

const WORD_BYTES_MAX = 100;

const isWordAfterPause = ({ turn }: Connections, p: Segment): boolean =>
  turn.idleSeconds >= SILENCE_MIN_S && p.payloadBytes > 0 && p.payloadBytes <= WORD_BYTES_MAX;

/** Over TLS as well: after a pause somebody adds a word to what has had no answer yet. */
const isDripping = (table: Connections, at: number, p: Segment): boolean =>
  isWordAfterPause(table, p) &&
  TLS_WEB_PORTS.has(p.destinationPort) &&
  table.words[at + E.state] === STATE.complete &&
  table.words[at + E.wait] === WAIT.none &&
  table.words[at + E.speech] === SPEECH.secret &&
  table.words[at + E.answered] === 0 &&
  table.words[at + E.bytes]! <= BEGINNING_BYTES_MAX;

/** A capture that began in the middle of it has one header after the other, and no request. */
const isEndlessHeader = (table: Connections, at: number, p: Segment): boolean =>
  table.words[at + E.state] === STATE.midstream &&
  table.words[at + E.wait] === WAIT.none &&
  table.words[at + E.answerBytes] === 0 &&
  table.turn.idleSeconds >= SILENCE_MIN_S &&
  p.speech === SPEECH.other &&
  (p.webMarks & PACKET_MARK.parts) !== 0;

/** nginx refuses a form before it has all of it, and waits for the rest all the same. Honest clients stop, or ask anew. */
const goesOnRefused = (table: Connections, at: number, p: Segment): boolean =>
  table.words[at + E.wait] === WAIT.refused &&
  isWordAfterPause(table, p) &&
  p.speech !== SPEECH.webRequest;

/** Times are whole seconds. */
const AT_ONCE_S = 1;

/** What the words of `p` change of a wait, where they do not begin one. The rest of a page that tells of an error changes nothing. */
const heedWords = ({ words, turn }: Connections, at: number, p: Segment): void => {
  const wait = words[at + E.wait];
  if (wait === WAIT.stalled) return;
  if (wait === WAIT.suspected) {
    turn.resumed =
      !turn.fromInitiator && turn.idleSeconds <= AT_ONCE_S && p.speech !== SPEECH.webError;
    words[at + E.wait] = turn.resumed ? WAIT.none : WAIT.stalled;
  } else if (turn.fromInitiator) words[at + E.wait] = WAIT.none;
  else if (p.speech === SPEECH.webError) words[at + E.wait] = WAIT.refused;
};

/** A request goes on after a pause, before anybody could answer it. Collectors of figures and logs never answer, and are no web servers. */
const isEndless = ({ words, turn }: Connections, at: number, p: Segment): boolean =>
  p.payloadBytes > 0 &&
  turn.idleSeconds >= SILENCE_MIN_S &&
  words[at + E.bytes]! > 0 &&
  words[at + E.bytes]! <= BEGINNING_BYTES_MAX &&
  words[at + E.answerBytes] === 0 &&
  (words[at + E.speech] !== SPEECH.other || WEB_PORTS.has(p.destinationPort));

/** No system has so small a buffer unless it is told to. */
const TINY_BYTES_MAX = 32_768;
/** Twice the usual one, and the time after which whoever reads at all has got more than that. */
const USUAL_BYTES_MAX = 262_144;
const UNREAD_MIN_S = 6;

/** The window of the client is full, and not because it reads a film at its own pace. */
const readsNothing = ({ words }: Connections, at: number, p: Segment): boolean => {
  const bytes = words[at + E.answerBytes]!;
  if (p.windowBytes !== 0 || bytes === 0 || bytes > USUAL_BYTES_MAX) return false;
  return bytes <= TINY_BYTES_MAX || p.second - words[at + E.firstSecond]! >= UNREAD_MIN_S;
};

/** With the segment `p`, the client makes its server wait for the first time in this conversation. */
const isStalling = (table: Connections, at: number, p: Segment): boolean => {
  if (isDripping(table, at, p) || isEndlessHeader(table, at, p)) return true;
  const wait = table.words[at + E.wait];
  if (wait === WAIT.stalled || wait === WAIT.suspected) return false;
  const state = table.words[at + E.state];
  // Where its server is not heard, what a client acknowledges shows whether there was an answer.
  if (state === STATE.unheard && table.words[at + E.speech] === SPEECH.webRequest)
    return isEndless(table, at, p);
  if (state !== STATE.complete) return false;
  return isEndless(table, at, p) || goesOnRefused(table, at, p) || readsNothing(table, at, p);
};

/** Follows a segment of either side, before its words are counted. */
export const heedWait = (table: Connections, at: number, p: Segment): void => {
  if (table.turn.fromInitiator && isStalling(table, at, p)) {
    table.turn.stalled = true;
    table.words[at + E.wait] = p.payloadBytes > 0 ? WAIT.suspected : WAIT.stalled;
  } else if (p.payloadBytes > 0) heedWords(table, at, p);
};
