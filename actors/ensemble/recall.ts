/**
 * Remembers the engines' recent scores for an address. A flow can then be voted on together with the scores of its window (rules,
 * math), and a window with those of its flows (ml), because both show the same attack. Only scores that indicate an attack are kept:
 * that a host was not flooded says nothing about one of its flows.
 */
import { makeRoom, renew } from '#proto/bounded-map.ts';
import type { Threat } from '#proto/threats.ts';
import { type Findings, findingAt } from './findings.ts';
import type { Engine } from './protocol.ts';
import type { Opinion, Reason } from './vote.ts';

/** Where the reasons of an opinion stand. */
export type FindingRef = {
  readonly findings: Findings;
  readonly subject: number;
  readonly threat: Threat;
};

type Remembered = {
  score: number;
  confidence: number;
  /** Until somebody wants to know, or the batch is over, only where they stand. */
  reasons: readonly Reason[] | FindingRef;
  count: number;
  atMs: number;
  /** The newest addresses that it was said of, the oldest first. */
  readonly suspects: Map<string, true>;
};

/** Of a family of threats and an address, the keys under which the engines are remembered. */
export type Keys = { readonly [E in Engine]: string };

export type Recall = {
  readonly said: Map<string, Remembered>;
  readonly entriesMax: number;
  /** Those whose reasons have not been read. */
  unread: Remembered[];
  /** Whom they asked about last: in a flood it is the same one each time. */
  newest: { readonly family: string; readonly address: string; readonly keys: Keys } | undefined;
};

export const newRecall = (entriesMax: number): Recall => ({
  said: new Map(),
  entriesMax,
  unread: [],
  newest: undefined,
});

export const keysOf = (recall: Recall, family: string, address: string): Keys => {
  const { newest } = recall;
  if (newest?.address === address && newest.family === family) return newest.keys;
  const key = `${family}|${address}`;
  const keys = { rules: `rules|${key}`, math: `math|${key}`, ml: `ml|${key}` };
  recall.newest = { family, address, keys };
  return keys;
};

const listOf = (reasons: Remembered['reasons']): readonly Reason[] =>
  'findings' in reasons
    ? (findingAt(reasons.findings, reasons.subject, reasons.threat)?.reasons ?? [])
    : reasons;

/** Above this an opinion is worth remembering. */
export const RECALLED_FROM = 0.5;
/** Flows are known when they end, up to 120 s after what their windows showed. */
const RECALL_MAX_MS = 120_000;
/** Weight of the newest score in the mean over the flows of an address. */
const NEWEST_WEIGHT = 0.1;
/** Who floods comes again soon, and so is never among those that are forgotten for long. */
const SUSPECTS_MAX = 32;

/** What a batch said is known by then: its text may go. */
export const readReasons = (recall: Recall): void => {
  for (const known of recall.unread) known.reasons = listOf(known.reasons);
  recall.unread = [];
};

/** Scores of one engine are averaged, newer ones weigh more. */
export const remember = (
  recall: Recall,
  keys: Keys,
  { engine, score, confidence }: Opinion,
  reasons: FindingRef,
  suspect: string,
  atMs: number,
): void => {
  const place = keys[engine];
  const known = recall.said.get(place);
  recall.said.delete(place);
  if (known === undefined || Math.abs(atMs - known.atMs) > RECALL_MAX_MS) {
    makeRoom(recall.said, recall.entriesMax);
    const fresh = {
      score,
      confidence,
      reasons,
      count: 1,
      atMs,
      suspects: new Map([[suspect, true as const]]),
    };
    recall.said.set(place, fresh);
    recall.unread.push(fresh);
    return;
  }
  if (!('findings' in known.reasons)) recall.unread.push(known);
  known.score += NEWEST_WEIGHT * (score - known.score);
  known.confidence = Math.max(known.confidence, confidence);
  known.reasons = reasons;
  known.count += 1;
  if (!known.suspects.has(suspect)) renew(known.suspects, suspect, true, SUSPECTS_MAX);
  known.atMs = Math.max(known.atMs, atMs);
  recall.said.set(place, known);
};

/** What the engine said of it, at least `countMin` times, around `atMs` of capture time; its reasons are `recalledReasons`. */
export const recalled = (
  recall: Recall,
  engine: Engine,
  keys: Keys,
  atMs: number,
  countMin: number,
): Opinion | undefined => {
  const known = recall.said.get(keys[engine]);
  if (known === undefined || known.count < countMin) return undefined;
  if (Math.abs(atMs - known.atMs) > RECALL_MAX_MS) return undefined;
  return { engine, score: known.score, confidence: known.confidence, reasons: [] };
};

/** Whether the engine has said it of this address. What others did to a target is not held against its visitors. */
export const isRecalledOf = (
  { said }: Recall,
  engine: Engine,
  keys: Keys,
  suspect: string,
): boolean => said.get(keys[engine])?.suspects.has(suspect) === true;

export const recalledReasons = ({ said }: Recall, engine: Engine, keys: Keys): readonly Reason[] =>
  listOf(said.get(keys[engine])?.reasons ?? []);
