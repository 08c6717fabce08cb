/** Parses a TLS ClientHello (RFC 8446, 4.1.2), as far as it shows which server the client wants. */
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { PACKET } from '#proto/flow-batch.ts';
import { kindOfServer } from './server-name.ts';

/** The session id follows the record header, the message header, the version and the random bytes. */
const SESSION_AT = 5 + 4 + 2 + 32;
const SERVER_NAME = 0;
/** Which protocols the client speaks over TLS (RFC 7301, 3.1). */
const PROTOCOLS = 16;
const EXTENSIONS_MAX = 64;

/** The first cipher suite is GREASE (RFC 8701) in Chrome and Safari, AES-128 in Firefox, and AES-256 or an old one in libraries. */
const MEANS_NOTHING = 0x0a0a;
const SHORTEST_KEY = 0x1301;
const NEWEST_KEYS = 0x13;
const KEYS_MAX = 64;

/** Whether the cipher suites are unlike those of any browser. A snap length of 140 bytes keeps most of the list. */
const isToolAt = (view: DataView, at: number, end: number): boolean => {
  const sessionAt = at + SESSION_AT;
  if (sessionAt >= end) return false;
  const keysAt = sessionAt + 1 + view.getUint8(sessionAt);
  if (keysAt + 4 > end) return false;
  const first = view.getUint16(keysAt + 2);
  if ((first & 0x0f0f) === MEANS_NOTHING || first === SHORTEST_KEY) return false;
  const keysEnd = Math.min(end - 1, keysAt + 2 + Math.min(view.getUint16(keysAt), 2 * KEYS_MAX));
  for (let key = keysAt + 2; key < keysEnd; key += 2) {
    if (view.getUint8(key) === NEWEST_KEYS) return true;
  }
  return false;
};

/** Where the extensions begin; beyond `end` where the capture left them out. */
const extensionsAt = (view: DataView, at: number, end: number): number => {
  let next = at + SESSION_AT;
  if (next >= end) return end;
  next += 1 + view.getUint8(next);
  if (next + 2 > end) return end;
  next += 2 + view.getUint16(next);
  if (next >= end) return end;
  return next + 1 + view.getUint8(next);
};

/** Returns the clues of the ClientHello at `at`, captured up to `end`, and writes its doubts into the record at `base`. */
export const helloAt = (
  view: DataView,
  at: number,
  end: number,
  out: DataView,
  base: number,
): number => {
  const helloEnd = at + 5 + view.getUint16(at + 3);
  const doubts =
    (isToolAt(view, at, Math.min(end, helloEnd)) ? DOUBT.tool : 0) |
    (helloEnd > end ? DOUBT.halfHello : 0);
  if (doubts !== 0) out.setUint32(base + PACKET.offset.doubts, doubts, true);
  // With post-quantum keys a hello is longer than a segment, but its server name is usually in the first.
  const seenEnd = Math.min(end, helloEnd);
  let next = extensionsAt(view, at, seenEnd);
  // Skip the length of the extensions. A hello without extensions has no server name either.
  next += 2;
  let isNameless = true;
  let isBlunt = true;
  for (let i = 0; i < EXTENSIONS_MAX && next + 4 <= seenEnd; i += 1) {
    const type = view.getUint16(next);
    if (type === SERVER_NAME) {
      isNameless = false;
      const nameEnd = Math.min(helloEnd, next + 4 + view.getUint16(next + 2));
      if (nameEnd > end) break;
      out.setUint16(base + PACKET.offset.question, kindOfServer(view, next + 4, nameEnd), true);
    }
    if (type === PROTOCOLS) isBlunt = false;
    next += 4 + view.getUint16(next + 2);
  }
  if (helloEnd > end) return CLUE.hello;
  if (isBlunt) out.setUint32(base + PACKET.offset.doubts, DOUBT.blunt | DOUBT.tool, true);
  return CLUE.hello | (isNameless ? CLUE.nameless : 0);
};
