/** Says why a report's confidence is lower than the engines' score. */
import { type AnomalyPayload, uncappedScoreOf } from '#proto/anomaly-payload.ts';
import type { Threat } from '#proto/threats.ts';
import { figure } from './figures.ts';

export type Ceiling = { readonly score: number; readonly text: string };

const CAUSES: { readonly [T in Threat]?: string } = {
  dos: 'a legitimate client can cause as much work, and no second engine confirms an attack',
  brute_force: 'a client with an outdated password fails in the same way',
};

/** Null if the report has no ceiling. */
export const ceilingOf = (payload: AnomalyPayload): Ceiling | null => {
  const score = uncappedScoreOf(payload);
  if (score === undefined) return null;
  const needed = payload.thresholds.confidence;
  const against = needed === undefined ? '' : `; ${figure(needed)} was needed to report it`;
  const cause = CAUSES[payload.type] ?? 'the detector has doubts';
  const text = `The engines score ${figure(score)}${against}. The confidence is only ${figure(payload.confidence)}, because ${cause}.`;
  return { score, text };
};
