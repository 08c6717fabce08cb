/**
 * Records of the bus, and how they are encoded between the bus actor and its consumers. This
 * encoding is never sent to other processes.
 */
import type { BusPosition } from '#proto/wire/topics.ts';

export type { BusPosition };

export type BusRecord = BusPosition & {
  /** When the bus appended the record, in Unix milliseconds. */
  readonly timestampMs: number;
  readonly key: string;
  readonly value: Uint8Array;
  readonly headers: { readonly [name: string]: string };
};

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const FIXED_BYTES = 32;

/**
 * For each record: partition u32 | length of key u32 | of headers u32 | of value u32 | offset f64 |
 * timestamp f64 | key | headers | value.
 */
export const encodeRecords = (records: readonly BusRecord[]): Uint8Array => {
  const parts = records.map((record) => ({
    record,
    key: encoder.encode(record.key),
    headers: encoder.encode(JSON.stringify(record.headers)),
  }));
  const size = parts.reduce(
    (sum, p) => sum + FIXED_BYTES + p.key.length + p.headers.length + p.record.value.length,
    0,
  );
  const out = new Uint8Array(size);
  const view = new DataView(out.buffer);
  let at = 0;
  for (const { record, key, headers } of parts) {
    view.setUint32(at, record.partition, true);
    view.setUint32(at + 4, key.length, true);
    view.setUint32(at + 8, headers.length, true);
    view.setUint32(at + 12, record.value.length, true);
    view.setFloat64(at + 16, record.offset, true);
    view.setFloat64(at + 24, record.timestampMs, true);
    at += FIXED_BYTES;
    out.set(key, at);
    out.set(headers, at + key.length);
    out.set(record.value, at + key.length + headers.length);
    at += key.length + headers.length + record.value.length;
  }
  return out;
};

/** Shared by all records without headers, which are most of them. */
const NO_HEADERS: BusRecord['headers'] = Object.freeze({});

const headersOf = (bytes: Uint8Array, start: number, end: number): BusRecord['headers'] =>
  JSON.parse(decoder.decode(bytes.subarray(start, end)));

/** The ends of key, headers and value of the record at `at`. */
const endsAt = (view: DataView, at: number) => {
  const key = at + FIXED_BYTES + view.getUint32(at + 4, true);
  const headers = key + view.getUint32(at + 8, true);
  return { key, headers, value: headers + view.getUint32(at + 12, true) };
};

/** Decodes only the values from the output of `encodeRecords`, as views of `bytes`. */
export const recordValues = (bytes: Uint8Array): Uint8Array[] => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const values: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; ) {
    const ends = endsAt(view, at);
    values.push(bytes.subarray(ends.headers, ends.value));
    at = ends.value;
  }
  return values;
};

/** Reads what `encodeRecords` wrote. Values are views of `bytes`. */
export const decodeRecords = (bytes: Uint8Array): BusRecord[] => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const records: BusRecord[] = [];
  for (let at = 0; at < bytes.length; ) {
    const ends = endsAt(view, at);
    records.push({
      partition: view.getUint32(at, true),
      offset: view.getFloat64(at + 16, true),
      timestampMs: view.getFloat64(at + 24, true),
      key: decoder.decode(bytes.subarray(at + FIXED_BYTES, ends.key)),
      headers:
        ends.headers - ends.key === 2 ? NO_HEADERS : headersOf(bytes, ends.key, ends.headers),
      value: bytes.subarray(ends.headers, ends.value),
    });
    at = ends.value;
  }
  return records;
};

/** Where a fetch began in each partition, given its records and the positions after them. */
export const firstOffsets = (
  records: readonly BusRecord[],
  after: readonly number[],
): readonly number[] => {
  const first = [...after];
  for (const { partition, offset } of records) {
    first[partition] = Math.min(first[partition] ?? offset, offset);
  }
  return first;
};
