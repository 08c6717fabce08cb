/** The texts that the dashboard derives from the API's data. */
import { expect, test } from 'vitest';
import { type Answering, attacksOf, type Reported } from '#actors/dashboard/page/words/attacks.ts';
import { deed } from '#actors/dashboard/page/words/deeds.ts';
import { ago, bytes, clockOf, figure, percent, span } from '#actors/dashboard/page/words/format.ts';
import { inForceSays } from '#actors/dashboard/page/words/in-force.ts';
import { newsOf } from '#actors/dashboard/page/words/news.ts';
import {
  type Enforcement,
  type Facts,
  headline,
  pullerOf,
} from '#actors/dashboard/page/words/now.ts';
import { offers } from '#actors/dashboard/page/words/offers.ts';
import { outcomeSays } from '#actors/dashboard/page/words/outcome.ts';
import { flowOf, standsStill } from '#actors/dashboard/page/words/rates.ts';
import { steady } from '#actors/dashboard/page/words/steady.ts';
import { policyState } from '#actors/dashboard/page/words/terms.ts';
import { answerOf, reasonOf, thingsIn, waitingOf } from '#actors/dashboard/page/words/waiting.ts';
import { wayOf } from '#actors/dashboard/page/words/way.ts';

const NOW = Date.UTC(2026, 11, 20, 14, 0, 0);
const names = ['v1', 'v2', 'v3', 'v4'];
const committee = (silent: readonly string[] = []) => ({
  committee: names.map((name) => ({ name, weight: 1, connected: !silent.includes(name) })),
  quorumWeight: 3,
  replicas: names.filter((name) => !silent.includes(name)).map((name) => ({ name, halted: false })),
  silent,
});
const agent = (over: Partial<Enforcement> = {}) => ({
  ...{ backend: 'nftables', coverage: 1, byStatus: {}, brake: null, fault: null, limitations: [] },
  ...over,
});
const report = (over: Partial<Reported> = {}): Reported => ({
  ...{ id: 'a', type: 'dos', srcIp: '203.0.113.9', dstIp: '10.0.0.1', severity: 5 },
  ...{ confidence: 0.9, detectedAtMs: NOW - 1000, state: 'COMMITTED', ...over },
});
const answer = (reason = '', over: Partial<Answering> = {}): Answering => ({
  ...{ id: 'p', action: 'drop', anomaly: 'a', targets: ['203.0.113.9'], active: true },
  ...{ direction: 'ingress', ports: [], protocols: [] },
  ...{ enforcement: { status: 'applied', reason }, ...over },
});
const said = (facts: Partial<Facts>): string =>
  headline({ nowMs: NOW, attacks: [], consensus: committee(), enforcement: agent(), ...facts })
    .map(({ text }) => text)
    .join(' ');

test('calm is said in four words', () => {
  expect(said({})).toBe('Nothing is under attack.');
});

test('an attack is told with what was done about it, and nobody calls watching blocking', () => {
  const attacks = attacksOf([report()], [answer()]);
  expect(said({ attacks })).toBe('One attack is under way. It is answered in the firewall.');
  expect(said({ attacks: attacksOf([report()], []) })).toBe(
    'One attack is under way. It is not answered yet.',
  );
  expect(said({ attacks, enforcement: agent({ backend: 'noop' }) })).toMatch(/Nothing is blocked/);
  const brake = { code: 'panic', said: 'a lockout', by: 'ann', sinceMs: null, untilMs: null };
  expect(said({ attacks, enforcement: agent({ brake }) })).toMatch(/the brake is on/);
  const failing = agent({ brake, fault: 'the API server does not answer' });
  expect(said({ attacks, enforcement: failing })).toMatch(/rules may still be in force/);
  expect(said({ attacks, enforcement: null })).toMatch(/not known/);
});

test('a policy that only observes answers no attack, even in a real firewall', () => {
  const attacks = attacksOf([report()], [answer('dry_run')]);
  expect(said({ attacks })).toBe('One attack is under way. It is not answered yet.');
});

test('of several attacks it says how many are answered', () => {
  const other = report({ id: 'b', srcIp: '203.0.113.10' });
  const attacks = attacksOf([report(), other], [answer()]);
  expect(said({ attacks })).toBe(
    'Two attacks are under way. One of them is answered in the firewall.',
  );
});

