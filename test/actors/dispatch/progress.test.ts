import { expect, test } from 'vitest';
import { config } from '#actors/dispatch/config.ts';
import { dispatchCore } from '#actors/dispatch/core.ts';
import { crypto } from '#native/crypto.ts';
import type { Transaction } from '#proto/consensus/transaction.ts';
import { decodeControl } from '#proto/wire/control.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { drained } from '#test/kit/actors/core-driver.ts';
import { build, commit, genesisParent, parentIn } from '#test/kit/chain/chain-driver.ts';
import { GENESIS_TIME_MS, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { dispatchHost } from '#test/kit/chain/dispatch-host.ts';
import { executorHost, freshFolder } from '#test/kit/chain/executor-host.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { policyTx } from '#test/kit/chain/messages.ts';
import { recordsIn, type TestBus, testBus } from '#test/kit/chain/test-bus.ts';

/** A chain with one block for each transaction, and a way to start dispatch on it again and again. */
const worldWith = async (txs: readonly Transaction[], horizonBlocks = 1024, othersAfterMs = 0) => {
  const chain = await executorHost(freshFolder(), testGenesis(), { horizonBlocks });
  let parent = genesisParent(chain);
  for (const tx of txs) {
    const block = build(chain, parent, [tx]);
    parent = parentIn(block);
    commit(chain, block, build(chain, parent, []));
  }
  const [bus, folder] = [testBus(), freshFolder()];
  const key = writeKeyFile(folder, 'key', 1);
  const settings = { blocksOpenMax: 2, othersAfterMs };
  const start = () =>
    dispatchHost('v1', key, folder, chain, bus, GENESIS_TIME_MS, crypto, settings);
  return { bus, start };
};

const policiesOn = (bus: TestBus): readonly string[] =>
  recordsIn(bus, TOPICS.policyUpdates).map(({ value }) => {
    const event = decodeControl('policy-update', value);
    return event.ok ? event.value.policyId : event.error.code;
  });

const heightsOn = (bus: TestBus): readonly number[] =>
  recordsIn(bus, TOPICS.commits)
    .map(({ value }) => decodeControl('commit', value))
    .flatMap((event) => (event.ok ? [event.value.height] : []))
    .sort((a, b) => a - b);

test('policies go out while the bus takes no commit events, and those follow once it does', async () => {
  const ids = ['a', 'b', 'c', 'd', 'e'];
  const txs = ids.map((policy_id, counter) => policyTx({ policy_id }, { counter }));
  const { bus, start } = await worldWith(txs);
  bus.away = TOPICS.commits;
  const before = await start();
  before.advance(1000);
  expect(policiesOn(bus)).toEqual(ids);
  expect(before.state.jobs.size).toBe(2);
  before.close();
  // A restart neither repeats the policies nor forgets the commit events.
  recordsIn(bus, TOPICS.policyUpdates).splice(0);
  const after = await start();
  bus.away = undefined;
  after.advance(3000);
  expect([policiesOn(bus), heightsOn(bus)]).toEqual([[], [1, 2, 3, 4, 5]]);
});

test('a policy for a partition without a leader does not hold up the blocks behind it, and follows after a restart', async () => {
  const ids = ['a', 'b', 'c', 'd', 'e'];
  const txs = ids.map((policy_id, counter) => policyTx({ policy_id }, { counter }));
  const { bus, start } = await worldWith(txs);
  bus.awayKey = 'b';
  const before = await start();
  before.advance(1000);
  expect([policiesOn(bus), before.state.cursor]).toEqual([['a', 'c', 'd', 'e'], 1]);
  before.close();
  bus.awayKey = undefined;
  recordsIn(bus, TOPICS.policyUpdates).splice(0);
  const after = await start();
  after.advance(1000);
  expect([policiesOn(bus), after.state.cursor, after.state.done.size]).toEqual([['b'], 5, 0]);
});

test('reading pauses when 32,768 policies have overtaken an unpublished one, and goes on after a restart', async () => {
  const ids = ['a', 'b', 'c', 'd'];
  const txs = ids.map((policy_id, counter) => policyTx({ policy_id }, { counter }));
  const { bus, start } = await worldWith(txs);
  bus.away = TOPICS.policyUpdates;
  const before = await start();
  for (let n = 0; n < 32_767; n += 1) before.state.done.add(`other-${n}@4`);
  bus.away = undefined;
  bus.awayKey = 'b';
  before.advance(1000);
  expect([policiesOn(bus), before.state.done.size]).toEqual([['a', 'c'], 32_768]);
  before.close();
  bus.awayKey = undefined;
  const after = await start();
  after.advance(1000);
  expect([policiesOn(bus), after.state.done.size]).toEqual([['a', 'c', 'b', 'd'], 0]);
});

test('old blocks whose policies are all gone do not hold up the blocks behind them', async () => {
  const ids = Array.from({ length: 10 }, (_, n) => `p-${n}`);
  const txs = [
    ...ids.map((policy_id, n) => policyTx({ policy_id }, { counter: n })),
    ...ids.map((policy_id, n) => policyTx({ policy_id, action: 'remove' }, { counter: 10 + n })),
  ];
  const { start } = await worldWith(txs, 16, 100);
  const host = await start();
  host.advance(2000);
  expect(host.state.cursor).toBe(txs.length);
});

test('policies that were seen before their block are forgotten with it, even behind an unpublished one', async () => {
  const ids = ['a', 'b', 'c', 'd'];
  const txs = ids.map((policy_id, counter) => policyTx({ policy_id }, { counter }));
  const { bus, start } = await worldWith(txs);
  bus.away = TOPICS.policyUpdates;
  const host = await start();
  host.state.seen.add('c@3');
  bus.away = undefined;
  bus.awayKey = 'b';
  host.advance(1000);
  expect([policiesOn(bus), host.state.seen.size]).toEqual([['a', 'd'], 0]);
});

test('a policy may be named `commit`', async () => {
  const { bus, start } = await worldWith([policyTx({ policy_id: 'commit' })]);
  (await start()).advance(1000);
  expect([policiesOn(bus), heightsOn(bus)]).toEqual([['commit'], [1]]);
});

test('a stop before the progress has been read does not overwrite it', () => {
  const core = dispatchCore(crypto);
  const state = core.init(config.parse({ name: 'v1', key: 'key' }));
  expect(drained(core, state, 0).map(({ effect }) => effect)).toEqual(['stop']);
});
