/** Decides one batch: each window and flow is voted on, and those with enough confidence are added to their incidents. */
import type { Crypto } from '#proto/crypto.ts';
import { F, FLOW, flowFirstMs, vectorAt, WINDOW } from '#proto/flow-batch.ts';
import type { Cidr } from '#proto/ip.ts';
import { isDenial, scoreAt, THREAT_COUNT, THREAT_INDEX, type Threat } from '#proto/threats.ts';
import { type AttackVector, countedSubject, plainVector, vectorsIn } from './attack-vectors.ts';
import { clockMsOf, type Pending, soleEndOf, type Verdict } from './batches.ts';
import { isSoleScanner } from './beside-flood.ts';
import type { EnsembleConfig } from './config.ts';
import { floodAt, floodSubject } from './estimated-floods.ts';
import { type Decision, type Models, type Telling, tellingOf } from './evidence.ts';
import { FAMILIES, type Family } from './families.ts';
import { type Finding, findingAt } from './findings.ts';
import { type Growth, grown, postpone } from './growth.ts';
import { accusesFrom, isDoubtful, isExcused } from './incident.ts';
import { type Incidents, isFlooding, sight } from './incidents.ts';
import { continuesFlood } from './lasting-floods.ts';
import { ENGINES, type Engine } from './protocol.ts';
import {
  isRecalledOf,
  type Keys,
  keysOf,
  RECALLED_FROM,
  type Recall,
  readReasons,
  recalled,
  recalledPeak,
  recalledReasons,
  remember,
} from './recall.ts';
import { burdens, type ServerLoads } from './server-load.ts';
import {
  flowFacts,
  flowSubject,
  type Subject,
  subjectOf,
  windowFacts,
  windowSubject,
} from './subjects.ts';
import { calibrate, figure, type Opinion, type Reason, type Vote, voteOn } from './vote.ts';

export type Deciding = {
  readonly config: EnsembleConfig;
  readonly networks: readonly Cidr[];
  readonly incidents: Incidents;
  readonly recall: Recall;
  /** Undefined if the flows may be a sample, as in a flow table, because their number then says nothing about the load. */
  readonly loads: ServerLoads | undefined;
  /** The postponed incident updates of a recording. */
  readonly growth: Growth;
  /** The capture time of an interface. It is kept, because flows that end in a silence come without windows. */
  clockMs?: number | undefined;
  readonly crypto: Pick<Crypto, 'sha256'>;
};

/**
 * By subject, the threats that any engine has flagged, as bits in the order of THREATS. The other threats need no vote, because a mean
 * cannot exceed its largest term.
 */
const accusationsIn = (verdicts: readonly Verdict[], subjects: number): Uint8Array => {
  const accusations = new Uint8Array(subjects);
  for (const { scores } of verdicts) {
    for (let at = 0; at < scores.length; at += 1) {
      if (!(scores[at]! >= RECALLED_FROM)) continue;
      const row = Math.floor(at / THREAT_COUNT);
      accusations[row] = accusations[row]! | (1 << (at - row * THREAT_COUNT));
    }
  }
  return accusations;
};

/** An engine's opinion on the subject itself, without reasons, and the threat of the family that it scored highest. */
type Heard = { readonly opinion: Opinion; readonly threat: Threat; readonly verdict: Verdict };

/** A placeholder. Reasons are looked up only when a report is made. */
const UNREAD: readonly Reason[] = [];

const ownOpinion = (
  engine: Engine,
  verdict: Verdict,
  row: number,
  family: Family,
): Heard | undefined => {
  let named: Threat | undefined;
  let score = -1;
  for (const threat of family.threats) {
    const own = scoreAt(verdict.scores, row, threat);
    if (!(own > score)) continue;
    named = threat;
    score = own;
  }
  if (named === undefined) return undefined;
  const said = scoreAt(verdict.confidences, row, named);
  const confidence = Number.isNaN(said) ? 0 : said;
  return { verdict, threat: named, opinion: { engine, score, confidence, reasons: UNREAD } };
};

const heardOn = (batch: Pending, row: number, family: Family): readonly Heard[] => {
  const heard: Heard[] = [];
  for (const engine of ENGINES) {
    const verdict = batch.verdicts.get(engine);
    const own = verdict && ownOpinion(engine, verdict, row, family);
    if (own !== undefined) heard.push(own);
  }
  return heard;
};

