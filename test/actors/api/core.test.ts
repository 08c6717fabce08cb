import { afterAll, beforeAll, expect, test } from 'vitest';
import type { KnownBlocks } from '#actors/api/requests/request.ts';
import type {
  AnomalyList,
  BlockPage,
  BlockView,
  ConsensusView,
  OverviewView,
  RootView,
  Stages,
  StateView,
  ValidatorList,
  ValidatorView,
} from '#actors/api/views.ts';
import { crypto } from '#native/crypto.ts';
import { fromHex, hex } from '#proto/bytes.ts';
import { decodeAnchor, verifyAnchor } from '#proto/consensus/anchor.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { verifyProof } from '#proto/merkle.ts';
import { listRoot } from '#proto/merkle-list.ts';
import { decodeState, policyKey } from '#proto/state.ts';
import { STAGES } from '#runtime/metrics/snapshot.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { type CommittedChain, committedChain } from '#test/kit/chain/committed-chain.ts';
import { anomalyTx, policyTx, twoVotesTx, validatorIdOf } from '#test/kit/chain/messages.ts';
import {
  type Answering,
  agentOf,
  agents,
  anomalyOf,
  executorAnswers,
  FEEDBACK,
  hostOf,
  json,
} from './core-host.ts';

const genesis = testGenesis();
const committee = genesisCommittee(genesis, crypto);
const trust = { committee, crypto };
let chain: CommittedChain;
let empty: CommittedChain;
let policyId = '';

beforeAll(async () => {
  chain = await committedChain(genesis, [
    [anomalyTx({}, { counter: 1 })],
    [policyTx({}, { counter: 1 }), anomalyTx({ src_ip: '198.51.100.9' }, { counter: 2 })],
    [],
  ]);
  empty = await committedChain(genesis, []);
  policyId = block(1).policies[0]!;
});
afterAll(() => {
  chain.host.close();
  empty.host.close();
});

const status = (over: object = {}) => ({
  height: 3,
  view: 4,
  highQcView: 3,
  leader: 'v2',
  peers: 3,
  committee: JSON.stringify(
    committee.validators.map(({ id, name, weight }) => ({
      ...{ id, name, weight, leader: name === 'v2', connected: name !== 'v4' },
    })),
  ),
  viewChanges: 0,
  genesis: 'agreed',
  halted: false,
  joined: true,
  standing: 'member',
  ...over,
});
const replicas = (over: Answering = {}): Answering => ({
  ...Object.fromEntries(
    ['v1', 'v2', 'v3', 'v4'].map((v) => [`${v}.replica.status`, () => status()]),
  ),
  ...over,
});
const withChain = (...more: Answering[]) =>
  hostOf(Object.assign({}, executorAnswers(chain), ...more) as Answering);
const block = (height: number) => withChain().view<BlockView>({ kind: 'block', height });

test('ready needs the head of the executor, a replica that was once among the others, and nothing of the quorum', () => {
  const alone = () => status({ peers: 0, view: 9 });
  const host = hostOf({ ...executorAnswers(empty), 'v1.replica.status': alone });
  expect(host.view({ kind: 'ready' })).toEqual({ ready: true, height: 0, standing: 'member' });
  const question = { effect: 'ask', resume: expect.anything(), deadlineMs: 2000 };
  expect(host.asked()).toEqual([
    { ...question, to: 'v1.executor', message: { kind: 'head' } },
    { ...question, to: 'v1.replica', message: { kind: 'status' } },
  ]);
  const silent = { 'v1.executor.head': 'timeout', 'v1.replica.status': alone } as const;
  expect(hostOf(silent).problem({ kind: 'ready' })).toMatchObject({
    status: 503,
    detail: 'the executor of v1 does not answer within 2000 ms',
  });
});

test('a validator that never came among the others since its start, or has halted, is not ready and says why', () => {
  const refusalOf = (over: object) => {
    const own = { 'v1.replica.status': () => status(over) };
    return hostOf({ ...executorAnswers(chain), ...own }).problem({ kind: 'ready' });
  };
  expect(refusalOf({ joined: false, peers: 1 })).toMatchObject({
    status: 503,
    detail: 'v1 has not been among a quorum since its start (genesis agreed; peers connected: 1)',
  });
  const observer = 'observer: its data folder does not know all that its key has signed';
  const observing = { 'v1.replica.status': () => status({ standing: observer }) };
  // An observer still answers queries, so it is ready. The response says why it does not vote.
  expect(hostOf({ ...executorAnswers(chain), ...observing }).view({ kind: 'ready' })).toMatchObject(
    {
      ready: true,
      standing: observer,
    },
  );
  expect(refusalOf({ halted: true }).detail).toBe('the replica of v1 has halted; the log says why');
});

