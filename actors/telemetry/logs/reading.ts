/**
 * A log of flows as segments of so many lines, each an epoch of its own behind which the position is durable. Where the log
 * is rotated, a segment ends, too.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesOf } from '#proto/flow-batch.ts';
import { type Account, leftOutIn, mostOf } from '../account.ts';
import type { LogConfig, TelemetryConfig } from '../config.ts';
import type { FlowRecord } from '../exporters/record.ts';
import { rowsOf } from '../exporters/rows.ts';
import type { TableMark } from '../position.ts';
import type { Reading, Reporter, Step } from '../step.ts';
import { type Besides, besidesOf } from './beside.ts';
import { ended, isEnded } from './ended.ts';
import { eveFormat } from './eve.ts';
import type { LogFormat } from './format.ts';
import { growing } from './growing.ts';
import { type LogLine, logLines } from './lines.ts';
import { orderOf } from './order.ts';
import {
  headOf,
  type LogPlace,
  logFault,
  type Piece,
  parsePlace,
  pieceAfter,
  placeOf,
} from './rotation.ts';
import { enter, put, read, type Segment } from './segment.ts';
import { addTlsHandshakes } from './tls.ts';
import { zeekFormat } from './zeek.ts';

const FORMATS = { zeek: zeekFormat, eve: eveFormat } as const;

/** A segment, the logs beside its own, and the lines before it. */
type Work = {
  readonly segment: Segment;
  readonly besides: Besides;
  readonly rows: number;
};

const stepOf = (segment: Segment, records: readonly FlowRecord[]): Step => {
  const { count, vectors, columns } = rowsOf(records, segment.counts.told + 1);
  segment.counts.told += count;
  addTlsHandshakes(segment.handshakes, columns, count, segment.report);
  const batch = { shape: 'rows', count, vectors: bytesOf(vectors), columns } as const;
  return { batch, fileEnd: false };
};

/** Those that may go on after so much time without news. */
function* due(segment: Segment, quietUs: number): Generator<Step, void, void> {
  const { batchMax } = segment.settings;
  for (;;) {
    const records = segment.order.take(batchMax, quietUs);
    if (records.length === 0) return;
    yield stepOf(segment, records);
  }
}

/** Of the time of so old a log nothing is still to come, unless somebody is just writing it. */
const OLD_US = 600e6;
const WRITTEN_US = 3e6;

const quietUs = ({ order, now, newsMs }: Segment): number => {
  const sinceUs = now() * 1e3 - order.newestUs();
  const newsUs = (now() - newsMs) * 1e3;
  return sinceUs > OLD_US && newsUs > WRITTEN_US ? sinceUs : newsUs;
};

const accountOf = ({ counts, reasons }: Segment, fault: string | undefined): Account => {
  const read = counts.lines - counts.other;
  const why = mostOf(reasons, counts.malformed);
  return { what: 'rows', read, leftOut: counts.malformed, why, fault };
};

/** Why nothing came of a log without a wrong line. */
const lackOf = (
  { lines, other }: Segment['counts'],
  isAll: boolean,
  { remedy }: LogFormat,
): string | undefined => {
  if (lines === 0) return isAll ? 'it is empty' : undefined;
  return lines === other ? remedy : undefined;
};

/** Where the next segment begins, behind all that belongs to this one. */
const markOf = ({ segment, besides, rows }: Work, place: LogPlace): TableMark => {
  const after = JSON.stringify({ ...place, ...besides.leave() });
  return { after, rows: rows + segment.counts.lines };
};

/** Everything that waits. `mark`: where the next segment begins. */
function* finish(
  segment: Segment,
  mark: TableMark,
  end: boolean,
  fault?: string,
): Generator<Step, void, void> {
  const { counts, report, source, format } = segment;
  yield* due(segment, Number.POSITIVE_INFINITY);
  const lack = lackOf(counts, end, format);
  const account = accountOf(segment, fault ?? (lack && `${source.path}: ${lack}`));
  if (lack !== undefined) report.log('warn', `${source.path}: ${lack}`);
  if (fault !== undefined) report.log('warn', `${source.path} ends early: ${fault}`);
  if (counts.malformed > 0) report.log('warn', `${source.path}: ${leftOutIn(account)}`);
  report.log('info', 'log of flows read', { log: source.path, ...counts });
  yield { ...stepOf(segment, []), fileEnd: true, end, mark, account };
}

const countLines = ({ counts, report }: Segment, before: Segment['counts']): void => {
  const { lines, other } = counts;
  if (lines > before.lines) report.emit('rows_read', lines - before.lines);
  if (other > before.other) report.emit('rows_other', other - before.other);
};

/** The logs beside are read up to here whenever connections have gone on by so much. */
const APART_US = 30e6;

