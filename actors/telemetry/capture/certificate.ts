/**
 * Suspicious properties of a TLS server's certificate (RFC 5280, 4.1): it is self-signed, because issuer and subject are the same,
 * or it has the default name of a known tool.
 */
import { DOUBT } from '#proto/doubts.ts';
import { lettersAt } from './letters.ts';

const HELLO_BYTES = 4;
const CERTIFICATE = 11;
const HANDSHAKE = 0x16;
const MESSAGES_MAX = 4;
const SEQUENCE = 0x30;
const VERSION = 0xa0;

/** Returns the value offset and the end of the DER element at `at`. Both lie past the capture if its header is cut off. */
const elementAt = (
  view: DataView,
  at: number,
  end: number,
): readonly [value: number, next: number] => {
  if (at + 4 > end) return [end, end + 1];
  const first = view.getUint8(at + 1);
  if (first < 0x80) return [at + 2, at + 2 + first];
  if (first === 0x81) return [at + 3, at + 3 + view.getUint8(at + 2)];
  return [at + 4, at + 4 + view.getUint16(at + 2)];
};

/** Default certificate names of remote access trojans and of OpenSSL. */
const STOCK_NAMES =
  /(?:Async|Dc|Venom|Bit|Xeno|Pandora|Warzone) ?RAT|Quasar Server|Orcus Server|Cobalt ?Strike|Internet Widgits/i;
const NAME_BYTES = 300;

/** DOUBT bits for a self-signed certificate with this subject name. */
export const doubtsOfSelfMade = (owner: string): number =>
  DOUBT.selfMade | (STOCK_NAMES.test(owner) ? DOUBT.stockName : 0);

/** Compares the issuer with the subject. Both names must have been captured in full. */
const doubtsOfNames = (view: DataView, at: number, end: number): number => {
  const [signed] = elementAt(view, at, end);
  let [next] = elementAt(view, signed, end);
  if (next >= end || view.getUint8(at) !== SEQUENCE) return 0;
  if (view.getUint8(next) === VERSION) next = elementAt(view, next, end)[1];
  // Skip the serial number and the signature algorithm.
  next = elementAt(view, next, end)[1];
  const issuer = elementAt(view, next, end)[1];
  const validity = elementAt(view, issuer, end)[1];
  const owner = elementAt(view, validity, end)[1];
  const subject = elementAt(view, owner, end)[1];
  const bytes = validity - issuer;
  if (subject > end || subject - owner !== bytes) return 0;
  for (let i = 0; i < bytes; i += 1) {
    if (view.getUint8(issuer + i) !== view.getUint8(owner + i)) return 0;
  }
  return doubtsOfSelfMade(lettersAt(view, issuer, validity, NAME_BYTES));
};

/** DOUBT bits for the TLS records at `at`, which begin with a ServerHello. */
export const certificateDoubtsAt = (view: DataView, at: number, end: number): number => {
  let record = at;
  let message = at + 5;
  for (let i = 0; i < MESSAGES_MAX && message + HELLO_BYTES + 10 < end; i += 1) {
    // The first certificate follows the length of the chain and its own length.
    if (view.getUint8(message) === CERTIFICATE) return doubtsOfNames(view, message + 10, end);
    message += HELLO_BYTES + view.getUint8(message + 1) * 65_536 + view.getUint16(message + 2);
    const recordEnd = record + 5 + view.getUint16(record + 3);
    if (message < recordEnd) continue;
    if (recordEnd + 5 > end || view.getUint8(recordEnd) !== HANDSHAKE) return 0;
    record = recordEnd;
    message = record + 5;
  }
  return 0;
};
