/**
 * Reads several topics for a core that persists its state. Read positions are saved in the same transaction as the state, so unsaved
 * records are read again after a crash and none is lost. This module tracks what to save; the core does the writing.
 */
import type { Answered, Effects } from '../actor.ts';
import type { bus } from './protocol.ts';
import type { Passed } from './read-marks.ts';
import type { BusRecord } from './record.ts';
import { askWhetherSame, onRecognized, RECOGNIZE_RETRY_MS, type Recognized } from './resuming.ts';
import {
  commitMark,
  done,
  follow,
  onFetched,
  poll,
  type Subscription,
  subscription,
} from './subscription.ts';

/** The position of a record that has been received. */
export type RecordPosition<T extends string> = Passed & { readonly topic: T };

/** The messages that the core receives for reading, in addition to its io's confirmation of a save. */
export type ReadingSelf<T extends string = string> =
  | {
      readonly kind: 'fetched';
      readonly topic: T;
      readonly result: Answered<typeof bus, 'fetch'>;
    }
  | { readonly kind: 'recognized'; readonly topic: T; readonly result: Recognized }
  | { readonly kind: 'poll'; readonly topic: T }
  | { readonly kind: 'save' };

export type Reading<T extends string> = {
  readonly topics: readonly T[];
  readonly subs: { readonly [K in T]: Subscription };
  /** Records received within this interval are saved with one transaction and one fsync. */
  readonly saveMs: number;
  /** Records that have been received but not saved yet. */
  unsaved: RecordPosition<T>[];
  saving: boolean;
};

type Fx<T extends string> = Effects<ReadingSelf<T>>;

/** At this many unsaved records, fetching pauses until some are saved. */
const UNSAVED_MAX = 4096;

/** `names` maps each topic to its name on the bus. */
export const newReading = <T extends string>(
  topics: readonly T[],
  names: { readonly [K in T]: string },
  group: string,
  saveMs: number,
): Reading<T> => {
  const subs = topics.map((topic) => [topic, subscription({ topic: names[topic], group })]);
  return {
    ...{ topics, saveMs, unsaved: [], saving: false },
    subs: Object.fromEntries(subs) as Reading<T>['subs'],
  };
};

/** Fetches the next records of a topic, unless a fetch is pending or too many records are unsaved. */
export const readOn = <T extends string>(reading: Reading<T>, topic: T, fx: Fx<T>): void => {
  if (reading.unsaved.length >= UNSAVED_MAX) return;
  // The parameter type of `poll` is inferred from the message type, which is not possible while `T` is generic.
  const anyTopic = fx as unknown as Fx<string>;
  const name: string = topic;
  const sub = reading.subs[topic];
  if (sub.unconfirmed === undefined) poll(sub, anyTopic, { kind: 'fetched', topic: name });
  else askWhetherSame(sub, anyTopic, { kind: 'recognized', topic: name });
};

/** Takes the bus's word on a topic's stored offsets, and reads on. The command `rewind` gets the topic's name on the bus. */
export const recognized = <T extends string>(
  reading: Reading<T>,
  { topic, result }: { readonly topic: T; readonly result: Recognized },
  fx: Effects<ReadingSelf<T>, { rewind: string }>,
): void => {
  const sub = reading.subs[topic];
  const outcome = onRecognized(sub, result, fx);
  if (outcome === 'other') fx.io('rewind', sub.topic);
  if (outcome !== 'unavailable') return readOn(reading, topic, fx);
  fx.after(RECOGNIZE_RETRY_MS, { kind: 'poll', topic }, `poll-${topic}`);
};

/** Whether these topics have been fetched up to the given end offsets. A topic whose ends are not known yet has not. */
export const isReadTo = <T extends string, K extends T>(
  { subs }: Reading<T>,
  topics: readonly K[],
  ends: { readonly [topic in K]?: readonly number[] },
): boolean =>
  topics.every((topic) =>
    ends[topic]?.every((end, part) => Math.max(0, subs[topic].positions[part] ?? 0) >= end),
  );

export const saveSoon = <T extends string>({ saving, saveMs }: Reading<T>, fx: Fx<T>): void => {
  if (!saving) fx.after(saveMs, { kind: 'save' }, 'save');
};

/** Passes each record to `hear` under the record's trace. If the fetch failed, schedules a retry and returns undefined. */
export const received = <T extends string>(
  reading: Reading<T>,
  { topic, result }: { readonly topic: T; readonly result: Answered<typeof bus, 'fetch'> },
  fx: Fx<T>,
  hear: (record: BusRecord) => void,
): readonly BusRecord[] | undefined => {
  const { records, setBack, retryMs } = onFetched(reading.subs[topic], result);
  if (retryMs > 0) {
    fx.after(retryMs, { kind: 'poll', topic }, `poll-${topic}`);
    return undefined;
  }
  for (const place of setBack) reading.unsaved.push({ topic, ...place });
  for (const record of records) {
    follow([record], fx, () => hear(record));
    const { partition, offset, timestampMs } = record;
    reading.unsaved.push({ topic, partition, offset, timestampMs });
  }
  if (records.length + setBack.length > 0) saveSoon(reading, fx);
  return records;
};

/** Returns the positions to save together with the state that their records changed. No other save is scheduled until `saved`. */
export const saveNow = <T extends string>(reading: Reading<T>): readonly RecordPosition<T>[] => {
  const { unsaved } = reading;
  reading.saving = true;
  reading.unsaved = [];
  return unsaved;
};

/** Called once these positions are on disk. Commits them, so that the bus may delete the records. */
export const saved = <T extends string>(
  reading: Reading<T>,
  places: readonly RecordPosition<T>[],
  fx: Fx<T>,
): void => {
  for (const { topic, partition, offset } of places) done(reading.subs[topic], partition, offset);
  for (const topic of reading.topics) commitMark(reading.subs[topic], fx);
  reading.saving = false;
  if (reading.unsaved.length > 0) saveSoon(reading, fx);
};
