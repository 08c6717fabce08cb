/** Until an agent has surveyed its host, it blocks nothing and says why. It applies the waiting policies afterwards. */
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { approval } from '#actors/enforcer/decisions/approve.ts';
import { approve } from '#actors/enforcer/guardrails/approvals.ts';
import { type HostNetwork, NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { openDisk } from '#actors/enforcer/store/agent-store.ts';
import { crypto } from '#native/crypto.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { hostCidr, parseIp } from '#proto/ip.ts';
import type { CliIo } from '#runtime/cli/command.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import type { Agent } from '../../../integration/firewall/agent.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, genesis, orderedPolicy, updateOf } from '../policies.ts';

const policy = committedPolicy();
const home = agentHome(policy.state.committedMs + 100);
const { begin } = home;
const unseen: HostNetwork = { ...NO_HOST, unseen: 'ip is not on the PATH: install iproute2' };
const look = (agent: Agent, host: HostNetwork): Promise<void> =>
  agent.tell({ kind: 'surveyed', host });
const statusOf = async (agent: Agent) =>
  (await viewsOf(agent)).map(({ status, reason }) => `${status} ${reason}`);

test('a policy fails with the remedy until the host is seen, then it comes into force', async () => {
  const agent = await begin();
  await look(agent, unseen);
  await agent.receive(updateOf(policy));
  expect(agent.acks()).toEqual(['failed host-unseen']);
  expect(await statusOf(agent)).toEqual([
    'held host-unseen: ip is not on the PATH: install iproute2',
  ]);
  await look(agent, unseen);
  expect(agent.acks()).toEqual([]);
  await look(agent, NO_HOST);
  expect(agent.acks()).toEqual(['applied']);
  expect(await statusOf(agent)).toEqual(['applied noop']);
});

test('what the agent cannot see of its host is in what it says of itself, until it can', async () => {
  const agent = await begin();
  const said = async (): Promise<unknown> => {
    await agent.tell({ kind: 'summary', replyTo: 0 as never });
    const [answer] = agent.replies() as readonly { readonly json: Uint8Array }[];
    return JSON.parse(new TextDecoder().decode(answer?.json)).limitations;
  };
  await look(agent, { ...NO_HOST, limitations: ['ssh sessions cannot be seen'] });
  expect(await said()).toEqual(['ssh sessions cannot be seen']);
  await look(agent, NO_HOST);
  expect(await said()).toEqual([]);
});

test('what the first look forbids is refused then, and stays so', async () => {
  const agent = await begin();
  await look(agent, unseen);
  await agent.receive(updateOf(policy));
  const services = [hostCidr(parseIp('198.51.100.7')!)];
  await look(agent, { ...NO_HOST, services });
  await look(agent, NO_HOST);
  expect(agent.acks()).toEqual(['failed host-unseen', 'failed node-service']);
  expect(await viewsOf(agent)).toMatchObject([{ status: 'removed' }]);
});

test('what is approved while the host is unseen comes into force when it is seen', async () => {
  const { added } = orderedPolicy({ guardrails: { ttl_seconds: 600, approval_required: true } });
  const agent = await begin();
  await agent.receive(updateOf(added));
  await look(agent, unseen);
  const approved = { id: added.policyId, untilMs: added.state.expiresMs, held: '' };
  approve(home.path, [approved], 'somebody', '', home.nowMs);
  await agent.tell({ kind: 'tick' });
  await look(agent, NO_HOST);
  expect(agent.acks()).toEqual(['failed approval-required', 'failed host-unseen', 'applied']);
});

test('a restart that sees the host makes up for it, too', async () => {
  const before = await begin();
  await look(before, unseen);
  await before.receive(updateOf(policy));
  await home.end();
  const after = await begin();
  expect(after.acks()).toEqual(['applied']);
});

/** Makes the agent start on its store as it does with a real backend that cannot see the host. */
const reopenUnseen = async (agent: Agent, over: Partial<Entry> = {}): Promise<void> => {
  const disk = openDisk(path.join(home.path, 'enforcer', 'enforcer.sqlite'), () => {});
  const stored = disk.load(home.nowMs);
  disk.close();
  const entries = stored.entries.map((entry) => ({ ...entry, ...over }));
  const chain = { genesis, committee: genesisCommittee(genesis, crypto), pair: keys.enforcer };
  await agent.tell({ kind: 'opened', ...chain, ...stored, entries, acks: [], host: unseen });
};

