/** Reading topics for an actor with persistent state. No offset is committed before its records are saved. */
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { openStore } from '#native/store.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { bookmarks, LAST_READ_TABLE, READ_MARKS_TABLE } from '#runtime/bus/read-marks.ts';
import {
  newReading,
  type ReadingSelf,
  readOn,
  received,
  recognized,
  saved,
  saveNow,
} from '#runtime/bus/reading.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { resumeAt } from '#runtime/bus/resuming.ts';
import { recorder } from '#runtime/recorder.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

type Topic = 'a' | 'b';
const TOPICS: readonly Topic[] = ['a', 'b'];

test('the bus is never told of a record that is not saved, and each one is heard, whenever it crashes', () => {
  const moves = fc.array(fc.constantFrom('a', 'b', 'save', 'saved', 'crash'), { maxLength: 60 });
  fc.assert(
    fc.property(moves, (steps) => {
      const disk = { a: 0, b: 0 };
      const heard = { a: new Set<number>(), b: new Set<number>() };
      const fx = recorder<ReadingSelf<Topic>>();
      const begin = () => {
        const fresh = newReading(TOPICS, { a: 'topic-a', b: 'topic-b' }, 'group', 50);
        for (const topic of TOPICS) fresh.subs[topic].positions = [disk[topic]];
        return fresh;
      };
      let reading = begin();
      let writing: ReturnType<typeof saveNow<Topic>> | undefined;
      const read = (topic: Topic): void => {
        const at = reading.subs[topic].positions[0]!;
        const record = { partition: 0, offset: at, timestampMs: 1, key: '', headers: {} };
        const records = encodeRecords([{ ...record, value: new Uint8Array(0) }]);
        const value = { outcome: 'ok', records, positions: [at + 1] } as const;
        readOn(reading, topic, fx);
        received(reading, { topic, result: { ok: true, value } }, fx, ({ offset }) =>
          heard[topic].add(offset),
        );
      };
      for (const step of steps) {
        if (step === 'a' || step === 'b') read(step);
        else if (step === 'save' && !reading.saving) {
          writing = saveNow(reading);
          for (const { topic, offset } of writing) disk[topic] = offset + 1;
        } else if (step === 'saved' && writing !== undefined) {
          saved(reading, writing, fx);
          writing = undefined;
        } else if (step === 'crash') {
          reading = begin();
          writing = undefined;
        }
        for (const { effect, message } of fx.take()) {
          if (effect !== 'tell') continue;
          const { topic, positions } = message as { topic: string; positions: number[] };
          expect(positions[0]).toBeLessThanOrEqual(disk[topic.slice(-1) as Topic]);
        }
      }
      for (const topic of TOPICS) expect(heard[topic].size).toBeGreaterThanOrEqual(disk[topic]);
    }),
    { verbose: 1 },
  );
});

test('a topic that the disk cannot follow is not read on', () => {
  const reading = newReading(TOPICS, { a: 'topic-a', b: 'topic-b' }, 'group', 50);
  const fx = recorder<ReadingSelf<Topic>>();
  const place = { topic: 'a', partition: 0 } as const;
  reading.unsaved = Array.from({ length: 4096 }, (_, offset) => ({ ...place, offset }));
  readOn(reading, 'a', fx);
  expect(fx.take()).toEqual([]);
  saved(reading, saveNow(reading), fx);
  readOn(reading, 'a', fx);
  expect(fx.take().map(({ effect }) => effect)).toEqual(['ask']);
});

test('stored offsets count for nothing until the bus has confirmed them', () => {
  const reading = newReading(TOPICS, { a: 'topic-a', b: 'topic-b' }, 'group', 50);
  const fx = recorder<ReadingSelf<Topic>, { rewind: string }>();
  const lastRead = [{ partition: 0, offset: 4, timestampMs: 1 }];
  resumeAt(reading.subs.a, { positions: [5], lastRead });
  const after = (outcome: 'same' | 'unavailable') => {
    readOn(reading, 'a', fx);
    readOn(reading, 'a', fx);
    expect(fx.take()).toMatchObject([{ message: { kind: 'recognize', lasts: lastRead } }]);
    expect(reading.subs.a.positions).toEqual([BEGINNING]);
    recognized(reading, { topic: 'a', result: { ok: true, value: { outcome } } }, fx);
    return fx.take();
  };
  expect(after('unavailable')).toMatchObject([{ message: { kind: 'poll', topic: 'a' } }]);
  expect(after('same')).toMatchObject([{ message: { kind: 'fetch', positions: [5] } }]);
});

test.for([
  ['as many', [1, 0]],
  ['fewer', [1]],
] as const)(
  'nothing of the old topic stays saved when it is replaced by one with %s partitions',
  ([, ends]) => {
    const folder = temporaryFolder();
    const store = openStore(join(folder.path, 'marks.sqlite'), {
      migrations: [READ_MARKS_TABLE, LAST_READ_TABLE],
    });
    onTestFinished(() => {
      store.close();
      folder.remove();
    });
    const marks = bookmarks(store);
    const reading = newReading(TOPICS, { a: 'topic-a', b: 'topic-b' }, 'group', 50);
    const fx = recorder<ReadingSelf<Topic>>();
    /** Reads and saves a whole topic whose partitions end at `positions`. */
    const read = (positions: readonly number[], timestampMs: number): void => {
      const rest = { timestampMs, key: '', headers: {}, value: new Uint8Array(0) };
      const all = positions.flatMap((length, partition) =>
        Array.from({ length }, (_, offset) => ({ partition, offset, ...rest })),
      );
      const value = { outcome: 'ok', records: encodeRecords(all), positions } as const;
      received(reading, { topic: 'a', result: { ok: true, value } }, fx, () => undefined);
      store.transaction(() => marks.move('topic-a', saveNow(reading)));
    };
    read([3, 3], 1);
    read(ends, 2);
    expect(marks.of('topic-a')).toEqual({
      positions: ends,
      lastRead: [{ partition: 0, offset: 0, timestampMs: 2 }],
    });
  },
);
