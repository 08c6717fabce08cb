/** An operator's allowance overrides all blocks that were committed before it. */
import { expect, test } from 'vitest';
import { approve } from '#actors/enforcer/guardrails/approvals.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { chainOf } from '#test/kit/chain/chain.ts';
import { policyTx } from '#test/kit/chain/messages.ts';
import { agentIn } from '../../../integration/firewall/agent.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, genesis, provenBlock, updateOf } from '../policies.ts';

const home = agentHome(committedPolicy().state.committedMs + 100);

/** One chain on which each order is committed in a block of its own. */
const ordering = () => {
  const chain = chainOf(genesis);
  let counter = 0;
  const order = (over: Partial<PolicyRule>) =>
    provenBlock(chain, policyTx(over, { counter: ++counter }));
  return {
    order,
    block: (policy_id: string, target: PolicyRule['target']) => order({ policy_id, target }),
    allow: (policy_id: string, target: PolicyRule['target'], ttl_seconds = 600) =>
      order({ policy_id, target, action: 'allow', guardrails: { ttl_seconds } }),
    removal: (policy_id: string, target: PolicyRule['target']) =>
      updateOf(order({ policy_id, target, action: 'remove' }), { action: 'remove' }),
  };
};
const host = { ips: ['198.51.100.7'] };
const statusOf = async (agent: Parameters<typeof viewsOf>[0]) =>
  Object.fromEntries((await viewsOf(agent)).map(({ id, status }) => [id, status]));

test('what blocks an address, or a network around it, goes when it is let through, and stays away over a restart', async () => {
  const { block, allow } = ordering();
  const orders = [
    ...[block('same', host), block('around', { cidrs: ['198.51.100.0/24'] })],
    ...[block('other', { ips: ['203.0.113.9'] }), allow('free', host)],
  ];
  const agent = await home.begin({ activeMax: 3 });
  for (const order of orders) await agent.receive(updateOf(order));
  expect(agent.acks()).toEqual([
    ...['applied', 'applied', 'applied', 'applied', 'failed allowed', 'failed allowed'],
  ]);
  const expected = { same: 'removed', around: 'removed', other: 'applied', free: 'applied' };
  expect(await statusOf(agent)).toEqual(expected);
  await home.end();
  expect(await statusOf(await home.begin())).toEqual(expected);
});

test('an older policy that comes later, or beside it, is refused; one that the chain agreed on after its end is not', async () => {
  const { block, allow, removal } = ordering();
  const [before, beside] = [block('before', host), block('beside', host)];
  const free = allow('free', host);
  const back = removal('free', host);
  const after = block('after', host);
  const agent = await home.begin();
  await agent.receive(updateOf(free), updateOf(beside));
  expect(agent.acks().toSorted()).toEqual(['applied', 'failed allowed']);
  // The removal is still on its way.
  await agent.receive(updateOf(before), updateOf(after));
  expect(agent.acks().toSorted()).toEqual(['applied', 'failed allowed']);
  await agent.receive(back);
  expect(await statusOf(agent)).toMatchObject({ after: 'applied', free: 'removed' });
});

test('it ends with its time', async () => {
  const { block, allow } = ordering();
  const before = block('before', host);
  const agent = await home.begin();
  await agent.receive(updateOf(allow('free', host, 2)));
  home.nowMs += 3000;
  await agent.tell({ kind: 'tick' });
  expect(await statusOf(agent)).toEqual({ free: 'expired' });
  await agent.receive(updateOf(before));
  expect(agent.acks()).toEqual(['applied', 'applied']);
});

test.each(['in time', 'after its end'])(
  'an allowance that is read %s ends a held block, which no approval brings back',
  async (when) => {
    const { order, allow } = ordering();
    const guardrails = { ttl_seconds: 600, approval_required: true };
    const asking = order({ policy_id: 'asking', target: host, guardrails });
    const free = allow('free', host, 2);
    const agent = await home.begin();
    await agent.receive(updateOf(asking));
    if (when === 'after its end') home.nowMs = free.state.committedMs + 3000;
    await agent.receive(updateOf(free));
    expect(agent.acks().at(-1)).toBe('failed allowed');
    expect(await statusOf(agent)).toMatchObject({ asking: 'removed' });
    home.nowMs += 3000;
    await home.end();
    const approved = { id: 'asking', untilMs: asking.state.expiresMs, held: '' };
    approve(home.path, [approved], 'somebody', '', home.nowMs);
    const again = await home.begin();
    await again.tell({ kind: 'tick' });
    expect(await statusOf(again)).toMatchObject({ asking: 'removed' });
  },
);

