/** What the API hands to the commands that carry out an operator's order. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import fastify from 'fastify';
import { expect, onTestFinished, test, vi } from 'vitest';
import { config } from '#actors/api/config.ts';
import type { Answer } from '#actors/api/core.ts';
import { errorHandler } from '#actors/api/http/conventions.ts';
import { rememberChanges } from '#actors/api/http/idempotency.ts';
import { problem } from '#actors/api/http/problem.ts';
import { nodeBus } from '#actors/api/parts/node-bus.ts';
import { addOrders, sameAs } from '#actors/api/parts/orders.ts';
import type { BusCall } from '#actors/api/requests/bus-calls.ts';
import { orderOutcome } from '#actors/api/schemas/orders.ts';
import { requestOf } from '#actors/enforcer/decisions/add.ts';
import { allowance } from '#actors/enforcer/decisions/rule.ts';
import { DECISIONS_MODULE } from '#actors/enforcer/protocol.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { DLQ_HEADERS, TOPICS } from '#proto/wire/topics.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { openAccounts } from '../accounts/host.ts';
import { fakePort } from '../http-host.ts';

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
  const bus = nodeBus(
    async (request) =>
      request.kind === 'bus' && request.call.kind === 'publish'
        ? { kind: 'view', view: { outcome: 'ok', partition: 0, offset: 7 } }
        : { kind: 'problem', problem: late },
    async () => undefined,
    60_000,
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

const OPERATOR_SEED = 12;
const SETTINGS = config.parse({});
const SILENT: Answer = { kind: 'problem', problem: problem('unavailable', 'no answer') };
const UNAVAILABLE: Answer = {
  kind: 'view',
  view: { outcome: 'unavailable', partition: 0, offset: 0 },
};

type Faults = {
  readonly firstPublish?: Answer;
  readonly delayMs?: { readonly [kind in BusCall['kind']]?: number };
  /** The code with which validators refuse the order. */
  readonly code?: string;
};

const busAnswer = ({ kind, topic }: BusCall, code: string | undefined): Answer => {
  const place = { partition: 0, offset: 0 };
  if (kind === 'publish') return { kind: 'view', view: { outcome: 'ok', ...place } };
  if (kind === 'ends') return { kind: 'view', view: { ends: [0], committed: [0] } };
  const headers = {
    ...{ [DLQ_HEADERS.topic]: TOPICS.policy, [DLQ_HEADERS.code]: code ?? '' },
    ...{ [DLQ_HEADERS.partition]: '0', [DLQ_HEADERS.offset]: '0' },
  };
  const letter = { ...place, timestampMs: 0, key: '', value: new Uint8Array(0), headers };
  const records = encodeRecords(topic === TOPICS.dlq && code !== undefined ? [letter] : []);
  return { kind: 'view', view: { outcome: 'ok', records, positions: [0] } };
};

/** The routes of orders with the real commands, on a faked bus and clock. All requests have the same key. */
const desk = async ({ firstPublish, delayMs, code }: Faults = {}) => {
  const { node } = portOf(freshFolder(), testGenesis(), []);
  mkdirSync(join(node.dataDir, 'keys'));
  writeKeyFile(join(node.dataDir, 'keys'), 'operator', OPERATOR_SEED);
  const published: BusCall[] = [];
  const app = fastify().setErrorHandler(errorHandler(fakePort));
  app.addContentTypeParser('application/json', { parseAs: 'buffer' }, (_, body, done) =>
    done(null, body),
  );
  app.addHook('onRequest', async (request) => {
    request.identity = { name: 'ada', role: 'operator', by: 'token' };
  });
  rememberChanges(app, () => 0);
  const control = { call: async () => [] as never, close: () => undefined };
  addOrders(app, SETTINGS, { ...fakePort, node }, control, async (request) => {
    if (request.kind !== 'bus') return SILENT;
    const { call } = request;
    await new Promise((resolve) => setTimeout(resolve, delayMs?.[call.kind]));
    if (delayMs?.[call.kind] === SETTINGS.answerMs) return SILENT;
    const isFirst = call.kind === 'publish' && published.push(call) === 1;
    return (isFirst && firstPublish) || busAnswer(call, code);
  });
  await Promise.all([app.ready(), import(DECISIONS_MODULE)]);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const block = async (more: object = {}) => {
    const sent = { headers: { 'idempotency-key': 'k' }, body: { targets: ips, forS: 60, ...more } };
    const [beganMs, ended] = [performance.now(), vi.fn()];
    const response = app
      .inject({ method: 'POST', url: '/api/v1/orders/block', ...sent })
      .finally(ended);
    while (ended.mock.calls.length === 0) {
      await vi.dynamicImportSettled();
      if (ended.mock.calls.length === 0) vi.advanceTimersToNextTimer();
    }
    const { statusCode: status, json } = await response;
    return { status, body: json(), ms: performance.now() - beganMs };
  };
  return { block, published };
};

