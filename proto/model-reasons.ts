/**
 * The reasons for a flow's score, as far as a tree ensemble gives them cheaply: the model and its threshold, and the features that
 * are furthest from the median of the benign training flows, in robust deviations of the logarithm. In a flood every flow is flagged
 * and hardly any is reported. So the model sends its reference values once, and the reasons are computed only for flows that are
 * reported.
 */
import { fromUtf8, utf8 } from './bytes.ts';
import { FEATURE_COUNT, FEATURE_NAMES } from './features.ts';

export type ModelReason = {
  readonly feature: string;
  readonly value: number;
  /** The model's threshold or, for a feature, the median of benign flows. */
  readonly limit: number;
  /** The ATT&CK technique. */
  readonly technique?: string;
};

/** A model's reference values, which are the same for all flows that it scores. */
export type Measure = {
  readonly version: string;
  /** The decision threshold, 0..1. */
  readonly threshold: number;
  /** Features that the model ignores. */
  readonly masked: readonly string[];
  /** The median and scale of log1p(abs(x)) for each feature, over the benign training flows. */
  readonly median: readonly number[];
  readonly scale: readonly number[];
};

/** The lowest score for which reasons are given. */
export const EXPLAINED_FROM = 0.5;
const FEATURES_SHOWN = 3;
/** Endpoint Denial of Service. */
const TECHNIQUE = 'T1499';

export const encodeMeasure = ({ version, threshold, masked, median, scale }: Measure): Uint8Array =>
  utf8(JSON.stringify({ version, threshold, masked, median, scale }));

const isPerFeature = (value: unknown): boolean =>
  Array.isArray(value) && value.length === FEATURE_COUNT && value.every(Number.isFinite);

/** Returns undefined if the bytes are not a valid Measure. */
export const parseMeasure = (bytes: Uint8Array): Measure | undefined => {
  let said: Partial<Measure> | null;
  try {
    said = JSON.parse(fromUtf8(bytes) ?? '');
  } catch {
    return undefined;
  }
  const isWhole =
    typeof said?.version === 'string' &&
    Number.isFinite(said.threshold) &&
    Array.isArray(said.masked) &&
    isPerFeature(said.median) &&
    isPerFeature(said.scale);
  return isWhole ? (said as Measure) : undefined;
};

/** Rounds to six significant digits, so that a number reads the same wherever it is printed. */
const figure = (value: number): number => Number(value.toPrecision(6));

/** How far a value is from the median, in deviations. */
const farOf = ({ median, scale }: Measure, feature: number, value: number): number =>
  Math.abs(Math.log1p(Math.abs(value)) - median[feature]!) / scale[feature]!;

/** Returns the features that are furthest from their median. On a tie, the earlier feature wins. */
const furthest = (measure: Measure, vector: Float32Array): number[] =>
  Array.from(FEATURE_NAMES.keys())
    .filter((feature) => !measure.masked.includes(FEATURE_NAMES[feature]!))
    .map((feature) => ({ feature, far: farOf(measure, feature, vector[feature]!) }))
    .sort((a, b) => b.far - a.far)
    .slice(0, FEATURES_SHOWN)
    .map(({ feature }) => feature);

export const modelReasons = (
  measure: Measure,
  vector: Float32Array,
  score: number,
): readonly ModelReason[] => [
  {
    feature: `ml.${measure.version}`,
    value: figure(score),
    limit: measure.threshold,
    technique: TECHNIQUE,
  },
  ...furthest(measure, vector).map((feature) => ({
    feature: FEATURE_NAMES[feature]!,
    value: figure(vector[feature]!),
    limit: figure(Math.expm1(measure.median[feature]!)),
  })),
];
