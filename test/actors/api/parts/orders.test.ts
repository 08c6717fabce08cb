/** What the API hands to the commands that carry out an operator's order. */
import { expect, onTestFinished, test } from 'vitest';
import { problem } from '#actors/api/http/problem.ts';
import { nodeBus } from '#actors/api/parts/node-bus.ts';
import { sameAs } from '#actors/api/parts/orders.ts';
import { requestOf } from '#actors/enforcer/decisions/add.ts';
import { allowance } from '#actors/enforcer/decisions/rule.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { openAccounts } from '../accounts/host.ts';

const ips = ['198.51.100.7'];

/** The rule that is ordered when a policy with these fields is extended. */
const extended = (fields: Partial<PolicyRule>): PolicyRule => {
  const rule: PolicyRule = {
    ...{ policy_id: 'p', rule_type: 'block', action: 'drop', target: { ips } },
    ...{ guardrails: { ttl_seconds: 60 }, ...fields },
  };
  const words = sameAs({ action: rule.action, targets: ips, rule: JSON.stringify(rule) });
  const request = requestOf([...words, 'topology']);
  if (!request.ok) throw new Error(request.error);
  return request.value.rule;
};

test('a policy that only observes still only observes when it is extended', () => {
  const guardrails = { ttl_seconds: 60, dry_run: true };
  expect(extended({ guardrails }).guardrails.dry_run).toBe(true);
  expect(extended({}).guardrails.dry_run).toBeUndefined();
});

test('a rate limit that the validators derived is extended as it is', () => {
  const target: PolicyRule['target'] = {
    ips,
    direction: 'ingress',
    ports: [80],
    protocols: ['tcp'],
  };
  const criteria = { attempts_per_window: 100, window_s: 1 };
  const guardrails = { ttl_seconds: 60, dry_run: false, max_targets: 1 };
  expect(extended({ action: 'rate_limit', target, criteria, guardrails })).toMatchObject({
    ...{ action: 'rate_limit', target },
  });
});

test.for<[string, Partial<PolicyRule>]>([
  ['target.namespace', { target: { ips, namespace: 'shop' } }],
  ['target.selectors', { target: { ips, selectors: { app: 'web' } } }],
  ['criteria', { action: 'rate_limit', criteria: { attempts_per_window: 5000 } }],
  ['guardrails.approval_required', { guardrails: { ttl_seconds: 60, approval_required: true } }],
  [
    'guardrails.canary_scope',
    { target: { ips, scope: 'node' }, guardrails: { ttl_seconds: 60, canary_scope: true } },
  ],
])('a policy is not extended where the order would lose its %s', ([field, fields]) => {
  expect(() => extended(fields)).toThrow(field);
});

test('an order that is published is followed further when the bus misses one question', async () => {
  const late = problem('unavailable', 'the bus does not answer within 2000 ms');
  const bus = nodeBus(async (request) =>
    request.kind === 'bus' && request.call.kind === 'publish'
      ? { kind: 'view', view: { outcome: 'ok', partition: 0, offset: 7 } }
      : { kind: 'problem', problem: late },
  );
  const look = () => bus.fetch('topic', 'group', [], 1);
  await expect(look()).rejects.toThrow(late.detail);
  await bus.publish([{ topic: 'topic', key: 'p', value: new Uint8Array(1), headers: {} }]);
  expect(await look()).toEqual({ outcome: 'unavailable' });
});

test.for(['approval_required', 'canary_scope'])(
  'an allowance is not extended where the order would lose its %s',
  async (field) => {
    const rule = JSON.stringify({
      ...{ policy_id: 'p', rule_type: 'block', action: 'allow', target: { ips, scope: 'node' } },
      guardrails: { ttl_seconds: 60, [field]: true },
    });
    const view = { action: 'allow', targets: ips, rule } as never;
    const host = await openAccounts({ respond: () => ({ kind: 'view', view }) });
    onTestFinished(host.close);
    const sent = { method: 'POST', cookie: await host.as('operator'), body: {} };
    const answer = await (await host.send('/policies/p/extend', sent)).json();
    expect(answer).toMatchObject({ status: 409, detail: expect.stringContaining(field) });
  },
);

test('an ordinary allowance is extended for the same addresses', () => {
  const targets = [...ips, '203.0.113.0/24'];
  const made = allowance(targets, { policyId: 'p', request: 'r', ttlS: 60 });
  const rule = JSON.stringify(made.ok && made.value);
  expect(sameAs({ action: 'allow', targets, rule })).toEqual(targets);
});
