import { expect, test } from 'vitest';
import { config } from '#actors/telemetry/config.ts';
import { type Commands, core, type Self, type SourceBatch } from '#actors/telemetry/core.ts';
import { type Recorded, recorder } from '#runtime/recorder.ts';

const packets = (count: number): SourceBatch => ({
  shape: 'packets',
  count,
  packets: new Uint8Array(count * 88),
});

const started = (settings: object = {}) => {
  const state = core.init(
    config.parse({ source: { kind: 'pcap', path: 'x.pcap' }, batchesInFlightMax: 2, ...settings }),
  );
  const fx = recorder<Self, Commands>();
  core.start?.(state, fx, 0);
  const send = (message: Self, atMs = 0): Recorded[] => {
    core.step(state, message, fx, atMs);
    return fx.take().filter(({ effect }) => effect !== 'signal');
  };
  fx.take();
  return { state, send, fx };
};

const BEGAN: Self = {
  ...{ kind: 'began', epoch: 7, capture: 'pcap:x.pcap', isRecorded: true, complete: false },
};
const read = (count: number, end = false): Self => ({
  kind: 'read',
  epoch: 7,
  batch: packets(count),
  fileEnd: end,
  end,
});
const NEXT = { effect: 'io', command: 'next', argument: { epoch: 7 } };
const told = (effects: readonly Recorded[]): unknown[] =>
  effects.filter(({ effect }) => effect === 'tell').map(({ message }) => message);

test('nothing is read before the ensemble has asked for it', () => {
  const { send } = started();
  expect(send({ kind: 'resume' })).toEqual([
    { effect: 'cancel', key: 'resume' },
    { effect: 'io', command: 'begin', argument: {} },
  ]);
  expect(send(BEGAN)).toEqual([NEXT]);
});

test('reading begins by itself when nobody asked in time', () => {
  const { send } = started();
  expect(send({ kind: 'resumeDue' })).toContainEqual({
    effect: 'io',
    command: 'begin',
    argument: {},
  });
});

test('a second resume while one is under way begins once', () => {
  const { send } = started();
  send({ kind: 'resume' });
  expect(send({ kind: 'resume' })).toEqual([{ effect: 'cancel', key: 'resume' }]);
});

test('at most so many batches are in flight; a processed one makes room', () => {
  const { send } = started();
  send({ kind: 'resume' });
  send(BEGAN);
  expect(told(send(read(1_000)))).toMatchObject([
    { kind: 'packets', epoch: 7, seq: 1, count: 1_000, flush: false, end: false },
  ]);
  expect(send(read(1_000))).not.toContainEqual(NEXT);
  expect(send({ kind: 'passed', epoch: 7, seq: 1, lastSeq: 3 })).toEqual([]);
  expect(send({ kind: 'processed', epoch: 7, seq: 2 })).toEqual([]);
  expect(send({ kind: 'processed', epoch: 7, seq: 3 })).toEqual([NEXT]);
});

test('processed may arrive before passed', () => {
  const { send } = started({ batchesInFlightMax: 1 });
  send({ kind: 'resume' });
  send(BEGAN);
  send(read(10));
  send({ kind: 'processed', epoch: 7, seq: 1 });
  expect(send({ kind: 'passed', epoch: 7, seq: 1, lastSeq: 1 })).toEqual([NEXT]);
});

test('the position moves when everything of the file is processed, and only then', () => {
  const { send } = started();
  send({ kind: 'resume' });
  send(BEGAN);
  send(read(1_000));
  expect(told(send(read(3, true)))).toMatchObject([{ seq: 2, count: 3, flush: true, end: true }]);
  send({ kind: 'passed', epoch: 7, seq: 1, lastSeq: 1 });
  send({ kind: 'passed', epoch: 7, seq: 2, lastSeq: 4 });
  expect(send({ kind: 'processed', epoch: 7, seq: 3 })).toEqual([]);
  const settle = { effect: 'io', command: 'settle', argument: { epoch: 7 } };
  expect(send({ kind: 'processed', epoch: 7, seq: 4 })).toEqual([settle]);
  expect(send({ kind: 'settled', epoch: 7, more: false })).toEqual([]);
});

test('the next file begins when the one before it is durable', () => {
  const { send } = started();
  send({ kind: 'resume' });
  send(BEGAN);
  send({ kind: 'read', epoch: 7, batch: packets(0), fileEnd: true, end: false });
  send({ kind: 'passed', epoch: 7, seq: 1, lastSeq: 0 });
  expect(send({ kind: 'settled', epoch: 7, more: true })).toContainEqual({
    effect: 'io',
    command: 'begin',
    argument: {},
  });
});

test('what belongs to an older epoch is dropped', () => {
  const { send } = started();
  send({ kind: 'resume' });
  send(BEGAN);
  send(read(10));
  send({ kind: 'resume' });
  expect(send(read(10))).toEqual([]);
  send({ ...BEGAN, epoch: 8 });
  expect(send(read(10))).toEqual([]);
  expect(send({ kind: 'processed', epoch: 7, seq: 9 })).toEqual([]);
  expect(send({ kind: 'passed', epoch: 7, seq: 1, lastSeq: 1 })).toEqual([]);
});

test('a source that has ended says so again to those who started after it', () => {
  const { send } = started();
  send({ kind: 'resume' });
  expect(told(send({ ...BEGAN, complete: true }))).toMatchObject([
    { kind: 'packets', count: 0, flush: true, end: true },
  ]);
});

