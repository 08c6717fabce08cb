import { expect, test } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { io } from '#actors/feedback/io.ts';
import type { AgentWord } from '#actors/feedback/ledger.ts';
import type { HeardTopic, Self } from '#actors/feedback/state.ts';
import { INVALID_PROOF } from '#proto/ack-codes.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { open as openHost, stored } from './host.ts';
import { storeOfRelease } from './stores.ts';

const NOTHING = {
  ...{ anomalies: new Map(), heights: new Map(), policies: new Map(), acks: new Map() },
  harms: new Map(),
  early: [],
};

test('how far each topic is read stands in its own store, whatever others of its group have read', async () => {
  const [folder, genesis] = [freshFolder(), testGenesis()];
  const mailbox: Self[] = [];
  const begin = async () => {
    const adapter = await io(config.parse({}), portOf<Self>(folder, genesis, mailbox));
    await adapter.commands.open(null);
    const opened = mailbox.at(-1);
    if (opened?.kind !== 'opened') throw new Error('it did not open');
    const marked = Object.entries(opened.bookmarks).map(([topic, one]) => [topic, one.positions]);
    return { adapter, positions: Object.fromEntries(marked) };
  };
  const read = (topic: HeardTopic, partition: number, offset: number) => ({
    ...{ topic, partition, offset },
  });
  const first = await begin();
  expect(first.positions).toMatchObject({ anomalies: [BEGINNING], policyAcks: [BEGINNING] });
  const records = [read('anomalies', 0, 3), read('anomalies', 0, 4), read('commits', 1, 7)];
  await first.adapter.commands.save({ changes: NOTHING, records });
  await first.adapter.close?.();
  const second = await begin();
  expect(second.positions).toMatchObject({ anomalies: [5], commits: [BEGINNING, 8] });
  await second.adapter.close?.();
});

const DAY_MS = 86_400_000;

test('the newest word of each agent on a policy is kept, for two weeks', async () => {
  const [folder, genesis] = [freshFolder(), testGenesis()];
  const mailbox: Self[] = [];
  const open = () => io(config.parse({}), portOf<Self>(folder, genesis, mailbox));
  storeOfRelease(folder, { id: 'a' });

  const adapter = await open();
  const hear = async (
    policy: string,
    agent: string,
    result: string,
    heardAtMs: number,
    code = '',
  ) => {
    const word = { ...{ policy, key: 'ab', agent, result, code }, reason: '', heardAtMs };
    const acks = new Map([[agent, { ...word, atMs: heardAtMs } as AgentWord]]);
    await adapter.commands.save({ changes: { ...NOTHING, acks }, records: [] });
  };
  const saidOf = async (policy: string): Promise<string[]> => {
    await adapter.commands.acks({ kind: 'acks', policy, replyTo: {} as never });
    const answer = mailbox.at(-1);
    if (answer?.kind !== 'acked') throw new Error('there is no answer');
    const words = JSON.parse(new TextDecoder().decode(answer.acks)) as AgentWord[];
    return words.map(({ agent, result }) => `${agent} ${result}`);
  };
  await hear('p1', 'a1', 'failed', 1);
  await hear('p1', 'a2', 'applied', 2);
  await hear('p1', 'a1', 'applied', 3);
  await hear('p2', 'a1', 'failed', 4);
  // An ack that rejects a corrupt copy is kept only if that agent has sent no other ack for the policy.
  await hear('p1', 'a2', 'failed', 5, 'bad-signature');
  await hear('p1', 'a3', 'failed', 6, 'bad-signature');
  expect(await saidOf('p1')).toEqual(['a3 failed', 'a1 applied', 'a2 applied']);
  await hear('p2', 'a1', 'applied', 15 * DAY_MS);
  expect(await saidOf('p1')).toEqual([]);
  expect(await saidOf('p2')).toEqual(['a1 applied']);
  await adapter.close?.();
});

test('long texts that an earlier release has stored as addresses are listed by their beginning', async () => {
  const long = 'x'.repeat(250_000);
  const host = await openHost(freshFolder(), { ...stored('a', long), dstIp: long });
  const page = { kind: 'list', state: '', severityMin: 0, limit: 500, before: 0 };
  const { anomalies } = await host.ask(page);
  await host.close();
  expect((anomalies as Uint8Array).length).toBeLessThan(1000);
});

test('what an agent said on an earlier chain does not hide that it refuses the proofs of the new one', async () => {
  const folder = freshFolder();
  const shown = async (chainId: string, said: object) => {
    const mailbox: Self[] = [];
    const port = portOf<Self>(folder, { ...testGenesis(), chainId }, mailbox);
    const adapter = await io(config.parse({}), port);
    const word = { policy: 'p1', key: 'ab', agent: 'a1', heardAtMs: 1, ...said } as AgentWord;
    const changes = { ...NOTHING, acks: new Map([['a1', word]]) };
    await adapter.commands.save({ changes, records: [] });
    await adapter.commands.acks({ policy: 'p1', replyTo: {} } as never);
    await adapter.close?.();
    const answer = mailbox.at(-1);
    return answer?.kind === 'acked' && JSON.parse(new TextDecoder().decode(answer.acks));
  };
  await shown('old', { result: 'applied', code: '', reason: '' });
  const refusal = { result: 'failed', code: 'proof-chain', reason: INVALID_PROOF };
  expect(await shown('new', refusal)).toMatchObject([refusal]);
});
