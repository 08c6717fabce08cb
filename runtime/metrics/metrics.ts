/**
 * The metrics of one actor in shared memory. The actor's thread writes, the main thread reads
 * whenever it wants, and nothing is lost when the thread is killed. Bounded: 256 names, 8,704
 * values.
 */
import { BOUNDS_MAX, boundsOf } from './bounds.ts';

const ENTRIES_MAX = 256;
const VALUES_MAX = 8704;
const NAME_LENGTH_MAX = 56;
/** Names are stored as UTF-16, so that the limit is the same in every script. */
const NAME_BYTES = 2 * NAME_LENGTH_MAX;
const ENTRY_BYTES = NAME_BYTES + 8;
const HEADER_BYTES = 64;

export type MetricKind = 'counter' | 'gauge' | 'distribution';
const KINDS: readonly MetricKind[] = ['counter', 'gauge', 'distribution'];

/**
 * A distribution is stored as sum, count and buckets. The quantiles come from 4 buckets per power of two, from 2^-20 (about 1 us) to
 * 2^32. The bounds of an exported histogram do not align with these buckets, so the exported buckets are counted separately and stored
 * after them.
 */
const OCTAVE_PARTS = 4;
const OCTAVE_FIRST = -20;
const OCTAVES = 52;
const BUCKETS = OCTAVES * OCTAVE_PARTS + 1;
const EXPORTED_AT = 2 + BUCKETS;
const DISTRIBUTION_VALUES = EXPORTED_AT + BOUNDS_MAX + 1;

export const metricsBytes = (): number => HEADER_BYTES + ENTRIES_MAX * ENTRY_BYTES + VALUES_MAX * 8;

export type Distribution = {
  readonly count: number;
  readonly sum: number;
  readonly p50: number;
  readonly p99: number;
  /** How many observations are at or below this bound, which is one of `boundsOf` its name. */
  readonly atMost: (bound: number) => number;
  readonly buckets: SparseBuckets;
};

/** Observations by bucket, without empty ones. Used to compare two readings. */
export type SparseBuckets = { readonly [bucket: number]: number };

const bucketOf = (value: number): number => {
  if (!(value > 0)) return 0;
  const at = Math.ceil((Math.log2(value) - OCTAVE_FIRST) * OCTAVE_PARTS);
  return Math.max(0, Math.min(BUCKETS - 1, at));
};
const boundOf = (bucket: number): number => 2 ** (bucket / OCTAVE_PARTS + OCTAVE_FIRST);

/** Where names and values are in the shared memory. */
const layout = (memory: SharedArrayBuffer) => ({
  used: new Int32Array(memory, 0, 2),
  names: new Uint8Array(memory, HEADER_BYTES, ENTRIES_MAX * ENTRY_BYTES),
  info: new Int32Array(memory, HEADER_BYTES, (ENTRIES_MAX * ENTRY_BYTES) / 4),
  values: new Float64Array(memory, HEADER_BYTES + ENTRIES_MAX * ENTRY_BYTES, VALUES_MAX),
});

type Entry = { readonly name: string; readonly kind: MetricKind; readonly at: number };

/** Caches the decoded entries of each buffer, because names are only ever added and live views read them every second. */
const known = new WeakMap<SharedArrayBuffer, Entry[]>();

const readEntries = (m: ReturnType<typeof layout>): readonly Entry[] => {
  const memory = m.values.buffer as SharedArrayBuffer;
  const entries = known.get(memory) ?? [];
  known.set(memory, entries);
  const used = Atomics.load(m.used, 0);
  for (let k = entries.length; k < used; k++) {
    const bytes = m.names.slice(k * ENTRY_BYTES, k * ENTRY_BYTES + NAME_BYTES);
    const word = (k * ENTRY_BYTES + NAME_BYTES) / 4;
    entries.push({
      name: Buffer.from(bytes).toString('utf16le').split('\0', 1)[0]!,
      kind: KINDS[m.info[word]!]!,
      at: m.info[word + 1]!,
    });
  }
  return entries;
};

/** Names ending in these are observed as a distribution by `emit`. */
const DISTRIBUTED = /_(seconds|ratio|bytes)$/;
export const isDistributed = (name: string): boolean => DISTRIBUTED.test(name);

/** Names that the runtime itself writes into an actor's metrics. */
export const OF_RUNTIME: ReadonlySet<string> = new Set([
  'messages',
  'handling_seconds',
  'mailbox_depth_max',
  'suspended',
]);
const APART = 'actor:';

/** An actor may choose one of the runtime's names for a metric, which is then stored under another. */
export const storedName = (given: string): string =>
  OF_RUNTIME.has(given) ? APART + given : given;

/** The reverse of `storedName`. */
export const givenName = (stored: string): string => {
  const rest = stored.slice(APART.length);
  return stored.startsWith(APART) && OF_RUNTIME.has(rest) ? rest : stored;
};

export type MetricsWriter = {
  count(name: string, by: number): void;
  gauge(name: string, value: number): void;
  /** Sets a gauge to 0, without creating it. */
  reset(name: string): void;
  /** Observes `value`, `times` times. */
  observe(name: string, value: number, times?: number): void;
  /** A counter, or a distribution if the name says so. */
  emit(name: string, value: number): void;
};

