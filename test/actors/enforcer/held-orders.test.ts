/** What the commands say of an order that is committed, and that a real agent holds back. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { orderOutcome } from '#actors/api/schemas/orders.ts';
import type { EnforcerConfig } from '#actors/enforcer/config.ts';
import { addition, allowance } from '#actors/enforcer/decisions/rule.ts';
import { freshStamp } from '#actors/enforcer/decisions/signing.ts';
import { submitOrders } from '#actors/enforcer/decisions/submission.ts';
import type { Self } from '#actors/enforcer/state.ts';
import { crypto } from '#native/crypto.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { err, type Result } from '#proto/result.ts';
import { roleBook } from '#proto/roles.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import type { CliIo } from '#runtime/cli/command.ts';
import { chainOf } from '#test/kit/chain/chain.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { agentHome, viewsOf } from './agents.ts';
import { openOrderBus } from './order-bus.ts';
import { genesis, provenBlock, updateOf } from './policies.ts';

const ENFORCER_SEED = 13;
const WAIT_MS = 30_000;
const PULL: Self = {
  kind: 'brake',
  lastsS: 60,
  by: 'anna',
  reason: 'lockout',
  replyTo: 0 as never,
};
const RELEASE: Self = { kind: 'release', by: 'anna', replyTo: 0 as never };

const home = agentHome(genesis.timeMs + 10_000);
const trust = { committee: genesisCommittee(genesis, crypto), crypto };
const chainTrust = { trust, roles: roleBook(genesis) };
const operator = { genesis, chainTrust, key: keys.operator, keyFile: '' };
let embedded: Bus;

beforeEach(() => {
  // A command timestamps its order with the system clock, which must match the test chain's time.
  vi.useFakeTimers({ toFake: ['Date'], now: genesis.timeMs });
  embedded = openOrderBus();
});
afterEach(async () => {
  vi.useRealTimers();
  await embedded.close();
});

const ruleIn = (made: Result<PolicyRule, string>): PolicyRule =>
  made.ok ? made.value : expect.unreachable(made.error);
const block = (address: string): PolicyRule =>
  ruleIn(addition({ block: [address] }, { ...freshStamp(), ttlS: 600 }));
const allow = (address: string): PolicyRule =>
  ruleIn(allowance([address], { ...freshStamp(), ttlS: 600 }));

type Said = { readonly code: number; readonly out: string };

/** A chain that commits each order as it is published, and one agent that answers it. */
const site = async (settings: Partial<EnforcerConfig> = {}) => {
  const key = writeKeyFile(home.path, 'enforcer', ENFORCER_SEED);
  const agent = await home.begin({ key, instance: 'agent-1', ...settings });
  const chain = chainOf(genesis);
  const put = (topic: string, value: Uint8Array) =>
    embedded.publish([{ topic, key: '', value, headers: {} }]);
  const publish: Bus['publish'] = async (records) => {
    const update = updateOf(provenBlock(chain, { kind: 'policy', bytes: records[0]!.value }));
    const before = agent.published.length;
    await put(TOPICS.policyUpdates, update);
    await agent.receive(update);
    for (const ack of agent.published.slice(before)) await put(TOPICS.policyAcks, ack);
    return embedded.publish(records);
  };
  const order = async (rule: PolicyRule, json = false): Promise<Said> => {
    const lines: string[] = [];
    const io: CliIo = {
      ...{ json, out: (text) => void lines.push(text), err: expect.unreachable },
      ...{ topology: async () => undefined, bus: async () => err('the test has given one') },
    };
    const code = await submitOrders(io, { ...embedded, publish }, operator, [rule], WAIT_MS);
    return { code, out: lines.join('\n') };
  };
  return { agent, order };
};

test('a block beyond a cap of the agent is said to be held, with the command that approves it', async () => {
  const { agent, order } = await site({ activeMax: 1 });
  expect((await order(block('198.51.100.7'))).code).toBe(0);
  const beyond = block('198.51.100.8');
  const { code, out } = await order(beyond);
  expect((await viewsOf(agent)).map(({ status }) => status).sort()).toEqual(['applied', 'held']);
  expect(out).toContain('agent-1: held (too-many-active: 1 of at most 1)');
  expect(out).toContain(`node runtime decisions approve <topology> ${beyond.policy_id}`);
  expect(out).not.toContain('failed');
  // Nothing is blocked yet, so the exit code must not tell a script that it is.
  expect(code).toBe(1);
});

test('a block under the brake is said to be held until that ends, and then it is in force', async () => {
  const { agent, order } = await site();
  await agent.tell(PULL);
  const { code, out } = await order(block('198.51.100.7'));
  expect(out).toMatch(/agent-1: held \(panic: panic by anna until .*: lockout\)/);
  expect(out).toContain('node runtime panic <topology> --end');
  expect([code, out]).toEqual([1, expect.not.stringMatching(/failed|approve/)]);
  await agent.tell(RELEASE);
  agent.replies();
  expect(await viewsOf(agent)).toMatchObject([{ status: 'applied' }]);
});

test('JSON keeps the words of the agent, and says beside them what holds the order', async () => {
  const { order } = await site({ killSwitch: true });
  const said = orderOutcome.parse(JSON.parse((await order(block('198.51.100.7'), true)).out));
  const remedy = expect.stringContaining('enforcer.killSwitch');
  const ack = { result: 'failed', code: 'kill-switch', heldBy: 'brake', remedy };
  expect(said).toMatchObject({ ok: false, decisions: [{ fate: 'committed', acks: [ack] }] });
});

test('what an agent refuses for good has failed', async () => {
  const { order } = await site({ neverBlock: ['198.51.100.0/24'] });
  const { code, out } = await order(block('198.51.100.7'));
  expect([code, out]).toEqual([1, expect.stringMatching(/agent-1: failed \(never-block: .*\)$/)]);
});

test('an allowance under the brake succeeds, and what it lifts does not come back after the brake', async () => {
  const { agent, order } = await site();
  await order(block('198.51.100.7'));
  await agent.tell(PULL);
  const { code, out } = await order(allow('198.51.100.7'));
  await agent.tell(RELEASE);
  agent.replies();
  const standing = (await viewsOf(agent)).map(({ action, status }) => `${action} ${status}`);
  expect(standing.sort()).toEqual(['allow applied', 'drop removed']);
  expect(code).toBe(0);
  expect(out).toMatch(/committed at height \d+\n {2}agent-1: held \(panic: /);
  expect(out).toContain('the allowance stands: this agent blocks nobody while its brake is on');
});

test('in JSON an allowance under the brake is ok, and still says that the brake holds it', async () => {
  const { order } = await site({ killSwitch: true });
  const { code, out } = await order(allow('198.51.100.7'), true);
  const acks = [{ result: 'failed', code: 'kill-switch', heldBy: 'brake' }];
  expect(orderOutcome.parse(JSON.parse(out))).toMatchObject({ ok: true, decisions: [{ acks }] });
  expect(code).toBe(0);
});

test('an allowance that an agent refuses is no success, brake or not', async () => {
  const { order } = await site({ killSwitch: true });
  const rule = allow('198.51.100.7');
  const { code, out } = await order({
    ...rule,
    target: { ...rule.target, scope: 'cluster' },
    guardrails: { ...rule.guardrails, canary_scope: true },
  });
  expect([code, out]).toEqual([1, expect.stringContaining('failed (not-canary')]);
});

test('a brake that was pulled without a reason is described without one', async () => {
  const { agent, order } = await site();
  await agent.tell({ ...PULL, reason: '' });
  expect((await order(block('198.51.100.7'))).out).toMatch(/panic by anna until \S+Z\)/);
});
