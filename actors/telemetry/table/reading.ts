/**
 * Reads a flow table. A table that is read once is split into segments, and each is an epoch after which the position is saved, as a
 * file is for other sources. Segments always begin and end at the same keys, so one that a crash interrupts is repeated byte for
 * byte. A growing table is one stream, so that the engines keep their state.
 */
import { pause } from '#native/pause.ts';
import { bytesOf, FLOW, recordsOf } from '#proto/flow-batch.ts';
import { ok } from '#proto/result.ts';
import { type Account, countReason, mostOf, onceAnHour, type Reasons } from '../account.ts';
import type { PostgresConfig } from '../config.ts';
import { type Flaws, flawsOf } from '../flows/flaws.ts';
import { type LabelTable, type RowBatch, type RowWriter, rowWriter } from '../flows/rows.ts';
import { type Notation, type Survey, surveyOf, UNIT_ROWS } from '../flows/survey.ts';
import type { TableMark } from '../position.ts';
import { isStream } from '../recording.ts';
import { isSampled, type Reading, type Reporter, type Step } from '../step.ts';
import {
  correctStrays,
  isAhead,
  newTimeline,
  ROW_TIMES,
  STRAY_ROW,
  type Timeline,
} from '../stray-times.ts';
import { openPages, type Page, type Pages } from './pages.ts';

/** The unbroken run of malformed rows with which a table begins. It may span segments. */
export type BadStart = { rows: number; readonly reasons: Reasons };

type Segment = {
  readonly badStart: BadStart;
  readonly source: PostgresConfig;
  readonly pages: Pages;
  readonly writer: RowWriter;
  readonly report: Reporter;
  readonly closed: AbortController;
  readonly flaws: Flaws;
  readonly timeline: Timeline;
  /** Unix ms. */
  readonly now: () => number;
  /** Whether a reason for leaving a row out is to be logged, however many rows were left out before. */
  readonly isNews: (why: string) => boolean;
  mark: TableMark;
  /** Rows of this segment so far. */
  taken: number;
  malformed: number;
  /** The notation that was detected in the first page with a duration. Until then, that of the latest page. */
  notation: Notation | undefined;
  isNotationKnown: boolean;
};

const EMPTY: readonly (string | null)[] = [];

const surveyed = ({ notation }: Segment, { rows, columns }: Page): Survey => {
  const seen = surveyOf(columns, notation?.dates ?? 'day-first');
  for (const row of rows) seen.see(row.map((cell) => cell ?? ''));
  return seen;
};

/** Malformed rows are counted and skipped, and the position advances past them. */
const putRow = (segment: Segment, page: Page, row: number, isAgreed: boolean): void => {
  const { source, writer, report, badStart } = segment;
  const cells = page.rows[row] ?? EMPTY;
  const after = cells[page.keyAt] ?? '';
  segment.mark = { after, rows: segment.mark.rows + 1 };
  segment.taken += 1;
  const texts = cells.map((cell) => cell ?? '');
  const notation = isAgreed
    ? ok(segment.notation)
    : surveyed(segment, { ...page, rows: [cells] }).notation();
  const why = notation.ok
    ? writer.put(texts, page.columns, segment.mark.rows, notation.value)
    : notation.error;
  if (why === undefined) return;
  if (segment.mark.rows === badStart.rows + 1) {
    badStart.rows += 1;
    countReason(badStart.reasons, why);
  }
  segment.malformed += 1;
  report.emit('rows_malformed', 1);
  if (!segment.isNews(why) && !isSampled(segment.malformed)) return;
  const { table, key } = source;
  report.log('warn', 'malformed row skipped', {
    table,
    key,
    after,
    why,
    malformed: segment.malformed,
  });
};

/**
 * Detects the notation. The first page of a growing table may be a single row, and one without a duration does not show the unit of
 * times. Returns whether the rows agree. A few rows cannot outvote a damaged one, so they are then read one by one. Throws if many
 * rows use inconsistent notations.
 */
const survey = (segment: Segment, page: Page): boolean => {
  const seen = surveyed(segment, page);
  const notation = seen.notation();
  if (!notation.ok && page.rows.length < UNIT_ROWS) return false;
  if (!notation.ok) throw new Error(`${segment.source.table} cannot be read: ${notation.error}`);
  segment.notation = notation.value;
  segment.isNotationKnown = seen.hasDuration();
  return true;
};

const accountOf = ({ rows, reasons }: BadStart): Account => ({
  what: 'rows',
  read: rows,
  leftOut: rows,
  why: mostOf(reasons, rows),
});

