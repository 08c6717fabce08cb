/** The magic numbers of Windows and Linux executables. */
const ELF_MAGIC = 0x7f454c46;
const MZ = 0x4d5a;
const PROGRAM_BYTES = 16;
/** The largest plausible size, in 16-byte paragraphs, of the DOS header that begins every Windows executable. */
const DOS_HEADER_MAX = 64;

export const isProgramAt = (view: DataView, at: number, end: number): boolean => {
  if (at + PROGRAM_BYTES > end) return false;
  if (view.getUint32(at) === ELF_MAGIC) return view.getUint8(at + 6) === 1;
  const paragraphs = view.getUint16(at + 8, true);
  const isHeader = paragraphs > 1 && paragraphs <= DOS_HEADER_MAX;
  // The header's maximum allocation is 0xffff, which requests all available memory.
  return view.getUint16(at) === MZ && isHeader && view.getUint16(at + 12) === 0xffff;
};
