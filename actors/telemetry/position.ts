/**
 * The position up to which a source has been read and all results are durable. It advances by whole files, because the flow meter's
 * state in the middle of a file is not on disk. In a table it advances by whole segments. This module is pure; io.ts stores the
 * position.
 *
 * A file that was begun and not finished is read again from its start, under a new epoch. A source
 * that was read to its end begins anew with the next run of the process, and stays ended within the
 * same one.
 */
import { z } from 'zod';

const file = z.strictObject({ name: z.string(), bytes: z.number(), modifiedMs: z.number() });

/** The position in a table: the key of the last processed row, as text, and the number of rows processed. */
const mark = z.strictObject({ after: z.string().optional(), rows: z.int().min(0) });
export type TableMark = { readonly after?: string | undefined; readonly rows: number };

const schema = z.strictObject({
  /** Kind and absolute path. */
  source: z.string(),
  epoch: z.int().min(0),
  done: z.array(file),
  complete: z.boolean(),
  table: mark.optional(),
  /** Which run of the process wrote this, see `isSameRun`. */
  run: z.strictObject({ pid: z.number(), startMs: z.number() }),
});

export type Position = z.output<typeof schema>;
export type Run = Position['run'];
/** The attributes that identify a file. */
type Stamp = Position['done'][number];

export const parsePosition = (stored: unknown): Position | undefined => {
  const parsed = schema.safeParse(stored);
  return parsed.success ? parsed.data : undefined;
};

/** In a container every run may have the same process id, so the time of the start counts, too. */
const isSameRun = (a: Run, b: Run): boolean => a.pid === b.pid && a.startMs === b.startMs;

const isSameFile = (a: Stamp, b: Stamp | undefined): boolean =>
  b !== undefined && a.name === b.name && a.bytes === b.bytes && a.modifiedMs === b.modifiedMs;

/** An epoch travels in 32 bits. This limit leaves room to count on after a start with a clock that was far ahead. */
const FIRST_EPOCH_MAX = 2 ** 32 - 2 ** 24;

/**
 * The lowest epoch of a run. The data folder may have been lost or restored from a copy, and engines on other machines ignore epochs
 * below the last one they saw. Epochs therefore start at the time in seconds, which exceeds any epoch reached by counting.
 */
const firstEpoch = ({ startMs }: Run): number =>
  Math.min(FIRST_EPOCH_MAX, Math.floor(startMs / 1000));

/** Returns the position at which to resume, with an epoch that was never used before. */
export const nextPosition = (
  last: Position | undefined,
  source: string,
  files: readonly Stamp[],
  run: Run,
): Position => {
  const epoch = Math.max(firstEpoch(run), (last?.epoch ?? 0) + 1);
  const fresh: Position = { source, epoch, done: [], complete: false, run };
  if (last === undefined || last.source !== source) return fresh;
  const isNewRun = !isSameRun(last.run, run);
  // A table grows, so the next run resumes after the last row read.
  if (last.table !== undefined) {
    return { ...fresh, table: last.table, complete: last.complete && !isNewRun };
  }
  const unchanged = last.done.every((done, index) => isSameFile(done, files[index]));
  if (!unchanged) return fresh;
  // The files that were still to be read may have been removed.
  const complete = files.length > 0 && last.done.length === files.length;
  if ((last.complete || complete) && isNewRun) return fresh;
  return { ...fresh, done: last.done, complete };
};

/**
 * Moves the finished files of an interrupted source to the front. A rotation that has grown, or another release, may sort unread files
 * between them, and the source would then be read again from its start.
 */
export const finishedFirst = <File extends Stamp>(
  last: Position | undefined,
  source: string,
  files: readonly File[],
  run: Run,
): readonly File[] => {
  const places = new Map(last?.done.map(({ name }, index) => [name, index]));
  const placeOf = ({ name }: File): number => places.get(name) ?? places.size;
  const sorted = files.toSorted((one, other) => placeOf(one) - placeOf(other));
  return nextPosition(last, source, sorted, run).done.length > 0 ? sorted : files;
};

/** The position after the current file, or after `count` files that form one recording. */
export const afterFile = (position: Position, files: readonly Stamp[], count = 1): Position => {
  const from = position.done.length;
  const read = files
    .slice(from, from + count)
    .map(({ name, bytes, modifiedMs }) => ({ name, bytes, modifiedMs }));
  const done = [...position.done, ...read];
  return { ...position, done, complete: done.length === files.length };
};

/** The position after a table segment. `end` means that the table has no more rows. */
export const afterSegment = (position: Position, table: TableMark, end: boolean): Position => ({
  ...position,
  table,
  complete: end,
});
