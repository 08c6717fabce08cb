/**
 * The files of the audit log. Each is named after its first entry and only grows; what is acknowledged has been flushed to
 * the disk. A line that a crash has cut short was acknowledged to nobody, and is taken away at the next start.
 */
import { createReadStream, lstatSync } from 'node:fs';
import { type FileHandle, open, readdir, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { diskFault, syncFolderAsync } from '#native/disk.ts';
import { codeOf } from '#native/disk-refusal.ts';
import { makeFolderAsync } from '#native/folders.ts';
import { withPath } from '#native/named-read.ts';
import type { Crypto, KeyPair } from '#proto/crypto.ts';
import type { AuditConfig } from './config.ts';
import { BEGINNING, type Entry, hashOf, sealed } from './entry.ts';

const NAME = /^(\d{12})\.jsonl$/;
const PRIVATE = 0o600;
const NEW_LINE = 0x0a;
const PIECE_BYTES = 1 << 20;

export type Segment = { readonly file: string; readonly firstSeq: number };

/** The files of a log, the oldest first. */
export const segmentsIn = async (folder: string): Promise<readonly Segment[]> => {
  const names = (await readdir(folder)).filter((name) => NAME.test(name)).sort();
  return names.map((name) => ({ file: join(folder, name), firstSeq: Number(name.slice(0, 12)) }));
};

type Lines = { readonly lines: readonly string[]; readonly tornBytes: number };

/**
 * Yields the complete lines of a file in pieces, because a file can be longer than any string. The last piece has no lines, and only
 * it has `tornBytes`: the number of bytes after the last line.
 */
export async function* piecesOf(file: string): AsyncGenerator<Lines> {
  let rest = Buffer.alloc(0);
  const chunks = createReadStream(file, { highWaterMark: PIECE_BYTES });
  try {
    for await (const chunk of chunks) {
      const bytes = Buffer.concat([rest, chunk]);
      const end = bytes.lastIndexOf(NEW_LINE) + 1;
      rest = bytes.subarray(end);
      if (end > 0) yield { lines: bytes.toString('utf8', 0, end - 1).split('\n'), tornBytes: 0 };
    }
  } catch (fault) {
    throw withPath(fault, file);
  }
  yield { lines: [], tornBytes: rest.length };
}

/** Throws the fault of a read, unless the file has been deleted since it was listed. */
export const throwIfKept = (file: string, fault: unknown): undefined => {
  // A link to nowhere gives the same error as a deleted file, but is still listed.
  if (lstatSync(file, { throwIfNoEntry: false }) !== undefined) throw fault;
};

const lastLineIn = async (file: string) => {
  let last = { line: '', count: 0, tornBytes: 0 };
  for await (const { lines, tornBytes } of piecesOf(file)) {
    last = { line: lines.at(-1) ?? last.line, count: last.count + lines.length, tornBytes };
  }
  return last;
};

/** The sequence number and hash of the last entry that is to be deleted. */
export type Surplus = { readonly seq: number; readonly hash: string };

export type LogFile = {
  /** Number of the last entry; 0 where there is none. */
  readonly lastSeq: number;
  /** The length of the partial line that a crash left behind, which has been removed. */
  readonly tornBytes: number;
  /** Resolves when all entries are on disk. If it rejects, none was written, and it may be called again. */
  readonly append: (entries: readonly Entry[]) => Promise<void>;
  /** SHA-256 of the last line, hex. */
  readonly hash: () => string;
  /** Returns the last entry of the files beyond `filesMax`, if there are any. */
  readonly surplus: () => Promise<Surplus | undefined>;
  /** Deletes the files that contain only entries up to `upToSeq`. */
  readonly forget: (upToSeq: number) => Promise<void>;
  readonly close: () => Promise<void>;
};

/** Where the log ends now. */
type End = {
  segments: readonly Segment[];
  bytes: number;
  hash: string;
  handle?: FileHandle;
  /** Whether a failed write may have left data behind `bytes`. */
  hasLeftover?: boolean;
  /** Whether somebody else has changed the last file, so that the log continues in a new one. */
  isDisplaced?: boolean;
  /** The files whose deletion is recorded but not done yet, the oldest first. */
  undeleted?: readonly Segment[];
};

type Found = End & Pick<LogFile, 'lastSeq' | 'tornBytes'>;

/** Finds the end of the log, and removes a partial line there. */
const endOf = async (folder: string, crypto: Crypto): Promise<Found> => {
  const segments = [...(await segmentsIn(folder))];
  let torn = 0;
  for (let last = segments.at(-1); last !== undefined; last = segments.at(-1)) {
    const { line, count, tornBytes } = await lastLineIn(last.file);
    torn += tornBytes;
    if (count > 0) {
      // A damaged byte takes more room once it is decoded, so the lines do not tell the length.
      const bytes = (await stat(last.file)).size - tornBytes;
      if (tornBytes > 0) await truncate(last.file, bytes);
      const lastSeq = last.firstSeq + count - 1;
      return { segments, lastSeq, tornBytes: torn, bytes, hash: hashOf(line, crypto) };
    }
    await rm(last.file);
    segments.pop();
  }
  return { segments, lastSeq: 0, tornBytes: torn, bytes: 0, hash: BEGINNING };
};

/**
 * Whether the last file can be continued under its name. After a restore or logrotate the handle leads to a file that nobody reads, or
 * the name no longer tells the number of the first entry.
 */
const regain = async (file: string, end: End): Promise<boolean> => {
  const { handle, bytes, hasLeftover } = end;
  try {
    const [named, held] = await Promise.all([stat(file), handle?.stat()]);
    if (named.ino === (held ?? named).ino) return named.size === bytes || hasLeftover === true;
    if (named.size !== bytes) return false;
    // A sync tool or changing inode numbers may show a whole copy at every write. A new file each time would rotate the log away.
    const copy = await open(file, 'a', PRIVATE).catch(() => undefined);
    if (copy === undefined) return false;
    end.handle = copy;
    await handle?.close();
    return true;
  } catch (fault) {
    // Other faults say nothing about the file, and the write reports those that matter.
    return codeOf(fault as Error) !== 'ENOENT';
  }
};

/** The file for an entry: the last one, or a new one where that is full or displaced. */
const fileFor = async (
  firstSeq: number,
  end: End,
  folder: string,
  fileBytesMax: number,
): Promise<FileHandle> => {
  const last = end.segments.at(-1);
  if (last !== undefined && end.bytes < fileBytesMax && end.isDisplaced !== true) {
    end.handle ??= await open(last.file, 'a', PRIVATE);
    return end.handle;
  }
  const file = join(folder, `${String(firstSeq).padStart(12, '0')}.jsonl`);
  if (end.isDisplaced === true) await makeFolderAsync(folder);
  const next = await open(file, 'a', PRIVATE);
  try {
    const { size } = await next.stat(); // A restore may have brought a file of this name.
    await syncFolderAsync(folder);
    await end.handle?.close();
    end.bytes = size;
  } catch (fault) {
    await next.close();
    throw fault;
  }
  end.handle = next;
  end.isDisplaced = false;
  end.segments = [...end.segments.filter((one) => one.file !== file), { file, firstSeq }];
  return next;
};

const takeBack = async (end: End, from: FileHandle): Promise<void> => {
  end.hasLeftover = true;
  await from.truncate(end.bytes);
  end.hasLeftover = false;
};

const write = async (lines: readonly string[], end: End, into: FileHandle): Promise<void> => {
  const text = Buffer.from(`${lines.join('\n')}\n`);
  // A disk that fails a write may also fail to take it back.
  if (end.hasLeftover === true) await takeBack(end, into);
  try {
    await into.appendFile(text);
    await into.datasync();
  } catch (fault) {
    await takeBack(end, into);
    throw fault;
  }
  end.bytes += text.length;
};

/** Deletes the files that contain only entries up to `upToSeq`. */
const forget = async (upToSeq: number, end: End): Promise<void> => {
  const { segments } = end;
  const isOver = (k: number): boolean => (segments[k + 1]?.firstSeq ?? Infinity) <= upToSeq + 1;
  // Update the list first, because concurrent writes may start a new file or check for surplus files.
  end.segments = segments.filter((_, k) => !isOver(k));
  end.undeleted = [...(end.undeleted ?? []), ...segments.filter((_, k) => isOver(k))];
  // A file that cannot be deleted keeps the later ones too, because a gap would look like tampering.
  for (const segment of end.undeleted) {
    await rm(segment.file, { force: true });
    end.undeleted = end.undeleted.filter((one) => one !== segment);
  }
};

/** Parses no line, because a damaged one must not stop the writing. Verification reports such lines. */
const surplusIn = async (
  { segments }: End,
  filesMax: number,
  crypto: Crypto,
): Promise<Surplus | undefined> => {
  if (segments.length <= filesMax) return undefined;
  const [last, next] = segments.slice(-filesMax - 1);
  const read = await lastLineIn(last!.file).catch((fault) => throwIfKept(last!.file, fault));
  // Somebody has deleted the file, perhaps to make room. Rotation resumes with the next one.
  if (read === undefined) return undefined;
  return { seq: next!.firstSeq - 1, hash: hashOf(read.line, crypto) };
};

/** `onDisplaced` is told of a last file that somebody has moved, deleted or changed in length. */
export const openLogFile = async (
  folder: string,
  { fileBytesMax, filesMax }: Pick<AuditConfig, 'fileBytesMax' | 'filesMax'>,
  keys: KeyPair,
  crypto: Crypto,
  onDisplaced?: (file: string) => void,
): Promise<LogFile> => {
  await makeFolderAsync(folder);
  const end = await endOf(folder, crypto);
  return {
    lastSeq: end.lastSeq,
    tornBytes: end.tornBytes,
    append: async (entries) => {
      let { hash } = end;
      const lines = entries.map((entry) => {
        const line = sealed(entry, hash, keys);
        hash = hashOf(line, crypto);
        return line;
      });
      const last = end.segments.at(-1);
      if (last !== undefined && end.isDisplaced !== true && !(await regain(last.file, end))) {
        end.isDisplaced = true;
        onDisplaced?.(last.file);
      }
      try {
        await write(lines, end, await fileFor(entries[0]!.seq, end, folder, fileBytesMax));
      } catch (fault) {
        throw diskFault(fault, folder);
      }
      end.hash = hash;
    },
    hash: () => end.hash,
    surplus: () => surplusIn(end, filesMax, crypto),
    forget: (upToSeq) => forget(upToSeq, end),
    close: async () => end.handle?.close(),
  };
};
