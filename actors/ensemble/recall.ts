/**
 * Remembers the engines' recent scores for an address. A flow can then be voted on together with the scores of its window (rules,
 * math), and a window with those of its flows (ml), because both show the same attack. Only scores that indicate an attack are kept:
 * that a host was not flooded says nothing about one of its flows.
 */

import { renew } from '#proto/bounded-map.ts';
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import type { Threat } from '#proto/threats.ts';
import { type Findings, findingAt } from './findings.ts';
import type { Engine } from './protocol.ts';
import type { Opinion, Reason } from './vote.ts';

/** A reference to the finding that holds an opinion's reasons. */
export type FindingRef = {
  readonly findings: Findings;
  readonly subject: number;
  readonly threat: Threat;
};

/** The highest score of one address since it was last unflagged for RECALL_MAX_MS, and the time of its newest. */
type Suspect = { peak: number; atMs: number };

type Remembered = {
  score: number;
  confidence: number;
  /** Only a reference is kept until the end of the batch. */
  reasons: readonly Reason[] | FindingRef;
  count: number;
  atMs: number;
  /** The addresses that were most recently flagged, oldest first. */
  readonly suspects: Map<string, Suspect>;
};

/** The key of each engine's entry for one threat family and address. */
export type Keys = { readonly [E in Engine]: string };

export type Recall = {
  readonly said: Lru<string, Remembered>;
  readonly entriesMax: number;
  /** Entries whose reasons have not been parsed yet. */
  unread: Remembered[];
  /** A cache of the last lookup, which repeats during a flood. */
  newest: { readonly family: string; readonly address: string; readonly keys: Keys } | undefined;
};

export const newRecall = (entriesMax: number): Recall => ({
  said: newLru(),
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

/** Opinions with at least this score are remembered. */
export const RECALLED_FROM = 0.5;
/** A flow is reported when it ends, up to 120 s after its windows. */
const RECALL_MAX_MS = 120_000;
/** Weight of the newest score in the mean over the flows of an address. */
const NEWEST_WEIGHT = 0.1;
/** A small bound is enough, because an evicted source of a flood is soon seen and added again. */
const SUSPECTS_MAX = 32;

/** Parses the remembered reasons at the end of a batch, so that the batch's JSON text can be freed. */
export const readReasons = (recall: Recall): void => {
  for (const known of recall.unread) known.reasons = listOf(known.reasons);
  recall.unread = [];
};

/** Adds the score to the engine's exponentially weighted mean. */
export const remember = (
  recall: Recall,
  keys: Keys,
  { engine, score, confidence }: Opinion,
  reasons: FindingRef,
  suspect: string,
  atMs: number,
): void => {
  const place = keys[engine];
  const known = peek(recall.said, place);
  if (known === undefined || Math.abs(atMs - known.atMs) > RECALL_MAX_MS) {
    const fresh = {
      score,
      confidence,
      reasons,
      count: 1,
      atMs,
      suspects: new Map([[suspect, { peak: score, atMs }]]),
    };
    touch(recall.said, place, fresh, recall.entriesMax);
    recall.unread.push(fresh);
    return;
  }
  if (!('findings' in known.reasons)) recall.unread.push(known);
  known.score += NEWEST_WEIGHT * (score - known.score);
  known.confidence = Math.max(known.confidence, confidence);
  known.reasons = reasons;
  known.count += 1;
  const own = known.suspects.get(suspect);
  if (own === undefined || atMs - own.atMs > RECALL_MAX_MS) {
    renew(known.suspects, suspect, { peak: score, atMs }, SUSPECTS_MAX);
  } else {
    own.peak = Math.max(own.peak, score);
    own.atMs = Math.max(own.atMs, atMs);
  }
  known.atMs = Math.max(known.atMs, atMs);
  touch(recall.said, place, known, recall.entriesMax);
};

/** The remembered opinion, if it has `countMin` scores and is near `atMs` in capture time. `recalledReasons` has its reasons. */
export const recalled = (
  recall: Recall,
  engine: Engine,
  keys: Keys,
  atMs: number,
  countMin: number,
): Opinion | undefined => {
  const known = peek(recall.said, keys[engine]);
  if (known === undefined || known.count < countMin) return undefined;
  if (Math.abs(atMs - known.atMs) > RECALL_MAX_MS) return undefined;
  return { engine, score: known.score, confidence: known.confidence, reasons: [] };
};

/** Whether the engine flagged this suspect itself. An attack on a target must not count against its other clients. */
export const isRecalledOf = (
  { said }: Recall,
  engine: Engine,
  keys: Keys,
  suspect: string,
): boolean => peek(said, keys[engine])?.suspects.has(suspect) === true;

/** The highest score that the engine has lately given this suspect itself. The mean includes everybody else at the same address. */
export const recalledPeak = (
  { said }: Recall,
  engine: Engine,
  keys: Keys,
  suspect: string,
  atMs: number,
): number | undefined => {
  const own = peek(said, keys[engine])?.suspects.get(suspect);
  return own !== undefined && atMs - own.atMs <= RECALL_MAX_MS ? own.peak : undefined;
};

export const recalledReasons = ({ said }: Recall, engine: Engine, keys: Keys): readonly Reason[] =>
  listOf(peek(said, keys[engine])?.reasons ?? []);
