/** What the commands make of dead letters, which are unsigned and may come more than once. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { submitOrders } from '#actors/enforcer/decisions/submission.ts';
import { crypto } from '#native/crypto.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { roleBook } from '#proto/roles.ts';
import { DLQ_HEADERS, TOPICS } from '#proto/wire/topics.ts';
import type { CliIo } from '#runtime/cli/command.ts';
import { chainOf } from '#test/kit/chain/chain.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { ruleOf } from '#test/kit/chain/messages.ts';
import { openOrderBus } from './order-bus.ts';
import { genesis, provenBlock, updateOf } from './policies.ts';

const WAIT_MS = 30_000;
const trust = { committee: genesisCommittee(genesis, crypto), crypto };
const chainTrust = { trust, roles: roleBook(genesis) };
const operator = { genesis, chainTrust, key: keys.operator, keyFile: '' };
const place = {
  [DLQ_HEADERS.topic]: TOPICS.policy,
  [DLQ_HEADERS.partition]: '0',
  [DLQ_HEADERS.offset]: '0',
};

/** Returns the output for an order that gets `letters` dead letters and, if `commits`, a commit two seconds later. */
const printed = async (
  letters: number,
  commits: boolean,
  why: object = { [DLQ_HEADERS.code]: 'timestamp' },
): Promise<string> => {
  const headers = { ...place, ...why };
  vi.useFakeTimers({ now: genesis.timeMs });
  const bus = openOrderBus();
  onTestFinished(async () => {
    vi.useRealTimers();
    await bus.close();
  });
  const lines: string[] = [];
  const io = { json: false, out: (text: string): void => void lines.push(text) } as CliIo;
  const ended = submitOrders(io, bus, operator, [ruleOf()], WAIT_MS);
  await vi.advanceTimersByTimeAsync(100);
  const page = await bus.fetch(TOPICS.policy, 'validator', [0], 1);
  const bytes = page.outcome === 'ok' ? page.records[0]!.value : expect.unreachable();
  await bus.publish(Array(letters).fill({ topic: TOPICS.dlq, key: '', value: bytes, headers }));
  await vi.advanceTimersByTimeAsync(2000);
  if (commits) {
    const value = updateOf(provenBlock(chainOf(genesis), { kind: 'policy', bytes }));
    await bus.publish([{ topic: TOPICS.policyUpdates, key: '', value, headers: {} }]);
  }
  await vi.advanceTimersByTimeAsync(WAIT_MS);
  await ended;
  return lines.join('\n');
};

test('no number of dead letters ends the wait for the proof of a commit', async () => {
  expect(await printed(9, true)).toContain('committed at height 1');
});

test('an order is not refused by more validators than there are', async () => {
  expect(await printed(9, false)).toMatch(/refused by 4 of 4: timestamp$/m);
});

test('an order that only some validators have refused may yet be committed', async () => {
  expect(await printed(1, false)).toMatch(/refused by 1 of 4: timestamp\n.*may yet be committed/);
});

test('a refusal says what to do', async () => {
  const why = { [DLQ_HEADERS.code]: 'guardrail', [DLQ_HEADERS.detail]: 'guardrail-allowed' };
  expect(await printed(4, false, why)).toMatch(/4 of 4: guardrail-allowed\n.*decisions delete/);
  expect(await printed(4, false, { [DLQ_HEADERS.code]: 'signature' })).toContain('error-codes.md');
});
