/**
 * Sorts the rows of a file by time. CICFlowMeter writes flows as they end, and those without an end in the order of a hash table. The
 * windows skip late rows, so they would see a host's short, failed flows without the long ones that show it to be an ordinary client.
 */
import { FEATURE_COUNT, FLOW, recordsOf, vectorAt } from '#proto/flow-batch.ts';
import type { RowBatch } from './rows.ts';

/** By default, the windows still count a row that is this late. */
const LATE_US = 10e6;
/** Two steps back within this many rows show disorder. Rarer ones join sorted tables, and the windows follow them. */
const AHEAD_ROWS = 10_000;
/** This many rows take about 250 MB. */
export const SORTED_ROWS_MAX = 500_000;

export type Sorter = {
  /** Takes the next rows of the file, and yields those that need not wait any longer. */
  pass(batches: readonly RowBatch[], isEnd: boolean): Iterable<RowBatch>;
  /** The number of parts that were sorted, each on its own. */
  parts(): number;
};

/** Rows of the same time keep their order. All batches but the last must be full. */
function* sorted(batches: readonly RowBatch[], total: number): Generator<RowBatch, void, void> {
  const size = batches[0]!.count;
  const views = batches.map(({ columns }) => recordsOf(columns));
  const order = Array.from({ length: total }, (_, k) => k);
  const times = order.map((k) => FLOW.get.firstUs(views[Math.floor(k / size)]!, k % size));
  order.sort((a, b) => times[a]! - times[b]!);
  for (let from = 0; from < total; from += size) {
    const count = Math.min(size, total - from);
    const vectors = new Float32Array(count * FEATURE_COUNT);
    const columns = new Uint8Array(count * FLOW.size);
    for (let to = 0; to < count; to += 1) {
      const k = order[from + to]!;
      const [batch, row] = [batches[Math.floor(k / size)]!, k % size];
      vectors.set(vectorAt(batch.vectors, row), to * FEATURE_COUNT);
      columns.set(batch.columns.subarray(row * FLOW.size, (row + 1) * FLOW.size), to * FLOW.size);
    }
    yield { count, vectors, columns };
  }
}

/** Returns a check, for each batch in turn, of whether it shows that the table is not sorted. */
const disorderWatch = (): ((batch: RowBatch) => boolean) => {
  let newestUs = 0;
  let sinceStep = AHEAD_ROWS;
  return ({ count, columns }) => {
    const view = recordsOf(columns);
    for (let row = 0; row < count; row += 1, sinceStep += 1) {
      const us = FLOW.get.firstUs(view, row);
      if (us >= newestUs - LATE_US) newestUs = Math.max(newestUs, us);
      else if (sinceStep < AHEAD_ROWS) return true;
      else [newestUs, sinceStep] = [us, 0];
    }
    return false;
  };
};

/** The batches of a sorted table pass without a copy, so that it is analysed while it is read. */
export const sorterOf = (rowsMax = SORTED_ROWS_MAX): Sorter => {
  const showsDisorder = disorderWatch();
  const held: RowBatch[] = [];
  let [rows, parts, isUnsorted] = [0, 0, false];
  const release = (): Iterable<RowBatch> => {
    const total = rows;
    rows = 0;
    if (!isUnsorted || total === 0) return held.splice(0);
    parts += 1;
    return sorted(held.splice(0), total);
  };
  return {
    pass: function* (batches, isEnd) {
      for (const batch of batches) {
        isUnsorted ||= showsDisorder(batch);
        held.push(batch);
        rows += batch.count;
        if (rows >= rowsMax) yield* release();
        else if (!isUnsorted && rows - held[0]!.count >= AHEAD_ROWS) {
          rows -= held[0]!.count;
          yield held.shift()!;
        }
      }
      if (isEnd) yield* release();
    },
    parts: () => parts,
  };
};
