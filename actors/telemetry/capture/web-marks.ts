/**
 * Classifies a web request by what it costs its server, and by whether a person is likely to read the response, as bits of
 * PACKET_MARK.
 */
import { PACKET_MARK, SPEECH, UNFINISHED } from '#proto/flow-batch.ts';
import { lettersAt, webTextAt } from './letters.ts';

/** A request for the home page. Floods add a random query to bypass caches. */
const HOME_PAGE = /^(?:GET|HEAD) \/[ ?]/;

const REQUEST_BYTES = 1_460;
const ANSWER_BYTES = 512;

/** A Range header with this many parts is costly for the server, and no real client needs it (CVE-2011-3192). */
const PARTS = /\nrange: ?bytes=(?:\d{0,9}-\d{0,9},){40}/i;
/** A long run of slashes, which is costly for the server to process (CVE-1999-0107). */
const SLASHES = /^\w{3,7} \/{200}/;
const LINES_MIN = 16;

/** Detects a header that is repeated many times (CVE-1999-1199): the last complete lines are all the same. */
const isRepeated = (text: string): boolean => {
  let end = text.lastIndexOf('\r\n');
  while (end > 1 && text[end - 1] === '\n') end -= 2;
  let from = text.lastIndexOf('\r\n', end - 1);
  const line = text.slice(from, end);
  for (let lines = 1; lines < LINES_MIN; lines += 1) {
    from -= line.length;
    if (from < 0 || !text.startsWith(line, from)) return false;
  }
  return line.length > 2;
};

/** Headers that a proxy adds (RFC 7239, 5, and older conventions). A proxy serves many clients, and caches images itself. */
const PASSED_ON = /\n(?:x-forwarded-for|forwarded|via|cf-connecting-ip|x-real-ip):/i;
/** The opening handshake of a WebSocket (RFC 6455, 4.1). One for the home page still counts as such, because any flood can add the header. */
const WEB_SOCKET = /\nupgrade: ?websocket/i;
/** An HTML page, whose assets a browser requests next. */
const PAGE = /\r\ncontent-type: ?text\/html/i;
/** The statuses with which an overloaded application or its proxy answers. */
const FAILURE = /^HTTP\/1\.[01] 50[0234]/;
const THROTTLED = /^HTTP\/1\.[01] 429/;

/** A segment with a single header. Browsers send all headers at once. */
const HEADER = /^[a-z][\w-]{0,40}: ?[^\r\n]{0,80}\r\n$/i;
const HEADER_BYTES_MAX = 124;
const CR = 0x0d;
const isHeaderAlone = (view: DataView, at: number, end: number): boolean =>
  end - at <= HEADER_BYTES_MAX &&
  end - at > 4 &&
  view.getUint8(end - 2) === CR &&
  HEADER.test(lettersAt(view, at, end, HEADER_BYTES_MAX));

const BODY_LENGTH = /\r\ncontent-length: *(\d{1,15})/i;

/** What the server has to wait for after a segment of `bytes` that begins a request with `text`; one of UNFINISHED. */
export const unfinishedOf = (text: string, bytes: number): number => {
  const headEnd = text.indexOf('\r\n\r\n');
  // The end of the headers may lie beyond the text, if long cookies fill it or a snap length has cut it.
  const isWhole = text.length === bytes && bytes < REQUEST_BYTES;
  if (headEnd < 0) return isWhole ? UNFINISHED.midway : UNFINISHED.no;
  const length = BODY_LENGTH.exec(text);
  const bodyBytes = bytes - headEnd - 4;
  if (length === null || length.index >= headEnd || Number(length[1]) <= bodyBytes)
    return UNFINISHED.no;
  return bodyBytes === 0 ? UNFINISHED.beforeBody : UNFINISHED.midway;
};

export const webMarksAt = (
  view: DataView,
  at: number,
  end: number,
  speech: number,
  text: string = webTextAt(view, at, end, speech),
): number => {
  if (speech === SPEECH.webAnswer || speech === SPEECH.webError) {
    return (
      (PAGE.test(text.slice(0, ANSWER_BYTES)) ? PACKET_MARK.page : 0) |
      (FAILURE.test(text) ? PACKET_MARK.failure : 0) |
      (THROTTLED.test(text) ? PACKET_MARK.throttled : 0)
    );
  }
  if (speech === SPEECH.other) return isHeaderAlone(view, at, end) ? PACKET_MARK.parts : 0;
  if (speech !== SPEECH.webRequest) return 0;
  const head = text.slice(0, REQUEST_BYTES);
  return (
    (WEB_SOCKET.test(head) ? PACKET_MARK.webSocket : 0) |
    (HOME_PAGE.test(head) ? PACKET_MARK.homePage : 0) |
    (PARTS.test(head) || SLASHES.test(head) || isRepeated(head) ? PACKET_MARK.parts : 0) |
    (PASSED_ON.test(head) ? PACKET_MARK.passedOn : 0)
  );
};