test('the pages of blocks, one after the other, are all heights in order', () => {
  const host = withChain();
  const heights: number[] = [];
  let from = 1;
  for (;;) {
    const page = host.view<BlockPage>({ kind: 'blocks', from, limit: 2 });
    heights.push(...page.blocks.map((one) => one.height));
    expect(page.head).toBe(3);
    if (page.next === null) break;
    const next = new URL(page.next, 'http://x').searchParams;
    expect(next.get('limit')).toBe('2');
    from = Number(next.get('from'));
  }
  expect(heights).toEqual([1, 2, 3]);
});

test('a page above the head is empty and the last one', () => {
  const page = withChain().view<BlockPage>({ kind: 'blocks', from: 9, limit: 5 });
  expect(page).toEqual({ blocks: [], head: 3, next: null });
});

test('a block shows header, transactions, receipts, and a proof that verifies', () => {
  const shown = block(2);
  expect(shown.header).toMatchObject({ height: 2, chainId: 'test', txCount: 2 });
  expect(shown.transactions.map((tx) => tx.kind).sort()).toEqual(['anomaly', 'policy']);
  expect(shown.receipts.map((one) => one.txId)).toEqual(shown.transactions.map((tx) => tx.id));
  const ids = shown.transactions.map((tx) => fromHex(tx.id));
  expect(hex(listRoot(ids, crypto))).toBe(shown.header.txRoot);
  const anchor = decodeAnchor(Buffer.from(shown.proof.base64, 'base64'));
  if (!anchor.ok) throw new Error(anchor.error);
  expect(verifyAnchor(anchor.value, trust).ok).toBe(true);
  expect(shown.proof).toMatchObject({ anchorHeight: 2, anchorHash: shown.hash });
  expect(shown.proof.signers).toHaveLength(3);
});

test('the latest block is the one at the head', () => {
  expect(withChain().view<BlockView>({ kind: 'latestBlock' })).toEqual(block(3));
  expect(hostOf(executorAnswers(empty)).problem({ kind: 'latestBlock' }).status).toBe(404);
});

test('an unknown height is 404 and names the newest', () => {
  expect(withChain().problem({ kind: 'block', height: 99 })).toMatchObject({
    status: 404,
    detail: 'no block has height 99; the newest has 3',
    head: 3,
  });
});

test('the state root is that of the header at the head', () => {
  const root = withChain().view<RootView>({ kind: 'stateRoot' });
  expect(root.root).toBe(block(3).header.stateRoot);
  expect(root.blockHash).toBe(block(3).hash);
  expect(hostOf(executorAnswers(empty)).view<RootView>({ kind: 'stateRoot' })).toMatchObject({
    height: 0,
    proof: null,
  });
});

const checks = (view: Pick<StateView, 'key' | 'root' | 'proof'>, value: Uint8Array | null) => {
  const siblings = view.proof.siblings.map(fromHex);
  const { other } = view.proof;
  const merkle = {
    siblings,
    other: other && { path: fromHex(other.path), valueHash: fromHex(other.valueHash) },
  };
  return verifyProof(fromHex(view.root), view.key, value, merkle, crypto);
};

test('a value of the state comes with a proof that verifies under the root of its height', () => {
  const host = withChain();
  const key = policyKey(policyId);
  for (const height of [0, 1, 3]) {
    const view = host.view<StateView>({ kind: 'state', key, height });
    expect(view.root).toBe(block(height === 0 ? 3 : height).header.stateRoot);
    expect(view.value).toEqual(decodeState(key, fromHex(view.valueHex)));
    expect(checks(view, fromHex(view.valueHex))).toBe(true);
    expect(checks(view, Buffer.from('{}'))).toBe(false);
  }
});

test('an absent key is 404 with a proof of its absence', () => {
  const problem = withChain().problem({ kind: 'state', key: 'policies/none', height: 0 });
  expect(problem).toMatchObject({ status: 404, detail: 'the state has no key policies/none' });
  expect(checks(problem as unknown as StateView, null)).toBe(true);
});

test('a height that the executor does not keep is 404 and names the parameter', () => {
  const problem = withChain().problem({ kind: 'state', key: 'params', height: 77 });
  expect(problem).toMatchObject({ status: 404, parameter: 'height' });
});

