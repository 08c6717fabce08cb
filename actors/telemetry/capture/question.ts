/**
 * Parses the question of a DNS message (RFC 1035, 4.1). Of the name, only the registered domain, the length of the part below it and
 * a hash are kept. A tunnel needs long names, and always new ones.
 */
import { DOMAIN_LETTERS, PACKET, QUESTION } from '#proto/flow-batch.ts';
import { isCheapName } from './cheap-names.ts';
import { confirmedKind, kindOfDomain } from './domain-kinds.ts';

const { offset: P } = PACKET;

export const DNS_PORT = 53;
const HEADER_BYTES = 12;
const NAME_BYTES_MAX = 255;
const LABEL_BYTES_MAX = 63;
const NO_SUCH_NAME = 3;

/** Types by which clients find hosts, mail and services: A, NS, CNAME, SOA, PTR, MX, AAAA, SRV, DS, SVCB, HTTPS. */
const USUAL: ReadonlySet<number> = new Set([1, 2, 5, 6, 12, 15, 28, 33, 43, 64, 65]);
/** Second-level labels under which many countries register domains. */
const SHARED = new Set(['ac', 'co', 'com', 'edu', 'go', 'gov', 'ne', 'net', 'or', 'org']);

/** Whether the label is a public second-level domain, such as the `co` of `co.uk`. */
export const isSharedEnding = (label: string): boolean => label.length <= 3 && SHARED.has(label);

const lower = (byte: number): number => (byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte);

/** The offsets of the last three labels of a name. The object is reused, because a flood has many names. */
const labels = { count: 0, last: 0, second: 0, third: 0 };

/** Returns the offset of the byte that ends the name, or -1 if the name is invalid or cut off. */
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

/** The labels from `at` to the end of the name, with dots between them. */
const nameFrom = (view: DataView, at: number): string =>
  at === labels.last
    ? textOf(view, at)
    : `${textOf(view, at)}.${nameFrom(view, at + 1 + view.getUint8(at))}`;

/** A real top-level domain is short and has no digits, unless it is internationalised (`xn--`). */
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

/** Returns the offset of the registered domain, or `nameEnd` if the top-level domain cannot be a real one. */
const domainAt = (view: DataView, nameEnd: number): number => {
  const { count, second, third } = labels;
  if (!isRegistered(view)) return nameEnd;
  const isShared = count > 2 && view.getUint8(second) <= 3 && isSharedEnding(textOf(view, second));
  return isShared ? third : second;
};

const DOT = DOMAIN_LETTERS.indexOf('.') + 1;
const DASH = DOMAIN_LETTERS.indexOf('-') + 1;
/** Maps each byte to its digit. Bytes outside the alphabet map to the dash. */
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

/** Only responses to address queries are checked for throwaway domains. */
const costOf = (view: DataView, domain: number, type: number, question: number): number => {
  if ((question & QUESTION.answer) === 0 || !ADDRESSES.has(type)) return 0;
  return isCheapName(textOf(view, domain), textOf(view, labels.last)) ? QUESTION.cheap : 0;
};

/** Writes the question of the message at `at` into the record at `base`. Writes nothing if there is no usable question. */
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
  // Skip single labels, which belong to the local network, and reverse lookups.
  if (nameEnd < 0 || labels.count < 2 || isArpa(view)) return;
  const domain = domainAt(view, nameEnd);
  const flags = view.getUint16(at + 2);
  let question: number = QUESTION.asked;
  const isTyped = nameEnd + 3 <= end;
  if (isTyped && !USUAL.has(view.getUint16(nameEnd + 1))) question |= QUESTION.unusual;
  if ((flags & 0x8000) !== 0) question |= QUESTION.answer;
  else if ((flags & 0x0100) === 0) question |= QUESTION.iterative;
  if ((flags & 0x000f) === NO_SUCH_NAME) question |= QUESTION.noSuchName;
  const [head, tail] = [packed(view, domain, nameEnd, 0), packed(view, domain, nameEnd, 6)];
  question |= kindOfDomain(head, tail);
  if ((question & QUESTION.maker) !== 0) question = confirmedKind(question, nameFrom(view, domain));
  if (isTyped) question |= costOf(view, domain, view.getUint16(nameEnd + 1), question);
  out.setUint32(base + P.domainHead, head, true);
  out.setUint32(base + P.domainTail, tail, true);
  out.setUint32(base + P.nameHash, hashOf(view, nameAt, domain), true);
  out.setUint8(base + P.nameBytes, Math.min(255, domain - nameAt));
  out.setUint16(base + P.question, question, true);
};
