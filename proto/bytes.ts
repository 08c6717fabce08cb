/** Octets: the few operations on Uint8Array that every layer needs, without node's Buffer. */

declare const hashBrand: unique symbol;
/** A SHA-256 digest: 32 bytes, checked by `asHash`. */
export type Hash = Uint8Array & { readonly [hashBrand]: 'hash' };

export const HASH_BYTES = 32;
export const EMPTY: Uint8Array = new Uint8Array(0);

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const HEX_DIGITS = encoder.encode('0123456789abcdef');
/** The digits of this many bytes are the arguments of one call. */
const HEX_RUN_BYTES = 512;
const HEX_PATTERN = /^(?:[0-9a-f]{2})*$/i;
/** V8 keeps arrays up to this size on its heap. A larger one needs a separate allocation, which takes a microsecond. */
const SMALL_BYTES = 64;
const small = new Uint8Array(SMALL_BYTES);

export const isHash = (bytes: Uint8Array): bytes is Hash => bytes.length === HASH_BYTES;

/** Throws if the length is not 32. Check untrusted input with `isHash` first. */
export const asHash = (bytes: Uint8Array): Hash => {
  if (!isHash(bytes)) throw new Error(`a hash has 32 bytes, this has ${bytes.length}`);
  return bytes;
};

/**
 * Lower case, two digits a byte. The text is made in one piece: appending digits would make a tree of strings, which costs several
 * times as much as the key of a map.
 */
export const hex = (bytes: Uint8Array): string => {
  let text = '';
  for (let from = 0; from < bytes.length; from += HEX_RUN_BYTES) {
    const count = Math.min(HEX_RUN_BYTES, bytes.length - from);
    const codes = new Array<number>(2 * count);
    for (let i = 0; i < count; i += 1) {
      codes[2 * i] = HEX_DIGITS[bytes[from + i]! >> 4]!;
      codes[2 * i + 1] = HEX_DIGITS[bytes[from + i]! & 15]!;
    }
    text += String.fromCharCode(...codes);
  }
  return text;
};

/** Accepts upper and lower case, and throws unless the text encodes whole bytes. Check untrusted text with `isHex` first. */
export const fromHex = (text: string): Uint8Array => {
  const bytes = new Uint8Array(text.length >> 1);
  let isWrong = text.length % 2 === 1;
  for (let i = 0; i < bytes.length; i += 1) {
    const value = (digitAt(text, i * 2) << 4) | digitAt(text, i * 2 + 1);
    if (value < 0) isWrong = true;
    bytes[i] = value;
  }
  if (isWrong) throw new Error('not hexadecimal text of whole bytes');
  return bytes;
};

/** The value of each hex digit by character code; -1 for other characters. */
const DIGITS = Int8Array.from({ length: 128 }, (_, code) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(code).toLowerCase()),
);
const digitAt = (text: string, at: number): number => DIGITS[text.charCodeAt(at)] ?? -1;

export const isHex = (text: string): boolean => HEX_PATTERN.test(text);

/** Always returns a copy, because the parts may be views that are valid only during the current step. */
export const concat = (...parts: readonly Uint8Array[]): Uint8Array => {
  let length = 0;
  for (const part of parts) length += part.length;
  const bytes = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
};

/** The size of the scratch buffer. Larger results are allocated. */
const LENT_BYTES = 64 * 1024;
const lent = new Uint8Array(LENT_BYTES);

/**
 * Like `concat`, but returns a view of a scratch buffer that the next call of this function or `utf8Lent` overwrites. Use it for
 * bytes that are consumed at once, such as the input of a hash or a signature check.
 */
export const concatLent = (...parts: readonly Uint8Array[]): Uint8Array => {
  let at = 0;
  for (const part of parts) {
    if (at + part.length > LENT_BYTES) return concat(...parts);
    lent.set(part, at);
    at += part.length;
  }
  return lent.subarray(0, at);
};

/** Like `utf8`, but uses the scratch buffer of `concatLent`. */
export const utf8Lent = (text: string): Uint8Array => {
  const { read, written } = encoder.encodeInto(text, lent);
  return read === text.length ? lent.subarray(0, written) : encoder.encode(text);
};

/** The comparison is not constant-time, because nothing compared here is secret. */
export const equal = (a: Uint8Array, b: Uint8Array): boolean => {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 1) if (a[i] !== b[i]) return false;
  return true;
};

/** A comparator for Array.sort that orders bytes lexicographically. A prefix sorts first. */
export const compare = (a: Uint8Array, b: Uint8Array): number => {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i += 1) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
};

export const utf8 = (text: string): Uint8Array => {
  if (text.length > SMALL_BYTES) return encoder.encode(text);
  const { read, written } = encoder.encodeInto(text, small);
  return read === text.length ? small.slice(0, written) : encoder.encode(text);
};

/** Computes the UTF-8 length without encoding. A lone surrogate counts as the three bytes of the replacement character. */
export const utf8Bytes = (text: string): number => {
  let bytes = text.length;
  for (let i = 0; i < text.length; i += 1) {
    const code = text.charCodeAt(i);
    if (code >= 0x80) bytes += 1;
    if (code >= 0x800) bytes += 1;
    // A surrogate pair takes four bytes: three are counted for the high surrogate and one for the low.
    if (code >= 0xd800 && code < 0xdc00 && isLowHalf(text, i + 1)) i += 1;
  }
  return bytes;
};

const isLowHalf = (text: string, at: number): boolean => (text.charCodeAt(at) & 0xfc00) === 0xdc00;

/** undefined where the bytes are not UTF-8. */
export const fromUtf8 = (bytes: Uint8Array): string | undefined => {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
};

/** Big-endian, 2 bytes; 0..65,535. */
export const u16be = (value: number): Uint8Array => Uint8Array.of(value >>> 8, value & 0xff);

/** Big-endian, 4 bytes; 0..2^32-1. */
export const u32be = (value: number): Uint8Array => {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value);
  return bytes;
};

/** Big-endian two's complement, 8 bytes; safe integers only. */
export const i64be = (value: number): Uint8Array => {
  if (!Number.isSafeInteger(value)) throw new Error(`not a safe integer: ${value}`);
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigInt64(0, BigInt(value));
  return bytes;
};
