/** An agent that is given a new chain, and keeps the data folder that it had on the old one. */
import { expect, test } from 'vitest';
import type { PolicyRule } from '#proto/policy.ts';
import { chainOf } from '#test/kit/chain/chain.ts';
import { policyTx } from '#test/kit/chain/messages.ts';
import { agentHome, viewsOf } from './agents.ts';
import { committedPolicy, genesis, provenBlock, updateOf } from './policies.ts';

const ADDRESS = '198.51.100.7';
const home = agentHome(genesis.timeMs + 20_000);
const next = { ...genesis, chainId: 'next', timeMs: genesis.timeMs + 10_000 };

const moved = async (...rules: readonly Partial<PolicyRule>[]) => {
  const chain = chainOf(genesis);
  const before = await home.begin();
  for (const [k, rule] of rules.entries()) {
    await before.receive(updateOf(provenBlock(chain, policyTx(rule, { counter: k + 1 }))));
  }
  await home.end();
  return home.begin({}, home.path, next);
};

test('policies of the old chain end, because no order on the new one could remove them', async () => {
  const guardrails = { ttl_seconds: 600, approval_required: true };
  const agent = await moved({ policy_id: 'block' }, { policy_id: 'held', guardrails });
  expect((await viewsOf(agent)).map(({ status }) => status)).toEqual(['removed', 'removed']);
  expect(agent.acks()).toEqual(['failed proof-chain', 'failed proof-chain']);
});

test('an allowance of the old chain does not refuse the blocks of the new one', async () => {
  const agent = await moved({ action: 'allow', target: { ips: [ADDRESS] } });
  await agent.receive(updateOf(committedPolicy(ADDRESS, next)));
  expect(agent.acks().at(-1)).toBe('applied');
});

// A detector that reads the same recording with the same key causes the same ids, and other producers choose theirs.
test.for([
  ['the same height', 1],
  ['a greater height', 3],
] as const)('a policy is enforced although the old chain had its id at %s', async ([, height]) => {
  const others = Array.from({ length: height - 1 }, (_, k) => ({ policy_id: `other-${k}` }));
  const agent = await moved(...others, { policy_id: 'again' });
  const update = updateOf(provenBlock(chainOf(next), policyTx({ policy_id: 'again' })));
  await agent.receive(update);
  await agent.receive(update);
  expect(agent.acks().slice(height)).toEqual(['applied']);
  await home.end();
  const restarted = await home.begin({}, home.path, next);
  expect(await viewsOf(restarted, ['again'])).toMatchObject([{ status: 'applied' }]);
});
