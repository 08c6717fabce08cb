/** Converts rows of text cells from any source to vectors and FLOW records. Labels are kept apart, never in a vector. */
import { CONTEXT } from '#proto/context.ts';
import {
  CLOSE_REASONS,
  copyRows,
  F,
  FEATURE_COUNT,
  FEATURE_NAMES,
  FLOW,
  FLOW_MARK,
  HANDSHAKES,
  type Handshake,
} from '#proto/flow-batch.ts';
import { TCP, UDP } from '#proto/ip.ts';
import { batchCopy } from '../batch-memory.ts';
import { YEAR_US } from '../stray-times.ts';
import { addressWriter, hasAll } from './cells.ts';
import type { Columns } from './columns.ts';
import { numberOf } from './numbers.ts';
import { presumeConnection } from './original-meter.ts';
import type { PlainLines } from './plain.ts';
import { correctPythonPort, IPV4_ETHERTYPE } from './python-port.ts';
import { ITS_OWN_NOTATION, type Notation } from './survey.ts';
import { lossOf, timeOf } from './times.ts';
import { isForeign, RATES, TIMES } from './units.ts';

export type RowBatch = {
  readonly count: number;
  readonly vectors: Float32Array<ArrayBuffer>;
  readonly columns: Uint8Array<ArrayBuffer>;
};
/** Labels in the order of their first row; index 0 = none. FOR EVALUATION ONLY. */
export type LabelTable = string[];
const LABELS_MAX = 65_535;

const at = (vector: Float32Array, index: number): number => vector[index] ?? 0;

/**
 * A row holds no sequence numbers: the handshake is inferred from its flags. Complete = SYN both
 * ways, later ACKs, and either payload both ways or no reset. The vector of the row begins at `o`.
 */
export const handshakeOf = (v: Float32Array, o = 0): Handshake => {
  if (at(v, o + F.protocol) !== TCP || !(at(v, o + F.syn_flag_cnt) > 0)) return 'none';
  const answered = at(v, o + F.syn_flag_cnt) >= 2 && at(v, o + F.tot_bwd_pkts) >= 1;
  const acknowledged = at(v, o + F.tot_fwd_pkts) >= 2 && at(v, o + F.ack_flag_cnt) >= 2;
  const talked = at(v, o + F.totlen_fwd_pkts) > 0 && at(v, o + F.totlen_bwd_pkts) > 0;
  const proven = answered && acknowledged && (talked || at(v, o + F.rst_flag_cnt) === 0);
  return proven ? 'complete' : 'syn';
};

const RANGES = [
  ['src_port', 65_535],
  ['dst_port', 65_535],
  ['protocol', 255],
  ['tot_fwd_pkts', 0xffff_ffff],
  ['tot_bwd_pkts', 0xffff_ffff],
] as const;
const WHOLE = RANGES.map(([name, max]) => ({ name, feature: F[name], max }));

/** The first of these features that has an impossible value. */
const implausible = (v: Float32Array): string | undefined => {
  for (const { name, feature, max } of WHOLE) {
    const value = at(v, feature);
    if (!(value >= 0 && value <= max && Number.isInteger(value)))
      return `${name} cannot be ${value}`;
  }
  // The end time of such a flow would push the engines' clock far ahead.
  const durationUs = at(v, F.flow_duration);
  return durationUs > YEAR_US ? `flow_duration cannot be ${durationUs}` : undefined;
};

type Writer = {
  readonly vectors: Float32Array<ArrayBuffer>;
  readonly columns: Uint8Array<ArrayBuffer>;
  readonly view: DataView;
  count: number;
};

/** Scratch space in which a row is assembled before it is known to be valid. */
const newRow = () => ({
  vector: new Float32Array(FEATURE_COUNT),
  putSource: addressWriter(),
  putDestination: addressWriter(),
});
type Row = ReturnType<typeof newRow>;

const newWriter = (batchMax: number): Writer => {
  const columns = new Uint8Array(batchMax * FLOW.size);
  const vectors = new Float32Array(batchMax * FEATURE_COUNT);
  return { vectors, columns, view: new DataView(columns.buffer), count: 0 };
};

/** A value as it stands in the table, short enough for the log. */
const shown = (text: string): string =>
  JSON.stringify(text.length > 24 ? `${text.slice(0, 24)}...` : text);

