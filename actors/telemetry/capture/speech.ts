/**
 * Classifies a conversation by the first bytes of its TCP payload, so that a service is recognised by how it answers, whatever its
 * port. Only the resulting number is kept, and none of the content.
 */
import { SPEECH } from '#proto/flow-batch.ts';
import { BER, ldapOperationAt, valueAt } from './ber.ts';
import { isRefusedTicket, STALE } from './datagram-login.ts';
import { TEMPORARY } from './denial.ts';
import { isFixedRefusal, SOCKS_BYTES } from './fixed-refusal.ts';
import { hashOfLetters, lettersAt } from './letters.ts';
import { SMB1, SMB2 } from './smb.ts';

/** Bytes that are looked at. */
const WORDS_BYTES = 32;
const TLS_HANDSHAKE = 0x16;
const TLS_DATA = 0x17;
const TPKT = 0x03;

/**
 * Replies by which servers refuse a login: RFC 959, 4954, 1939, 9051, 9110, 6120, 2812, the Redis protocol, login(1), routers, voice
 * servers, CVS and Subversion.
 */
const REFUSALS =
  /^(?:535[ -]|-WRONGPASS|(?:HTTP|RTSP)\/1\.[01] 401|@ERROR: auth|<failure xmlns=|48[12] Auth|:\S{1,25} 464 |error id=520 |I HATE YOU\n|\( failure \( \d|[\r\n\0]*(?:% ?)?(?:Login (?:incorrect|failed|invalid)|Authentication failed|Access denied|Bad password|(?:Incorrect|Invalid|Wrong) (?:login|password|user)|Password incorrect))/i;
/** Generic errors, which may also mean that TLS or a mailbox is unavailable. OF_LOGIN checks whether the text is about a login. */
const ERROR = /^(?:(?:430|53[04])[ -]|-ERR|[\w.]{1,12} NO )/;
const OF_LOGIN =
  /\[AUTH|(?:log-?[io]n|auth\w*|password) (?:fail|incorrect|auth|error|unsucc)|(?:invalid|bad|wrong|incorrect) (?:log|user|pass|cred)|cannot log|access denied|^530 permission/i;
const ERROR_BYTES = 80;
/** Replies by which mail servers accept a command (RFC 4954, 1939, 9051). ADMITS checks whether that was a login. */
const SUCCESS = /^(?:235[ -]|\+OK \D|[\w.]{1,12} OK |\* CAPABILITY )/;
const ADMITS =
  /^235|^(?:\* [^\r]*\r\n)?(?:\+|[\w.]{1,12} )OK [^\r]*?(?:logged [io]n|(?:login|authenticat\w{1,3}) (?:completed|succe|ok)|mailbox locked)/i;
/** An IMAP server may list its capabilities first. */
const SUCCESS_BYTES = 768;
/** Enough bytes for the headers of an HTTP authentication challenge. */
const CHALLENGE_BYTES = 768;
/** Excludes authentication challenges, timeouts and rate limits, none of which means that the request itself was wrong. */
const WEB_ERROR = /^HTTP\/1\.[01] (?:4(?!01|07|08|29)|501|505)/;
/** The methods of HTTP and WebDAV, and the one with which a camera's client logs in (RFC 7826, 13.2). */
const REQUEST =
  /^(?:GET|POST|HEAD|PUT|DELETE|OPTIONS|PATCH|CONNECT|TRACE|PROPFIND|SEARCH|REPORT|MKCOL|COPY|MOVE|DESCRIBE) /;

const MYSQL_ACCESS_DENIED = 1045;
/** The highest sequence number of a rejection. A change of the login method and a request for the server's key each add packets. */
const MYSQL_LOGIN_PACKETS_MAX = 8;
/** STATUS_LOGON_FAILURE, and what older servers say instead: no such user, a wrong password, an account that is locked. */
export const SMB_REFUSALS: ReadonlySet<number> = new Set([
  ...[0xc000006d, 0xc0000064, 0xc000006a, 0xc0000234],
]);
const MSSQL_LOGIN_FAILED = 18456;
/** CONNACK with the codes 4 and 5 (MQTT 3.1.1, table 3.1). */
const MQTT_REFUSALS: ReadonlySet<number> = new Set([0x20020004, 0x20020005]);

const INVALID_CREDENTIALS = 49;

/** The result of a BindResponse (RFC 4511, 4.2.2), -1 where it is none. */
const bindResultAt = (view: DataView, at: number, end: number): number => {
  const answerAt = ldapOperationAt(view, at, end);
  if (answerAt < 0 || answerAt + 1 >= end || view.getUint8(answerAt) !== BER.bindResponse)
    return -1;
  const resultAt = valueAt(view, answerAt);
  if (resultAt + 2 >= end || view.getUint8(resultAt) !== BER.enumerated) return -1;
  return view.getUint8(resultAt + 2);
};

/** The opcodes of MongoDB replies. A rejected login is recognised by its error text. */
const MONGO: ReadonlySet<number> = new Set([1, 2013]);
const isRefusedByMongo = (view: DataView, at: number, end: number): boolean =>
  end - at >= 36 &&
  view.getUint32(at, true) === end - at &&
  MONGO.has(view.getUint32(at + 12, true)) &&
  lettersAt(view, at, end, 400).includes('Authentication failed');

const ORACLE_DATA = 6;
const ORACLE_BYTES = 200;
const isRefusedByOracle = (view: DataView, at: number, end: number): boolean =>
  end - at >= 40 &&
  view.getUint8(at) === 0 &&
  view.getUint8(at + 4) === ORACLE_DATA &&
  lettersAt(view, at, end, ORACLE_BYTES).includes('ORA-01017');

/** A SQLSTATE outside the authentication class 28. A server that is stopping or starting sends such errors to every client. */
const OTHER_FATE = /\0C(?!28)[\dA-Z]{2}/;

/** PostgreSQL names this file, in any language, when it turns a client away before it has asked for a password. */
const ACCESS_RULES = 'pg_hba.conf';
const FATE_BYTES = 120;

const NO_PASSWORD = 'password: NO)';

/** Whether MySQL rejected a login without a password, as health checks send it. */
const lacksPassword = (view: DataView, at: number, end: number): boolean =>
  end - at > NO_PASSWORD.length &&
  text(view, end - NO_PASSWORD.length, NO_PASSWORD.length) === NO_PASSWORD;

/** Recognises rejected logins in binary protocols. */
const isBinaryRefusal = (view: DataView, at: number, end: number): boolean => {
  const bytes = Math.min(WORDS_BYTES, end - at);
  if (
    bytes >= 7 &&
    view.getUint8(at + 4) === 0xff &&
    view.getUint8(at + 3) <= MYSQL_LOGIN_PACKETS_MAX
  ) {
    return view.getUint16(at + 5, true) === MYSQL_ACCESS_DENIED && !lacksPassword(view, at, end);
  }
  // NetBIOS length, then FE 'SMB', and the status eight bytes into the header (MS-SMB2 2.2.1).
  if (bytes >= 16 && view.getUint32(at + 4) === SMB2) {
    return SMB_REFUSALS.has(view.getUint32(at + 12, true));
  }
  // In SMB1, the status directly follows the command (MS-CIFS 2.2.3.1).
  if (bytes >= 13 && view.getUint32(at + 4) === SMB1) {
    return SMB_REFUSALS.has(view.getUint32(at + 9, true));
  }
  // Behind the header of a TDS packet: an ERROR token, its length and its number (MS-TDS 2.2.7.10).
  if (bytes >= 15 && view.getUint8(at) === 0x04 && view.getUint8(at + 8) === 0xaa) {
    return view.getUint32(at + 11, true) === MSSQL_LOGIN_FAILED;
  }
  if (view.getUint8(at) === BER.sequence) {
    return bindResultAt(view, at, at + bytes) === INVALID_CREDENTIALS;
  }
  if (bytes === 4) return MQTT_REFUSALS.has(view.getUint32(at));
  // An ErrorResponse of PostgreSQL is a letter, a length and its severity.
  if (bytes < 13 || view.getUint8(at) !== 0x45 || text(view, at + 5, 6) !== 'SFATAL') return false;
  if (OTHER_FATE.test(text(view, at + 5, bytes - 5))) return false;
  return !lettersAt(view, at, end, FATE_BYTES).includes(ACCESS_RULES);
};

const text = (view: DataView, at: number, bytes: number): string => {
  let words = '';
  for (let i = 0; i < bytes; i += 1) words += String.fromCharCode(view.getUint8(at + i));
  return words;
};

const CONNECTION_REQUEST = 0xe0;

/** A connection request of RDP has a cookie or a negotiation in it (MS-RDPBCGR 2.2.1.1); those of other protocols have neither. */
const isDesktop = (view: DataView, at: number, bytes: number): boolean =>
  bytes >= 12 &&
  view.getUint8(at + 5) === CONNECTION_REQUEST &&
  (view.getUint8(at + 11) === 0x43 || view.getUint8(at + 11) === 0x01);

/** Windows peers send `\x0eSwarm protocol` before they share updates. These are its first byte and its first twelve bytes. */
const UPDATES_FIRST = 0x0e;
const UPDATES = [0x0e537761, 0x726d2070, 0x726f746f];
const sharesUpdates = (view: DataView, at: number, bytes: number): boolean =>
  bytes >= 4 * UPDATES.length && UPDATES.every((word, i) => view.getUint32(at + 4 * i) === word);

/** Whether four bytes look like text, or like the line breaks before a terminal prompt. Binary downloads rarely do. */
const isText = (view: DataView, at: number): boolean => {
  for (let i = at; i < at + 4; i += 1) {
    const byte = view.getUint8(i);
    const isPrinted = byte >= 0x20 && byte < 0x7f;
    if (!isPrinted && byte !== 0x0d && byte !== 0x0a && byte !== 0) return false;
  }
  return true;
};

/** Whether there are only line breaks and zeros. No protocol begins like that, so decoding the text would be wasted work. */
const isBlank = (view: DataView, at: number, bytes: number): boolean => {
  for (let i = at; i < at + bytes; i += 1) {
    const byte = view.getUint8(i);
    if (byte !== 0 && byte !== 0x0d && byte !== 0x0a) return false;
  }
  return true;
};

/** No protocol can be recognised by fewer bytes. */
const TELLING_BYTES_MIN = 4;

/**
 * Where the captured part of a payload of `bytes` ends. If a snap length has left too little of it, nothing counts, because those bytes would
 * pass for a whole message of an unknown protocol, or for the reply of a SOCKS proxy.
 */
export const keptEndOf = (at: number, bytes: number, end: number): number => {
  if (at + bytes <= end) return at + bytes;
  return end - at < TELLING_BYTES_MIN ? Math.min(at, end) : end;
};

/** One of SPEECH for the payload at `at`, of which the capture kept the bytes up to `end`. */
export const speechAt = (view: DataView, at: number, end: number): number => {
  const bytes = Math.min(WORDS_BYTES, end - at);
  if (bytes < 1) return SPEECH.cut;
  if ((bytes >= 4 || bytes === SOCKS_BYTES) && isFixedRefusal(view, at, end)) return SPEECH.refusal;
  if (bytes < 4) return SPEECH.other;
  const first = view.getUint8(at);
  const second = view.getUint8(at + 1);
  if ((first === TLS_HANDSHAKE || first === TLS_DATA) && second === 3) return SPEECH.secret;
  if (first === TPKT && second === 0) {
    return isDesktop(view, at, bytes) ? SPEECH.desktop : SPEECH.secret;
  }
  if (isBinaryRefusal(view, at, end)) return SPEECH.refusal;
  if (first === BER.sequence && bindResultAt(view, at, at + bytes) === 0) return SPEECH.welcome;
  // Over TCP, a Kerberos message is prefixed with its length.
  if (first === 0 && isRefusedTicket(view, at + 4, end)) return SPEECH.refusal;
  if (isRefusedByMongo(view, at, end) || isRefusedByOracle(view, at, end)) return SPEECH.refusal;
  if (first === UPDATES_FIRST && sharesUpdates(view, at, bytes)) return SPEECH.updates;
  if (!isText(view, at) || isBlank(view, at, bytes)) return SPEECH.other;
  const words = text(view, at, bytes);
  if (words.startsWith('SSH-')) return SPEECH.ssh;
  if (REFUSALS.test(words)) {
    return STALE.test(lettersAt(view, at, end, CHALLENGE_BYTES))
      ? SPEECH.webAnswer
      : SPEECH.refusal;
  }
  if (ERROR.test(words)) {
    if (TEMPORARY.test(words)) return SPEECH.other;
    return OF_LOGIN.test(lettersAt(view, at, end, ERROR_BYTES)) ? SPEECH.refusal : SPEECH.error;
  }
  if (SUCCESS.test(words) && ADMITS.test(lettersAt(view, at, end, SUCCESS_BYTES)))
    return SPEECH.welcome;
  if (WEB_ERROR.test(words)) return SPEECH.webError;
  // Cameras use RTSP, which authenticates like HTTP (RFC 7826, 19).
  if (words.startsWith('HTTP/1.') || words.startsWith('RTSP/1.0 2')) return SPEECH.webAnswer;
  if (words.startsWith('RFB 0')) return SPEECH.desktop;
  return REQUEST.test(words) ? SPEECH.webRequest : SPEECH.other;
};

const LINE_BYTES = 96;
const LINE_END = 0x0d;

/** A lookup table with 1 for each hexadecimal digit. */
const OF_NUMBERS = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(/[\da-f]/i.test(String.fromCharCode(byte))),
);

/**
 * Hashes the start of the first line at `at`; never 0. Lines that differ only in numbers get the same hash, because a scanner tries
 * different words, while an ordinary page can have hundreds of numbered images.
 */
export const lineHash = (view: DataView, at: number, end: number): number => {
  let hash = 0x811c9dc5;
  for (let i = at; i < Math.min(end, at + LINE_BYTES); i += 1) {
    const byte = view.getUint8(i);
    if (byte === LINE_END) break;
    if (OF_NUMBERS[byte] === 1) continue;
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return hash >>> 0 || 1;
};

/** Like `lineHash`, for a string without its line ending. */
export const hashOfLine = (line: string): number =>
  hashOfLetters(line.slice(0, LINE_BYTES).replace(/[\da-f]/gi, ''));
