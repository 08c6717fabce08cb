/**
 * Recognises logins over UDP: SIP registrations (RFC 3261, 22), Kerberos tickets (RFC 4120, 5.9) and IPMI sessions (IPMI 2.0, 13.20
 * to 13.24). As with web forms, only a hash of the attempt is kept, and 1 for a rejection.
 */
import { SIP, SNMP } from '#proto/service-ports.ts';
import { BER, valueAt } from './ber.ts';
import { hashOfLetters, lettersAt } from './letters.ts';

export const KERBEROS_PORT = 88;
const BOARD = 623;
export const isLoginPort = (port: number): boolean =>
  port === SIP || port === KERBEROS_PORT || port === SNMP || port === BOARD;

const SIP_BYTES = 1_024;
/** The answer to a challenge; the first request of a telephone has none, and is always refused. */
const CREDENTIALS = /\r\n(?:Proxy-)?Authorization:[^\r\n]*\bresponse="?(\w{8,64})/i;
const SIP_REFUSAL = /^SIP\/2\.0 40[1347] /;
/** The password was right but the nonce had expired (RFC 7616, 3.3), which is normal for phones and recorders that reconnect. */
export const STALE = /\bstale="?true/i;

const AS_REQUEST = 0x6a;
const ERROR = 0x7e;
const ERROR_BYTES = 96;
/** The prefix of a Kerberos error code: element [6], a one-byte integer. */
const CODE = [0xa6, 0x03, 0x02, 0x01] as const;
/** Unknown principal, locked account, and wrong password. */
const REFUSALS: ReadonlySet<number> = new Set([6, 18, 24]);

/** Whether the Kerberos message at `at` refuses a name or a password. */
export const isRefusedTicket = (view: DataView, at: number, end: number): boolean => {
  if (at >= end || view.getUint8(at) !== ERROR) return false;
  const last = Math.min(end, at + ERROR_BYTES) - CODE.length;
  for (let i = at; i < last; i += 1) {
    if (CODE.every((byte, k) => view.getUint8(i + k) === byte)) {
      return REFUSALS.has(view.getUint8(i + CODE.length));
    }
  }
  return false;
};

const TEXT = 0x04;
/** In SNMP versions 1 and 2, the community string is the password (RFC 1157, 4.1). */
const communityAt = (view: DataView, at: number, end: number): number => {
  // The version comes first, and takes three bytes.
  const nameAt = valueAt(view, at) + 3;
  if (nameAt + 2 > end || view.getUint8(nameAt) !== TEXT) return 0;
  return hashOfLetters(lettersAt(view, nameAt + 2, end, view.getUint8(nameAt + 1)));
};

/** An RMCP header, followed by an IPMI 2.0 session header. */
const BOARD_HEAD = 0x0600_ff07;
const BOARD_SESSION = 0x06;
const KIND_AT = 5;
const BOARD_BYTES_MIN = 18;
/** The client and the BMC take turns to prove that they know the password (RAKP). */
const PROOFS: ReadonlySet<number> = new Set([0x12, 0x14]);
const ANSWERS: ReadonlySet<number> = new Set([0x13, 0x15]);
/** Unknown user name, and invalid integrity check value. */
const BOARD_REFUSALS: ReadonlySet<number> = new Set([0x0d, 0x0f]);

const boardLoginAt = (view: DataView, at: number, end: number): number => {
  if (end - at < BOARD_BYTES_MIN || view.getUint8(at + 4) !== BOARD_SESSION) return 0;
  const kind = view.getUint8(at + KIND_AT);
  if (PROOFS.has(kind)) return hashOfLetters(lettersAt(view, at, end, SIP_BYTES));
  return ANSWERS.has(kind) && BOARD_REFUSALS.has(view.getUint8(at + 17)) ? 1 : 0;
};

/** Returns a hash of the login attempt in the datagram at `at`, 1 for a rejected login, and 0 otherwise. */
export const datagramLoginAt = (view: DataView, at: number, end: number): number => {
  if (end - at < 8) return 0;
  const first = view.getUint8(at);
  if (first === AS_REQUEST) return hashOfLetters(lettersAt(view, at, end, SIP_BYTES));
  if (first === ERROR) return isRefusedTicket(view, at, end) ? 1 : 0;
  if (first === BER.sequence) return communityAt(view, at, end);
  if (view.getUint32(at) === BOARD_HEAD) return boardLoginAt(view, at, end);
  const text = lettersAt(view, at, end, SIP_BYTES);
  if (SIP_REFUSAL.test(text)) return STALE.test(text) ? 0 : 1;
  const response = CREDENTIALS.exec(text)?.[1];
  return response === undefined ? 0 : hashOfLetters(response);
};