test.for([SILENT, UNAVAILABLE])(
  'a retry publishes the same order again if the bus has not confirmed it: $kind',
  async (firstPublish) => {
    const { block, published } = await desk({ firstPublish, code: 'replayed' });
    const [first, second] = [await block(), await block()];
    expect(published).toEqual([published[0], published[0]]);
    expect([first.status, second.body.decisions[0].fate]).toEqual([503, 'unanswered']);
    expect(first.body.detail).toContain(second.body.decisions[0].policyId);
  },
);

test('the key of an unconfirmed order can be used for another one', async () => {
  const { block, published } = await desk({ firstPublish: SILENT });
  await block();
  expect((await block({ forS: 61 })).status).toBe(200);
  expect(published[1]).not.toEqual(published[0]);
});

test('an unconfirmed order is signed anew once it is too old for the validators', async () => {
  const { block, published } = await desk({ firstPublish: SILENT, code: 'timestamp' });
  for (const status of [503, 503, 409]) expect((await block()).status).toBe(status);
  expect(published[2]).not.toEqual(published[0]);
});

test('an order is answered within requestMs although the bus is slow to be read', async () => {
  const { status, ms } = await (await desk({ delayMs: { fetch: 1900 } })).block();
  expect(ms).toBeLessThan(SETTINGS.requestMs);
  expect(status).toBe(200);
});

test('an order that is slow to be prepared still gets its outcome', async () => {
  const { block, published } = await desk({ delayMs: { ends: 700 } });
  expect([(await block()).status, published.length]).toEqual([200, 1]);
});

test('an order that a silent bus has never got says that nothing was published', async () => {
  const { body } = await (await desk({ delayMs: { ends: SETTINGS.answerMs } })).block();
  expect(body).toMatchObject({ status: 503, detail: expect.stringMatching(/nothing was publ/) });
});

test("the response to an order has the command's warnings", async () => {
  const { body } = await (await desk()).block({ ports: '80', protocols: ['tcp', 'icmp'] });
  expect(orderOutcome.parse(body).warnings).toEqual([
    expect.stringMatching(/^this order leaves out icmp/),
  ]);
});

test.for<[string, unknown, string]>([
  ['targets', ['example.com'], 'example.com is not an IP address'],
  ['targets', ['198.51.100.7/24'], 'did you mean 198.51.100.0/24?'],
  ['targets', Array(101).fill(ips[0]), '1 to 100 addresses'],
  ['ports', [80], '22,8000-8080'],
  ['ports', '90-80', '22,8000-8080'],
  ['protocols', [], 'leave it out for all'],
])('a refused order names the field %s and what it takes', async ([field, value, remedy]) => {
  const { body } = await (await desk()).block({ [field]: value });
  expect(body).toMatchObject({ status: 400, parameter: field });
  expect(body.detail).toMatch(new RegExp(`^${field}: `));
  expect(body.detail).toContain(remedy);
});

test('the search for warnings after an order fails when the time is up, instead of waiting', async () => {
  const bus = nodeBus(
    async (request) => (request.kind === 'bus' ? busAnswer(request.call, undefined) : SILENT),
    async () => undefined,
    0,
  );
  await bus.publish([]);
  await expect(bus.ends('topic', 'group')).rejects.toThrow('time of the request');
  await expect(bus.fetch('topic', 'group', [], 1)).rejects.toThrow('time of the request');
});
