/** An agent that catches up in one fetch must reach the same state as agents that read the updates one by one. */
import { expect, test } from 'vitest';
import { approve } from '#actors/enforcer/guardrails/approvals.ts';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import type { Batch } from '#actors/enforcer/state.ts';
import { hostCidr, parseIp } from '#proto/ip.ts';
import { decodeAck } from '#proto/wire/ack.ts';
import { chainOf } from '#test/kit/chain/chain.ts';
import { policyTx } from '#test/kit/chain/messages.ts';
import { type Agent, agentIn } from '../../../integration/firewall/agent.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, genesis, orderedPolicy, provenBlock, updateOf } from '../policies.ts';

const policy = committedPolicy();
const home = agentHome(policy.state.committedMs + 100);
const statusOf = async (agent: Agent) =>
  Object.fromEntries((await viewsOf(agent)).map(({ id, status }) => [id, status]));

test('a policy that is deleted in the fetch that brings a newer proof of it stays deleted after a restart', async () => {
  const agent = await home.begin();
  await agent.receive(updateOf(policy));
  await agent.receive(
    updateOf(policy, { commitProof: policy.later }, 'v2'),
    updateOf({ ...policy, ...policy.removed }, { action: 'remove' }),
  );
  await home.end();
  expect(await statusOf(await home.begin())).toEqual({ [policy.policyId]: 'removed' });
});

test('a policy that is held and deleted in one fetch does not wait for approval after a restart', async () => {
  const { added, removal } = orderedPolicy({
    guardrails: { ttl_seconds: 600, approval_required: true },
  });
  await (await home.begin()).receive(updateOf(added), removal);
  await home.end();
  expect(await statusOf(await home.begin())).toEqual({ [added.policyId]: 'removed' });
});

test('the last acknowledgement of a policy that is held and deleted in one fetch is that of its removal', async () => {
  const { added, removal } = orderedPolicy({
    guardrails: { ttl_seconds: 600, approval_required: true },
  });
  const agent = await home.begin();
  await agent.receive(updateOf(added), removal);
  expect(agent.acks()).toEqual(['failed approval-required', 'applied']);
});

test.each([
  ['is held', { guardrails: { ttl_seconds: 600, approval_required: true } }, 'approval-required'],
  ['is refused', { target: { ips: ['203.0.113.53'] } }, 'never-block'],
  ['comes into force', {}, ''],
])(
  'a policy that takes the id of a deleted one in the same fetch and %s is acknowledged last',
  async (_, rule, errorCode) => {
    const chain = chainOf(genesis);
    provenBlock(chain, policyTx({ guardrails: { ttl_seconds: 20 } }));
    const removed = provenBlock(chain, policyTx({ action: 'remove' }, { counter: 2 }));
    const timeMs = removed.state.expiresMs;
    const again = provenBlock(chain, policyTx(rule, { counter: 3 }), { timeMs });
    const agent = await home.begin({ neverBlock: ['203.0.113.53/32'] });
    home.nowMs = timeMs + 100;
    await agent.receive(updateOf(removed, { action: 'remove' }), updateOf(again));
    expect(agent.published.map(decodeAck)).toMatchObject([
      { value: { reason: 'removed (noop)' } },
      { value: { errorCode } },
    ]);
  },
);

test('a policy that takes the id of one that has just expired is written and acknowledged', async () => {
  const chain = chainOf(genesis);
  const first = provenBlock(chain, policyTx({ guardrails: { ttl_seconds: 2 } }));
  const timeMs = first.state.expiresMs;
  const again = policyTx({ target: { ips: ['203.0.113.9'] } }, { counter: 2 });
  const second = provenBlock(chain, again, { timeMs });
  expect(second.policyId).toBe(first.policyId);
  const agent = await home.begin();
  await agent.receive(updateOf(first));
  home.nowMs = timeMs + 100;
  await agent.receive(updateOf(second));
  expect(agent.acks()).toEqual(['applied', 'applied']);
});

