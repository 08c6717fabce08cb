/** What would have changed the decision, calculated with the settings that the evidence has recorded. */
import { z } from 'zod';
import { crypto } from '#native/crypto.ts';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { LOGIN_DOUBT } from '#proto/flow-batch.ts';
import type { Json } from '#proto/json.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { derivePolicy } from '#proto/policy-derivation.ts';
import { THREATS } from '#proto/threats.ts';
import { ACCUSERS_MIN } from '../incident.ts';
import { ENGINES, type Engine } from '../protocol.ts';
import { ACCUSES_FROM, type Opinion, voteOn } from '../vote.ts';
import { figure } from './figures.ts';
import { ANY_TIME } from './standing-policy.ts';
import { isStorm } from './storms.ts';
import { reasonWords } from './words.ts';

const recordedSettings = z.object({
  settings: z.object({
    thresholds: z.record(z.enum(THREATS), z.number()),
    loneThreshold: z.number(),
  }),
});

/** The scores were calibrated before they were recorded. */
const AS_RECORDED = { slope: 1, offset: 0 };
const CALIBRATION = { rules: AS_RECORDED, math: AS_RECORDED, ml: AS_RECORDED };

const isEngine = (name: string): name is Engine => (ENGINES as readonly string[]).includes(name);

type Alternatives = { readonly texts: readonly string[]; readonly missing: readonly string[] };

const recordedAccusers = z.object({ accusers: z.array(z.string()).max(ENGINES.length) });

/** The engines that flagged the source in any sighting; undefined for evidence of earlier versions. */
export const accusersIn = (evidence: Json): readonly string[] | undefined =>
  recordedAccusers.safeParse(evidence).data?.accusers;

const accusersOfVote = ({ engines }: AnomalyPayload): readonly string[] =>
  engines.filter(({ score }) => score >= ACCUSES_FROM).map(({ engine }) => engine);

/** A drop rests on all sightings of the incident, and a report shows the vote on one. */
const otherAccusers = (payload: AnomalyPayload, evidence: Json): Alternatives => {
  const [all, now] = [accusersIn(evidence), accusersOfVote(payload)];
  if (all === undefined) {
    const isUnexplained = !payload.spoofable && now.length < ACCUSERS_MIN;
    const missing =
      'which engines flagged it in other flows or windows: the evidence does not record that';
    return { texts: [], missing: isUnexplained ? [missing] : [] };
  }
  const others = all.filter((engine) => !now.includes(engine));
  const text = `In other flows or windows of this incident, ${others.join(' and ')} also flagged it. That makes ${all.length} engines, and a drop needs ${ACCUSERS_MIN}.`;
  return { texts: others.length === 0 ? [] : [text], missing: [] };
};

/** Repeats the vote without each engine in turn, as if it had abstained. */
const withoutOne = (payload: AnomalyPayload, evidence: Json): Alternatives => {
  const { engines, type } = payload;
  const [only, ...others] = engines;
  if (only === undefined)
    return { texts: [], missing: ['which engines scored it: the anomaly does not record that'] };
  if (others.length === 0) {
    const isAlone = (accusersIn(evidence)?.length ?? (payload.spoofable ? 1 : ACCUSERS_MIN)) <= 1;
    const text = isAlone
      ? `Only ${only.engine} counted in the vote, so the report rests on that engine alone.`
      : `This report rests on a flow or window for which only ${only.engine} counted in the vote.`;
    return { texts: [text], missing: [] };
  }
  const recorded = recordedSettings.safeParse(evidence);
  const opinions: Opinion[] = [];
  const weights = { rules: 0, math: 0, ml: 0 };
  for (const { engine, score, confidence, weight } of engines) {
    if (!isEngine(engine)) continue;
    weights[engine] = weight;
    opinions.push({ engine, score, confidence, reasons: [] });
  }
  if (!recorded.success || opinions.length < engines.length) {
    const missing =
      'whether it would have been reported with one engine fewer: that needs the recorded settings';
    return { texts: [], missing: [missing] };
  }
  const settings = { ...recorded.data.settings, weights, calibration: CALIBRATION, supportMin: 0 };
  const texts = opinions.flatMap(({ engine }) => {
    const rest = opinions.filter((one) => one.engine !== engine);
    const decided = voteOn(settings, type, rest);
    if (decided?.publish === true) return [];
    const names = rest.map((one) => one.engine).join(' and ');
    const both = [decided?.confidence ?? 0, decided?.threshold ?? settings.loneThreshold];
    const rounded = both.map(figure);
    // Rounding must not make a confidence that falls just short look sufficient.
    const [reached, needed] = rounded[0] === rounded[1] ? both : rounded;
    const who = rest.length === 1 ? `${names} alone` : `${names} together`;
    return [
      `Without ${engine} it would not have been reported at that point: ${who} would reach ${reached}, and ${needed} is needed.`,
    ];
  });
  const enough = 'It would still have been reported if any one engine had abstained.';
  return { texts: texts.length === 0 ? [enough] : texts, missing: [] };
};

/** Derives the policy as the chain does, but ignores the limits on confidence and time, which do not depend on the address. */
const ruleFor = (payload: AnomalyPayload, spoofable: boolean): PolicyRule | undefined => {
  const derived = derivePolicy({ id: '', payload: { ...payload, spoofable } }, ANY_TIME, 0, crypto);
  return derived.ok ? derived.value : undefined;
};

const addressOf = (rule: PolicyRule | undefined): string => rule?.target.ips?.join(', ') ?? '';

