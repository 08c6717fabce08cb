/** An agent enforces for pods the policies that a real node has committed. They are read from its disk with their original proofs. */
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readGenesisFile } from '#actors/replica/genesis-create.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { decodeControl } from '#proto/wire/control.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { calmRun } from '#test/kit/node/calm-run.ts';
import { topicOf } from '#test/kit/node/fates.ts';
import { agentIn } from '../firewall/agent.ts';
import { CLUSTER_NETWORKS, type Setting, setting } from './setting.ts';

let world: Setting;
beforeEach(async () => {
  world = await setting();
});
afterEach(() => world.close());

test('attackers are shut out of the pods; what a NetworkPolicy cannot do is acknowledged as not-enforceable', async () => {
  const { dataDir } = await calmRun();
  const genesis = readGenesisFile(path.join(dataDir, 'genesis.json'));
  if (!genesis.ok) throw new Error(genesis.error);
  const told = topicOf(dataDir, TOPICS.policyUpdates).map(({ value }) => {
    const event = decodeControl('policy-update', value);
    if (!event.ok) throw new Error(event.error.detail);
    const rule = JSON.parse(Buffer.from(event.value.ruleData).toString()) as PolicyRule;
    const { policyId, timestamp } = event.value;
    return { policyId, value, rule, atMs: timestamp * 1000 };
  });
  // On a busy machine several validators publish the same policy, which is acknowledged only once.
  const updates = [...new Map(told.map((one) => [one.policyId, one])).values()];
  const dropped = updates.flatMap(({ rule }) => (rule.action === 'drop' ? rule.target.ips! : []));
  // The settings will declare the first address to be one of the cluster's own.
  const [own, ...others] = dropped;
  expect(others.length).toBeGreaterThan(1);
  expect(dropped.length).toBeLessThan(updates.length);
  const agent = await agentIn({
    dataDir: world.folder,
    genesis: genesis.value,
    keyFile: path.join(dataDir, 'keys', 'enforcer.pem'),
    netns: '',
    now: () => Math.max(...updates.map(({ atMs }) => atMs)),
    settings: {
      backend: 'kubernetes',
      kubernetes: {
        kubeconfig: world.api.kubeconfig(world.folder),
        namespaces: ['web'],
        podLabels: { app: 'web' },
        clusterNetworks: [...CLUSTER_NETWORKS, `${own}/32`],
      },
    },
  });
  await agent.receive(...updates.map(({ value }) => value));
  expect(dropped.filter((one) => !world.reaches(one))).toEqual(others);
  // This address is in none of the attackers' networks.
  expect(world.reaches('198.51.100.9')).toBe(true);
  const acks = agent.acks().toSorted();
  const refused = updates.length - others.length;
  expect(acks).toEqual([
    ...others.map(() => 'applied'),
    ...Array<string>(refused).fill('failed not-enforceable'),
  ]);
  await agent.close();
});
