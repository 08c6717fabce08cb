/**
 * Limits on the pace of policies that a rule sets itself: how many may come into force in a time, and how soon a
 * harsher one may follow for the same target. The agent holds back a policy that exceeds them. Validators do not check
 * these limits, because the agents differ in what they have in force, and a policy that a block refuses could be
 * approved by nobody.
 */
import type { Crypto } from '#proto/crypto.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { groupOf, passesPerS, targetName } from './admission.ts';
import {
  type AdmissionHistory,
  before,
  countLastMinuteOf,
  countSince,
  knowsSince,
  mildestSince,
} from './admission-history.ts';
import type { Cap } from './verdict.ts';

const MS_PER_S = 1000;

export type Moment = {
  readonly history: AdmissionHistory;
  readonly atMs: number;
  readonly crypto: Pick<Crypto, 'sha256'>;
};

export type AdmissionCheck = {
  /** The error code in the acknowledgement. */
  readonly code: string;
  /** Why a policy may not come into force now, with the figures. */
  readonly problem: (rule: PolicyRule, moment: Moment) => string | undefined;
};

const rateProblem = (
  { guardrails: { rate_limit } }: PolicyRule,
  { history, atMs }: Moment,
): string | undefined => {
  if (rate_limit === undefined) return undefined;
  const { window_s, max_actions } = rate_limit;
  const count = countSince(history, before(history, window_s * MS_PER_S, atMs));
  // Forgotten admissions cannot be counted, so the limit is capped at the size of the history.
  const most = Math.min(max_actions, history.rememberedMax);
  return count < most ? undefined : `${count} of at most ${most} in ${window_s} s`;
};

const groupProblem = (
  kind: 'tenant' | 'region',
  rule: PolicyRule,
  { history, atMs }: Moment,
): string | undefined => {
  const max = rule.guardrails[`rate_limit_per_${kind}`];
  if (max === undefined) return undefined;
  const name = groupOf(rule, kind);
  const count = countLastMinuteOf(history, kind, name, atMs);
  if (count < max) return undefined;
  const whose = name === '' ? `that name no ${kind}` : `of ${kind} ${name}`;
  return `${count} policies ${whose} of at most ${max} in a minute`;
};

const packets = (perS: number): string =>
  perS === Number.POSITIVE_INFINITY
    ? 'every packet'
    : `${Number(perS.toPrecision(3))} packets a second`;

/**
 * An escalation is a policy that is harsher (`passesPerS`) or has a longer `ttl_seconds` than one for the same target
 * (`targetName`) that came into force here less than `escalation_cooldown_s` ago, whatever has become of that one.
 */
const escalationProblem = (rule: PolicyRule, moment: Moment): string | undefined => {
  const { escalation_cooldown_s: coolDownS = 0, ttl_seconds: ttlS } = rule.guardrails;
  if (coolDownS === 0) return undefined;
  const { history, atMs, crypto } = moment;
  const sinceMs = before(history, coolDownS * MS_PER_S, atMs);
  const last = mildestSince(history, targetName(rule, crypto), sinceMs);
  if (last !== undefined && passesPerS(rule) < last.passesPerS) {
    const change = `${packets(passesPerS(rule))} after ${packets(last.passesPerS)}`;
    return `harsher for the same target (${change}) within ${coolDownS} s`;
  }
  if (last !== undefined && ttlS > last.ttlS) {
    return `longer for the same target (${ttlS} s after ${last.ttlS} s) within ${coolDownS} s`;
  }
  if (knowsSince(history, sinceMs)) return undefined;
  return `the last ${history.rememberedMax} policies, all that is remembered, came within ${coolDownS} s`;
};

export const ADMISSION_CHECKS: readonly AdmissionCheck[] = [
  { code: 'too-many-in-window', problem: rateProblem },
  {
    code: 'too-many-of-tenant',
    problem: (rule, moment) => groupProblem('tenant', rule, moment),
  },
  {
    code: 'too-many-of-region',
    problem: (rule, moment) => groupProblem('region', rule, moment),
  },
  { code: 'escalation-cooldown', problem: escalationProblem },
];

/** Returns the first limit that the policy exceeds, if any. */
export const admissionCap = (
  rule: PolicyRule,
  moment: Moment,
  checks: readonly AdmissionCheck[] = ADMISSION_CHECKS,
): Cap | undefined => {
  for (const { code, problem } of checks) {
    const reason = problem(rule, moment);
    if (reason !== undefined) return { code, reason };
  }
  return undefined;
};