test('an attack whose answer is held back is told to whoever can let it go', () => {
  const held = answer('', { enforcement: { status: 'held', reason: 'too-many-active: 1 of 1' } });
  const attacks = attacksOf([report()], [held]);
  expect(said({ attacks })).toBe('One attack is under way. It waits for your approval.');
  const other = attacksOf([report({ id: 'b', srcIp: '203.0.113.10' })], []);
  expect(said({ attacks: [...attacks, ...other] })).toBe(
    'Two attacks are under way. None of them is answered yet. One waits for your approval.',
  );
});

test('a validator that was late once is not silent, and what was known a moment ago still holds', () => {
  const frame = (afterS: number, silent: readonly string[] | null, height: number | null = 7) => ({
    atMs: NOW + afterS * 1000,
    consensus: silent && { silent },
    height,
  });
  const silentIn = (...frames: readonly ReturnType<typeof frame>[]) =>
    steady(frames.at(-1)!, frames.slice(0, -1)).consensus?.silent;
  expect(silentIn(frame(0, ['v1']))).toEqual([]);
  expect(silentIn(frame(0, []), frame(2, ['v1']))).toEqual([]);
  expect(silentIn(frame(0, ['v1']), frame(3, []), frame(6, ['v1']))).toEqual([]);
  expect(silentIn(frame(0, ['v1']), frame(3, null), frame(6, ['v1', 'v2']))).toEqual(['v1']);
  expect(silentIn(frame(0, ['v1']), frame(20, ['v1', 'v2']))).toEqual(['v1']);
  expect(steady(frame(2, null, null), [frame(0, [])])).toEqual(frame(2, []));
  expect(steady(frame(20, null, null), [frame(0, [])])).toEqual(frame(20, null, null));
});

test('lists are asked for again when an agent changes its mind, and not at once', () => {
  const frame = (afterS: number, held: number) => ({
    atMs: NOW + afterS * 1000,
    stages: { detections: 3, committed: 3, policies: 2 },
    enforcement: { byStatus: { applied: 2 - held, held } },
  });
  const first = newsOf(newsOf(undefined, frame(0, 0)), frame(6, 0));
  expect(newsOf(first, frame(12, 0))).toBe(first);
  expect(newsOf(first, frame(8, 1))).toBe(first);
  expect(newsOf(first, frame(12, 1)).policies).not.toBe(first.policies);
  expect(newsOf(first, frame(12, 1)).reports).toBe(first.reports);
});

test('an attack that nobody has reported for two minutes is over', () => {
  const attacks = attacksOf([report({ detectedAtMs: NOW - 121_000 })], []);
  expect(said({ attacks })).toBe('Nothing is under attack.');
});

test('a lost quorum comes first, and a single silent validator is no alarm', () => {
  expect(said({ consensus: committee(['v3', 'v4']) })).toBe(
    'Two of four validators are silent: nothing new can be decided. Nothing is under attack.',
  );
  expect(said({ consensus: committee(['v4']) })).toBe('Nothing is under attack.');
});

test('what is not known is neither calm nor zero', () => {
  expect(said({ attacks: undefined })).toMatch(/not known to this node/);
});

test('reports of one attacker at one target are one attack, until a pause of ten minutes', () => {
  const reports = [0, 5000, 700_000].map((before, k) =>
    report({ id: `r${k}`, detectedAtMs: NOW - before, severity: 5 + k }),
  );
  const attacks = attacksOf(reports, []);
  expect(
    attacks.map(({ id, firstId, reports: n, severity }) => [id, firstId, n, severity]),
  ).toEqual([
    ['r0', 'r1', 2, 6],
    ['r2', 'r2', 1, 7],
  ]);
});

test('an agent that only shows what it would do has answered nothing', () => {
  const state = (policy: Answering) => attacksOf([report()], [policy])[0]?.state;
  expect(state(answer())).toBe('enforced');
  expect(state(answer('noop'))).toBe('watched');
  expect(state(answer('dry_run'))).toBe('watched');
  expect(state(answer('', { enforcement: { status: 'held', reason: 'cap' } }))).toBe('held');
  expect(state(answer('', { enforcement: null }))).toBe('agreed');
  expect(state(answer('', { active: false }))).toBe('open');
});

