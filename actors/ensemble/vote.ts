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
  /** How far it trusts that. */
  readonly confidence: number;
  readonly reasons: readonly Reason[];
};

export type Voice = Opinion & { readonly weight: number };

export type Vote = {
  readonly threat: Threat;
  /** sum(weight x score) / sum(weight), 0..1. */
  readonly confidence: number;
  /** What it had to exceed (or reach, for a lone engine). */
  readonly threshold: number;
  readonly publish: boolean;
  /** Those that did not abstain, heaviest first; weights are renormalised. */
  readonly voices: readonly Voice[];
};

/** Six digits, so that a payload reads the same wherever it is made. */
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

/** `opinions`: at most one an engine; a score that is NaN, or hardly supported, abstains. */
export const vote = (
  settings: Settings,
  threat: Threat,
  opinions: readonly Opinion[],
): Vote | undefined => {
  const { weights } = settings;
  const heard = opinions.filter(
    ({ score, confidence, engine }) =>
      !Number.isNaN(score) && confidence >= settings.supportMin && weights[engine] > 0,
  );
  if (heard.length > 1) heard.sort((a, b) => weights[b.engine] - weights[a.engine]);
  let total = 0;
  for (const { engine } of heard) total += weights[engine];
  if (total <= 0) return undefined;
  const voices: Voice[] = [];
  // From the scores as the evidence has them: `replay` gets the same to the last digit.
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

/** An engine whose score is lower has said no, or nothing. */
export const ACCUSES_FROM = 0.5;

/**
 * The vote of all, or that of the surest engine alone where the others only agree with less certainty. They may pull the mean below
 * the threshold, and agreement must not hide what silence would have let through. An engine that says no still counts.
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
