/**
 * Combines the engines' scores for one subject into at most one confidence per threat. It is pure arithmetic, which `explain`
 * repeats.
 */
import type { Threat } from '#proto/threats.ts';
import type { EnsembleConfig } from './config.ts';
import type { Engine } from './protocol.ts';

export type Reason = {
  readonly feature: string;
  readonly value: number;
  readonly limit: number;
  readonly technique?: string;
};

/** A rule gives its reason as `<rule>.<statistic>`. */
export const statisticOf = ({ feature }: Pick<Reason, 'feature'>): string =>
  feature.slice(feature.indexOf('.') + 1);

/** What one engine says of one subject and threat. */
export type Opinion = {
  readonly engine: Engine;
  readonly score: number;
  /** The engine's confidence in its score. */
  readonly confidence: number;
  readonly reasons: readonly Reason[];
};

export type Voice = Opinion & { readonly weight: number };

export type Vote = {
  readonly threat: Threat;
  /** sum(weight x score) / sum(weight), 0..1. */
  readonly confidence: number;
  /** The value that the confidence must exceed, or reach if only one engine voted. */
  readonly threshold: number;
  readonly publish: boolean;
  /** The engines that did not abstain, by descending weight. The weights are renormalised. */
  readonly voices: readonly Voice[];
};

/** Rounds to six decimals, so that a payload is the same on every machine. */
export const figure = (value: number): number => Math.round(value * 1e6) / 1e6;

const ALMOST = 1e-6;

/** Platt scaling (Platt 1999): a logistic function of the score's logit. */
export const calibrate = (
  score: number,
  { slope, offset }: { readonly slope: number; readonly offset: number },
): number => {
  if (slope === 1 && offset === 0) return score;
  const clipped = Math.min(1 - ALMOST, Math.max(ALMOST, score));
  const logit = Math.log(clipped / (1 - clipped));
  return 1 / (1 + Math.exp(-(slope * logit + offset)));
};

type Settings = Pick<
  EnsembleConfig,
  'weights' | 'calibration' | 'thresholds' | 'loneThreshold' | 'supportMin'
>;

/**
 * The opinions that count, by descending weight. An engine abstains if its score is NaN or its confidence is below `supportMin`.
 * They are sorted by insertion, because `sort` allocates a kilobyte at each call and every flow of a flood is voted on.
 */
const ranked = ({ weights, supportMin }: Settings, opinions: readonly Opinion[]): Opinion[] => {
  const heard: Opinion[] = [];
  for (const opinion of opinions) {
    const weight = weights[opinion.engine];
    if (Number.isNaN(opinion.score) || !(opinion.confidence >= supportMin && weight > 0)) continue;
    let at = heard.length;
    for (; at > 0 && weights[heard[at - 1]!.engine] < weight; at -= 1) heard[at] = heard[at - 1]!;
    heard[at] = opinion;
  }
  return heard;
};

/** `opinions` has at most one entry per engine. */
export const vote = (
  settings: Settings,
  threat: Threat,
  opinions: readonly Opinion[],
): Vote | undefined => {
  const { weights } = settings;
  const heard = ranked(settings, opinions);
  let total = 0;
  for (const { engine } of heard) total += weights[engine];
  if (total <= 0) return undefined;
  const voices: Voice[] = [];
  // The sum uses the rounded scores that the evidence records, so that `replay` gets exactly the same result.
  let exact = 0;
  for (const { engine, score: said, confidence, reasons } of heard) {
    const score = figure(calibrate(said, settings.calibration[engine]));
    const weight = figure(weights[engine] / total);
    voices.push({ engine, score, confidence: figure(confidence), reasons, weight });
    exact += weights[engine] * score;
  }
  const confidence = figure(Math.min(1, exact / total));
  const usual = settings.thresholds[threat];
  if (voices.length > 1) {
    return { threat, confidence, threshold: usual, publish: confidence > usual, voices };
  }
  const threshold = Math.max(usual, settings.loneThreshold);
  return { threat, confidence, threshold, publish: confidence >= threshold, voices };
};

/** An engine flags a subject if it gives at least this score. */
export const ACCUSES_FROM = 0.5;

/**
 * Returns the joint vote, or the vote of the highest-scoring engine alone if the others agree but pull the mean below the threshold.
 * Weak agreement must not suppress a report that abstention would have allowed. An engine that disagrees still counts.
 */
export const voteOn = (
  settings: Settings,
  threat: Threat,
  opinions: readonly Opinion[],
): Vote | undefined => {
  const together = vote(settings, threat, opinions);
  if (together === undefined || together.publish || together.voices.length === 1) return together;
  const { voices } = together;
  if (voices.some(({ score }) => score < ACCUSES_FROM)) return together;
  const surest = voices.reduce((best, one) => (one.score > best.score ? one : best));
  const own = opinions.filter(({ engine }) => engine === surest.engine);
  const alone = vote(settings, threat, own);
  return alone?.publish === true ? alone : together;
};
