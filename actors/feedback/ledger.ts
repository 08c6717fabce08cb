/**
 * The in-memory state of feedback: anomalies without a final state, the validators' reports on blocks, and policies that await an
 * acknowledgement. The module does no I/O, and collects all changes for the caller to store.
 */
import { isOfBadCopy, NOT_CANARY } from '#proto/ack-codes.ts';
import { type Lru, newLru, peek, put } from '#proto/lru.ts';
import type { PolicyAckEvent } from '#proto/wire/ack.ts';
import { type Anomaly, believersNeeded, isTerminal, type Report, report } from './lifecycle.ts';
import type { LifecycleState } from './protocol.ts';

/** The validators' reports on one height. They count once f+1 of them agree. */
export type HeightWords = {
  readonly height: number;
  /** Earlier releases stored no `policies` with a report. */
  readonly words: {
    readonly validator: string;
    readonly said: string;
    readonly policies?: number;
  }[];
  /** Policies that the block brought into force, once f+1 agree; -1 before. */
  policies: number;
};

/** One policy on its way to the firewall. `acked` is '' until an enforcer has answered. */
export type PolicyTrack = {
  readonly id: string;
  /** 0 while only its acknowledgement is known. */
  height: number;
  readonly seenAtMs: number;
  acked: '' | 'applied' | 'failed';
};

/** One agent's latest acknowledgement of a policy. */
export type AgentWord = {
  readonly policy: string;
  /** The agent's key (hex) and name. Both are needed, because two agents may share a name. */
  readonly key: string;
  readonly agent: string;
  readonly result: 'applied' | 'failed';
  /** '' when applied. */
  readonly code: string;
  readonly reason: string;
  /** By the clock of the agent, Unix ms. */
  readonly atMs: number;
  /** When feedback received the acknowledgement. */
  readonly heardAtMs: number;
};

/** A report that was read while the anomaly with this id was not open, usually before it. */
export type EarlyReport = { readonly id: string; readonly word: Report };

export type Changes = {
  readonly early: EarlyReport[];
  readonly anomalies: Map<string, Anomaly>;
  readonly heights: Map<number, HeightWords>;
  readonly policies: Map<string, PolicyTrack>;
  /** By policy and agent. */
  readonly acks: Map<string, AgentWord>;
  /** The anomalies whose policies hurt legitimate clients according to an agent, and when that report arrived, Unix ms. */
  readonly harms: Map<string, number>;
};

export type Ledger = {
  readonly open: Map<string, Anomaly>;
  readonly heights: Map<number, HeightWords>;
  /** The highest block that was settled and forgotten. */
  settledHeight: number;
  readonly policies: Map<string, PolicyTrack>;
  /** Reports on anomalies that have not been read from the bus yet, by id, oldest first. */
  readonly early: Map<string, Report[]>;
  /**
   * Final states by id, oldest first. Only commits can still change these anomalies. `disputed` means that a validator has
   * rejected a committed one, and that this has been logged.
   */
  readonly finished: Lru<string, LifecycleState | 'disputed'>;
  /** The newest final states, true = committed, oldest first. */
  outcomes: boolean[];
  changes: Changes;
};

/** The limit on reports and acknowledgements whose subject is not known yet or already forgotten. Older ones are only in the store. */
export const EARLY_MAX = 10_000;
export const HEIGHTS_MAX = 4096;
/** An eviction reads all heights, so it makes room for several. */
const EVICTED_AT_ONCE = 64;
export const FINISHED_MAX = 100_000;

const noChanges = (): Changes => ({
  early: [],
  anomalies: new Map(),
  heights: new Map(),
  policies: new Map(),
  acks: new Map(),
  harms: new Map(),
});

export const newLedger = (): Ledger => ({
  open: new Map(),
  heights: new Map(),
  settledHeight: 0,
  policies: new Map(),
  early: new Map(),
  finished: newLru(),
  outcomes: [],
  changes: noChanges(),
});

/** Hands out everything changed since the last call. */
export const takeChanges = (ledger: Ledger): Changes => {
  const { changes } = ledger;
  ledger.changes = noChanges();
  return changes;
};

