/**
 * Detections that follow each other closely are released in rounds. The first detection after a pause begins a round and is released
 * at once, and later ones wait for the next round. Validators need hardly longer to agree on several detections than on one.
 */
export type Rounds = {
  readonly everyMs: number;
  /** When the last round began, Unix ms. */
  beganMs: number;
};

/** A round stays open this long, because detections of the same traffic are stored together but become ready one by one. */
const OPEN_MS = 10;

export const rounds = (everyMs: number): Rounds => ({
  everyMs,
  beganMs: Number.NEGATIVE_INFINITY,
});

/** True when a new round may begin, also after the clock was set back. */
const isOver = ({ everyMs, beganMs }: Rounds, atMs: number): boolean =>
  atMs < beganMs || atMs - beganMs >= everyMs;

/** How long a release has to wait for the next round, ms. */
export const untilRound = (state: Rounds, atMs: number): number => {
  const { everyMs, beganMs } = state;
  return isOver(state, atMs) || atMs - beganMs <= OPEN_MS ? 0 : everyMs - (atMs - beganMs);
};

/** Records a release, which begins a new round or joins the current one. */
export const joinRound = (state: Rounds, atMs: number): void => {
  if (isOver(state, atMs)) state.beganMs = atMs;
};
