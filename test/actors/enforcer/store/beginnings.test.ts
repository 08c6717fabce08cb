/** An agent resumes from the position in its own store, not from a consumer group's offset, which others may have moved. */
import path from 'node:path';
import { expect, test } from 'vitest';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, orderedPolicy, updateOf } from '../policies.ts';

const policy = committedPolicy();
const home = agentHome(policy.state.committedMs + 100);
const { begin } = home;

test('a new agent reads from the beginning of the topic, a restarted one where what it did is durable', async () => {
  const first = await begin();
  expect(first.readsFrom()).toEqual([BEGINNING]);
  await first.receive(updateOf(policy), updateOf(policy, {}, 'v2'));
  await home.end();
  expect((await begin()).readsFrom()).toEqual([2]);
  const other = await begin({}, path.join(home.path, 'other'));
  expect(other.readsFrom()).toEqual([BEGINNING]);
});

test('what was over before it began an agent passes over without a word, and enforces what is in force', async () => {
  home.nowMs = policy.state.expiresMs;
  const agent = await begin();
  const removed = { ...policy, ...policy.removed };
  await agent.receive(updateOf(policy), updateOf(removed, { action: 'remove' }));
  expect(agent.acks()).toEqual([]);
  const long = orderedPolicy({ guardrails: { ttl_seconds: 86_400 } }).added;
  await agent.receive(updateOf(long));
  expect(agent.acks()).toEqual(['applied']);
  expect(await viewsOf(agent)).toMatchObject([{ id: long.policyId, status: 'applied' }]);
});

test('what came and went while it was away an agent says it has missed', async () => {
  await begin();
  await home.end();
  home.nowMs = policy.state.expiresMs;
  const agent = await begin();
  await agent.receive(updateOf(policy));
  expect(agent.acks()).toEqual(['failed expired']);
});

test('a clock that was ahead when an agent began hides nothing that is in force', async () => {
  home.nowMs += 1e12;
  await begin();
  await home.end();
  home.nowMs -= 1e12;
  const agent = await begin();
  await agent.receive(updateOf(policy));
  expect(agent.acks()).toEqual(['applied']);
});
