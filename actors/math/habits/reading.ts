/**
 * How a restarted source relates to the flows that were already counted. After an interruption it repeats some of them. Otherwise it
 * continues after them, or it is another recording with other hosts.
 */
import { FLOW, FLOW_MARK, recordsOf } from '#proto/flow-batch.ts';

/** Capture times of one flow, s. */
export type Span = { readonly beganS: number; readonly endedS: number };

/** One epoch of the source. */
export type Reading = {
  readonly first: Span;
  readonly isRecorded: boolean;
  /** The source was read to its end. */
  isFinished: boolean;
};

type Batch = {
  readonly flows: number;
  readonly columns: Uint8Array;
  readonly isRecorded?: boolean | undefined;
};

/** The reading that begins with this batch; undefined where none of its flows has a time. */
export const readingOf = ({ flows, columns, isRecorded }: Batch): Reading | undefined => {
  const view = recordsOf(columns);
  const { get } = FLOW;
  for (let row = 0; row < flows; row += 1) {
    if ((get.marks(view, row) & FLOW_MARK.timeUnknown) !== 0) continue;
    const first = { beganS: get.firstUs(view, row) / 1e6, endedS: get.lastUs(view, row) / 1e6 };
    return { first, isRecorded: isRecorded === true, isFinished: false };
  }
  return undefined;
};

/** A flow that ended this long before the newest one belongs to another recording. */
const ANOTHER_TIME_S = 3_600;

type Counted = { readonly reading?: Reading; readonly newestS: number };

/** Whether a recording covers a time for which the habits were learned from live traffic, which cannot be read again. */
export const isReplay = ({ reading: before, newestS }: Counted, reading: Reading): boolean =>
  before?.isRecorded === false &&
  !before.isFinished &&
  reading.isRecorded &&
  reading.first.endedS <= newestS;

export const relationOf = (counted: Counted, reading: Reading): 'repeats' | 'follows' | 'other' => {
  const { reading: before, newestS } = counted;
  const { first, isRecorded } = reading;
  if (first.endedS <= newestS - ANOTHER_TIME_S || isReplay(counted, reading)) return 'other';
  if (before === undefined) return 'repeats';
  // An interrupted recording is read again from its first flow.
  const isSame = first.beganS === before.first.beganS && first.endedS === before.first.endedS;
  if (!before.isFinished && (isSame || !isRecorded)) return 'repeats';
  // The parts of a flow table overlap, but are sorted by either start or end time.
  const isLater = first.beganS > before.first.beganS || first.endedS > before.first.endedS;
  return isLater || first.endedS > newestS ? 'follows' : 'other';
};
