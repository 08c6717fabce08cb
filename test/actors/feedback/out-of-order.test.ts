/** Topics are read independently, so an answer can come long before or after its subject. Core and io run over a real store. */
import { expect, onTestFinished, test } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { createCore } from '#actors/feedback/core.ts';
import { io } from '#actors/feedback/io.ts';
import { EARLY_MAX, say, settle, unacked, unseenPolicies } from '#actors/feedback/ledger.ts';
import type { AnomalyView } from '#actors/feedback/lifecycle.ts';
import type { Commands, HeardTopic, Self } from '#actors/feedback/state.ts';
import { crypto } from '#native/crypto.ts';
import { clear, peek } from '#proto/lru.ts';
import { ok } from '#proto/result.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { recorder } from '#runtime/recorder.ts';
import { freshFolder, portOf } from '#test/kit/chain/executor-host.ts';
import { ackAt, anomaly, commit, genesis, id, policy, verdict } from './signed-messages.ts';

const LATE_MS = 600_000;

const start = async (folder = freshFolder(), chain = genesis) => {
  const mailbox: Self[] = [];
  const settings = config.parse({});
  const adapter = await io(settings, portOf<Self>(folder, chain, mailbox));
  let isOpen = true;
  onTestFinished(async () => (isOpen ? adapter.close?.() : undefined));
  const core = createCore(crypto);
  const state = core.init(settings);
  const fx = recorder<Self, Commands>();
  const step = async (message: Self): Promise<void> => {
    core.step(state, message, fx, LATE_MS);
    for (const { command, argument } of fx.take()) {
      if (command === 'save') await adapter.commands.save(argument as Commands['save']);
    }
  };
  const hear = (topic: HeardTopic, ...values: Uint8Array[]): Promise<void> => {
    const place = { partition: 0, timestampMs: 5, key: '', headers: {} };
    const records = encodeRecords(values.map((value, offset) => ({ ...place, offset, value })));
    const result = ok({ outcome: 'ok' as const, records, positions: [values.length] });
    return step({ kind: 'fetched', topic, result });
  };
  const save = async (): Promise<void> => {
    await step({ kind: 'save' });
    for (const message of mailbox.splice(0)) await step(message);
  };
  /** The core does not learn of the last save, as in a crash. */
  const stop = async (): Promise<string> => {
    await step({ kind: 'save' });
    isOpen = false;
    await adapter.close?.();
    return folder;
  };
  const stored = async (): Promise<AnomalyView> => {
    await adapter.commands.one({ kind: 'one', id, replyTo: {} as never });
    const { anomaly: json } = mailbox.pop() as Extract<Self, { kind: 'found' }>;
    return JSON.parse(new TextDecoder().decode(json));
  };
  await adapter.commands.open(null);
  await save();
  return { state, ledger: state.ledger, step, hear, save, stop, stored };
};

/** The commits of the anomaly were read before a restart, and the anomaly has just been read. */
const restarted = async () => {
  const first = await start();
  await first.hear('commits', commit(0), commit(1));
  const second = await start(await first.stop());
  await second.hear('anomalies', anomaly());
  return second;
};

test('commits count however far they are read ahead of their anomalies', async () => {
  const { ledger, hear, save } = await start();
  await hear('commits', commit(0), commit(1));
  const word = { kind: 'committed', validator: 'v', height: 2 } as const;
  const context = { validators: 4, windowMax: 10, atMs: 0 };
  for (let n = 0; n < EARLY_MAX; n++) say(ledger, `later-${n}`, word, context);
  await hear('anomalies', anomaly());
  await save();
  expect(peek(ledger.finished, id)).toBe('COMMITTED');
});

test('commits that were read before a restart count, and no deadline comes before them', async () => {
  const { state, ledger, step, save } = await restarted();
  for (let sweeps = 0; sweeps < 2; sweeps++) {
    state.backlog = { asOfMs: LATE_MS, ends: { commits: [0], evidenceRequests: [0] } };
    await step({ kind: 'sweep' });
  }
  await save();
  expect(peek(ledger.finished, id)).toBe('COMMITTED');
});

test('they count after a crash just when their anomaly was saved', async () => {
  const { ledger } = await start(await (await restarted()).stop());
  expect(peek(ledger.finished, id)).toBe('COMMITTED');
});

const REJECTIONS = [0, 1].map((validator) => verdict(validator, false, 'timestamp'));

