/**
 * Recognises, by their first bytes, other kinds of files that users give instead of a capture or a flow table, and names the remedy.
 */
import { packingOf } from './unpacking/unpacking.ts';

const CAPTURE = 'editcap -F pcap, of Wireshark, makes a capture of it';
const UNPACK = 'unpack it first';

const FOREIGN: readonly (readonly [string, string, string])[] = [
  ['BZh', 'packed with bzip2', `${UNPACK}, or pass <(bzcat ...)`],
  ['\x1f\x9d', 'packed with compress', `${UNPACK}, or pass <(zcat ...)`],
  ['\x04\x22\x4d\x18', 'packed with lz4', `${UNPACK}, or pass <(lz4cat ...)`],
  ['\x5d\x00\x00', 'packed with lzma', `${UNPACK}, or pass <(lzcat ...)`],
  ['PK\x03\x04', 'a ZIP archive or a workbook', `${UNPACK}, or save the sheet as CSV`],
  ['7z\xbc\xaf', 'a 7z archive', UNPACK],
  ['Rar!', 'a RAR archive', UNPACK],
  ['\xd0\xcf\x11\xe0', 'a workbook', 'save the sheet as CSV'],
  ['PAR1', 'a Parquet file', 'convert it to CSV'],
  ['\x0c\xa5', 'a flow file of nfdump', 'have the routers export to the source netflow'],
  ['snoop\0', 'a capture of snoop', CAPTURE],
  ['GMBU', 'a capture of Network Monitor', CAPTURE],
  ['XCP\0', 'a capture of NetXray', CAPTURE],
  ['version https://git-lfs', 'a pointer of Git LFS', 'run git lfs pull'],
  ['<', 'a page of the web or XML', 'download the file itself'],
];

/** Where the header of a tar archive names its format (POSIX.1, ustar). */
const TAR_AT = 257;
/** Enough bytes to recognise all of these formats. */
export const FOREIGN_BYTES = 512;

export const foreignFault = (head: Uint8Array): string | undefined => {
  const text = Buffer.from(head.subarray(0, FOREIGN_BYTES)).toString('latin1');
  if (text.startsWith('ustar', TAR_AT)) return `is a tar archive: ${UNPACK}`;
  // `head` has been unpacked already.
  if (packingOf(head) !== undefined) return 'is compressed twice: decompress it once';
  const found = FOREIGN.find(([magic]) => text.startsWith(magic));
  return found === undefined ? undefined : `is ${found[1]}: ${found[2]}`;
};

/** Detects text in any encoding, such as redirected shell output. PowerShell converts even a capture to UTF-16. */
export const isText = (head: Uint8Array): boolean => {
  const text = Buffer.from(head.subarray(0, FOREIGN_BYTES)).toString('latin1');
  return /^(\xff\xfe|\xfe\xff)/.test(text) || /^[\t\r\n\x20-\x7e\x80-\xff]+$/.test(text);
};