const LIMIT = { action: 'rate_limit', targets: ['10.0.0.1'] };
test.for<[string, string, Partial<Answering>, Partial<Reported>?]>([
  ['a block of its network', 'enforced', { targets: ['203.0.113.0/24'] }],
  ['a block of its IPv6 network', 'enforced', { targets: ['fd00::/64'] }, { srcIp: 'fd00::9' }],
  ['a block of another network', 'open', { targets: ['203.0.112.0/24'] }],
  ['an allowance', 'open', { action: 'allow' }],
  ['a block of one port', 'narrow', { ports: ['22'] }],
  ['a block of one protocol', 'narrow', { protocols: ['udp'] }],
  ['a block of what is sent to the attacker', 'open', { direction: 'egress' }],
  ['a block of what the victim sends', 'open', { targets: ['10.0.0.1'] }],
  ['a block of its destination', 'enforced', { targets: ['10.0.0.1'], direction: 'egress' }],
  ['the limit of an earlier report', 'enforced', { ...LIMIT, anomaly: 'old', ports: ['443'] }],
  ['a limit that is meant for floods', 'open', LIMIT, { type: 'brute_force' }],
])('an attack under %s is %s', ([, state, policy, attack]) => {
  const [one] = attacksOf([report(attack)], [answer('', { anomaly: '', ...policy })]);
  expect(one?.state).toBe(state);
});

test('what waits for a person names the harm, and nothing waits where all is well', () => {
  expect(waitingOf({ consensus: committee(), enforcement: agent() })).toEqual([]);
  const enforcement = agent({ byStatus: { applied: 4, held: 2, failed: 1 }, coverage: 0.5 });
  const all = waitingOf({ consensus: committee(['v2']), enforcement });
  expect(all.map(({ title }) => title)).toEqual([
    'A validator is silent: v2.',
    '2 policies wait for your approval.',
    '1 policy could not be put into force.',
  ]);
  expect(thingsIn(all)).toBe(4);
});

test('a brake is told in the words of who pulled it, and without the id of their request', () => {
  const brake = { code: 'panic', said: 'a lockout', by: 'ann', sinceMs: 0, untilMs: null };
  const [waits] = waitingOf({ consensus: null, enforcement: agent({ brake }) });
  expect(waits?.text).toBe('Nothing that was agreed on is enforced: a lockout');
  expect(pullerOf({ ...brake, by: 'API token from 127.0.0.1, request 5b1e-7' })).toBe(
    'API token from 127.0.0.1',
  );
});

test('why an agent holds a policy back follows "because"', () => {
  expect(reasonOf('too-many-active: 5 of at most 5')).toBe(
    'as many are in force as it allows (5 of at most 5)',
  );
  expect(reasonOf('approval-required: the policy itself asks for approval')).toBe(
    'the policy itself asks for approval',
  );
  expect(reasonOf('a text without a code')).toBe('a text without a code');
});

test('an agent that waits for a person has not failed, and one that fails says why', () => {
  const ack = { result: 'failed', code: 'too-many-active', reason: '6 of at most 6' };
  const why = 'as many are in force as it allows (6 of at most 6)';
  expect(answerOf(ack)).toEqual({ text: 'held back', why });
  expect(answerOf({ ...ack, code: 'backend' })).toEqual({ text: 'failed', why: '6 of at most 6' });
  for (const code of ['approval-required', 'too-many-peers', 'host-unseen', 'panic']) {
    expect(answerOf({ ...ack, code, reason: 'why' })).toEqual({ text: 'held back', why: 'why' });
  }
  const applied = { result: 'applied', code: '', reason: 'noop' };
  expect(answerOf(applied)).toEqual({ text: 'applied', why: 'touches no firewall' });
  expect(answerOf(applied, 'removed').why).toBe('has not confirmed the removal');
});

test('nobody calls blocked what is only watched, held, or behind the brake', () => {
  const byStatus = { applied: 5, held: 3 };
  const brake = { code: 'panic', said: '', by: 'ann', sinceMs: 0, untilMs: null };
  expect(inForceSays(8, null)).toBe('8 policies are agreed on.');
  expect(inForceSays(8, agent({ byStatus }))).toBe('5 policies are in force, 3 wait for you.');
  expect(inForceSays(8, agent({ byStatus, backend: 'noop' }))).toMatch(/^Nothing is blocked/);
  expect(inForceSays(8, agent({ byStatus, brake }))).toMatch(/^Nothing is blocked/);
  expect(inForceSays(8, agent({ brake, fault: 'nft failed' }))).toMatch(/may still be in force/);
});

