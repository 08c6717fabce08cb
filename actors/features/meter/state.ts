/**
 * What the meter keeps of one flow: a row of doubles in one slab, so that a flow costs a fixed
 * amount of memory whatever it carries (means and variances are kept online: Welford 1962).
 */

/** A running statistic: count, mean, sum of squared deviations, maximum, minimum, total. */
const STATISTIC = 6;
const N = 0;
const MEAN = 1;
const M2 = 2;
const MAX = 3;
const MIN = 4;
const TOTAL = 5;

/** Turns the sizes of consecutive fields into their offsets. */
const placesOf = <const T extends { readonly [field: string]: number }>(
  sizes: T,
): { readonly [K in keyof T]: number } => {
  let end = 0;
  const places = Object.entries(sizes).map(([field, size]): [string, number] => {
    end += size;
    return [field, end - size];
  });
  return Object.fromEntries(places) as { [K in keyof T]: number };
};

/** The fields for the bulk transfers in one direction, as offsets from `fwdBulk` or `bwdBulk`. */
export const BULK = placesOf({
  runPackets: 1,
  runBytes: 1,
  runStartUs: 1,
  runLastUs: 1,
  bulks: 1,
  packets: 1,
  bytes: 1,
  durationUs: 1,
});
const BULK_SIZE = Object.keys(BULK).length;

/** The sequence numbers that the payload in one direction covers, as offsets from `fwdRange` or `bwdRange` (resent.ts). */
export const RANGE = placesOf({ start: 1, end: 1 });
const RANGE_SIZE = Object.keys(RANGE).length;

/**
 * The fields of a row. Lengths are bytes of L4 payload, and times are microseconds. Each cache line that a packet touches costs time,
 * so the fields for all packets come first, then those for one direction, and the rarely used ones last.
 */
const SIZES = {
  lastUs: 1,
  firstUs: 1,
  /** 1 where the slot's key names the initiator second. */
  reversed: 1,
  /** See PHASE. */
  phase: 1,
  protocol: 1,
  ack: 1,
  marks: 1,
  ipBytes: 1,
  payloadBytes: 1,
  /** Index in HANDSHAKES. */
  handshake: 1,
  /** The sequence number that acknowledges all that the responder has sent; -1 = nothing to acknowledge. */
  bwdNextSequence: 1,
  /** The initiator's newest acknowledgement number while the handshake is unproven; -1 = none. */
  fwdAcknowledged: 1,
  length: STATISTIC,
  interval: STATISTIC,
  subflows: 1,
  activeStartUs: 1,
  /** 1 + the bytes that a TLS server has sent in response to the ClientHello; 0 = not being measured. */
  helloBytes: 1,
  clues: 1,
  doubts: 1,
  context: 1,
  /** The state and the start time of the initiator's newest request, and the sequence number after it (waiting.ts). */
  request: 1,
  requestUs: 1,
  requestEnd: 1,

  fwdLength: STATISTIC,
  fwdInterval: STATISTIC,
  fwdLastUs: 1,
  fwdHeaderBytes: 1,
  fwdSegmentMin: 1,
  fwdDataPackets: 1,
  fwdWindow: 1,
  fwdPsh: 1,
  fwdFin: 1,
  fwdUrg: 1,
  fwdRange: RANGE_SIZE,
  /** The sequence numbers that this side is known to have used, whether or not their segments were seen (missed.ts). */
  fwdUsed: RANGE_SIZE,
  fwdBulk: BULK_SIZE,

  bwdLength: STATISTIC,
  bwdInterval: STATISTIC,
  bwdLastUs: 1,
  bwdHeaderBytes: 1,
  bwdWindow: 1,
  bwdPsh: 1,
  bwdFin: 1,
  bwdUrg: 1,
  bwdRange: RANGE_SIZE,
  bwdUsed: RANGE_SIZE,
  bwdBulk: BULK_SIZE,

  fin: 1,
  syn: 1,
  rst: 1,
  urg: 1,
  ece: 1,
  cwr: 1,
  originNumber: 1,
  fileIndex: 1,
  labelIndex: 1,
  icmpType: 1,
  icmpCode: 1,
  /** Sequence number of the first packet. */
  firstSequence: 1,
  /** As in FLOW. */
  domainHead: 1,
  domainTail: 1,
  nameHash: 1,
  nameBytes: 1,
  questions: 1,
  unusualQuestions: 1,
  noSuchNames: 1,
  /** The number of remote method calls. */
  runs: 1,
  /** Pauses that the responder ended with payload. */
  wakes: 1,
  /** How much of the current pause lies before its newest keep-alive. */
  probedUs: 1,
  active: STATISTIC,
  idle: STATISTIC,
} as const;

/** The offset of each field within a row. */
export const S = placesOf(SIZES);
/** The number of doubles in a row, rounded up to whole cache lines. */
export const ROW = 8 * Math.ceil(Object.values(SIZES).reduce((sum, size) => sum + size, 0) / 8);

/** The phases of a TCP connection's teardown. */
export const PHASE = { open: 0, firstFin: 1, bothFin: 2, closedByFin: 3, closedByRst: 4 } as const;

export const observe = (slab: Float64Array, at: number, value: number): void => {
  const n = slab[at + N]! + 1;
  slab[at + N] = n;
  const delta = value - slab[at + MEAN]!;
  const mean = slab[at + MEAN]! + delta / n;
  slab[at + MEAN] = mean;
  slab[at + M2] = slab[at + M2]! + delta * (value - mean);
  slab[at + TOTAL] = slab[at + TOTAL]! + value;
  if (n === 1 || value > slab[at + MAX]!) slab[at + MAX] = value;
  if (n === 1 || value < slab[at + MIN]!) slab[at + MIN] = value;
};

export const countOf = (slab: Float64Array, at: number): number => slab[at + N]!;
export const meanOf = (slab: Float64Array, at: number): number => slab[at + MEAN]!;
export const maxOf = (slab: Float64Array, at: number): number => slab[at + MAX]!;
export const minOf = (slab: Float64Array, at: number): number => slab[at + MIN]!;
export const totalOf = (slab: Float64Array, at: number): number => slab[at + TOTAL]!;
/** Sample variance (n-1); 0 below two values. */
export const varianceOf = (slab: Float64Array, at: number): number =>
  slab[at + N]! < 2 ? 0 : Math.max(0, slab[at + M2]! / (slab[at + N]! - 1));
export const deviationOf = (slab: Float64Array, at: number): number =>
  Math.sqrt(varianceOf(slab, at));
