/**
 * Hashes a client's short messages in protocols other than HTTP and TLS. A guesser cannot avoid changing them, while a program with an
 * outdated password sends the same ones again. Only the hashes are kept.
 */
import { PACKET } from '#proto/flow-batch.ts';
import { BER, ldapOperationAt, valueAt } from './ber.ts';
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

const FNV_BASIS = 0x811c9dc5;

/** The same as `hashOfLetters`, without decoding the bytes first, which would take most of the time. It continues the hash `before`. */
const hashAt = (view: DataView, at: number, end: number, before = FNV_BASIS): number => {
  let hash = before;
  for (let i = at; i < end; i += 1) hash = Math.imul(hash ^ view.getUint8(i), 0x01000193);
  return hash >>> 0 || 1;
};

const CONNECT = 0x10;
const CONNECT_BYTES_MIN = 14;
/** The beginnings of the protocol's name: "MQTT", and "MQIsdp" in version 3.1. */
const MQTT_NAMES: ReadonlySet<number> = new Set([0x00044d51, 0x00064d51]);
const WITH_PROPERTIES = 5;
/** In a length of MQTT, this bit announces another byte. */
const LONG_FORM = 0x80;

/**
 * Hashes an MQTT CONNECT (MQTT 5, 3.1) without its client identifier, which many programs draw anew for each connection, and without
 * its length, which follows from that. Returns 0 for any other message.
 */
const hashOfConnect = (view: DataView, at: number, end: number): number => {
  if (view.getUint8(at) !== CONNECT || end - at < CONNECT_BYTES_MIN) return 0;
  const nameAt = at + (view.getUint8(at + 1) < LONG_FORM ? 2 : 3);
  if (!MQTT_NAMES.has(view.getUint32(nameAt))) return 0;
  const versionAt = nameAt + 2 + view.getUint16(nameAt);
  // The version is followed by the flags and the keep-alive interval.
  let idAt = versionAt + 4;
  if (idAt + 2 > end) return 0;
  if (view.getUint8(versionAt) === WITH_PROPERTIES) {
    const propertyBytes = view.getUint8(idAt);
    idAt += 1 + propertyBytes;
    if (propertyBytes >= LONG_FORM || idAt + 2 > end) return 0;
  }
  const restAt = idAt + 2 + view.getUint16(idAt);
  return restAt > end ? 0 : hashAt(view, restAt, end, hashAt(view, nameAt, idAt));
};

/** The most bytes of a message's length, and of its number. */
const FIELD_BYTES_MAX = 4;
/** The two highest bits of a tag give its class, and all operations of LDAP have the class APPLICATION. */
const APPLICATION = 1;

/** Hashes the operation of an LDAP message (RFC 4511, 4.1.1) without its number, which clients count up. Returns 0 for any other message. */
const hashOfOperation = (view: DataView, at: number, end: number): number => {
  if (view.getUint8(at) !== BER.sequence || at + 2 > end) return 0;
  const operationAt = ldapOperationAt(view, at, end);
  if (operationAt < 0) return 0;
  const numberAt = valueAt(view, at);
  if (Math.max(numberAt - at - 2, operationAt - numberAt - 2) > FIELD_BYTES_MAX) return 0;
  return view.getUint8(operationAt) >> 6 === APPLICATION ? hashAt(view, operationAt, end) : 0;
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
  const last = at + bytes;
  if (bytes > MESSAGE_BYTES_MAX || last > end) return;
  const hash =
    hashOfConnect(view, at, last) || hashOfOperation(view, at, last) || hashAt(view, at, last);
  out.setUint32(base + P.domainHead, hash, true);
  if (namesUser(view, at, bytes)) out.setUint32(base + P.domainTail, hash, true);
};