export const finish = (ledger: Ledger, id: string, state: LifecycleState): void => {
  ledger.open.delete(id);
  put(ledger.finished, id, state, FINISHED_MAX);
};

const countOutcome = ({ outcomes }: Ledger, { state }: Anomaly, windowMax: number): void => {
  if (!isTerminal(state) || state === 'EXPIRED') return;
  outcomes.push(state === 'COMMITTED');
  if (outcomes.length > windowMax) outcomes.shift();
};

export const touched = (ledger: Ledger, anomaly: Anomaly, windowMax: number): void => {
  ledger.changes.anomalies.set(anomaly.id, anomaly);
  if (!isTerminal(anomaly.state)) return;
  finish(ledger, anomaly.id, anomaly.state);
  countOutcome(ledger, anomaly, windowMax);
};

/** Takes the store's outcomes. Anomalies may have ended while it was saving, and those are added. */
export const recount = (ledger: Ledger, stored: readonly boolean[], windowMax: number): void => {
  ledger.outcomes = [...stored];
  for (const anomaly of ledger.changes.anomalies.values()) countOutcome(ledger, anomaly, windowMax);
};

/** Drops the oldest entry of a map at its bound: insertion order is age. */
const bounded = <K, V>(map: Map<K, V>, max: number): void => {
  if (map.size > max) map.delete(map.keys().next().value as K);
};

/** Whether this report is the first rejection of a committed anomaly. The anomaly keeps its state. */
export const disputes = (ledger: Ledger, id: string, word: Report): boolean => {
  if (word.kind !== 'rejected' || peek(ledger.finished, id) !== 'COMMITTED') return false;
  put(ledger.finished, id, 'disputed', FINISHED_MAX);
  return true;
};

/** Applies a validator's report on an anomaly. A report that arrives before its anomaly is held until then. */
export const say = (
  ledger: Ledger,
  id: string,
  word: Report,
  context: { readonly validators: number; readonly windowMax: number; readonly atMs: number },
): ReturnType<typeof report> => {
  const anomaly = ledger.open.get(id);
  const final = peek(ledger.finished, id);
  if (final !== undefined) {
    const isCommitted = final === 'COMMITTED' || final === 'disputed';
    // Only the store still has the anomaly, and applies the commit.
    if (word.kind === 'committed' && !isCommitted) ledger.changes.early.push({ id, word });
    return [];
  }
  if (anomaly === undefined) {
    const words = ledger.early.get(id) ?? [];
    if (words.some((one) => one.kind === word.kind && one.validator === word.validator)) return [];
    words.push(word);
    ledger.changes.early.push({ id, word });
    ledger.early.set(id, words);
    bounded(ledger.early, EARLY_MAX);
    return [];
  }
  const moved = report(anomaly, word, context.validators, context.atMs);
  touched(ledger, anomaly, context.windowMax);
  return moved;
};

/**
 * Drops the oldest heights of the largest group. Agreed heights are one group, and the others are grouped by who has reported them,
 * so validators that make up heights evict their own.
 */
const evictHeights = ({ heights }: Ledger): void => {
  const groups = Map.groupBy(heights.values(), ({ policies, words }) =>
    policies >= 0 ? '' : words.reduce((all, { validator }) => all + validator, ''),
  );
  const largest = [...groups.values()].reduce((one, other) =>
    other.length > one.length ? other : one,
  );
  for (const { height } of largest.slice(0, EVICTED_AT_ONCE)) heights.delete(height);
};

/** One validator's CommitEvent; returns true when it makes f+1 agree on the height for the first time. */
export const sayHeight = (
  ledger: Ledger,
  height: number,
  word: { readonly validator: string; readonly said: string; readonly policies: number },
  validators: number,
): boolean => {
  const entry = ledger.heights.get(height) ?? { height, words: [], policies: -1 };
  if (!ledger.heights.has(height)) {
    // The policies of a settled block are forgotten with it, so late reports would make it wait for them for ever.
    if (height <= ledger.settledHeight) return false;
    if (ledger.heights.size >= HEIGHTS_MAX) evictHeights(ledger);
    ledger.heights.set(height, entry);
  }
  if (entry.words.some((known) => known.validator === word.validator)) return false;
  entry.words.push(word);
  ledger.changes.heights.set(height, entry);
  const same = entry.words.filter(
    ({ said, policies = word.policies }) => said === word.said && policies === word.policies,
  ).length;
  if (entry.policies >= 0 || same < believersNeeded(validators)) return false;
  entry.policies = word.policies;
  return true;
};

