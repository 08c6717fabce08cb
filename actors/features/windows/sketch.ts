/**
 * Small deterministic sketches that store capture time. Their memory is fixed, they use no randomness, and they answer for any time
 * span without being rotated. All sketches of a host lie in two arrays, so that a packet touches few cache lines; each function
 * takes the offset.
 */

/**
 * Mixes 32 bits (finaliser of MurmurHash3, public domain). Hashes are signed, because V8 passes signed 32-bit integers unboxed and
 * allocates memory for each larger number.
 */
export const mix = (value: number): number => {
  let h = value | 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
};

/** Order matters: pair(a, b) differs from pair(b, a). */
export const pair = (a: number, b: number): number =>
  mix(Math.imul(a, 0x9e3779b1) ^ (mix(b) + 0x7f4a7c15));

/** Compares two hashes as unsigned numbers. */
export const isBelow = (a: number, b: number): boolean => a >>> 0 < b >>> 0;

/** Like `pair`, but independent of the order of its arguments. */
export const pairOfEquals = (a: number, b: number): number =>
  isBelow(a, b) ? pair(a, b) : pair(b, a);

/** Hash of the 16 bytes of an address, or of any 16 bytes at `offset`. */
export const hashAddress = (view: DataView, offset: number): number => {
  const low = pair(view.getInt32(offset + 8, true), view.getInt32(offset + 12, true));
  const a = view.getInt32(offset, true);
  const b = view.getInt32(offset + 4, true);
  return (a | b) === 0 ? low : pair(low, pair(a, b));
};

/**
 * Estimates distinct items by linear counting over slots that store the second of their last hit (timestamp vector: Kim and
 * O'Hallaron, "Counting network flows in real time", GLOBECOM 2003). One sketch serves every span. The error is about 5 % up to
 * `slots` items, and the estimate saturates at slots x ln(slots).
 *
 * The head holds the second of the newest hit, and the number of slots last hit in the COUNTED_S seconds up to it. At `at` follow that
 * number for each of these seconds, and then the slots. Spans are seldom longer, so the slots are rarely scanned. All offsets are
 * relative to the start of a host's words, which is the last argument of each function.
 */
export type Distinct = { readonly head: number; readonly at: number; readonly slots: number };

export const HEAD_WORDS = 2;
const COUNTED_S = 64;

/** The words that a sketch needs besides its head. `slots` is a power of two. */
export const distinctWords = (slots: number): number => COUNTED_S + slots;

export const clearDistinct = (words: Uint32Array, items: Distinct, from = 0): void => {
  const head = from + items.head;
  if (words[head] === 0) return;
  words.fill(0, head, head + HEAD_WORDS);
  words.fill(0, from + items.at, from + items.at + distinctWords(items.slots));
};

/** Adds `by` to the number of slots last hit in `second`, if that second is still counted. */
const recount = (
  words: Uint32Array,
  head: number,
  counts: number,
  second: number,
  by: number,
): void => {
  if (second === 0 || second + COUNTED_S <= words[head]!) return;
  const place = counts + (second & (COUNTED_S - 1));
  words[place] = words[place]! + by;
  words[head + 1] = words[head + 1]! + by;
};

const goOnTo = (words: Uint32Array, head: number, counts: number, second: number): void => {
  const seconds = Math.min(COUNTED_S, second - words[head]!);
  words[head] = second;
  for (let i = 0; i < seconds && words[head + 1] !== 0; i += 1) {
    const place = counts + ((second - i) & (COUNTED_S - 1));
    words[head + 1] = words[head + 1]! - words[place]!;
    words[place] = 0;
  }
};

/** `second` must be above 0: 0 means never. */
export const mark = (
  words: Uint32Array,
  items: Distinct,
  hash: number,
  second: number,
  from = 0,
): void => {
  const stamp = second >>> 0;
  const counts = from + items.at;
  const place = counts + COUNTED_S + (hash & (items.slots - 1));
  const before = words[place]!;
  if (before === stamp) return;
  const head = from + items.head;
  if (stamp > words[head]!) goOnTo(words, head, counts, stamp);
  recount(words, head, counts, before, -1);
  recount(words, head, counts, stamp, 1);
  words[place] = stamp;
};

