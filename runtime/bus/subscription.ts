/**
 * The consumer's side of a topic, as plain data for a core: which records come next, and which are finished. Records may finish in
 * any order. The committed mark advances only to the first unfinished record, so after a crash every unfinished record is read again
 * and none is lost.
 */
import type { Answered, Effects, IoCommands, Resume as ResumeOf } from '../actor.ts';
import { BEGINNING, bus } from './protocol.ts';
import type { Bookmark } from './read-marks.ts';
import { type BusPosition, type BusRecord, decodeRecords, firstOffsets } from './record.ts';

export type Subscription = {
  readonly topic: string;
  readonly group: string;
  readonly maxRecords: number;
  readonly waitMs: number;
  /** Next offset to fetch, by partition; empty until the first answer. */
  positions: readonly number[];
  /** Stored offsets that the bus has yet to confirm. See resuming.ts. */
  unconfirmed?: Bookmark | undefined;
  /** By partition, the offset below which everything is finished. */
  readonly marks: number[];
  /** By partition, records that were received and are not finished, in ascending order. */
  readonly open: number[][];
  moved: boolean;
  polling: boolean;
  failures: number;
};

export const subscription = (
  settings: Pick<Subscription, 'topic' | 'group'> &
    Partial<Pick<Subscription, 'maxRecords' | 'waitMs'>>,
): Subscription => ({
  maxRecords: 256,
  // The bus answers as soon as there are new records, and a restart of the bus ends the fetch. A long wait therefore costs nothing but
  // the wake-up.
  waitMs: 5000,
  ...settings,
  positions: [],
  marks: [],
  open: [],
  moved: false,
  polling: false,
  failures: 0,
});

type Resume = { readonly kind: string };
const ANSWER_MARGIN_MS = 2000;
const RETRY_FIRST_MS = 50;
const RETRY_LAST_MS = 5000;

/** Asks for the next records. Does nothing while a question is open. */
export const poll = <Self extends Resume, Io extends IoCommands, const R extends Resume>(
  sub: Subscription,
  fx: Effects<Self, Io>,
  resume: ResumeOf<Self, R, Answered<typeof bus, 'fetch'>>,
): void => {
  if (sub.polling) return;
  sub.polling = true;
  const { topic, group, positions, maxRecords, waitMs } = sub;
  const question = { kind: 'fetch', topic, group, positions, maxRecords, waitMs } as const;
  // Whatever record comes next is not an effect of the last one, so it begins a new trace.
  fx.under('', () => fx.ask(bus, question, resume, waitMs + ANSWER_MARGIN_MS));
};

/** The trace in the header of the newest of these records that has one. */
export const traceOf = (records: readonly BusRecord[]): string | undefined =>
  records.findLast(({ headers }) => headers.traceparent !== undefined)?.headers.traceparent;

/** Runs `body` so that its effects belong to `trace`, or to the current step's trace if `trace` is undefined. */
export const followTrace = <Self extends Resume, Io extends IoCommands>(
  trace: string | undefined,
  fx: Effects<Self, Io>,
  body: () => void,
): void => {
  if (trace === undefined) body();
  else fx.under(trace, body);
};

/**
 * A step that handles several records can belong to only one of their traces. The newest is used.
 */
export const follow = <Self extends Resume, Io extends IoCommands>(
  records: readonly BusRecord[],
  fx: Effects<Self, Io>,
  body: () => void,
): void => followTrace(traceOf(records), fx, body);

export type Fetched = {
  readonly records: readonly BusRecord[];
  /**
   * The place before each partition in which the fetch went back, because the topic was replaced. Whoever keeps bookmarks saves these
   * too. A partition that stays empty would otherwise keep its old one, and the next start would read the whole topic again.
   */
  readonly setBack: readonly BusPosition[];
  /** If it is above 0, the fetch failed and must be retried after that delay (50 ms, doubling up to 5 s). */
  readonly retryMs: number;
};

export const onFetched = (sub: Subscription, result: Answered<typeof bus, 'fetch'>): Fetched => {
  sub.polling = false;
  if (!result.ok || result.value.outcome !== 'ok') {
    const retryMs = Math.min(RETRY_FIRST_MS * 2 ** sub.failures, RETRY_LAST_MS);
    sub.failures = Math.min(sub.failures + 1, 16);
    return { records: [], setBack: [], retryMs };
  }
  sub.failures = 0;
  const records = decodeRecords(result.value.records);
  const firsts = firstOffsets(records, result.value.positions);
  const setBack = sub.positions.flatMap((asked, partition) => {
    const first = firsts[partition] ?? BEGINNING;
    return first < asked ? { partition, offset: first - 1 } : [];
  });
  sub.positions = result.value.positions;
  // A recreated topic is read from below the marks, and may have fewer partitions. Open records of the old one stay open.
  sub.marks.splice(sub.positions.length);
  for (const [p, first] of firsts.entries()) {
    sub.marks[p] = Math.min(sub.marks[p] ?? first, first);
    sub.open[p] ??= [];
  }
  for (const { partition, offset } of records) {
    const open = sub.open[partition]!;
    open.splice(open.findLastIndex((one) => one <= offset) + 1, 0, offset);
  }
  return { records, setBack, retryMs: 0 };
};

/** Marks a record as finished, which means that it will not be needed again. */
export const done = (sub: Subscription, partition: number, offset: number): void => {
  const open = sub.open[partition];
  const at = open === undefined ? -1 : open.indexOf(offset);
  if (open === undefined || at < 0) return;
  open.splice(at, 1);
  const position = sub.positions[partition];
  if (position === undefined) return;
  const mark = Math.min(open[0] ?? position, position);
  if (mark > sub.marks[partition]!) {
    sub.marks[partition] = mark;
    sub.moved = true;
  }
};

/** Records that were received and are not finished. A consumer keeps this number bounded. */
export const openCount = (sub: Subscription): number =>
  sub.open.reduce((sum, open) => sum + open.length, 0);

/** Commits the marks to the bus if they have advanced. */
export const commitMark = <Self extends Resume, Io extends IoCommands>(
  sub: Subscription,
  fx: Effects<Self, Io>,
): void => {
  if (!sub.moved) return;
  sub.moved = false;
  fx.tell(bus, {
    kind: 'commit',
    topic: sub.topic,
    group: sub.group,
    positions: [...sub.marks],
  });
};
