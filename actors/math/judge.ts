/** Compares windows with the baselines of their hosts, and learns from those that look normal. */

import { recordsOf, WINDOW, windowSide } from '#proto/flow-batch.ts';
import { type HomeNetworks, homeNetworksIn, type WithHome } from '#proto/home-networks.ts';
import { peek } from '#proto/lru.ts';
import { newScores, scoreAt, setScore, type Threat } from '#proto/threats.ts';
import {
  accumulate,
  type Baseline,
  DIMENSIONS,
  type Dimension,
  deviations,
  learn,
  mahalanobis,
} from './baseline.ts';
import type { MathConfig } from './config.ts';
import type { Accusation } from './habits/habits.ts';
import type { Reason } from './habits/reasons.ts';
import { baselineOf, keysOf, type Memory, sharedOf } from './memory.ts';
import { type Outcome, outcomesOf, slowOutcomesOf } from './outcomes.ts';

export type Finding = {
  readonly subject: number;
  readonly threat: Threat;
  readonly reasons: readonly Reason[];
  /** `source` means that the flow's destination is a bystander, or one of many. */
  readonly about?: Accusation['about'];
  readonly flood?: Accusation['flood'];
};

export type Judgement = {
  readonly scores: Float32Array<ArrayBuffer>;
  readonly confidences: Float32Array<ArrayBuffer>;
  readonly findings: Finding[];
  /** Subjects whose source is flagged by a count. A deviation from a baseline is weaker evidence, and is not listed. */
  readonly charged: number[];
};

/** With this many samples, a baseline has a confidence of 0.5. */
const HALF_SUPPORT_SAMPLES = 30;
/** Spans that have a baseline; the 60 s windows move too slowly for one. */
const SPANS_MAX_MS = 10_000;
/**
 * Cumulative sums are capped at this multiple of their limit, so that they fall soon after the cause has gone. Any lasting rise reaches
 * the cap, however small it is, and a single failure stays in ten windows of a source. So the cap of a source scores 0.75: that flags
 * it, but an incident needs more failures than the limit of a rule.
 */
const SUM_LIMITS_MAX = { destination: 5, source: 2 } as const;
/** A window in which most packets are unanswered is not learned. */
const UNANSWERED_SHARE_MAX = 0.5;
const UNANSWERED_MIN = 16;
/**
 * People mistype a password this often within ten seconds and within a minute. Most baselines have no failed login at all, so even that
 * is far from them. It scores no more than 0.5, which neither makes an incident nor vetoes one.
 */
const MISTYPED_MAX = { inRow: 3, inMinute: 6 } as const;

/**
 * The dimensions whose rise indicates a threat. At least one in each group must rise, and the weakest group sets the score. A scan,
 * for example, needs both many targets and unanswered attempts.
 */
type Speech<D = Dimension> = {
  readonly spanMs: readonly number[];
  readonly groups: readonly (readonly D[])[];
  /**
   * Entropies whose shift can raise the score. Only a flood has any: it changes the mix of its target's traffic. A source's entropy
   * rises whenever it talks to a dozen peers, so it would lift a few failures to the score of an attack.
   */
  readonly shifts?: readonly D[];
};
const SPEAKS: {
  readonly [S in 'source' | 'destination']: { readonly [T in Threat]?: Speech };
} = {
  destination: {
    ddos: {
      spanMs: [1_000, 10_000],
      groups: [['packets', 'bytes', 'flows', 'distinctPeers', 'unanswered']],
      shifts: ['entropyPeer', 'entropyLength'],
    },
  },
  source: {
    port_scan: {
      spanMs: [10_000],
      groups: [['distinctPeers', 'distinctPorts'], ['unanswered']],
    },
    brute_force: { spanMs: [10_000], groups: [['refusedLogins']] },
  },
};

/** A dimension's index and the names of its reasons. */
const named = (name: Dimension) => ({
  at: DIMENSIONS.indexOf(name),
  ewma: `ewma.${name}`,
  cusum: `cusum.${name}`,
  shift: `shift.${name}`,
});
type Named = ReturnType<typeof named>;