const takeCorrected = ({ writer, timeline, isNews, report, source, now }: Segment): RowBatch => {
  const rows = writer.take();
  const { strays } = timeline;
  const view = recordsOf(rows.columns);
  // It takes two rows to outvote the first. If a poll has found fewer, the present serves as its neighbour.
  const isAlone = Number.isNaN(timeline.lastUs) && (rows.count === 1 || rows.count === 2);
  if (isAlone && isStream(source) && isAhead(FLOW.get.firstUs(view, 0), 0, now)) {
    timeline.lastUs = now() * 1e3;
  }
  correctStrays(timeline, view, rows.count, false);
  if (timeline.strays > strays && isNews(STRAY_ROW)) {
    report.log('warn', STRAY_ROW, { table: source.table });
  }
  return rows;
};

const stepOf = (segment: Segment, page: Page, fileEnd: boolean, end: boolean): Step => {
  const { mark, badStart, flaws } = segment;
  const rows = takeCorrected(segment);
  flaws.see(rows);
  flaws.say(page.columns, fileEnd);
  const { count, vectors, columns } = rows;
  const batch = { shape: 'rows', count, vectors: bytesOf(vectors), columns } as const;
  const isAllBad = end && badStart.rows === mark.rows;
  return { batch, fileEnd, end, mark, ...(isAllBad && { account: accountOf(badStart) }) };
};

const waitForMore = async ({ source, closed }: Segment): Promise<void> => {
  await pause(source.pollMs, closed.signal);
};

type Asked = { readonly rows: number; readonly page: Promise<Page | undefined> };

async function* steps(segment: Segment): AsyncGenerator<Step, void, void> {
  const { source, pages, report } = segment;
  const ask = (after: string | undefined, left: number): Asked => {
    const rows = Math.min(source.batch, left);
    return { rows, page: pages.fetch(after, rows) };
  };
  const rowsMax = isStream(source) ? Number.POSITIVE_INFINITY : source.segmentRows;
  let asked = ask(segment.mark.after, rowsMax);
  for (;;) {
    const page = await asked.page;
    if (page === undefined) return;
    report.emit('rows_read', page.rows.length);
    const isAgreed = segment.isNotationKnown || survey(segment, page);
    const isFull = page.rows.length === asked.rows;
    const left = rowsMax - segment.taken - page.rows.length;
    const last = page.rows.at(-1)?.[page.keyAt] ?? undefined;
    // Fetch the next page while this one is processed.
    const ahead = isFull && left > 0 ? ask(last, left) : undefined;
    for (let row = 0; row < page.rows.length; row++) {
      putRow(segment, page, row, isAgreed);
      if (segment.writer.isFull()) yield stepOf(segment, page, false, false);
    }
    if (left === 0 || (!isFull && source.pollMs === 0)) {
      const { table } = source;
      report.log('info', 'table of flows read', { table, rows: segment.mark.rows });
      return yield stepOf(segment, page, true, left > 0);
    }
    if (!isFull) {
      if (!segment.writer.isEmpty()) yield stepOf(segment, page, false, false);
      await waitForMore(segment);
    }
    asked = ahead ?? ask(segment.mark.after, left);
  }
}

/** Resumes reading after `mark`. After the last step or after `close`, `next` never resolves. */
export const tableReading = (
  source: PostgresConfig,
  mark: TableMark,
  batchMax: number,
  labels: LabelTable,
  report: Reporter,
  badStart: BadStart,
  now: () => number,
): Reading => {
  const closed = new AbortController();
  const pages = openPages(source, report);
  const writer = rowWriter(0, batchMax, labels);
  const segment: Segment = {
    ...{ source, pages, writer, report, closed, mark, badStart, now },
    ...{ taken: 0, malformed: 0, notation: undefined, isNotationKnown: false },
    flaws: flawsOf(source.table, report),
    timeline: newTimeline(ROW_TIMES),
    isNews: onceAnHour(() => performance.now()),
  };
  const reading = steps(segment);
  /** The position after each batch that has not been analysed yet, oldest first. */
  const out: TableMark[] = [];
  let judged = mark;
  const stream: Reading['stream'] = {
    judged: () => {
      judged = out.shift() ?? judged;
    },
    mark: () => judged,
  };
  return {
    next: async () => {
      const { done, value } = await reading.next();
      if (done === true) return await new Promise<Step>(() => undefined);
      if (value.batch.count > 0) out.push(value.mark ?? judged);
      return value;
    },
    ...(isStream(source) && { stream }),
    close: () => {
      closed.abort();
      pages.close();
    },
  };
};
