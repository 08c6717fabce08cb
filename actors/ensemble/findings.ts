/**
 * The reasons that an engine gave with its scores. In a flood it flags every flow and hardly any is reported, so each finding is
 * parsed only on demand.
 */
import { fromUtf8 } from '#proto/bytes.ts';
import { type EstimatedFlood, FLOOD_SCOPES } from '#proto/estimated-flood.ts';
import { vectorAt } from '#proto/flow-batch.ts';
import { EXPLAINED_FROM, modelReasons, parseMeasure } from '#proto/model-reasons.ts';
import { isThreat, scoreAt, type Threat } from '#proto/threats.ts';
import type { Reason } from './vote.ts';

export type Finding = {
  readonly threat: Threat;
  readonly reasons: readonly Reason[];
  /** Only from `rules`: the hash of the rule table, and the severity, 1..10. */
  readonly ruleSet: string;
  readonly severity: number;
  /** Only from `rules`: the limit that came closest to being reached. */
  readonly unreached?: Reason;
  /** The finding concerns only this end. The other is one of many, or a bystander. */
  readonly about?: 'source' | 'target';
  /** Only from `math`: the flood that the flow stands for. */
  readonly flood?: EstimatedFlood;
};

export type Findings = {
  /** A JSON list of findings, each with its subject first. */
  readonly text: string;
  /** By subject, the offsets of its findings in `text`. The index is built on first use. */
  places: ReadonlyMap<number, readonly number[]> | undefined;
  /** Whether any finding concerns only one end. */
  readonly hasOneEnded: boolean;
  readonly hasFloods: boolean;
  /** Set for a model, whose findings are computed on demand instead of being listed. */
  readonly judged: Judged | undefined;
};

/** A model's inputs and scores, and the reference values from which its reasons are computed. */
export type Judged = {
  readonly measure: Uint8Array;
  /** The feature vectors of the batch, as `floatsOf` returns them. */
  readonly vectors: Float32Array;
  readonly scores: Float32Array;
};

const REASONS_MAX = 64;

const isRecord = (value: unknown): value is { readonly [name: string]: unknown } =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const reasonOf = (value: unknown): Reason[] => {
  if (!isRecord(value)) return [];
  const { feature, value: observed, limit, technique } = value;
  if (typeof feature !== 'string' || feature === '') return [];
  if (typeof observed !== 'number' || typeof limit !== 'number') return [];
  const named = typeof technique === 'string' ? { technique } : {};
  return [{ feature, value: observed, limit, ...named }];
};

const floodOf = (value: unknown): EstimatedFlood | undefined => {
  if (!isRecord(value) || typeof value.port !== 'number') return undefined;
  const scope = FLOOD_SCOPES.find((one) => one === value.scope);
  return scope && { scope, port: value.port };
};

const findingOf = (text: string): Finding | undefined => {
  let entry: unknown;
  try {
    entry = JSON.parse(text);
  } catch {
    // An engine's scores still count if its reasons are malformed.
    return undefined;
  }
  if (!isRecord(entry) || !Array.isArray(entry.reasons)) return undefined;
  const { threat, ruleSet, severity, about } = entry;
  const flood = floodOf(entry.flood);
  if (typeof threat !== 'string' || !isThreat(threat)) return undefined;
  const [unreached] = reasonOf(entry.unreached);
  return {
    threat,
    reasons: entry.reasons.slice(0, REASONS_MAX).flatMap(reasonOf),
    ruleSet: typeof ruleSet === 'string' ? ruleSet : '',
    severity: typeof severity === 'number' ? severity : 0,
    ...(unreached !== undefined && { unreached }),
    ...((about === 'source' || about === 'target') && { about }),
    ...(flood !== undefined && { flood }),
  };
};

/** The start of each finding. It cannot occur inside a JSON string, where the quotes would be escaped. */
const HEAD = '{"subject":';

const placesIn = (text: string): Map<number, number[]> => {
  const places = new Map<number, number[]>();
  for (let at = text.indexOf(HEAD); at !== -1; at = text.indexOf(HEAD, at + HEAD.length)) {
    const subject = Number.parseInt(text.slice(at + HEAD.length, at + HEAD.length + 10), 10);
    const known = places.get(subject);
    if (known === undefined) places.set(subject, [at]);
    else known.push(at);
  }
  return places;
};

export const findingsIn = (bytes: Uint8Array, judged?: Judged): Findings => {
  const text = fromUtf8(bytes) ?? '';
  const hasOneEnded = text.includes('"about":"source"') || text.includes('"about":"target"');
  return { text, places: undefined, hasOneEnded, hasFloods: text.includes('"flood":'), judged };
};

const findingOfModel = (
  { measure, vectors, scores }: Judged,
  flow: number,
  threat: Threat,
): Finding | undefined => {
  const score = scoreAt(scores, flow, threat);
  if (!(score >= EXPLAINED_FROM)) return undefined;
  const known = parseMeasure(measure);
  if (known === undefined) return undefined;
  const reasons = modelReasons(known, vectorAt(vectors, flow), score);
  return { threat, reasons, ruleSet: '', severity: 0 };
};

export const findingAt = (
  findings: Findings,
  subject: number,
  threat: Threat,
): Finding | undefined => {
  const { text } = findings;
  findings.places ??= placesIn(text);
  const found = (findings.places.get(subject) ?? []).flatMap((from) => {
    const next = text.indexOf(HEAD, from + HEAD.length);
    // The last character is cut off: it is the comma before the next finding, or the closing bracket of the list.
    return findingOf(text.slice(from, (next === -1 ? text.length : next) - 1)) ?? [];
  });
  const listed = found.findLast((one) => one.threat === threat);
  return listed ?? (findings.judged && findingOfModel(findings.judged, subject, threat));
};
