/** Counts lost packets or records, by the sequence numbers of one observation domain. */

/** So many are missing among the numbers from `from` up to, but without, `to`. */
type Gap = { readonly from: number; readonly to: number; missing: number; readonly atUs: number };

export type Sequence = {
  /** Number and count of the last packet; undefined where the next one proves nothing. */
  last: { readonly number: number; readonly count: number } | undefined;
  /** Numbers include the records of their own packet, as those of softflowd do, against RFC 7011. */
  isInclusive: boolean;
  /** Those that are still waited for, the oldest first. */
  readonly gaps: Gap[];
};
export const newSequence = (): Sequence => ({ last: undefined, isInclusive: false, gaps: [] });

/** Further away than this it is no loss: the exporter began anew, or was silenced. */
const JUMP_MAX = 1_000_000;
/** What another packet overtook is not far behind. */
const OVERTAKEN_MAX = 64;
/** A missing packet is waited for so long, and in so many gaps at once. */
const OVERTAKEN_US = 1e6;
const GAPS_MAX = 16;

/**
 * How many are missing before the packet `number` with so many of them; `restarted` where it is far behind. `count`
 * undefined: not known.
 */
export const follow = (
  sequence: Sequence,
  number: number,
  count: number | undefined,
): number | 'restarted' => {
  const { last } = sequence;
  const next = count === undefined ? undefined : { number, count };
  if (last === undefined || count === undefined) {
    sequence.last = next;
    return 0;
  }
  // Numbers go round at 2^32.
  const step = (number - last.number) | 0;
  if (step === last.count) sequence.isInclusive = false;
  else if (step === count) sequence.isInclusive = true;
  const ahead = step - (sequence.isInclusive ? count : last.count);
  // A packet with templates alone has the same number as the next one.
  if (step <= 0 && step >= -OVERTAKEN_MAX && step !== last.count) return 0;
  sequence.last = next;
  if (step < 0) return 'restarted';
  // A step may be short: softflowd does not count its records of options.
  return ahead > JUMP_MAX ? 0 : Math.max(0, ahead);
};

/** Whether the packet is one that was missing. */
const fillsGap = ({ gaps }: Sequence, number: number, count: number): boolean => {
  const gap = gaps.find(({ from, to }) => ((number - from) | 0) >= 0 && ((to - number) | 0) > 0);
  if (gap !== undefined) gap.missing = Math.max(0, gap.missing - count);
  return gap !== undefined;
};

/** As `follow`, but what is missing may still come: the packet that came at `nowUs` has overtaken it, perhaps. */
export const noteNumber = (
  sequence: Sequence,
  number: number,
  count: number | undefined,
  nowUs: number,
): 'restarted' | undefined => {
  const { last, gaps } = sequence;
  if (gaps.length > 0 && fillsGap(sequence, number, count ?? 0)) return undefined;
  const missing = follow(sequence, number, count);
  if (missing === 'restarted') return missing;
  if (missing > 0 && last !== undefined) {
    gaps.push({ from: last.number + Math.min(1, last.count), to: number, missing, atUs: nowUs });
  }
  return undefined;
};

/** How many are given up by now. */
export const takeLost = ({ gaps }: Sequence, nowUs: number): number => {
  let lost = 0;
  for (let gap = gaps[0]; gap !== undefined; gap = gaps[0]) {
    if (gaps.length <= GAPS_MAX && Math.abs(nowUs - gap.atUs) < OVERTAKEN_US) break;
    lost += gap.missing;
    gaps.shift();
  }
  return lost;
};
