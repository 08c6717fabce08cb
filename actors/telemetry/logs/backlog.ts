/**
 * The lines of a log that have been read but not analysed. Flows leave in time order, so some still wait when those of later lines
 * are done. A restart resumes at the oldest waiting line, and skips those that were analysed.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { LogPlace, LogPosition } from './rotation.ts';

/** Converts a byte offset in one file to a `LogPlace`. */
export type PlaceAt = (offset: number) => LogPlace | undefined;

/** The start of a line. `untilUs` is set for a line that is not a flow, but is needed until the flows of that time are analysed. */
export type Waiting = {
  readonly placeAt: PlaceAt;
  readonly offset: number;
  readonly untilUs?: number;
};

export type Backlog = {
  /** Lines that this run has read, over all files: the number of the next one. */
  lines: number;
  /** The waiting lines by line number, oldest first. */
  readonly waiting: Map<number, Waiting>;
  /** The numbers of the lines with which files began. */
  starts: readonly number[];
  /** The lines that the previous run had read, with a bit set for each line that was still waiting. */
  earlier: {
    readonly lines: number;
    readonly newestUs: number;
    readonly waited: Uint8Array;
    readonly starts?: readonly number[] | undefined;
  };
};

export const NOTHING_EARLIER: Backlog['earlier'] = {
  lines: 0,
  newestUs: 0,
  waited: new Uint8Array(0),
};

export const backlogOf = (position: LogPosition | undefined): Backlog => {
  const ahead = position?.ahead;
  const earlier =
    ahead === undefined
      ? NOTHING_EARLIER
      : { ...ahead, waited: inflateRawSync(Buffer.from(ahead.waited, 'base64')) };
  return { lines: 0, waiting: new Map(), starts: [], earlier };
};

/** The starts of the files that the previous run had reached, and this one has not. */
const startsAhead = ({ lines, earlier }: Backlog): readonly number[] =>
  earlier.starts?.filter((line) => line >= lines) ?? [];

/**
 * Numbers the line at `offset` of its file. A file begins with the same number as in the previous run, even if the file before it
 * has fewer lines now: a copy lacks those that were written between copying and truncating.
 */
export const numberLine = (backlog: Backlog, offset: number): number => {
  if (offset === 0) {
    backlog.lines = startsAhead(backlog)[0] ?? backlog.lines;
    backlog.starts = [...backlog.starts, backlog.lines];
  }
  return backlog.lines++;
};

const hasWaited = ({ earlier }: Backlog, line: number): boolean =>
  (((earlier.waited[line >>> 3] ?? 0) >>> (line & 7)) & 1) === 1;

/**
 * Whether the previous run finished this line. A flow that is newer than everything that run saw must come from a different file,
 * which happens if a rotated file was removed.
 */
export const isDone = (backlog: Backlog, line: number, lastUs: number): boolean =>
  line < backlog.earlier.lines && lastUs <= backlog.earlier.newestUs && !hasWaited(backlog, line);

/** In Unix us: the time of the newest analysed flow, an upper bound on the times of all flows read, and the present. */
export type Clock = {
  readonly judgedUs: number;
  readonly newestUs: number;
  readonly nowUs: number;
};

/** A line that is further in the future was written before a clock was set back. Waiting for its flows would freeze the position. */
const AHEAD_US = 600e6;

/** The position at which the next run resumes. `end` is the place after the last line read. */
export const positionOf = (
  backlog: Backlog,
  end: LogPlace | undefined,
  { judgedUs, newestUs, nowUs }: Clock,
): LogPosition | undefined => {
  const { waiting, earlier } = backlog;
  for (const [line, { untilUs }] of waiting) {
    if (untilUs === undefined) continue;
    if (untilUs <= judgedUs || untilUs > nowUs + AHEAD_US) waiting.delete(line);
  }
  const [first = backlog.lines, oldest] = waiting.entries().next().value ?? [];
  backlog.starts = backlog.starts.filter((line) => line >= first);
  const place = oldest === undefined ? end : oldest.placeAt(oldest.offset);
  const lines = Math.max(backlog.lines, earlier.lines) - first;
  if (place === undefined || lines === 0) return place;
  const bits = new Uint8Array(Math.ceil(lines / 8));
  const set = (line: number): void => {
    bits[(line - first) >>> 3]! |= 1 << ((line - first) & 7);
  };
  for (const line of waiting.keys()) set(line);
  for (let line = backlog.lines; line < earlier.lines; line += 1) {
    if (hasWaited(backlog, line)) set(line);
  }
  const waited = deflateRawSync(bits).toString('base64');
  const ahead = { lines, newestUs: Math.max(newestUs, earlier.newestUs), waited };
  const starts = [...backlog.starts, ...startsAhead(backlog)].map((line) => line - first);
  return { ...place, ahead: starts.length > 0 ? { ...ahead, starts } : ahead };
};