test('the way of an attack begins with its first packet, unless that is from another time', () => {
  const told = (first_seen_ms: number) => ({
    detectedAtMs: NOW,
    chain: { committedMs: NOW + 300, payload: { first_seen_ms } },
  });
  const live = wayOf(told(NOW - 100), { answers: [] });
  expect(live.map(({ key, sinceMs }) => [key, sinceMs])).toEqual([
    ['seen', 0],
    ['detected', 100],
    ['agreed', 400],
    ['applied', 0],
  ]);
  expect(live.at(-1)?.atMs).toBeUndefined();
  expect(wayOf(told(0), { answers: [] })[0]?.key).toBe('detected');
  const enforcement = { status: 'applied', reason: '', appliedAtMs: NOW - 5000 };
  expect(wayOf(told(NOW - 100), { answers: [answer('', { enforcement })] })[0]).toEqual({
    ...{ key: 'applied', text: 'in the firewall before, for another attack' },
    ...{ atMs: NOW - 5000, sinceMs: 0 },
  });
  const held = answer('too-many-active', { enforcement: { status: 'held', reason: '' } });
  const watched = answer('', { enforcement: { ...enforcement, reason: 'noop' } });
  expect(wayOf(told(NOW), { answers: [held, watched] })[0]?.text).toMatch(/only watches/);
});

test('the way of an attack ends with its last packet, and goes on while there are more', () => {
  const told = { detectedAtMs: NOW, chain: { committedMs: NOW, payload: { first_seen_ms: NOW } } };
  const enforcement = { status: 'applied', reason: '', appliedAtMs: NOW + 500 };
  const attack = { answers: [answer('', { enforcement })] };
  const around = (packets: readonly (number | null)[]) => ({
    ...{ fromMs: NOW - 10_000, stepMs: 10_000, source: { packets }, stopped: null },
  });
  const last = (packets: readonly (number | null)[]) =>
    wayOf(told, attack, around(packets)).find(({ key }) => key === 'last');
  expect(last([0, 900, 40, 0, 0, 0])).toMatchObject({
    ...{ text: 'last packet, stopped', atMs: NOW + 20_000, sinceMs: 20_000 },
  });
  expect(last([0, 900, 40])).toMatchObject({ atMs: undefined });
  expect(last([null, null])).toBeUndefined();
  const watched = { answers: [answer('', { enforcement: { ...enforcement, reason: 'noop' } })] };
  expect(wayOf(told, watched, around([9, 0, 0, 0])).at(-1)?.text).toBe('last packet');
});

test('a rate needs two moments', () => {
  const frame = (atMs: number, flows: number) => ({ atMs, stages: { flows } });
  expect(flowOf([frame(0, 5)], 'flows')).toBeUndefined();
  expect(flowOf([frame(0, 5), frame(4000, 25)], 'flows')).toEqual({
    ...{ passed: 20, perSecond: 5, overMs: 4000 },
  });
});

test('a stage stands still where what came a while ago has led to nothing', () => {
  const frames = (committed: number) =>
    [0, 5000, 26_000].map((atMs, k) => ({
      ...{ atMs, stages: { published: k, committed: k === 2 ? committed : 0 } },
    }));
  expect(standsStill(frames(0), 'published', ['committed'])).toBe(true);
  expect(standsStill(frames(1), 'published', ['committed'])).toBe(false);
  expect(standsStill(frames(0).slice(1), 'published', ['committed'])).toBe(false);
  expect(standsStill([], 'published', ['committed'])).toBe(false);
});

test('figures have as many digits as say something, and nearly all is not all', () => {
  expect([48_210, 9.437, 0.312, 0, 3].map(figure)).toEqual(['48,210', '9.4', '0.31', '0', '3']);
  expect([1, 0.99999, 0.5, 0].map(percent)).toEqual(['100 %', '99.9 %', '50 %', '0 %']);
  expect([512, 1536, 5 << 20].map(bytes)).toEqual(['512 bytes', '1.5 KiB', '5 MiB']);
});

test('spans have the unit in which one thinks of them', () => {
  const spans = [400, 12_000, 95_000, 540_000, 7_200_000, 259_200_000].map(span);
  expect(spans).toEqual(['0.4 s', '12 s', '95 s', '9 min', '2 h', '3 d']);
  expect([ago(-300), ago(40_000)]).toEqual(['just now', '40 s ago']);
});

