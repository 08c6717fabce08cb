/**
 * Signs of the program behind a web request and its response (proto/doubts.ts). Browsers send a user agent and their languages, post
 * forms, and get content of the declared type.
 */

import { DOUBT } from '#proto/doubts.ts';
import { PACKET, QUESTION } from '#proto/flow-batch.ts';
import { isInforming } from './appliances.ts';

const { offset: P } = PACKET;

const AGENT = /\r\nUser-Agent: *([^\r\n]*)/i;
const LANGUAGE = /\r\nAccept-Language:/i;
/** The usual spellings, which a plain string search finds much faster than a regular expression. */
const AGENT_USUAL = '\r\nUser-Agent: ';
const LANGUAGE_USUAL = '\r\nAccept-Language:';
/** Content types and encodings that explain a binary body: OCSP, timestamps, DNS, RPC formats, media and compressed text. */
const KNOWN_BYTES =
  /\r\nContent-(?:Type: *(?:application\/(?:ocsp|timestamp|dns|grpc|x-?protobuf|x-amf|vnd\.|soap|ipp|zip|pdf|msgpack|bond|mapi)|image|audio|video|multipart)|Encoding: *(?:gzip|deflate|br|zstd))/i;
/** How archives begin: zip, gzip, 7z, rar, bzip2, xz. */
const ARCHIVES = ['PK\x03\x04', '\x1f\x8b\x08', '7z\xbc\xaf', 'Rar!', 'BZh', '\xfd7zXZ'];
/** The user agents of command-line tools, and the default agents of HTTP libraries. */
const TOOL =
  /^(?:curl|Wget|python|Go-http|okhttp|Java\/|libwww|WinHTTP|PowerShell|aria2|axios|node|Ruby|PHP|AutoIt|NSIS|rclone|Microsoft-WebDAV|davfs)|WindowsPowerShell/i;
