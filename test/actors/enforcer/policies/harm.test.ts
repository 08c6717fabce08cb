/** What an agent says of a policy that it takes back is all that feedback has for its proposals. */
import { expect, test } from 'vitest';
import { NO_PACKETS } from '#actors/enforcer/backends/backend.ts';
import { approve } from '#actors/enforcer/guardrails/approvals.ts';
import { HARMS_CLIENTS } from '#proto/ack-codes.ts';
import { decodeAck } from '#proto/wire/ack.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedPolicy, updateOf } from '../policies.ts';

const policy = committedPolicy();
const home = agentHome(policy.state.committedMs + 100);
const harm = { knownPackets: 5000, collateralPackets: 5000, strangersPerS: undefined };
const found = {
  ...{ missing: [], foreign: 0, outcomes: [], packets: NO_PACKETS },
  ...{ effects: new Map([[policy.policyId, harm]]), isEqual: true, fault: undefined },
};

test('the acknowledgement of a policy that hurt clients names its incident', async () => {
  const agent = await home.begin();
  await agent.receive(updateOf(policy));
  await agent.tell({ kind: 'reconciled', desired: [], found });
  expect(decodeAck(agent.published.at(-1)!)).toMatchObject({
    value: { errorCode: HARMS_CLIENTS, sourceEventId: policy.state.anomaly },
  });
});

test.each(['EMFILE', 'EIO'] as const)(
  'an approved policy is not taken back while the file of approvals gives %s',
  async (code) => {
    const agent = await home.begin();
    const approved = { id: policy.policyId, untilMs: policy.state.expiresMs, held: 'why' };
    approve(home.path, [approved], 'somebody', '', home.nowMs);
    await agent.tell({ kind: 'tick' });
    await agent.receive(updateOf(policy));
    await shortOfFiles('approvals.json', () => agent.tell({ kind: 'tick' }), code);
    await agent.tell({ kind: 'reconciled', desired: [], found });
    expect(agent.acks()).toEqual(['applied']);
  },
);

test('a policy that is removed still shows how many packets of known clients it stopped', async () => {
  const agent = await home.begin();
  await agent.receive(updateOf(policy));
  await agent.tell({ kind: 'reconciled', desired: [], found });
  await agent.receive(updateOf({ ...policy, ...policy.removed }, { action: 'remove' }));
  expect(await viewsOf(agent)).toMatchObject([{ status: 'removed', knownPackets: 5000 }]);
});
