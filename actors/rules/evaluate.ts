/** Judges the subjects of one batch by a rule set. */
import {
  FLOW,
  FLOW_MARK,
  floatsOf,
  flowFirstMs,
  recordsOf,
  WINDOW,
  windowSide,
} from '#proto/flow-batch.ts';
import { type HomeNetworks, homeNetworksIn, type WithHome } from '#proto/home-networks.ts';
import { digitsAt } from '#proto/known-addresses.ts';
import { isDenial, newScores, scoreAt, setScore, type Threat } from '#proto/threats.ts';
import { isSaid } from './statistics.ts';
import type { FlowRule, RuleSet, WindowRule } from './table.ts';
import { newTally, type Tally, tally } from './tally.ts';

export type Reason = {
  /** `rule.statistic`. */
  readonly feature: string;
  readonly value: number;
  readonly limit: number;
  readonly technique: string;
};

export type Finding = {
  readonly subject: number;
  readonly threat: Threat;
  readonly ruleSet: string;
  /** Base of the threat + floor(log10(value / limit)) of its strongest rule, 1..10. */
  readonly severity: number;
  readonly reasons: Reason[];
  /** The finding concerns only the source, and names no target. */
  readonly about?: 'source';
  /** For a window, the limit for this threat that came closest to being reached. */
  readonly unreached?: Reason;
};

export type Judgement = {
  readonly scores: Float32Array<ArrayBuffer>;
  readonly confidences: Float32Array<ArrayBuffer>;
  readonly findings: Finding[];
};

/** What the rules remember between batches: the flows that each flow rule has counted. */
export type Memory = { readonly tallies: Map<string, Tally> };
export const newMemory = (): Memory => ({ tallies: new Map() });

/** Pairs of addresses that a flow rule counts at once. */
const TALLY_KEYS_MAX = 4_096;
/** With this many packets (or flows), a score has a confidence of 0.5. */
const HALF_SUPPORT_PACKETS = 8;
const HALF_SUPPORT_FLOWS = 2;
/** From this score on a verdict carries its reasons. */
const EXPLAINED_FROM = 0.5;

export type Batch = WithHome & {
  readonly flows: number;
  readonly windows: number;
  readonly vectors: Uint8Array;
  readonly columns: Uint8Array;
  readonly aggregates: Uint8Array;
};

/** The score is 0.5 at the limit, and each further multiple of the limit halves its distance from 1. */
export const scoreOf = (value: number, limit: number): number => 1 - 2 ** -(value / limit);

export const severityOf = (base: number, value: number, limit: number): number =>
  Math.min(10, Math.max(1, base + Math.floor(Math.log10(Math.max(value / limit, 1e-9)))));

/** Rounds to six significant digits, so that the number is readable and prints the same everywhere. */
const figure = (value: number): number => Number(value.toPrecision(6));

const reasonOf = (rule: WindowRule | FlowRule, feature: string, value: number): Reason => ({
  feature: `${rule.name}.${feature}`,
  value: figure(value),
  limit: rule.limit,
  technique: rule.technique,
});

const isOfSource = (rule: WindowRule | FlowRule): boolean =>
  'about' in rule && rule.about === 'source';

/**
 * Whether a score below the limit speaks against the threat. Few matching flows say nothing about a host's habits over hours, and one
 * ordinary statistic says nothing about an anomaly in another. Such scores would outvote `math`.
 */
const canAcquit = (rule: WindowRule | FlowRule): boolean =>
  'windowMs' in rule ? isDenial(rule.threat) : rule.threat !== 'anomaly';

const note = (
  judgement: Judgement,
  set: RuleSet,
  subject: number,
  threat: Threat,
  rule: WindowRule | FlowRule,
  feature: string,
  value: number,
  support: number,
): void => {
  if (value < rule.limit && !canAcquit(rule)) return;
  const score = scoreOf(value, rule.limit);
  const before = scoreAt(judgement.scores, subject, threat);
  const best = !(score <= before);
  if (best) {
    setScore(judgement.scores, subject, threat, score);
    setScore(judgement.confidences, subject, threat, support);
  }
  if (score < EXPLAINED_FROM) return;
  const reason = reasonOf(rule, feature, value);
  const base = ('severity' in rule ? rule.severity : undefined) ?? set.severity[threat] ?? 1;
  const severity = severityOf(base, value, rule.limit);
  // Subjects are scored in order, so this subject's findings are at the end of the list.
  const { findings } = judgement;
  let at = findings.length - 1;
  while (findings[at]?.subject === subject && findings[at]?.threat !== threat) at -= 1;
  const known = findings[at];
  if (known === undefined || known.subject !== subject) {
    const found = { subject, threat, ruleSet: set.sha256, severity, reasons: [reason] };
    findings.push({ ...found, ...(isOfSource(rule) && { about: 'source' }) });
    return;
  }
  // The strongest reason comes first.
  if (best) known.reasons.unshift(reason);
  else known.reasons.push(reason);
  findings[at] = {
    ...known,
    severity: Math.max(severity, known.severity),
    ...(isOfSource(rule) && { about: 'source' }),
  };
};

type Window = {
  readonly view: DataView;
  readonly row: number;
  readonly home: HomeNetworks;
  readonly side: WindowRule['side'];
  readonly spanMs: number;
  /** The window has so few sources that a flood counts as `dos`. */
  readonly isOfFew: boolean;
};

