/**
 * Parses the question of a DNS message (RFC 1035, 4.1). Of the name, only the registered domain, the length of the part below it and
 * a hash are kept. A tunnel needs long names, and always new ones.
 */
import { DOMAIN_LETTERS, PACKET, QUESTION } from '#proto/flow-batch.ts';
import { isCheapName } from './cheap-names.ts';
import { kindOfDomain } from './domain-kinds.ts';

const { offset: P } = PACKET;

export const DNS_PORT = 53;
const HEADER_BYTES = 12;
const NAME_BYTES_MAX = 255;
const LABEL_BYTES_MAX = 63;
const NO_SUCH_NAME = 3;

/** Types by which clients find hosts, mail and services: A, NS, CNAME, SOA, PTR, MX, AAAA, SRV, DS, SVCB, HTTPS. */
const USUAL: ReadonlySet<number> = new Set([1, 2, 5, 6, 12, 15, 28, 33, 43, 64, 65]);
/** Below these, names are registered under many countries. */
const SHARED = new Set(['ac', 'co', 'com', 'edu', 'go', 'gov', 'ne', 'net', 'or', 'org']);

/** Whether names are registered below the country that follows, as in `co.uk`. */
export const isSharedEnding = (label: string): boolean => label.length <= 3 && SHARED.has(label);

const lower = (byte: number): number => (byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte);

/** Where the labels of a name begin: the last three, the newest first. Reused, since a flood has many. */
const labels = { count: 0, last: 0, second: 0, third: 0 };

/** Offset of the byte that ends the name; -1 where it is none, or the capture ended within it. */
const walk = (view: DataView, at: number, end: number): number => {
  labels.count = 0;
  for (let next = at; next < end && next - at < NAME_BYTES_MAX; ) {
    const bytes = view.getUint8(next);
    if (bytes === 0) return next;
    if (bytes > LABEL_BYTES_MAX) return -1;
    labels.third = labels.second;
    labels.second = labels.last;
    labels.last = next;
    labels.count += 1;
    next += 1 + bytes;
  }
  return -1;
};

const textOf = (view: DataView, at: number): string => {
  let text = '';
  for (let i = at + 1; i <= at + view.getUint8(at); i += 1) {
    text += String.fromCharCode(lower(view.getUint8(i)));
  }
  return text;
};

/** The last label of a registered name has no digits, but for those in other scripts. */
const TOP_BYTES_MAX = 18;

const isRegistered = (view: DataView): boolean => {
  const { last } = labels;
  const end = last + view.getUint8(last);
  if (end - last > TOP_BYTES_MAX) return false;
  for (let i = last + 1; i <= end; i += 1) {
    const byte = view.getUint8(i);
    if (byte >= 0x30 && byte <= 0x39) return textOf(view, last).startsWith('xn--');
  }
  return true;
};

/** `nameEnd`: where nobody has registered anything, all of it is below the root. */
const domainAt = (view: DataView, nameEnd: number): number => {
  const { count, second, third } = labels;
  if (!isRegistered(view)) return nameEnd;
  const isShared = count > 2 && view.getUint8(second) <= 3 && isSharedEnding(textOf(view, second));
  return isShared ? third : second;
};

const DOT = DOMAIN_LETTERS.indexOf('.') + 1;
const DASH = DOMAIN_LETTERS.indexOf('-') + 1;
/** By byte; what is not in the alphabet reads as a dash. */
const DIGITS = Uint8Array.from(
  { length: 256 },
  (_, byte) => DOMAIN_LETTERS.indexOf(String.fromCharCode(lower(byte))) + 1 || DASH,
);

/** Six letters of the domain from its letter `from` on, as one number (see `domainText`). */
const packed = (view: DataView, domain: number, end: number, from: number): number => {
  let number = 0;
  let label = domain + 1 + view.getUint8(domain);
  for (let i = domain + 1; i < domain + 1 + from + 6; i += 1) {
    const isDot = i === label && i < end;
    if (isDot) label += 1 + view.getUint8(i);
    const digit = i >= end ? 0 : isDot ? DOT : DIGITS[view.getUint8(i)]!;
    if (i > domain + from) number = number * (DOMAIN_LETTERS.length + 1) + digit;
  }
  return number;
};

const hashOf = (view: DataView, from: number, to: number): number => {
  let hash = 0x811c9dc5;
  for (let i = from; i < to; i += 1) hash = Math.imul(hash ^ lower(view.getUint8(i)), 0x01000193);
  return hash >>> 0;
};

const isArpa = (view: DataView): boolean =>
  view.getUint8(labels.last) === 4 && textOf(view, labels.last) === 'arpa';

const ADDRESSES: ReadonlySet<number> = new Set([1, 28]);

/** Only answers are asked what a name has cost. */
const costOf = (view: DataView, domain: number, type: number, question: number): number => {
  if ((question & QUESTION.answer) === 0 || !ADDRESSES.has(type)) return 0;
  return isCheapName(textOf(view, domain), textOf(view, labels.last)) ? QUESTION.cheap : 0;
};

/** Writes what the message at `at` asks into the record at `base`; what is no question leaves nothing there. */
export const putQuestion = (
  view: DataView,
  at: number,
  end: number,
  out: DataView,
  base: number,
): void => {
  const nameAt = at + HEADER_BYTES;
  if (nameAt > end || view.getUint16(at + 4) !== 1) return;
  const nameEnd = walk(view, nameAt, end);
  // A single label belongs to the own network, and addresses are looked up by number.
  if (nameEnd < 0 || labels.count < 2 || isArpa(view)) return;
  const domain = domainAt(view, nameEnd);
  const flags = view.getUint16(at + 2);
  let question: number = QUESTION.asked;
  const isTyped = nameEnd + 3 <= end;
  if (isTyped && !USUAL.has(view.getUint16(nameEnd + 1))) question |= QUESTION.unusual;
  if ((flags & 0x8000) !== 0) question |= QUESTION.answer;
  if ((flags & 0x000f) === NO_SUCH_NAME) question |= QUESTION.noSuchName;
  const [head, tail] = [packed(view, domain, nameEnd, 0), packed(view, domain, nameEnd, 6)];
  question |= kindOfDomain(head, tail);
  if (isTyped) question |= costOf(view, domain, view.getUint16(nameEnd + 1), question);
  out.setUint32(base + P.domainHead, head, true);
  out.setUint32(base + P.domainTail, tail, true);
  out.setUint32(base + P.nameHash, hashOf(view, nameAt, domain), true);
  out.setUint8(base + P.nameBytes, Math.min(255, domain - nameAt));
  out.setUint16(base + P.question, question, true);
};
