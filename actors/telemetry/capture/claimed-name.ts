/**
 * The names that a host claims in response to LLMNR (RFC 4795) and NetBIOS (RFC 1002, 4.2) queries. A poisoner claims every name in
 * order to collect credentials, while a legitimate host has one or two.
 */
import { PACKET } from '#proto/flow-batch.ts';
import { intrusionCode } from '#proto/intrusions.ts';
import { hashOfLetters, lettersAt } from './letters.ts';

const { offset: P } = PACKET;

const LLMNR = 5_355;
const NETBIOS = 137;
export const isNamePort = (port: number): boolean => port === LLMNR || port === NETBIOS;

const HEADER_BYTES = 12;
const ANSWER = 0x80;
const ERROR = 0x0f;
const COMMAND = 0x78;
const NAME_LETTERS = 64;
/** An encoded NetBIOS name has 32 letters. The last two give the service, such as workstation or file server. */
const CODED_LETTERS = 30;
const OF_MACHINE = /^(?:AA|CA)$/;
/** Browsers look up `wpad` to find a proxy, and no machine has that name. These are its LLMNR and NetBIOS encodings. */
const PROXY = ['wpad\0', `fhfaebee${'ca'.repeat(11)}`] as const;

type Claim = { readonly hash: number; readonly isProxy: boolean };

/** The name that the datagram at `at` claims; undefined for queries, errors and other messages. */
const claimAt = (view: DataView, at: number, end: number, port: number): Claim | undefined => {
  if (end - at < HEADER_BYTES + 4) return undefined;
  const [first, second] = [view.getUint8(at + 2), view.getUint8(at + 3)];
  const isClaim = (first & ANSWER) !== 0 && (first & COMMAND) === 0 && (second & ERROR) === 0;
  if (!isClaim || view.getUint16(at + 6) === 0) return undefined;
  const letters = lettersAt(view, at + HEADER_BYTES, end, NAME_LETTERS);
  const asked = letters.slice(1).toLowerCase();
  const isProxy = PROXY.some((name) => asked.startsWith(name));
  if (port === LLMNR) {
    const name = letters.slice(0, letters.indexOf('\0') + 1).toLowerCase();
    return name === '' ? undefined : { hash: hashOfLetters(name), isProxy };
  }
  const coded = letters.slice(1, 1 + CODED_LETTERS);
  const use = letters.slice(1 + CODED_LETTERS, 3 + CODED_LETTERS);
  return OF_MACHINE.test(use) ? { hash: hashOfLetters(coded), isProxy } : undefined;
};

const PROGRAMS = intrusionCode('programs');
const ODDITIES = intrusionCode('oddities');

/** Writes what the datagram at `at` claims into the record at `base`. */
export const putClaim = (
  view: DataView,
  at: number,
  end: number,
  out: DataView,
  base: number,
): void => {
  const claim = claimAt(view, at, end, out.getUint16(base + P.sourcePort, true));
  if (claim === undefined) return;
  out.setUint8(base + P.intrusion, claim.isProxy ? PROGRAMS : ODDITIES);
  out.setUint32(base + P.nameHash, claim.hash, true);
};
