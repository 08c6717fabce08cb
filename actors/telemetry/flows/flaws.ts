/** Warns of what makes a table less useful, each flaw once. A pipe or a growing table may never reach an end at which to do so. */
import type { Reporter } from '../step.ts';
import { type Columns, lackOf } from './columns.ts';
import { disorderIn, newDisorder, seeOrder } from './disorder.ts';
import { flagLackIn, seeFlags } from './flagless.ts';
import type { RowBatch } from './rows.ts';

export type Flaws = {
  see(rows: RowBatch): void;
  say(columns: Columns | undefined, isEnd: boolean): void;
};

/** While more rows may come, fewer than these say too little about the whole table. */
const ROWS_MIN = 1_000;

export const flawsOf = (name: string, report: Reporter): Flaws => {
  const disorder = newDisorder();
  const flags = { hasFlags: false, tcpRows: 0 };
  const said = new Set<string>();
  const once = (flaw: string, subject: string, text: string | undefined): void => {
    if (text === undefined || said.has(flaw)) return;
    said.add(flaw);
    report.log('warn', `${subject} ${text}`);
  };
  return {
    see: (rows) => {
      seeOrder(disorder, rows);
      seeFlags(flags, rows);
    },
    say: (columns, isEnd) => {
      if (isEnd || disorder.rows >= ROWS_MIN) {
        once('order', `${name}:`, disorderIn(disorder));
        once('flags', `${name}:`, flagLackIn(flags));
      }
      once('columns', name, columns && lackOf(columns));
    },
  };
};
