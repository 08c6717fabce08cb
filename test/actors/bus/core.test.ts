import { expect, test } from 'vitest';
import { config } from '#actors/bus/config.ts';
import { type Commands, core, type Self } from '#actors/bus/core.ts';
import { bus } from '#actors/bus/protocol.ts';
import { BLOB_BYTES_MAX } from '#native/lanes/codecs.ts';
import { LIST_ITEMS_MAX } from '#native/lanes/fields.ts';
import { decodeRecords } from '#runtime/bus/record.ts';
import { openLayoutCopy } from '#runtime/mailbox/layout-copy.ts';
import { type Recorded, recorder } from '#runtime/recorder.ts';

const replyTo = { from: 1, ask: 1, incarnation: 1, kind: 1 };
const fetch = (waitMs: number): Self => ({
  kind: 'fetch',
  replyTo,
  topic: 't',
  group: 'g',
  positions: [0],
  maxRecords: 10,
  waitMs,
});
const record = {
  partition: 0,
  offset: 0,
  timestampMs: 5,
  key: 'k',
  value: new Uint8Array([1, 2]),
  headers: { a: 'b' },
};
const start = () => ({
  state: core.init(config.parse({})),
  fx: recorder<Self, Commands>(),
});
const pollOf = (log: Recorded[]) =>
  log.find((e) => e.effect === 'io')!.argument as Commands['fetch'];

test('a fetch that finds records is answered with them at once', () => {
  const { state, fx } = start();
  core.step(state, fetch(1000), fx, 0);
  const poll = pollOf(fx.take());
  const outcome = { outcome: 'ok', records: [record], positions: [1] } as const;
  core.step(state, { kind: 'fetched', poll, outcome }, fx, 1);
  const reply = fx.take().find((e) => e.effect === 'reply');
  const answer = reply!.answer as { records: Uint8Array; positions: number[] };
  expect(decodeRecords(answer.records)).toEqual([record]);
  expect(answer.positions).toEqual([1]);
});

test('a fetch that finds nothing waits, and an append makes it read again', () => {
  const { state, fx } = start();
  core.step(state, fetch(1000), fx, 0);
  const poll = pollOf(fx.take());
  const empty = { outcome: 'ok', records: [], positions: [0] } as const;
  core.step(state, { kind: 'fetched', poll, outcome: empty }, fx, 1);
  expect(fx.take().map((e) => e.effect)).toEqual(['after']);
  const outcome = { outcome: 'ok', partition: 0, offset: 0 } as const;
  core.step(state, { kind: 'published', topic: 't', replyTo, outcome }, fx, 2);
  expect(fx.take().map((e) => e.effect)).toEqual(['reply', 'io']);
});

test('an append between the read and the parking is not missed', () => {
  const { state, fx } = start();
  core.step(state, fetch(1000), fx, 0);
  const poll = pollOf(fx.take());
  const outcome = { outcome: 'ok', partition: 0, offset: 0 } as const;
  core.step(state, { kind: 'published', topic: 't', replyTo, outcome }, fx, 1);
  fx.take();
  const empty = { outcome: 'ok', records: [], positions: [0] } as const;
  core.step(state, { kind: 'fetched', poll, outcome: empty }, fx, 2);
  expect(fx.take()).toMatchObject([{ effect: 'io', command: 'fetch' }]);
});

test('a fetch that has only skipped records, as those of an aborted transaction, reads on behind them', () => {
  const { state, fx } = start();
  core.step(state, fetch(1000), fx, 0);
  const outcome = { outcome: 'ok', records: [], positions: [500] } as const;
  core.step(state, { kind: 'fetched', poll: pollOf(fx.take()), outcome }, fx, 1);
  const effects = fx.take();
  expect(effects).toMatchObject([{ command: 'fetch', argument: { positions: [500] } }]);
  core.step(state, { kind: 'fetched', poll: pollOf(effects), outcome }, fx, 2);
  expect(fx.take()).toMatchObject([{ effect: 'after' }]);
});

