/** The payload and the evidence of one report. They depend only on the capture, the settings and the engines' verdicts. */
import { type AnomalyPayload, encodeAnomalyPayload } from '#proto/anomaly-payload.ts';
import { hex } from '#proto/bytes.ts';
import type { Crypto } from '#proto/crypto.ts';
import { encodeEvidenceBlob } from '#proto/evidence-blob.ts';
import { type Cidr, contains, parseIp } from '#proto/ip.ts';
import type { JsonObject } from '#proto/json.ts';
import { ALL_PORTS } from './attack-vectors.ts';
import { CEILING, isCapped } from './ceiling.ts';
import type { EnsembleConfig } from './config.ts';
import { countsOf } from './counts.ts';
import { accusersOf, type Incident, isDroppable, sourceOf } from './incident.ts';
import { NAMES_MAX, soleName } from './names.ts';
import type { Engine } from './protocol.ts';
import type { RateLimit } from './rate-limits.ts';
import type { Subject } from './subjects.ts';
import type { Reason, Vote } from './vote.ts';

/** A report that is complete except for the id of its incident's first report. */
export type Telling = {
  /** Number of its incident. */
  readonly incident: number;
  readonly evidence: Uint8Array;
  readonly payload: Omit<AnomalyPayload, 'previous'>;
  readonly entity: string;
  /** The number of this report within its incident, from 1. */
  readonly telling: number;
};

/** By engine, the hash or version of its rules or model. */
export type Models = { readonly [engine: string]: string };

const REASONS_MAX = 16;
const MODEL_VERSION_MAX = 128;

const isProtected = (networks: readonly Cidr[], text: string): boolean => {
  const address = parseIp(text);
  return address !== undefined && networks.some((network) => contains(network, address));
};

export type VoiceRecord = {
  readonly engine: string;
  readonly score: number;
  readonly confidence: number;
  readonly weight: number;
  readonly reasons: { feature: string; value: number; limit: number; technique?: string }[];
};

export const voicesOf = (vote: Vote): VoiceRecord[] =>
  vote.voices.map(({ engine, score, confidence, weight, reasons }) => ({
    engine,
    score,
    confidence,
    weight,
    reasons: reasons.slice(0, REASONS_MAX).map(({ feature, value, limit, technique }) => ({
      feature,
      value,
      limit,
      ...(technique === undefined ? {} : { technique }),
    })),
  }));

const settingsOf = (config: EnsembleConfig): JsonObject => ({
  weights: config.weights,
  thresholds: config.thresholds,
  calibration: config.calibration,
  loneThreshold: config.loneThreshold,
  supportMin: config.supportMin,
});

export const modelVersionOf = (models: Models): string =>
  Object.entries(models)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([engine, version]) => `${engine}-${version.slice(0, 40)}`)
    .join('+')
    .slice(0, MODEL_VERSION_MAX) || 'none';

/** All addresses at one end. The list is empty if a sighting had no single address, or if not all addresses could be kept. */
const everyName = (names: ReadonlyMap<string, number>): string[] =>
  names.has('') || names.size >= NAMES_MAX ? [] : [...names.keys()].sort();

const portsOf = (
  { ports }: Incident,
  { protocol }: Subject,
  limit: RateLimit | undefined,
): number[] => {
  if (limit === undefined) return [...(ports.get(protocol) ?? [])].sort((a, b) => a - b);
  return limit.port === ALL_PORTS ? [] : [limit.port];
};

export type Decision = {
  /** The settings of the vote. A learned threshold may change before a postponed decision is reported. */
  readonly config: EnsembleConfig;
  readonly incident: Incident;
  /** The rate limit that is asked for, if the incident is a flood whose source cannot be dropped. */
  readonly limit: RateLimit | undefined;
  readonly subject: Subject;
  readonly vote: Vote;
  readonly models: Models;
  /** The window or feature vector that triggered the report. */
  readonly facts: JsonObject;
  /** Limits that were nearly reached, each with its engine. */
  readonly unreached: readonly ({ readonly engine: Engine } & Reason)[];
};

/** `networks`: parsed `config.protected`, whose addresses are withheld from the payload. */
export const tellingOf = (
  networks: readonly Cidr[],
  { config, incident, limit, subject, vote, models, facts, unreached }: Decision,
  crypto: Pick<Crypto, 'sha256'>,
): Telling => {
  const source = sourceOf(incident);
  const target = soleName(incident.targets);
  const withheld = [source, target].filter((name) => isProtected(networks, name));
  const shown = (name: string): string => (withheld.includes(name) ? '' : name);
  const counts = countsOf(incident.counted);
  const engines = voicesOf(vote);
  const evidence = encodeEvidenceBlob(
    { evidenceType: 'detection', refs: [], coc: [] },
    {
      threat: vote.threat,
      confidence: vote.confidence,
      threshold: vote.threshold,
      engines,
      // `engines` is the vote on one sighting; a drop rests on all of them.
      accusers: accusersOf(incident, source).sort(),
      ends: {
        sources: source === '' ? everyName(incident.sources) : [source],
        targets: target === '' ? everyName(incident.peers) : [target],
      },
      unreached,
      models,
      settings: settingsOf(config),
      subject: { ...facts, kind: subject.kind },
      capture: config.capture,
      withheld,
      telling: incident.tellings,
    },
  );
  const hasCeiling = isCapped(incident, subject, vote);
  const payload = {
    type: vote.threat,
    source: config.name,
    severity: incident.severity,
    confidence: hasCeiling ? CEILING : vote.confidence,
    model_version: modelVersionOf(models),
    src_ip: shown(source),
    dst_ip: shown(target),
    dst_ports: portsOf(incident, subject, limit),
    protocol: (limit ?? subject).protocol,
    spoofable: !isDroppable(incident, source),
    first_seen_ms: incident.firstMs,
    last_seen_ms: incident.lastMs,
    flows: counts.flows,
    packets: counts.packets,
    bytes: counts.bytes,
    engines,
    thresholds: { confidence: vote.threshold, ...(hasCeiling && { ceiling: CEILING }) },
    capture: { source: config.capture.source, path: config.capture.path },
    evidence_hash: hex(crypto.sha256(evidence)),
  };
  const entity = source || target || vote.threat;
  return { incident: incident.number, evidence, payload, entity, telling: incident.tellings };
};

export const payloadBytes = (telling: Telling, previous: string): Uint8Array =>
  encodeAnomalyPayload({ ...telling.payload, previous });
