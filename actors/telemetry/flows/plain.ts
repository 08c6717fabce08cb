/**
 * The fast path for plain lines, which nearly all tables have: numbers with decimal points, and no quotes. Numbers are parsed in one
 * pass without creating strings, because nearly half of the time for a table is spent here. Other lines fall back to `numbers.ts`,
 * which handles every form.
 */
import { FEATURE_COUNT } from '#proto/flow-batch.ts';
import type { Layout } from './layout.ts';
import type { Notation } from './survey.ts';
import { RATES, TIMES } from './units.ts';

export type PlainLines = {
  /** Fills in `vector` and `texts` from a plain line. Returns false if the line is not plain or has an invalid number. */
  read(line: string, vector: Float32Array): boolean;
  /** Like `read`, for the bytes from `from` up to `to`. The byte at `to` must not belong to any line. */
  readAt(bytes: Buffer, from: number, to: number, vector: Float32Array): boolean;
  /** The text cells of the last line, by column. */
  readonly texts: readonly string[];
};

const CHARS_MAX = 8_192;

/** Powers of ten that doubles hold exactly: one division or product by them is rounded once, as `Number` rounds. */
const POWERS = Float64Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));

/** Well within the range of a Float32. */
const SINGLE_MAX = 1e38;

/** Exact for up to 15 digits, which a double always holds. */
const scaled = (digits: number, exponent: number): number =>
  exponent === 0 ? digits : exponent < 0 ? digits / POWERS[-exponent]! : digits * POWERS[exponent]!;

/** The kinds of columns that are not features. */
const [IGNORED, TEXT] = [-1, -2];

const kindsOf = ({ columns }: Layout): Int16Array | undefined => {
  const kinds = new Int16Array(columns.count).fill(IGNORED);
  const { source, destination, timestamp, label } = columns;
  for (const column of [source, destination, timestamp, label]) {
    if (column !== -1) kinds[column] = TEXT;
  }
  for (const [feature, column] of columns.features.entries()) {
    if (column === -1) continue;
    // A column that serves two purposes needs the general parser.
    if (kinds[column] !== IGNORED) return undefined;
    kinds[column] = feature;
  }
  return kinds;
};

/** Parses the exponent after the E at `from`, and stores the offset after it in `end`. Returns NaN if it has no digits. */
const powerAt = (view: DataView, from: number, end: Int32Array): number => {
  const sign = view.getUint8(from + 1);
  const isNegative = sign === 0x2d;
  const first = isNegative || sign === 0x2b ? from + 2 : from + 1;
  let at = first;
  let value = 0;
  for (let digit = view.getUint8(at) - 0x30; digit >= 0 && digit <= 9; ) {
    value = value * 10 + digit;
    at += 1;
    digit = view.getUint8(at) - 0x30;
  }
  end[0] = at;
  if (at === first) return Number.NaN;
  return isNegative ? -value : value;
};

/** Digits are read four at a time, as a 32-bit word. XOR with `CHARS` gives their values, and adding `BEYOND` flags non-digits. */
const WORD = 4;
const CHARS = 0x30303030;
const BEYOND = 0x76767676;
const HIGH_BITS = 0x80808080 | 0;

/** Counts the leading digits of a word that has been XORed with `CHARS`. */
const digitsIn = (word: number): number => {
  const others = ((word + BEYOND) | word) & HIGH_BITS;
  return others === 0 ? WORD : (31 - Math.clz32(others & -others)) >> 3;
};

/** The value of the word's first `count` digits. `count` must be at least 1. */
const wholeOf = (word: number, count: number): number => {
  const digits = word << (8 * (WORD - count));
  const pairs = Math.imul(digits, 10) + (digits >>> 8);
  return (pairs & 0xff) * 100 + ((pairs >>> 16) & 0xff);
};

/** Below this value, four more digits still fit exactly into a double. */
const DIGITS_ENOUGH = 1e11;
const WHOLE_PLACES_MAX = 15;

/**
 * Parses the number at `from`, times `unit`, to Float32 precision, and stores the offset after it in `end`. Returns NaN if it is
 * invalid or its leading digits do not determine the result. The buffer must extend three bytes past the line.
 */
const numberAt = (view: DataView, from: number, unit: number, end: Int32Array): number => {
  const isNegative = view.getUint8(from) === 0x2d;
  const first = isNegative ? from + 1 : from;
  let at = first;
  let digits = 0;
  let count = WORD;
  while (count === WORD) {
    const word = view.getInt32(at, true) ^ CHARS;
    count = digitsIn(word);
    if (count > 0) digits = digits * POWERS[count]! + wholeOf(word, count);
    at += count;
  }
  let places = at - first;
  if (places > WHOLE_PLACES_MAX) return Number.NaN;
  let exponent = 0;
  let isCut = false;
  if (view.getUint8(at) === 0x2e) {
    at += 1;
    const point = at;
    count = WORD;
    while (count === WORD && digits < DIGITS_ENOUGH) {
      const word = view.getInt32(at, true) ^ CHARS;
      count = digitsIn(word);
      if (count > 0) digits = digits * POWERS[count]! + wholeOf(word, count);
      at += count;
    }
    exponent = point - at;
    const rest = at;
    while (count === WORD) {
      count = digitsIn(view.getInt32(at, true) ^ CHARS);
      at += count;
    }
    isCut = at > rest;
    places += at - point;
  }
  end[0] = at;
  if ((view.getUint8(at) | 0x20) === 0x65) exponent += powerAt(view, at, end);
  if (places === 0 || !(exponent > -23 && exponent < 23)) return Number.NaN;
  const value = scaled(digits, exponent) * unit;
  if (value > SINGLE_MAX) return Number.NaN;
  // Give up if the dropped digits could change the rounding.
  if (isCut && Math.fround(value) !== Math.fround(scaled(digits + 1, exponent) * unit)) {
    return Number.NaN;
  }
  return isNegative && value > 0 ? -value : value;
};

