/** Hours without a quorum, by a clock that the test moves: the real mempool and the real executor, one leader. */
import { expect, test } from 'vitest';
import { headerTime } from '#actors/replica/machine/proposing.ts';
import { crypto } from '#native/crypto.ts';
import { type Transaction, txIdBytes } from '#proto/consensus/transaction.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import {
  build,
  commit,
  genesisParent,
  type Parent,
  parentIn,
} from '#test/kit/chain/chain-driver.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { type ExecutorHost, executorHost, freshFolder } from '#test/kit/chain/executor-host.ts';
import { type IngestHost, ingestHost, letters } from '#test/kit/chain/ingest-host.ts';
import { anomalyOf, anomalyTx, evidenceTx, policyTx } from '#test/kit/chain/messages.ts';
import { appendTo, recordsIn } from '#test/kit/chain/test-bus.ts';

const MINUTE_MS = 60_000;
const genesis = testGenesis({ blockTxMax: 4 });

type Node = { readonly ingest: IngestHost; readonly executor: ExecutorHost; parent: Parent };

const start = async (settings: Parameters<typeof ingestHost>[0] = {}): Promise<Node> => {
  const executor = await executorHost(freshFolder(), genesis);
  return { ingest: ingestHost(settings, genesis), executor, parent: genesisParent(executor) };
};

/** Returns `latestMs` from ingest's last `pending` message to the leader. */
const latestOf = ({ ingest }: Node): number => {
  const told = ingest.seen.flatMap(({ message }) => {
    const { kind, latestMs } = (message ?? {}) as { kind?: string; latestMs?: number };
    return kind === 'pending' ? [latestMs ?? 0] : [];
  });
  return told.at(-1) || Number.POSITIVE_INFINITY;
};

/** Builds and commits one more block, as a leader does. Returns its number of transactions. */
const agree = (node: Node): number => {
  const { ingest, executor, parent } = node;
  const timeMs = headerTime(parent.header.timeMs, ingest.driver.nowMs, latestOf(node));
  const txs = ingest.take(8, timeMs);
  const block = build(executor, parent, txs, 0, timeMs - parent.header.timeMs);
  executor.effects();
  node.parent = parentIn(block);
  commit(executor, block, build(executor, node.parent, [], 0, 1));
  let carried = 0;
  for (const one of executor.effects()) {
    const message = one.message as Parameters<IngestHost['send']>[0];
    if (one.to !== 'ingest') continue;
    if (message.kind === 'included') carried += message.ids.length;
    ingest.send(message);
  }
  ingest.advance(1000);
  return carried;
};

const message = ({ ingest }: Node, n: number): Transaction =>
  anomalyTx({ flows: n }, { counter: n, tsMs: ingest.driver.nowMs });

const stands = ({ executor }: Node, n: number): unknown =>
  executor.ask({ kind: 'state', key: `anomalies/${anomalyOf({ flows: n }).id}`, height: 0 })?.found;

const numbers = Array.from({ length: 30 }, (_, n) => n + 1);

/** A detection every ten minutes and a burst at the end, none of which finds a quorum. */
const outage = (node: Node): void => {
  for (const n of numbers) {
    node.ingest.message(message(node, n));
    if (n <= 20) node.ingest.advance(10 * MINUTE_MS);
  }
};

test('what was admitted during hours without a quorum is agreed on when it is back', async () => {
  const node = await start();
  outage(node);
  let blocks = 0;
  while (node.ingest.take().length > 0 && blocks < 100) {
    agree(node);
    blocks += 1;
  }
  expect(numbers.filter((n) => stands(node, n) !== true)).toEqual([]);
  expect(letters(node.ingest)).toEqual([]);
  // The chain's time has caught up, so a new message gets into a block at once.
  node.ingest.message(message(node, 99));
  expect(agree(node)).toBe(1);
  expect(node.ingest.driver.nowMs - node.parent.header.timeMs).toBeLessThan(MINUTE_MS);
  node.executor.close();
});

/** Restarts ingest on the same bus. No offset was committed, so it reads from the beginning. */
const restarted = (
  node: Node,
  settings: Parameters<typeof ingestHost>[0] = {},
  rules = genesis,
): Node => {
  const ingest = ingestHost(settings, rules);
  ingest.advance(node.ingest.driver.nowMs - ingest.driver.nowMs);
  ingest.bus.topics.set(TOPICS.anomalies, recordsIn(node.ingest.bus, TOPICS.anomalies));
  ingest.redeliver(TOPICS.anomalies, 0);
  return { ...node, ingest };
};

