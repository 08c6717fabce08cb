/** How the API shows the chain's policies, on nodes with and without an agent. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { config } from '#actors/api/config.ts';
import { type Commands, createCore, type Self } from '#actors/api/core.ts';
import { POLICIES_MAX } from '#actors/api/requests/parameters.ts';
import type { BlockView, PolicyDetail, PolicyList } from '#actors/api/views.ts';
import { crypto } from '#native/crypto.ts';
import { verifyCommitProof } from '#proto/commit-proof.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { ok } from '#proto/result.ts';
import { policyKey, TOTALS_KEY } from '#proto/state.ts';
import { recorder } from '#runtime/recorder.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { type CommittedChain, committedChain } from '#test/kit/chain/committed-chain.ts';
import { anomalyTx, policyTx } from '#test/kit/chain/messages.ts';
import {
  type Answering,
  type Asked,
  agentOf,
  agents,
  executorAnswers,
  hostOf,
  json,
} from '../core-host.ts';

const genesis = testGenesis();
const trust = { committee: genesisCommittee(genesis, crypto), crypto };
let chain: CommittedChain;
let empty: CommittedChain;
let policyId = '';

beforeAll(async () => {
  chain = await committedChain(genesis, [
    [anomalyTx({}, { counter: 1 })],
    [policyTx({}, { counter: 1 }), anomalyTx({ src_ip: '198.51.100.9' }, { counter: 2 })],
    [],
  ]);
  empty = await committedChain(genesis, []);
  policyId = policiesAt(1)[0]!;
});
afterAll(() => {
  chain.host.close();
  empty.host.close();
});

const withChain = (more: Answering = {}) => hostOf({ ...executorAnswers(chain), ...more });
const policiesAt = (height: number): readonly string[] =>
  withChain().view<BlockView>({ kind: 'block', height }).policies;

const newest = { height: 0, id: '' };
const allPolicies = { kind: 'policies', active: undefined, limit: 50, before: newest } as const;

test('policies are those that the chain knows, newest first, active as the chain says', () => {
  const host = withChain(agents(agentOf(policyId), agentOf('invented')));
  const list = host.view<PolicyList>(allPolicies);
  const inChain = [2, 1].flatMap(policiesAt);
  expect(list.policies.map((one) => one.id).sort()).toEqual([...inChain].sort());
  expect(list.policies.map((one) => one.height)).toEqual([2, 2, 1]);
  expect(list.policies.at(-1)).toMatchObject({
    ...{ id: policyId, type: 'block', action: 'drop', targets: ['198.51.100.7'], ttlS: 600 },
    ...{ direction: 'ingress', ports: [], protocols: [] },
    ...{ active: true, enforcement: { status: 'applied' } },
  });
  expect(list).toMatchObject({ height: 3, activeInState: 3, next: null });
  expect(host.view<PolicyList>({ ...allPolicies, active: true }).policies).toHaveLength(3);
  expect(host.view<PolicyList>({ ...allPolicies, active: false }).policies).toEqual([]);
});

test('policies are listed without an enforcer, too', () => {
  const { policies } = withChain().view<PolicyList>(allPolicies);
  expect(policies.map((one) => one.enforcement)).toEqual([null, null, null]);
  expect(hostOf(executorAnswers(empty)).view(allPolicies)).toMatchObject({ policies: [] });
});

test('the pages of policies, one after the other, are all of them, each once', () => {
  const host = withChain();
  const pages: string[][] = [];
  let { before }: { readonly before: { height: number; id: string } } = allPolicies;
  for (;;) {
    const request = { ...allPolicies, active: true, limit: 1, before };
    const { policies, next } = host.view<PolicyList>(request);
    pages.push(policies.map((one) => one.id));
    if (next === null) break;
    const { searchParams } = new URL(next, 'http://x');
    expect(searchParams.get('active')).toBe('true');
    const [height = '', ...id] = searchParams.get('before')!.split('.');
    before = { height: Number(height), id: id.join('.') };
  }
  const { policies } = host.view<PolicyList>(allPolicies);
  expect(pages).toEqual([...policies.map((one) => [one.id]), []]);
});

test('policies are searched by what stands in them, page after page', () => {
  const host = withChain();
  const search = '198.51.100.9 drop';
  const found = host.view<PolicyList>({ ...allPolicies, search, limit: 1 });
  expect(found.policies).toMatchObject([{ targets: ['198.51.100.9'] }]);
  expect(found.next).toContain('search=198.51.100.9%20drop&limit=1&before=');
  expect(host.view<PolicyList>({ ...allPolicies, search: 'nobody' }).policies).toEqual([]);
});

test('a policy comes with a proof that an agent would obey', () => {
  const host = withChain(agents(agentOf(policyId)));
  const detail = host.view<PolicyDetail>({ kind: 'policy', id: policyId });
  const claim = { policyId, action: 'add', ruleData: Buffer.from(detail.rule) };
  const bytes = Buffer.from(detail.proof.commitProof.base64, 'base64');
  const proven = verifyCommitProof(bytes, trust, claim);
  expect(proven).toMatchObject({ ok: true, value: { height: 3 } });
  expect(detail.enforcement).toMatchObject({ status: 'applied' });
});

test('a policy shows what every agent has answered, where the node hears it', () => {
  const word = {
    ...{ policy: policyId, key: 'ab', agent: 'edge-7', result: 'failed', code: 'panic' },
    ...{ reason: '', atMs: 5, heardAtMs: 6 },
  };
  const feedback: Answering = {
    'feedback.acks': ({ policy }) => ({ acks: json(policy === policyId ? [word] : []) }),
  };
  const of = { kind: 'policy', id: policyId } as const;
  expect(withChain(feedback).view<PolicyDetail>(of).acks).toEqual([word]);
  expect(withChain().view<PolicyDetail>(of).acks).toBeNull();
});

test('a policy is shown without an enforcer, too', () => {
  const detail = withChain().view<PolicyDetail>({ kind: 'policy', id: policyId });
  expect(detail).toMatchObject({ active: true, enforcement: null });
});

test('an unknown policy is 404, at genesis as later', () => {
  const unknown = { kind: 'policy', id: 'none' } as const;
  expect(withChain(agents()).problem(unknown).status).toBe(404);
  expect(hostOf({ ...executorAnswers(empty), ...agents() }).problem(unknown).status).toBe(404);
});

test('the agent is asked for the policies by id, so that newer ones do not hide one that it holds', () => {
  const host = withChain({
    'enforcer.list': ({ ids = [] }) => ({
      policies: json((ids as string[]).map((id) => agentOf(id, { status: 'held' }))),
    }),
  });
  const held = { enforcement: { status: 'held' } };
  expect(host.view<PolicyList>(allPolicies).policies).toMatchObject([held, held, held]);
  expect(host.view({ kind: 'policy', id: policyId })).toMatchObject(held);
});

test('a policy does not get the status of an earlier one with the same id', () => {
  const host = withChain(agents(agentOf(policyId, { status: 'expired', expiresMs: 1 })));
  expect(host.view({ kind: 'policy', id: policyId })).toMatchObject({ enforcement: null });
});

test('a page takes one question to the executor, however many policies it has', () => {
  const host = withChain();
  expect(host.view<PolicyList>(allPolicies).policies).toHaveLength(3);
  const asked = host.asked().filter(({ to }) => to === 'v1.executor');
  expect(asked.map(({ message }) => message.kind)).toEqual(['policies']);
});

test.for([
  ['has no room for all values', 1000, 2],
  ['is of a release that sends no values', undefined, 4],
] as const)('a page is the same from an executor that %s', ([, valueBytesMax, reads]) => {
  const host = withChain({
    'v1.executor.policies': (message) => chain.host.ask({ ...message, valueBytesMax })!,
  });
  expect(host.view(allPolicies)).toEqual(withChain().view(allPolicies));
  expect(host.asked().filter(({ message }) => message.kind === 'state')).toHaveLength(reads);
});

/** Requests a full page of policies and then the state root. The executor lists only ids, and takes `delayMs` for each answer. */
const pageAndRoot = (delayMs: number) => {
  const ids = Array.from({ length: POLICIES_MAX }, (_, k) => `policy-${k}`);
  const answerTo = ({ message }: Asked): object => {
    if (message.kind === 'policies') return { ids, height: 3 };
    const isPolicy = message.kind === 'state' && message.key !== TOTALS_KEY;
    return chain.host.ask(isPolicy ? { ...message, key: policyKey(policyId) } : message)!;
  };
  const core = createCore(crypto);
  const state = core.init(config.parse({ shows: ['chain'] }));
  const fx = recorder<Self, Commands>();
  const due: { readonly atMs: number; readonly message: Self }[] = [
    {
      atMs: 0,
      message: { kind: 'request', id: 0, request: { ...allPolicies, limit: ids.length } },
    },
    { atMs: 2 * delayMs, message: { kind: 'request', id: 1, request: { kind: 'stateRoot' } } },
  ];
  const answered: { readonly kind: string; readonly atMs: number }[] = [];
  while (due.length > 0) {
    const { atMs, message } = due.sort((a, b) => a.atMs - b.atMs).shift()!;
    core.step(state, message, fx, atMs);
    for (const one of fx.take()) {
      if (one.effect === 'after')
        due.push({ atMs: atMs + Number(one.delayMs), message: one.message as Self });
      if (one.effect === 'ask') {
        const result = ok(answerTo(one as unknown as Asked));
        due.push({ atMs: atMs + delayMs, message: { ...(one.resume as object), result } as Self });
      }
      if (one.effect === 'io') {
        const { id, answer } = one.argument as Commands['respond'];
        answered[id] = { kind: answer.kind, atMs };
      }
    }
  }
  return { page: answered[0]!, root: answered[1]! };
};

test('a full page comes from an executor that is busy but answers, and keeps no other request waiting', () => {
  const { page, root } = pageAndRoot(15);
  expect([page.kind, root.kind]).toEqual(['view', 'view']);
  expect(root.atMs).toBeLessThan(page.atMs / 4);
});