const speechesOf = (speaks: { readonly [T in Threat]?: Speech }): [Threat, Speech<Named>][] =>
  (Object.entries(speaks) as [Threat, Speech][]).map(([threat, { spanMs, groups, shifts }]) => [
    threat,
    { spanMs, groups: groups.map((group) => group.map(named)), shifts: shifts?.map(named) ?? [] },
  ]);
const SPEECHES = {
  destination: speechesOf(SPEAKS.destination),
  source: speechesOf(SPEAKS.source),
};

const { get } = WINDOW;

const unansweredOf = (view: DataView, row: number): number =>
  Math.max(0, get.synOnly(view, row) - get.retries(view, row) - get.handshakes(view, row)) +
  get.unansweredUdp(view, row) +
  get.icmpPackets(view, row) +
  get.strays(view, row) +
  get.failedPairs(view, row);

/** In the order of DIMENSIONS. */
export const valuesOf = (
  view: DataView,
  row: number,
  values = new Float64Array(DIMENSIONS.length),
): Float64Array => {
  values[0] = Math.log1p(get.packets(view, row));
  values[1] = Math.log1p(get.bytes(view, row));
  values[2] = Math.log1p(get.flows(view, row));
  values[3] = Math.log1p(get.distinctPeers(view, row));
  values[4] = Math.log1p(get.distinctPorts(view, row));
  values[5] = Math.log1p(unansweredOf(view, row));
  values[6] = Math.log1p(get.authSessions(view, row));
  values[7] = get.entropyPeer(view, row);
  values[8] = get.entropyLength(view, row);
  return values;
};
/** Buffers that are reused for each window. */
const scratch = {
  values: new Float64Array(DIMENSIONS.length),
  z: new Float64Array(DIMENSIONS.length),
};

const teaches = (view: DataView, row: number): boolean => {
  const unanswered = unansweredOf(view, row);
  const share = unanswered / Math.max(1, get.packets(view, row));
  return unanswered < UNANSWERED_MIN || share <= UNANSWERED_SHARE_MAX;
};

const figure = (value: number): number => Number(value.toPrecision(6));
export const scoreOf = (multiple: number): number => 1 - 2 ** -Math.max(0, multiple);

type Strength = { multiple: number; readonly reasons: Reason[] };

const weigh = (strength: Strength, feature: string, value: number, limit: number): void => {
  const multiple = value / limit;
  if (multiple >= 1) strength.reasons.push({ feature, value: figure(value), limit });
  if (multiple > strength.multiple) strength.multiple = multiple;
};

/** How far a window is from its baseline in the dimensions that indicate a threat. */
const strengthOf = (
  config: MathConfig,
  baseline: Baseline,
  z: Float64Array,
  { groups, shifts = [] }: Speech<Named>,
): Strength => {
  const strength: Strength = { multiple: Number.POSITIVE_INFINITY, reasons: [] };
  for (const group of groups) {
    const part: Strength = { multiple: 0, reasons: strength.reasons };
    for (const { at, ewma, cusum } of group) {
      weigh(part, ewma, z[at] ?? 0, config.deviationsLimit);
      weigh(part, cusum, baseline.sums[at] ?? 0, config.sumLimit);
    }
    strength.multiple = Math.min(strength.multiple, part.multiple);
  }
  for (const { at, shift } of shifts) {
    // A shift in entropy counts only if a volume has also reached its limit.
    if (strength.multiple >= 1) {
      weigh(strength, shift, Math.abs(z[at] ?? 0), config.deviationsLimit);
    }
  }
  return strength;
};

const put = (
  judgement: Judgement,
  subject: number,
  threat: Threat,
  strength: Strength,
  support: number,
): void => {
  setScore(judgement.scores, subject, threat, scoreOf(strength.multiple));
  setScore(judgement.confidences, subject, threat, support);
  if (strength.multiple < 1) return;
  const reasons = [...strength.reasons].sort((a, b) => b.value / b.limit - a.value / a.limit);
  judgement.findings.push({ subject, threat, reasons: reasons.slice(0, 8) });
};

/** The confidence of a score from a count. It is high, because a count that reaches its limit is not sampling noise. */
const COUNTED_SUPPORT = 0.9;

