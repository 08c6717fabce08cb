/** The lines of one log over all its rotations, and how far they have been read. */
import { pause } from '#native/pause.ts';
import { isShortage } from '#native/shortage.ts';
import type { LogConfig } from '../config.ts';
import { waitingFor } from '../files.ts';
import type { Reporter } from '../step.ts';
import { type Backlog, backlogOf, NOTHING_EARLIER, type PlaceAt } from './backlog.ts';
import { ended, isEnded } from './ended.ts';
import { eveFormat } from './eve.ts';
import type { LogFormat } from './format.ts';
import { growing } from './growing.ts';
import { type LogLine, logLines } from './lines.ts';
import { whileCopied } from './mirror.ts';
import { resolverFormat } from './resolvers/format.ts';
import {
  headOf,
  type LogPlace,
  type LogPosition,
  type Piece,
  pieceAfter,
  placeBefore,
  placeIn,
  placeOf,
  placeSince,
} from './rotation.ts';
import { isSeries, LISTING_MS, periodsOf } from './series.ts';
import { zeekFormat } from './zeek.ts';

const FORMATS = { zeek: zeekFormat, eve: eveFormat, dns: resolverFormat } as const;

export type Log = {
  readonly path: string;
  readonly backlog: Backlog;
  /** The parser for the current file. */
  format: LogFormat;
  placeAt: PlaceAt;
  /** The offset after the last line that was read from the current file. */
  end: number;
  /** The current file is the log itself and will not grow, so nothing follows it. */
  isLast: boolean;
  /** The offset in the current rotated file at which reading has failed once. */
  failedAt: number | undefined;
  /** The log has been replaced by a longer copy of itself, as rsync does each time. */
  isMirrored: boolean;
  /** The time of the last line that had one, in Unix us, even if it was left out; 0 = none. */
  lastUs: number;
};

export const logOf = (
  { source, now }: Following,
  path: string,
  from: LogPosition | undefined,
): Log => ({
  path,
  backlog: backlogOf(from),
  format: FORMATS[source.kind](now),
  placeAt: () => from && placeIn(from),
  end: 0,
  isLast: false,
  failedAt: undefined,
  isMirrored: false,
  lastUs: 0,
});

export type Following = {
  readonly source: LogConfig;
  readonly report: Reporter;
  readonly signal: AbortSignal;
  /** The polling interval while the log has no new data. */
  readonly everyMs: number;
  /** Unix ms. */
  readonly now: () => number;
};

/**
 * `quiet`: no more has been written yet. `missing`: the log is not there. `stalled`: no file can be opened now. `fault`: why its file
 * has ended early.
 */
export type News =
  | { readonly kind: 'lines'; readonly lines: Iterable<LogLine> }
  | { readonly kind: 'quiet' | 'missing' | 'stalled' }
  | { readonly kind: 'fileEnd'; readonly fault?: string | undefined };

async function* whole(log: Log, piece: Piece, head: Uint8Array): AsyncGenerator<News, void, void> {
  const [file, lines] = [ended(piece), logLines(piece.offset)];
  const { modifiedMs } = piece.file;
  log.placeAt = (offset) => placeOf(head, offset, false, modifiedMs);
  for await (const chunk of file.chunks()) yield { kind: 'lines', lines: lines.push(chunk) };
  if (isShortage(file.error())) throw file.error();
  // The error of a disk or file server may pass, so the rest is given up only if reading fails at the same place again.
  const isRetried = file.error() !== undefined && !log.isLast && log.failedAt !== log.end;
  log.failedAt = isRetried ? log.end : undefined;
  if (isRetried) return;
  yield { kind: 'lines', lines: lines.rest() };
  log.placeAt = (offset) => placeOf(head, offset, true, modifiedMs);
  yield { kind: 'fileEnd', fault: file.fault() };
}

/**
 * Whether the lines of a deleted file go on in a copy. If a mirror lacks that copy, the next search reports the loss. An empty file
 * has no place.
 */
async function* goesOnInCopy(
  log: Log,
  place: LogPlace | undefined,
  signal: AbortSignal,
): AsyncGenerator<News, boolean, void> {
  const copy = async (): Promise<Piece | undefined> => {
    const found = place && (await pieceAfter(log.path, place));
    return found?.isLost === false ? found.piece : undefined;
  };
  if ((await copy())?.isCurrent === true) {
    log.isMirrored = true;
    return true;
  }
  for await (const _ of whileCopied(log.path, signal)) yield { kind: 'stalled' };
  return signal.aborted || log.isMirrored || (await copy()) !== undefined;
}

