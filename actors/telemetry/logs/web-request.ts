/**
 * Web requests from logs. Request and response are rebuilt as their first segments, so that they are parsed in the same way as in
 * captures. Logs have no bodies, and only a few headers.
 */
import { EXCHANGE, withIntrusionCode } from '#proto/exchange.ts';
import { PACKET, PACKET_MARK, SPEECH } from '#proto/flow-batch.ts';
import { isKnownLogin, LOGIN_IN_HEADER, SENT_TO_LOGIN } from '#proto/web-logins.ts';
import { hashOfLetters, REQUEST_BYTES, webTextAt } from '../capture/letters.ts';
import { speechAt } from '../capture/speech.ts';
import { putWords } from '../capture/words.ts';
import { exchangeOf, type Parties } from './exchange.ts';
import { numberOf, type Told } from './format.ts';

/** Header names and values. Entries that are not strings are ignored. */
export type Headers = readonly (readonly [name: unknown, value: unknown])[];

export type WebRequest = {
  readonly method: unknown;
  readonly target: unknown;
  readonly headers: Headers;
  /** Undefined where no answer came. */
  readonly status: unknown;
  readonly answerHeaders: Headers;
  /** The size of the response body. */
  readonly answerBytes: unknown;
};

const segment = Buffer.alloc(REQUEST_BYTES);
const view = new DataView(segment.buffer, segment.byteOffset, segment.length);
const record = new Uint8Array(PACKET.size);
const packet = new DataView(record.buffer);

const percentEncoded = (letter: string): string =>
  `%${letter.charCodeAt(0).toString(16).padStart(2, '0')}`;

/** Logs contain decoded line breaks and spaces. They are encoded again so that they do not split a header or the request line. */
const inLine = (text: string): string =>
  text.slice(0, REQUEST_BYTES).replace(/[\r\n]/g, percentEncoded);
const inWord = (text: string): string => inLine(text).replaceAll(' ', '%20');

const headOf = (first: string, headers: Headers): string => {
  let head = `${first}\r\n`;
  for (const [name, value] of headers) {
    if (head.length >= REQUEST_BYTES) break;
    if (typeof name !== 'string' || typeof value !== 'string') continue;
    head += `${inWord(name)}: ${inLine(value)}\r\n`;
  }
  return `${head}\r\n`;
};

/** The PACKET fields that are derived from the payload. */
type Words = {
  readonly [field in 'speech' | 'marks' | 'nameHash' | 'clientHash' | 'intrusion']: number;
};

const NO_WORDS: Words = { speech: 0, marks: 0, nameHash: 0, clientHash: 0, intrusion: 0 };

const wordsOf = (head: string): Words => {
  const end = segment.write(head);
  const speech = speechAt(view, 0, end);
  record.fill(0);
  const marks = putWords(view, 0, end, speech, packet, 0, webTextAt(view, 0, end, speech));
  const { nameHash, clientHash, intrusion } = PACKET.get;
  return {
    ...{ speech, marks, nameHash: nameHash(packet, 0) },
    ...{ clientHash: clientHash(packet, 0), intrusion: intrusion(packet, 0) },
  };
};

const bit = (is: boolean, bits: number): number => (is ? bits : 0);

/** `login` is the hash of the request's credentials, or 0. */
const bitsOf = (request: Words, answer: Words, login: number): number => {
  const isBack = answer.nameHash !== 0 && answer.nameHash === request.nameHash;
  const isWebSocket = (request.marks & PACKET_MARK.webSocket) !== 0;
  const isForm = login !== 0 && (login & LOGIN_IN_HEADER) === 0;
  return (
    EXCHANGE.web |
    bit((request.marks & PACKET_MARK.homePage) !== 0, EXCHANGE.homePage) |
    bit((request.marks & PACKET_MARK.passedOn) !== 0, EXCHANGE.passedOn) |
    bit((answer.marks & PACKET_MARK.page) !== 0 && !isWebSocket, EXCHANGE.page) |
    bit(answer.speech === SPEECH.webError, EXCHANGE.missing) |
    bit(answer.nameHash === SENT_TO_LOGIN && login === 0, EXCHANGE.sentToLogin) |
    bit(isForm && (answer.clientHash !== 0 || isBack), EXCHANGE.refusedForm) |
    bit(answer.speech === SPEECH.refusal && login !== 0, EXCHANGE.refusedLogin)
  );
};

/** Tracking pixels and acknowledgements are shorter. Like error pages and redirects, they have one size whatever the URL. */
const CONTENT_BYTES_MIN = 512;

/** Returns `other` if the logging program did not see the request, or if the method is not a known HTTP method. */
export const webRequestOf = (parties: Parties, told: WebRequest): Told => {
  const { method, target, status } = told;
  if (typeof method !== 'string' || typeof target !== 'string') return 'other';
  const request = wordsOf(headOf(`${inWord(method)} ${inWord(target)} HTTP/1.1`, told.headers));
  if (request.speech !== SPEECH.webRequest) return 'other';
  const code = numberOf(status);
  const answer = code > 0 ? wordsOf(headOf(`HTTP/1.1 ${code} -`, told.answerHeaders)) : NO_WORDS;
  // NTLM and Digest get one rejection before every successful login, and only the whole connection shows the outcome.
  const login = isKnownLogin(request.clientHash) ? request.clientHash : 0;
  // A repeated URL means nothing for requests that have bodies, or that come from the many clients of a proxy.
  const isPlain = method === 'GET' && (request.marks & PACKET_MARK.passedOn) === 0;
  const answerBytes = numberOf(told.answerBytes) || 0;
  const hasContent = code === 200 && answerBytes >= CONTENT_BYTES_MIN;
  return exchangeOf(parties, {
    bits: withIntrusionCode(bitsOf(request, answer, login), request.intrusion),
    requestHash: request.nameHash,
    targetHash: isPlain ? hashOfLetters(target) : 0,
    targetBytes: isPlain && hasContent ? target.length : 0,
    loginHash: login,
    answerBytes,
  });
};