/** Used by the thread that writes. A new incarnation continues the counters of the one before. */
export const writeMetrics = (memory: SharedArrayBuffer): MetricsWriter => {
  const m = layout(memory);
  const slots = new Map(readEntries(m).map((e) => [e.name, e]));
  const slot = (name: string, kind: MetricKind): Entry => {
    const known = slots.get(name);
    if (known !== undefined) return known;
    const entry = m.used[0]!;
    const at = m.used[1]!;
    const size = kind === 'distribution' ? DISTRIBUTION_VALUES : 1;
    if (name.length > NAME_LENGTH_MAX || entry === ENTRIES_MAX || at + size > VALUES_MAX) {
      throw new RangeError(`metric ${name}: at most 256 names of 56 letters an actor`);
    }
    m.names.set(Buffer.from(name, 'utf16le'), entry * ENTRY_BYTES);
    const word = (entry * ENTRY_BYTES + NAME_BYTES) / 4;
    m.info[word] = KINDS.indexOf(kind);
    m.info[word + 1] = at;
    m.used[1] = at + size;
    Atomics.store(m.used, 0, entry + 1);
    const made = { name, kind, at };
    slots.set(name, made);
    return made;
  };
  const { values } = m;
  const count = (name: string, by: number): void => {
    values[slot(name, 'counter').at]! += by;
  };
  const observe = (name: string, value: number, times = 1): void => {
    const { at, kind } = slot(name, 'distribution');
    values[at]! += value * times;
    // A gauge of that name has room for one value, and other metrics lie behind it.
    if (kind !== 'distribution') return;
    values[at + 1]! += times;
    values[at + 2 + bucketOf(value)]! += times;
    const bounds = boundsOf(name);
    let k = 0;
    while (k < bounds.length && value > bounds[k]!) k++;
    values[at + EXPORTED_AT + k]! += times;
  };
  return {
    count,
    observe,
    gauge: (name, value) => {
      values[slot(name, 'gauge').at] = value;
    },
    reset: (name) => {
      const known = slots.get(name);
      if (known?.kind === 'gauge') values[known.at] = 0;
    },
    emit: (name, given) => {
      const value = Number(given);
      // A sum outlives its actor's restarts, so one NaN or infinity would stay in it until the process ends.
      if (!Number.isFinite(value)) return;
      if (isDistributed(name)) observe(name, value);
      else count(name, value);
    },
  };
};

/** The observations between two readings. */
export const bucketsSince = (now: SparseBuckets, before: SparseBuckets): SparseBuckets =>
  Object.fromEntries(
    Object.entries(now).map(([k, n]) => [k, Math.max(0, n - (before[Number(k)] ?? 0))]),
  );

/** The q-quantile, accurate to a tenth; 0 when there are no observations. */
export const quantileOf = (buckets: SparseBuckets, q: number): number => {
  const filled = Object.entries(buckets);
  let left = q * filled.reduce((sum, [, n]) => sum + n, 0);
  for (const [k, n] of filled) {
    left -= n;
    if (left <= 0 && n > 0) return Number(k) === 0 ? 0 : boundOf(Number(k) - 0.5);
  }
  return 0;
};

const distribution = (values: Float64Array, { name, at }: Entry): Distribution => {
  const buckets = values.slice(at + 2, at + EXPORTED_AT);
  const exported = values.slice(at + EXPORTED_AT, at + DISTRIBUTION_VALUES);
  const bounds = boundsOf(name);
  const atMost = (bound: number): number =>
    exported.reduce((sum, n, k) => ((bounds[k] ?? Infinity) <= bound ? sum + n : sum), 0);
  const count = atMost(Infinity);
  const filled: Record<number, number> = {};
  for (let k = 0; k < BUCKETS; k++) if (buckets[k]! > 0) filled[k] = buckets[k]!;
  const [p50, p99] = [quantileOf(filled, 0.5), quantileOf(filled, 0.99)];
  return { count, sum: values[at]!, p50, p99, atMost, buckets: filled };
};

export type Counts = {
  readonly counters: { readonly [name: string]: number };
  readonly gauges: { readonly [name: string]: number };
};

export type MetricsReading = Counts & {
  readonly distributions: { readonly [name: string]: Distribution };
};

/** Reads only counters and gauges, because distributions take most of the reading time. */
export const readCounts = (memory: SharedArrayBuffer): Counts => {
  const m = layout(memory);
  const counters: Record<string, number> = {};
  const gauges: Record<string, number> = {};
  for (const { name, kind, at } of readEntries(m)) {
    if (kind === 'counter') counters[name] = m.values[at]!;
    else if (kind === 'gauge') gauges[name] = m.values[at]!;
  }
  return { counters, gauges };
};

/** Reads an actor's metrics. */
export const readMetrics = (memory: SharedArrayBuffer): MetricsReading => {
  const m = layout(memory);
  const distributions: Record<string, Distribution> = {};
  for (const entry of readEntries(m)) {
    if (entry.kind === 'distribution') distributions[entry.name] = distribution(m.values, entry);
  }
  return { ...readCounts(memory), distributions };
};
