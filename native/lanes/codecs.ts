/**
 * Functions that the generated layouts call, for texts, bytes, nested fields, and what travels in
 * slabs.
 */
import { isChoked } from './choking.ts';
import { copyInto } from './copying.ts';
import type { Lane } from './lane.ts';
import { decodeNested, encodeNested, holdsBytes, tooLate, typeOf, WORDS_MAX } from './nested.ts';
import { HANDLE_INDEX, HANDLE_MARK } from './slab.ts';

/** The largest blob that is written into the lane itself. */
export const BLOB_INLINE_BYTES = 32 * 1024;
/**
 * The largest `shared` field that is written into the lane itself. A slab would be wasted on less.
 */
export const SHARED_INLINE_BYTES = 4 * 1024;
/** Enough for the largest block (16 MiB of transactions) together with its receipts and policies. */
export const BLOB_BYTES_MAX = 32 * 1024 * 1024;
export const TEXT_BYTES_MAX = 0x7fff;
const TEXT_NATIVE_LENGTH = 32;
/** Bit 15 of a text's size: the text is not all ASCII. */
const WIDE = 0x8000;
/** Bit 31 of a blob's size: the blob is in slabs. */
const IN_SLABS = 0x80000000 | 0;

const fail = (where: string, what: string): never => {
  throw new RangeError(`message ${where}: ${what}`);
};

/** The message would fit larger lanes or slabs. */
export class SizeError extends RangeError {}

const exceeds = (where: string, what: string): never => {
  throw new SizeError(`message ${where}: ${what}`);
};

/**
 * Returns how many bytes the text may need. Checks the type, because a wrong value here would
 * corrupt the lane.
 */
const textBound = (where: string, text: string): number => {
  if (typeof text !== 'string') return fail(where, `expected text, got ${typeOf(text)}`);
  const bound = text.length * 3;
  if (bound <= 1024) return bound;
  const size = Buffer.byteLength(text);
  if (size > TEXT_BYTES_MAX) fail(where, `text of ${size} bytes, limit ${TEXT_BYTES_MAX}`);
  return size;
};

/**
 * Writes the text at `at`. Returns its size in bytes, with bit 15 set when it is not all ASCII.
 * Short texts are written in a loop, because a native call costs as much as 30 characters.
 */
const writeText = (lane: Lane, text: string, at: number): number => {
  const { u8 } = lane;
  const n = text.length;
  if (n >= TEXT_NATIVE_LENGTH) {
    const size = lane.text.utf8Write(text, at);
    return size === n ? n : size | WIDE; // a character outside ASCII takes two bytes or more
  }
  for (let k = 0; k < n; k++) {
    const c = text.charCodeAt(k);
    if (c > 127) return lane.text.utf8Write(text, at) | WIDE;
    u8[at + k] = c;
  }
  return n;
};

/** Reads the ASCII texts of a message in one native call. The generated code cuts them apart. */
const readAscii = (lane: Lane, at: number, size: number): string =>
  lane.text.latin1Slice(at, at + size);

const readText = (lane: Lane, at: number, size: number): string =>
  size & WIDE
    ? lane.text.utf8Slice(at, at + (size & TEXT_BYTES_MAX))
    : lane.text.latin1Slice(at, at + size);

const ATOMS = 1024;
const ATOM_LENGTH_MAX = 63;
const interned: string[] = new Array<string>(ATOMS).fill('');
const readAtom = (lane: Lane, start: number, n: number): string => {
  if (n > ATOM_LENGTH_MAX) return readText(lane, start, n);
  const { u8 } = lane;
  let hash = n;
  for (let k = 0; k < n; k++) hash = (Math.imul(hash, 31) + u8[start + k]!) | 0;
  const slot = (hash ^ (hash >>> 15)) & (ATOMS - 1);
  const known = interned[slot]!;
  if (known.length === n) {
    let k = 0;
    while (k < n && known.charCodeAt(k) === u8[start + k]) k++;
    if (k === n) return known;
  }
  const fresh = lane.text.latin1Slice(start, start + n);
  interned[slot] = fresh;
  return fresh;
};

const readBytes = (lane: Lane, at: number, n: number): Uint8Array => {
  const out = new Uint8Array(n);
  const { u8 } = lane;
  if (n > 64) {
    copyInto(out, u8.subarray(at, at + n));
    return out;
  }
  for (let k = 0; k < n; k++) out[k] = u8[at + k]!;
  return out;
};

const notBytes = (where: string, value: unknown): never =>
  fail(where, `expected a Uint8Array, got ${typeOf(value)}`);

const checkBytes = (where: string, value: Uint8Array, n: number): void => {
  if (!holdsBytes(value)) notBytes(where, value);
  if (value.length !== n) fail(where, `expected ${n} bytes, got ${value.length}`);
};

const writeBytes = (where: string, lane: Lane, value: Uint8Array, at: number, n: number): void => {
  checkBytes(where, value, n);
  const { u8 } = lane;
  if (n > 64) copyInto(u8, value, at);
  else for (let k = 0; k < n; k++) u8[at + k] = value[k]!;
};

/**
 * Returns the room that a blob needs in the record: its bytes, or a handle for each of its slabs.
 */
const blobRoom = (where: string, lane: Lane, value: Uint8Array): number => {
  if (!holdsBytes(value)) notBytes(where, value);
  const { length } = value;
  if (length <= BLOB_INLINE_BYTES) return (length + 7) & ~7;
  if (!ArrayBuffer.isView(value)) notBytes(where, value);
  if (length > BLOB_BYTES_MAX) fail(where, `blob of ${length} bytes, limit ${BLOB_BYTES_MAX}`);
  const most = lane.slabs === undefined ? 0 : lane.slabs.ordinary * lane.slabs.bytes;
  if (length > most) exceeds(where, `blob of ${length} bytes, slabs hold ${most}`);
  return Math.ceil(length / lane.slabs!.bytes) * 8;
};