test('empty batches of an endless source are not handed on', () => {
  const { send } = started();
  send({ kind: 'resume' });
  send(BEGAN);
  expect(send(read(0))).toEqual([NEXT]);
});

test('a source without traffic reads nothing', () => {
  const { send } = started({ source: { kind: 'none' } });
  send({ kind: 'resume' });
  expect(send(BEGAN)).toEqual([]);
});

test('a stop waits for what is in flight, and for no more than a moment', () => {
  const { state, send, fx } = started();
  send({ kind: 'resume' });
  send(BEGAN);
  send(read(10, true));
  core.drain?.(state, fx, 0);
  const [due] = fx.take();
  expect(due).toMatchObject({ effect: 'after', message: { kind: 'endDue' } });
  send({ kind: 'passed', epoch: 7, seq: 1, lastSeq: 1 });
  const settle = { effect: 'io', command: 'settle', argument: { epoch: 7 } };
  expect(send({ kind: 'processed', epoch: 7, seq: 1 })).toEqual([settle]);
  const stop = expect.objectContaining({ effect: 'stop' });
  expect(send({ kind: 'settled', epoch: 7, more: true })).toEqual([stop]);
  expect(send({ kind: 'endDue' })).toEqual([stop]);
});

test('the position of a stream moves with each batch, and a stop waits for those in flight', () => {
  const source = { kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' };
  const { state, send, fx } = started({ source });
  send({ kind: 'resume' });
  send(BEGAN);
  for (const _ of [1, 2]) send(read(10));
  send({ kind: 'passed', epoch: 7, seq: 1, lastSeq: 1 });
  send({ kind: 'passed', epoch: 7, seq: 2, lastSeq: 2 });
  const judged = (seq: number) => ({
    effect: 'io',
    command: 'judged',
    argument: { epoch: 7, seq },
  });
  expect(send({ kind: 'processed', epoch: 7, seq: 1 })).toEqual([judged(1), NEXT]);
  core.drain?.(state, fx, 0);
  expect(fx.take()).not.toContainEqual(expect.objectContaining({ effect: 'stop' }));
  const last = send({ kind: 'processed', epoch: 7, seq: 2 });
  expect(last).toEqual([judged(2), expect.objectContaining({ effect: 'stop' })]);
});

test('an empty batch is passed on only if it announces a silence', () => {
  const { send } = started();
  send(BEGAN);
  expect(told(send(read(0)))).toEqual([]);
  const batch = { ...packets(0), silentUntilUs: 5 };
  expect(told(send({ kind: 'read', epoch: 7, batch, fileEnd: false, end: false }))).toMatchObject([
    { count: 0, silentUntilUs: 5, flush: false },
  ]);
});

const BYTES = new Uint8Array(0);
const ROW: SourceBatch = { shape: 'rows', count: 1, vectors: BYTES, columns: BYTES };

/** A source whose timer fires only if it has been set. */
const watched = (source: object, isRecorded = false) => {
  const { send } = started({ source, batchDelayMs: 1_000 });
  send({ ...BEGAN, isRecorded });
  let isSet = false;
  const step = (message: Self): unknown[] => {
    const effects = send(message);
    isSet ||= effects.some(({ effect }) => effect === 'after');
    return told(effects);
  };
  const tick = (): unknown[] => {
    if (!isSet) return [];
    isSet = false;
    return step({ kind: 'silenceDue' });
  };
  return {
    give: (batch: SourceBatch) =>
      step({ kind: 'read', epoch: 7, batch, fileEnd: false, end: false }),
    pass: (seq: number) => send({ kind: 'passed', epoch: 7, seq, lastSeq: 0 }),
    wait: (seconds: number) => Array.from({ length: seconds }, tick).flat(),
  };
};

const LOG = { kind: 'zeek', path: 'conn.log' };

test.each([
  [{ kind: 'netflow' }, true],
  [LOG, true],
  [{ kind: 'kafka', brokers: ['127.0.0.1:9092'], topic: 'flows' }, true],
  [{ kind: 'postgres', url: 'postgres://reader@127.0.0.1/lab', table: 'flows' }, false],
])('a silence of %j is announced once, and closes the windows: %s', (source, flush) => {
  const { give, pass, wait } = watched(source);
  for (const seq of [1, 2]) {
    give(ROW);
    expect(wait(60)).toEqual([]);
    pass(seq);
    expect(wait(5)).toEqual([]);
  }
  expect(wait(1)).toMatchObject([{ kind: 'rows', count: 0, flush, end: false }]);
  pass(3);
  expect(wait(60)).toEqual([]);
});

test('a silence saves the position of a stream, and does not move it', () => {
  const { give, pass, wait } = watched(LOG);
  give(ROW);
  pass(1);
  wait(6);
  give(ROW);
  expect([pass(2)[0], pass(3)[0]]).toMatchObject(
    [1, 2].map((seq) => ({ command: 'judged', argument: { seq } })),
  );
});

test.each([
  [{ ...LOG, follow: false }, true],
  [{ kind: 'flows', path: '-' }, false],
  [{ kind: 'pcap', path: '-' }, false],
])('a pause of %j is no silence', (source, isRecorded) => {
  const { give, pass, wait } = watched(source, isRecorded);
  give(ROW);
  pass(1);
  expect(wait(60)).toEqual([]);
});
