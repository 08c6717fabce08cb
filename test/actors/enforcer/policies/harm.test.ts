/** What an agent says of a policy that it takes back is all that feedback has for its proposals. */
import { expect, test } from 'vitest';
import { NO_PACKETS } from '#actors/enforcer/backends/backend.ts';
import { HARMS_CLIENTS } from '#proto/ack-codes.ts';
import { decodeAck } from '#proto/wire/ack.ts';
import { agentHome } from '../agents.ts';
import { committedPolicy, updateOf } from '../policies.ts';

const policy = committedPolicy();
const home = agentHome(policy.state.committedMs + 100);

test('the acknowledgement of a policy that hurt clients names its incident', async () => {
  const agent = await home.begin();
  await agent.receive(updateOf(policy));
  const harm = { knownPackets: 5000, collateralPackets: 5000, strangersPerS: undefined };
  const found = {
    ...{ missing: [], foreign: 0, outcomes: [], packets: NO_PACKETS },
    ...{ effects: new Map([[policy.policyId, harm]]), isEqual: true, fault: undefined },
  };
  await agent.tell({ kind: 'reconciled', desired: [], found });
  expect(decodeAck(agent.published.at(-1)!)).toMatchObject({
    value: { errorCode: HARMS_CLIENTS, sourceEventId: policy.state.anomaly },
  });
});