const PROTOCOLS: { readonly [name: string]: number } = { icmp: 1, tcp: 6, udp: 17, icmpv6: 58 };

/** Infers the protocol for tables without that column: a flow with flags or a window is TCP. */
const protocolIn = (v: Float32Array): number => {
  const flags = [F.fin_flag_cnt, F.syn_flag_cnt, F.rst_flag_cnt, F.psh_flag_cnt, F.ack_flag_cnt];
  return at(v, F.init_fwd_win_byts) > 0 || flags.some((flag) => at(v, flag) > 0) ? TCP : UDP;
};

const featureOf = (text: string, index: number, notation: Notation): number => {
  const value = numberOf(text, notation.decimal);
  if (TIMES.has(index)) return value * notation.unit.us;
  if (index === F.protocol && Number.isNaN(value)) {
    return PROTOCOLS[text.trim().toLowerCase()] ?? value;
  }
  return value;
};

/** Fills in the 79 features of a row. Returns an error that names the first invalid one. */
const putVector = (
  cells: readonly string[],
  columns: Columns,
  notation: Notation,
  vector: Float32Array,
): string | undefined => {
  let wrong = -1;
  for (let index = 0; index < columns.features.length; index++) {
    const column = columns.features[index]!;
    const value = column === -1 ? 0 : featureOf(cells[column] ?? '', index, notation);
    vector[index] = value;
    if (Number.isFinite(vector[index]) && (value >= 0 || !RATES.has(index))) continue;
    if (RATES.has(index) && vector[F.flow_duration] === 0) vector[index] = 0;
    else if (!Number.isFinite(vector[index]) && wrong === -1) wrong = index;
  }
  if (wrong !== -1) {
    return `${FEATURE_NAMES[wrong]} is ${shown(cells[columns.features[wrong]!] ?? '')}`;
  }
  return undefined;
};

/** Infers a missing protocol, and returns an error if the values are impossible for a flow. */
const faultIn = (
  vector: Float32Array,
  columns: Columns,
  notation: Notation,
): string | undefined => {
  if (columns.features[F.protocol] === -1 || vector[F.protocol] === IPV4_ETHERTYPE)
    vector[F.protocol] = protocolIn(vector);
  if (isForeign(vector, notation.unit)) return 'its times are in another unit than those before';
  return implausible(vector);
};

/** Writes a row's addresses and time, if the file has them. Returns an error if one is invalid. */
const putSides = (
  cells: readonly string[],
  columns: Columns,
  { dates }: Notation,
  { putSource, putDestination }: Row,
  writer: Writer,
  number: number,
): string | undefined => {
  const { view, count: row } = writer;
  let marks = 0;
  if (columns.source === -1 || columns.destination === -1) marks |= FLOW_MARK.addressUnknown;
  else {
    const source = row * FLOW.size + FLOW.offset.source;
    const destination = row * FLOW.size + FLOW.offset.destination;
    const from = cells[columns.source] ?? '';
    const to = cells[columns.destination] ?? '';
    if (!putSource(from, writer.columns, source)) return `src_ip is ${shown(from)}`;
    if (!putDestination(to, writer.columns, destination)) return `dst_ip is ${shown(to)}`;
    if (view.getUint16(source + 10) !== 0xffff) marks |= FLOW_MARK.ipv6;
  }
  let firstUs = number * 1e6;
  if (columns.timestamp === -1) marks |= FLOW_MARK.timeUnknown;
  else firstUs = timeOf(cells[columns.timestamp] ?? '', dates);
  FLOW.set.firstUs(view, row, firstUs);
  FLOW.set.marks(view, row, marks);
  if (Number.isFinite(firstUs)) return undefined;
  const time = cells[columns.timestamp] ?? '';
  return `timestamp is ${shown(time)}${lossOf(time)}`;
};

const OF_A_ROW = CLOSE_REASONS.indexOf('row');

