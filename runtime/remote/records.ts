/**
 * Tells travel between nodes in their lane format, many in one item and without being decoded. They are validated, and then copied
 * into the receiver's lane.
 */
import { copyInto } from '#native/lanes/copying.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { Memory, Protocol } from '#native/lanes/layout.ts';
import { type Envelope, HEADER_WORDS } from '#native/lanes/record.ts';
import type { Address } from '../actor.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message } from '../mailbox/message.ts';
import type { Trace } from '../trace/context.ts';
import { tellOrDrop } from './misfits.ts';
import type { Item } from './wire.ts';

/** The version of the record layout, which both nodes must share. Increment it whenever record.ts or layout.ts changes the layout. */
export const LAYOUT = 1;
/** Longer records are decoded instead of copied, because they could contain strings that no lane accepts. */
const RECORD_WORDS_MAX = 2048;
/** At most this many bytes are taken from one lane before the next lane has its turn. */
export const RECORDS_BYTES_MAX = 1 << 16;
const TRACE_AT = 8;
const TRACE_END = 12;

type Records = { readonly count: number; readonly bytes: Uint8Array };

/** Moves the next messages of a lane into `memory`. Returns undefined if the next message cannot be sent as a raw record. */
export const takeRecords = (
  lane: Lane,
  { isPlain }: Protocol,
  memory: Uint8Array,
  isTraced: boolean,
): Records | undefined => {
  const { i32 } = lane;
  const start = lane.peek();
  let count = 0;
  let end = start;
  // Take only contiguous records, and stop where the ring wraps around.
  for (let at = start; at >= 0 && at === end; at = lane.peek()) {
    const words = i32[at]!;
    if (isPlain[i32[at + 1]!] !== true || words > RECORD_WORDS_MAX) break;
    if ((end + words - start) * 4 > RECORDS_BYTES_MAX) break;
    if (!isTraced) i32.fill(0, at + TRACE_AT, at + TRACE_END);
    lane.take(at);
    end = at + words;
    count++;
  }
  if (count === 0) return undefined;
  copyInto(memory, lane.u8.subarray(start * 4, end * 4));
  return { count, bytes: memory.subarray(0, (end - start) * 4) };
};

/** A scratch buffer for validating records, aligned like a lane. It is reused because allocation is slow. */
const buffer = new ArrayBuffer(RECORDS_BYTES_MAX);
const desk: Memory = {
  i32: new Int32Array(buffer),
  f64: new Float64Array(buffer),
  i64: new BigInt64Array(buffer),
  u8: new Uint8Array(buffer),
  u16: new Uint16Array(buffer),
  text: Buffer.from(buffer) as Memory['text'],
};

/** Returns the length in words of the record at `at`. Throws a RangeError if the record is malformed. */
const wordsAt = ({ isPlain, measure }: Protocol, at: number, end: number): number => {
  const words = desk.i32[at]!;
  const kind = desk.i32[at + 1]!;
  const isWhole = words >= HEADER_WORDS && words <= RECORD_WORDS_MAX && at + words <= end;
  if (!isWhole || isPlain[kind] !== true || measure(desk, at + HEADER_WORDS, kind) !== words) {
    throw new RangeError('a damaged record of a message');
  }
  return words;
};

/** A placeholder message that refers to the record at `at`. */
type Copy = Message & { at: number };
const copy: Copy = { kind: '', at: 0 };

/** A lane writer that copies a raw record instead of encoding a message. */
const copying = {
  send: (lane: Lane, message: Message, e: Envelope): boolean => {
    const { i32: from } = desk;
    const { at } = message as Copy;
    const words = from[at]!;
    const to = lane.reserve(words, e.room);
    if (to < 0) return false;
    const { i32 } = lane;
    for (let k = HEADER_WORDS; k < words; k++) i32[to + k] = from[at + k]!;
    lane.commit(to, words, from[at + 1]!, 0, 0, e);
    return true;
  },
};

/**
 * Sends the records to an actor until its mailbox is full, and returns the remaining bytes for the next step. Throws a RangeError for
 * a malformed record.
 */
export const tellRecords = (mailbox: Mailbox, to: Address, bytes: Uint8Array): Uint8Array => {
  const { out, held, routes } = mailbox;
  const { lane, gone, protocol } = routes.to(to);
  if (bytes.length > RECORDS_BYTES_MAX) throw new RangeError(`${bytes.length} bytes of records`);
  const { i32 } = desk;
  const end = bytes.length / 4;
  copyInto(desk.u8, bytes);
  out.deadline = 0;
  for (let at = 0; at < end; ) {
    const words = wordsAt(protocol, at, end);
    out.readTrace(i32, at);
    if ((out.trace0 | out.trace1 | out.trace2 | out.trace3) === 0) out.newTrace();
    copy.at = at;
    const isWritten = lane !== undefined && !gone && mailbox.write(lane, copying, copy, 0);
    // If the mailbox is full or the receiver is gone, an ordinary tell applies the usual handling.
    if (!isWritten)
      tellOrDrop(mailbox, to, protocol.receive(desk as Lane, at + HEADER_WORDS, i32[at + 1]!));
    at += words;
    if (held.length > 0) return bytes.subarray(at * 4);
  }
  return bytes.subarray(bytes.length);
};

/** Splits the bytes by the records' length fields. Nothing is validated, so the result may include malformed records. */
const recordsIn = (bytes: Uint8Array): readonly Uint8Array[] => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const all: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; ) {
    const words = at + 4 <= bytes.length ? view.getInt32(at, true) : 0;
    const size = 4 * Math.max(HEADER_WORDS, words);
    all.push(bytes.subarray(at, at + size));
    at += size;
  }
  return all;
};

/** Counts the tells in an item. `bytes` are its records that have not been passed on yet. */
export const tellsIn = ({ item, bytes = item.body }: { item: Item; bytes?: Uint8Array }): number =>
  item.what === 'records' ? recordsIn(bytes).length : Number(item.what === 'tell');

type Single = { readonly bytes: Uint8Array; readonly trace: Trace | undefined };

/** Returns each record with its trace context, for use while tracing is on. Throws a RangeError if a header is incomplete. */
export const singly = (records: Uint8Array): readonly Single[] =>
  recordsIn(records).map((bytes) => {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const word = (k: number): number => view.getInt32(4 * k, true);
    const trace: Trace = [word(8), word(9), word(10), word(11), word(12), word(13)];
    const isTraced = (trace[0] | trace[1] | trace[2] | trace[3]) !== 0;
    return { bytes, trace: isTraced ? trace : undefined };
  });