/** Follows a growing file. `before` is the place that led to it, and remains the position while the file is empty. */
async function* written(
  log: Log,
  piece: Piece,
  before: LogPlace | undefined,
  how: Following,
): AsyncGenerator<News, void, void> {
  const [file, lines] = [growing(log.path, piece, how.everyMs, how.signal), logLines(piece.offset)];
  log.placeAt = (offset) => file.place(offset, false) ?? before;
  for await (const chunk of file.chunks()) {
    if (chunk !== 'quiet') yield { kind: 'lines', lines: lines.push(chunk) };
    else yield { kind: file.isMissing() ? 'missing' : 'quiet' };
  }
  if (how.signal.aborted || file.isOutdated()) return;
  if (file.isUnlinked() && (yield* goesOnInCopy(log, file.place(log.end, false), how.signal)))
    return;
  // If the log was truncated, its unfinished last line is complete in the rotated copy.
  if (!file.isEmptied()) yield { kind: 'lines', lines: lines.rest() };
  log.placeAt = (offset) => file.place(offset, !file.isEmptied()) ?? before;
  yield { kind: 'fileEnd' };
}

/** Starts reading a piece at its offset. The file's header is parsed too, because it may describe the later lines. */
const enter = (
  log: Log,
  piece: Piece,
  head: Uint8Array,
  { source, report, now }: Following,
): void => {
  const { file, offset } = piece;
  // An empty log is entered again when it has changed.
  if (file.bytes > 0 || !source.follow)
    report.log('info', 'reading', { file: file.path, from: offset });
  if (log.format.outlastsFile !== true) log.format = FORMATS[source.kind](now);
  log.end = offset;
  if (offset === 0) return;
  for (const { text } of logLines(0).push(head)) log.format.header(text ?? '');
};

/** Some file systems round the time of a change down to two seconds. */
const ROUNDING_MS = 2_000;

/** Waits before the next search for the log. A series may get several files by then, and the first must not pass for an old one. */
async function* missing(
  log: Log,
  { everyMs, signal }: Following,
): AsyncGenerator<News, void, void> {
  if (isSeries(log.path) && !log.placeAt(log.end) && periodsOf(log.path).length === 0) {
    const place = placeSince(Date.now() - ROUNDING_MS);
    log.placeAt = () => place;
  }
  const dueMs = performance.now() + (isSeries(log.path) ? LISTING_MS : 0);
  do {
    yield { kind: 'missing' };
    await pause(everyMs, signal);
  } while (!signal.aborted && performance.now() < dueMs);
}

const GONE =
  'the log was rotated, and the file in which reading had stopped is no longer beside it: the rest of that file is not read';
const SHORTER =
  'the log is shorter than what had been read of it, as after a power cut: reading goes on at its end';

async function* pieces(log: Log, how: Following): AsyncGenerator<News, void, void> {
  const { source, report, signal } = how;
  let isToldLost = false;
  let toldDenied: readonly string[] = [];
  while (!signal.aborted && !log.isLast) {
    const place = log.placeAt(log.end);
    const { piece, isLost, denied = [] } = await pieceAfter(log.path, place);
    for (const file of denied.filter((one) => !toldDenied.includes(one))) {
      report.log('warn', `${file} is skipped: give this user the right to read rotated logs`);
    }
    toldDenied = denied;
    if (isLost) log.backlog.earlier = NOTHING_EARLIER;
    if (isLost && !isToldLost)
      report.log('warn', piece?.offset ? SHORTER : GONE, { log: log.path });
    isToldLost = isLost && !piece?.file.bytes;
    if (piece === undefined) {
      yield* missing(log, how);
      continue;
    }
    const head = await headOf(piece.file);
    // These may throw, so they come before the position changes.
    const isWhole = isEnded(piece, source.follow);
    const before = place ?? (piece.file.bytes === 0 ? await placeBefore(piece.file) : undefined);
    enter(log, piece, head, how);
    log.isLast = piece.isCurrent && isWhole;
    yield* isWhole ? whole(log, piece, head) : written(log, piece, before, how);
  }
}

/** The caller must advance `log.end` after each line, and consume all lines before it asks for more. */
export async function* follow(log: Log, how: Following): AsyncGenerator<News, void, void> {
  let isTold = false;
  for (;;) {
    try {
      for await (const news of pieces(log, how)) {
        isTold = false;
        yield news;
      }
      return;
    } catch (error) {
      // A restarted actor would meet the same shortage, and end the node.
      if (!isShortage(error)) throw error;
      if (!isTold) how.report.log('warn', waitingFor(log.path, error));
      isTold = true;
      log.isLast = false;
    }
    yield { kind: 'stalled' };
    await pause(how.everyMs, how.signal);
  }
}
