/**
 * Determines the properties of a whole table: its number format, date order and time unit. Rows wait until enough have been seen.
 * Anything that is still ambiguous then causes an error that names it, and is never guessed row by row.
 */
import { ok, type Result } from '#proto/result.ts';
import { hasAll } from './cells.ts';
import type { Columns } from './columns.ts';
import {
  type Decimal,
  decimalOf,
  isDecided,
  noNumberEvidence,
  numberOf,
  seeNumber,
} from './numbers.ts';
import { type DateOrder, dateOrderOf, isOrderKnown, noDateEvidence, seeDate } from './times.ts';
import { MICROSECONDS, NEEDED, noUnitEvidence, seeUnit, type Unit, unitOf } from './units.ts';

export type Notation = {
  readonly decimal: Decimal;
  readonly dates: DateOrder;
  readonly unit: Unit;
};

/** As CICFlowMeter writes its tables. */
export const ITS_OWN_NOTATION: Notation = { decimal: '.', dates: 'day-first', unit: MICROSECONDS };

/** This many rows with a duration are enough to determine the time unit. */
export const UNIT_ROWS = 100;
/** After this many rows, no further evidence about the numbers is expected. */
const ROWS_ENOUGH = 1_000;
/** This share of the rows may have a number in a different format from the rest. */
const DAMAGED_SHARE = 0.1;

export type Survey = {
  see(cells: readonly string[]): void;
  /** More rows would change nothing, or are unlikely to if `isDue`. */
  isDone(isDue?: boolean): boolean;
  /** Whether a row with a duration was seen. No other row shows the unit of times. */
  hasDuration(): boolean;
  notation(): Result<Notation, string>;
};

export const surveyOf = (columns: Columns, given?: DateOrder): Survey => {
  const [numbers, dates, units] = [noNumberEvidence(), noDateEvidence(), noUnitEvidence()];
  const hasTimes = columns.timestamp !== -1;
  /** Rows that are kept for the unit check until the number format is known. */
  const early: string[][] = [];
  const vector = new Float64Array(columns.features.length);
  const weigh = (cells: readonly string[], decimal: Decimal): void => {
    for (const [at, index] of NEEDED.entries()) vector[index] = numberOf(cells[at]!, decimal);
    seeUnit(units, vector);
  };
  let rows = 0;
  /** The rows whose numbers were looked at. Many more may follow while the dates or the unit are open. */
  let numberRows = 0;
  const settle = (): Decimal | undefined => {
    const decimal = decimalOf(numbers, numberRows * DAMAGED_SHARE);
    if (!decimal.ok) return undefined;
    for (const cells of early.splice(0)) weigh(cells, decimal.value);
    return decimal.value;
  };
  return {
    see: (cells) => {
      // The cells of a truncated row do not line up with the columns.
      if (!hasAll(cells, columns.count)) return;
      rows += 1;
      if (!isDecided(numbers) || rows <= UNIT_ROWS) {
        numberRows += 1;
        for (const column of columns.features)
          if (column !== -1) seeNumber(numbers, cells[column] ?? '');
      }
      if (hasTimes) seeDate(dates, cells[columns.timestamp] ?? '');
      if (units.rows + early.length < ROWS_ENOUGH) {
        const needed = NEEDED.map((index) => cells[columns.features[index]!] ?? '');
        // Only a duration that is not zero, in either number format, can show the unit.
        if (/[1-9]/.test(needed[0]!)) early.push(needed);
      }
    },
    isDone: (isDue = false) => {
      if (hasTimes && given === undefined && !isOrderKnown(dates, isDue)) return false;
      if (rows < UNIT_ROWS) return false;
      settle();
      // The flows of a scan or a flood have no duration, so any number of them says nothing about the unit.
      if (!isDue && units.rows + early.length < UNIT_ROWS) return false;
      return rows >= ROWS_ENOUGH || (isDecided(numbers) && units.rows >= UNIT_ROWS);
    },
    hasDuration: () => units.rows + early.length > 0,
    notation: () => {
      const decimal = decimalOf(numbers, numberRows * DAMAGED_SHARE);
      if (!decimal.ok) return decimal;
      settle();
      const order = dateOrderOf(dates, given);
      if (!order.ok) return order;
      const unit = unitOf(units);
      return unit.ok ? ok({ decimal: decimal.value, dates: order.value, unit: unit.value }) : unit;
    },
  };
};
