/** The rows of a pipe or a database are analysed as they come. If they are not sorted by time, the windows show traffic that never happened. */
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import type { RowBatch } from './rows.ts';

/** The span of the longest window. */
const BEHIND_US = 60e6;

export type Disorder = {
  newestUs: number;
  /** The newest of the rows that were behind. The windows follow a single step back, such as an afternoon without PM. */
  resumedUs: number;
  rows: number;
  behind: number;
};

export const newDisorder = (): Disorder => ({ newestUs: 0, resumedUs: 0, rows: 0, behind: 0 });

export const seeOrder = (disorder: Disorder, { count, columns }: RowBatch): void => {
  const view = recordsOf(columns);
  for (let row = 0; row < count; row += 1) {
    const us = FLOW.get.firstUs(view, row);
    if (us >= disorder.newestUs - BEHIND_US) disorder.newestUs = Math.max(disorder.newestUs, us);
    else if (us < disorder.resumedUs - BEHIND_US) disorder.behind += 1;
    else disorder.resumedUs = Math.max(disorder.resumedUs, us);
  }
  disorder.rows += count;
};

/** A warning if most rows are out of order. Some always are in a table that is written as its flows end. */
export const disorderIn = ({ rows, behind }: Disorder): string | undefined =>
  2 * behind > rows
    ? `most of its ${rows} rows begin more than a minute before a row above them, so attacks may be missed or reported falsely: sort the table by time, oldest first`
    : undefined;
