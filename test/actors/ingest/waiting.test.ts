/** What becomes of messages that have to wait: for room, for a block, or for a validator that was away. */
import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { encodeTransactions, type Transaction, txIdBytes } from '#proto/consensus/transaction.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { type IngestHost, ingestHost, letters } from '#test/kit/chain/ingest-host.ts';
import { anomalyOf, anomalyTx, policyTx, twoVotesTx } from '#test/kit/chain/messages.ts';
import { appendTo } from '#test/kit/chain/test-bus.ts';

const MINUTE_MS = 60_000;

const idsOf = (txs: readonly Transaction[]) => txs.map((tx) => txIdBytes(tx, crypto));
const commit = (host: IngestHost, txs: readonly Transaction[]): void =>
  host.send({ kind: 'included', height: 1, timeMs: host.driver.nowMs, ids: idsOf(txs) });
const numbered = (n: number) => anomalyTx({ flows: n }, { counter: n });

/** The bus received the anomaly at `timestampMs` by its own clock, and ingest reads it now. */
const readLate = (host: IngestHost, { bytes: value }: Transaction, timestampMs: number): void => {
  const record = { key: 'k', value, headers: {}, timestampMs };
  host.redeliver(TOPICS.anomalies, appendTo(host.bus, TOPICS.anomalies, record));
};

test('a message that stands twice on the bus while it waits for its turn leaves no record unfinished', () => {
  const host = ingestHost({ admissionsPerSecondMax: 1 });
  host.message(numbered(1));
  const record = { key: 'k', value: numbered(2).bytes, headers: {}, timestampMs: 0 };
  appendTo(host.bus, TOPICS.anomalies, record);
  host.message(numbered(2));
  host.advance(2500);
  commit(host, host.take());
  expect([host.mark(TOPICS.anomalies), letters(host)]).toEqual([3, ['replayed@2']]);
});

test.each([{ poolTransactionsMax: 2 }, { admissionsPerSecondMax: 2 }])(
  'an order of an operator does not wait behind a flood of detections (%o)',
  (settings) => {
    const host = ingestHost(settings);
    for (let n = 1; n < 30; n++) {
      const record = { key: 'k', value: numbered(n).bytes, headers: {}, timestampMs: 0 };
      appendTo(host.bus, TOPICS.anomalies, record);
    }
    host.message(numbered(30));
    host.message(policyTx());
    commit(host, host.take());
    host.advance(1000);
    expect(host.take()).toContainEqual(policyTx());
  },
);

test('the removal of a policy does not overtake the policy when both are read at once', () => {
  const host = ingestHost();
  const orders = [1, 2, 3, 4, 5, 6].flatMap((n) => [
    policyTx({ policy_id: `p-${n}` }, { counter: 2 * n }),
    policyTx({ policy_id: `p-${n}`, action: 'remove' }, { counter: 2 * n + 1 }),
  ]);
  for (const tx of orders) host.message(tx);
  expect(idsOf(host.take()).map(hex)).toEqual(idsOf(orders).map(hex));
});

test('an order that the chain has refused can be replayed, or signed again', () => {
  const host = ingestHost();
  const refuse = () =>
    host.send({ kind: 'refused', ids: idsOf(host.take()), reasons: ['no-such-policy'] });
  host.message(policyTx());
  refuse();
  host.message(policyTx());
  refuse();
  const again = policyTx({}, { counter: 2 });
  host.message(again);
  expect(letters(host)).toEqual(['no-such-policy@0', 'no-such-policy@1']);
  expect(host.take()).toEqual([again]);
});

test('an order that the chain has just refused is not taken back from a peer that does not know yet', () => {
  const host = ingestHost();
  const forward = () =>
    host.send({ kind: 'forwarded', from: 'v2', transactions: encodeTransactions([policyTx()]) });
  host.message(policyTx());
  host.send({ kind: 'refused', ids: idsOf(host.take()), reasons: ['policy-exists'] });
  host.advance(6000);
  forward();
  expect(host.take()).toEqual([]);
  // A peer that still has it has found it valid, and needs the others to get a block.
  host.advance(6000);
  forward();
  expect(host.take()).toEqual([policyTx()]);
});

test('a second proof of an offence that the chain has punished is not taken back from a peer', () => {
  const host = ingestHost();
  const transactions = encodeTransactions([twoVotesTx(keys.v4, 3)]);
  host.send({ kind: 'forwarded', from: 'v2', transactions });
  expect(host.take()).toHaveLength(1);
  host.send({ kind: 'refused', ids: idsOf(host.take()), reasons: ['committed'] });
  host.send({ kind: 'forwarded', from: 'v2', transactions });
  expect(host.take()).toEqual([]);
});

test('a detection that has expired without a block is no duplicate when it is signed again', () => {
  const host = ingestHost();
  host.message(anomalyTx());
  host.advance(6 * MINUTE_MS);
  commit(host, []);
  host.advance(1000);
  const again = anomalyTx({}, { counter: 2, tsMs: host.driver.nowMs });
  host.message(again);
  expect(host.take()).toEqual([again]);
});

test('an order that grows too old in the mempool becomes a dead letter', () => {
  const host = ingestHost();
  host.message(policyTx());
  host.advance(6 * MINUTE_MS);
  commit(host, []);
  host.advance(1000);
  expect([letters(host), host.mark(TOPICS.policy)]).toEqual([['timestamp@0'], 1]);
});

test('a broker whose clock is behind does not make a message on a quiet chain one from the future', () => {
  const host = ingestHost();
  host.advance(10 * MINUTE_MS);
  const { nowMs } = host.driver;
  const tx = anomalyTx({}, { tsMs: nowMs });
  readLate(host, tx, nowMs - 6 * MINUTE_MS);
  readLate(host, anomalyTx({ flows: 2 }, { counter: 2, tsMs: nowMs + 6 * MINUTE_MS }), nowMs);
  expect([letters(host), host.take()]).toEqual([['timestamp@1'], [tx]]);
});

test('a validator that was away writes no dead letters for what the others have committed meanwhile', () => {
  const host = ingestHost();
  const sentMs = host.driver.nowMs;
  host.advance(10 * MINUTE_MS);
  host.known.add(hex(anomalyOf().contentHash));
  commit(host, []);
  readLate(host, anomalyTx(), sentMs);
  expect([letters(host), host.mark(TOPICS.anomalies)]).toEqual([[], 1]);
});

test('a topic is not read on while openRecordsMax of its records are unfinished', () => {
  const host = ingestHost({ openRecordsMax: 16, batchRecords: 1 });
  const txs = Array.from({ length: 20 }, (_, n) => numbered(n + 1));
  for (const tx of txs) host.message(tx);
  expect(host.counters.stage_admitted).toBe(16);
  commit(host, txs.slice(0, 16));
  host.advance(1000);
  expect(host.counters.stage_admitted).toBe(20);
});
