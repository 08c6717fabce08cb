/**
 * Extracts signs of remote control from a TCP payload (proto/clues.ts). For most segments only the first two bytes are read. Many
 * signs need only 70 bytes, because many captures keep no more.
 */

import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { PACKET, SPEECH, UNSEEN_REDIRECT } from '#proto/flow-batch.ts';
import { isAlarmAt } from './appliances.ts';
import { certificateDoubtsAt } from './certificate.ts';
import { doubtsOfDelivery, doubtsOfLetter, isDelivery } from './delivery-doubts.ts';
import { copyDoubtsAt } from './directory-copy.ts';
import { helloAt } from './hello.ts';
import { isIntroducedAt, isIntroducedIn } from './introduction.ts';
import { hashOfLetters, lettersAt, webTextAt, wordOf } from './letters.ts';
import { isProgramAt } from './program.ts';
import { remoteControlAt } from './remote-control.ts';
import { isStockFrame } from './stock-framing.ts';
import { isArchive, putAnswerDoubts, putRequestDoubts } from './web-doubts.ts';

const { offset: P } = PACKET;

/** How much of an HTTP request or response is read. A request with long cookies is read up to a full packet. */
const HEAD_BYTES = 768;
const LONG_HEAD_BYTES = 1_460;
const headOf = (request: string): string => {
  const head = request.slice(0, HEAD_BYTES);
  const isCut = request.length > HEAD_BYTES && !head.includes('\r\n\r\n');
  return isCut ? request.slice(0, LONG_HEAD_BYTES) : head;
};

