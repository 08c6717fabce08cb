/** An agent that starts again on the embedded bus, which may have been replaced while it was down. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Driver, RecordAt } from '#runtime/bus/driver.ts';
import { openEmbedded } from '#runtime/bus/embedded.ts';
import { recognize } from '#runtime/bus/last-read.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { type Agent, agentIn } from '../../../integration/firewall/agent.ts';
import { agentHome, viewsOf } from '../agents.ts';
import { committedBlock, genesis, updateOf } from '../policies.ts';

const topic = TOPICS.policyUpdates;
const policies = committedBlock(genesis, 7, '198.51');
const home = agentHome(policies[0]!.state.committedMs + 100);
let appendedMs = 1;

/** A new bus with the last `count` policies, all in one partition. */
const busWith = async (name: string, count: number, topicBytesMax = 1 << 20): Promise<Driver> => {
  mkdirSync(path.join(home.path, name));
  const bus = openEmbedded({
    ...{ file: path.join(home.path, name, 'bus.sqlite'), topics: [topic], partitions: 1 },
    ...{ recordBytesMax: 65_536, topicBytesMax, now: () => appendedMs++ },
    ...{ failed: () => {}, recovered: () => {} },
  });
  onTestFinished(() => bus.close());
  const values = policies.slice(-count).map((policy) => updateOf(policy));
  await bus.publish(values.map((value) => ({ topic, key: '', headers: {}, value })));
  return bus;
};

const startOn = async (bus: Pick<Driver, 'recordAt'>): Promise<Agent> => {
  const agent = await agentIn({
    ...{ dataDir: home.path, genesis, netns: '', now: () => home.nowMs },
    ...{ keyFile: path.join(home.path, 'agent.pem'), settings: { backend: 'noop' } },
    recognize: ({ lasts }) => recognize(lasts, (place) => bus.recordAt(topic, place)),
  });
  return agent;
};

/** Starts the agent, lets it read what the bus has, and stops it. */
const run = async (bus: Driver) => {
  const agent = await startOn(bus);
  const from = agent.readsFrom();
  const page = await bus.fetch(topic, 'agent', from, 100);
  if (page.outcome !== 'ok') throw new Error(page.outcome);
  const value = { ...page, records: encodeRecords(page.records) };
  await agent.tell({ kind: 'fetched', result: { ok: true, value } });
  const held = (await viewsOf(agent)).length;
  await agent.close();
  return { from, held, acks: agent.acks() };
};

test('on a new bus that has passed its offset, an agent applies what it lacks, and then reads on', async () => {
  await run(await busWith('old', 3));
  const bus = await busWith('new', 7);
  expect(await run(bus)).toEqual({ from: [BEGINNING], held: 7, acks: Array(4).fill('applied') });
  expect(await run(bus)).toEqual({ from: [7], held: 7, acks: [] });
});

test('the offsets of the old bus are forgotten even if the new one is still empty', async () => {
  await run(await busWith('old', 3));
  await (await startOn({ recordAt: async () => ({ outcome: 'beyond' }) })).close();
  const agent = await startOn({ recordAt: () => Promise.reject(new Error('it asked again')) });
  await agent.close();
  expect(agent.readsFrom()).toEqual([BEGINNING]);
});

test('an agent reads nothing until the bus has answered', async () => {
  const bus = await busWith('bus', 3);
  await run(bus);
  let isAway = true;
  const agent = await startOn({
    recordAt: async (...asked) => (isAway ? { outcome: 'unavailable' } : bus.recordAt(...asked)),
  });
  expect(agent.readsFrom()).toEqual([]);
  isAway = false;
  await agent.tell({ kind: 'poll' });
  await agent.close();
  expect(agent.readsFrom()).toEqual([3]);
});

test('an agent trusts its offsets if the bus runs a release that does not know the question', async () => {
  await run(await busWith('bus', 3));
  const agent = await startOn({ recordAt: async () => ({ outcome: 'unavailable' }) });
  await agent.tell({ kind: 'recognized', result: { ok: false, error: 'no-such-actor' } });
  await agent.close();
  expect(agent.readsFrom()).toEqual([3]);
});

test('the embedded bus tells a record that it has dropped from one that it never had', async () => {
  const bus = await busWith('small', 7, 3 * updateOf(policies[0]!).length);
  const at = async (partition: number, offset: number) =>
    (await bus.recordAt(topic, { partition, offset })).outcome;
  expect(await Promise.all([at(0, 0), at(0, 6), at(0, 7), at(1, 0)])).toEqual([
    'dropped',
    'ok',
    'beyond',
    'beyond',
  ]);
});

test.each([
  [['dropped', 'dropped'], 'same'],
  [['ok', 'unavailable'], 'same'],
  [['dropped', 'unavailable'], 'unavailable'],
  [['ok', 'beyond'], 'other'],
] as const)('partitions that answer %j mean %s', async (outcomes, expected) => {
  const lasts = outcomes.map((_, partition) => ({ partition, offset: 4, timestampMs: 9 }));
  const found = await recognize(lasts, async ({ partition }): Promise<RecordAt> => {
    const record = { ...lasts[partition]!, key: '', value: new Uint8Array(0), headers: {} };
    const outcome = outcomes[partition]!;
    return outcome === 'ok' ? { outcome, record } : { outcome };
  });
  expect(found).toBe(expected);
});

test.each([
  ['has no record yet', 0],
  ['has a record in its first partition', 1],
])(
  'a topic that is replaced while it is read and %s leaves no old offset behind',
  async (_, count) => {
    const fetch = async (agent: Agent, partitions: readonly number[], positions: number[]) => {
      const records = partitions.map((partition) => {
        const value = updateOf(policies[partition]!);
        return { partition, offset: 0, timestampMs: appendedMs++, key: '', headers: {}, value };
      });
      const value = { outcome: 'ok', records: encodeRecords(records), positions } as const;
      await agent.tell({ kind: 'fetched', result: { ok: true, value } });
    };
    const agent = await home.begin();
    await fetch(agent, [0, 1], [1, 1]);
    await fetch(agent, Array(count).fill(0), [count, 0]);
    await home.end();
    expect((await home.begin()).readsFrom()).toEqual([count, 0]);
  },
);
