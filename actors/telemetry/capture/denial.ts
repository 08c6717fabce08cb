/**
 * Recognises rejected logins by their error text, in any protocol, because even binary protocols contain a message for people.
 * Protocols with a fixed format for rejections are in speech.ts.
 */
import { lettersAt } from './letters.ts';

const BYTES_MIN = 14;
/** Longer responses are ordinary text, which may merely mention a login. */
const BYTES_MAX = 320;

const LOGIN = 'log[ -]?[io]n|passw(?:or)?d|user ?name|credentials?|authenticat(?:e|ed|ion)\\b';
const FAILS =
  'fail(?:ed|ure|s)?|incorrect|invalid|denied|wrong|reject(?:ed)?|refused|error|bad|unknown|unsuccessful|not (?:defined|match|valid|accepted|correct)';
const DENIAL = new RegExp(
  `\\b(?:${LOGIN})[^\\n]{0,48}\\b(?:${FAILS})\\b|\\b(?:${FAILS})\\b[^\\n]{0,32}\\b(?:${LOGIN})`,
  'i',
);
/** Login banners, logs and chats may mention other failed logins. */
const TELLS_OF_OTHERS =
  /\b(?:last|since|attempts?|previous|monitored|logged|PRIVMSG|NOTICE|from \d)\b|\]: /i;

/** Query results can contain any text: Redis values and lists, memcached values, and PostgreSQL and MySQL rows. */
const STORED = /^(?:[$*]\d{1,6}\r\n|VALUE |[TD12]\0\0|[\s\S]\0\0[\s\S]{7,8}def)/;

/** So can a message that an MQTT broker delivers: PUBLISH, its length, and that of a topic below 256 bytes (MQTT 5, 3.3). */
const PUBLISHED = /^[\x30-\x3d][\x80-\xff]?[^\0\x80-\xff]\0[^\0]/;

/** SMTP codes that reject a mail, for instance after failed domain authentication (RFC 5321, 4.2.2). Logins have other codes. */
const OF_MAIL = /^(?:55\d|45[0-3]|421)[ -]/;

/** A mail server cannot check passwords or open the mailbox just now (RFC 4954, 6; RFC 5530, 3; RFC 2449, 8.1; RFC 3206, 4). */
export const TEMPORARY =
  /^(?:454[ -]|(?:-ERR|[\w.]{1,12} NO) \[(?:UNAVAILABLE|IN-?USE|LIMIT|LOGIN-DELAY|SYS\/))/;

/** Samples every third byte to check that at least a third are letters. This avoids decoding most responses to text. */
const isWordy = (view: DataView, at: number, end: number): boolean => {
  let letters = 0;
  for (let i = at; i < end; i += 3) {
    const byte = view.getUint8(i) | 0x20;
    if (byte >= 0x61 && byte <= 0x7a) letters += 1;
  }
  return 9 * letters >= end - at;
};

/** Whether the answer at `at`, of which the capture kept the bytes up to `end`, refuses a login. */
export const isDenial = (view: DataView, at: number, end: number): boolean => {
  if (end - at < BYTES_MIN || end - at > BYTES_MAX || !isWordy(view, at, end)) return false;
  const letters = lettersAt(view, at, end, BYTES_MAX);
  if (STORED.test(letters) || PUBLISHED.test(letters) || OF_MAIL.test(letters)) return false;
  if (TEMPORARY.test(letters)) return false;
  const text = letters.includes('\0') ? letters.replaceAll('\0', '') : letters;
  return DENIAL.test(text) && !TELLS_OF_OTHERS.test(text);
};