test.each([
  ['applied', NO_HOST],
  ['failed default-gateway', { ...NO_HOST, gateways: [hostCidr(parseIp('198.51.100.7')!)] }],
])('a policy from a run with noop waits for the host, and is then %s', async (outcome, host) => {
  const agent = await begin();
  await agent.receive(updateOf(policy));
  await reopenUnseen(agent);
  expect(await statusOf(agent)).toEqual([expect.stringMatching(/^held host-unseen/)]);
  await look(agent, host);
  expect(agent.acks()).toEqual(['applied', 'failed host-unseen', outcome]);
  expect(new Set(agent.ackIds).size).toBe(3);
});

test('a policy from a run with noop is not counted against the limits a second time', async () => {
  const agent = await begin({ perMinuteMax: 2 });
  const [first, second] = ['first', 'second'].map((id) => {
    const guardrails = { ttl_seconds: 600, rate_limit: { window_s: 600, max_actions: 1 } };
    return updateOf(orderedPolicy({ policy_id: id, ...(id === 'first' && { guardrails }) }).added);
  });
  await agent.receive(first!);
  await reopenUnseen(agent);
  await look(agent, NO_HOST);
  await agent.receive(second!);
  expect(agent.acks()).toEqual(['applied', 'failed host-unseen', 'applied', 'applied']);
});

test('a policy from a run with noop under the brake waits for the host too, and is counted once', async () => {
  const agent = await begin({ killSwitch: true, perMinuteMax: 1 });
  await agent.receive(updateOf(policy));
  await reopenUnseen(agent);
  await look(agent, NO_HOST);
  expect(agent.acks()).toEqual(['failed kill-switch', 'failed host-unseen', 'failed kill-switch']);
});

test('a policy that a firewall has enforced stays over a restart that does not see the host', async () => {
  const agent = await begin();
  await agent.receive(updateOf(policy));
  await reopenUnseen(agent, { reason: '' });
  expect(await viewsOf(agent)).toMatchObject([{ status: 'applied' }]);
});

test('removals and dry runs wait for nothing, and what is in force stays', async () => {
  const agent = await begin();
  await agent.receive(updateOf(policy));
  await look(agent, unseen);
  const watched = orderedPolicy({ guardrails: { ttl_seconds: 60, dry_run: true } });
  await agent.receive(updateOf(watched.added));
  await agent.receive(watched.removal);
  expect(agent.acks()).toEqual(['applied', 'applied', 'applied']);
  expect(await statusOf(agent)).toContain('applied noop');
});

const approving = async (): Promise<string> => {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const actors = [{ actor: 'enforcer', path: 'enforcer', config: {} }];
  const view = { node: { dataDir: home.path }, actors } as unknown as TopologyView;
  const io = { json: false, out: print, err: print, topology: async () => view };
  const clock = vi.spyOn(Date, 'now').mockReturnValue(home.nowMs);
  onTestFinished(() => clock.mockRestore());
  expect(await approval.run(['t.yaml', '--all'], io as unknown as CliIo)).toBe(0);
  return lines.join('\n');
};

test('approve says when nothing is held, and that a policy goes on waiting for the host', async () => {
  const agent = await begin();
  expect.soft(await approving()).toContain('holds no policy');
  await look(agent, unseen);
  await agent.receive(updateOf(policy));
  expect(await approving()).toMatch(/approved \(was held: host-unseen.*\n.*stays held.*iproute2/);
});

test.each([
  ['in force', NO_HOST],
  ['held for the host', unseen],
])('a policy that is %s and then forbidden is listed with what forbids it', async (_, host) => {
  const agent = await begin();
  await look(agent, host);
  await agent.receive(updateOf(policy));
  await look(agent, { ...NO_HOST, services: [hostCidr(parseIp('198.51.100.7')!)] });
  await home.end();
  expect(await statusOf(await begin())).toEqual([expect.stringMatching(/^removed node-service: /)]);
});

test('a later proof of a policy that has failed does not make it wait for the host', async () => {
  const agent = await begin({ killSwitch: true });
  await agent.receive(updateOf(policy));
  await look(agent, unseen);
  await agent.receive(updateOf(policy, { commitProof: policy.later }, 'v2'));
  expect(agent.acks()).toEqual(['failed kill-switch', 'failed kill-switch']);
});
