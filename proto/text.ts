/** Handles text from others: files as editors, shells and spreadsheets save them, and lines that are shown to people. */

export type TextEncoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** What stands in decoded text where bytes were none of its encoding. */
export const UNREADABLE = '\uFFFD';

/**
 * By the byte-order mark, else by the zero half of a first character that is ASCII, as that of every table, JSON or
 * YAML document is.
 */
export const encodingOf = (head: Uint8Array): TextEncoding => {
  const [first = 1, second = 1] = head;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
};

/** The text without its byte-order mark, each line ended by \n. Bytes that are none become UNREADABLE. */
export const textOf = (bytes: Uint8Array): string =>
  new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, '\n');

const LINE_MAX = 256;

/**
 * Text of peers, users and traffic as one line of at most `max` characters: what ends a line, steers a terminal or turns the
 * direction of reading becomes a space.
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

/** A value out of somebody's JSON as text. `String` throws at an object with a field `toString`, and at lists that are deeply nested. */
export const textOfValue = (value: unknown): string =>
  Array.isArray(value) ? value.map(scalarText).join(',') : scalarText(value);
