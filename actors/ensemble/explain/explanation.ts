/**
 * Explains why an incident was reported and what was done about it. It is pure, states only what is known, and names what is
 * missing.
 */
import { type AnomalyPayload, checkAnomalyPayload } from '#proto/anomaly-payload.ts';
import type { Json } from '#proto/json.ts';
import { headingOf } from '#proto/threats.ts';
import { COUNTED_AT } from '../flow-times.ts';
import { type Action, actionsOf, type Site } from './actions.ts';
import { agentsOf } from './agents.ts';
import { accusersIn, alternativesOf } from './alternatives.ts';
import { type Ceiling, ceilingOf } from './ceiling-words.ts';
import { committeeOf } from './committee.ts';
import { endWords } from './ends.ts';
import { figure, lasting, moment, percent } from './figures.ts';
import type { Known, KnownAnomaly } from './known.ts';
import { type Packets, packetsOf } from './packets.ts';
import { isArpStorm, isStorm, STORM_ADVICE } from './storms.ts';
import { reasonWords } from './words.ts';

export type Judgement = {
  readonly engine: string;
  /** The engine's score and its share of the vote, both 0..1. */
  readonly score: number;
  readonly weight: number;
  /** The limits that were exceeded, each with its value and a description. */
  readonly passed: readonly Ground[];
  /** Further observations that have no limit. */
  readonly noticed: readonly Ground[];
};

/** A measurement on which an engine based its score. */
type Ground = AnomalyPayload['engines'][number]['reasons'][number] & { readonly text: string };

export type Explanation = {
  readonly id: string;
  readonly kind: Known['kind'];
  readonly headline: string;
  /** Null if there is no detection, or its payload is unknown. */
  readonly seen:
    | (Pick<AnomalyPayload, 'protocol' | 'flows' | 'packets' | 'bytes'> & {
        /** '' if there are many addresses, or the address is protected. */
        readonly source: string;
        readonly target: string;
        readonly ports: readonly number[];
        /** Capture time. */
        readonly firstSeenMs: number;
        readonly lastSeenMs: number;
        readonly text: readonly string[];
      })
    | null;
  /** How to find the incident's packets; null if `seen` is null. */
  readonly packets: Packets | null;
  /** The vote on the window or flow that decided this report. */
  readonly engines: readonly Judgement[];
  /** The engines that flagged the source at any time during the incident; null if the evidence does not record them. */
  readonly accusers: readonly string[] | null;
  /** The confidence and the threshold for a report; null if unknown. */
  readonly confidence: number | null;
  readonly threshold: number | null;
  /** Why the confidence is lower than the engines' score; null if it is not. */
  readonly ceiling: Ceiling | null;
  /** How often such incidents were right on this network; null while too few have been judged. */
  readonly calibration:
    | (NonNullable<KnownAnomaly['calibration']> & { readonly text: string })
    | null;
  readonly alternatives: readonly string[];
  readonly committee: readonly string[];
  readonly agents: readonly string[];
  /** The operator's verdict. */
  readonly judgement: readonly string[];
  readonly actions: readonly Action[];
  readonly missing: readonly string[];
};

const PORTS_SHOWN = 12;
const KIB = 1024;

const bytesText = (bytes: number): string => {
  if (bytes < KIB) return `${bytes} bytes`;
  return bytes < KIB * KIB
    ? `${figure(Math.round(bytes / KIB))} KiB`
    : `${figure(Math.round(bytes / KIB / KIB))} MiB`;
};

const countText = (count: number, noun: string): string =>
  `${figure(count)} ${noun}${count === 1 ? '' : 's'}`;

/** The counts are lower bounds. Some records count no bytes or flows, such as the web requests of a log, so 0 means unknown. */
const sizeText = ({ packets, bytes, flows }: AnomalyPayload): string =>
  [
    `At least ${countText(packets, 'packet')}`,
    ...(bytes === 0 ? [] : [bytesText(bytes)]),
    ...(flows === 0 ? [] : [`in ${countText(flows, 'flow')}`]),
  ].join(', ');

const portsText = (ports: readonly number[]): string => {
  if (ports.length === 0) return 'no single port';
  const shown = ports.slice(0, PORTS_SHOWN).join(', ');
  const more = ports.length - PORTS_SHOWN;
  return `port${ports.length === 1 ? '' : 's'} ${shown}${more > 0 ? ` and ${more} more` : ''}`;
};

