/** Counts lost packets or records, by the sequence numbers of one observation domain. */

/** `missing` counts the missing sequence numbers from `from` (inclusive) to `to` (exclusive). */
type Gap = { readonly from: number; readonly to: number; missing: number; readonly atUs: number };

export type Sequence = {
  /** The sequence number and count of the last packet; undefined if the next packet cannot be checked against it. */
  last: { readonly number: number; readonly count: number } | undefined;
  /**
   * Positive if sequence numbers include the records of their own packet, as softflowd's do, contrary to RFC 7011. Recent packets
   * vote on it, because a single loss can look like the other way of numbering.
   */
  inclusiveVotes: number;
  /** The most that one packet has added to the sequence number. */
  countMax: number;
  /** When the last packet arrived. */
  heardUs: number;
  /** Gaps that may still be filled, oldest first. */
  readonly gaps: Gap[];
};
export const newSequence = (): Sequence => ({
  last: undefined,
  inclusiveVotes: 0,
  countMax: 1,
  heardUs: 0,
  gaps: [],
});

/** A larger jump does not count as loss: the exporter has restarted or was cut off. */
const JUMP_MAX = 1_000_000;
/** A reordered or doubled packet is at most this many packets behind. */
const OVERTAKEN_MAX = 64;
/** How long a missing packet is waited for, and how many gaps are tracked at once. */
const OVERTAKEN_US = 1e6;
const GAPS_MAX = 16;
const VOTES_MAX = 4;
/** A router needs at least this long to restart, and a reordered packet is never this late. */
export const BOOT_US = 10e6;

/**
 * Returns how many packets or records are missing before sequence number `number`, or `restarted` if that number is far behind.
 * `count` is how many this packet accounts for, or undefined if that is unknown.
 */
export const follow = (
  sequence: Sequence,
  number: number,
  count: number | undefined,
): number | 'restarted' => {
  const { last } = sequence;
  const next = count === undefined ? undefined : { number, count };
  sequence.countMax = Math.max(sequence.countMax, count ?? 0);
  if (last === undefined || count === undefined) {
    sequence.last = next;
    return 0;
  }
  // Sequence numbers wrap around at 2^32.
  const step = (number - last.number) | 0;
  const votes = sequence.inclusiveVotes + Number(step === count) - Number(step === last.count);
  if (Math.abs(votes) <= VOTES_MAX) sequence.inclusiveVotes = votes;
  const ahead = step - (votes > 0 ? count : last.count);
  // A packet with templates alone has the same number as the next one.
  if (step <= 0 && step >= -OVERTAKEN_MAX * sequence.countMax && step !== last.count) return 0;
  sequence.last = next;
  if (step < 0) return 'restarted';
  // The step may be too small, because softflowd does not count its options records.
  return ahead > JUMP_MAX ? 0 : Math.max(0, ahead);
};

/** Whether `number` is lower than the last one, and has not just wrapped around. */
export const isRenumbered = ({ last }: Sequence, number: number): boolean =>
  last !== undefined && number < last.number && (number - last.number) >>> 0 > JUMP_MAX;

/** Whether the packet is one that was missing. */
const fillsGap = ({ gaps }: Sequence, number: number, count: number): boolean => {
  const gap = gaps.find(({ from, to }) => ((number - from) | 0) >= 0 && ((to - number) | 0) > 0);
  if (gap !== undefined) gap.missing = Math.max(0, gap.missing - count);
  return gap !== undefined;
};

/** Like `follow`, but records a gap instead of a loss, because the missing packets may only have been reordered. */
export const noteNumber = (
  sequence: Sequence,
  number: number,
  count: number | undefined,
  nowUs: number,
): 'restarted' | undefined => {
  const { last, gaps, heardUs } = sequence;
  sequence.heardUs = nowUs;
  if (nowUs - heardUs >= BOOT_US && isRenumbered(sequence, number)) {
    sequence.last = count === undefined ? undefined : { number, count };
    return 'restarted';
  }
  if (gaps.length > 0 && fillsGap(sequence, number, count ?? 0)) return undefined;
  const missing = follow(sequence, number, count);
  if (missing === 'restarted') return missing;
  if (missing > 0 && last !== undefined) {
    gaps.push({ from: last.number + Math.min(1, last.count), to: number, missing, atUs: nowUs });
  }
  return undefined;
};

/** Removes the expired gaps, and returns how many packets or records were still missing in them. */
export const takeLost = ({ gaps }: Sequence, nowUs: number): number => {
  let lost = 0;
  for (let gap = gaps[0]; gap !== undefined; gap = gaps[0]) {
    if (gaps.length <= GAPS_MAX && Math.abs(nowUs - gap.atUs) < OVERTAKEN_US) break;
    lost += gap.missing;
    gaps.shift();
  }
  return lost;
};
