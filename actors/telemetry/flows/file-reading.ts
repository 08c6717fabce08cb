/** Reads one flow table in steps, and reports everything in it that is skipped. */
import { bytesOf } from '#proto/flow-batch.ts';
import { type Account, countReason, leftOutIn, mostOf, type Reasons } from '../account.ts';
import { NO_PACKETS, type SourceBatch } from '../core.ts';
import type { OpenFile, SourceFile } from '../files.ts';
import { FOREIGN_BYTES } from '../foreign.ts';
import { mistakenFor } from '../inspect.ts';
import { DUE } from '../pipe-delay.ts';
import { isSampled, type Reporter, type Step } from '../step.ts';
import { straysIn } from '../stray-times.ts';
import { flawsOf } from './flaws.ts';
import { type FlowReader, flowReader } from './reader.ts';
import type { LabelTable, RowBatch } from './rows.ts';
import { SORTED_ROWS_MAX, sorterOf } from './sorting.ts';
import type { DateOrder } from './times.ts';

const IN_PARTS = `its rows are out of order, and only ${SORTED_ROWS_MAX} are sorted at a time, so attacks may be missed or reported falsely: sort the table by time, oldest first`;

const batchOf = (rows: RowBatch): SourceBatch => ({
  shape: 'rows',
  count: rows.count,
  vectors: bytesOf(rows.vectors),
  columns: rows.columns,
});

const accountOf = (
  { counts }: FlowReader,
  reasons: Reasons,
  fault: string | undefined,
): Account => {
  const why = mostOf(reasons, counts.malformed);
  return {
    ...{ what: 'rows', read: counts.rows, leftOut: counts.malformed, why },
    fault: counts.rows === 0 ? fault : undefined,
  };
};

const sayEnd = (
  file: SourceFile,
  reader: FlowReader,
  account: Account,
  fault: string | undefined,
  to: Reporter,
): void => {
  const { rows, malformed } = reader.counts;
  if (fault !== undefined) {
    to.emit('files_truncated', 1);
    const place =
      rows === 0 ? `${file.path} cannot be read` : `${file.path} ends after row ${rows}`;
    to.log('warn', `${place}: ${fault}${rows === 0 ? '' : '; what came before is kept'}`);
  } else if (rows === 0) to.log('warn', `${file.path} holds no row`);
  if (malformed > 0) to.log('warn', `${file.path}: ${leftOutIn(account)}`);
  const strays = reader.strayTimes();
  if (strays > 0) to.log('warn', `${file.path}: ${straysIn(strays, rows, 'rows')}`);
  to.log('info', 'table of flows read', { file: file.name, rows, malformed });
};

export async function* tableSteps(
  file: SourceFile,
  opened: OpenFile,
  fileIndex: number,
  batchMax: number,
  labels: LabelTable,
  dates: DateOrder | undefined,
  report: Reporter,
): AsyncGenerator<Step, void, void> {
  const reasons: Reasons = new Map();
  const malformed = (row: number, why: string): void => {
    report.emit('rows_malformed', 1);
    countReason(reasons, why);
    const count = reader.counts.malformed;
    if (!isSampled(count)) return;
    report.log('warn', 'malformed row skipped', { file: file.name, row, why, malformed: count });
  };
  const reader = flowReader(fileIndex, batchMax, labels, malformed, dates);
  const { see, say } = flawsOf(file.path, report);
  let counted = 0;
  const tell = (isEnd: boolean): void => {
    report.emit('rows_read', reader.counts.rows - counted);
    counted = reader.counts.rows;
    say(reader.layout()?.columns, isEnd);
  };
  // The rows of a pipe cannot wait for later ones, which may be hours away.
  const sorter = file.isPipe ? undefined : sorterOf();
  let head: Uint8Array | undefined;
  for await (const chunk of opened.chunks()) {
    head ??= Buffer.from(chunk.subarray(0, FOREIGN_BYTES));
    const batches = chunk === DUE ? reader.begun() : reader.push(chunk);
    for (const rows of sorter?.pass(batches, false) ?? batches) {
      see(rows);
      if (chunk === DUE) tell(false);
      yield { batch: batchOf(rows), fileEnd: false };
    }
    if (chunk === DUE && batches.length === 0) tell(false);
    if (reader.fault() !== undefined) break;
  }
  const rest = reader.end();
  let last: RowBatch | undefined;
  for (const rows of sorter?.pass(rest, true) ?? rest) {
    see(rows);
    if (last !== undefined) yield { batch: batchOf(last), fileEnd: false };
    last = rows;
  }
  tell(true);
  if (sorter !== undefined && sorter.parts() > 1) report.log('warn', `${file.path}: ${IN_PARTS}`);
  const mistaken = reader.layout() === undefined && head && mistakenFor('flows', head);
  const fault = mistaken ? `it ${mistaken}` : (reader.fault() ?? opened.fault());
  const account = accountOf(reader, reasons, fault && `${file.path}: ${fault}`);
  sayEnd(file, reader, account, fault, report);
  yield { batch: last === undefined ? NO_PACKETS : batchOf(last), fileEnd: true, account };
}
