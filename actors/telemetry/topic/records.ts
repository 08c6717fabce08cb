/**
 * Records of a topic as flows: JSON objects with the columns of CICFlowMeter, or lines of Zeek and Suricata, each told by
 * what it has, bare or in the envelope of a shipper.
 */

import { FLOW, FLOW_MARK } from '#proto/flow-batch.ts';
import type { Result } from '#proto/result.ts';
import { textOfValue } from '#proto/text.ts';
import { rowsOf } from '../exporters/rows.ts';
import { LINE_BYTES_MAX } from '../flows/cells.ts';
import { type Columns, columnsOf, knownIn } from '../flows/columns.ts';
import { type RowBatch, rowWriter } from '../flows/rows.ts';
import { ITS_OWN_NOTATION } from '../flows/survey.ts';
import type { DateOrder } from '../flows/times.ts';
import { eveEventOf } from '../logs/eve.ts';
import {
  type Fields,
  isFlow,
  objectIn,
  quoted,
  type TlsHandshake,
  type Told,
} from '../logs/format.ts';
import { zeekLineOf } from '../logs/zeek.ts';
import { contentOf } from './envelope.ts';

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

/** Flows of other programs have a few columns of CICFlowMeter, such as ports and protocol. */
const COLUMNS_MIN = 8;

type Header = Result<Columns, string> | 'none';

/** Its reader gives undefined for a record that is no row of such a table at all. */
const tableReader = (dates: DateOrder | undefined) => {
  const headers = new Map<string, Header>();
  const writer = rowWriter(0, 1, []);
  const notation = { ...ITS_OWN_NOTATION, ...(dates === undefined ? {} : { dates }) };
  const headerOf = (keys: readonly string[]): Header => {
    const name = JSON.stringify(keys);
    const columns = headers.get(name) ?? (knownIn(keys) < COLUMNS_MIN ? 'none' : columnsOf(keys));
    if (headers.size < HEADERS_MAX) headers.set(name, columns);
    return columns;
  };
  return (fields: Fields): RowBatch | { readonly fault: string } | undefined => {
    const keys = Object.keys(fields);
    const columns = headerOf(keys);
    if (columns === 'none') return undefined;
    if (!columns.ok) return { fault: columns.error };
    const cells = keys.map((key) => textOfValue(fields[key] ?? ''));
    const fault = writer.put(cells, columns.value, 1, notation);
    return fault === undefined ? writer.take() : { fault };
  };
};

/** pmacct and others have an `event_type` too. */
const isEvent = ({ event_type, timestamp, src_ip }: Fields): boolean =>
  event_type !== undefined && (timestamp !== undefined || src_ip !== undefined);

const isOfZeek = (fields: Fields): boolean =>
  fields['id.orig_h'] !== undefined || (fields._path !== undefined && fields.ts !== undefined);

const foreign = (fields: Fields): { readonly fault: string } => ({
  fault:
    'it is no line of Zeek or Suricata, and no flow of CICFlowMeter: ' +
    `its fields begin with ${quoted(Object.keys(fields).join(', '))}`,
});

export const recordReader = (dates: DateOrder | undefined): ((record: TopicRecord) => Read) => {
  const table = tableReader(dates);
  const logged = (told: Told, record: TopicRecord): Read =>
    isFlow(told) ? { ...put(rowsOf([told], 1), record), isLogged: true } : told;
  /** Undefined where the fields are those of no known format. */
  const read = (fields: Fields, record: TopicRecord): Read | undefined => {
    if (isEvent(fields)) return logged(eveEventOf(fields), record);
    if (isOfZeek(fields)) return logged(zeekLineOf(fields), record);
    const row = table(fields);
    return row === undefined || 'fault' in row ? row : put(row, record);
  };
  return (record) => {
    const { text } = record;
    // Who empties a key writes a record without a value.
    if (text.trim() === '') return 'other';
    if (text.length > LINE_BYTES_MAX) return { fault: 'it is longer than 64 KiB' };
    const fields = objectIn(text);
    if (fields === undefined) return { fault: 'it is no JSON object' };
    const bare = read(fields, record);
    if (bare !== undefined) return bare;
    const content = contentOf(fields);
    if (content === undefined) return foreign(fields);
    if ('fault' in content) return content;
    return read(content.fields, record) ?? foreign(content.fields);
  };
};
