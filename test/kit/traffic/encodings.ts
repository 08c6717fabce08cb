/** The text encodings and line endings in which users' programs save files. */

const utf16 = (text: string, bigEndian: boolean): Uint8Array => {
  const bytes = Buffer.from(text, 'utf16le');
  return bigEndian ? bytes.swap16() : bytes;
};

/** Each format's name and encoder. Our readers must give the same result for all of them. */
export const FORMS: readonly (readonly [string, (text: string) => Uint8Array])[] = [
  ['UTF-8 with a byte-order mark', (text) => Buffer.from(`\uFEFF${text}`)],
  ['UTF-16, little-endian', (text) => utf16(`\uFEFF${text}`, false)],
  ['UTF-16, big-endian', (text) => utf16(`\uFEFF${text}`, true)],
  ['UTF-16 without a mark', (text) => utf16(text, false)],
  ['big-endian UTF-16 without a mark', (text) => utf16(text, true)],
  ['the line ends of Windows', (text) => Buffer.from(text.replaceAll('\n', '\r\n'))],
  ['the line ends of old Macs', (text) => Buffer.from(text.replaceAll('\n', '\r'))],
];
