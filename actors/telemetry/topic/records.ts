/**
 * Records of a topic as flows: JSON objects with the columns of CICFlowMeter, or lines of Zeek and Suricata, each told by
 * what it has.
 */

import { FLOW, FLOW_MARK } from '#proto/flow-batch.ts';
import type { Result } from '#proto/result.ts';
import { textOfValue } from '#proto/text.ts';
import { rowsOf } from '../exporters/rows.ts';
import { LINE_BYTES_MAX } from '../flows/cells.ts';
import { type Columns, columnsOf } from '../flows/columns.ts';
import { type RowBatch, rowWriter } from '../flows/rows.ts';
import { ITS_OWN_NOTATION } from '../flows/survey.ts';
import type { DateOrder } from '../flows/times.ts';
import { eveFormat } from '../logs/eve.ts';
import { type Fields, isFlow, objectIn, type TlsHandshake, type Told } from '../logs/format.ts';
import { zeekFormat } from '../logs/zeek.ts';

export type TopicRecord = {
  readonly text: string;
  /** When it was written, ms: the time of a flow that does not say its own. */
  readonly toldMs: number;
  readonly partition: number;
  readonly offset: number;
};

/** One flow. */
export type TopicRow = RowBatch & { readonly lastUs: number; readonly isLogged?: boolean };

type Read = TopicRow | TlsHandshake | 'other' | { readonly fault: string };

/** Programs that write records leave out what they do not know; so many different headers are remembered. */
const HEADERS_MAX = 64;

const put = (row: RowBatch, { partition, offset, toldMs }: TopicRecord): TopicRow => {
  const view = new DataView(row.columns.buffer, row.columns.byteOffset, row.columns.byteLength);
  // By which `explain` names the record.
  FLOW.set.fileIndex(view, 0, partition);
  FLOW.set.originNumber(view, 0, offset);
  if ((FLOW.get.marks(view, 0) & FLOW_MARK.timeUnknown) !== 0) {
    FLOW.set.firstUs(view, 0, toldMs * 1e3);
    FLOW.set.lastUs(view, 0, toldMs * 1e3);
  }
  return { ...row, lastUs: FLOW.get.lastUs(view, 0) };
};

const tableReader = (dates: DateOrder | undefined) => {
  const headers = new Map<string, Result<Columns, string>>();
  const writer = rowWriter(0, 1, []);
  const notation = { ...ITS_OWN_NOTATION, ...(dates === undefined ? {} : { dates }) };
  const headerOf = (keys: readonly string[]): Result<Columns, string> => {
    const name = JSON.stringify(keys);
    const columns = headers.get(name) ?? columnsOf(keys);
    if (headers.size < HEADERS_MAX) headers.set(name, columns);
    return columns;
  };
  return (fields: Fields): RowBatch | { readonly fault: string } => {
    const keys = Object.keys(fields);
    const columns = headerOf(keys);
    if (!columns.ok) return { fault: columns.error };
    const cells = keys.map((key) => textOfValue(fields[key] ?? ''));
    const fault = writer.put(cells, columns.value, 1, notation);
    return fault === undefined ? writer.take() : { fault };
  };
};

export const recordReader = (dates: DateOrder | undefined): ((record: TopicRecord) => Read) => {
  const [zeek, eve, table] = [zeekFormat(), eveFormat(), tableReader(dates)];
  const logOf = (fields: Fields, text: string): Told | undefined => {
    if (fields.event_type !== undefined) return eve.line(text);
    return fields['id.orig_h'] === undefined ? undefined : zeek.line(text);
  };
  return (record) => {
    const { text } = record;
    // Who empties a key writes a record without a value.
    if (text.trim() === '') return 'other';
    if (text.length > LINE_BYTES_MAX) return { fault: 'it is longer than 64 KiB' };
    const fields = objectIn(text);
    if (fields === undefined) return { fault: 'it is no JSON object' };
    const told = logOf(fields, text.trim());
    if (told !== undefined) {
      return isFlow(told) ? { ...put(rowsOf([told], 1), record), isLogged: true } : told;
    }
    const row = table(fields);
    return 'fault' in row ? row : put(row, record);
  };
};