test('a block that it took out does not return with the proof of a validator that lagged behind', async () => {
  const { allow } = ordering();
  const policy = committedPolicy();
  const agent = await home.begin();
  await agent.receive(updateOf(policy), updateOf(allow('free', host, 2)));
  home.nowMs += 3000;
  await agent.receive(updateOf(policy, { commitProof: policy.later }, 'v2'));
  expect(await statusOf(agent)).toMatchObject({ [policy.policyId]: 'removed' });
});

test.each(['expired', 'was deleted'])(
  'an allowance that %s while the agent was away ends the older blocks, and no newer one',
  async (how) => {
    const { block, allow, removal } = ordering();
    const [known, missed] = [block('known', host), block('missed', host)];
    const free = allow('free', host, how === 'expired' ? 2 : 600);
    const back = removal('free', host);
    const after = block('after', host);
    const agent = await home.begin();
    await agent.receive(updateOf(known));
    home.nowMs = free.state.committedMs + 3000;
    const ending = how === 'expired' ? [] : [back];
    await agent.receive(updateOf(missed), updateOf(free), ...ending, updateOf(after));
    const expected = { known: 'removed', missed: 'removed', after: 'applied' };
    expect(await statusOf(agent)).toMatchObject(expected);
    await home.end();
    expect(await statusOf(await home.begin())).toMatchObject(expected);
  },
);

test.for<[string, Partial<PolicyRule>]>([
  ['a block', { guardrails: { ttl_seconds: 2 } }],
  [
    'an allowance for canaries',
    { action: 'allow', guardrails: { ttl_seconds: 2, canary_scope: true } },
  ],
  [
    'an allowance that needs approval',
    { action: 'allow', guardrails: { ttl_seconds: 2, approval_required: true } },
  ],
])('%s that expired while the agent was away ends no older block', async ([, rule]) => {
  const { block, order } = ordering();
  const before = block('before', host);
  const brief = order({ policy_id: 'brief', target: { ...host, scope: 'node' }, ...rule });
  const agent = await home.begin();
  await agent.receive(updateOf(before));
  home.nowMs = brief.state.committedMs + 3000;
  await agent.receive(updateOf(brief));
  expect(await statusOf(agent)).toMatchObject({ before: 'applied' });
});

test('a block that is read together with a later allowance never comes into force', async () => {
  const { block, allow } = ordering();
  const agent = await home.begin();
  await agent.receive(updateOf(block('before', host)), updateOf(allow('free', host)));
  expect(await viewsOf(agent, ['before'])).toMatchObject([{ status: 'removed', appliedAtMs: 0 }]);
  expect(agent.acks()).toEqual(['applied', 'failed allowed']);
});

test('a block stays ended if the agent dies right after saving the allowance and restarts after its end', async () => {
  const { block, allow } = ordering();
  const [before, free] = [block('before', host), allow('free', host, 2)];
  let saves = 0;
  const agent = await agentIn({
    ...{ dataDir: home.path, genesis, keyFile: `${home.path}/agent.pem`, netns: '' },
    now: () => home.nowMs,
    settings: { backend: 'noop' },
    diesBefore: ({ command }) => (command === 'save' ? saves++ : saves) === 2,
  });
  await agent.receive(updateOf(before));
  await expect(agent.receive(updateOf(free))).rejects.toThrow('dead');
  await agent.close();
  home.nowMs = free.state.expiresMs;
  expect(await statusOf(await home.begin())).toMatchObject({ before: 'removed' });
});

test.for([
  ['canary_scope', 'failed not-canary'],
  ['approval_required', 'failed approval-required'],
] as const)(
  'an allowance that %s keeps out of force ends no block of its batch',
  async ([field, ack]) => {
    const { block, order } = ordering();
    const before = block('before', host);
    const guardrails = { ttl_seconds: 600, [field]: true };
    const free = order({
      policy_id: 'free',
      action: 'allow',
      target: { ...host, scope: 'node' },
      guardrails,
    });
    const agent = await home.begin();
    await agent.receive(updateOf(before), updateOf(free));
    expect(agent.acks()).toEqual(['applied', ack]);
    expect(await statusOf(agent)).toMatchObject({ before: 'applied' });
  },
);