test('a detection that is committed after its timeout is COMMITTED, but not on the word of one validator', async () => {
  const first = await start();
  await first.hear('anomalies', anomaly());
  await first.save();
  first.state.backlog = { asOfMs: LATE_MS, ends: { commits: [0], evidenceRequests: [0] } };
  await first.step({ kind: 'sweep' });
  await first.save();
  await first.hear('commits', commit(0), commit(0));
  await first.save();
  expect((await first.stored()).state).toBe('TIMEOUT');
  const { ledger, hear, save, stored } = await start(await first.stop());
  await hear('commits', commit(1), commit(2));
  await save();
  const { state, height, transitions } = await stored();
  expect([state, height, transitions.at(-2)?.state]).toEqual(['COMMITTED', 1, 'TIMEOUT']);
  expect([peek(ledger.finished, id), ledger.outcomes]).toEqual(['COMMITTED', [true]]);
});

test.each(['arc', 'rca', 'c-ar', 'ar-c'])(
  'commits outweigh rejections, read in the order %s (a dash is a restart)',
  async (order) => {
    let host = await start();
    for (const letter of order) {
      if (letter === '-') host = await start(await host.stop());
      if (letter === 'a') await host.hear('anomalies', anomaly());
      if (letter === 'r') await host.hear('evidenceRequests', ...REJECTIONS);
      if (letter === 'c') await host.hear('commits', commit(0), commit(1));
    }
    for (let saves = 0; saves < 2; saves++) await host.save();
    expect([(await host.stored()).state, host.ledger.outcomes]).toEqual(['COMMITTED', [true]]);
  },
);

test('a detection that is read again keeps its end, although memory has forgotten it', async () => {
  const { ledger, hear, save, stored } = await start();
  await hear('anomalies', anomaly());
  await hear('commits', commit(0), commit(1));
  await save();
  const ended = await stored();
  // This simulates eviction by FINISHED_MAX newer detections.
  clear(ledger.finished);
  await hear('anomalies', anomaly());
  await save();
  expect(await stored()).toEqual(ended);
  expect([ledger.open.size, ledger.outcomes]).toEqual([0, [true]]);
});

test('an early report is held once, and applied once', async () => {
  const { ledger, hear, save } = await start();
  await hear('evidenceRequests', verdict(0, true), verdict(0, true));
  expect(ledger.early.get(id)).toHaveLength(1);
  await hear('anomalies', anomaly());
  await save();
  expect(ledger.changes.anomalies.size).toBe(0);
});

test('an acknowledgement that was read before a restart counts for its policy', async () => {
  const first = await start();
  await first.hear('policyAcks', ackAt(1));
  const { ledger, hear, save } = await start(await first.stop());
  await hear('policyUpdates', policy);
  await save();
  expect(unacked(ledger)).toBe(0);
});

test.each([
  ['policyUpdates', policy],
  ['policyAcks', ackAt(2)],
] as const)('a late record of %s makes no run wait for a settled policy', async (topic, late) => {
  const { ledger, hear, save, stop } = await start();
  await hear('commits', commit(0, 1), commit(1, 1));
  await hear('policyUpdates', policy);
  await hear('policyAcks', ackAt(1));
  await save();
  settle(ledger, 0);
  await hear(topic, late);
  await save();
  for (const one of [ledger, (await start(await stop())).ledger]) {
    expect([unacked(one), unseenPolicies(one)]).toEqual([0, 0]);
  }
});

test('a folder that is kept for a new chain waits for the policies of that chain only', async () => {
  const old = await start();
  await old.hear('anomalies', anomaly());
  for (const height of [1, 500, 600]) {
    await old.hear('commits', ...[0, 1].map((one) => commit(one, 0, [0, 0], { height })));
  }
  await old.hear('policyUpdates', policy);
  const same = await start(await old.stop());
  expect([same.ledger.heights.size, unacked(same.ledger)]).toEqual([3, 1]);

  const next = { ...genesis, chainId: 'next' };
  const { ledger, step, hear, stop, stored } = await start(await same.stop(), next);
  await step({ kind: 'sweep' });
  await hear('commits', commit(0, 2), commit(1, 2));
  expect(await stored()).toMatchObject({ state: 'COMMITTED' });
  for (const one of [ledger, (await start(await stop(), next)).ledger]) {
    expect([[...one.heights.keys()], unacked(one), unseenPolicies(one)]).toEqual([[1], 0, 2]);
  }
});
