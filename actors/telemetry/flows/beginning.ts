/** Buffers the first lines of a table until its header and a survey of its rows show how to read them. */
import { cellsIn, isNoRow, type Layout, layoutOf } from './layout.ts';
import { type Notation, type Survey, surveyOf } from './survey.ts';
import type { DateOrder } from './times.ts';

export type Table = {
  readonly layout: Layout;
  readonly notation: Notation;
  /** No row so far had a duration, so the unit of times is not known yet. */
  readonly isUnitOpen?: boolean;
};

export type Beginning = {
  take(line: string): void;
  /** The rows of a pipe have waited long enough: a day beyond 12 may be days away. */
  due(): void;
  /** There are no more lines. */
  end(): void;
  /** Why the table cannot be read, once that is known. */
  fault(): string | undefined;
  layout(): Layout | undefined;
  /** The layout and notation, once both are known. */
  table(): Table | undefined;
  /** The rows that have waited. */
  rows(): readonly string[];
};

/** The most characters that are buffered. A table that is still ambiguous by then is rejected. */
const WAITING_MAX = 1 << 24;

export const beginningOf = (dates: DateOrder | undefined): Beginning => {
  let layout: Layout | undefined;
  let survey: Survey | undefined;
  let table: Table | undefined;
  let fault: string | undefined;
  let waiting: string[] = [];
  let waitingChars = 0;

  const wait = (line: string): void => {
    if (layout === undefined || isNoRow(line, layout)) return;
    waiting.push(line);
    waitingChars += line.length;
    survey?.see(cellsIn(line, layout));
  };
  const findHeader = (isAll: boolean): void => {
    const found = layoutOf(waiting, isAll);
    if (found?.ok === false) fault = found.error;
    if (found?.ok !== true) return;
    layout = found.value;
    survey = surveyOf(layout.columns, dates);
    const { header, separator } = layout;
    const rows = separator === undefined ? waiting : waiting.slice(waiting.indexOf(header) + 1);
    waiting = [];
    for (const line of rows) wait(line);
  };
  const decide = (): void => {
    const found = survey?.notation();
    if (found?.ok === false) fault = found.error;
    if (found?.ok !== true || layout === undefined) return;
    table = { layout, notation: found.value, isUnitOpen: survey?.hasDuration() === false };
  };
  return {
    take: (line) => {
      if (layout !== undefined) wait(line);
      else {
        waiting.push(line);
        findHeader(false);
      }
      if (survey?.isDone() === true || waitingChars > WAITING_MAX) decide();
    },
    due: () => {
      if (survey?.isDone(true) === true) decide();
    },
    end: () => {
      const isEmpty = waiting.every((line) => line.trim() === '');
      if (layout === undefined && isEmpty) fault = 'the file is empty: it has no header';
      else if (layout === undefined) findHeader(true);
      if (fault === undefined) decide();
    },
    fault: () => fault,
    layout: () => layout,
    table: () => table,
    rows: () => waiting,
  };
};