/** Removes an item whose attempt was answered. Other items in the same slot are removed too. */
export const unmark = (words: Uint32Array, items: Distinct, hash: number, from = 0): void => {
  if (words[from + items.head] === 0) return;
  const counts = from + items.at;
  const place = counts + COUNTED_S + (hash & (items.slots - 1));
  recount(words, from + items.head, counts, words[place]!, -1);
  words[place] = 0;
};

/** The second in which an item's slot was last hit; 0 = never. */
export const lastHit = (words: Uint32Array, items: Distinct, hash: number, from: number): number =>
  words[from + items.at + COUNTED_S + (hash & (items.slots - 1))]!;

/** Slots that were hit within about a minute of the newest one. */
export const hitLately = (words: Uint32Array, { head }: Distinct, from: number): number =>
  words[from + head + 1]!;

/** Slots that were hit in `fromSecond` or later. */
const hitSince = (
  words: Uint32Array,
  { head, at, slots }: Distinct,
  fromSecond: number,
  from: number,
): number => {
  const newest = words[from + head]!;
  const counts = from + at;
  let hit = 0;
  if (fromSecond + COUNTED_S > newest) {
    const counted = words[from + head + 1]!;
    for (let second = newest; second >= fromSecond && hit < counted; second -= 1) {
      hit += words[counts + (second & (COUNTED_S - 1))]!;
    }
    return hit;
  }
  const end = counts + COUNTED_S + slots;
  for (let i = counts + COUNTED_S; i < end; i += 1) if (words[i]! >= fromSecond) hit += 1;
  return hit;
};

/** Distinct items hit in `fromSecond` or later. */
export const distinct = (
  words: Uint32Array,
  items: Distinct,
  fromSecond: number,
  from = 0,
): number => {
  // 0 means never, and some captures have timestamps near 1970.
  const hit = hitSince(words, items, Math.max(fromSecond, 1), from);
  // The correction for collisions rounds to nothing for so few items.
  if (2 * hit * hit <= items.slots) return hit;
  return Math.round(items.slots * Math.log(items.slots / Math.max(items.slots - hit, 1)));
};

/** Classes of a histogram. */
export const HISTOGRAM_BINS = 32;
/** What is left of a weight a second later: half of it after about 3 s. */
const KEPT_PER_SECOND = 0.8;
const FORGOTTEN_AFTER_S = 60;
const KEPT = Float64Array.from(
  { length: FORGOTTEN_AFTER_S + 1 },
  (_, seconds) => KEPT_PER_SECOND ** seconds,
);

export const keptAfter = (seconds: number): number => KEPT[seconds] ?? 0;

const FORGOTTEN = 1e-6;

/** Decays a weight. Weights have 32-bit precision, so a very large one stops growing. */
const aged = (weight: number, kept: number): number => {
  const left = weight * kept;
  // Denormal numbers are slow, and such small weights do not matter.
  return left < FORGOTTEN ? 0 : Math.fround(left);
};

/** The offsets of a histogram's `HISTOGRAM_BINS` weights, and of the bit mask of its nonzero bins. Most hosts fill only a few bins. */
export type Histogram = { readonly bins: number; readonly filled: number };

/** Adds one to `bin`. The numbers of the histogram's host begin at `from`. */
export const weigh = (
  numbers: Float64Array,
  from: number,
  { bins, filled }: Histogram,
  bin: number,
): void => {
  const place = from + bins + bin;
  numbers[place] = Math.fround(numbers[place]! + 1);
  numbers[from + filled] = numbers[from + filled]! | (1 << bin);
};

const lowest = (bits: number): number => 31 - Math.clz32(bits & -bits);

export const ageHistogram = (
  numbers: Float64Array,
  from: number,
  { bins, filled }: Histogram,
  kept: number,
): void => {
  let left = 0;
  for (let rest = numbers[from + filled]! | 0; rest !== 0; rest &= rest - 1) {
    const bin = lowest(rest);
    const place = from + bins + bin;
    const weight = aged(numbers[place]!, kept);
    numbers[place] = weight;
    if (weight !== 0) left |= 1 << bin;
  }
  numbers[from + filled] = left;
};