test('nothing is lost by a restart before the quorum is back', async () => {
  const before = await start();
  outage(before);
  const node = restarted(before);
  for (let blocks = 0; node.ingest.take().length > 0 && blocks < 100; blocks += 1) agree(node);
  expect(numbers.filter((n) => stands(node, n) !== true)).toEqual([]);
  expect(letters(node.ingest)).toEqual([]);
  node.executor.close();
});

const withQuota = (quotaPerMinute: number): typeof genesis => ({
  ...genesis,
  producers: genesis.producers.map((one) => ({ ...one, quotaPerMinute })),
});

test('messages that are read again after a restart are not lost to the rate of admission', async () => {
  const before = await start();
  const waiting = numbers.slice(0, 12);
  for (const n of waiting) {
    before.ingest.message(message(before, n));
    before.ingest.advance(MINUTE_MS);
  }
  before.ingest.advance(10 * MINUTE_MS);
  const node = restarted(before, { admissionsPerSecondMax: 1 }, withQuota(1000));
  node.ingest.message(policyTx({}, { tsMs: node.ingest.driver.nowMs }));
  for (const _ of waiting) agree(node);
  expect(letters(node.ingest)).toEqual([]);
  expect(waiting.filter((n) => stands(node, n) !== true)).toEqual([]);
  node.executor.close();
});

test('messages with the timestamps of many past minutes get the quota of one minute', async () => {
  const before = await start();
  for (const n of numbers) {
    before.ingest.message(message(before, n));
    before.ingest.advance(MINUTE_MS);
  }
  before.ingest.advance(10 * MINUTE_MS);
  expect(restarted(before, {}, withQuota(2)).ingest.take()).toHaveLength(2);
  before.executor.close();
});

test('an empty block after a restart does not outdate the messages that the bus has not delivered yet', async () => {
  const node = await start();
  const { ingest } = node;
  const [value, timestampMs] = [message(node, 1).bytes, ingest.driver.nowMs];
  ingest.advance(10 * MINUTE_MS);
  agree(node);
  appendTo(ingest.bus, TOPICS.anomalies, { key: 'k', value, headers: {}, timestampMs });
  ingest.redeliver(TOPICS.anomalies, 0);
  expect([agree(node), letters(ingest)]).toEqual([1, []]);
  ingest.message(message(node, 2));
  expect(agree(node)).toBe(1);
  node.executor.close();
});

test('late messages are bounded, and new ones do not wait for those beyond', async () => {
  const before = await start();
  outage(before);
  const node = restarted(before, { lateMax: 5 });
  expect(letters(node.ingest)).toHaveLength(15);
  for (let blocks = 0; node.ingest.take().length > 0 && blocks < 100; blocks += 1) agree(node);
  expect(numbers.filter((n) => stands(node, n))).toEqual([1, 2, 3, 4, 5, ...numbers.slice(20)]);
  node.executor.close();
});

test('more than the mempool holds may wait for a quorum, in several topics', async () => {
  const node = await start({ poolTransactionsMax: 4 });
  for (const n of numbers.slice(0, 10)) {
    const stamp = { counter: n, tsMs: node.ingest.driver.nowMs };
    node.ingest.message(message(node, n));
    node.ingest.message(evidenceTx(`198.51.100.${n}`, stamp));
    node.ingest.advance(6 * MINUTE_MS);
  }
  let carried = 0;
  for (let blocks = 0; node.ingest.take().length > 0 && blocks < 100; blocks += 1) {
    carried += agree(node);
  }
  expect([carried, letters(node.ingest)]).toEqual([20, []]);
  node.executor.close();
});

test('a validator that returns writes no dead letters for what the others have committed meanwhile', async () => {
  const others = await start();
  const blocks = numbers.slice(0, 9).map((n) => {
    const tx = message(others, n);
    const timeMs = others.ingest.driver.nowMs;
    others.ingest.message(tx);
    others.ingest.advance(10 * MINUTE_MS);
    return { kind: 'included', height: n, timeMs, ids: [txIdBytes(tx, crypto)] } as const;
  });
  const ingest = ingestHost({ lateMax: 5 }, genesis);
  ingest.advance(others.ingest.driver.nowMs - ingest.driver.nowMs);
  for (const [at, record] of recordsIn(others.ingest.bus, TOPICS.anomalies).entries()) {
    appendTo(ingest.bus, TOPICS.anomalies, record);
    ingest.redeliver(TOPICS.anomalies, at);
    // The validator reads each message from the bus before it gets the block that contains it.
    if (at >= 2) ingest.send(blocks[at - 2]!);
    if (at % 3 === 2) ingest.send({ kind: 'catchingUp' });
  }
  expect(letters(ingest)).toEqual([]);
  others.executor.close();
});

