/** The explanation and timeline of an incident, from a chain that a real executor has committed. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { client } from '#actors/api/client.ts';
import { timelineOf } from '#actors/api/parts/timeline.ts';
import { OPERATIONS } from '#actors/api/requests/operations.ts';
import type { AnomalyDetail, PolicyDetail } from '#actors/api/views.ts';
import { decodeAnomaly } from '#proto/wire/anomaly.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { type CommittedChain, committedChain } from '#test/kit/chain/committed-chain.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { anomalyTx } from '#test/kit/chain/messages.ts';
import { type Answering, agents, anomalyOf, executorAnswers, hostOf, json } from '../core-host.ts';
import { type Given, type HttpHost, openHttp } from '../http-host.ts';

const tx = anomalyTx({}, { counter: 1 });
const event = decodeAnomaly(tx.bytes);
if (!event.ok) throw new Error('the message of this test is no anomaly');
const { id } = event.value;
/** The same attack, reported once more. */
const again = anomalyTx({ packets: 99_999 }, { counter: 2 });
const repeated = decodeAnomaly(again.bytes);
if (!repeated.ok) throw new Error('the second message of this test is no anomaly');
let chain: CommittedChain;
const open: HttpHost[] = [];

beforeAll(async () => {
  chain = await committedChain(testGenesis(), [[tx], [again], []]);
});
afterAll(async () => {
  await Promise.all(open.map((one) => one.close()));
  chain.host.close();
});

const committed = anomalyOf(id, { state: 'COMMITTED', height: 1 });
const one = (asked: { readonly kind: string; readonly id?: unknown }) => ({
  found: asked.id === id,
  anomaly: json(committed),
});
const apiOver = async (over: Answering = {}, given: Given = {}) => {
  const feedback = { 'feedback.one': one, 'feedback.acks': () => ({ acks: json([]) }) };
  const core = hostOf(
    { ...executorAnswers(chain), ...agents(), ...feedback, ...over },
    given.settings,
  );
  const host = await openHttp({ respond: core.answer, ...given });
  open.push(host);
  return client(host.base);
};

test('an anomaly is explained in the words of the command, and so is its policy', async () => {
  const api = await apiOver();
  const why = await api.ask('GET /anomalies/:id/explanation', { params: { id } });
  OPERATIONS['GET /anomalies/:id/explanation'].answer.parse(why);
  expect(why.explanation).toMatchObject({ id, kind: 'anomaly', seen: { source: '198.51.100.7' } });
  expect(why.explanation.committee.join(' ')).toContain('Committed in block 1');
  const detail = await api.ask('GET /anomalies/:id', { params: { id } });
  const params = { id: detail.chain!.policy!.id };
  const trace = await api.ask('GET /policies/:id/trace', { params });
  OPERATIONS['GET /policies/:id/trace'].answer.parse(trace);
  expect(trace.explanation).toMatchObject({ kind: 'policy', id: params.id });
  expect(trace.timeline.map(({ event: what }) => what)).toContain('policy');
});

test('a repeated report names the policy that answers it, and how to take that back', async () => {
  const second = anomalyOf(repeated.value.id, { state: 'COMMITTED', height: 2 });
  const first = await (await apiOver()).ask('GET /anomalies/:id', { params: { id } });
  const policyId = first.chain!.policy!.id;
  const api = await apiOver({ 'feedback.one': () => ({ found: true, anomaly: json(second) }) });
  const why = await api.ask('GET /anomalies/:id/explanation', { params: { id: second.id } });
  const { committee, actions } = why.explanation;
  expect(committee.join(' ')).toContain(`was already in force, ${policyId}.`);
  expect(actions.slice(0, 2).map(({ command }) => command)).toEqual([
    `node runtime decisions delete <topology> ${policyId}`,
    'node runtime decisions allow <topology> --for 24h 198.51.100.7',
  ]);
  expect(why.timeline.map(({ event: what }) => what)).not.toContain('policy');
});

test('no block by hand is suggested for a source that the genesis protects', async () => {
  const waiting = anomalyOf('waiting', { srcIp: '198.51.100.7' });
  const feedback = { 'feedback.one': () => ({ found: true, anomaly: json(waiting) }) };
  const saidWith = async (neverBlock: string[]): Promise<string> => {
    const { genesis } = portOf(freshFolder(), { ...testGenesis(), neverBlock }, []).node;
    const api = await apiOver(feedback, { genesis });
    const params = { id: waiting.id };
    return JSON.stringify(await api.ask('GET /anomalies/:id/explanation', { params }));
  };
  expect(await saidWith(['192.0.2.0/24'])).toContain('--block 198.51.100.7');
  const said = await saidWith(['198.51.100.0/24']);
  expect(said).not.toContain('--block');
  expect(said).toContain('it is in a network that must never be blocked');
});

