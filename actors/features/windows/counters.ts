/** The per-second counters of a host: one bucket for the current second, and rings of buckets for the spans of the windows. */

/** Counters of a bucket: first those that nearly all hosts need, then the rest. */
export const COUNTERS = [
  'packets',
  'flows',
  'bytes',
  'payloadBytes',
  'tcpPackets',
  'synOnly',
  'fin',
  'synAck',
  'handshakes',
  'requests',
  'retries',
  'rst',
  'served',
  'engaged',
  'waitedS',
  'udpPackets',
  'udpBytes',
  'questions',
  'unansweredUdp',
  'strays',
  'icmpPackets',
  'probes',
  'authSessions',
  'stalls',
  'refusedRequests',
  'otherPackets',
  'fragments',
  'reflectedPackets',
  'reflectedBytes',
  'swollenEchoes',
  'homeRequests',
  'bareKeys',
  'lostNames',
  'abandoned',
  'slowRequests',
  'pages',
  'guesses',
  'oddFlags',
  'fatalPackets',
  'botPages',
  'botConnections',
  'botRepeats',
  'seenRefusals',
  'turnedAway',
  'outageErrors',
] as const;
export type Counter = (typeof COUNTERS)[number];

/** A bucket begins with the span that it belongs to, and the first and last capture time in it, us. */
const STAMP = 0;
const FIRST_US = 1;
const LAST_US = 2;
const FIRST_COUNTER = 3;
/** The length of a bucket, rounded up to whole cache lines. */
export const BUCKET = 8 * Math.ceil((FIRST_COUNTER + COUNTERS.length) / 8);

/** The offset of each counter in its bucket. */
export const C = Object.fromEntries(COUNTERS.map((name, i) => [name, FIRST_COUNTER + i])) as {
  readonly [K in Counter]: number;
};

/**
 * The numbers in a cache line, and the width of a bucket that every host uses. Further lines come into use when a packet first adds to
 * them. Until then they are never loaded, and may hold stale values.
 */
const LINE = 8;
const WIDTH_MIN = 2 * LINE;

/** Spans of up to 10 s use one bucket per second. The span of 60 s uses one bucket per 10 s. */
export const FINE_BUCKETS = 10;
export const COARSE_BUCKETS = 6;
export const COARSE_SECONDS = 10;

/**
 * The counters of `buckets` consecutive spans. A host's rings begin with the stamps of all their buckets, so that a search for some
 * spans does not touch the other buckets. The buckets follow without gaps, each as wide as the host needs.
 */
export type Ring = { readonly first: number; readonly buckets: number };
const STAMPS = FINE_BUCKETS + COARSE_BUCKETS;
export const FINE: Ring = { first: 0, buckets: FINE_BUCKETS };
export const COARSE: Ring = { first: FINE_BUCKETS, buckets: COARSE_BUCKETS };
/** The bucket of a span. `>>> 0` makes this an integer remainder, which is ten times as fast as a floating-point one. */
const bucketOf = ({ first, buckets }: Ring, stamp: number): number =>
  first + ((stamp >>> 0) % buckets);
export const RING_NUMBERS = STAMPS + STAMPS * BUCKET;

/** The newest packets are counted in the bucket at offset `at` of `numbers`, which is added to the rings once a second. */
export type Counted = {
  readonly numbers: Float64Array;
  readonly at: number;
  /** The rings of several hosts. This host's begin at `ringsAt`. */
  readonly rings: Float64Array;
  readonly ringsAt: number;
  /** How many numbers of each bucket are in use. */
  width: number;
  /** The last second in which one of the SLOW counters changed. */
  slowSecond: number;
};

/** The stamp of a bucket that holds stale counts. It must lie before every span, even one that begins before 1970. */
const UNUSED = Number.NEGATIVE_INFINITY;

export const clearCounters = (counted: Counted): void => {
  const { numbers, at, rings, ringsAt } = counted;
  counted.width = WIDTH_MIN;
  numbers.fill(0, at, at + WIDTH_MIN);
  numbers[at + STAMP] = -1;
  rings.fill(UNUSED, ringsAt, ringsAt + STAMPS);
};

/** Adds zeroed cache lines to each bucket, up to that of `counter`. The last bucket moves first, so that none is overwritten. */
const widen = (counted: Counted, counter: number): void => {
  const { numbers, at, rings, ringsAt, width } = counted;
  const wider = LINE * (Math.floor(counter / LINE) + 1);
  // For so few elements a loop is faster than `fill`, which calls out of compiled code.
  for (let i = at + width; i < at + wider; i += 1) numbers[i] = 0;
  for (let bucket = STAMPS - 1; bucket >= 0; bucket -= 1) {
    if (rings[ringsAt + bucket] === UNUSED) continue;
    const from = ringsAt + STAMPS + bucket * width;
    const to = ringsAt + STAMPS + bucket * wider;
    for (let i = wider - 1; i >= 0; i -= 1) rings[to + i] = i < width ? rings[from + i]! : 0;
  }
  counted.width = wider;
};

/** Adds the newest packets to the bucket of span `stamp`, or overwrites the bucket if it holds an older span. */
const pour = (counted: Counted, ring: Ring, stamp: number): void => {
  const { numbers, at, rings, ringsAt, width } = counted;
  const bucket = bucketOf(ring, stamp);
  const to = ringsAt + STAMPS + bucket * width;
  const held = rings[ringsAt + bucket]!;
  // The bucket already belongs to a later span.
  if (held > stamp) return;
  if (held < stamp) {
    for (let i = 1; i < width; i += 1) rings[to + i] = numbers[at + i]!;
    rings[ringsAt + bucket] = stamp;
    return;
  }
  rings[to + FIRST_US] = Math.min(rings[to + FIRST_US]!, numbers[at + FIRST_US]!);
  rings[to + LAST_US] = Math.max(rings[to + LAST_US]!, numbers[at + LAST_US]!);
  for (let i = FIRST_COUNTER; i < width; i += 1) {
    rings[to + i] = rings[to + i]! + numbers[at + i]!;
  }
};

