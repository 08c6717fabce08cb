/**
 * Converts the records of a topic to flows. A record is a JSON object with the columns of CICFlowMeter, a line of Zeek or Suricata, or a
 * flow of GoFlow2, possibly in a log shipper's envelope. Its format is recognised by its fields. GoFlow2 may also write protobufs.
 */

import { FLOW, FLOW_MARK } from '#proto/flow-batch.ts';
import type { Result } from '#proto/result.ts';
import { textOfValue } from '#proto/text.ts';
import { rowsOf } from '../exporters/rows.ts';
import { LINE_BYTES_MAX } from '../flows/cells.ts';
import { type Columns, columnsOf, knownIn } from '../flows/columns.ts';
import { numberOf } from '../flows/numbers.ts';
import { type RowBatch, rowWriter } from '../flows/rows.ts';
import { ITS_OWN_NOTATION } from '../flows/survey.ts';
import type { DateOrder } from '../flows/times.ts';
import { unitOfRow } from '../flows/units.ts';
import { eveEventOf } from '../logs/eve.ts';
import {
  type Fields,
  isFlow,
  objectIn,
  quoted,
  type TlsHandshake,
  type Told,
} from '../logs/format.ts';
import { isUnclosed, type Timed } from '../logs/order.ts';
import { zeekLineOf } from '../logs/zeek.ts';
import { contentOf } from './envelope.ts';
import { isOfGoflow, type RouterFlow, routerFlowOf } from './goflow.ts';
import { flowMessageIn } from './goflow-protobuf.ts';
import type { Origin } from './place.ts';

export type TopicRecord = Origin & {
  readonly value: Uint8Array;
  /** When the record was written, in ms. This is used for flows without their own timestamp. */
  readonly toldMs: number;
};

/** One flow. */
export type TopicRow = RowBatch & Timed;

type Read = TopicRow | RouterFlow | TlsHandshake | 'other' | { readonly fault: string };

/** Producers omit unknown fields, so the keys vary between records. This many different key lists are cached. */
const HEADERS_MAX = 64;

/** Writes the two fields by which `explain` identifies the record. Returns a view of the row's columns. */
export const setOrigin = (row: RowBatch, { partition, offset }: Origin): DataView => {
  const view = new DataView(row.columns.buffer, row.columns.byteOffset, row.columns.byteLength);
  FLOW.set.fileIndex(view, 0, partition);
  FLOW.set.originNumber(view, 0, offset);
  return view;
};

const put = (row: RowBatch, record: TopicRecord): TopicRow => {
  const view = setOrigin(row, record);
  const { toldMs } = record;
  if ((FLOW.get.marks(view, 0) & FLOW_MARK.timeUnknown) !== 0) {
    FLOW.set.firstUs(view, 0, toldMs * 1e3);
    FLOW.set.lastUs(view, 0, toldMs * 1e3);
  }
  return { ...row, lastUs: FLOW.get.lastUs(view, 0) };
};

/** Other flow formats share a few columns with CICFlowMeter, such as the ports and the protocol. */
const COLUMNS_MIN = 8;

type Header = Result<Columns, string> | 'none';

/** The returned reader gives undefined for a record that is not a CICFlowMeter row at all. */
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
    // Each producer may have its own unit of time.
    const { features } = columns.value;
    const unit = unitOfRow((index) => numberOf(cells[features[index]!] ?? '', notation.decimal));
    const fault = writer.put(cells, columns.value, 1, { ...notation, unit });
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
    'it is no line of Zeek or Suricata, and no flow of CICFlowMeter or GoFlow2: ' +
    `its fields begin with ${quoted(Object.keys(fields).join(', '))}`,
});

export const recordReader = (dates: DateOrder | undefined): ((record: TopicRecord) => Read) => {
  const table = tableReader(dates);
  const decoder = new TextDecoder();
  const logged = (told: Told, record: TopicRecord): Read =>
    isFlow(told)
      ? { ...put(rowsOf([told], 1), record), isLogged: true, isUnclosed: isUnclosed(told) }
      : told;
  /** Undefined where the fields are those of no known format. */
  const read = (fields: Fields, record: TopicRecord): Read | undefined => {
    if (isEvent(fields)) return logged(eveEventOf(fields), record);
    if (isOfZeek(fields)) return logged(zeekLineOf(fields), record);
    if (isOfGoflow(fields)) return routerFlowOf(fields);
    const row = table(fields);
    return row === undefined || 'fault' in row ? row : put(row, record);
  };
  return (record) => {
    const message = flowMessageIn(record.value);
    if (message !== undefined) return routerFlowOf(message);
    const text = decoder.decode(record.value);
    // A tombstone, which deletes a key, has no value.
    if (text.trim() === '') return 'other';
    if (text.length > LINE_BYTES_MAX) return { fault: 'it is longer than 64 KiB' };
    const fields = objectIn(text);
    if (fields === undefined) return { fault: 'it is no JSON object, and no protobuf of GoFlow2' };
    const bare = read(fields, record);
    if (bare !== undefined) return bare;
    const content = contentOf(fields);
    if (content === undefined) return foreign(fields);
    if ('fault' in content) return content;
    return read(content.fields, record) ?? foreign(content.fields);
  };
};
