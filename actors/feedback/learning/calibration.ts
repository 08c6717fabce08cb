/**
 * How often incidents of one threat are right on this network, by their confidence: isotonic regression over bands of confidence,
 * by pooling adjacent violators (Zadrozny and Elkan 2002). Pure functions.
 */

/** A verdict on an incident, with the confidence that was reported. */
type Verdict = { readonly confidence: number; readonly isRight: boolean };

/** Most incidents have a confidence near 1, so the bands are narrower there. */
const EDGES = [0, 0.7, 0.8, 0.9, 0.95, 0.99, 1] as const;
/** The engines' own confidence counts as much as this many verdicts, so that a few of those do not claim certainty. */
const PRIOR_WEIGHT = 2;
/** A band with fewer verdicts gives no estimate. */
export const VERDICTS_MIN = 5;

export type Band = {
  /** It covers the confidences from `from` to below `to`. The highest band includes 1. */
  readonly from: number;
  readonly to: number;
  readonly judged: number;
  readonly right: number;
  /** The estimated probability that an incident in this band is right. */
  readonly probability: number;
};

const covers = ({ from, to }: Pick<Band, 'from' | 'to'>, confidence: number): boolean =>
  confidence >= from && (confidence < to || to === 1);

const bandOf = (verdicts: readonly Verdict[], from: number, to: number): Band | undefined => {
  const own = verdicts.filter(({ confidence }) => covers({ from, to }, confidence));
  const judged = own.length;
  if (judged === 0) return undefined;
  const right = own.filter(({ isRight }) => isRight).length;
  const claimed = own.reduce((sum, { confidence }) => sum + confidence, 0) / judged;
  const exact = (right + PRIOR_WEIGHT * claimed) / (judged + PRIOR_WEIGHT);
  return { from, to, judged, right, probability: Math.round(100 * exact) / 100 };
};

/** The bands that have enough verdicts, lowest first. A higher band never has a lower probability. */
export const calibrationOf = (verdicts: readonly Verdict[]): readonly Band[] => {
  const bands: Band[] = [];
  for (let k = 1; k < EDGES.length; k += 1) {
    let band = bandOf(verdicts, EDGES[k - 1]!, EDGES[k]!);
    if (band === undefined) continue;
    while (band.probability < (bands.at(-1)?.probability ?? 0)) {
      band = bandOf(verdicts, bands.pop()!.from, band.to)!;
    }
    bands.push(band);
  }
  return bands.filter(({ judged }) => judged >= VERDICTS_MIN);
};

export const bandAt = (bands: readonly Band[], confidence: number): Band | undefined =>
  bands.find((band) => covers(band, confidence));
