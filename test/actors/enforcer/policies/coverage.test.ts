/** Coverage is the share of committed policies that are in force. An agent that enforces nothing must not report full coverage. */
import { expect, test } from 'vitest';
import type { Applied } from '#actors/enforcer/backends/backend.ts';
import type { Reconciled } from '#actors/enforcer/backends/reconciliation.ts';
import type { Agent } from '../../../integration/firewall/agent.ts';
import { entryOf } from '../../../integration/firewall/backends.ts';
import { agentHome } from '../agents.ts';
import { committedPolicy, updateOf } from '../policies.ts';

const policy = committedPolicy();
const { begin } = agentHome(policy.state.committedMs + 100);

const coverageOf = async (agent: Agent): Promise<number> => {
  await agent.tell({ kind: 'summary', replyTo: 0 as never });
  const [answer] = agent.replies() as readonly { readonly json: Uint8Array }[];
  return JSON.parse(new TextDecoder().decode(answer?.json)).coverage;
};

test('where the firewall cannot be reached nothing is covered, however often it is tried', async () => {
  const agent = await begin({ backend: 'nftables', netns: 'no-such-namespace' });
  expect(await coverageOf(agent)).toBe(1);
  await agent.receive(updateOf(policy));
  for (let k = 0; k < 3; k++) {
    await agent.tell({ kind: 'reconcile' });
    expect(await coverageOf(agent)).toBe(0);
  }
});

test('after a comparison what was missing and what could not be brought into force is not covered', async () => {
  const agent = await begin();
  const desired = [1, 2, 3, 4].map((k) => entryOf({ target: { ips: [`203.0.113.${k}`] } }));
  const packets = { drop: 0, reject: 0, rate_limit: 0, dry_run: 0 };
  const shown = async (missing: number, failed: number): Promise<number> => {
    const outcomes = desired.map(({ id }, k): Applied => {
      if (k >= failed) return { id, ok: true, reason: '' };
      return { id, ok: false, code: 'rejected', reason: 'busy' };
    });
    const found: Reconciled = {
      ...{ missing: desired.slice(0, missing), foreign: 0, outcomes, packets, effects: new Map() },
      ...{ isEqual: false, fault: undefined },
    };
    await agent.tell({ kind: 'reconciled', desired, found });
    return coverageOf(agent);
  };
  expect([await shown(0, 0), await shown(1, 0), await shown(0, 4)]).toEqual([1, 0.75, 0]);
  expect([await shown(2, 1), await shown(1, 3)]).toEqual([0.5, 0.25]);
});
