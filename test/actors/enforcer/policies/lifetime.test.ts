import { expect, test } from 'vitest';
import { engageBrake, releaseBrake } from '#actors/enforcer/brake/file.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, orderedPolicy, updateOf } from '../policies.ts';

const policy = committedPolicy();
const { committedMs, expiresMs } = policy.state;
const home = agentHome(committedMs + 100);
const TICKS = 10;
const tickMs = (expiresMs - committedMs) / TICKS;

test('a policy ends after its lifetime although the clock was set back by hours, and stays ended', async () => {
  const agent = await home.begin({ tickMs });
  const status = async () => (await viewsOf(agent))[0]?.status;
  await agent.receive(updateOf(policy));
  home.nowMs -= 3 * 3_600_000;
  for (let k = 0; k <= TICKS; k++) {
    expect(await status()).toBe('applied');
    await agent.tell({ kind: 'tick' });
    home.nowMs += tickMs;
  }
  expect(await status()).toBe('expired');
  await agent.receive(updateOf(policy, {}, 'v2'));
  expect(await status()).toBe('expired');
});

test.each([
  ['just', 0],
  ['long', 3_600_000],
])(
  'a policy that has %s ended under the brake does not come back when the clock is set back',
  async (_, beyondMs) => {
    const startMs = home.nowMs;
    engageBrake(home.path, { atMs: startMs, untilMs: 2 * expiresMs, by: 'ada', reason: '' });
    const agent = await home.begin();
    await agent.receive(updateOf(policy));
    expect(agent.acks()).toEqual(['failed panic']);
    home.nowMs = expiresMs + beyondMs;
    await agent.tell({ kind: 'tick' });
    home.nowMs = startMs;
    releaseBrake(home.path, 'ada', startMs);
    await agent.tell({ kind: 'tick' });
    await agent.receive(updateOf(policy, {}, 'v2'));
    expect(agent.acks()).toEqual([]);
    await home.end();
    const restarted = await home.begin();
    expect(restarted.acks()).toEqual([]);
    expect(await viewsOf(restarted)).toMatchObject([{ status: 'expired' }]);
  },
);

test('a policy that has ended while it was held does not wait for approval again when the clock is set back', async () => {
  const startMs = home.nowMs;
  const { added } = orderedPolicy({ guardrails: { ttl_seconds: 600, approval_required: true } });
  const agent = await home.begin();
  await agent.receive(updateOf(added));
  await agent.tell({ kind: 'tick' });
  expect(agent.facts.get('unenforced')).toMatch(/^held/);
  home.nowMs = added.state.expiresMs;
  await agent.tell({ kind: 'tick' });
  expect(await viewsOf(agent)).toMatchObject([{ status: 'held' }]);
  await home.end();
  home.nowMs = startMs;
  const restarted = await home.begin();
  expect(restarted.facts.get('unenforced')).toBe('');
  expect(await viewsOf(restarted)).toMatchObject([{ status: 'expired' }]);
});