test('validators show their record from one version of the state', () => {
  const host = withChain(replicas());
  const list = host.view<ValidatorList>({ kind: 'validators' });
  expect(list.validators).toHaveLength(4);
  expect(list.validators.reduce((sum, one) => sum + one.proposed, 0)).toBe(3);
  expect(list.validators.every((one) => one.active)).toBe(true);
  expect(list.validators.find((one) => one.leader)?.name).toBe('v2');
  expect(list.validators.find((one) => !one.connected)?.name).toBe('v4');
  expect(host.asked().map(({ message }) => message.kind)).toEqual(['status', 'head']);
  const headAlone = () => chain.host.ask({ kind: 'head' })!; // As an older release answers.
  const older = withChain(replicas(), { 'v1.executor.head': headAlone });
  expect(older.view({ kind: 'validators' })).toEqual(list);
  const states = older.asked().filter((one) => one.message.kind === 'state');
  expect(states.map((one) => one.message.height)).toEqual([3, 3, 3, 3]);
});

test('a validator is found by its id and by its name', () => {
  const host = withChain(replicas());
  const byName = host.view<ValidatorView>({ kind: 'validator', id: 'v3' });
  expect(byName.name).toBe('v3');
  expect(host.view({ kind: 'validator', id: byName.id })).toEqual(byName);
  expect(host.problem({ kind: 'validator', id: 'v9' })).toMatchObject({
    status: 404,
    detail: expect.stringContaining('there are v'),
  });
});

test('consensus shows every replica that answers and names those that do not', () => {
  const host = withChain(replicas({ 'v3.replica.status': 'timeout' }));
  expect(host.view<ConsensusView>({ kind: 'consensus' })).toMatchObject({
    ...{ height: 3, view: 4, leader: 'v2', totalWeight: 4, quorumWeight: 3, silent: ['v3'] },
    replicas: [{ name: 'v1' }, { name: 'v2' }, { name: 'v4' }],
  });
  expect(hostOf({}).problem({ kind: 'consensus' }).status).toBe(503);
});

test('consensus names the validators that the chain has convicted, and says nothing of them where it is silent', async () => {
  const deeds = [[twoVotesTx(keys.v2, 5)], [twoVotesTx(keys.v3, 7), twoVotesTx(keys.v2, 5, 'cc')]];
  const convicting = await committedChain(genesis, deeds);
  const viewOf = (on: Answering) => hostOf(replicas(on)).view<ConsensusView>({ kind: 'consensus' });
  expect(viewOf(executorAnswers(convicting)).misbehaviour).toMatchObject([
    { name: 'v3', id: validatorIdOf(keys.v3), deed: 'double-vote', view: 7, height: 2 },
    { name: 'v2', id: validatorIdOf(keys.v2), deed: 'double-vote', view: 5, height: 1 },
  ]);
  convicting.host.close();
  const damaged = { 'v1.executor.convictions': () => ({ json: json([]), damaged: 'x' }) };
  for (const on of [{}, damaged]) expect(viewOf(on).misbehaviour).toBeNull();
});

test('anomalies are filtered by feedback, and a full page leads to the next', () => {
  const nth = (_: unknown, n: number) => anomalyOf(`a${n}`, { detectedAtMs: 1000 - n });
  const host = hostOf({
    'feedback.list': ({ limit }) => ({
      anomalies: json(Array.from({ length: Number(limit) }, nth)),
      total: 7,
    }),
  });
  const filter = { state: 'COMMITTED', severityMin: 5, limit: 3, before: 2000 };
  const page = host.view<AnomalyList>({ kind: 'anomalies', ...filter });
  expect(host.asked()[0]).toMatchObject({ to: 'feedback', message: { kind: 'list', ...filter } });
  expect(page.total).toBe(7);
  expect(page.next).toBe(
    '/api/v1/anomalies?state=COMMITTED&severity=5&limit=3&before=998&beforeId=a2',
  );
});

test('the last page of anomalies has no next', () => {
  const host = hostOf({ 'feedback.list': () => ({ anomalies: json([anomalyOf('a')]), total: 1 }) });
  const all = { state: '', severityMin: 0, limit: 2, before: 0 };
  expect(host.view({ kind: 'anomalies', ...all })).toMatchObject({ next: null });
});

test('one anomaly is found by its id', () => {
  const one: Answering = {
    'feedback.one': ({ id }) => ({
      found: id === 'a',
      anomaly: json(anomalyOf(String(id))),
    }),
  };
  expect(hostOf(one).view({ kind: 'anomaly', id: 'a' })).toEqual(anomalyOf('a'));
  expect(hostOf(one).problem({ kind: 'anomaly', id: 'b' }).status).toBe(404);
  const silent = hostOf({ 'feedback.one': 'target-restarted' }).problem({
    kind: 'anomaly',
    id: 'a',
  });
  expect(silent).toMatchObject({ status: 503, detail: 'feedback is being restarted' });
});

const system = {
  node: 'local',
  stages: Object.fromEntries(STAGES.map(([stage]) => [stage, 1])) as Stages,
  restarts: 0,
  projection: { height: 3, lag: 0, connected: true },
  notices: Array.from({ length: 20 }, (_, n) => ({ atMs: n, path: 'x', topic: 't', text: '' })),
};