/** A JSON body, as legitimate software sends it to its vendor. */
const OBJECT = /^\s*[{[]/;
const STATED = /\r\nContent-Type: *application\/(?:json|x-amf|soap|vnd\.)/i;
/** Legitimate programs send their own name as the user agent, while bots send a list of details about the machine. */
const OWN_NAME = /^(?!Mozilla)[^|<>]{3,}$/i;
const CODED_RUN = /[A-Za-z0-9+/_%-]{40,}/;
const BODY_BYTES = 96;
const BODY_BYTES_MIN = 16;
const BYTES_SHARE_MIN = 1 / 8;

/** UTF-8 without control characters, whose last letter may be cut off. Latin-1 is left out, because programs turn bytes into it. */
const TEXT =
  /^(?:[\t\n\r -~]|[\xc4-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2})+(?:[\xc4-\xef][\x80-\xbf]?)?$/;

/** Whether a significant share of the body is not printable ASCII, and it is not text in another script either. */
const isBytes = (body: string): boolean => {
  let others = 0;
  for (let i = 0; i < body.length; i += 1) {
    const letter = body.charCodeAt(i);
    if (letter < 0x09 || (letter > 0x0d && letter < 0x20) || letter >= 0x7f) others += 1;
  }
  return others > 0 && others >= BYTES_SHARE_MIN * body.length && !TEXT.test(body);
};

/** Base64 or percent-encoded data, without word separators or meaningful field names. */
const LETTERS_ONLY =
  /^(?:[A-Za-z0-9+/_-]{40,}={0,2}|(?:%[0-9A-F]{2}){12,}.*|[a-z0-9]{1,6}=[A-Za-z0-9+/_%-]{40,}.*)[\r\n]*$/i;
const HAS_BOTH = /(?=.*[a-z])(?=.*[A-Z])(?=.*\d)|%/;
const isCoded = (body: string): boolean => LETTERS_ONLY.test(body) && HAS_BOTH.test(body);

/** A single hexadecimal number that is longer than a hash. Download signatures look the same, but appear in responses. */
const LONG_NUMBER = /^(?:\w{1,8}=)?(?:[0-9A-F]{80,}|[0-9a-f]{80,})$/;

/** The magic number of the Havoc framework, which follows a length field. */
const STOCK_WORD = '\xde\xad\xbe\xef';
const STOCK_WORD_AT = 4;

/** The machine id fields in the forms of stealers and bots, and the default host names of Windows. */
const NUMBERS_MACHINE =
  /\b(?:hwid|HWID|machine_?[iI]d|bot_?[iI]d)\b|\b(?:DESKTOP|LAPTOP|WIN)-[A-Z0-9]{7,11}\b/;
/** In a multipart form, the file follows the headers of its part. */
const hasPackedPart = (text: string): boolean => {
  const at = text.lastIndexOf('\r\n\r\n');
  return at >= 0 && beginsWith(text.slice(at + 4, at + 12), ARCHIVES);
};

/** The user agents of WebDAV clients that mount a remote folder as a drive (RFC 4918). */
const DRIVE = /^(?:Microsoft-WebDAV|davfs)/;

const ANY_BYTES = /\r\nContent-Type: *application\/octet-stream/i;

const CODED_COOKIE = /\r\nCookie: *(?:[^\r\n]{0,300}[=; ])?[A-Za-z0-9+/_%-]{80,}/i;

/** A Chisel tunnel, which runs SSH inside a WebSocket (RFC 6455). */
const SHELL_INSIDE = /\r\nSec-WebSocket-Protocol: *chisel/i;

const CODED_ADDRESS = /[A-Za-z0-9+_%=-]{200,}/;
const CODED_ADDRESS_MIN = 200;

/** Whether the URL carries more encoded data than an ordinary link does. */
const isTellingByAsking = (text: string): boolean => {
  const end = text.indexOf(' ', text.indexOf(' ') + 1);
  const address = end < 0 ? text : text.slice(0, end);
  return address.length > CODED_ADDRESS_MIN && CODED_ADDRESS.test(address);
};

const bodyIn = (text: string): string => {
  const at = text.indexOf('\r\n\r\n');
  return at < 0 ? '' : text.slice(at + 4, at + 4 + BODY_BYTES);
};

const agentIn = (text: string): string => {
  const at = text.indexOf(AGENT_USUAL);
  if (at < 0) return AGENT.exec(text)?.[1] ?? '';
  const end = text.indexOf('\r', at + AGENT_USUAL.length);
  return text.slice(at + AGENT_USUAL.length, end < 0 ? text.length : end);
};

const hasLanguage = (text: string): boolean => text.includes(LANGUAGE_USUAL) || LANGUAGE.test(text);

/** Whether both the query and the body are readable text. */
const isPlain = (text: string, body: string): boolean => {
  const [line = ''] = text.split(' HTTP/', 1);
  const asked = line.indexOf('?');
  return (
    !isBytes(body) && !CODED_RUN.test(body) && (asked < 0 || !CODED_RUN.test(line.slice(asked)))
  );
};

/** Writes the doubts of the request that begins with `text`. `isHarmless` means that its path looks like static content. */
export const putRequestDoubts = (
  text: string,
  isSent: boolean,
  isHarmless: boolean,
  out: DataView,
  base: number,
): void => {
  const isWhole = text.includes('\r\n\r\n');
  const agent = agentIn(text);
  const isBrowser = agent.startsWith('Mozilla/');
  // PUT uploads and the bodies of other methods may be binary. Only POST bodies are expected to be readable.
  const brought = bodyIn(text);
  const body = isSent ? brought : '';
  const isSealedBody =
    body.length >= BODY_BYTES_MIN &&
    (isBytes(body) || isCoded(body) || LONG_NUMBER.test(body)) &&
    !KNOWN_BYTES.test(text) &&
    !isInforming(text, body);
  const pretends = isWhole && isBrowser && !hasLanguage(text);
  const isScripted = TOOL.test(agent);
  // Browsers get their cookies from the server, while other clients make them up. Some cookies are longer than a packet.
  const isNoBrowser = (isWhole && (pretends || agent === '')) || (isBrowser && isScripted);
  const isSealed = isSealedBody || (isNoBrowser && CODED_COOKIE.test(text));
  const isNumbering = isSent && NUMBERS_MACHINE.test(text);
  const isTyped = isSent && ((STATED.test(text) && !isCoded(body)) || isInforming(text, body));
  const isStated =
    isWhole && !isNumbering && (isTyped || (OWN_NAME.test(agent) && isPlain(text, body)));
  const doubts =
    (isWhole && agent === '' && !OBJECT.test(body) ? DOUBT.agentless : 0) |
    (pretends ? DOUBT.pretends : 0) |
    (isSealed ? DOUBT.sealed : 0) |
    (isSealedBody && isHarmless ? DOUBT.misplaced : 0) |
    (isNumbering ? DOUBT.numbersMachine : 0) |
    (text.includes('WebSocket') && SHELL_INSIDE.test(text) ? DOUBT.shell : 0) |
    (text.startsWith('PUT ') ? DOUBT.puts : 0) |
    (DRIVE.test(agent) ? DOUBT.drive : 0) |
    (isSealedBody && pretends && ANY_BYTES.test(text) ? DOUBT.anyBytes : 0) |
    (!isSent && isTellingByAsking(text) ? DOUBT.tellsByAsking : 0) |
    (isStated ? DOUBT.stated : 0) |
    (isScripted ? DOUBT.scripted : 0) |
    (isSealedBody && body.startsWith(STOCK_WORD, STOCK_WORD_AT) ? DOUBT.stockName : 0) |
    (beginsWith(brought, ARCHIVES) || (isSent && hasPackedPart(text)) ? DOUBT.archive : 0);
  if (doubts !== 0) out.setUint32(base + P.doubts, doubts, true);
};

const TYPE = /\r\nContent-Type: *([a-z]+)\/([a-z+.-]+)/i;
const PACKED = /\r\n(?:Content|Transfer)-Encoding:/i;
/** The magic numbers of GIF, PNG, JPEG, RIFF, BMP, icons and TIFF, and the start of SVG. */
const PICTURES = [
  ...['GIF8', '\x89PNG', '\xff\xd8', 'RIFF', 'BM', '\0\0\x01\0', '\0\0\x02\0', 'II*', 'MM\0*'],
  ...['<', '\n<', '\r\n<'],
];

/** Recognises an archive that is sent over raw TCP by its first four bytes. */
export const isArchive = (word: number): boolean =>
  word === 0x504b0304 || word >>> 8 === 0x1f8b08 || word === 0x377abcaf || word === 0x52617221;

const beginsWith = (body: string, beginnings: readonly string[]): boolean =>
  beginnings.some((beginning) => body.startsWith(beginning));

const isMasked = (head: string): boolean => {
  const body = bodyIn(head);
  if (body.length < BODY_BYTES_MIN || !(isBytes(body) || isCoded(body))) return false;
  if (PACKED.test(head)) return false;
  const [, kind = ''] = TYPE.exec(head) ?? [];
  if (kind.toLowerCase() === 'image') return !beginsWith(body, PICTURES);
  return kind.toLowerCase() === 'text';
};

/** `X-Sinkhole: ...`, `Server: sinkhole`, or a page that says so. */
const SINKHOLE = /\r\n(?:X-Sinkhole|Server: *[^\r\n]{0,40}sinkhole)|<title>[^<]{0,40}sinkhole/i;

/** Writes the doubts of the response that begins with `head`, which may be an error response. */
export const putAnswerDoubts = (head: string, out: DataView, base: number): void => {
  const doubts =
    (isMasked(head) ? DOUBT.masked : 0) | (beginsWith(bodyIn(head), ARCHIVES) ? DOUBT.archive : 0);
  if (doubts !== 0) out.setUint32(base + P.doubts, doubts, true);
  const isSinkhole = head.includes('inkhole') && SINKHOLE.test(head);
  if (isSinkhole) out.setUint16(base + P.question, QUESTION.sinkhole, true);
};
