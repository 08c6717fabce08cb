/**
 * Batches that wait for their engines, with the verdicts received so far. Both are copied, because views of shared memory are valid
 * only during a step.
 */
import { bufferPool } from '#proto/buffer-pool.ts';
import { floatsOf, flowLastMs, recordsOf, WINDOW } from '#proto/flow-batch.ts';
import { type HomeNetworks, homeNetworksIn } from '#proto/home-networks.ts';
import { THREAT_COUNT, type Threat } from '#proto/threats.ts';
import type { MessagesTo } from '#runtime/actor.ts';
import type { EnsembleConfig } from './config.ts';
import { type Finding, type Findings, findingAt, findingsIn } from './findings.ts';
import { COUNTED_AT } from './flow-times.ts';
import { ENGINES, type Engine, type ensemble } from './protocol.ts';

type Incoming = MessagesTo<typeof ensemble>;
export type BatchMessage = Extract<Incoming, { readonly kind: 'batch' }>;
export type VerdictMessage = Extract<Incoming, { readonly kind: 'verdict' }>;

export type Verdict = {
  readonly scores: Float32Array;
  readonly confidences: Float32Array;
  readonly findings: Findings;
};

export type Pending = {
  readonly seq: number;
  readonly flows: number;
  readonly windows: number;
  readonly vectors: Float32Array;
  readonly columns: DataView;
  readonly aggregates: DataView;
  readonly home: HomeNetworks;
  readonly end: boolean;
  readonly isRecorded: boolean;
  /** This is the last batch of a recorded file, and so of its epoch. */
  readonly isFileEnd: boolean;
  /** The verdict is undefined if the engine abstained. */
  readonly verdicts: Map<Engine, Verdict | undefined>;
  /** The batch no longer waits for these engines, but hears them until it is decided. */
  readonly overdue: Set<Engine>;
  expired: boolean;
};

/** Enough for all batches that are in flight by default. Spare memory is no part of the state, which crash reports copy. */
const { copy, release } = bufferPool(16 << 20);

export const pendingOf = (message: BatchMessage): Pending => ({
  seq: message.seq,
  flows: message.flows,
  windows: message.windows,
  vectors: floatsOf(copy(message.vectors)),
  columns: recordsOf(copy(message.columns)),
  aggregates: recordsOf(copy(message.aggregates)),
  home: homeNetworksIn(message),
  end: message.end,
  isRecorded: message.isRecorded === true,
  isFileEnd: message.fileEnd === true,
  verdicts: new Map(),
  overdue: new Set(),
  expired: false,
});

/** Gives the memory of a decided batch to later ones. Nothing may refer to its records or scores afterwards. */
export const recycle = ({ vectors, columns, aggregates, verdicts }: Pending): void => {
  for (const view of [vectors, columns, aggregates]) release(view);
  for (const verdict of verdicts.values()) {
    if (verdict === undefined) continue;
    release(verdict.scores);
    release(verdict.confidences);
  }
};

/** Early verdicts are kept for at least this many batches. A recording ignores `pendingMax`, and would wait minutes for a lost one. */
const EARLY_BATCHES_MIN = 128;

/** Keeps a verdict that came before its batch. */
export const keepEarly = (
  early: VerdictMessage[],
  message: VerdictMessage,
  pendingMax: number,
): void => {
  const earlyMax = ENGINES.length * Math.max(EARLY_BATCHES_MIN, pendingMax);
  if (early.length >= earlyMax) early.shift();
  const kept = { scores: message.scores.slice(), confidences: message.confidences.slice() };
  early.push({ ...message, ...kept });
};

/** Parses telemetry's name for the input of an epoch, such as `pcap:scan.pcap.gz` or `synthetic`. */
export const citationOf = (capture: string): EnsembleConfig['capture'] => {
  const colon = capture.indexOf(':');
  if (colon === -1) return { source: capture, path: '' };
  return { source: capture.slice(0, colon), path: capture.slice(colon + 1, colon + 257) };
};

/** A topic and a table keep what has not been read, as a recording does. */
const KEEPING_SOURCES: ReadonlySet<string> = new Set(['kafka', 'postgres']);

/** Whether this kind of source loses traffic while it is not read. */
export const isLive = ({ isRecorded }: Pending, source: string): boolean =>
  !isRecorded && !KEEPING_SOURCES.has(source);

/** The capture time of the newest packet in the batch's windows. */
export const newestMsOf = ({ windows, aggregates }: Pending): number => {
  let newestMs = 0;
  for (let row = 0; row < windows; row += 1) {
    newestMs = Math.max(newestMs, WINDOW.get.lastMs(aggregates, row));
  }
  return newestMs;
};

/**
 * The capture time that this kind of source has reached; undefined if the batch does not show it. Flows alone may all be late, and the
 * rows of a table may end long after the rows that follow them. A batch without windows goes on from `beforeMs`, if that is given.
 */
export const clockMsOf = (
  batch: Pending,
  source: string,
  beforeMs?: number,
): number | undefined => {
  let clockMs = batch.windows === 0 ? beforeMs : newestMsOf(batch);
  if (clockMs === undefined || (COUNTED_AT.get(source) ?? 'end') !== 'end') return undefined;
  for (let row = 0; row < batch.flows; row += 1) {
    clockMs = Math.max(clockMs, flowLastMs(batch.columns, row));
  }
  return clockMs;
};

/** Returns undefined if the engine abstained or its matrices have the wrong size. */
const verdictOf = (
  message: VerdictMessage,
  { flows, windows, vectors }: Pending,
): Verdict | undefined => {
  if (message.abstained) return undefined;
  const bytes = (flows + windows) * THREAT_COUNT * 4;
  if (message.scores.byteLength !== bytes || message.confidences.byteLength !== bytes) {
    return undefined;
  }
  const { measure, reasons } = message;
  const scores = floatsOf(copy(message.scores));
  return {
    scores,
    confidences: floatsOf(copy(message.confidences)),
    findings: findingsIn(reasons, measure && { measure, vectors, scores }),
  };
};

/** Only the first verdict of each engine counts. */
export const hear = (batch: Pending, message: VerdictMessage): void => {
  if (batch.verdicts.has(message.engine)) return;
  batch.verdicts.set(message.engine, verdictOf(message, batch));
};

/** The one end that a finding concerns. Engines are asked in a fixed order, because that of their verdicts depends on the load. */
export const soleEndOf = (batch: Pending, row: number, threat: Threat): Finding['about'] => {
  for (const engine of ENGINES) {
    const verdict = batch.verdicts.get(engine);
    if (verdict?.findings.hasOneEnded !== true) continue;
    const about = findingAt(verdict.findings, row, threat)?.about;
    if (about !== undefined) return about;
  }
  return undefined;
};

/** Counts the subjects for which the engine gave no score at all. */
export const abstentions = (batch: Pending, engine: Engine): number => {
  const subjects = batch.flows + batch.windows;
  const verdict = batch.verdicts.get(engine);
  if (verdict === undefined) return subjects;
  let silent = 0;
  for (let row = 0; row < subjects; row += 1) {
    const from = row * THREAT_COUNT;
    let at = from;
    while (at < from + THREAT_COUNT && Number.isNaN(verdict.scores[at])) at += 1;
    if (at === from + THREAT_COUNT) silent += 1;
  }
  return silent;
};
