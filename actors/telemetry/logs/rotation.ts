/**
 * Finds where reading resumes in a rotated log. Programs rename their log, or copy and truncate it, and compress old ones. So a file
 * is recognised by its first bytes, whatever its name is now.
 */
import { createHash } from 'node:crypto';
import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  statSync,
} from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import type { LogConfig } from '../config.ts';
import { byName, codeOf, describeFile, firstBytes, openBytes, type SourceFile } from '../files.ts';
import { familyOf } from '../inspect.ts';
import { PACKED } from '../unpacking/ending.ts';
import { currentOf, DATE, isSeries, periodsOf, seriesFault } from './series.ts';

const place = z.strictObject({
  /** The file is identified by `head`, the hash of its first `headBytes` bytes. */
  headBytes: z.int().min(0),
  head: z.string(),
  /** Everything before this offset in the decompressed file has been read. */
  offset: z.int().min(0),
  /** The file is finished, and reading continues in the next file. */
  isDone: z.boolean(),
  /** When the file had last been changed. Once it is gone, this tells which of the others came after it. */
  modifiedMs: z.number().optional(),
});
export type LogPlace = z.output<typeof place>;

/** Where a run resumes, and which lines the previous run had read beyond that place (backlog.ts). */
const position = place.extend({
  ahead: z
    .strictObject({
      lines: z.int().min(0),
      newestUs: z.number(),
      waited: z.base64(),
      starts: z.array(z.int().min(0)).optional(),
    })
    .optional(),
});
export type LogPosition = z.output<typeof position>;

export const placeIn = ({
  headBytes,
  head,
  offset,
  isDone,
  modifiedMs,
}: LogPosition): LogPlace => ({ headBytes, head, offset, isDone, modifiedMs });

/** The position in a log, together with the positions in its companion logs. */
const schema = position.extend({
  names: position.optional(),
  tls: position.optional(),
  web: position.optional(),
});
export type LogPositions = z.output<typeof schema>;

/** Long enough to cover the header of a Zeek log, which includes the time at which it was opened. */
const HEAD_BYTES_MAX = 1_024;

export const placeOf = (
  head: Uint8Array,
  offset: number,
  isDone = false,
  modifiedMs?: number,
): LogPlace => {
  const bytes = head.subarray(0, HEAD_BYTES_MAX);
  const hash = createHash('sha256').update(bytes).digest('hex');
  return { headBytes: bytes.length, head: hash, offset, isDone, modifiedMs };
};

export const parsePositions = (text: string | undefined): LogPositions | undefined =>
  text === undefined ? undefined : schema.parse(JSON.parse(text));

/** Whether the file with these first bytes is the one that `place` refers to. */
export const isPlaceIn = (place: LogPlace, head: Uint8Array): boolean =>
  head.length >= place.headBytes &&
  placeOf(head.subarray(0, place.headBytes), 0).head === place.head;

export type Piece = {
  readonly file: SourceFile;
  readonly offset: number;
  /** Whether this is the live log, which may grow, and not a rotated file. */
  readonly isCurrent: boolean;
  /** Whether this is the newest rotated file while the log is missing or empty. Its program may still write to it. */
  readonly mayGrow?: boolean;
};

/** More than the header lines of a Zeek log. */
const STREAMED_HEAD_BYTES = 1 << 14;

/** The first decompressed bytes of a file. Damaged files and xz files must be streamed to get them. */
export const headOf = async (file: SourceFile): Promise<Uint8Array> => {
  const known = firstBytes(file);
  if (known !== undefined) return known;
  const opened = openBytes(file);
  let head = Buffer.alloc(0);
  for await (const chunk of opened.chunks()) {
    head = Buffer.concat([head, chunk]);
    if (head.length >= STREAMED_HEAD_BYTES) break;
  }
  opened.close();
  // Without its first bytes the file would be passed over as empty.
  if (head.length === 0 && opened.error() !== undefined) throw opened.error();
  return head;
};

/** Undefined if this user may not read the file, as happens with those from before the log's rights were changed. */
const headIfAllowed = (file: SourceFile): Promise<Uint8Array | undefined> =>
  headOf(file).catch((error: unknown) => {
    if (codeOf(error) === 'EACCES') return undefined;
    throw error;
  });

const fileAt = (file: string): SourceFile | undefined => {
  const stat = statSync(file, { throwIfNoEntry: false });
  return stat?.isFile() === true ? describeFile(file, stat) : undefined;
};

