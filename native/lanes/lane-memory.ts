/**
 * The shared memory of a lane: control words, and behind them the ring of records.
 *
 * Control words, each group on cache lines of its own:
 *
 *   HEAD, TAKEN     written by the consumer in batches: words and messages that are free again
 *   CURSOR          written by the consumer before each step: where its next incarnation goes on
 *   TAIL, SENT      written by the producer: words and messages that the consumer may read
 *   ORIGIN, PEAK    next to these, and written only while the lane is empty: the position of the ring's
 *                   first word, and the most words that were written from an earlier origin
 *   STALLED, BELL   rarely written: the producer is waiting for room, with a message or with an answer;
 *                   1 + the doorbell that the producer has to ring, or 0 while the consumer polls
 *   CHOKED          next to these: the consumer takes no more messages with slabs (choking.ts)
 *   WRITTEN         written by the producer after each record: what has to be published if its thread dies
 */
import { oncePer } from '#proto/once-per.ts';
import type { TextBuffer } from './record.ts';

export const HEAD = 0;
export const TAKEN = 1;
export const CURSOR = 32;
export const TAIL = 64;
export const SENT = 65;
export const ORIGIN = 66;
const PEAK = 67;
export const STALLED = 96;
export const BELL = 97;
export const CHOKED = 98;
export const WRITTEN = 128;
const CONTROL_WORDS = 160;
const PAGE_BYTES = 4096;

/** Written instead of a record length when the next record is at the beginning of the ring. */
export const WRAP = -1;

export const laneBytes = (words: number): number => {
  if (!Number.isInteger(words) || !Number.isInteger(Math.log2(words))) {
    throw new RangeError(
      `lanes.words: expected a power of two, such as 8192, not ${JSON.stringify(words)}`,
    );
  }
  return (CONTROL_WORDS + words) * 4;
};

/**
 * The memory of a lane as typed arrays. They are made once for each thread and used by every
 * incarnation on it.
 */
export const opened = oncePer((memory: SharedArrayBuffer) => {
  const start = CONTROL_WORDS * 4;
  const bytes = memory.byteLength - start;
  return {
    control: new Int32Array(memory, 0, CONTROL_WORDS),
    i32: new Int32Array(memory, start, bytes / 4),
    f64: new Float64Array(memory, start, bytes / 8),
    i64: new BigInt64Array(memory, start, bytes / 8),
    u8: new Uint8Array(memory, start, bytes),
    u16: new Uint16Array(memory, start, bytes / 2),
    text: Buffer.from(memory, start, bytes) as TextBuffer,
  };
});

type Ring = { readonly control: Int32Array; readonly i32: Int32Array };

/** Valid only for a position that has not been released, because the origin of an empty lane may move. */
const offsetIn = ({ control, i32 }: Ring, position: number): number =>
  (position - Atomics.load(control, ORIGIN)) & (i32.length - 1);

/** How many words of the ring have ever been written. */
const touchedWords = ({ control, i32 }: Ring): number =>
  Math.min(i32.length, Math.max(control[PEAK]!, (control[WRITTEN]! - control[ORIGIN]!) >>> 0));

/** Puts this position at the beginning of the ring. All records must have been released. */
export const moveOrigin = (ring: Ring, position: number): void => {
  ring.control[PEAK] = touchedWords(ring);
  Atomics.store(ring.control, ORIGIN, position);
};

/** About how much physical memory the lane takes. */
export const residentBytes = (memory: SharedArrayBuffer): number =>
  PAGE_BYTES + 4 * touchedWords(opened(memory));

/** Lists the records between two positions, which nobody may overwrite meanwhile. */
export function* recordsBetween(
  ring: Ring,
  from: number,
  to: number,
): Generator<{ readonly position: number; readonly offset: number }> {
  for (let position = from; ((to - position) | 0) > 0; ) {
    const offset = offsetIn(ring, position);
    const words = ring.i32[offset]!;
    if (words !== WRAP) yield { position, offset };
    position = (position + (words === WRAP ? ring.i32.length - offset : words)) | 0;
  }
}

/** Exposes the control words and the ring of a lane to code that is neither its producer nor its consumer. */
export const laneView = (memory: SharedArrayBuffer) => {
  const ring = opened(memory);
  const { control, i32: words } = ring;
  return {
    words,
    offsetOf: (position: number) => offsetIn(ring, position),
    unread: () => recordsBetween(ring, Atomics.load(control, CURSOR), Atomics.load(control, TAIL)),
    head: () => Atomics.load(control, HEAD),
    cursor: () => Atomics.load(control, CURSOR),
    tail: () => Atomics.load(control, TAIL),
    /** The end of the last complete record, whether it is published or not. */
    written: () => Atomics.load(control, WRITTEN),
    /** Messages that are published and have not been read. Answers do not count. */
    depth: () => Math.max(0, (Atomics.load(control, SENT) - Atomics.load(control, TAKEN)) | 0),
    /**
     * Lets the next consumer begin with this record again. Only allowed while there is no consumer.
     * Returns false when the room of the record has been given back, because it may have been
     * overwritten.
     */
    rewind: (position: number): boolean => {
      if (((position - Atomics.load(control, HEAD)) | 0) < 0) return false;
      Atomics.store(control, CURSOR, position);
      return true;
    },
  };
};
