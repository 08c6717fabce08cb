/**
 * The numbers of the deliveries that a receiver has not handled because it had ended or had too many. The confirmation of a later
 * number covers them too, so without this record a restarted sender that repeats one would be told that it was handled.
 *
 * Failures come in long runs, which are stored as sorted ranges. Only the sender uses them. They are in shared memory to survive its thread.
 */

/** The lowest ranges are forgotten beyond this number. */
export const RANGES_MAX = 256;

/** The count of ranges, followed by the first and the last number of each. */
const WORDS = 1 + 2 * RANGES_MAX;
export const failedRangesBytes = 8 * WORDS;

/** The next content is assembled here. A change adds at most one range. */
const scratch = new Float64Array(WORDS + 2);

export type Range = readonly [first: number, last: number];

export const spanning = (a: Range, b: Range): Range => [Math.min(a[0], b[0]), Math.max(a[1], b[1])];

export class FailedRanges {
  private readonly words: Float64Array;

  constructor(memory: SharedArrayBuffer, offset: number) {
    this.words = new Float64Array(memory, offset, WORDS);
  }

  has(n: number): boolean {
    return n > 0 && this.highestUpTo(n) === n;
  }

  /** The highest failed number that is not above `n`, or 0. Nearly every `n` is above all ranges, so the search begins at the end. */
  highestUpTo(n: number): number {
    const { words } = this;
    for (let at = 2 * words[0]!; at > 0; at -= 2) {
      if (n >= words[at - 1]!) return Math.min(n, words[at]!);
    }
    return 0;
  }

  /** `accepted` is the highest number that is confirmed or still under way. All failures above it form one range. */
  add([first, last]: Range, accepted: number): void {
    if (last <= accepted) return;
    let range: Range = [Math.max(first, accepted + 1), last];
    const { words } = this;
    let kept = words[0]!;
    for (; kept > 0 && words[2 * kept]! > accepted; kept--) {
      range = spanning(range, [words[2 * kept - 1]!, words[2 * kept]!]);
    }
    this.replace(kept, words[0]!, range);
  }

  /** These numbers are tried again or were handled after all, so their earlier failure has no more meaning. */
  remove(first: number, last = first): void {
    if (this.highestUpTo(last) < first) return;
    const { words } = this;
    let end = words[0]!;
    while (words[2 * end - 1]! > last) end--;
    let start = end - 1;
    while (start > 0 && words[2 * start]! >= first) start--;
    const [lowest, highest] = [words[2 * start + 1]!, words[2 * end]!];
    const before = lowest < first ? [lowest, first - 1] : [];
    const after = last < highest ? [last + 1, highest] : [];
    this.replace(start, end, [...before, ...after]);
  }

  /** Replaces the ranges from `start` up to `end`. It writes once, so that a thread that is terminated leaves no half of a change. */
  private replace(start: number, end: number, bounds: readonly number[]): void {
    const { words } = this;
    const length = 2 * (words[0]! - end + start) + bounds.length;
    scratch.set(words.subarray(1, 1 + 2 * start), 1);
    scratch.set(bounds, 1 + 2 * start);
    scratch.set(words.subarray(1 + 2 * end, 1 + 2 * words[0]!), 1 + 2 * start + bounds.length);
    const forgotten = Math.max(0, length - 2 * RANGES_MAX);
    scratch[forgotten] = (length - forgotten) / 2;
    words.set(scratch.subarray(forgotten, 1 + length));
  }
}
