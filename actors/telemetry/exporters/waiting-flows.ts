/**
 * Stores waiting flow records in typed arrays. There are hundreds of thousands, which as objects the garbage collector would visit
 * again and again. Freed slots are reused.
 */
import type { Exporter } from './domain.ts';
import { ADDRESSES_BYTES, type FlowRecord, type Way } from './record.ts';

/** A row takes two cache lines: the 8-byte numbers, then the 4-byte numbers, then the addresses. */
const ROW_BYTES = 128;
const [DOUBLES, WORDS] = [ROW_BYTES / 8, ROW_BYTES / 4];
const D = {
  firstUs: 0,
  lastUs: 1,
  sampling: 2,
  packets: 3,
  bytes: 4,
  backPackets: 5,
  backBytes: 6,
} as const;
/** The 32-bit fields that the table's user manages through `get` and `set`. */
export const W = {
  /** The second in which the flow leaves. Its queue entries for earlier seconds are stale. */
  second: 14,
  /** The same for both directions. */
  hash: 15,
  isNewest: 16,
  /** How many duplicate records of this flow were dropped. */
  repeats: 17,
  /** How many records of other exporters were merged into this flow. */
  merges: 18,
} as const;
const PORTS = 19;
/** Protocol, ICMP type and code, and MARK, a byte each. */
const KIND = 20;
/** The TCP flags of both directions, 16 bits each. */
const FLAGS = 21;
const ADDRESSES = 22;
const ADDRESSES_WORDS = ADDRESSES_BYTES / 4;

const MARK = { isTimeUnknown: 1, isSample: 2, isBackward: 4 } as const;
const FLAGS_UNKNOWN = 0xffff;

const BLOCK_BITS = 12;
const BLOCK_ROWS = 1 << BLOCK_BITS;

type Block = {
  readonly doubles: Float64Array;
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
};

const newBlock = (): Block => {
  const doubles = new Float64Array(BLOCK_ROWS * DOUBLES);
  return { doubles, words: new Uint32Array(doubles.buffer), bytes: new Uint8Array(doubles.buffer) };
};

const marksOf = ({ isTimeUnknown, isSample, backward }: FlowRecord): number =>
  (isTimeUnknown ? MARK.isTimeUnknown : 0) |
  (isSample === true ? MARK.isSample : 0) |
  (backward === undefined ? 0 : MARK.isBackward);

const putRecord = ({ doubles, words, bytes }: Block, row: number, record: FlowRecord): void => {
  const { addresses, forward, backward, protocol, icmpType, icmpCode } = record;
  const double = row * DOUBLES;
  const word = row * WORDS;
  doubles[double + D.firstUs] = record.firstUs;
  doubles[double + D.lastUs] = record.lastUs;
  doubles[double + D.sampling] = record.sampling;
  doubles[double + D.packets] = forward.packets;
  doubles[double + D.bytes] = forward.bytes;
  let flags = forward.flags ?? FLAGS_UNKNOWN;
  if (backward !== undefined) {
    doubles[double + D.backPackets] = backward.packets;
    doubles[double + D.backBytes] = backward.bytes;
    flags |= (backward.flags ?? FLAGS_UNKNOWN) << 16;
  }
  words[word + PORTS] = record.sourcePort | (record.destinationPort << 16);
  words[word + KIND] = protocol | (icmpType << 8) | (icmpCode << 16) | (marksOf(record) << 24);
  words[word + FLAGS] = flags;
  bytes.set(addresses, 4 * (word + ADDRESSES));
};

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
/** Reusable objects for the record that was read last. The next read overwrites them. */
type Newest = {
  readonly record: Mutable<FlowRecord>;
  readonly forward: Mutable<Way>;
  readonly backward: Mutable<Way>;
  /** The memory of the record's addresses. */
  readonly addressWords: Uint32Array;
};