const seenOf = (payload: AnomalyPayload, evidence: Json): NonNullable<Explanation['seen']> => {
  const { src_ip, dst_ip, dst_ports, protocol, first_seen_ms, last_seen_ms } = payload;
  const { flows, packets, bytes, capture, previous } = payload;
  const over = isArpStorm(payload) ? 'ARP' : protocol || 'several protocols';
  const lasted = lasting(last_seen_ms - first_seen_ms);
  const clock = COUNTED_AT.has(capture.source)
    ? 'by the times at which its records counted; the traffic may have lasted longer'
    : "by the traffic's timestamps";
  const { from, to, notes } = endWords(payload, evidence);
  // A finding that accuses only its source records no ports, even if it is about a single flow.
  const ports = dst_ip === '' && dst_ports.length === 0 ? '' : `, ${portsText(dst_ports)}`;
  return {
    ...{ source: src_ip, target: dst_ip, ports: dst_ports, protocol, flows, packets, bytes },
    ...{ firstSeenMs: first_seen_ms, lastSeenMs: last_seen_ms },
    text: [
      `From ${from} to ${to}, ${over}${ports}.`,
      `${moment(first_seen_ms)} to ${moment(last_seen_ms)} (${lasted}), ${clock}.`,
      `${sizeText(payload)}; input: ${capture.source}${capture.path === '' ? '' : ` ${capture.path}`}.`,
      ...notes,
      ...(isStorm(payload) ? [STORM_ADVICE] : []),
      ...(previous === '' ? [] : [`It was reported before as ${previous}, and has continued.`]),
    ],
  };
};

const judgementsOf = ({ engines }: AnomalyPayload): readonly Judgement[] =>
  engines.map(({ engine, score, weight, reasons }) => {
    const all = reasons.map((reason) => ({ reason, ...reasonWords(engine, reason) }));
    const evidence = (isLimit: boolean): readonly Ground[] =>
      all.filter((one) => one.isLimit === isLimit).map(({ reason, text }) => ({ ...reason, text }));
    return { engine, score, weight, passed: evidence(true), noticed: evidence(false) };
  });

const contentOf = (
  anomaly: KnownAnomaly | undefined,
): { readonly payload?: AnomalyPayload; readonly missing: readonly string[] } => {
  if (anomaly === undefined) return { missing: [] };
  const { chain, state } = anomaly;
  if (chain === undefined) {
    const why =
      state === 'COMMITTED'
        ? 'the node runs an older version, which does not provide the payload'
        : `the payload is available only once it is committed (its state is ${state})`;
    return { missing: [`what was seen in detail, and what the engines said: ${why}`] };
  }
  if (chain.payload === null) return { missing: chain.missing };
  const checked = checkAnomalyPayload(chain.payload);
  if (checked.ok) return { payload: checked.value, missing: chain.missing };
  const strange = `the payload of the anomaly has an unknown format (${checked.error})`;
  return { missing: [...chain.missing, strange] };
};

const headlineOf = ({ anomaly, policy }: Known): string => {
  if (anomaly === undefined) {
    if (policy === undefined) return 'nothing is known';
    const who = policy.anomaly === '' ? 'ordered by an operator' : 'detected';
    return `${policy.action} ${policy.targets.join(', ')}, ${who}`;
  }
  const { type, srcIp, dstIp, severity, confidence } = anomaly;
  const how = `severity ${severity} of 10, confidence ${figure(confidence)}`;
  return `${headingOf(type, srcIp, dstIp)}: ${how}`;
};

const judgementOf = (anomaly: KnownAnomaly | undefined): readonly string[] => {
  if (anomaly?.judgement === undefined) return [];
  const { word, by, reason, atMs } = anomaly.judgement;
  return [`${by} judged it ${word} (${moment(atMs)})${reason === '' ? '' : `: ${reason}`}`];
};

const calibrationOf = (anomaly: KnownAnomaly | undefined): Explanation['calibration'] => {
  if (anomaly?.calibration === undefined) return null;
  const { right, judged, probability } = anomaly.calibration;
  const text = `Calibrated by operators' verdicts, the confidence is ${percent(probability)}: ${right} of ${judged} comparable incidents were right.`;
  return { ...anomaly.calibration, text };
};

/** `site` is the node's topology and overrides, which the suggested commands include. */
export const explain = (known: Known, site: Site | undefined): Explanation => {
  const { id, kind, anomaly, policy } = known;
  const { payload, missing } = contentOf(anomaly);
  const evidence = anomaly?.chain?.evidence ?? null;
  const isDeaf = policy !== undefined && !policy.acks;
  const unheard = isDeaf
    ? [
        'what agents of other nodes did: this node does not receive their acknowledgements (run decisions list on those nodes)',
      ]
    : [];
  const alternatives =
    payload === undefined
      ? { texts: [], missing: [] }
      : alternativesOf(payload, evidence, anomaly?.chain?.suppressed);
  return {
    ...{ id, kind, headline: headlineOf(known) },
    seen: payload === undefined ? null : seenOf(payload, evidence),
    packets: payload === undefined ? null : packetsOf(payload, evidence),
    accusers: accusersIn(evidence) ?? null,
    engines: payload === undefined ? [] : judgementsOf(payload),
    confidence: payload?.confidence ?? anomaly?.confidence ?? null,
    threshold: payload?.thresholds.confidence ?? null,
    ceiling: payload === undefined ? null : ceilingOf(payload),
    calibration: calibrationOf(anomaly),
    alternatives: alternatives.texts,
    committee: committeeOf(known, payload),
    agents: agentsOf(known, payload),
    judgement: judgementOf(anomaly),
    actions: actionsOf(known, payload, site),
    missing: [...known.missing, ...missing, ...alternatives.missing, ...unheard],
  };
};
