/** The magic numbers of Windows and Linux executables. */
const ELF_MAGIC = 0x7f454c46;
const MZ = 0x4d5a;
const PROGRAM_BYTES = 16;
/** Paragraphs in the header of a program for DOS, which every one for Windows begins with. */
const DOS_HEADER_MAX = 64;

export const isProgramAt = (view: DataView, at: number, end: number): boolean => {
  if (at + PROGRAM_BYTES > end) return false;
  if (view.getUint32(at) === ELF_MAGIC) return view.getUint8(at + 6) === 1;
  const paragraphs = view.getUint16(at + 8, true);
  const isHeader = paragraphs > 1 && paragraphs <= DOS_HEADER_MAX;
  // All the memory that there is.
  return view.getUint16(at) === MZ && isHeader && view.getUint16(at + 12) === 0xffff;
};