/** Omits the score of `ml` for a flagged flow while such flows are too few to burden the server and no rule has found a flood. */
const withoutSlight = (
  { config, incidents, loads }: Deciding,
  batch: Pending,
  row: number,
  subject: Subject,
  heard: readonly Heard[],
): readonly Heard[] => {
  const model = heard.find(({ opinion }) => opinion.engine === 'ml');
  if (loads === undefined || model === undefined || model.opinion.score < RECALLED_FROM)
    return heard;
  const answerBytes = vectorAt(batch.vectors, row)[F.totlen_bwd_pkts] ?? 0;
  const context = row < batch.flows ? FLOW.get.context(batch.columns, row) : 0;
  const counts =
    burdens(loads, subject, answerBytes, context) || isFlooding(config, incidents, subject);
  return counts ? heard : heard.filter((one) => one !== model);
};

/** Chooses the threat within a family. The rules decide between `dos` and `ddos`, because they count the sources. */
const nameOf = (family: Family, heard: readonly Heard[], subject: Subject): Threat => {
  const rules = heard.find(({ opinion }) => opinion.engine === 'rules');
  if (rules !== undefined) return rules.threat;
  if (family.name === 'denial') return subject.source === '' ? 'ddos' : 'dos';
  return family.threats[0] ?? 'anomaly';
};

/** The address that a drop would hit, which for C2 is the server. A window with several peers is no evidence against any one. */
const suspectOf = (family: Family, subject: Subject): string => {
  if (family.name !== 'malware_c2') return subject.source;
  // The receiver of an exploit is its victim, or a collector of logs that quote it.
  return subject.hasOtherPeers === true || subject.hasOnlyExploits === true ? '' : subject.target;
};

/** `ml` must flag this many flows before its score counts for their window. */
const RECALLED_FLOWS_MIN = 3;

/** Returns the opinions on the subject itself, followed by the recalled ones. */
const withRecalled = (
  recall: Recall,
  keys: Keys | undefined,
  subject: Subject,
  suspect: string,
  heard: readonly Heard[],
): readonly Opinion[] => {
  const opinions = heard.map(({ opinion }) => opinion);
  if (keys === undefined) return opinions;
  const isFlow = subject.kind === 'flow';
  for (const engine of ENGINES) {
    // A window recalls the scores of `ml` for flows, and a flow recalls the scores of the other engines for windows.
    if ((engine === 'ml') === isFlow) continue;
    if (heard.some(({ opinion }) => opinion.engine === engine)) continue;
    if (engine === 'ml' && suspect !== '' && !isRecalledOf(recall, engine, keys, suspect)) continue;
    const countMin = engine === 'ml' ? RECALLED_FLOWS_MIN : 1;
    const said = recalled(recall, engine, keys, subject.lastMs, countMin);
    if (said !== undefined) opinions.push(said);
  }
  return opinions;
};

const rememberAll = (
  recall: Recall,
  keys: Keys,
  subject: Subject,
  suspect: string,
  row: number,
  heard: readonly Heard[],
): void => {
  const isFlow = subject.kind === 'flow';
  for (const { opinion, threat, verdict } of heard) {
    if ((opinion.engine === 'ml') !== isFlow || opinion.score < RECALLED_FROM) continue;
    const place = { findings: verdict.findings, subject: row, threat };
    const isSpared = isDoubtful(threat, subject) || isExcused(opinion.engine, threat, subject);
    remember(recall, keys, opinion, place, isSpared ? '' : suspect, subject.lastMs);
  }
};

/** The engines whose recalled opinions rest on other suspects. They vote, but do not count as accusers of this one. */
const recalledOfOthers = (
  { config, recall }: Deciding,
  keys: Keys | undefined,
  suspect: string,
  { threat }: Vote,
  { lastMs }: Subject,
  opinions: readonly Opinion[],
): readonly Engine[] => {
  if (keys === undefined || suspect === '') return [];
  const isOfOthers = (engine: Engine): boolean => {
    const peak = recalledPeak(recall, engine, keys, suspect, lastMs);
    if (peak === undefined) return true;
    return figure(calibrate(peak, config.calibration[engine])) < accusesFrom(engine, threat);
  };
  return opinions.map(({ engine }) => engine).filter(isOfOthers);
};