const newNewest = (): Newest => {
  // NaN makes V8 store these fields as doubles from the start. Otherwise it converts each new object of this shape.
  const forward: Way = { packets: Number.NaN, bytes: Number.NaN, flags: undefined };
  const addressWords = new Uint32Array(ADDRESSES_WORDS);
  return {
    addressWords,
    forward,
    backward: { ...forward },
    record: {
      addresses: new Uint8Array(addressWords.buffer),
      ...{ sourcePort: 0, destinationPort: 0, protocol: 0, icmpType: 0, icmpCode: 0 },
      ...{ firstUs: 0, lastUs: 0, isTimeUnknown: false, sampling: 1, isSample: false },
      ...{ flagsTold: undefined, forward, backward: undefined, question: undefined },
    },
  };
};

const flagsIn = (bits: number): number | undefined => (bits === FLAGS_UNKNOWN ? undefined : bits);

const readRecord = (
  { doubles, words }: Block,
  row: number,
  { record, forward, backward, addressWords }: Newest,
): FlowRecord => {
  const double = row * DOUBLES;
  const word = row * WORDS;
  const ports = words[word + PORTS]!;
  const kind = words[word + KIND]!;
  const flags = words[word + FLAGS]!;
  const marks = kind >>> 24;
  for (let i = 0; i < ADDRESSES_WORDS; i += 1) addressWords[i] = words[word + ADDRESSES + i]!;
  record.sourcePort = ports & 0xffff;
  record.destinationPort = ports >>> 16;
  record.protocol = kind & 0xff;
  record.icmpType = (kind >> 8) & 0xff;
  record.icmpCode = (kind >> 16) & 0xff;
  record.firstUs = doubles[double + D.firstUs]!;
  record.lastUs = doubles[double + D.lastUs]!;
  record.isTimeUnknown = (marks & MARK.isTimeUnknown) !== 0;
  record.sampling = doubles[double + D.sampling]!;
  record.isSample = (marks & MARK.isSample) !== 0;
  forward.packets = doubles[double + D.packets]!;
  forward.bytes = doubles[double + D.bytes]!;
  forward.flags = flagsIn(flags & 0xffff);
  record.backward = undefined;
  if ((marks & MARK.isBackward) !== 0) {
    backward.packets = doubles[double + D.backPackets]!;
    backward.bytes = doubles[double + D.backBytes]!;
    backward.flags = flagsIn(flags >>> 16);
    record.backward = backward;
  }
  return record;
};

export type WaitingFlows = {
  /** The slot of a new record, with 0 in `isNewest`, `repeats` and `merges`. */
  add(record: FlowRecord, exporter: Exporter): number;
  /** Returns the record in a slot, without the fields that only logs provide. The object is reused, and valid until the next call. */
  record(slot: number): FlowRecord;
  replace(slot: number, record: FlowRecord): void;
  exporter(slot: number): Exporter;
  /** A field of W, 32 bits. */
  get(slot: number, field: number): number;
  set(slot: number, field: number, value: number): void;
  /** The slot is free for another record. */
  release(slot: number): void;
};

export const waitingFlows = (): WaitingFlows => {
  const blocks: Block[] = [];
  const exporters: Exporter[] = [];
  const free: number[] = [];
  const newest = newNewest();
  const blockOf = (slot: number): Block => blocks[slot >> BLOCK_BITS]!;
  const rowOf = (slot: number): number => slot & (BLOCK_ROWS - 1);
  const replace = (slot: number, record: FlowRecord): void =>
    putRecord(blockOf(slot), rowOf(slot), record);
  const set = (slot: number, field: number, value: number): void => {
    blockOf(slot).words[rowOf(slot) * WORDS + field] = value;
  };
  return {
    add: (record, exporter) => {
      const slot = free.pop() ?? exporters.length;
      if (slot >> BLOCK_BITS === blocks.length) blocks.push(newBlock());
      exporters[slot] = exporter;
      replace(slot, record);
      set(slot, W.isNewest, 0);
      set(slot, W.repeats, 0);
      set(slot, W.merges, 0);
      return slot;
    },
    record: (slot) => readRecord(blockOf(slot), rowOf(slot), newest),
    replace,
    exporter: (slot) => exporters[slot]!,
    get: (slot, field) => blockOf(slot).words[rowOf(slot) * WORDS + field]!,
    set,
    release: (slot) => void free.push(slot),
  };
};
