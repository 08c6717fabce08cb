import { expect, test } from 'vitest';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, updateOf } from '../policies.ts';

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