/** Whether the byte is ASCII, and neither a quote nor a control character other than tab. */
const isPlain = (byte: number): boolean =>
  byte !== 0x22 && byte < 0x80 && (byte >= 0x20 || byte === 0x09);

/** Many rows repeat the previous row's address or label, whose string can then be reused. */
const isTextAt = (text: string, bytes: Uint8Array, from: number, to: number): boolean => {
  if (text.length !== to - from) return false;
  for (let i = 0; i < text.length; i += 1) if (text.charCodeAt(i) !== bytes[from + i]) return false;
  return true;
};

/** How the lines of one table are read. */
type Plan = {
  /** For each column, its feature index, IGNORED or TEXT. */
  readonly kinds: Int16Array;
  /** What the numbers of each feature are multiplied by. */
  readonly units: Float64Array;
  /** The separator. */
  readonly mark: number;
  readonly texts: string[];
  /** Where `numberAt` has stopped. */
  readonly end: Int32Array;
};

/** Reads the cells up to `to`, where the caller has placed a separator. */
const readCells = (
  { kinds, units, mark, texts, end }: Plan,
  bytes: Buffer,
  view: DataView,
  from: number,
  to: number,
  vector: Float32Array,
): boolean => {
  const zero = (mark ^ 0x30) << 8;
  let at = from;
  for (let column = 0; column < kinds.length; column += 1) {
    if (at > to) return false;
    const kind = kinds[column]!;
    const begin = at;
    if (kind >= 0) {
      // Most cells are short whole numbers.
      const word = view.getInt32(at, true) ^ CHARS;
      if ((word & 0xffff) === zero) {
        vector[kind] = 0;
        at += 2;
        continue;
      }
      const count = digitsIn(word);
      let value = 0;
      at += count;
      if (count > 0 && bytes[at] === mark) value = wholeOf(word, count) * units[kind]!;
      else {
        value = numberAt(view, begin, units[kind]!, end);
        at = end[0]!;
        if (Number.isNaN(value) || bytes[at] !== mark) return false;
      }
      if (value < 0 && RATES.has(kind)) return false;
      vector[kind] = value;
    } else {
      for (; bytes[at] !== mark; at += 1) if (!isPlain(bytes[at]!)) return false;
      if (kind === TEXT && !isTextAt(texts[column]!, bytes, begin, at)) {
        texts[column] = bytes.toString('latin1', begin, at);
      }
    }
    at += 1;
  }
  // Some programs end each line with a separator.
  return at >= to;
};

const viewOf = ({ buffer, byteOffset, byteLength }: Buffer): DataView =>
  new DataView(buffer, byteOffset, byteLength);

/** Returns undefined if the table's format rules out the fast path. */
export const plainLines = (layout: Layout, notation: Notation): PlainLines | undefined => {
  const { separator, columns } = layout;
  const kinds = kindsOf(layout);
  if (separator === undefined || notation.decimal !== '.' || kinds === undefined) return undefined;
  const units = Float64Array.from({ length: FEATURE_COUNT }, (_, feature) =>
    TIMES.has(feature) ? notation.unit.us : 1,
  );
  const mark = separator.charCodeAt(0);
  const texts = Array.from(kinds, () => '');
  const plan: Plan = { kinds, units, mark, texts, end: new Int32Array(1) };
  const isLacking = columns.features.includes(-1);
  // A non-ASCII character takes up to three bytes, and one more word is needed after the line.
  const own = Buffer.alloc(3 * CHARS_MAX + WORD);
  /** Consecutive lines share a buffer, so its view is cached. */
  let newest: Buffer = own;
  let viewOfNewest = viewOf(own);

  const readAt: PlainLines['readAt'] = (bytes, from, to, vector) => {
    if (to - from > CHARS_MAX) return false;
    if (to + WORD > bytes.length) {
      bytes.copy(own, 0, from, to);
      return readAt(own, 0, to - from, vector);
    }
    if (bytes !== newest) {
      newest = bytes;
      viewOfNewest = viewOf(bytes);
    }
    if (isLacking) vector.fill(0);
    const behind = bytes[to]!;
    bytes[to] = mark;
    const isRead = readCells(plan, bytes, viewOfNewest, from, to, vector);
    bytes[to] = behind;
    return isRead;
  };
  return {
    texts,
    readAt,
    read: (line, vector) =>
      line.length <= CHARS_MAX &&
      own.write(line) === line.length &&
      readAt(own, 0, line.length, vector),
  };
};
