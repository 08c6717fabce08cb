/** What the API shows of a committed anomaly, from a chain that a real executor has committed. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { AnomalyOnChain } from '#actors/api/views.ts';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { decodeAnomaly } from '#proto/wire/anomaly.ts';
import { decodeEvidence } from '#proto/wire/evidence.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { type CommittedChain, committedChain } from '#test/kit/chain/committed-chain.ts';
import { anomalyTx, evidenceTx, payloadOf } from '#test/kit/chain/messages.ts';
import { type Answering, anomalyOf, executorAnswers, hostOf, json } from '../core-host.ts';

const idOf = ({ bytes }: { readonly bytes: Uint8Array }): string => {
  const event = decodeAnomaly(bytes);
  if (!event.ok) throw new Error(event.error.code);
  return event.value.id;
};
const hashOf = ({ bytes }: { readonly bytes: Uint8Array }): string => {
  const event = decodeEvidence(bytes);
  if (!event.ok) throw new Error(event.error.code);
  return hex(crypto.sha256(event.value.proofBlob));
};

const early = evidenceTx('198.51.100.7', { counter: 1 }, { threshold: 0.7 });
const late = evidenceTx('198.51.100.9', { counter: 2 }, { threshold: 0.8 });
const beside = { src_ip: '198.51.100.7', evidence_hash: hashOf(early) };
const before = { src_ip: '198.51.100.9', evidence_hash: hashOf(late) };
const unproven = { src_ip: '198.51.100.11', evidence_hash: 'ab'.repeat(32) };
const weak = { src_ip: '198.51.100.13', severity: 1 };
const wordy = { src_ip: '198.51.100.15', dst_ip: 'x'.repeat(40_000) };
const txs = [beside, before, unproven, weak, wordy].map((over, k) =>
  anomalyTx(over, { counter: k + 1 }),
);
let chain: CommittedChain;

beforeAll(async () => {
  chain = await committedChain(testGenesis(), [[early, ...txs], [late], []]);
});
afterAll(() => chain.host.close());

const shown = (k: number, over: Answering = {}, feedback: object = {}) => {
  const id = idOf(txs[k]!);
  const view = anomalyOf(id, { state: 'COMMITTED', height: 1, ...feedback });
  const one = { 'feedback.one': () => ({ found: true, anomaly: json(view) }) };
  const host = hostOf({ ...executorAnswers(chain), ...one, ...over });
  return host.view<{ readonly id: string; readonly chain?: AnomalyOnChain }>({
    ...{ kind: 'anomaly', id },
  });
};

test('a committed anomaly is shown with its content, its evidence and its policy', () => {
  const { chain: first } = shown(0);
  expect(first).toMatchObject({
    ...{ height: 1, suppressed: '', missing: [], payload: payloadOf(beside) },
    evidence: { threshold: 0.7, subject: { address: '198.51.100.7' } },
    policy: { action: 'drop', targets: ['198.51.100.7'], offence: 1 },
  });
});

test('the evidence is found in a later block', () => {
  expect(shown(1).chain).toMatchObject({ missing: [], evidence: { threshold: 0.8 } });
});

test('what is not there is null, and why is said', () => {
  expect(shown(2).chain).toMatchObject({
    payload: { src_ip: '198.51.100.11' },
    evidence: null,
    missing: [expect.stringContaining('not committed yet')],
  });
  expect(shown(3).chain).toMatchObject({
    ...{ policy: null, suppressed: 'low-severity', evidence: null },
    missing: ['the detector names no evidence'],
  });
  const silent = shown(0, { 'v1.executor.read': 'timeout' });
  expect(silent.chain).toMatchObject({
    ...{ payload: null, evidence: null, policy: null },
    missing: ['the executor of v1 does not answer within 2000 ms'],
  });
  const ahead = shown(0, {}, { height: 99 });
  expect(ahead.chain?.missing).toEqual(['v1 does not have block 99']);
  const elsewhere = shown(0, {}, { height: 2 });
  expect(elsewhere.chain?.missing).toEqual(['block 2 does not show the anomaly']);
});

test('a validator without feedback tells committed anomalies from its chain', () => {
  const alone = hostOf({ ...executorAnswers(chain) }, { shows: ['chain'] });
  const id = idOf(txs[0]!);
  expect(alone.view({ kind: 'anomaly', id })).toMatchObject({
    ...{ id, type: 'port_scan', source: 'detector', srcIp: '198.51.100.7', severity: 6 },
    ...{ confidence: 0.9, state: 'COMMITTED', height: 1, transitions: [{ state: 'COMMITTED' }] },
    chain: { payload: payloadOf(beside), policy: { action: 'drop' }, missing: [] },
  });
  expect(alone.problem({ kind: 'anomaly', id: 'none' })).toMatchObject({ status: 404 });
});

test('a long text in place of an address is cut, because it goes into the question about its traffic', () => {
  const alone = hostOf({ ...executorAnswers(chain) }, { shows: ['chain'] });
  const { dstIp } = alone.view<{ readonly dstIp: string }>({ kind: 'anomaly', id: idOf(txs[4]!) });
  expect(dstIp).toHaveLength(256);
});

test('an anomaly that is not committed is shown as before, without a question to the chain', () => {
  const admitted = { state: 'ADMITTED', height: 0 };
  expect(shown(0, {}, admitted)).toEqual(anomalyOf(idOf(txs[0]!), admitted));
});