/** `suppressed` is the reason for which the chain made no policy. The same reason may rule out the other policy too. */
const answerTo = (
  payload: AnomalyPayload,
  spoofable: boolean,
  suppressed: string,
): string | undefined => {
  const rule = ruleFor(payload, spoofable);
  if (rule === undefined || suppressed === 'low-confidence') return undefined;
  const isProtected = suppressed === 'never-block' || suppressed === 'allowed';
  if (isProtected && addressOf(rule) === addressOf(ruleFor(payload, payload.spoofable)))
    return undefined;
  return `${rule.action} ${addressOf(rule)}`;
};

/** The evidence of a window for which `copes` holds. */
const coping = z.object({
  subject: z.object({ side: z.literal('destination'), variedAnswers: z.literal(1) }),
});

const forgeable = z.object({ subject: z.object({ forgeableSource: z.literal(1) }) });

const outage = z.object({ subject: z.object({ outage: z.literal(1) }) });

/** Further reasons that may have prevented a drop; see `isDroppable`. */
const furtherDoubt = (payload: AnomalyPayload, evidence: Json): string => {
  const accusers = accusersIn(evidence) ?? accusersOfVote(payload);
  const lacksRule = payload.type === 'dos' && !accusers.includes('rules');
  if (!lacksRule && accusers.length >= ACCUSERS_MIN) return '';
  if (forgeable.safeParse(evidence).success) {
    return '; this window does not count towards a drop, because another machine could have forged part of its traffic';
  }
  if (payload.type === 'dos' && outage.safeParse(evidence).success) {
    return '; this traffic does not count towards a drop, because a legitimate client causes the same during an outage or when the sensor loses packets';
  }
  if (lacksRule) return ', or no rule reported it by itself';
  const isExcused = accusersOfVote(payload).includes('math') && coping.safeParse(evidence).success;
  return isExcused
    ? ', or fewer than two engines flagged it: math saw a rise in traffic, which does not count while the server copes or is down'
    : ', or fewer than two engines flagged it';
};

const presumed = z.object({ subject: z.object({ presumedLogins: z.number() }) });

const LOGIN_DOUBTS: ReadonlyMap<number | undefined, string> = new Map([
  [
    LOGIN_DOUBT.inferred,
    'the failed logins are only inferred from flow sizes, logs, cut-off packets or timeouts, or are Digest logins at a camera',
  ],
  [
    LOGIN_DOUBT.outdated,
    'it has logged in there within the hour, so its password or key may be outdated',
  ],
  [LOGIN_DOUBT.repeated, 'most of its failed logins repeat an earlier one, or have no password'],
]);

const flagless = z.object({ subject: z.object({ presumedFlags: z.literal(1) }) });

/** `whose` refers to the source. */
const doubtOf = (payload: AnomalyPayload, evidence: Json, whose: string): string => {
  const ofLogins = LOGIN_DOUBTS.get(presumed.safeParse(evidence).data?.subject.presumedLogins);
  if (payload.type === 'brute_force' && ofLogins !== undefined) return ofLogins;
  return flagless.safeParse(evidence).success
    ? `flows without complete TCP flags do not show whether ${whose} address was spoofed`
    : `${whose} address may be spoofed or shared${furtherDoubt(payload, evidence)}`;
};

const otherAddress = (
  payload: AnomalyPayload,
  evidence: Json,
  suppressed: string,
): readonly string[] => {
  const [sure, doubtful] = [false, true].map((spoofable) =>
    answerTo(payload, spoofable, suppressed),
  );
  if (sure === doubtful || isStorm(payload)) return [];
  if (!payload.spoofable) {
    return [
      `If the source address might have been spoofed or shared, the policy would have been ${doubtful ?? 'none'} instead of ${sure ?? 'none'}.`,
    ];
  }
  // A policy against command and control names the server, and not the source.
  const doubt =
    payload.type === 'malware_c2'
      ? `The evidence is too weak to cut off the server (${doubtOf(payload, evidence, "the source's")})`
      : `The source may be innocent (${doubtOf(payload, evidence, 'its')})`;
  return [`${doubt}. Otherwise the policy would have been ${sure ?? 'none'}.`];
};

const recordedLimits = z.object({
  unreached: z.array(
    z.object({ engine: z.string(), feature: z.string(), value: z.number(), limit: z.number() }),
  ),
});

/** The limits that came nearest without being reached. */
const notPassed = (evidence: Json): Alternatives => {
  const recorded = recordedLimits.safeParse(evidence);
  if (!recorded.success) {
    return {
      texts: [],
      missing: ['which limits were not reached: the evidence does not record that'],
    };
  }
  const texts = recorded.data.unreached.map(
    ({ engine, ...reason }) => `Not reached: ${reasonWords(engine, reason).text}.`,
  );
  return { texts, missing: [] };
};

/** `evidence` is null where it is not known. `suppressed` is the chain's reason for making no policy, if it has one. */
export const alternativesOf = (
  payload: AnomalyPayload,
  evidence: Json,
  suppressed = '',
): Alternatives => {
  const parts = [
    withoutOne(payload, evidence),
    otherAccusers(payload, evidence),
    ...(evidence === null ? [] : [notPassed(evidence)]),
    { texts: otherAddress(payload, evidence, suppressed), missing: [] },
  ];
  return {
    texts: parts.flatMap(({ texts }) => texts),
    missing: parts.flatMap(({ missing }) => missing),
  };
};