/** Scores an outcome, unless the subject already has a higher score for the threat. */
const accuse = (judgement: Judgement, subject: number, outcome: Outcome): void => {
  const { threat, feature, value, limit } = outcome;
  judgement.charged.push(subject);
  const known = scoreAt(judgement.scores, subject, threat);
  if (known >= scoreOf(value / limit)) return;
  const at = judgement.findings.findIndex(
    (one) => one.subject === subject && one.threat === threat,
  );
  if (at >= 0) judgement.findings.splice(at, 1);
  const strength = { multiple: value / limit, reasons: [{ feature, value, limit }] };
  put(judgement, subject, threat, strength, COUNTED_SUPPORT);
};

/** A longer time without a window counts only this much towards `frozenMaxS`. */
const PAUSE_MAX_MS = 60_000;

/** A host that falls silent after a flood has not gone on deviating. Otherwise its next flood would be learned at once. */
const skipPause = (baseline: Baseline, atMs: number): void => {
  const pauseMs = atMs - baseline.lastMs;
  if (baseline.frozenSinceMs < 0 || Math.abs(pauseMs) <= PAUSE_MAX_MS) return;
  baseline.frozenSinceMs += pauseMs - PAUSE_MAX_MS;
  // The sums of the old flood would keep ordinary traffic deviating.
  baseline.sums.fill(0);
};

/** Learning is suspended while windows deviate. If they do so for `frozenMaxS`, the baseline is reset. */
const settle = (
  config: MathConfig,
  baseline: Baseline,
  values: Float64Array,
  atMs: number,
  far: boolean,
  teaching: boolean,
): void => {
  skipPause(baseline, atMs);
  baseline.lastMs = atMs;
  if (far || !teaching) {
    if (baseline.frozenSinceMs < 0) baseline.frozenSinceMs = atMs;
    const frozenMs = Math.abs(atMs - baseline.frozenSinceMs);
    if (!teaching || frozenMs < config.frozenMaxS * 1000) return;
    baseline.samples = 0;
    baseline.mean.fill(0);
    baseline.covariance.fill(0);
    baseline.sums.fill(0);
  }
  baseline.frozenSinceMs = -1;
  learn(baseline, values, config.warmUpSamples);
};

const noteMinute = (memory: Memory, view: DataView, row: number): void => {
  const refused = get.authSessions(view, row);
  if (refused === 0) return;
  const key = keysOf('source', SPANS_MAX_MS).ofHost(
    view,
    row * WINDOW.size + WINDOW.offset.address,
  );
  const own = peek(memory.hosts, key);
  if (own !== undefined) own.refusedInMinute = refused;
};

const mayBeMistyped = (own: Baseline, view: DataView, row: number): boolean =>
  get.authSessions(view, row) <= MISTYPED_MAX.inRow && own.refusedInMinute <= MISTYPED_MAX.inMinute;

/**
 * A game that asks a list of servers is far from its baseline, although most of them answer. Such a rise scores at most 0.75, so that
 * the count of a rule decides. A failed attempt is in `unansweredOf` twice: as a packet and as a pair.
 */
const ANSWERED_LIMITS_MAX = 2;
/** Any scanner can get answers from its resolver, so they excuse only this many failures. */
const ANSWERED_FAILURES_MAX = 100;

const areQueriesAnswered = (view: DataView, row: number): boolean =>
  get.failedTcpPairs(view, row) === 0 &&
  get.failedPairs(view, row) <= ANSWERED_FAILURES_MAX &&
  2 * get.udpPackets(view, row) > get.flows(view, row) &&
  Math.max(unansweredOf(view, row), 2 * get.failedPairs(view, row)) < get.flows(view, row);

/** The highest multiple of its limit that a deviation may score. */
const ceilingOf = (threat: Threat, own: Baseline, view: DataView, row: number): number => {
  if (threat === 'brute_force' && mayBeMistyped(own, view, row)) return 1;
  if (threat === 'port_scan' && areQueriesAnswered(view, row)) return ANSWERED_LIMITS_MAX;
  return Number.POSITIVE_INFINITY;
};

