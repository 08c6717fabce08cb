/**
 * Small deterministic sketches that store capture time. Their memory is fixed, they use no randomness, and they answer for any time
 * span without being rotated. All sketches of a host lie in two arrays, so that a packet touches few cache lines; each function
 * takes the offset.
 */

/**
 * Mixes 32 bits (finaliser of MurmurHash3, public domain). Hashes have a sign: V8 hands such numbers on as they are, and allocates
 * memory for each larger one.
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

/** Order of hashes, as of numbers without a sign. */
export const isBelow = (a: number, b: number): boolean => a >>> 0 < b >>> 0;

/** The same whichever comes first. */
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
 * Distinct items by linear counting over slots that remember the second in which they were last hit
 * (timestamp vector: Kim and O'Hallaron, "Counting network flows in real time", GLOBECOM 2003). One sketch answers
 * for every span; error about 5 % up to `slots` items; saturates at slots x ln(slots).
 *
 * Its head has the newest second in which anything was hit, and how many slots were hit last in the COUNTED_S seconds up to it.
 * From `at` on there are the same number for each of these seconds, and the slots. Spans are seldom longer than that, so hardly
 * ever are the slots read. All places count from where the words of a host begin, the last argument of each function.
 */
export type Distinct = { readonly head: number; readonly at: number; readonly slots: number };

export const HEAD_WORDS = 2;
const COUNTED_S = 64;

/** Words that a sketch of so many slots takes besides its head; `slots` is a power of two. */
export const distinctWords = (slots: number): number => COUNTED_S + slots;

export const clearDistinct = (words: Uint32Array, items: Distinct, from = 0): void => {
  const head = from + items.head;
  if (words[head] === 0) return;
  words.fill(0, head, head + HEAD_WORDS);
  words.fill(0, from + items.at, from + items.at + distinctWords(items.slots));
};

/** Counts one more or less of the slots hit last in `second`, where that is still counted. */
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

/** Takes an item back (its attempt was answered). Whoever shares its slot goes with it. */
export const unmark = (words: Uint32Array, items: Distinct, hash: number, from = 0): void => {
  const counts = from + items.at;
  const place = counts + COUNTED_S + (hash & (items.slots - 1));
  recount(words, from + items.head, counts, words[place]!, -1);
  words[place] = 0;
};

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
  // Captures whose clock stood near 1970 exist.
  const hit = hitSince(words, items, Math.max(fromSecond, 1), from);
  if (hit === 0) return 0;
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

/** An aged weight. It has the precision of 32 bits, in which a weight of many packets stops to grow. */
const aged = (weight: number, kept: number): number => {
  const left = weight * kept;
  // Denormal numbers are slow, and nothing hangs on them.
  return left < FORGOTTEN ? 0 : Math.fround(left);
};

/**
 * Where a histogram has its `HISTOGRAM_BINS` weights, and the number whose bits say which of them are not 0: hardly any host has
 * many.
 */
export type Histogram = { readonly bins: number; readonly filled: number };

/** One more of the class `bin`. The numbers of the histogram's host begin at `from`. */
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
 * The few heaviest keys of a stream with their weights (space-saving: Metwally, Agrawal, El Abbadi, ICDT 2005,
 * but a newcomer does not inherit, so a weight is a lower bound), aged like the histograms. From its place on there are the total
 * weight, the keys and their weights.
 */
export const HEAVY_KEYS = 4;
const KEYS = 1;
const WEIGHTS = KEYS + HEAVY_KEYS;
export const HEAVY_NUMBERS = WEIGHTS + HEAVY_KEYS;

/** Adds one and returns the place of the key among the keys; -1 where it got none. */
export const add = (numbers: Float64Array, at: number, bits: number): number => {
  // A place without a key has a negative one.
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
  // A heavy resident loses one for each stranger (Misra and Gries, 1982) and only then its place.
  if (leastWeight >= 1) {
    numbers[at + WEIGHTS + least] = Math.fround(leastWeight - 1);
    return -1;
  }
  numbers[at + KEYS + least] = key;
  numbers[at + WEIGHTS + least] = 1;
  return least;
};

/** Adds more weight for a key that `add` has just been given. Where it got no place, the shares of the others shrink all the same. */
export const addMore = (numbers: Float64Array, at: number, bits: number, weight: number): void => {
  numbers[at] = numbers[at]! + weight;
  for (let i = 0; i < HEAVY_KEYS; i += 1) {
    if (numbers[at + KEYS + i] !== bits >>> 0) continue;
    numbers[at + WEIGHTS + i] = Math.fround(numbers[at + WEIGHTS + i]! + weight);
    return;
  }
};

export const ageHeavy = (numbers: Float64Array, at: number, kept: number): void => {
  for (let i = at + WEIGHTS; i < at + WEIGHTS + HEAVY_KEYS; i += 1) {
    if (numbers[i] !== 0) numbers[i] = aged(numbers[i]!, kept);
  }
  numbers[at] = numbers[at]! * kept;
};

/** The heaviest place, -1 when there is none. */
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
/** Share of a place in all that was added lately, 0..1. */
export const shareAt = (numbers: Float64Array, at: number, place: number): number =>
  numbers[at]! > 0 ? weightAt(numbers, at, place) / numbers[at]! : 0;

export const clearHeavy = (numbers: Float64Array, at: number): void => {
  numbers.fill(0, at, at + HEAVY_NUMBERS);
  numbers.fill(-1, at + KEYS, at + WEIGHTS);
};