/** Some clients put the server's IP address before the path, a form that only proxies need. */
const REQUEST =
  /^(\w{3,9}) (?:http:\/\/[\d.]{7,15}(?::\d{1,5})?)?(\/[^ ?#\r]{0,400})([^ \r]{0,400})/;
/** An IPv4 address in the Host or Referer header. The capture may end within its last octet. */
const NUMBERED =
  /\r\n(?:Host: |Referer: (?:https?:\/\/)?)(?:\d{1,3}\.){3}(?:\d{1,3}(?:[:/\r]|$)|$)/i;
const HARMLESS =
  /(?:\/|\.(?:html?|jpe?g|png|gif|ico|bmp|svg|webp|txt|css|js|json|xml|mp3|mp4|woff2?))$/i;

/** File extensions of Windows programs, shell scripts, and binaries for embedded processors. */
const FETCHES = /\.(?:exe|dll|scr|ps1|vbs|hta|bat|sh|elf|arm\d?|mips|mpsl|x86)$/i;

/** Dynamic pages. TALKED_WITH excludes the endpoints that an open web page calls in the background. */
const MADE_BY_PROGRAM = /\.(?:php\d?|aspx?|jsp|cgi)$/i;
const TALKED_WITH = /ajax|chat|poll|live|heartbeat|rpc|api|cron|service|socket/i;

const MADE_UP_LETTERS_MIN = 6;
const TURNS_MIN = 3;
const NUMBER = /^[0-9a-f]+$/i;
const TURN = /[a-z](?=\d)|\d(?=[a-z])/gi;

/** A meaningless path with a long query, such as `/a8k2/?x=...`. */
const OPAQUE = /^\/(?=[a-z]*\d)(?=\d*[a-z])[a-z0-9]{3,8}\/$/i;
const OPAQUE_QUERY_MIN = 48;

/** A looser form of OPAQUE, which applies to requests without a User-Agent. */
const OPAQUE_FOLDER = /^\/[a-z0-9]{2,8}\/$/i;
const AGENT = /\r\nUser-Agent: *[^\r\n]/i;

/** WinRM with a Base64 NTLM message. Domain members use a Kerberos ticket instead. */
const REMOTE_SHELL =
  /^POST \/wsman[ ?][\s\S]{0,700}\r\nAuthorization: (?:Negotiate|NTLM) TlRMTVNTUA/i;

/** Whether letters and digits alternate in the word. Hexadecimal numbers, such as hashes, do not count. */
const isMadeUp = (word: string): boolean =>
  word.length >= MADE_UP_LETTERS_MIN &&
  !NUMBER.test(word) &&
  (word.match(TURN)?.length ?? 0) >= TURNS_MIN;

const isOpaque = (path: string, head: string): boolean =>
  OPAQUE.test(path) || (OPAQUE_FOLDER.test(path) && head.includes('\r\n\r\n') && !AGENT.test(head));

const RANGE = /\r\nRange:[^\r]{0,80}/i;
const FETCH = /^(?:GET|HEAD) [^ \r]+/;

/**
 * A hash of what a request fetches. It is 0 for other methods, because their bodies may differ, and for long headers that go on in the
 * next segment, where the range may be.
 */
const fetchHashOf = (head: string): number => {
  const fetch = FETCH.exec(head)?.[0];
  if (fetch === undefined || (head.length > HEAD_BYTES && !head.includes('\r\n\r\n'))) return 0;
  return hashOfLetters(fetch + (RANGE.exec(head)?.[0] ?? ''));
};

const REDIRECT = /^HTTP\/1\.[01] 30[12378]/;
/** Cookies and security policies often come before the target, and are longer than HEAD_BYTES. */
const REDIRECT_BYTES = 4_096;
const LOCATION_OR_END = /\r\n(?:Location:[^\r]*)?\r/i;
/** A redirect to HTTPS often keeps the path too, but is no loop. */
const TARGET = /Location: (?:http:\/\/[^/\r]{1,100})?(\/[^ \r]*)/i;

/** The hash of the GET request with which a client follows this response; 0 if it is no redirect. */
const nextFetchHashAt = (view: DataView, at: number, end: number, head: string): number => {
  if (!REDIRECT.test(head)) return 0;
  const line = LOCATION_OR_END.exec(lettersAt(view, at, end, REDIRECT_BYTES))?.[0];
  if (line === undefined) return UNSEEN_REDIRECT;
  const target = TARGET.exec(line)?.[1];
  return target === undefined ? 0 : hashOfLetters(`GET ${target}`);
};

const ofRequest = (head: string, out: DataView, base: number): number => {
  const found = REQUEST.exec(head);
  if (found === null) return CLUE.asks;
  const [, method, path = '', query = ''] = found;
  // PUT does not count, because ordinary uploads also go to random-looking names.
  const isSent = method === 'POST';
  const isReport = isSent && MADE_BY_PROGRAM.test(path) && !TALKED_WITH.test(path);
  const madeUp = path.split(/[^a-z0-9]+/i).some(isMadeUp);
  // A random-looking path is a different URL with each query, while an ordinary path remains the same page.
  out.setUint32(base + P.domainHead, hashOfLetters(madeUp ? path + query : path), true);
  out.setUint32(base + P.domainTail, fetchHashOf(head), true);
  putRequestDoubts(head, isSent, HARMLESS.test(path), out, base);
  return (
    CLUE.asks |
    (isSent ? CLUE.sends : CLUE.looks) |
    (isReport ? CLUE.reports : 0) |
    (madeUp ? CLUE.madeUp : 0) |
    (NUMBERED.test(head) ? CLUE.numbered : 0) |
    (HARMLESS.test(path) ? CLUE.harmless : 0) |
    (FETCHES.test(path) ? CLUE.fetches : 0) |
    (query.length >= OPAQUE_QUERY_MIN && isOpaque(path, head) ? CLUE.opaque : 0) |
    (isIntroducedIn(head) ? CLUE.tells : 0) |
    (isSent && path === '/wsman' && REMOTE_SHELL.test(head) ? CLUE.remoteShell : 0)
  );
};

const MZ = 0x4d5a;
const ELF = 0x7f45;
const WORDS_MIN = 8;

const ofAnswer = (view: DataView, at: number, end: number, head: string): number => {
  const bodyAt = head.indexOf('\r\n\r\n') + 4;
  return bodyAt >= 4 && isProgramAt(view, at + bodyAt, end) ? CLUE.program : 0;
};

const HANDSHAKE = 0x16;
const CLIENT_HELLO = 1;
const SERVER_HELLO = 2;
/** The sizes of a ServerHello with a pre-shared key, one for each curve of the key share (RFC 8446, 4.2.11). */
const RESUMED_BYTES: ReadonlySet<number> = new Set([128, 161]);

const ofHandshake = (
  view: DataView,
  at: number,
  end: number,
  out: DataView,
  base: number,
): number => {
  if (end - at < 6) return 0;
  const type = view.getUint8(at + 5);
  if (type === CLIENT_HELLO) return helloAt(view, at, end, out, base);
  if (type !== SERVER_HELLO) return 0;
  const doubts = certificateDoubtsAt(view, at, end);
  if (doubts !== 0) out.setUint32(base + P.doubts, doubts, true);
  return RESUMED_BYTES.has(view.getUint16(at + 3)) ? CLUE.resumed : 0;
};

/** The registration of an IRC client (RFC 2812, 3.1). */
const CHATS =
  /^(?:PASS [^ \r\n]{1,80}\r?\n)?(?:NICK [^ \r\n]{1,40}\r?\n|USER [^ \r\n]{1,40} [^ ]{1,80} [^ ]{1,80} :)/;
const CHAT_BYTES = 240;
/** Bots are named by country, system and number: `[00|DEU|593171]`, `n{US|W7a}xkqwrzt`. People do not put bars inside brackets. */
const NUMBERED_NICK = /(?:^|\n)NICK \S{0,3}[[{(][^\s\])}|]{1,12}\|/;
/** `NICK`, `USER`, and `PASS`, which comes first if the server needs a password. */
const CHAT_WORDS: ReadonlySet<number> = new Set([0x4e49434b, 0x55534552, 0x50415353]);

/**
 * Botnet commands, sent over IRC or on their own: `.advscan lsass 150 3 0`, `!udp 192.0.2.1 80 60`. People also send commands to
 * harmless chat bots, but those commands contain neither a target nor three numbers.
 */
const COMMANDS =
  /(?:^|(?:PRIVMSG|NOTICE|TOPIC|332)[^:\r\n]{1,120}:)[.!@*~$]{1,2}(?:\* ?)?[\w.]{2,24} (?:[^\r\n]{0,60} )?(?:https?:\/\/\S|\d{1,3}(?:\.\d{1,3}){3} \d|\d+ \d+ \d)/;
const COMMAND_BYTES = 600;
/** A shell command line. No protocol begins like this. */
const SHELL_LINE =
  /^(?:cmd(?:\.exe)? \/[ck] |powershell(?:\.exe)? -|(?:curl|wget) [^\r\n]{0,80}https?:\/\/)/i;
const SHELL_WORDS: ReadonlySet<number> = new Set(
  ['cmd ', 'cmd.', 'powe', 'Powe', 'curl', 'wget'].map(wordOf),
);
/** `:` begins a line from an IRC server, and the other characters begin a bot command. */
const COMMAND_LETTERS: ReadonlySet<number> = new Set([...':.!@*~$'].map((c) => c.charCodeAt(0)));

/** An rsync server asks for a password. */
const ASKS_WHO = '@RSYNCD: AUTHREQD';

/** The first four characters of mail headers and keylogger reports. */
const LETTERS: ReadonlySet<number> = new Set(
  ['Subj', 'From', 'Date', 'MIME', 'To: ', 'Time', 'Cont', '<htm', 'Mess', 'X-Ma', 'Repl'].map(
    wordOf,
  ),
);
const LETTER_BYTES = 1_400;
const MACHINE = /(?:computer|pc|machine|desktop)[ _]?name ?[:=]/i;
const OWNER = /user ?name ?[:=]/i;
const SYSTEM = /(?:os ?(?:full)? ?(?:name|version)|operating system|processor|cpu|ram) ?[:=]/i;

const ofLetter = (text: string): number =>
  MACHINE.test(text) && OWNER.test(text) && SYSTEM.test(text) ? CLUE.tells : 0;

/** Stratum messages: a new job for a cryptocurrency miner, or a result that the miner submits. */
const MINES = /"method" ?: ?"(?:job|submit|mining\.(?:notify|set_difficulty|submit))"/;
const HANDS_IN = /"method" ?: ?"(?:mining\.)?submit"/;
const OBJECT_BEGINS = 0x7b22;

/**
 * The first bytes of SMTP, messaging protocols (AMQP, XMPP, STOMP), SIP, HTTP/2 without TLS (gRPC), and the IRCv3 capability
 * negotiation, which people's chat clients use and bots do not.
 */
const HELLOS: ReadonlySet<number> = new Set(
  ['EHLO', 'HELO', 'AMQP', '<str', '<?xm', 'STOM', 'REGI', 'INVI', 'PRI ', 'CAP '].map(wordOf),
);
/** Mail servers greet with a fully qualified name or an IP address, while spam bots make up a single word. */
const GREETINGS: ReadonlySet<number> = new Set(['HELO', 'EHLO'].map(wordOf));
const BARE_GREETING = /^.{4} [^.[\s]+\s/;
const GREETING_BYTES = 80;
/** The first bytes of file-sharing protocols (BitTorrent, BEP 3; IPFS, multistream-select; Gnutella 0.6, 2.1). */
const SHARES: ReadonlySet<number> = new Set([0x13426974, 0x132f6d75, wordOf('GNUT')]);
/** An eDonkey peer answers a hello with the protocol's byte, the length of the rest, and an opcode. More messages may follow. */
const DONKEY = { protocol: 0xe3, helloAnswer: 0x4c, bytesMin: 38 } as const;
const isDonkey = (view: DataView, at: number, end: number): boolean =>
  view.getUint8(at) === DONKEY.protocol &&
  end - at >= DONKEY.bytesMin &&
  view.getUint8(at + 5) === DONKEY.helloAnswer &&
  view.getUint32(at + 1, true) <= end - at - 5;
/** An MQTT CONNECT packet has a length and then the protocol name (MQTT 3.1.1, 3.1). */
const MQTT = 0x4d515454;
const isMqtt = (view: DataView, at: number, end: number): boolean =>
  view.getUint8(at) === 0x10 &&
  end - at >= 9 &&
  (view.getUint32(at + 4) === MQTT || view.getUint32(at + 5) === MQTT);

/** OpenVPN over TCP, which can pass for web traffic, begins with a length and the opcode that starts a session. */
const BEGINS_VPN = 0x38;
const isVpn = (view: DataView, at: number, end: number): boolean =>
  view.getUint8(at + 2) === BEGINS_VPN && view.getUint16(at) === end - at - 2;

/**
 * An X11 client begins with its byte order, the protocol version and its user's authorization. The authorization is missing if the
 * display is open to everyone.
 */
const SCREEN_VERSION = 11;
const SCREEN_KEY_AT = 12;
const SCREEN_KEYS: ReadonlySet<number> = new Set(['MIT-', 'XDM-', 'SUN-'].map(wordOf));
const isDrawing = (view: DataView, at: number, end: number): boolean => {
  const order = view.getUint8(at);
  if ((order !== 0x6c && order !== 0x42) || end - at < SCREEN_KEY_AT + 4) return false;
  const isVersion = view.getUint16(at + 2, order === 0x6c) === SCREEN_VERSION;
  return isVersion && SCREEN_KEYS.has(view.getUint32(at + SCREEN_KEY_AT));
};

const ofOther = (view: DataView, at: number, end: number, out: DataView, base: number): number => {
  const first = view.getUint16(at);
  if (first === MZ || first === ELF) return isProgramAt(view, at, end) ? CLUE.program : 0;
  if (isStockFrame(view, at, end)) {
    out.setUint32(base + P.doubts, DOUBT.stockName, true);
    return 0;
  }
  if (COMMAND_LETTERS.has(first >>> 8)) {
    const text = lettersAt(view, at, end, COMMAND_BYTES);
    if (text.startsWith(ASKS_WHO)) out.setUint32(base + P.doubts, DOUBT.stated, true);
    return COMMANDS.test(text) ? CLUE.commands : 0;
  }
  const word = view.getUint32(at);
  if (SHELL_WORDS.has(word)) {
    return SHELL_LINE.test(lettersAt(view, at, end, CHAT_BYTES)) ? CLUE.commands : 0;
  }
  if (LETTERS.has(word)) {
    const text = lettersAt(view, at, end, LETTER_BYTES);
    out.setUint32(base + P.doubts, doubtsOfLetter(text), true);
    return ofLetter(text);
  }
  if (isArchive(word)) {
    out.setUint32(base + P.doubts, DOUBT.archive, true);
    return 0;
  }
  if (isDelivery(word)) {
    out.setUint32(base + P.doubts, doubtsOfDelivery(lettersAt(view, at, end, CHAT_BYTES)), true);
    return 0;
  }
  if (isDrawing(view, at, end) || isAlarmAt(view, at, end)) {
    out.setUint32(base + P.doubts, DOUBT.stated, true);
    return 0;
  }
  if (first === OBJECT_BEGINS) {
    const text = lettersAt(view, at, end, COMMAND_BYTES);
    if (MINES.test(text)) {
      out.setUint32(base + P.doubts, DOUBT.mine, true);
      return HANDS_IN.test(text) ? 0 : CLUE.commands;
    }
  }
  if (SHARES.has(word) || isDonkey(view, at, end)) {
    out.setUint32(base + P.doubts, DOUBT.shares, true);
    return CLUE.hello;
  }
  if (GREETINGS.has(word) && BARE_GREETING.test(lettersAt(view, at, end, GREETING_BYTES))) {
    out.setUint32(base + P.doubts, DOUBT.bareGreeting, true);
  }
  if (HELLOS.has(word) || isMqtt(view, at, end) || isVpn(view, at, end)) return CLUE.hello;
  if (!CHAT_WORDS.has(word)) {
    return isIntroducedAt(view, at, end) ? CLUE.tells : remoteControlAt(view, at, end);
  }
  const text = lettersAt(view, at, end, CHAT_BYTES);
  if (!CHATS.test(text)) return 0;
  if (NUMBERED_NICK.test(text)) out.setUint32(base + P.doubts, DOUBT.numbersMachine, true);
  return CLUE.chats;
};

const cluesAt = (
  view: DataView,
  at: number,
  end: number,
  speech: number,
  out: DataView,
  base: number,
  text: string,
): number => {
  if (speech === SPEECH.webRequest) return ofRequest(headOf(text), out, base);
  if (speech === SPEECH.webAnswer || speech === SPEECH.webError) {
    const head = text.slice(0, HEAD_BYTES);
    putAnswerDoubts(head, out, base);
    if (speech !== SPEECH.webAnswer) return 0;
    out.setUint32(base + P.domainTail, nextFetchHashAt(view, at, end, head), true);
    return ofAnswer(view, at, end, head);
  }
  if (speech === SPEECH.secret) {
    return view.getUint8(at) === HANDSHAKE ? ofHandshake(view, at, end, out, base) : 0;
  }
  if (speech === SPEECH.ssh) out.setUint32(base + P.doubts, DOUBT.shell, true);
  return speech === SPEECH.other && end - at >= WORDS_MIN ? ofOther(view, at, end, out, base) : 0;
};

/** Writes the clues of the payload at `at` into the record at `base`; the capture kept the bytes up to `end`. */
export const putClues = (
  view: DataView,
  at: number,
  end: number,
  speech: number,
  out: DataView,
  base: number,
  text: string = webTextAt(view, at, end, speech),
): void => {
  const clues = cluesAt(view, at, end, speech, out, base, text);
  if (clues !== 0) out.setUint32(base + P.clues, clues, true);
  const copies = speech === SPEECH.other ? copyDoubtsAt(view, at, end) : 0;
  if (copies !== 0) out.setUint32(base + P.doubts, copies, true);
};
