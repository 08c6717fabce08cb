/**
 * Recognises the message framing of known remote access trojans. Each format has several fields that must agree, so random bytes and
 * legitimate protocols do not match by chance.
 */
import { isPrinted } from './letters.ts';

/** The Gh0st family: a five-letter name, two lengths below 64 KB and 16 MB, and zlib data. */
const NAME_LETTERS = 5;
const PACKED_AT = 13;
const isPackedOrder = (view: DataView, at: number, end: number): boolean => {
  if (end - at < PACKED_AT + 2 || view.getUint16(at + PACKED_AT) !== 0x789c) return false;
  if (view.getUint16(at + 7) !== 0 || view.getUint8(at + 12) !== 0) return false;
  for (let i = at; i < at + NAME_LETTERS; i += 1) if (!isPrinted(view.getUint8(i))) return false;
  return true;
};

/** Some Gh0st variants have names of other lengths. For those, the first length field must equal the size of the message. */
const NAME_LETTERS_MIN = 3;
const NAME_LETTERS_MAX = 16;
const isNamedOrder = (view: DataView, at: number, end: number): boolean => {
  for (let i = at; i < at + NAME_LETTERS_MAX && i + 10 <= end; i += 1) {
    const isLength = i >= at + NAME_LETTERS_MIN && view.getUint32(i, true) === end - at;
    if (isLength && view.getUint16(i + 8) === 0x789c) return true;
    if (!isPrinted(view.getUint8(i))) return false;
  }
  return false;
};

/** Remcos begins with a magic number and the length of the rest. */
const REMCOS = 0x2404ff00;
const isRemcos = (view: DataView, at: number, end: number): boolean =>
  view.getUint32(at) === REMCOS && view.getUint32(at + 4, true) === end - at - 8;

/** njRAT, XWorm and similar trojans send a decimal length, a zero byte, and exactly that many bytes. */
const DIGITS_MAX = 7;
const COUNTED_BYTES_MIN = 8;
const isCounted = (view: DataView, at: number, end: number): boolean => {
  let bytes = 0;
  for (let i = at; i < Math.min(end, at + DIGITS_MAX); i += 1) {
    const digit = view.getUint8(i) - 0x30;
    if (digit === -0x30) return bytes >= COUNTED_BYTES_MIN && bytes === end - i - 1;
    if (digit < 0 || digit > 9) return false;
    bytes = 10 * bytes + digit;
  }
  return false;
};

/** DanaBot begins with three numbers of eight bytes: a length, a random one, and the sum of both. */
const SUMMED_BYTES = 24;
const isSummed = (view: DataView, at: number, end: number): boolean => {
  if (end - at < SUMMED_BYTES || view.getUint32(at + 4) !== 0) return false;
  const length = view.getUint32(at, true);
  const random = view.getUint32(at + 8, true);
  return length > 0 && random > 0 && (length + random) >>> 0 === view.getUint32(at + 16, true);
};

/** Whether the message at `at`, captured up to `end`, has one of these formats. It must have at least 8 bytes. */
export const isStockFrame = (view: DataView, at: number, end: number): boolean =>
  isPackedOrder(view, at, end) ||
  isNamedOrder(view, at, end) ||
  isRemcos(view, at, end) ||
  isCounted(view, at, end) ||
  isSummed(view, at, end);
