/**
 * How far verdicts raise the threshold of a threat, as pure functions. Neither validators nor traffic can change a threshold. Each
 * incident in the evidence has a different address, so a storm of reports counts once.
 */

/** All raises are in hundredths of confidence. */
export const STEP = 2;
export const RAISE_MAX = 10;
/** After a threshold has moved one step, it does not move again within this time. */
export const PAUSE_MS = 86_400_000;
/** A change in either direction must gain this many incidents, which keeps the threshold from oscillating. */
export const GAIN_MIN = 5;
/** Losing one correct report costs as much as this many false ones. */
export const RIGHT_WEIGHT = 3;
/** A raise alone never silences a threat. */
const THRESHOLD_MAX = 0.98;
const MICRO = 1e6;

/** An incident that a person has called right or wrong. `score` is the engines' mean, which had to pass the threshold. */
export type Judged = { readonly score: number; readonly isRight: boolean };

export const raisedBy = (configured: number, raise: number): number => {
  const raised = Math.round((configured + raise / 100) * MICRO) / MICRO;
  return Math.max(configured, Math.min(THRESHOLD_MAX, raised));
};

type Silenced = { readonly wrong: number; readonly right: number };

const silencedBy = (judged: readonly Judged[], configured: number, raise: number): Silenced => {
  const threshold = raisedBy(configured, raise);
  // Incidents from before the setting was raised may lie below it, and no raise changes anything about those.
  const isSilenced = ({ score }: Judged) => score >= configured && score <= threshold;
  const silent = raise === 0 ? [] : judged.filter(isSilenced);
  const right = silent.filter(({ isRight }) => isRight).length;
  return { right, wrong: silent.length - right };
};

const gainOf = ({ wrong, right }: Silenced): number => wrong - RIGHT_WEIGHT * right;

export type Move = { readonly to: number; readonly cause: string };

/** The next step towards the raise that best fits the verdicts; undefined if the threshold should not change. */
export const nextRaise = (
  judged: readonly Judged[],
  configured: number,
  raise: number,
): Move | undefined => {
  const gain = (at: number): number => gainOf(silencedBy(judged, configured, at));
  let best = 0;
  for (let at = STEP; at <= RAISE_MAX; at += STEP) if (gain(at) > gain(best)) best = at;
  if (best === raise || gain(best) - gain(raise) < GAIN_MIN) return undefined;
  // A threshold is lowered because of what its current value hides.
  const higher = Math.max(best, raise);
  const { wrong, right } = silencedBy(judged, configured, higher);
  const to = raise + Math.sign(best - raise) * STEP;
  const threshold = raisedBy(configured, higher);
  const cause = `at ${threshold}, ${wrong} wrong and ${right} right incidents would not have been reported`;
  return { to: Math.min(RAISE_MAX, Math.max(0, to)), cause };
};
