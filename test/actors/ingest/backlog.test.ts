/** Ingest under a backlog: many messages are held back or wait in the mempool. */
import { expect, test, vi } from 'vitest';
import { admit } from '#actors/ingest/mempool.ts';
import { crypto } from '#native/crypto.ts';
import {
  BLOCK_TX_MAX,
  decodeTransactions,
  type Transaction,
  txIdBytes,
} from '#proto/consensus/transaction.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { type IngestHost, ingestHost, letters } from '#test/kit/chain/ingest-host.ts';
import { anomalyTx, policyTx } from '#test/kit/chain/messages.ts';

const MINUTE_MS = 60_000;

const numbered = (n: number): Transaction => anomalyTx({ flows: n }, { counter: n });
const many = (count: number): readonly Transaction[] =>
  Array.from({ length: count }, (_, k) => numbered(k + 1));

const commit = (host: IngestHost, txs: readonly Transaction[], laterMs = 0): void => {
  const ids = txs.map((tx) => txIdBytes(tx, crypto));
  host.send({ kind: 'included', height: 1, timeMs: host.driver.nowMs + laterMs, ids });
};

const withQuota = (quotaPerMinute: number, poolTransactionsMax = 1000): IngestHost => {
  const genesis = testGenesis();
  const producers = genesis.producers.map((one) => ({ ...one, quotaPerMinute }));
  return ingestHost({ poolTransactionsMax }, { ...genesis, producers });
};

test('messages that are committed while they are held back are finished, and are no dead letters', () => {
  const host = withQuota(2);
  const txs = many(5);
  for (const tx of txs) host.message(tx);
  // A validator that catches up executes minutes of the chain in a moment.
  commit(host, txs);
  commit(host, [], 6 * MINUTE_MS);
  host.advance(1000);
  expect([letters(host), host.mark(TOPICS.anomalies)]).toEqual([[], 5]);
  const reports = host.seen.filter(({ effect }) => effect === 'report');
  expect(reports.map(({ evidenceAccepted }) => evidenceAccepted)).toEqual(txs.map(() => true));
});

test('messages that are committed while they wait for room take no room afterwards', () => {
  const host = ingestHost({ poolTransactionsMax: 2 });
  const txs = many(4);
  for (const tx of txs) host.message(tx);
  commit(host, txs.slice(0, 3));
  host.advance(200);
  expect(host.take()).toEqual(txs.slice(3));
});

test('a stream of messages over their quota does not keep an order from the room that is free', () => {
  const host = withQuota(2, 2);
  const [first, second, ...stream] = many(12);
  for (const tx of [first!, second!, policyTx()]) host.message(tx);
  commit(host, host.take());
  for (const tx of stream) {
    host.message(tx);
    host.advance(50);
  }
  expect(host.take()).toEqual([policyTx()]);
});

test('messages over their quota are not tried again before the next minute', () => {
  const host = withQuota(2);
  const tries = vi.spyOn(host.state.chain!.quotas, 'get');
  for (const tx of many(40)) host.message(tx);
  host.advance(1000);
  expect(tries).toHaveBeenCalledTimes(40);
});

test('a full mempool is offered only the first of the messages that wait for it', () => {
  const host = withQuota(2, 2);
  for (const tx of many(40)) host.message(tx);
  host.advance(MINUTE_MS);
  const tries = vi.spyOn(host.state.chain!.quotas, 'get');
  host.advance(100);
  expect(tries).toHaveBeenCalledTimes(1);
});

test('a backlog is forwarded in parts that the replica and its peers can decode', () => {
  const host = ingestHost({ poolTransactionsMax: 2 * BLOCK_TX_MAX });
  const { pool, unforwarded } = host.state;
  const { nowMs } = host.driver;
  const entry = { tx: numbered(1), key: '', severity: 1, tsMs: nowMs, admittedMs: nowMs };
  for (let offset = 0; offset <= BLOCK_TX_MAX; offset++) {
    const txId = String(offset);
    const place = { topic: TOPICS.anomalies, partition: 0, offset };
    admit(pool, { ...entry, txId, contentHash: txId, place });
    unforwarded.push({ txId, admittedMs: nowMs });
  }
  host.advance(1000);
  const counts = host.seen.flatMap(({ message }) => {
    const { transactions } = (message ?? {}) as { transactions?: Uint8Array };
    const txs = transactions && decodeTransactions(transactions);
    return txs === undefined ? [] : [txs.ok ? txs.value.length : txs.error];
  });
  expect(counts).toEqual([BLOCK_TX_MAX, 1]);
});