/** Reads what has come; false once the segment has as many lines as it may. */
const takeAll = async (
  { segment, besides }: Work,
  lines: Iterable<LogLine>,
  linesMax: number,
): Promise<boolean> => {
  const { counts, order } = segment;
  const before = { ...counts };
  let isOpen = true;
  let togetherUs = 0;
  for (const line of lines) {
    const entry = read(segment, line);
    if (entry !== undefined) put(segment, entry);
    if (order.newestUs() >= togetherUs + APART_US) {
      togetherUs = order.newestUs();
      await besides.catchUp(togetherUs);
    }
    isOpen = counts.lines < linesMax;
    if (!isOpen) break;
  }
  // The segment may end here, and its last connections need their handshakes.
  await besides.catchUp(order.newestUs() + 1e6);
  countLines(segment, before);
  segment.newsMs = segment.now();
  return isOpen;
};

/** Names and handshakes of which no connection is known yet. */
const takeBesides = async ({ segment, besides }: Work): Promise<void> => {
  const before = { ...segment.counts };
  if (!(await besides.catchUp(Number.POSITIVE_INFINITY))) return;
  countLines(segment, before);
  segment.newsMs = segment.now();
};

/** The log as it is written, from `piece` on. */
async function* followed(work: Work, piece: Piece): AsyncGenerator<Step> {
  const { segment } = work;
  const { source, settings, signal } = segment;
  const file = growing(piece, settings.batchDelayMs, signal);
  const lines = logLines(piece.offset);
  const mark = (isDone: boolean): TableMark => markOf(work, file.place(segment.end, isDone));
  for await (const chunk of file.chunks()) {
    if (chunk === 'quiet') {
      await takeBesides(work);
      yield* due(segment, quietUs(segment));
      continue;
    }
    const isOpen = await takeAll(work, lines.push(chunk), source.segmentLines);
    if (!isOpen) return yield* finish(segment, mark(false), false);
    yield* due(segment, 0);
  }
  if (signal.aborted) return;
  // A copy of a log that was emptied has its last line whole.
  if (!file.isEmptied()) await takeAll(work, lines.rest(), Number.POSITIVE_INFINITY);
  yield* finish(segment, mark(!file.isEmptied()), false);
}

/** A file to which nothing is added any more, to its end. `isAll`: there is nothing behind it. */
async function* whole(work: Work, piece: Piece, isAll: boolean): AsyncGenerator<Step> {
  const { segment } = work;
  const file = ended(piece);
  const lines = logLines(piece.offset);
  for await (const chunk of file.chunks()) {
    await takeAll(work, lines.push(chunk), Number.POSITIVE_INFINITY);
    yield* due(segment, 0);
  }
  await takeAll(work, lines.rest(), Number.POSITIVE_INFINITY);
  if (isAll) await takeBesides(work);
  const mark = markOf(work, placeOf(headOf(piece.file), segment.end, true));
  // What is read once begins anew with the next run, as captures do.
  yield* finish(segment, isAll ? { rows: 0 } : mark, isAll, file.fault());
}

const GONE =
  'the log was rotated, and the file in which reading had stopped is no longer beside it: what came behind is not read';

const nextPiece = async (segment: Segment, mark: TableMark): Promise<Piece | undefined> => {
  const { source, settings, signal, report } = segment;
  const place = parsePlace(mark.after);
  for (let looks = 0; !signal.aborted; looks++) {
    const fault = logFault(source.path);
    if (fault !== undefined) throw new Error(`telemetry source: ${fault}`);
    const { piece, isLost } = pieceAfter(source.path, place);
    if (isLost && looks === 0) report.log('warn', GONE, { log: source.path });
    if (piece !== undefined) return piece;
    if (looks === 0) report.log('warn', `${source.path} does not exist yet: it is waited for`);
    await sleep(settings.batchDelayMs, undefined, { signal }).catch(() => undefined); // closed
  }
  return undefined;
};

async function* steps(segment: Segment, mark: TableMark): AsyncGenerator<Step> {
  const piece = await nextPiece(segment, mark);
  if (piece === undefined) return;
  enter(segment, piece);
  const besides = besidesOf(segment, parsePlace(mark.after));
  const work: Work = { segment, besides, rows: mark.rows };
  if (isEnded(piece, segment.source.follow)) yield* whole(work, piece, piece.isCurrent);
  else yield* followed(work, piece);
}

/** Reads one segment behind `mark`. After its last step, and once it is closed, nothing comes any more. */
export const logReading = (
  source: LogConfig,
  mark: TableMark,
  settings: TelemetryConfig,
  report: Reporter,
  now: () => number,
): Reading => {
  const closed = new AbortController();
  const segment: Segment = {
    ...{ source, settings, report, now, signal: closed.signal },
    format: FORMATS[source.kind](),
    order: orderOf(source.waitS, source.flowsMax),
    handshakes: new Map(),
    reasons: new Map(),
    counts: { lines: 0, other: 0, malformed: 0, told: 0 },
    ...{ log: source.path, end: 0, newsMs: now() },
  };
  const reading = steps(segment, mark);
  return {
    next: async () => {
      const { done, value } = await reading.next();
      return done === true ? await new Promise<Step>(() => undefined) : value;
    },
    close: () => {
      closed.abort();
      void reading.return(undefined);
    },
  };
};