test('times are those of the reader, with the day where it is another one', () => {
  const clock = clockOf('en-GB', 'Asia/Tokyo');
  expect(clock.short(NOW, NOW)).toBe('23:00');
  expect(clock.short(NOW, NOW + 7_200_000)).toBe('20 Dec, 23:00');
  expect(clock.second(NOW, NOW)).toBe('23:00:00');
  expect(clock.second(NOW, NOW + 7_200_000)).toBe('20 Dec, 23:00:00');
  expect(clock.exact(NOW + 7)).toMatch(/20 Dec 2026.*23:00:00.007/);
});

test('a time of another year has its year, and does not pass for today', () => {
  const clock = clockOf('en-GB', 'Asia/Tokyo');
  const yearMs = 365 * 86_400_000;
  expect(clock.short(NOW + yearMs, NOW)).toBe('20 Dec 2027, 23:00');
  expect(clock.second(NOW - yearMs - 86_400_000, NOW)).toBe('19 Dec 2025, 23:00:00');
});

test('an order is offered where the node describes it, and nowhere else', () => {
  const paths = {
    '/policies/{id}': { get: {} },
    '/policies/{id}/remove': { post: {} },
  };
  expect(offers(paths, 'POST', '/policies/a-b/remove')).toBe(true);
  expect(offers(paths, 'POST', '/policies/a-b')).toBe(false);
  expect(offers(paths, 'POST', '/policies/a-b/extend')).toBe(false);
});

test('an order that is not in force says at which agent and why, or that it may still come', () => {
  const ack = { agent: 'edge', result: 'failed', code: 'backend', reason: 'nft is missing' };
  const acks = [{ ...ack, heldBy: null, remedy: '' }];
  const of = (fate: 'committed' | 'unanswered'): string =>
    outcomeSays({ ok: false, decisions: [{ fate, code: '', acks }] });
  expect(of('committed')).toBe(
    'It is agreed on, but not in force at edge (failed: nft is missing).',
  );
  expect(of('unanswered')).toMatch(/may still be agreed on/);
  expect(outcomeSays({})).toBe('Done.');
  expect(outcomeSays({ warnings: ['tcp/22 stays open'] })).toBe('Done. Note: tcp/22 stays open.');
});

test('on a node without an agent, policies are asked for again after a new block', () => {
  const stages = { detections: 3, committed: 3, policies: 2 };
  const frame = (height: number) => ({
    atMs: NOW + height * 6000,
    height,
    stages,
    enforcement: null,
  });
  const first = newsOf(newsOf(undefined, frame(1)), frame(2));
  expect(newsOf(first, frame(3)).policies).not.toBe(first.policies);
});

test('reports are asked for again when feedback has stored one that no counter of this node tells of', () => {
  const frame = (afterS: number, PUBLISHED: number) => ({
    atMs: NOW + afterS * 1000,
    stages: { detections: 0, committed: 3, policies: 2 },
    enforcement: null,
    feedback: { counts: { COMMITTED: 3, PUBLISHED } },
  });
  const first = newsOf(newsOf(undefined, frame(0, 0)), frame(6, 0));
  expect(newsOf(first, frame(12, 0))).toBe(first);
  expect(newsOf(first, frame(12, 1)).reports).not.toBe(first.reports);
});

test.each([
  ['panic', 'node.yaml --for 1h', 'Pull the brake'],
  ['panic', 'node.yaml --end', 'Release the brake'],
  ['panic', '--end node.yaml', 'Release the brake'],
  ['decisions add', 'node.yaml --block 198.51.100.7', 'Block addresses'],
  ['decisions add', 'node.yaml --block 198.51.100.7 --observe', 'Observe addresses'],
])('the audit log calls `%s %s` "%s"', (action, target, words) => {
  expect(deed(action, target)).toBe(words);
});

test('a policy is not called taken back while the firewall refuses its removal', () => {
  const stateAt = (reason: string) =>
    policyState({ active: false, status: 'removed', enforcement: { status: 'removed', reason } });
  expect(stateAt('not removed: nft has failed')).toEqual({ text: 'removal failed', tone: 'bad' });
  expect(stateAt('removed').text).toBe('taken back');
});

test('a policy that the agent has never enforced is called refused, not taken back', () => {
  const textAt = (appliedAtMs: number) => {
    const enforcement = { status: 'removed', reason: 'admin-session: 192.0.2.7', appliedAtMs };
    return policyState({ active: true, status: 'active', enforcement }).text;
  };
  expect([textAt(0), textAt(1)]).toEqual(['refused here', 'taken back']);
});
