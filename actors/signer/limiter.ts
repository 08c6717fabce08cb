/**
 * Allows at most `perSecondMax` releases within any 1,000 ms. It remembers the times of the last
 * `perSecondMax` releases. A token bucket would allow twice as many around a second without work.
 */
export type Limiter = {
  /** Times of the latest releases, Unix ms, as a ring; `next` is the oldest. */
  readonly times: Float64Array;
  next: number;
  latestMs: number;
};

const SECOND_MS = 1_000;

export const limiter = (perSecondMax: number): Limiter => ({
  times: new Float64Array(perSecondMax).fill(Number.NEGATIVE_INFINITY),
  next: 0,
  latestMs: Number.NEGATIVE_INFINITY,
});

/**
 * Assumes that a full second's worth was released at `atMs`. Used after a restart, when the number
 * of the last releases is not known.
 */
export const exhaust = (state: Limiter, atMs: number): void => {
  state.times.fill(atMs);
  state.latestMs = atMs;
};

/** How many ms the next release has to wait. */
export const untilFree = ({ times, next }: Limiter, atMs: number): number =>
  Math.max(0, times[next]! + SECOND_MS - atMs);

/** Takes one release and returns 0, or returns how many ms to wait. */
export const take = (state: Limiter, atMs: number): number => {
  // If the clock was set back, nothing would be released until it has caught up.
  if (atMs < state.latestMs) exhaust(state, atMs);
  const waitMs = untilFree(state, atMs);
  if (waitMs > 0) return waitMs;
  state.times[state.next] = atMs;
  state.latestMs = atMs;
  state.next = (state.next + 1) % state.times.length;
  return 0;
};
