import { expect, test } from 'vitest';
import { flowReader, type RowBatch } from '#actors/telemetry/flows/reader.ts';
import { sorterOf } from '#actors/telemetry/flows/sorting.ts';
import { F, FEATURE_NAMES, FLOW, recordsOf, vectorAt } from '#proto/flow-batch.ts';
import { stepsOfText } from '#test/lab/foreign-table.ts';

/** Each row has its number as its source port. */
const tableOf = (length: number, at: (k: number) => number): string => {
  const cells = (k: number): number[] =>
    FEATURE_NAMES.map((name) => (name === 'src_port' ? k + 1 : 0));
  const rows = Array.from({ length }, (_, k) => `${1_700_000_000 + at(k)},${cells(k)}\n`);
  return `timestamp,${FEATURE_NAMES}\n${rows.join('')}`;
};

const batchesOf = (text: string, batchMax: number): RowBatch[] => {
  const reader = flowReader(0, batchMax, []);
  return [...reader.push(Buffer.from(text)), ...reader.end()];
};

const numbersIn = (batches: Iterable<RowBatch>): number[] =>
  [...batches].flatMap(({ count, vectors, columns }) =>
    Array.from({ length: count }, (_, row) => {
      const number = FLOW.get.originNumber(recordsOf(columns), row);
      expect(vectorAt(vectors, row)[F.src_port]).toBe(number);
      return number;
    }),
  );

test.each([
  ['newest first', (k: number) => -10 * k, 1],
  ['shuffled', (k: number) => 100 * ((k * 17 + 39) % 40), 1],
  ['an afternoon without PM', (k: number) => 10 * k - (k < 10 ? 0 : 43_200), 0],
  ['one row of the next day', (k: number) => 10 * k + (k === 3 ? 86_400 : 0), 0],
  ['by their ends, with some long flows', (k: number) => 10 * k - (k % 4 === 0 ? 120 : 0), 0],
])(
  'the log asks to sort only a pipe whose rows are mostly out of order: %s',
  async (_, at, times) => {
    for (const isPipe of [true, false]) {
      const log: string[] = [];
      await Array.fromAsync(
        stepsOfText(tableOf(40, at), isPipe, (level, text) => log.push(`${level} ${text}`)),
      );
      expect(log.filter((line) => /^warn .* sort the table/.test(line))).toHaveLength(
        isPipe ? times : 0,
      );
    }
  },
);

const UNSORTED = tableOf(7, (k) => 60 * [3, 1, 2, 1, 4, 0, 2][k]!);

test('rows are sorted by time, and keep their numbers and their order within a minute', () => {
  expect(numbersIn(sorterOf().pass(batchesOf(UNSORTED, 2), true))).toEqual([6, 2, 4, 3, 7, 1, 5]);
});

test('a table that is too large is sorted in parts', () => {
  const sorter = sorterOf(4);
  expect(numbersIn(sorter.pass(batchesOf(UNSORTED, 2), false))).toEqual([2, 4, 3, 1]);
  expect(numbersIn(sorter.pass([], true))).toEqual([6, 7, 5]);
  expect(sorter.parts()).toBe(2);
});

test('sorted tables that were joined pass unchanged, and before the file ends', () => {
  const batches = batchesOf(
    tableOf(13_000, (k) => (k + 10_000) % 11_000),
    1_000,
  );
  const early = [...sorterOf().pass(batches, false)];
  expect(early.map((batch) => batches.indexOf(batch))).toEqual([0, 1, 2]);
});
