/**
 * Finds where reading resumes in a rotated log. Programs rename their log, or copy and truncate it, and compress old ones. So a file
 * is recognised by its first bytes, whatever its name is now.
 */
import { createHash } from 'node:crypto';
import { accessSync, constants, existsSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import { byName, codeOf, describeFile, firstBytes, openBytes, type SourceFile } from '../files.ts';
import { familyOf } from '../inspect.ts';

const place = z.strictObject({
  /** How the file began: a hash of so many of its first bytes. */
  headBytes: z.int().min(0),
  head: z.string(),
  /** Everything before this byte of it, unpacked, has been read. */
  offset: z.int().min(0),
  /** Nothing will be added to it: what comes next stands in another file. */
  isDone: z.boolean(),
});
export type LogPlace = z.output<typeof place>;

/** Where a run goes on, and what the last one had read behind that place: see backlog.ts. */
const position = place.extend({
  ahead: z
    .strictObject({ lines: z.int().min(0), newestUs: z.number(), waited: z.base64() })
    .optional(),
});
export type LogPosition = z.output<typeof position>;

export const placeIn = ({ headBytes, head, offset, isDone }: LogPosition): LogPlace => ({
  ...{ headBytes, head, offset, isDone },
});

/** Of a log that is read together with others beside it, the positions in those as well. */
const schema = position.extend({
  names: position.optional(),
  tls: position.optional(),
  web: position.optional(),
});
export type LogPositions = z.output<typeof schema>;

/** Behind the head of a log of Zeek, which names the time at which it was opened. */
const HEAD_BYTES_MAX = 1_024;

export const placeOf = (head: Uint8Array, offset: number, isDone = false): LogPlace => {
  const bytes = head.subarray(0, HEAD_BYTES_MAX);
  const hash = createHash('sha256').update(bytes).digest('hex');
  return { headBytes: bytes.length, head: hash, offset, isDone };
};

export const parsePositions = (text: string | undefined): LogPositions | undefined =>
  text === undefined ? undefined : schema.parse(JSON.parse(text));

/** Whether a file that begins so is the one of `place`. */
export const isPlaceIn = (place: LogPlace, head: Uint8Array): boolean =>
  head.length >= place.headBytes &&
  placeOf(head.subarray(0, place.headBytes), 0).head === place.head;

export type Piece = {
  readonly file: SourceFile;
  readonly offset: number;
  /** It is the log itself, and may grow. */
  readonly isCurrent: boolean;
};

/** More than the lines at the top of a log of Zeek. */
const STREAMED_HEAD_BYTES = 1 << 14;

/** How a file begins, unpacked. Only a stream tells that of xz, and of what is damaged further on. */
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
  return head;
};

const fileAt = (file: string): SourceFile | undefined => {
  const stat = statSync(file, { throwIfNoEntry: false });
  return stat?.isFile() === true ? describeFile(file, stat) : undefined;
};

/** Rotation adds numbers and dates to a name. Those that the log has itself tell it from its neighbours: eve-eth0.json, 10.0.0.1.log. */
const isNamedAfter = (name: string): ((other: string) => boolean) => {
  const stem = path.parse(name).name;
  const own = /\d/.test(stem) ? new RegExp(`(?<!\\d)${RegExp.escape(stem)}(?!\\d)`) : undefined;
  return (other) => familyOf(other) === familyOf(name) && own?.test(other) !== false;
};

const PACKED = /\.(?:gz|zst|xz)$/;

/** Rotated files of this log that are still in its folder, the newest first. A packed one is not whole while its original is there. */
const rotatedOf = (log: string): readonly SourceFile[] => {
  const [folder, name] = [path.dirname(log), path.basename(log)];
  if (!existsSync(folder)) return [];
  const family = new Set(readdirSync(folder).filter(isNamedAfter(name)));
  return [...family]
    .filter((one) => one !== name && !(PACKED.test(one) && family.has(one.replace(PACKED, ''))))
    .flatMap((one) => fileAt(path.join(folder, one)) ?? [])
    .sort((one, other) => other.modifiedMs - one.modifiedMs || byName(one.name, other.name));
};

/**
 * What to read next, behind `place`; undefined where the log is not there (yet). `isLost`: the file of `place` is gone, and
 * what came behind it there with it.
 */
export const pieceAfter = async (
  log: string,
  place: LogPlace | undefined,
): Promise<{ readonly piece: Piece | undefined; readonly isLost: boolean }> => {
  const file = fileAt(log);
  const current = file && { file, offset: 0, isCurrent: true };
  if (place === undefined) return { piece: current, isLost: false };
  if (file !== undefined && file.bytes >= place.offset && isPlaceIn(place, await headOf(file))) {
    return { piece: { file, offset: place.offset, isCurrent: true }, isLost: false };
  }
  let next: Piece | undefined = current;
  // Of several copies the newest counts: behind an older one, the next file would be the same again.
  for (const one of rotatedOf(log)) {
    const piece = { file: one, offset: 0, isCurrent: false };
    const head = await headOf(one);
    // An empty file has no beginning by which it could be known again.
    if (head.length === 0) continue;
    if (isPlaceIn(place, head)) {
      return { piece: place.isDone ? next : { ...piece, offset: place.offset }, isLost: false };
    }
    next = piece;
  }
  return { piece: current, isLost: !place.isDone };
};

/** Why this cannot be a log that is read; one that is not there yet may come. */
export const logFault = (log: string): string | undefined => {
  const file = path.resolve(log);
  try {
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