const threatOf = ({ threat }: WindowRule, { isOfFew }: Window): Threat =>
  threat === 'ddos' && isOfFew ? 'dos' : threat;

/** Only the rules for a window's side and span apply to it. */
const rulesOf = ({ windowsBy }: RuleSet, { side, spanMs }: Window): readonly WindowRule[] =>
  windowsBy[side].get(spanMs) ?? [];

const applies = ({ where }: WindowRule, { view, row, home }: Window): boolean => {
  for (const { of, atLeast, atMost } of where) {
    const value = of(view, row, home);
    if (!(value >= atLeast && value <= atMost)) return false;
  }
  return true;
};

/** The limit for a threat that the window came nearest to without reaching it. */
const unreachedBy = (set: RuleSet, window: Window, threat: Threat): Reason | undefined => {
  let share = 0;
  let nearest: Reason | undefined;
  for (const rule of rulesOf(set, window)) {
    if (threatOf(rule, window) !== threat || !applies(rule, window)) continue;
    const value = rule.of(window.view, window.row, window.home);
    if (value >= rule.limit || value / rule.limit <= share) continue;
    share = value / rule.limit;
    nearest = reasonOf(rule, rule.feature, value);
  }
  return nearest;
};

const judgeWindow = (
  judgement: Judgement,
  set: RuleSet,
  home: HomeNetworks,
  view: DataView,
  row: number,
  subject: number,
): void => {
  const { findings } = judgement;
  const side = windowSide(view, row);
  // The peers of a source are its targets.
  const sources = side === 'source' ? 1 : WINDOW.get.distinctPeers(view, row);
  const isOfFew = sources < set.ddosSourcesMin;
  const window = { view, row, home, side, spanMs: WINDOW.get.spanMs(view, row), isOfFew };
  // Logins count too, because a capture of one direction may show only the responses to a host.
  const packets = WINDOW.get.packets(view, row) + WINDOW.get.authSessions(view, row);
  const support = packets / (packets + HALF_SUPPORT_PACKETS);
  const from = findings.length;
  for (const rule of rulesOf(set, window)) {
    if (!applies(rule, window)) continue;
    const threat = threatOf(rule, window);
    const trust = isSaid(rule.feature) ? 1 : support;
    note(judgement, set, subject, threat, rule, rule.feature, rule.of(view, row, home), trust);
  }
  // Only windows with a finding are explained to people, so only they are looked at twice.
  for (let at = from; at < findings.length; at += 1) {
    const finding = findings[at]!;
    const unreached = unreachedBy(set, window, finding.threat);
    if (unreached !== undefined) findings[at] = { ...finding, unreached };
  }
};

const tallyOf = (memory: Memory, rule: FlowRule): Tally => {
  const known = memory.tallies.get(rule.name);
  if (known !== undefined && known.windowMs === rule.windowMs) return known;
  const fresh = newTally(rule.windowMs, TALLY_KEYS_MAX);
  memory.tallies.set(rule.name, fresh);
  return fresh;
};

const holds = (
  { where }: FlowRule,
  columns: DataView,
  row: number,
  vectors: Float32Array,
): boolean => {
  for (const { of, atLeast, atMost } of where) {
    const value = of(columns, row, vectors);
    if (!(value >= atLeast && value <= atMost)) return false;
  }
  return true;
};

const judgeFlow = (
  judgement: Judgement,
  set: RuleSet,
  memory: Memory,
  columns: DataView,
  row: number,
  vectors: Float32Array,
): void => {
  // Flows without addresses would all count as one host's, and an excerpt of a flow's content is not a flow itself.
  const unusable = FLOW_MARK.addressUnknown | FLOW_MARK.excerpt;
  if ((FLOW.get.marks(columns, row) & unusable) !== 0) return;
  for (const rule of set.flows) {
    if (!holds(rule, columns, row, vectors)) continue;
    const source = digitsAt(columns, row * FLOW.size + FLOW.offset.source);
    const target = digitsAt(columns, row * FLOW.size + FLOW.offset.destination);
    const key = `${source}>${target}:${FLOW.get.destinationPort(columns, row)}`;
    const count = tally(tallyOf(memory, rule), key, flowFirstMs(columns, row));
    const support = count / (count + HALF_SUPPORT_FLOWS);
    note(judgement, set, row, rule.threat, rule, 'flows', count, support);
  }
};

/** Subjects are the flows of the batch in their order, then its windows. */
export const evaluate = (set: RuleSet, memory: Memory, batch: Batch): Judgement => {
  const subjects = batch.flows + batch.windows;
  const judgement: Judgement = {
    scores: newScores(subjects),
    confidences: newScores(subjects),
    findings: [],
  };
  const vectors = floatsOf(batch.vectors);
  const columns = recordsOf(batch.columns);
  for (let row = 0; row < batch.flows; row += 1) {
    judgeFlow(judgement, set, memory, columns, row, vectors);
  }
  const aggregates = recordsOf(batch.aggregates);
  const home = homeNetworksIn(batch);
  for (let row = 0; row < batch.windows; row += 1) {
    judgeWindow(judgement, set, home, aggregates, row, batch.flows + row);
  }
  return judgement;
};