test('what nobody knows is 404, and what cannot be told now is 503', async () => {
  const params = { id: 'nobody' };
  const unknown = (await apiOver()).ask('GET /anomalies/:id/explanation', { params });
  await expect(unknown).rejects.toMatchObject({ problem: { status: 404 } });
  const silent = (await apiOver({ 'feedback.one': 'timeout' })).ask('GET /policies/:id/trace', {
    params,
  });
  await expect(silent).rejects.toMatchObject({ problem: { status: 503 } });
});

const NOW = 1_780_000_000_000;
const anomaly = {
  detectedAtMs: NOW - 9000,
  transitions: [
    { state: 'DETECTED', atMs: NOW - 9000, cause: '' },
    { state: 'COMMITTED', atMs: NOW - 8000, cause: '' },
  ],
  chain: { payload: { first_seen_ms: NOW - 9500, last_seen_ms: NOW - 9100 } },
} as unknown as AnomalyDetail;
const word = { agent: 'edge-7', result: 'applied', code: '', reason: '', atMs: NOW - 7800 };
const policy = {
  ...{ action: 'drop', targets: ['198.51.100.7'], status: 'active', enforcement: null },
  ...{ committedMs: NOW - 7900, expiresMs: NOW - 10, acks: [word] },
} as unknown as PolicyDetail;
const eventsOf = (...given: Parameters<typeof timelineOf>) =>
  timelineOf(...given).map(({ event: what, atMs }) => [what, atMs - NOW]);

test('a timeline goes from the first packet to the end of the policy', () => {
  expect(eventsOf(anomaly, policy, NOW)).toEqual([
    ['first-packet', -9500],
    ['last-packet-seen', -9100],
    ['detected', -9000],
    ['committed', -8000],
    ['policy', -7900],
    ['in-force', -7800],
    ['over', -10],
  ]);
  expect(eventsOf(anomaly, policy, NOW - 1000).at(-1)).toEqual(['in-force', -7800]);
});

test('a commit has the time of its block, however late this node heard of it', () => {
  const transitions = [
    { state: 'PUBLISHED', atMs: NOW - 8900 },
    { state: 'ADMITTED', atMs: NOW - 7000 },
    { state: 'COMMITTED', atMs: NOW - 6000 },
  ];
  const late = { transitions, chain: { committedMs: NOW - 7900 } } as unknown as AnomalyDetail;
  expect(eventsOf(late, policy, NOW - 1000)).toEqual([
    ['published', -8900],
    ['admitted', -7900],
    ['committed', -7900],
    ['policy', -7900],
    ['in-force', -7800],
  ]);
});

test('a timeout comes before the commit that follows it, although the clock of the chain stood still', () => {
  const transitions = [
    { state: 'TIMEOUT', atMs: NOW - 7000 },
    { state: 'COMMITTED', atMs: NOW - 6000 },
  ];
  const late = { transitions, chain: { committedMs: NOW - 7900 } } as unknown as AnomalyDetail;
  expect(eventsOf(late, undefined, NOW).map(([event]) => event)).toEqual([
    'unanswered',
    'committed',
  ]);
});

test('the commit of a policy stays in the timeline when the state has overwritten or forgotten it', () => {
  const ofBlock = { transitions: [], chain: { policy } } as unknown as AnomalyDetail;
  const removed = { ...policy, status: 'removed', committedMs: NOW - 50, acks: [] };
  const begun = { event: 'policy', atMs: NOW - 7900, text: 'drop 198.51.100.7' };
  expect.soft(timelineOf(ofBlock, undefined, NOW)).toMatchObject([begun]);
  expect
    .soft(timelineOf(ofBlock, removed, NOW))
    .toMatchObject([begun, { atMs: NOW - 50, text: 'drop 198.51.100.7: removed' }]);
  expect(timelineOf(ofBlock, policy, NOW - 1000)).toMatchObject([begun, { event: 'in-force' }]);
});

test('an agent that has taken a block back does not have it in force', () => {
  const removed = { ...policy, status: 'removed', acks: [{ ...word, reason: 'removed' }] };
  expect(eventsOf(undefined, removed as unknown as PolicyDetail, NOW).at(-1)).toEqual([
    'over',
    -7800,
  ]);
});

test('the times of traffic that was recorded on another day are left out', () => {
  const payload = { first_seen_ms: 1000, last_seen_ms: 2000 };
  const recorded = { ...anomaly, chain: { payload } } as unknown as AnomalyDetail;
  expect(eventsOf(recorded, undefined, NOW)[0]).toEqual(['detected', -9000]);
});

test('a node without a chain answers 404 for an unknown anomaly, and 503 for a policy', async () => {
  const settings = { shows: ['feedback'] };
  const api = await apiOver({}, { settings });
  const given = { params: { id: 'nobody' } };
  const unknown = api.ask('GET /anomalies/:id/explanation', given);
  await expect(unknown).rejects.toMatchObject({ problem: { status: 404 } });
  const elsewhere = api.ask('GET /policies/:id/trace', given);
  await expect(elsewhere).rejects.toMatchObject({ problem: { status: 503 } });
});
