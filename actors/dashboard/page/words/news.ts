/**
 * Decides when lists must be fetched again. They follow the node's counters, but only every few seconds, so that a flood of reports
 * does not cause a flood of requests.
 */

/** A cache key for each list, which changes when the list's content does. */
export type News = {
  readonly reports: string;
  readonly policies: string;
  /** When the keys were computed, by the node's clock. */
  readonly atMs: number;
};

type Frame = {
  readonly atMs: number;
  readonly height?: number | null;
  readonly stages: { readonly [S in 'detections' | 'committed' | 'policies']: number };
  /** How many policies the agent holds back, has put into force, and so on. */
  readonly enforcement: { readonly byStatus: { readonly [status: string]: number } } | null;
  /** How many reports are stored, by state. */
  readonly feedback?: { readonly counts: { readonly [state: string]: number } } | null;
};

const PACE_MS = 5000;

/**
 * The lists are fetched before the first frame arrives, and may lack items that it counts. The first keys are therefore empty, so that
 * a later frame triggers one more fetch.
 */
export const newsOf = (before: News | undefined, frame: Frame): News => {
  const { atMs, stages, enforcement, feedback } = frame;
  // The stages count a report before it is stored, and one from another node only if it is committed here.
  const reports = `${stages.detections} ${stages.committed} ${JSON.stringify(feedback?.counts)}`;
  // Without an agent nothing counts removals, so any new block may hold one.
  const policies = `${stages.policies} ${JSON.stringify(enforcement?.byStatus ?? frame.height)}`;
  const news = { reports, policies, atMs };
  if (before === undefined) return { reports: '', policies: '', atMs };
  const isSame = reports === before.reports && policies === before.policies;
  return isSame || Math.abs(atMs - before.atMs) < PACE_MS ? before : news;
};
