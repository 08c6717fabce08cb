/**
 * Finds the files of a source, and opens each as a stream of bytes, decompressed if necessary. A pipe can be read only once, so it
 * cannot be inspected in advance.
 */
import {
  closeSync,
  constants,
  createReadStream,
  type Dirent,
  fstatSync,
  openSync,
  readdirSync,
  readSync,
  type Stats,
  statSync,
} from 'node:fs';
import { Socket } from 'node:net';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { isatty } from 'node:tty';
import { STANDARD_INPUT } from '#proto/anomaly-payload.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { CHUNK_BYTES, type ChunkSource, fileChunks } from './file-chunks.ts';
import {
  PACKING_BYTES,
  packingOf,
  unpack,
  unpackHead,
  unpackingFault,
} from './unpacking/unpacking.ts';

export type SourceFile = {
  readonly name: string;
  readonly path: string;
  readonly bytes: number;
  readonly modifiedMs: number;
  readonly isPipe: boolean;
};

const STDIN = '-';
/** Opening standard input by this path gives a separate descriptor, which is safe to close. */
const STDIN_PATH = '/proc/self/fd/0';

export const codeOf = (error: unknown): string =>
  error instanceof Error && 'code' in error ? String(error.code) : String(error);

/** The warning that a source has paused, because the process has no file descriptor or memory left. */
export const waitingFor = (file: string, shortage: unknown): string =>
  `${file} cannot be opened now (${codeOf(shortage)}): reading waits until it can`;

export const describeFile = (file: string, stat: Stats): SourceFile => ({
  name: path.basename(file),
  path: file,
  bytes: stat.size,
  modifiedMs: Math.floor(stat.mtimeMs),
  isPipe: stat.isFIFO() || stat.isSocket(),
});

const standardInput = (): Result<SourceFile, string> => {
  const stat = fstatSync(0);
  if (isatty(0) || stat.isCharacterDevice()) {
    return err('standard input is not a file or pipe: give it one, e.g. tcpdump -w - | ... pcap:-');
  }
  // The size and timestamp of a pipe are meaningless. They are zeroed so that it always counts as the same file.
  const file = { ...describeFile(STDIN, stat), name: STANDARD_INPUT };
  return ok({ ...file, ...(file.isPipe ? { bytes: 0, modifiedMs: 0 } : { path: STDIN_PATH }) });
};

/** Numbers within names are compared by value: x.pcap2 comes before x.pcap10. */
const NATURAL = new Intl.Collator('en', { numeric: true });
export const byName = (a: string, b: string): number =>
  NATURAL.compare(a, b) || (a < b ? -1 : a > b ? 1 : 0);

/** The contents of a path, sorted by name, without hidden entries. */
export type Listing = {
  readonly files: readonly SourceFile[];
  /** Paths of the folders in it, and of links to folders. */
  readonly folders: readonly string[];
  /** Entries that cannot be reached, each with its path and why. */
  readonly faults: readonly string[];
};

const only = (file: SourceFile): Listing => ({ files: [file], folders: [], faults: [] });

/** Node decodes names as UTF-8 and replaces other bytes with U+FFFD, so the name no longer leads to the file. */
const isUndecodable = (name: string): boolean => name.includes('\ufffd');
const UNDECODABLE = 'has a name that is not UTF-8: rename it';

const entryFault = (entry: Dirent, code: string): string => {
  if (code === 'ENOENT' && isUndecodable(entry.name)) return UNDECODABLE;
  if (entry.isSymbolicLink() && (code === 'ENOENT' || code === 'ELOOP')) {
    return 'is a link that leads to no file';
  }
  return `cannot be read (${code === 'EACCES' ? 'this user may not read it' : code})`;
};

/** An unreadable entry does not fail the whole folder: a link may dangle, or a ring buffer may just have deleted a file. */
const listingOf = (folder: string): Listing => {
  const [files, folders, faults]: [SourceFile[], string[], string[]] = [[], [], []];
  const entries = readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.'))
    .sort((a, b) => byName(a.name, b.name));
  for (const entry of entries) {
    const place = path.join(folder, entry.name);
    try {
      const stat = statSync(place);
      if (stat.isDirectory()) folders.push(place);
      else files.push(describeFile(place, stat));
    } catch (error) {
      faults.push(`${place} ${entryFault(entry, codeOf(error))}`);
    }
  }
  return { files, folders, faults };
};

/** Lists a folder or a single file. An empty folder is an error. */
export const sourceFiles = (source: string): Result<Listing, string> => {
  if (source === STDIN) {
    const input = standardInput();
    return input.ok ? ok(only(input.value)) : input;
  }
  const from = path.resolve(source);
  try {
    const stat = statSync(from);
    if (!stat.isDirectory()) return ok(only(describeFile(from, stat)));
    const listing = listingOf(from);
    if (Object.values(listing).some((entries) => entries.length > 0)) return ok(listing);
    return err(`the folder ${from} holds no file: put captures or flow tables into it`);
  } catch (error) {
    const code = codeOf(error);
    if (code === 'ENOENT' && isUndecodable(from)) return err(`${from} ${UNDECODABLE}`);
    if (code === 'ENOENT') return err(`${from} does not exist: give the path of a file or folder`);
    if (code === 'EACCES')
      return err(`${from} cannot be read: give this user the right to read it`);
    return err(`${from} cannot be read (${code})`);
  }
};