test('the overview has stages, height, validators, last blocks and policies in one answer', () => {
  const host = withChain(replicas(), agents(agentOf(policyId)), {
    'feedback.summary': () => ({ json: json(FEEDBACK) }),
  });
  const view = host.view<OverviewView>({ kind: 'overview', system });
  expect(view).toMatchObject({
    ...{ node: 'local', height: 3, stages: { flows: 1 }, feedback: { open: 0 }, missing: [] },
    policies: [{ id: policyId }],
    projection: { height: 3, lag: 0, connected: true },
  });
  expect(view.blocks?.map((one) => one.height)).toEqual([1, 2, 3]);
  expect(view.consensus?.committee).toHaveLength(4);
  expect(view.notices.map((one) => one.atMs)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]);
});

test('an overview reads the last blocks again only when there are more', () => {
  const host = withChain(replicas(), agents(agentOf(policyId)));
  const { height, stateRoot, blocks } = host.view<OverviewView>({ kind: 'overview', system });
  const readsFor = (known: KnownBlocks): number => {
    host.asked();
    expect(host.view<OverviewView>({ kind: 'overview', system, known }).blocks).toEqual(blocks);
    return host.asked().filter(({ message }) => message.kind === 'read').length;
  };
  expect(readsFor({ height, stateRoot, blocks })).toBe(0);
  expect(readsFor({ height: 2, stateRoot, blocks: [] })).toBe(1);
  expect(readsFor({ height, stateRoot: '00', blocks: [] })).toBe(1);
  expect(readsFor({ height, stateRoot, blocks: null })).toBe(1);
});

test('the overview shows what there is and names what is missing', () => {
  const view = hostOf({}).view<OverviewView>({
    kind: 'overview',
    system: { ...system, projection: null },
  });
  expect(view).toMatchObject({ height: null, blocks: null, consensus: null });
  expect(view.missing).toEqual([
    ...['executor', 'policies', 'enforcement', 'feedback', 'projection', 'replicas'],
  ]);
});

test('every ask has the configured deadline', () => {
  const host = hostOf({}, { answerMs: 123, from: 'v2', validators: ['v9'] });
  host.view({ kind: 'overview', system });
  const asked = host.asked();
  expect(asked.every((one) => one.deadlineMs === 123)).toBe(true);
  expect(asked.map((one) => one.to)).toEqual(
    expect.arrayContaining(['v2.executor', 'v2.replica', 'v9.replica']),
  );
});

test('a node without a chain is ready by what it has, and asks nobody whom it does not have', () => {
  const detector = hostOf(
    { 'feedback.summary': () => ({ json: json(FEEDBACK) }) },
    { shows: ['feedback'] },
  );
  expect(detector.view({ kind: 'ready' })).toEqual({ ready: true, height: null });
  const agent = hostOf(agents(), { shows: ['enforcement'] });
  expect(agent.view({ kind: 'ready' })).toEqual({ ready: true, height: null });
  agent.asked();
  expect(agent.problem({ kind: 'latestBlock' })).toMatchObject({
    status: 503,
    detail: 'the executor of v1 does not run on this node',
  });
  expect(agent.problem({ kind: 'validators' }).status).toBe(503);
  expect(agent.problem({ kind: 'consensus' }).status).toBe(503);
  expect(agent.asked()).toEqual([]);
  expect(hostOf({}, { shows: ['enforcement'] }).problem({ kind: 'ready' })).toMatchObject({
    detail: 'enforcement does not run on this node',
  });
});

test('an answer that cannot be composed is 500 for that request and for no other', () => {
  const host = hostOf({
    'v1.executor.read': () => ({ blocks: new Uint8Array([1, 2, 3]), head: 1 }),
    ...executorAnswers(chain, 'v0'),
    ...replicas(),
    'v1.executor.head': executorAnswers(chain)['v1.executor.head']!,
  });
  expect(host.problem({ kind: 'block', height: 1 }).status).toBe(500);
  expect(host.view({ kind: 'ready' })).toMatchObject({ ready: true });
  expect(host.state.pending.size).toBe(0);
});

test('each failure of a neighbour is 503 with its own words', () => {
  const words = (['timeout', 'mailbox-full', 'target-restarted', 'no-such-actor'] as const).map(
    (failure) => hostOf({ 'v1.executor.head': failure }).problem({ kind: 'stateRoot' }),
  );
  expect(words.map((one) => one.status)).toEqual([503, 503, 503, 503]);
  expect(new Set(words.map((one) => one.detail)).size).toBe(4);
});