/** The counters of low-rate attacks, for which a few events mean more than many packets. */
export const SLOW = [
  ...[C.authSessions, C.probes, C.stalls, C.refusedRequests, C.swollenEchoes],
  ...[C.oddFlags, C.fatalPackets],
];

/** Whether one of the SLOW counters has changed since `fromSecond`, which includes the packets that are not in the rings yet. */
export const hasSlowEvents = (
  { numbers, at, width, slowSecond }: Counted,
  fromSecond: number,
): boolean =>
  slowSecond >= fromSecond ||
  SLOW.some((counter) => counter < width && numbers[at + counter] !== 0);

/** Moves the current bucket into the rings. This must happen before they are read, and before another second is counted. */
export const settle = (counted: Counted): void => {
  const { numbers, at, width } = counted;
  const second = numbers[at + STAMP]!;
  if (second < 0) return;
  if (width > WIDTH_MIN && second > counted.slowSecond) {
    for (const counter of SLOW) {
      if (counter < width && numbers[at + counter] !== 0) counted.slowSecond = second;
    }
  }
  pour(counted, FINE, second);
  pour(counted, COARSE, Math.floor(second / COARSE_SECONDS));
  for (let i = at; i < at + width; i += 1) numbers[i] = 0;
  numbers[at + STAMP] = -1;
};

/** Makes the host ready for `plus` at this time. */
export const countAt = (counted: Counted, second: number, timeUs: number): void => {
  const { numbers, at } = counted;
  if (numbers[at + STAMP] === second) {
    if (timeUs > numbers[at + LAST_US]!) numbers[at + LAST_US] = timeUs;
    else if (timeUs < numbers[at + FIRST_US]!) numbers[at + FIRST_US] = timeUs;
    return;
  }
  settle(counted);
  numbers[at + STAMP] = second;
  numbers[at + FIRST_US] = timeUs;
  numbers[at + LAST_US] = timeUs;
};

/** Adds to a counter of an opened host. */
export const plus = (counted: Counted, counter: number, amount = 1): void => {
  if (counter >= WIDTH_MIN && counter >= counted.width) widen(counted, counter);
  const { numbers, at } = counted;
  numbers[at + counter] = numbers[at + counter]! + amount;
};

/** A bucket of sums, as one of a ring. */
export type Sums = Float64Array;
export const newSums = (): Sums => new Float64Array(BUCKET);
export const firstUsOf = (sums: Sums): number => sums[FIRST_US]!;
export const lastUsOf = (sums: Sums): number => sums[LAST_US]!;

/** Whether the ring has counted anything in the span `stamp`. */
export const isHeld = ({ rings, ringsAt }: Counted, ring: Ring, stamp: number): boolean =>
  rings[ringsAt + bucketOf(ring, stamp)] === stamp;

/** Reads a counter below WIDTH_MIN from the bucket of span `stamp`. The ring must hold that span. */
export const countIn = (
  { rings, ringsAt, width }: Counted,
  ring: Ring,
  stamp: number,
  counter: number,
): number => rings[ringsAt + STAMPS + bucketOf(ring, stamp) * width + counter]!;

/** The sum of one counter over the buckets stamped `from`..`to`. */
export const sumOf = (
  { rings, ringsAt, width }: Counted,
  ring: Ring,
  from: number,
  to: number,
  counter: number,
): number => {
  if (counter >= width) return 0;
  let sum = 0;
  for (let bucket = ring.first; bucket < ring.first + ring.buckets; bucket += 1) {
    const stamp = rings[ringsAt + bucket]!;
    if (stamp < from || stamp > to) continue;
    sum += rings[ringsAt + STAMPS + bucket * width + counter]!;
  }
  return sum;
};

/** Whether the host has reached `packetsMin` packets or `flowsMin` new flows in the seconds `from`..`to`. */
export const hasEither = (
  { rings, ringsAt, width }: Counted,
  from: number,
  to: number,
  packetsMin: number,
  flowsMin: number,
): boolean => {
  let packets = 0;
  let flows = 0;
  for (let bucket = 0; bucket < FINE_BUCKETS; bucket += 1) {
    const stamp = rings[ringsAt + bucket]!;
    if (stamp < from || stamp > to) continue;
    const at = ringsAt + STAMPS + bucket * width;
    packets += rings[at + C.packets]!;
    flows += rings[at + C.flows]!;
  }
  return packets >= packetsMin || flows >= flowsMin;
};

/** Adds up the buckets stamped `from`..`to` into `sums`. */
export const sumRing = (
  { rings, ringsAt, width }: Counted,
  ring: Ring,
  from: number,
  to: number,
  sums: Sums,
): void => {
  for (let i = 0; i < BUCKET; i += 1) sums[i] = 0;
  let firstUs = Number.POSITIVE_INFINITY;
  let lastUs = 0;
  for (let bucket = ring.first; bucket < ring.first + ring.buckets; bucket += 1) {
    const stamp = rings[ringsAt + bucket]!;
    if (stamp < from || stamp > to) continue;
    const at = ringsAt + STAMPS + bucket * width;
    for (let i = FIRST_COUNTER; i < width; i += 1) sums[i] = sums[i]! + rings[at + i]!;
    firstUs = Math.min(firstUs, rings[at + FIRST_US]!);
    lastUs = Math.max(lastUs, rings[at + LAST_US]!);
  }
  sums[FIRST_US] = lastUs === 0 ? 0 : firstUs;
  sums[LAST_US] = lastUs;
};