test.each([
  ['held', { guardrails: { ttl_seconds: 600, approval_required: true } }],
  ['removed', { target: { ips: ['198.51.100.7'] } }],
])(
  'a policy in force leaves the firewall when its id is taken by one that is %s',
  async (status, rule) => {
    const chain = chainOf(genesis);
    const first = provenBlock(chain, policyTx({ guardrails: { ttl_seconds: 2 } }));
    const timeMs = first.state.expiresMs;
    const second = provenBlock(chain, policyTx(rule, { counter: 2 }), { timeMs });
    const ended: string[] = [];
    const agent = await agentIn({
      ...{ dataDir: home.path, genesis, keyFile: `${home.path}/agent.pem`, netns: '' },
      now: () => home.nowMs,
      settings: { backend: 'noop' },
      diesBefore: ({ command, argument }) => {
        if (command === 'enforce') ended.push(...(argument as Batch).remove.map(({ id }) => id));
        return false;
      },
    });
    const host = { ...NO_HOST, admins: [hostCidr(parseIp('198.51.100.7')!)] };
    await agent.tell({ kind: 'surveyed', host });
    await agent.receive(updateOf(first));
    home.nowMs = timeMs + 100;
    await agent.receive(updateOf(second));
    await agent.tell({ kind: 'tick' });
    await agent.close();
    expect(ended).toEqual([first.policyId]);
    expect(await statusOf(await home.begin())).toEqual({ [first.policyId]: status });
  },
);

test('the approval of a policy that has expired does not pass to one that takes its id', async () => {
  const chain = chainOf(genesis);
  const guardrails = { ttl_seconds: 2, approval_required: true };
  const first = provenBlock(chain, policyTx({ guardrails }));
  const timeMs = first.state.expiresMs;
  const second = provenBlock(chain, policyTx({ guardrails }, { counter: 2 }), { timeMs });
  const agent = await home.begin();
  await agent.receive(updateOf(first));
  approve(home.path, [{ id: first.policyId, untilMs: timeMs, held: '' }], 'ada', '', home.nowMs);
  await agent.tell({ kind: 'tick' });
  expect(agent.acks()).toEqual(['failed approval-required', 'applied']);
  home.nowMs = timeMs + 100;
  await agent.tell({ kind: 'tick' });
  await agent.receive(updateOf(second));
  expect(await statusOf(agent)).toEqual({ [first.policyId]: 'held' });
});

test('a late proof of the policy that had the id before is not acknowledged as a failure of the one in force', async () => {
  const chain = chainOf(genesis);
  const first = provenBlock(chain, policyTx({ guardrails: { ttl_seconds: 2 } }));
  const again = policyTx({ target: { ips: ['203.0.113.9'] } }, { counter: 2 });
  const second = provenBlock(chain, again, { timeMs: first.state.expiresMs });
  const agent = await home.begin();
  await agent.receive(updateOf(second));
  await agent.receive(updateOf(first, {}, 'v2'));
  expect(agent.acks()).toEqual(['applied']);
});

test('a refusal has one acknowledgement id for all copies, and another when it recurs after the policy was in force', async () => {
  const neverBlock = ['198.51.100.7/32'];
  const first = await home.begin({ neverBlock });
  await first.receive(updateOf(policy), updateOf(policy, { commitProof: policy.later }, 'v2'));
  await home.end();
  const second = await home.begin();
  await second.receive(updateOf(policy, {}, 'v2'));
  await home.end();
  const agents = [first, second, await home.begin({ neverBlock })];
  const acks = agents.flatMap((agent) => agent.acks());
  expect(acks).toEqual(['failed never-block', 'applied', 'failed never-block']);
  expect(new Set(agents.flatMap((agent) => agent.ackIds)).size).toBe(3);
});

test('a policy that was refused to protect the host is not enforced by a later proof, also after a restart', async () => {
  const host = { ...NO_HOST, admins: [hostCidr(parseIp('198.51.100.7')!)] };
  const agent = await home.begin();
  await agent.tell({ kind: 'surveyed', host });
  await agent.receive(updateOf(policy));
  await agent.tell({ kind: 'surveyed', host: NO_HOST });
  await agent.receive(updateOf(policy, {}, 'v2'));
  expect(agent.acks()).toEqual(['failed admin-session']);
  await home.end();
  const again = await home.begin();
  await again.receive(updateOf(policy, { commitProof: policy.later }, 'v2'));
  expect(await viewsOf(again)).toMatchObject([
    { status: 'removed', reason: expect.stringMatching(/^admin-session: /) },
  ]);
});

test.each([
  ['held', { guardrails: { ttl_seconds: 2, approval_required: true } }],
  ['refused', { guardrails: { ttl_seconds: 2 }, target: { ips: ['203.0.113.53'] } }],
])('two policies with one id that are both %s have an acknowledgement each', async (_, rule) => {
  const chain = chainOf(genesis);
  const first = provenBlock(chain, policyTx(rule));
  const timeMs = first.state.expiresMs;
  const second = provenBlock(chain, policyTx(rule, { counter: 2 }), { timeMs });
  const agent = await home.begin({ neverBlock: ['203.0.113.53/32'] });
  await agent.receive(updateOf(first));
  home.nowMs = timeMs + 100;
  await agent.receive(updateOf(second));
  expect(new Set(agent.ackIds).size).toBe(2);
});
