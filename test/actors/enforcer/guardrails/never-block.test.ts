/** Behind NAT64, a protected IPv4 server has an IPv6 address as well. */
import { expect, test } from 'vitest';
import { config } from '#actors/enforcer/config.ts';
import { objectionTo } from '#actors/enforcer/decisions/precheck.ts';
import { exemptNetworks } from '#actors/enforcer/guardrails/exemptions.ts';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import { defaultNeverBlock } from '#proto/genesis.ts';
import { formatCidr } from '#proto/ip.ts';
import { agentHome } from '../agents.ts';
import { committedPolicy, genesis, updateOf } from '../policies.ts';

const neverBlock = ['198.51.100.0/24'];
const home = agentHome(committedPolicy().state.committedMs + 100);

test.each([
  ['64:ff9b::198.51.100.7', 'failed never-block'],
  ['64:ff9b::198.51.101.7', 'applied'],
])('with an IPv4 network in neverBlock, a block of %s is %s', async (ip, said) => {
  const policy = committedPolicy(ip);
  const agent = await home.begin({ neverBlock });
  await agent.receive(updateOf(policy));
  expect(agent.acks()).toEqual([said]);
  const agents = [{ path: 'enforcer', config: config.parse({ neverBlock }) }];
  const ordered = objectionTo(JSON.parse(policy.state.rule), 0, genesis, agents, NO_HOST);
  expect(ordered.ok).toBe(said === 'applied');
});

test('the networks that an operator has listed pass a rate limit at their translated addresses too', () => {
  const listed = { ...genesis, neverBlock: [...defaultNeverBlock, '192.0.2.7/32'] };
  expect(exemptNetworks(listed, neverBlock).map(formatCidr)).toEqual([
    ...['192.0.2.7/32', '198.51.100.0/24'],
    ...['64:ff9b::c000:207/128', '64:ff9b::c633:6400/120'],
  ]);
});
