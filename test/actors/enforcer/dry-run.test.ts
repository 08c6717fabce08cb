/** A dry run of an order reports the problems that a real run would have. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { engageBrake } from '#actors/enforcer/brake/file.ts';
import { decisions } from '#actors/enforcer/decisions/command.ts';
import { openDisk } from '#actors/enforcer/store/agent-store.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { err, ok } from '#proto/result.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import type { CliIo } from '#runtime/cli/command.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { chainOf } from '#test/kit/chain/chain.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { policyTx, ruleOf } from '#test/kit/chain/messages.ts';
import { openOrderBus } from './order-bus.ts';
import { genesis, provenBlock, updateOf } from './policies.ts';

const OPERATOR_SEED = 12;
const ADDRESS = '198.51.100.7';
const HOST = { ips: [ADDRESS] };
const NETWORK = { cidrs: ['198.51.100.0/24'] };

/** A node with one agent, and a bus on which the test commits policies. */
const site = (config = {}, on = genesis) => {
  vi.useFakeTimers({ toFake: ['Date'], now: genesis.timeMs + 2000 });
  const bus = openOrderBus();
  onTestFinished(async () => {
    vi.useRealTimers();
    await bus.close();
  });
  const dataDir = freshFolder();
  const { node } = portOf(dataDir, on, []);
  const key = writeKeyFile(dataDir, 'operator', OPERATOR_SEED);
  const actors = [{ actor: 'enforcer', path: 'enforcer', config }];
  const view = { node: { ...node, dataDir }, genesis: node.genesis, actors };
  const chain = chainOf(on);
  let counter = 0;
  const commit = async (id: string, action: PolicyRule['action'], target: PolicyRule['target']) => {
    const tx = policyTx({ policy_id: id, action, target }, { counter: ++counter });
    const value = updateOf(provenBlock(chain, tx), {
      action: action === 'remove' ? action : 'add',
    });
    await bus.publish([{ topic: TOPICS.policyUpdates, key: '', value, headers: {} }]);
  };
  /** A bus that commits an order at once, and from then on answers for the ends of a topic with `ends`. */
  const failingAfterOrder = (ends: Bus['ends']): Partial<CliIo> => {
    const own: { -readonly [K in keyof Bus]: Bus[K] } = { ...bus, close: async () => undefined };
    own.publish = async (batch) => {
      const value = updateOf(provenBlock(chain, { kind: 'policy', bytes: batch[0]!.value }));
      own.ends = ends;
      await bus.publish([{ topic: TOPICS.policyUpdates, key: '', value, headers: {} }]);
      return bus.publish(batch);
    };
    return { bus: async () => ok(own) };
  };
  const run = async (words: string, over: Partial<CliIo> = {}) => {
    const [verb = '', ...rest] = words.split(' ');
    const lines: string[] = [];
    const print = (text: string): void => void lines.push(text);
    const code = await decisions.run([verb, 't.yaml', ...rest, '--key', key], {
      ...{ json: false, out: print, err: print },
      topology: async () => view as unknown as TopologyView,
      bus: async () => ok({ ...bus, close: async () => undefined }),
      ...over,
    });
    return { code, said: lines.join('\n'), last: lines.at(-1)! };
  };
  const dry = (words: string, over: Partial<CliIo> = {}) => run(`${words} --dry-run`, over);
  return { dataDir, commit, failingAfterOrder, run, dry };
};

test('a block that touches an allowance fails and names it, until the allowance is removed', async () => {
  const { commit, dry } = site();
  await commit('partner', 'allow', HOST);
  for (const words of [`--block ${ADDRESS}`, '--cidr 198.51.100.0/24 --action rate_limit']) {
    const { code, said } = await dry(`add ${words}`);
    expect([code, said]).toEqual([1, expect.stringMatching(/^error: allowed: .*which partner/)]);
  }
  expect((await dry('add --block 198.51.100.8')).code).toBe(0);
  expect((await dry(`allow ${ADDRESS}`)).code).toBe(0);
  await commit('partner', 'remove', HOST);
  expect((await dry(`add --block ${ADDRESS}`)).code).toBe(0);
});

test('without a bus it shows the rule, and says what it could not check', async () => {
  const over = { json: true, bus: async () => err('no node runs') };
  const { code, last } = await site().dry(`add --block ${ADDRESS}`, over);
  const warnings = [expect.stringMatching(/not checked.*no node runs/)];
  expect([code, JSON.parse(last)]).toMatchObject([0, { ok: true, rules: [{}], warnings }]);
});

const never = (): Promise<never> => new Promise(() => undefined);

test('it waits for a silent bus no longer than --wait', async () => {
  const { code, said } = await site().dry(`add --block ${ADDRESS} --wait 100ms`, { bus: never });
  expect([code, said]).toEqual([0, expect.stringMatching(/not checked.*no answer within 100 ms/)]);
});

