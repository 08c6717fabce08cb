/**
 * Each rate guardrail of a rule is needed: an agent without its check applies a policy that the real agent holds
 * back. test/actors/enforcer/guardrails/agent.test.ts tests the agent itself.
 */
import { expect, test } from 'vitest';
import { admissionOf } from '#actors/enforcer/guardrails/admission.ts';
import { newHistory, recordAdmission } from '#actors/enforcer/guardrails/admission-history.ts';
import { ADMISSION_CHECKS, admissionCap } from '#actors/enforcer/guardrails/admission-limits.ts';
import { crypto } from '#native/crypto.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { ruleOf } from '#test/kit/chain/messages.ts';

const NOW_MS = 1_700_000_000_000;
const ttl_seconds = 600;

/** For each check, guardrails that only this check enforces once a rate_limit on the same target is in force. */
const TOO_SOON: { readonly [code: string]: PolicyRule['guardrails'] } = {
  'too-many-in-window': { ttl_seconds, rate_limit: { window_s: 60, max_actions: 1 } },
  'too-many-of-tenant': { ttl_seconds, rate_limit_per_tenant: 1 },
  'too-many-of-region': { ttl_seconds, rate_limit_per_region: 1 },
  'escalation-cooldown': { ttl_seconds, escalation_cooldown_s: 60 },
};

const capOf = (code: string, checks = ADMISSION_CHECKS): string | undefined => {
  const pace = newHistory([], NOW_MS);
  const owner = { tenant: 'acme', region: 'eu' };
  const before = ruleOf({ ...owner, action: 'rate_limit' });
  recordAdmission(pace, admissionOf(before, crypto, NOW_MS - 1000));
  const rule = ruleOf({ ...owner, guardrails: TOO_SOON[code]! });
  return admissionCap(rule, { history: pace, atMs: NOW_MS, crypto }, checks)?.code;
};

const CODES = ADMISSION_CHECKS.map((check) => check.code);

test('there is a scenario for each check', () => {
  expect(Object.keys(TOO_SOON).toSorted()).toEqual(CODES.toSorted());
});

test.each(CODES)('what %s holds passes where that check is missing, and only there', (code) => {
  expect(capOf(code)).toBe(code);
  for (const missing of CODES) {
    const left = ADMISSION_CHECKS.filter((check) => check.code !== missing);
    expect(capOf(code, left)).toBe(missing === code ? undefined : code);
  }
});
