/** `explain` suggests no block that the chain or an agent would refuse, and says when an agent has refused one. */
import { expect, test } from 'vitest';
import { type Get, gather } from '#actors/ensemble/explain/asking.ts';
import { explain } from '#actors/ensemble/explain/explanation.ts';
import type { KnownAnomaly } from '#actors/ensemble/explain/known.ts';
import { explanationText } from '#actors/ensemble/explain/text.ts';
import {
  AT_MS,
  anomalyOf,
  ID,
  knownOf,
  POLICY,
  policyOf,
  SOURCE,
  TARGET,
} from './explained-incidents.ts';

/** `answers` has the API's other responses, by path without the query. */
const textOf = async (anomaly: KnownAnomaly, answers: object = {}): Promise<string> => {
  const bodies = new Map(Object.entries({ [`/anomalies/${ID}`]: anomaly, ...answers }));
  const get: Get = async (path) => {
    const body = bodies.get(path.split('?')[0]!);
    return { status: body === undefined ? 404 : 200, body };
  };
  const known = await gather(get, ID, AT_MS);
  if (!known.ok) throw new Error(known.error);
  return explanationText(explain(known.value, undefined));
};

const BLOCK = `--block ${SOURCE}`;
const NETWORK = '198.51.100.0/24';
const allowing = (active: boolean) => ({
  '/policies': { policies: [policyOf({ action: 'allow', targets: [NETWORK], active })] },
});

test.each(['never-block', 'allowed'])(
  'a refusal as %s rules out a block only if it was about the source',
  async (suppressed) => {
    const chain = { policy: null, suppressed };
    expect(await textOf(anomalyOf('port_scan', chain))).not.toContain(BLOCK);
    expect(await textOf(anomalyOf('malware_c2', chain))).toContain(BLOCK);
  },
);

test.each([
  ['the genesis', { '/genesis': { genesis: { neverBlock: [NETWORK] } } }, 'must never be blocked'],
  ['an allowance', allowing(true), 'an operator has allowed it'],
])('of a source that %s protects, it says so in place of a block', async (_, answers, why) => {
  const text = await textOf(anomalyOf('data_exfil'), answers);
  expect(text).not.toContain(BLOCK);
  expect(text).toMatch(new RegExp(`${SOURCE} cannot be blocked by hand: .*${why}`));
});

test('an allowed source is not suggested for a block while its victim is rate-limited', async () => {
  const limit = { [`/policies/${POLICY}`]: policyOf({ action: 'rate_limit', targets: [TARGET] }) };
  expect(await textOf(anomalyOf('dos'), limit)).toContain(BLOCK);
  expect(await textOf(anomalyOf('dos'), { ...limit, ...allowing(true) })).not.toContain(BLOCK);
});

test('a source that an agent has refused to block is not suggested when the policy is over', async () => {
  const acks = [{ agent: 'a', result: 'failed', code: 'never-block', reason: '', atMs: AT_MS }];
  const policy = policyOf({ active: false, status: 'expired', acks });
  const answers = { [`/policies/${POLICY}`]: policy };
  expect(await textOf(anomalyOf('port_scan'), answers)).not.toContain(BLOCK);
});

test('a source can be blocked again when its allowance has ended', async () => {
  const anomaly = anomalyOf('port_scan', { policy: null, suppressed: 'allowed' });
  expect(await textOf(anomaly, allowing(false))).toContain(BLOCK);
});

test.each(['never-block', 'allowed', 'low-confidence'])(
  'after a refusal as %s, no policy is said to have been possible for the same address',
  async (suppressed) => {
    for (const threat of ['port_scan', 'brute_force', 'malware_c2'] as const) {
      const text = await textOf(anomalyOf(threat, { policy: null, suppressed }));
      expect(text).not.toContain('the policy would have been');
    }
    const flood = await textOf(anomalyOf('dos', { policy: null, suppressed }));
    const other = 'the policy would have been rate_limit 192.0.2.10 instead of none';
    expect(flood.includes(other)).toBe(suppressed !== 'low-confidence');
  },
);

test('an agent is not said to have removed a policy that it has never enforced', () => {
  const textAt = (appliedAtMs: number) => {
    const enforcement = {
      status: 'removed',
      reason: 'admin-session',
      appliedAtMs,
      knownPackets: 0,
    };
    return explanationText(explain(knownOf({ policy: policyOf({ enforcement }) }), undefined));
  };
  expect(textAt(0)).toContain('has refused the policy (admin-session)');
  expect(textAt(AT_MS)).toContain('has removed the policy (admin-session)');
});

test('a policy that the agent has ended is not simply said to be in force', () => {
  const enforcement = { status: 'removed', reason: 'allowed', appliedAtMs: AT_MS, knownPackets: 0 };
  const text = explanationText(explain(knownOf({ policy: policyOf({ enforcement }) }), undefined));
  expect(text).not.toContain('It is in force');
  expect(text).toContain('for another 9 minutes, but the agent of this node does not enforce it.');
});

test('the answer to a policy is not shown as the answer to its removal', () => {
  const isMissed = (status: string, reason: string): boolean => {
    const acks = [{ agent: 'agent-2', result: 'applied', code: '', reason, atMs: AT_MS }];
    const policy = policyOf({ status, active: status === 'active', enforcement: null, acks });
    const text = explanationText(explain(knownOf({ policy }), undefined));
    return text.includes('It has not confirmed the removal.');
  };
  expect([isMissed('removed', ''), isMissed('removed', 'noop')]).toEqual([true, true]);
  expect([isMissed('removed', 'removed (noop)'), isMissed('active', '')]).toEqual([false, false]);
});

test('a policy that is held, has failed or was refused on arrival is not simply said to be in force', () => {
  const isInForce = (status: string | null, ...results: string[]): boolean => {
    const own = status === null ? null : { status, reason: '', appliedAtMs: 0, knownPackets: 0 };
    const acks = results.map((result) => ({ agent: 'a', result, code: '', reason: '', atMs: 1 }));
    const policy = policyOf({ enforcement: own, acks });
    return explanationText(explain(knownOf({ policy }), undefined)).includes('It is in force');
  };
  expect([isInForce('held'), isInForce('failed'), isInForce(null, 'failed')]).not.toContain(true);
  const fine = [
    isInForce(null),
    isInForce(null, 'failed', 'applied'),
    isInForce('applied', 'failed'),
  ];
  expect(fine).not.toContain(false);
});

test.each([
  ['tcp', 22, 'nftables', 'tcp/22 open on its own host'],
  ['udp', 68, 'kubernetes', 'udp/68 open on its pods'],
  ['udp', 22, 'nftables', undefined],
  ['tcp', 80, 'nftables', undefined],
  ['tcp', 22, 'noop', undefined],
])(
  'an attacked port is named if it is a failsafe port: %s/%i with %s',
  async (protocol, port, backend, said) => {
    const payload = { ...anomalyOf('port_scan').chain!.payload, protocol, dst_ports: [port] };
    const failsafePorts = [
      { protocol: 'tcp', from: 22, to: 22 },
      { protocol: 'udp', from: 67, to: 68 },
    ];
    const text = await textOf(anomalyOf('port_scan', { payload }), {
      [`/policies/${POLICY}`]: policyOf(),
      '/dashboard/overview': { enforcement: { backend, packets: {}, failsafePorts } },
    });
    expect(/ keeps (.*) \(failsafePorts\)/.exec(text)?.[1]).toBe(said);
  },
);