test('a committed allowance succeeds if the bus then falls silent, and says what it could not check', async () => {
  const { run, failingAfterOrder } = site();
  const { code, said } = await run(`allow ${ADDRESS} --wait 100ms`, failingAfterOrder(never));
  expect([code, said]).toEqual([0, expect.stringMatching(/committed.*\nwarning: .*not checked/s)]);
});

const storeOnePolicy = (dataDir: string): void => {
  mkdirSync(path.join(dataDir, 'enforcer'));
  const disk = openDisk(path.join(dataDir, 'enforcer', 'enforcer.sqlite'), () => {});
  const entry = {
    ...{ id: 'one', status: 'applied' as const, rule: ruleOf({}), ruleHash: '', reason: '' },
    ...{ committedMs: 0, expiresMs: Date.now() + 1000, appliedAtMs: 0, endedAtMs: 0 },
    ...{ height: 1, anchorHeight: 1, anchorHash: '', anomaly: '', turn: 0 },
  };
  disk.save({ entries: [entry], acks: [], forgotten: [], admitted: [], positions: [] });
  disk.close();
};

test('where the chain is as full as the agent, it warns of a refusal and promises no approval', async () => {
  const { dataDir, dry } = site({ activeMax: 1 }, testGenesis({ activePoliciesMax: 1 }));
  storeOnePolicy(dataDir);
  expect((await dry(`add --block ${ADDRESS}`)).said.match(/^warning.*/gm)).toEqual([
    expect.stringContaining('the validators would refuse it (too-many-active'),
  ]);
});

test('it warns of an agent that would hold the block, but not an allowance', async () => {
  const { dataDir, dry } = site({ activeMax: 1 });
  const block = async () => (await dry(`add --block ${ADDRESS}`)).said;
  expect(await block()).not.toContain('warning');
  engageBrake(dataDir, { atMs: Date.now(), untilMs: Date.now() + 1000, by: 'ada', reason: '' });
  expect(await block()).toContain('warning: enforcer would hold it (panic)');
  storeOnePolicy(dataDir);
  expect(await block()).toContain('would hold it (too-many-active: 1 of at most 1)');
  expect((await dry(`allow ${ADDRESS}`)).said).not.toContain('warning');
  writeFileSync(path.join(dataDir, 'enforcer', 'enforcer.sqlite'), new Uint8Array(8192));
  expect(await block()).toMatch(/not known whether enforcer.*1 would be signed/s);
  const stopped = await site({ killSwitch: true }).dry(`add --block ${ADDRESS}`);
  expect(stopped.said).toContain('would hold it (kill-switch)');
});

test('an allowance warns of the blocks that it ends for other addresses too', async () => {
  const { commit, dry } = site();
  await commit('same', 'drop', HOST);
  await commit('network', 'drop', NETWORK);
  await commit('pair', 'drop', { ips: [ADDRESS, '203.0.113.9'] });
  expect((await dry(`allow ${ADDRESS}`)).said.match(/^warning.*/gm)).toEqual([
    expect.stringMatching(/whole of network .*198.51.100.0\/24/),
    expect.stringMatching(/whole of pair .*also for 203.0.113.9\/32;/),
  ]);
  expect((await dry('allow 198.51.100.0/24 203.0.113.9')).said).not.toContain('warning');
  await commit('earlier', 'allow', HOST);
  expect((await dry(`allow ${ADDRESS}`)).said).not.toContain('warning');
});

test('a removal lists what would still block the address', async () => {
  const { commit, dry } = site();
  await commit('same', 'drop', HOST);
  await commit('network', 'drop', NETWORK);
  expect((await dry(`delete ${ADDRESS}`)).said).toContain('still in force: network (drop 198.51');
  const { last } = await dry(`delete ${ADDRESS}`, { json: true });
  expect(JSON.parse(last)).toMatchObject({ dryRun: true, stillInForce: [{ policyId: 'network' }] });
});

test('the protections of this host do not refuse an order for an agent that protects pods', async () => {
  vi.stubEnv('SSH_CONNECTION', `${ADDRESS} 40000 192.0.2.1 22`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const kubernetes = { namespaces: ['web'], clusterNetworks: ['10.244.0.0/16'] };
  const { dry } = site({ backend: 'kubernetes', kubernetes });
  expect((await dry(`add --block ${ADDRESS}`)).last).toBe('1 would be signed and published');
});

test('a failsafe port is said to stay open however its protocol is written', async () => {
  const { dry } = site();
  for (const protocol of ['TCP', '6', 'any', 'udp']) {
    const { said } = await dry(`add --block ${ADDRESS} --ports 22 --protocol ${protocol}`);
    expect(said.includes('tcp/22 stays open'), protocol).toBe(protocol !== 'udp');
  }
});

test('an order with ports warns of the protocols that have none', async () => {
  const { dry } = site();
  const said = async (words: string) => (await dry(`add --block ${ADDRESS} ${words}`)).said;
  expect(await said('--protocol tcp,icmp,47 --ports 80')).toContain('leaves out icmp, 47,');
  expect(await said('--protocol tcp,icmp')).not.toContain('leaves out');
  expect(await said('--protocol any --ports 80')).not.toContain('leaves out');
});
