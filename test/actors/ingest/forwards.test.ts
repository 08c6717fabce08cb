/** What peers forward while ingest is busy with a batch. */
import { expect, test } from 'vitest';
import { LIST_ITEMS_MAX } from '#native/lanes/fields.ts';
import { encodeTransactions, type Transaction } from '#proto/consensus/transaction.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { type IngestHost, ingestHost } from '#test/kit/chain/ingest-host.ts';
import { anomalyTx, twoVotesTx } from '#test/kit/chain/messages.ts';

const numbered = (n: number) => anomalyTx({ flows: n }, { counter: n });

/** All of them arrive before the first one has been verified. */
const forwardAtOnce = (
  host: IngestHost,
  batches: readonly (readonly [string, Transaction[]])[],
) => {
  for (const [from, txs] of batches) {
    host.driver.deliver({ kind: 'forwarded', from, transactions: encodeTransactions(txs) });
  }
  host.driver.settle();
};

test('a peer that forwards too much crowds out neither another one nor our own proof', () => {
  const host = ingestHost({ forwardsMax: 2 });
  const proof = twoVotesTx(keys.v2, 5);
  forwardAtOnce(host, [
    ...[1, 2, 3, 4, 5].map((n) => ['v2', [numbered(n)]] as [string, Transaction[]]),
    ['v3', [numbered(6)]],
    ['v1', [proof]],
  ]);
  expect(host.counters.forwarded_dropped).toBe(2);
  expect(host.take()).toEqual([proof, ...[1, 2, 6, 3].map(numbered)]);
});

test('no more bytes of one peer wait than a block holds', () => {
  const host = ingestHost();
  const bulk: Transaction = { kind: 'anomaly', bytes: new Uint8Array(1 << 19) };
  const large = Array.from({ length: 12 }, () => bulk);
  forwardAtOnce(host, [
    ['v2', [numbered(1)]],
    ['v2', large],
    ['v2', large],
    ['v2', large],
    ['v3', large],
  ]);
  expect(host.counters.forwarded_dropped).toBe(1);
});

test('a peer may forward more messages than one question to the chain holds', () => {
  const host = ingestHost();
  const many = new Array<Transaction>(LIST_ITEMS_MAX).fill(numbered(1));
  forwardAtOnce(host, [
    ['v2', [...many, numbered(2)]],
    ['v3', [numbered(3)]],
  ]);
  expect(host.take()).toEqual([1, 2, 3].map(numbered));
});

test('what arrives before the chain is known is admitted without a further message', () => {
  const host = ingestHost();
  host.state.chain = undefined;
  const proof = twoVotesTx(keys.v2, 5);
  forwardAtOnce(host, [
    ['v1', [proof]],
    ['v3', [numbered(1)]],
  ]);
  host.send({ kind: 'inform' });
  host.advance(10_000);
  expect(host.take()).toEqual([proof, numbered(1)]);
});