const putColumns = (view: DataView, row: number, v: Float32Array, isPresumed: boolean): void => {
  const payload = at(v, F.totlen_fwd_pkts) + at(v, F.totlen_bwd_pkts);
  const headers = at(v, F.fwd_header_len) + at(v, F.bwd_header_len);
  FLOW.set.lastUs(view, row, FLOW.get.firstUs(view, row) + Math.max(0, at(v, F.flow_duration)));
  FLOW.set.bytes(view, row, payload + headers);
  FLOW.set.payloadBytes(view, row, payload);
  FLOW.set.packets(view, row, at(v, F.tot_fwd_pkts) + at(v, F.tot_bwd_pkts));
  FLOW.set.forwardPackets(view, row, at(v, F.tot_fwd_pkts));
  FLOW.set.sourcePort(view, row, at(v, F.src_port));
  FLOW.set.destinationPort(view, row, at(v, F.dst_port));
  FLOW.set.protocol(view, row, at(v, F.protocol));
  FLOW.set.handshake(view, row, HANDSHAKES.indexOf(isPresumed ? 'complete' : handshakeOf(v)));
  if (isPresumed) FLOW.set.context(view, row, CONTEXT.presumedFlags);
  FLOW.set.closeReason(view, row, OF_A_ROW);
};

const labelIndex = (labels: LabelTable, label: string): number => {
  if (labels.length === 0) labels.push('');
  const known = labels.indexOf(label);
  if (known !== -1) return known;
  return labels.length < LABELS_MAX ? labels.push(label) - 1 : 0;
};

type RowPosition = { readonly fileIndex: number; readonly number: number };

/** Appends a row to `writer`, or returns why it is malformed. `fill` writes the row's features, or returns such an error. */
const putRow = (
  writer: Writer,
  made: Row,
  cells: readonly string[],
  columns: Columns,
  notation: Notation,
  place: RowPosition,
  labels: LabelTable,
  fill: (vector: Float32Array) => string | undefined,
): string | undefined => {
  const row = writer.count;
  const { vector } = made;
  writer.columns.fill(0, row * FLOW.size, (row + 1) * FLOW.size);
  const fault =
    fill(vector) ??
    faultIn(vector, columns, notation) ??
    putSides(cells, columns, notation, made, writer, place.number);
  if (fault !== undefined) return fault;
  correctPythonPort(vector, notation.unit);
  const isPresumed = presumeConnection(vector);
  writer.vectors.set(vector, row * FEATURE_COUNT);
  putColumns(writer.view, row, vector, isPresumed);
  FLOW.set.originNumber(writer.view, row, place.number);
  FLOW.set.fileIndex(writer.view, row, place.fileIndex);
  if (columns.label !== -1) {
    FLOW.set.labelIndex(writer.view, row, labelIndex(labels, (cells[columns.label] ?? '').trim()));
  }
  writer.count += 1;
  return undefined;
};

export type RowWriter = {
  /**
   * `number` is the row's position in its file or table, from 1. For a malformed row, nothing is written and the reason is returned.
   */
  put(
    cells: readonly string[],
    columns: Columns,
    number: number,
    notation?: Notation,
  ): string | undefined;
  /** Like `put`, for a plain line. Returns false if the line is not plain or is malformed; `put` then gives the reason. */
  putPlain(
    read: (vector: Float32Array) => boolean,
    plain: PlainLines,
    columns: Columns,
    number: number,
    notation: Notation,
  ): boolean;
  isFull(): boolean;
  isEmpty(): boolean;
  /** Returns the rows that were written since the last call. */
  take(): RowBatch;
};

export const rowWriter = (fileIndex: number, batchMax: number, labels: LabelTable): RowWriter => {
  const writer = newWriter(batchMax);
  const made = newRow();
  const put = (
    cells: readonly string[],
    columns: Columns,
    notation: Notation,
    number: number,
    fill: (vector: Float32Array) => string | undefined,
  ): string | undefined =>
    putRow(writer, made, cells, columns, notation, { fileIndex, number }, labels, fill);
  return {
    put: (cells, columns, number, notation = ITS_OWN_NOTATION) => {
      if (!hasAll(cells, columns.count)) return `it has ${cells.length} of ${columns.count} cells`;
      const fill = (vector: Float32Array): string | undefined =>
        putVector(cells, columns, notation, vector);
      return put(cells, columns, notation, number, fill);
    },
    putPlain: (read, plain, columns, number, notation) => {
      const fill = (vector: Float32Array): string | undefined =>
        read(vector) ? undefined : 'not plain';
      return put(plain.texts, columns, notation, number, fill) === undefined;
    },
    isFull: () => writer.count >= batchMax,
    isEmpty: () => writer.count === 0,
    take: () => {
      const batch = copyRows(writer, batchCopy);
      writer.count = 0;
      return batch;
    },
  };
};