test('orders that are read again after their commit are finished, and do not stop the clock of the chain', async () => {
  const before = await start();
  const orders = [policyTx(), policyTx({ action: 'remove' }, { counter: 2 })];
  // The orders are in blocks of different minutes.
  for (const tx of orders) {
    before.ingest.message(tx);
    expect(agree(before)).toBe(1);
    before.ingest.advance(MINUTE_MS);
  }
  const ingest = ingestHost({}, genesis, undefined, undefined, before.executor);
  const node = { ...before, ingest };
  for (const tx of orders) ingest.message(tx);
  ingest.advance(11 * MINUTE_MS);
  ingest.message(message(node, 1));
  expect([agree(node), ingest.mark(TOPICS.policy), letters(ingest)]).toEqual([1, 2, []]);
  node.executor.close();
});

test('an order that waits for a quorum is not taken for committed because its nonce is', async () => {
  const before = await start();
  before.ingest.message(policyTx());
  agree(before);
  const ingest = ingestHost({}, genesis, undefined, undefined, before.executor);
  const other = policyTx({ policy_id: 'other' });
  ingest.message(other);
  ingest.advance(5000);
  expect(ingest.take()).toEqual([other]);
  before.executor.close();
});

test('the dead letter of an order that is read too late does not blame the clock of its sender', () => {
  const ingest = ingestHost({}, genesis);
  const sentMs = ingest.driver.nowMs;
  ingest.advance(10 * MINUTE_MS);
  ingest.send({ kind: 'included', height: 1, timeMs: ingest.driver.nowMs, ids: [] });
  for (const [counter, timestampMs] of [sentMs, ingest.driver.nowMs].entries()) {
    const value = policyTx({}, { counter, tsMs: sentMs }).bytes;
    appendTo(ingest.bus, TOPICS.policy, { key: 'k', value, headers: {}, timestampMs });
  }
  ingest.redeliver(TOPICS.policy, 0);
  expect(letters(ingest)).toEqual(['timestamp@0', 'timestamp@1']);
  expect(recordsIn(ingest.bus, TOPICS.dlq).map(({ headers }) => headers['error-detail'])).toEqual([
    expect.stringMatching(/^read 600000 ms after .* may have committed it$/),
    expect.stringMatching(/^\d+ ms off/),
  ]);
});

test('a message that grows too old on an idle chain gets a block within seconds', async () => {
  const node = await start();
  node.ingest.message(message(node, 1));
  agree(node);
  const tsMs = node.ingest.driver.nowMs - 5 * MINUTE_MS + 1000;
  node.ingest.message(anomalyTx({ flows: 2 }, { counter: 2, tsMs }));
  node.ingest.advance(7000);
  expect([agree(node), letters(node.ingest)]).toEqual([1, []]);
  node.executor.close();
});

test('an old message that others outrank holds the clock back for one block after a pause, and no longer', async () => {
  const node = await start();
  const tsMs = node.ingest.driver.nowMs - 4 * MINUTE_MS;
  node.ingest.message(anomalyTx({ severity: 1 }, { counter: 99, tsMs }));
  node.ingest.advance(2 * MINUTE_MS);
  for (const n of numbers) node.ingest.message(message(node, n));
  agree(node);
  expect(latestOf(node)).toBe(Number.POSITIVE_INFINITY);
  node.executor.close();
});

test('a new message is kept out of a block that was begun with the time of a standing clock', async () => {
  const node = await start();
  const { ingest } = node;
  const headMs = node.parent.header.timeMs;
  ingest.advance(headMs + 5 * MINUTE_MS + 2000 - ingest.driver.nowMs);
  const begunMs = headerTime(headMs, ingest.driver.nowMs, latestOf(node));
  ingest.message(policyTx({}, { tsMs: ingest.driver.nowMs - 3000 }));
  expect(ingest.take(8, begunMs)).toHaveLength(0);
  expect(agree(node)).toBe(1);
  expect(ingest.driver.nowMs - node.parent.header.timeMs).toBeLessThan(MINUTE_MS);
  node.executor.close();
});