/** The same vote with the reasons of each voice. */
const withReasons = (
  decided: Vote,
  recall: Recall,
  keys: Keys | undefined,
  row: number,
  heard: readonly Heard[],
): Vote => {
  const voices = decided.voices.map((voice) => {
    const own = heard.find(({ opinion }) => opinion.engine === voice.engine);
    if (own !== undefined) {
      return { ...voice, reasons: findingAt(own.verdict.findings, row, own.threat)?.reasons ?? [] };
    }
    return keys === undefined
      ? voice
      : { ...voice, reasons: recalledReasons(recall, voice.engine, keys) };
  });
  return { ...decided, voices };
};

/** What the rules have found in the subject. */
const ruledOn = (batch: Pending, row: number, threat: Threat): Finding | undefined => {
  const rules = batch.verdicts.get('rules');
  // The rules have no finding below this score, which saves the lookup for most flows of a flood.
  const isFound = rules !== undefined && scoreAt(rules.scores, row, threat) >= RECALLED_FROM;
  return isFound ? findingAt(rules.findings, row, threat) : undefined;
};

const severityOf = (config: EnsembleConfig, threat: Threat, said = 0): number =>
  Math.min(10, Math.max(1, Math.round(said > 0 ? said : config.severity[threat])));

const vectorsOf = (
  batch: Pending,
  row: number,
  subject: Subject,
  ruled: Finding | undefined,
): readonly AttackVector[] => {
  if (subject.kind === 'window')
    return vectorsIn(batch.aggregates, row - batch.flows, subject, ruled?.reasons ?? []);
  const port = floodAt(batch, row)?.port;
  return [port === undefined ? plainVector(subject) : { protocol: subject.protocol, port }];
};

const MODEL_PREFIX = 'ml.';

/** The versions of the engines that voted: the hash of the rule table and the name of the `ml` model, if they are known. */
const modelsOf = (batch: Pending, row: number, { threat, voices }: Vote): Models => {
  const models: Record<string, string> = {};
  for (const { engine, reasons } of voices) {
    if (engine === 'rules') {
      const rules = batch.verdicts.get('rules');
      const own = rules === undefined ? undefined : findingAt(rules.findings, row, threat);
      models.rules = own?.ruleSet || 'recalled';
    } else if (engine === 'ml') {
      const named = reasons.find(({ feature }) => feature.startsWith(MODEL_PREFIX));
      models.ml = named?.feature.slice(MODEL_PREFIX.length) ?? 'unnamed';
    } else models.math = '1';
  }
  return models;
};

/** The rule limit that the subject came closest to without reaching it. */
const unreachedBy = (batch: Pending, row: number, { threat }: Vote): Decision['unreached'] => {
  const rules = batch.verdicts.get('rules');
  const unreached =
    rules === undefined ? undefined : findingAt(rules.findings, row, threat)?.unreached;
  return unreached === undefined ? [] : [{ engine: 'rules', ...unreached }];
};

/** `math` may have learned a flood that has lasted for minutes as normal. The other engines then vote without it. */
const voteOf = (
  { config, incidents }: Deciding,
  threat: Threat,
  subject: Subject,
  opinions: readonly Opinion[],
): Vote | undefined => {
  const ofAll = voteOn(config, threat, opinions);
  if (ofAll?.publish === true || !isDenial(threat) || !continuesFlood(incidents, subject))
    return ofAll;
  const others = opinions.filter(({ engine }) => engine !== 'math');
  return voteOn(config, threat, others);
};