const sharedRoom = (where: string, lane: Lane, value: Uint8Array): number => {
  if (!holdsBytes(value)) notBytes(where, value);
  const { length } = value;
  if (length <= SHARED_INLINE_BYTES) return (length + 7) & ~7;
  const most = lane.slabs?.bytes ?? 0;
  if (length > most) exceeds(where, `shared of ${length} bytes, limit ${most}`);
  return 8;
};

const writeHandle = (lane: Lane, at: number, index: number): void => {
  lane.i32[at >> 2] = HANDLE_MARK | index;
  lane.i32[(at >> 2) + 1] = lane.slabs!.generation(index);
};

/**
 * Writes a blob at byte `at` and its size at word `head`. Returns the next byte, or -1 when no slab
 * is free.
 */
const writeBlob = (lane: Lane, value: Uint8Array, at: number, head: number): number => {
  const { length } = value;
  if (length <= BLOB_INLINE_BYTES) {
    lane.i32[head] = length;
    copyInto(lane.u8, value, at);
    return at + ((length + 7) & ~7);
  }
  if (isChoked(lane)) return -1;
  const slabs = lane.slabs!;
  lane.i32[head] = length | IN_SLABS;
  let place = at;
  for (let done = 0; done < length; done += slabs.bytes, place += 8) {
    const index = slabs.take(lane.receiver);
    if (index < 0) return -1;
    copyInto(slabs.memory, value.subarray(done, done + slabs.bytes), index * slabs.bytes);
    writeHandle(lane, place, index);
  }
  return place;
};

const writeShared = (lane: Lane, value: Uint8Array, at: number, head: number): number => {
  const { length } = value;
  if (length <= SHARED_INLINE_BYTES) {
    lane.i32[head] = length;
    copyInto(lane.u8, value, at);
    return at + ((length + 7) & ~7);
  }
  const index = isChoked(lane) ? -1 : lane.slabs!.share(value, lane.receiver);
  if (index < 0) return -1;
  lane.i32[head] = length | IN_SLABS;
  writeHandle(lane, at, index);
  return at + 8;
};

/** Returns how many bytes of the record a written blob takes up. */
const blobSize = (lane: Lane, head: number): number =>
  head < 0 ? Math.ceil((head & ~IN_SLABS) / lane.slabs!.bytes) * 8 : (head + 7) & ~7;

const sharedSize = (head: number): number => (head < 0 ? 8 : (head + 7) & ~7);

const readHandle = (lane: Lane, at: number, view: boolean): number => {
  const mark = lane.i32[at >> 2]!;
  const index = mark & HANDLE_INDEX;
  const known =
    (mark & ~HANDLE_INDEX) === HANDLE_MARK &&
    lane.slabs!.generation(index) === lane.i32[(at >> 2) + 1];
  if (!known) throw new Error('a record names a slab that was given back');
  lane.slabs!.adopt(index, view);
  return index;
};

const readBlob = (lane: Lane, at: number, head: number): Uint8Array => {
  if (head >= 0) return readBytes(lane, at, head);
  const slabs = lane.slabs!;
  const length = head & ~IN_SLABS;
  const out = new Uint8Array(length);
  for (let done = 0, place = at; done < length; done += slabs.bytes, place += 8) {
    const start = readHandle(lane, place, false) * slabs.bytes;
    const size = Math.min(slabs.bytes, length - done);
    copyInto(out, slabs.memory.subarray(start, start + size), done);
  }
  return out;
};

const readShared = (lane: Lane, at: number, head: number): Uint8Array => {
  if (head >= 0) return readBytes(lane, at, head);
  const start = readHandle(lane, at, true) * lane.slabs!.bytes;
  return lane.slabs!.memory.subarray(start, start + (head & ~IN_SLABS));
};

/**
 * Refuses a value that would be cut to fit. This is a bug of the sender, and the message names the
 * field.
 */
const checkU32 = (where: string, value: number): number =>
  typeof value === 'number' && value >>> 0 === value ? value : notU32(where, value);

const notU32 = (where: string, value: unknown): never =>
  typeof value === 'number' || value === undefined
    ? fail(where, `${value} is not an unsigned 32-bit integer`)
    : fail(where, `expected a number, got ${typeOf(value)}`);

const checkI64 = (where: string, value: bigint): bigint => {
  if (typeof value === 'bigint') return value;
  try {
    return BigInt.asIntN(64, value); // This accepts the digits that database drivers return.
  } catch {
    return fail(where, `expected a bigint, got ${typeOf(value)}`);
  }
};

const checkOne = (where: string, value: number, given: unknown): number =>
  value >>> 0 < WORDS_MAX
    ? value
    : fail(where, value < 0 ? `${String(given)} is not one of its words` : tooLate(given));

const tooLarge = (where: string, words: number, lane: Lane): never =>
  exceeds(where, `${words * 4} bytes, limit ${lane.quarter * 4} (a quarter of its lane)`);

export const codecs = {
  textBound,
  writeText,
  readText,
  readAscii,
  readAtom,
  readBytes,
  writeBytes,
  blobRoom,
  sharedRoom,
  writeBlob,
  writeShared,
  blobSize,
  sharedSize,
  readBlob,
  readShared,
  checkBytes,
  checkU32,
  checkI64,
  checkOne,
  tooLarge,
  encodeNested,
  decodeNested,
};