/** Rotation adds numbers and dates to a name. Numbers in the log's own name (eve-eth0.json, 10.0.0.1.log) must still match. */
const isNamedAfter = (name: string): ((other: string) => boolean) => {
  const stem = path.parse(name).name;
  const own = /\d/.test(stem) ? new RegExp(`(?<!\\d)${RegExp.escape(stem)}(?!\\d)`) : undefined;
  return (other) => familyOf(other) === familyOf(name) && own?.test(other) !== false;
};

/**
 * Some programs begin a file with a new date each day and move a link to it, as OPNsense does with `latest.log`. A file with a
 * later date than the link's target is read when the link has reached it.
 */
const isBeforeTarget = (target: string): ((other: string) => boolean) => {
  const [isRotated, series] = [isNamedAfter(target), target.replace(DATE, '/')];
  return (other) => {
    const plain = other.replace(PACKED, '');
    const isOfSeries = series !== target && plain.replace(DATE, '/') === series;
    return isOfSeries ? plain <= target : isRotated(other);
  };
};

/** The names that the kubelet gives, which sort by time. */
const STAMPED = /\.20\d{6}-\d{6}(?:\.gz)?$/;

/**
 * The kubelet compresses a file one rotation later and does not keep its time, so it may look newer than its successor. Its time is
 * corrected, because only that tells what follows it once it has been deleted.
 */
const backdated = (fromNewest: readonly SourceFile[]): readonly SourceFile[] => {
  let modifiedMs = Number.POSITIVE_INFINITY;
  return fromNewest.map((file) => {
    modifiedMs = PACKED.test(file.name)
      ? Math.min(file.modifiedMs, modifiedMs - 1)
      : file.modifiedMs;
    return { ...file, modifiedMs };
  });
};

/** Names other than the kubelet's do not show their order: numbers count up or down, and dates may begin with the day. */
const newestFirst = (files: readonly SourceFile[]): readonly SourceFile[] =>
  files.every(({ name }) => STAMPED.test(name))
    ? backdated(files.toSorted((one, other) => byName(other.name, one.name)))
    : files.toSorted(
        (one, other) => other.modifiedMs - one.modifiedMs || byName(one.name, other.name),
      );

/** The files of the log's folder with these names, except the log. A compressed file is incomplete while its original still exists. */
const othersOf = (log: string, names: readonly string[]): readonly SourceFile[] => {
  const [folder, name, family] = [path.dirname(log), path.basename(log), new Set(names)];
  return names
    .filter((one) => one !== name && !(PACKED.test(one) && family.has(one.replace(PACKED, ''))))
    .flatMap((one) => fileAt(path.join(folder, one)) ?? []);
};

/** The rotated files in the log's folder. */
const rotatedBeside = (log: string, matching: typeof isNamedAfter): readonly SourceFile[] => {
  const [folder, name] = [path.dirname(log), path.basename(log)];
  return existsSync(folder) ? othersOf(log, readdirSync(folder).filter(matching(name))) : [];
};

const LINKS_MAX = 8;

/** Unlike `realpath`, this works during a rotation, while the last link leads nowhere. */
const targetOf = (log: string): string => {
  let file = log;
  for (let links = 0; links < LINKS_MAX; links++) {
    if (lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() !== true) break;
    file = path.resolve(realpathSync(path.dirname(file)), readlinkSync(file));
  }
  return file;
};

/** The rotated files, newest first. Those of a link, as in /var/log/containers, are usually beside its target. */
const rotatedOf = (log: string): readonly SourceFile[] => {
  const own = rotatedBeside(log, isNamedAfter);
  try {
    const target = own.length === 0 ? targetOf(log) : log;
    return newestFirst(target === log ? own : rotatedBeside(target, isBeforeTarget));
  } catch (error) {
    // The link has just been replaced, or this user may not list the folder of its target.
    if (['ENOENT', 'EINVAL', 'EACCES'].includes(codeOf(error))) return own;
    throw error;
  }
};

/** The files of a series that come before `current`, newest first. A later one may have been begun since that was found. */
const earlierIn = (series: string, current: string): readonly SourceFile[] =>
  periodsOf(series)
    .filter(({ file }) => byName(file, current) <= 0)
    .flatMap(({ file, names }) => {
      const written = file === current ? undefined : fileAt(file);
      const rotated = newestFirst(othersOf(file, names));
      return written === undefined ? rotated : [written, ...rotated];
    });

/** The clock of a file server may be ahead of ours, and a writer may finish a rotated file after it has begun the next. */
const AHEAD_MS = 60_000;

/** Whether a rotated file was changed in the future, which means before the clock was set back. */
const isAhead = ({ modifiedMs }: SourceFile, log: SourceFile | undefined): boolean =>
  modifiedMs > Math.max(Date.now(), log?.modifiedMs ?? 0) + AHEAD_MS;