const decideSubject = (
  deciding: Deciding,
  batch: Pending,
  row: number,
  accusations: number,
  clockMs: number | undefined,
  tellings: Telling[],
): void => {
  const { config, recall } = deciding;
  let own: Subject | undefined;
  for (const family of FAMILIES) {
    if ((accusations & family.bits) === 0) continue;
    own ??=
      row < batch.flows
        ? flowSubject(batch.columns, row)
        : windowSubject(batch.aggregates, row - batch.flows);
    const flood = family.name === 'denial' ? floodAt(batch, row) : undefined;
    const subject = flood === undefined ? own : floodSubject(own, flood);
    const heard = withoutSlight(deciding, batch, row, subject, heardOn(batch, row, family));
    if (!heard.some(({ opinion }) => opinion.score >= RECALLED_FROM)) continue;
    const address = subject[family.about];
    // A flood of several servers recalls its flows to one of them. That may be a bystander, so nothing is remembered for it.
    const recalledAt = address || subject.busiestTarget;
    const keys = recalledAt ? keysOf(recall, family.name, recalledAt) : undefined;
    const suspect = suspectOf(family, subject);
    const opinions = withRecalled(recall, keys, subject, suspect, heard);
    if (keys !== undefined && address !== '')
      rememberAll(recall, keys, subject, suspect, row, heard);
    const decided = voteOf(deciding, nameOf(family, heard, subject), subject, opinions);
    if (decided === undefined || !decided.publish) continue;
    const ruled = ruledOn(batch, row, decided.threat);
    const severity = severityOf(config, decided.threat, ruled?.severity);
    const vectors = isDenial(decided.threat) ? vectorsOf(batch, row, subject, ruled) : [];
    const reasons = ruled?.reasons ?? [];
    const counted = countedSubject(batch.aggregates, row - batch.flows, subject, reasons);
    const about = subjectOf(decided.threat, counted, soleEndOf(batch, row, decided.threat));
    const earlier = opinions.slice(heard.length);
    const ofOthers = recalledOfOthers(deciding, keys, suspect, decided, subject, earlier);
    const { isRecorded } = batch;
    const sighting = { subject: about, vote: decided, severity, ofOthers, vectors, isRecorded };
    const isAlone = (): boolean => isSoleScanner(batch, row);
    const incident = sight(config, deciding.incidents, { ...sighting, reasons, clockMs, isAlone });
    if (incident === undefined) continue;
    const told = withReasons(decided, recall, keys, row, heard);
    const facts =
      subject.kind === 'flow'
        ? flowFacts(batch.columns, row, batch.vectors)
        : windowFacts(batch.aggregates, row - batch.flows, batch.home);
    const models = modelsOf(batch, row, told);
    const unreached = unreachedBy(batch, row, told);
    const grounds = { subject: about, vote: told, models, facts, unreached };
    const decision = { config, incident, limit: incident.limit, ...grounds };
    if (isRecorded && incident.tellings > 1) postpone(deciding.growth, decision, batch.seq);
    else tellings.push(tellingOf(deciding.networks, decision, deciding.crypto));
  }
};

const SCAN = 1 << THREAT_INDEX.port_scan;

/** A scan window is decided at the end of its second, because its sender may turn out to be part of a flood in that second. */
const turnOfWindow = (aggregates: DataView, row: number, accusations: number): number => {
  const lastMs = WINDOW.get.lastMs(aggregates, row);
  if (accusations !== SCAN) return lastMs;
  // The postponed windows keep their relative order.
  const intoSecondMs = lastMs % 1000;
  return lastMs - intoSecondMs + 1000 + intoSecondMs / 1000;
};

/**
 * Decides subjects in order of capture time: flows by their start, and windows by their end. The incidents of a batch that spans
 * minutes therefore develop in chronological order.
 */
export const decide = (deciding: Deciding, batch: Pending): Telling[] => {
  const { flows, windows, columns, aggregates } = batch;
  const verdicts = [...batch.verdicts.values()].filter((verdict) => verdict !== undefined);
  const timesMs = new Float64Array(flows + windows);
  const accusations = accusationsIn(verdicts, flows + windows);
  const order: number[] = [];
  for (let row = 0; row < flows + windows; row += 1) {
    if (accusations[row] === 0) continue;
    timesMs[row] =
      row < flows
        ? flowFirstMs(columns, row)
        : turnOfWindow(aggregates, row - flows, accusations[row]!);
    order.push(row);
  }
  order.sort((a, b) => timesMs[a]! - timesMs[b]! || b - a);
  const tellings: Telling[] = [];
  const { source } = deciding.config.capture;
  if (source === 'live') deciding.clockMs = clockMsOf(batch, source, deciding.clockMs);
  // Most batches accuse nobody, and need no pass over their flows.
  const clockMs = order.length === 0 ? undefined : (deciding.clockMs ?? clockMsOf(batch, source));
  for (const row of order)
    decideSubject(deciding, batch, row, accusations[row]!, clockMs, tellings);
  readReasons(deciding.recall);
  return tellings;
};

/** The postponed incident updates of a recording that are due after this batch. */
export const growthDue = (deciding: Deciding, { seq, isFileEnd }: Pending): Telling[] =>
  grown(deciding.growth, seq, isFileEnd).map((decision) =>
    tellingOf(deciding.networks, decision, deciding.crypto),
  );
