/**
 * Merges the updates of an incident in a recording. Hours of traffic are read in seconds, and ten reports of the same attack with
 * growing counts would help nobody. When an update is due depends only on the batches, so the reports do not depend on the reading
 * speed.
 */
import type { Decision } from './evidence.ts';

type Grown = { decision: Decision; readonly sinceSeq: number };

/** By incident and rate limit, oldest first. Reports that ask for different limits are not merged. */
export type Growth = Map<string, Grown>;

/** An update waits for this many batches of at most 1,000 flows or packets, which take a few seconds to read. */
const BATCHES = 64;
/** Each postponed update holds its evidence in memory. Above this number, the oldest is reported early. */
const INCIDENTS_MAX = 256;

/** Postpones an update of a reported incident. When updates are merged, the one with the highest confidence is kept. */
export const postpone = (growth: Growth, decision: Decision, seq: number): void => {
  const { incident, limit, vote } = decision;
  const key = `${incident.number}|${limit?.protocol}|${limit?.port}`;
  const known = growth.get(key);
  if (known === undefined) {
    growth.set(key, { decision, sinceSeq: seq });
    return;
  }
  incident.tellings -= 1;
  if (vote.confidence >= known.decision.vote.confidence) known.decision = decision;
};

/** Removes and returns the updates that are due after batch `seq`. At the end of a file, all are due. */
export const grown = (growth: Growth, seq: number, isFileEnd: boolean): readonly Decision[] => {
  const due: Decision[] = [];
  for (const [key, { decision, sinceSeq }] of growth) {
    if (!isFileEnd && seq - sinceSeq < BATCHES && growth.size <= INCIDENTS_MAX) break;
    growth.delete(key);
    due.push(decision);
  }
  return due;
};