const judgeWindow = (
  config: MathConfig,
  memory: Memory,
  judgement: Judgement,
  home: HomeNetworks,
  view: DataView,
  row: number,
  subject: number,
): void => {
  const spanMs = get.spanMs(view, row);
  const side = windowSide(view, row);
  // A network has a window only while it is flooded, so there is no baseline to compare with.
  if (side === 'network') return;
  if (spanMs > SPANS_MAX_MS) {
    if (side !== 'source') return;
    noteMinute(memory, view, row);
    for (const outcome of slowOutcomesOf(view, row, home)) accuse(judgement, subject, outcome);
    return;
  }
  const keys = keysOf(side, spanMs);
  const atMs = get.lastMs(view, row);
  const own = baselineOf(
    memory,
    keys.ofHost(view, row * WINDOW.size + WINDOW.offset.address),
    config.hostsMax,
    atMs,
  );
  const shared = sharedOf(memory, keys.shared);
  const values = valuesOf(view, row, scratch.values);
  if (own.firstMs < 0) own.firstMs = get.firstMs(view, row);
  // The first windows of a host are not full yet. A busy one has enough of them for a baseline, which its full ones would exceed.
  const isFull = Math.abs(atMs - own.firstMs) >= spanMs;
  const ripe = isFull && own.samples >= config.warmUpSamples;
  const baseline = ripe ? own : shared.samples >= config.sharedWarmUpSamples ? shared : undefined;
  let far = false;
  if (baseline !== undefined) {
    const z = deviations(baseline, values, scratch.z);
    if (ripe) accumulate(own, z, SUM_LIMITS_MAX[side] * config.sumLimit);
    const support = baseline.samples / (baseline.samples + HALF_SUPPORT_SAMPLES);
    for (const [threat, speech] of SPEECHES[side]) {
      if (!speech.spanMs.includes(spanMs)) continue;
      const strength = strengthOf(config, baseline, z, speech);
      strength.multiple = Math.min(ceilingOf(threat, own, view, row), strength.multiple);
      if (strength.multiple >= 1) far = true;
      // With the shared baseline, the engine abstains unless the window reaches a limit.
      if (ripe || strength.multiple >= 1) {
        put(judgement, subject, threat, strength, support);
        if (threat === 'ddos') put(judgement, subject, 'dos', strength, support);
      }
    }
    if (ripe) {
      const strength: Strength = { multiple: 0, reasons: [] };
      weigh(strength, 'mahalanobis', mahalanobis(own, values), config.distanceLimit);
      put(judgement, subject, 'anomaly', strength, support);
    }
  }
  if (side === 'source' && spanMs === SPANS_MAX_MS) {
    for (const outcome of outcomesOf(view, row, home)) accuse(judgement, subject, outcome);
  }
  const teaching = teaches(view, row);
  settle(config, own, values, atMs, ripe && far, teaching);
  if (teaching && !far) learn(shared, values, config.sharedWarmUpSamples);
};

/** A habit at its limit scores 1 minus this. The score approaches 1 as the value of the first reason grows. */
const HABIT_DOUBT = 0.08;

/** A habit has reached all its limits, so it scores high enough to be reported without another engine. */
export const accuseHabits = (judgement: Judgement, accusations: readonly Accusation[]): void => {
  for (const { subject, threat, reasons, ...scope } of accusations) {
    const [{ value, limit }] = reasons;
    setScore(judgement.scores, subject, threat, 1 - (HABIT_DOUBT * limit) / value);
    setScore(judgement.confidences, subject, threat, COUNTED_SUPPORT);
    judgement.charged.push(subject);
    judgement.findings.unshift({ subject, threat, reasons, ...scope });
  }
};

/** Scores the windows, which are the subjects from index `flows` on. `accuseHabits` scores the flows. */
export const judge = (
  config: MathConfig,
  memory: Memory,
  batch: WithHome & {
    readonly flows: number;
    readonly windows: number;
    readonly aggregates: Uint8Array;
  },
): Judgement => {
  const subjects = batch.flows + batch.windows;
  const judgement: Judgement = {
    scores: newScores(subjects),
    confidences: newScores(subjects),
    findings: [],
    charged: [],
  };
  const view = recordsOf(batch.aggregates);
  const home = homeNetworksIn(batch);
  for (let row = 0; row < batch.windows; row += 1) {
    judgeWindow(config, memory, judgement, home, view, row, batch.flows + row);
  }
  return judgement;
};