export const sawPolicy = (ledger: Ledger, id: string, height: number, atMs: number): void => {
  const track: PolicyTrack = ledger.policies.get(id) ?? { id, height, seenAtMs: atMs, acked: '' };
  track.height = height;
  ledger.policies.set(id, track);
  ledger.changes.policies.set(id, track);
};

/**
 * Records an acknowledgement, even if its policy has not arrived yet. The newest one counts, with two exceptions: the refusal of a bad
 * copy, and NOT_CANARY, because an agent that the policy is not meant for knows nothing about the other agents.
 */
export const sawAck = (
  ledger: Ledger,
  id: string,
  { result, errorCode, reason }: Pick<PolicyAckEvent, 'result' | 'errorCode' | 'reason'>,
  atMs: number,
): void => {
  const track = ledger.policies.get(id) ?? { id, height: 0, seenAtMs: atMs, acked: '' };
  if (track.acked !== '' && (errorCode === NOT_CANARY || isOfBadCopy(errorCode, reason))) return;
  track.acked = result;
  ledger.policies.set(id, track);
  ledger.changes.policies.set(id, track);
};

export const unacked = (ledger: Ledger): number =>
  [...ledger.policies.values()].filter((track) => track.acked === '').length;

/** The number of policies that committed blocks have announced, but that have not arrived on the bus yet. */
export const unseenPolicies = (ledger: Ledger): number => {
  const seen = new Map<number, number>();
  for (const { height } of ledger.policies.values()) seen.set(height, (seen.get(height) ?? 0) + 1);
  let missing = 0;
  for (const { height, policies } of ledger.heights.values()) {
    missing += Math.max(0, policies - (seen.get(height) ?? 0));
  }
  return missing;
};

const keepNewest = ({ policies }: Ledger, tracks: readonly PolicyTrack[]): void => {
  for (const { id } of tracks.slice(0, -EARLY_MAX)) policies.delete(id);
};

/** A policy is forgotten together with its height, so those that have outlived their height would otherwise stay for ever. */
const forgetOutlived = (ledger: Ledger, newest: number): void => {
  const unanswered: PolicyTrack[] = [];
  for (const track of ledger.policies.values()) {
    const { id, height, acked } = track;
    if (height === 0 || height > newest - HEIGHTS_MAX || ledger.heights.has(height)) continue;
    if (acked === '') unanswered.push(track);
    else ledger.policies.delete(id);
  }
  keepNewest(ledger, unanswered);
};

/** The newest height on which f+1 validators agree. A faulty one can report any height. */
export const newestHeight = ({ heights }: Ledger): number =>
  Math.max(0, ...[...heights.values()].filter((e) => e.policies >= 0).map((e) => e.height));

/** Forgets heights and policies that are settled; the durable store keeps them. */
export const settle = (ledger: Ledger, keepHeights: number): void => {
  const newest = newestHeight(ledger);
  forgetOutlived(ledger, newest);
  const byHeight = Map.groupBy(ledger.policies.values(), ({ height }) => height);
  keepNewest(ledger, byHeight.get(0) ?? []);
  for (const [height, entry] of ledger.heights) {
    const tracks = byHeight.get(height) ?? [];
    const settled =
      entry.policies >= 0 &&
      tracks.length >= entry.policies &&
      tracks.every((track) => track.acked !== '');
    if (height > newest - keepHeights || !settled) continue;
    ledger.heights.delete(height);
    ledger.settledHeight = Math.max(ledger.settledHeight, height);
    for (const track of tracks) ledger.policies.delete(track.id);
  }
};