/** Shannon entropy in bits: 0 (one class) to 5. */
export const entropyBits = (
  numbers: Float64Array,
  from: number,
  { bins, filled }: Histogram,
): number => {
  const all = numbers[from + filled]! | 0;
  if ((all & (all - 1)) === 0) return 0;
  let total = 0;
  for (let rest = all; rest !== 0; rest &= rest - 1) total += numbers[from + bins + lowest(rest)]!;
  let bits = 0;
  for (let rest = all; rest !== 0; rest &= rest - 1) {
    const p = numbers[from + bins + lowest(rest)]! / total;
    bits -= p * Math.log2(p);
  }
  return Math.max(0, bits);
};

/**
 * The heavy hitters of a stream (space-saving: Metwally, Agrawal, El Abbadi, ICDT 2005). A new key does not inherit the evicted
 * weight, so weights are lower bounds. They decay like the histograms. The layout is the total weight, the keys, and then their
 * weights.
 */
export const HEAVY_KEYS = 4;
const KEYS = 1;
const WEIGHTS = KEYS + HEAVY_KEYS;
export const HEAVY_NUMBERS = WEIGHTS + HEAVY_KEYS;

/** Adds one to a key's weight. Returns the key's slot, or -1 if it got none. */
export const add = (numbers: Float64Array, at: number, bits: number): number => {
  // Keys are stored unsigned, because a negative key marks an empty slot.
  const key = bits >>> 0;
  numbers[at] = numbers[at]! + 1;
  let least = 0;
  let leastWeight = numbers[at + WEIGHTS]!;
  for (let i = 0; i < HEAVY_KEYS; i += 1) {
    const weight = numbers[at + WEIGHTS + i]!;
    if (numbers[at + KEYS + i] === key) {
      numbers[at + WEIGHTS + i] = Math.fround(weight + 1);
      return i;
    }
    if (weight < leastWeight) {
      least = i;
      leastWeight = weight;
    }
  }
  // The lightest key loses one for each unknown key (Misra and Gries, 1982), and is replaced only when its weight is used up.
  if (leastWeight >= 1) {
    numbers[at + WEIGHTS + least] = Math.fround(leastWeight - 1);
    return -1;
  }
  numbers[at + KEYS + least] = key;
  numbers[at + WEIGHTS + least] = 1;
  return least;
};

/** Like `add`, for any weight. The caller must then pass the key to `add`, which returns its slot. */
export const addMore = (numbers: Float64Array, at: number, bits: number, weight: number): void => {
  const key = bits >>> 0;
  numbers[at] = numbers[at]! + weight;
  let least = 0;
  for (let i = 0; i < HEAVY_KEYS; i += 1) {
    if (numbers[at + KEYS + i] === key) {
      numbers[at + WEIGHTS + i] = Math.fround(numbers[at + WEIGHTS + i]! + weight);
      return;
    }
    if (numbers[at + WEIGHTS + i]! < numbers[at + WEIGHTS + least]!) least = i;
  }
  const left = numbers[at + WEIGHTS + least]! - weight;
  if (left < 0) numbers[at + KEYS + least] = key;
  numbers[at + WEIGHTS + least] = Math.fround(Math.abs(left));
};

export const ageHeavy = (numbers: Float64Array, at: number, kept: number): void => {
  for (let i = at + WEIGHTS; i < at + WEIGHTS + HEAVY_KEYS; i += 1) {
    if (numbers[i] !== 0) numbers[i] = aged(numbers[i]!, kept);
  }
  numbers[at] = numbers[at]! * kept;
};

/** The slot of the heaviest key, or -1 if there is none. */
export const heaviest = (numbers: Float64Array, at: number): number => {
  let best = -1;
  for (let i = 0; i < HEAVY_KEYS; i += 1) {
    if (numbers[at + KEYS + i]! < 0) continue;
    if (best < 0 || weightAt(numbers, at, i) > weightAt(numbers, at, best)) best = i;
  }
  return best;
};

export const keyAt = (numbers: Float64Array, at: number, place: number): number =>
  numbers[at + KEYS + place]!;
export const weightAt = (numbers: Float64Array, at: number, place: number): number =>
  numbers[at + WEIGHTS + place]!;
/** A slot's share of the recent total weight, 0..1. */
export const shareAt = (numbers: Float64Array, at: number, place: number): number =>
  numbers[at]! > 0 ? weightAt(numbers, at, place) / numbers[at]! : 0;

export const clearHeavy = (numbers: Float64Array, at: number): void => {
  numbers.fill(0, at, at + HEAVY_NUMBERS);
  numbers.fill(-1, at + KEYS, at + WEIGHTS);
};