test('a consumer that begins at its mark learns where that is, though nothing comes', () => {
  const { state, fx } = start();
  core.step(state, { ...fetch(1000), positions: [] } as Self, fx, 0);
  const poll = pollOf(fx.take());
  const empty = { outcome: 'ok', records: [], positions: [7, 4] } as const;
  core.step(state, { kind: 'fetched', poll, outcome: empty }, fx, 1);
  core.step(state, { kind: 'pollDue', id: poll.id }, fx, 1000);
  expect(fx.take().find((e) => e.effect === 'reply')).toMatchObject({
    answer: { positions: [7, 4] },
  });
});

test('a long poll ends empty at its deadline, with its own positions', () => {
  const { state, fx } = start();
  core.step(state, fetch(1000), fx, 0);
  const poll = pollOf(fx.take());
  const empty = { outcome: 'ok', records: [], positions: [0] } as const;
  core.step(state, { kind: 'fetched', poll, outcome: empty }, fx, 1);
  fx.take();
  core.step(state, { kind: 'pollDue', id: poll.id }, fx, 1000);
  expect(fx.take().find((e) => e.effect === 'reply')).toMatchObject({
    answer: { outcome: 'ok', positions: [0] },
  });
  expect(state.parked.size + state.seen.size).toBe(0);
});

test('a poll beyond the bound is answered after a pause, because its consumer asks again at once', () => {
  const state = core.init(config.parse({ fetchesOpenMax: 1 }));
  const fx = recorder<Self, Commands>();
  const empty = { outcome: 'ok', records: [], positions: [0] } as const;
  for (let k = 0; k < 2; k++) {
    core.step(state, fetch(1000), fx, 0);
    const poll = pollOf(fx.take());
    core.step(state, { kind: 'fetched', poll, outcome: empty }, fx, 1);
  }
  const effects = fx.take();
  expect(effects).toMatchObject([{ effect: 'after', delayMs: 100 }]);
  core.step(state, effects[0]!.message as Self, fx, 101);
  expect(fx.take().map((e) => e.effect)).toContain('reply');
  expect([state.parked.size, state.seen.size]).toEqual([1, 1]);
});

test('a record that no message can carry is delivered without its content, and the log says so', () => {
  const { state } = start();
  const fx = recorder<Self, Commands>(true);
  core.step(state, fetch(1000), fx, 0);
  const poll = pollOf(fx.take());
  const huge = { ...record, offset: 1, value: new Uint8Array(BLOB_BYTES_MAX) };
  const outcome = { outcome: 'ok', records: [record, huge], positions: [2] } as const;
  core.step(state, { kind: 'fetched', poll, outcome }, fx, 1);
  const effects = fx.take();
  const { records } = effects.find((e) => e.effect === 'reply')!.answer as { records: Uint8Array };
  expect(decodeRecords(records).map(({ value }) => value.length)).toEqual([2, 0]);
  expect(effects.filter((e) => e.effect === 'log')).toMatchObject([{ level: 'error' }]);
});

test('a topic with more partitions than an answer can name is not read, and the log says so once', () => {
  const { state } = start();
  const fx = recorder<Self, Commands>(true);
  const layout = openLayoutCopy();
  const fetched = (positions: readonly number[]): Recorded[] => {
    core.step(state, fetch(0), fx, 0);
    const outcome = { outcome: 'ok', records: [record], positions } as const;
    core.step(state, { kind: 'fetched', poll: pollOf(fx.take()), outcome }, fx, 1);
    return fx.take();
  };
  const answerIn = (effects: readonly Recorded[]): object =>
    layout.answer(bus, 'fetch', effects.find((e) => e.effect === 'reply')!.answer as object);
  const many = new Array<number>(LIST_ITEMS_MAX + 1).fill(1);
  const effects = fetched(many);
  expect(answerIn(effects)).toMatchObject({ outcome: 'unavailable' });
  expect(effects[0]).toMatchObject({ level: 'error', fields: { topic: 't', partitions: 4097 } });
  core.step(state, { kind: 'endsRead', replyTo, topic: 't', ends: many, committed: many }, fx, 2);
  expect(fx.take()).toEqual([]);
  expect(answerIn(fetched(many.slice(1)))).toMatchObject({ outcome: 'ok' });
});
