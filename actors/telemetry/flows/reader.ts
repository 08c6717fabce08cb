/** Turns the chunks of one flow file into batches of vectors and FLOW records. Labels are kept apart, never in a vector. */
import { F, recordsOf } from '#proto/flow-batch.ts';
import { correctStrays, newTimeline, ROW_TIMES } from '../stray-times.ts';
import { beginningOf, type Table } from './beginning.ts';
import { hasAll, LINE_BYTES_MAX } from './cells.ts';
import { cellsIn, isNoRow, type Layout } from './layout.ts';
import { lineReader } from './lines.ts';
import { numberOf } from './numbers.ts';
import { plainLines } from './plain.ts';
import { type LabelTable, type RowBatch, type RowWriter, rowWriter } from './rows.ts';
import { UNIT_ROWS } from './survey.ts';
import type { DateOrder } from './times.ts';
import { NEEDED, noUnitEvidence, seeUnit, unitOf } from './units.ts';

export type { LabelTable, RowBatch } from './rows.ts';

export type RowCounts = { rows: number; malformed: number };
export type FlowReader = {
  readonly counts: RowCounts;
  push(chunk: Uint8Array): RowBatch[];
  /** The waiting rows that can be read, including the batch that is not full yet. */
  begun(): RowBatch[];
  end(): RowBatch[];
  /** Why the file cannot be read, once that is known. */
  fault(): string | undefined;
  /** The layout, once the header has been read. */
  layout(): Layout | undefined;
  /** Rows that got the time of their neighbours (stray-times.ts). */
  strayTimes(): number;
};

type OnMalformed = (row: number, why: string) => void;

/** Puts the lines of a table into `writer`, once it is known how to read them. */
const linesOf = (table: Table, writer: RowWriter, counts: RowCounts, onMalformed: OnMalformed) => {
  let { notation, isUnitOpen = false } = table;
  const { layout } = table;
  const { columns } = layout;
  let plain = plainLines(layout, notation);
  const units = noUnitEvidence();
  /** Rows cannot wait any longer, so each is read in the unit that those up to it show. */
  const learnUnit = (cells: readonly string[]): void => {
    const vector: number[] = [];
    for (const index of NEEDED) {
      vector[index] = numberOf(cells[columns.features[index]!] ?? '', notation.decimal);
    }
    seeUnit(units, vector);
    const unit = unitOf(units);
    if (unit.ok) notation = { ...notation, unit: unit.value };
    isUnitOpen = units.rows < UNIT_ROWS;
    if (!isUnitOpen) plain = plainLines(layout, notation);
  };
  const isReady = (vector: Float32Array): boolean => !isUnitOpen || vector[F.flow_duration] === 0;
  const isPut = (read: (vector: Float32Array) => boolean): boolean => {
    if (plain === undefined) return false;
    if (!writer.putPlain(read, plain, columns, counts.rows + 1, notation)) return false;
    counts.rows += 1;
    return true;
  };
  return {
    /** Parses a plain line directly from its bytes, which works for nearly all lines. Returns false if it must be decoded. */
    putBytes: (bytes: Buffer, from: number, to: number): boolean =>
      isPut((vector) => plain!.readAt(bytes, from, to, vector) && isReady(vector)),
    put: (line: string): void => {
      if (isNoRow(line, layout) || isPut((vector) => plain!.read(line, vector) && isReady(vector)))
        return;
      counts.rows += 1;
      const cells = cellsIn(line, layout);
      if (isUnitOpen && hasAll(cells, columns.count)) learnUnit(cells);
      const why = writer.put(cells, columns, counts.rows, notation);
      if (why === undefined) return;
      counts.malformed += 1;
      onMalformed(counts.rows, why);
    },
  };
};

/** `onMalformed` is called for each skipped row, with its number (from 1) and the reason. */
export const flowReader = (
  fileIndex: number,
  batchMax: number,
  labels: LabelTable,
  onMalformed: OnMalformed = () => undefined,
  dates?: DateOrder,
): FlowReader => {
  const counts: RowCounts = { rows: 0, malformed: 0 };
  const lines = lineReader();
  const writer = rowWriter(fileIndex, batchMax, labels);
  const beginning = beginningOf(dates);
  let table: ReturnType<typeof linesOf> | undefined;
  let endless: string | undefined;
  const timeline = newTimeline(ROW_TIMES);
  const cut = (): RowBatch => {
    const batch = writer.take();
    correctStrays(timeline, recordsOf(batch.columns), batch.count, false);
    return batch;
  };
  const cutFull = (batches: RowBatch[]): void => {
    if (writer.isFull()) batches.push(cut());
  };
  const take = (line: string, batches: RowBatch[]): void => {
    if (table === undefined && beginning.fault() === undefined) {
      beginning.take(line);
      begin(batches);
    } else table?.put(line);
    cutFull(batches);
  };
  /** Reads the buffered rows as soon as the layout and notation are known. */
  const begin = (batches: RowBatch[]): void => {
    const found = beginning.table();
    if (found === undefined) return;
    table = linesOf(found, writer, counts, onMalformed);
    for (const line of beginning.rows()) take(line, batches);
  };
  const flush = (decide: () => void, batches: RowBatch[]): RowBatch[] => {
    if (table === undefined && beginning.fault() === undefined) {
      decide();
      begin(batches);
    }
    return writer.isEmpty() ? batches : [...batches, cut()];
  };
  return {
    counts,
    push: (chunk) => {
      const batches: RowBatch[] = [];
      const see = (bytes: Buffer, from: number, to: number): boolean => {
        const isPut = table?.putBytes(bytes, from, to) === true;
        if (isPut) cutFull(batches);
        return isPut;
      };
      lines.read(chunk, see, (line) => take(line, batches));
      if (lines.open() <= LINE_BYTES_MAX * 16) return batches;
      // An endless line must not grow without bound. After the header, it is cut to a length that is still rejected as a row.
      if (beginning.layout() === undefined) endless = 'a line is longer than 1 MiB';
      else lines.shorten(LINE_BYTES_MAX * 2);
      return batches;
    },
    begun: () => flush(beginning.due, []),
    end: () => {
      const batches: RowBatch[] = [];
      for (const line of lines.end()) take(line, batches);
      return flush(beginning.end, batches);
    },
    fault: () => beginning.fault() ?? (endless && `${endless}: this is no table`),
    layout: beginning.layout,
    strayTimes: () => timeline.strays,
  };
};