/** A zstd block can only be decompressed whole, and has up to 128 KiB. */
const HEAD_BYTES = 1 << 18;

const beginning = (file: SourceFile, bytesMax: number): Uint8Array => {
  const descriptor = openSync(file.path, 'r');
  try {
    const head = new Uint8Array(Math.min(bytesMax, Math.max(1, file.bytes)));
    return head.subarray(0, readSync(descriptor, head, 0, head.length, 0));
  } finally {
    closeSync(descriptor);
  }
};

/**
 * Returns the first decompressed bytes of the file (at least 4 KiB, or all of it), or undefined if they cannot be read in advance.
 * Throws the same errors as openSync.
 */
export const firstBytes = (file: SourceFile): Uint8Array | undefined =>
  file.isPipe ? undefined : unpackHead(beginning(file, HEAD_BYTES));

const LONG_HEAD_BYTES_MAX = 1 << 24;
const UNPACKED_BYTES_MAX = 1 << 27;

/** Yields ever longer beginnings of a file that has more than its `firstBytes`. */
export function* longerHeads(file: SourceFile): Generator<Uint8Array, void, void> {
  for (let seen = HEAD_BYTES; seen < Math.min(file.bytes, LONG_HEAD_BYTES_MAX); seen *= 2) {
    const head = unpackHead(beginning(file, 2 * seen), UNPACKED_BYTES_MAX);
    if (head === undefined) return;
    yield head;
  }
}

export const isPacked = (file: SourceFile): boolean =>
  packingOf(beginning(file, PACKING_BYTES)) !== undefined;

export type OpenFile = {
  /** Ends early, without an error, where the file is cut off or damaged: `fault` then says so. */
  chunks(): AsyncGenerator<Uint8Array, void, void>;
  fault(): string | undefined;
  /** The system's error, if that ended the chunks. Unlike damaged content, it may be gone at the next attempt. */
  error(): unknown;
  close(): void;
};

const openPipe = (file: string): number => {
  const flags = constants.O_RDONLY | constants.O_NONBLOCK;
  if (file !== STDIN) return openSync(file, flags);
  try {
    return openSync(STDIN_PATH, flags);
  } catch {
    // A socket or another user's pipe cannot be reopened, so descriptor 0 is used directly.
    return 0;
  }
};

const streamChunks = (file: SourceFile, failed: (error: unknown) => void): ChunkSource => {
  const stream: Readable = file.isPipe
    ? new Socket({ fd: openPipe(file.path), readable: true, writable: false })
    : createReadStream(file.path, { highWaterMark: CHUNK_BYTES });
  // Opening may fail before anybody asks for chunks, and an error without a listener ends the thread.
  stream.on('error', failed);
  return { chunks: () => stream[Symbol.asyncIterator](), close: () => void stream.destroy() };
};

/** Returns enough leading bytes to detect the compression, and a generator of the whole stream including those bytes. */
const headAndAll = async (chunks: AsyncIterator<Uint8Array>) => {
  let head = Buffer.alloc(0);
  while (head.length < PACKING_BYTES) {
    const { done, value } = await chunks.next();
    if (done === true) break;
    head = Buffer.concat([head, value]);
  }
  const all = async function* (): AsyncGenerator<Uint8Array, void, void> {
    if (head.length > 0) yield head;
    yield* { [Symbol.asyncIterator]: () => chunks };
  };
  return { head, all };
};

/** The codes of the operating system. Those of Node and of the decompressors contain an underscore. */
const SYSTEM_CODE = /^E[A-Z]+$/;

/** With `isTransient`, the caller needs each chunk only until it requests the next. */
export const openBytes = (file: SourceFile, { isTransient = false } = {}): OpenFile => {
  let fault: string | undefined;
  let failure: unknown;
  const failed = (error: unknown): void => {
    fault ??= `reading failed (${codeOf(error)})`;
  };
  const source =
    isTransient && !file.isPipe ? fileChunks(file.path, failed) : streamChunks(file, failed);
  const chunks = async function* (): AsyncGenerator<Uint8Array, void, void> {
    let packing: ReturnType<typeof packingOf>;
    try {
      const { head, all } = await headAndAll(source.chunks());
      packing = packingOf(head);
      // A decompressor reads ahead.
      if (packing === undefined) source.reuse?.();
      yield* unpack(all(), packing);
    } catch (error) {
      const code = codeOf(error);
      if (SYSTEM_CODE.test(code)) failure = error;
      const damage = failure === undefined ? unpackingFault(packing, code) : undefined;
      fault = damage ?? `reading failed (${code})`;
    }
  };
  return { chunks, fault: () => fault, error: () => failure, close: source.close };
};
