/** Handles text from others: files as editors, shells and spreadsheets save them, and lines that are shown to people. */

export type TextEncoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** The replacement character, which the decoder emits for invalid bytes. */
export const UNREADABLE = '\uFFFD';

/**
 * Detects the encoding from the byte-order mark, or else from the zero byte that an ASCII character has in UTF-16. Tables, JSON and
 * YAML documents all begin with an ASCII character.
 */
export const encodingOf = (head: Uint8Array): TextEncoding => {
  const [first = 1, second = 1] = head;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
};

/** Decodes text, drops the byte-order mark and converts line endings to \n. Invalid bytes become UNREADABLE. */
export const textOf = (bytes: Uint8Array): string =>
  new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, '\n');

/** Drops the mark that Windows puts before UTF-8, for parsers that take bytes and refuse invalid ones. */
export const withoutByteOrderMark = (bytes: Uint8Array): Uint8Array =>
  bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? bytes.subarray(3) : bytes;

const LINE_MAX = 256;

/**
 * Turns untrusted text into one line of at most `max` characters. Line breaks, terminal control characters and bidirectional
 * formatting characters become spaces.
 */
export const plain = (text: string, max: number = LINE_MAX): string => {
  const line = text
    .toWellFormed()
    .replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, ' ')
    .trim();
  const signs = Array.from(line.slice(0, 2 * max));
  return signs.length > max ? `${signs.slice(0, max - 1).join('')}…` : signs.join('');
};

const scalarText = (value: unknown): string =>
  typeof value === 'object' && value !== null ? '[object]' : String(value);

/** Converts an untrusted JSON value to text. `String` would throw on a field named `toString` and on deeply nested arrays. */
export const textOfValue = (value: unknown): string =>
  Array.isArray(value) ? value.map(scalarText).join(',') : scalarText(value);

/** Lists the first `max` items, and ends with dots if there are more. */
export const firstOf = (items: readonly string[], max: number): string =>
  `${items.slice(0, max).join(', ')}${items.length > max ? ' ...' : ''}`;
