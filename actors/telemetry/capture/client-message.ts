/**
 * Hashes a client's short messages in protocols other than HTTP and TLS. A guesser cannot avoid changing them, while a program with an
 * outdated password sends the same ones again. Only the hashes are kept.
 */
import { PACKET } from '#proto/flow-batch.ts';
import { wordOf } from './letters.ts';

const { offset: P } = PACKET;

/** Enough for a login with a long name, such as that of an LDAP entry. Hashing bulk data would be wasted work. */
const MESSAGE_BYTES_MAX = 256;

/** FTP and POP3 send the user name in a message of its own (RFC 959, 4.1.1; RFC 1939, 7). Their commands ignore case. */
const USER = wordOf('user');
const LOWER_CASE = 0x20202020;
const SPACE = 0x20;

const namesUser = (view: DataView, at: number, bytes: number): boolean =>
  bytes > 5 && (view.getUint32(at) | LOWER_CASE) === USER && view.getUint8(at + 4) === SPACE;

/** The same as `hashOfLetters`, without decoding the bytes first, which would take most of the time. */
const hashAt = (view: DataView, at: number, end: number): number => {
  let hash = 0x811c9dc5;
  for (let i = at; i < end; i += 1) hash = Math.imul(hash ^ view.getUint8(i), 0x01000193);
  return hash >>> 0 || 1;
};

/** Writes the hashes of the payload of `bytes` at `at`, which was captured up to `end`, into the record at `base`. */
export const putMessage = (
  view: DataView,
  at: number,
  bytes: number,
  end: number,
  out: DataView,
  base: number,
): void => {
  if (bytes > MESSAGE_BYTES_MAX || at + bytes > end) return;
  const hash = hashAt(view, at, at + bytes);
  out.setUint32(base + P.domainHead, hash, true);
  if (namesUser(view, at, bytes)) out.setUint32(base + P.domainTail, hash, true);
};