/** The place before all files that are changed after this time. */
export const placeSince = (modifiedMs: number): LogPlace => ({
  headBytes: 0,
  head: '',
  offset: 0,
  isDone: true,
  modifiedMs,
});

/**
 * The place before the first line of an empty log of which nothing has ever been read. It is in no file, so reading goes on in the
 * oldest one that is changed later, even if the log has been rotated by then. The kubelet changes old files too, so there the
 * place is behind the newest of them.
 */
export const placeBefore = async (log: SourceFile): Promise<LogPlace> => {
  const older = rotatedOf(log.path).filter((one) => !isAhead(one, log));
  const modifiedMs = older.reduce((ms, one) => Math.max(ms, one.modifiedMs), log.modifiedMs);
  const [newest] = older;
  const head = newest && STAMPED.test(newest.name) ? await headIfAllowed(newest) : undefined;
  if (head !== undefined && head.length > 0) return placeOf(head, 0, true, modifiedMs);
  return placeSince(modifiedMs);
};

/** Whether the log is the file of `place`. Logs that begin with zeros all look alike, so a shorter one of those is another file. */
const isSameLog = (place: LogPlace, file: SourceFile, head: Uint8Array): boolean =>
  isPlaceIn(place, head) && (file.bytes >= place.offset || head[0] !== 0);

type Found = {
  readonly piece: Piece | undefined;
  readonly isLost: boolean;
  /** Paths of the rotated files that may have unread lines, but that this user may not read. */
  readonly denied?: readonly string[];
};

/** Whether a file may hold lines that come after `place`. */
const mayFollow = ({ modifiedMs }: SourceFile, place: LogPlace): boolean =>
  place.isDone
    ? modifiedMs > (place.modifiedMs ?? 0)
    : modifiedMs >= Math.floor(place.modifiedMs ?? 0);

/**
 * Finds the piece to read after `place`; undefined if the log does not exist. `isLost` means that the file of `place` is gone,
 * together with its unread lines. Reading then goes on in the oldest file that was changed later. If only the end of the log is
 * gone, reading goes on at its new end.
 */
export const pieceAfter = async (log: string, place: LogPlace | undefined): Promise<Found> => {
  const written = currentOf(log);
  const file = fileAt(written);
  const current = file && { file, offset: 0, isCurrent: true };
  if (place === undefined) return { piece: current, isLost: false };
  const isSame = file !== undefined && isSameLog(place, file, await headOf(file));
  if (isSame && file.bytes >= place.offset) {
    return { piece: { file, offset: place.offset, isCurrent: true }, isLost: false };
  }
  let next: Piece | undefined = current;
  /** The same without files from before the clock was set back, which only look newer than those that were written since. */
  let nextSince = next;
  let firstLater = next;
  const denied: string[] = [];
  // If there are several copies, use the newest. After an older copy, the next file would repeat the same content.
  for (const one of isSeries(log) ? earlierIn(log, written) : rotatedOf(log)) {
    const piece = {
      file: one,
      offset: 0,
      isCurrent: false,
      mayGrow: next === current && !file?.bytes,
    };
    const head = await headIfAllowed(one);
    if (head === undefined && mayFollow(one, place)) denied.push(one.path);
    // An empty file has no first bytes that could identify it.
    if (head === undefined || head.length === 0) continue;
    if (isPlaceIn(place, head)) {
      const after = isAhead(one, file) ? next : nextSince;
      return {
        piece: place.isDone ? after : { ...piece, offset: place.offset },
        isLost: false,
        denied,
      };
    }
    next = piece;
    if (isAhead(one, file)) continue;
    nextSince = piece;
    if (one.modifiedMs > (place.modifiedMs ?? Number.POSITIVE_INFINITY)) firstLater = piece;
  }
  if (isSame) return { piece: { file, offset: file.bytes, isCurrent: true }, isLost: true };
  return { piece: firstLater, isLost: !place.isDone, denied };
};

/** Explains why this path cannot be read as a log. A missing file is no error, because it may appear later. */
export const logFault = (source: Pick<LogConfig, 'path' | 'follow'>): string | undefined => {
  let file = path.resolve(source.path);
  const fault = seriesFault(file, source.follow);
  if (fault !== undefined) return fault;
  try {
    file = currentOf(file);
    const stat = statSync(file, { throwIfNoEntry: false });
    if (stat === undefined) return undefined;
    if (!stat.isFile()) return `${file} is not a regular file: give the path of the log itself`;
    accessSync(file, constants.R_OK);
    return undefined;
  } catch (error) {
    const code = codeOf(error);
    return code === 'EACCES'
      ? `${file} cannot be read: give this user the right to read it`
      : `${file} cannot be read (${code})`;
  }
};
