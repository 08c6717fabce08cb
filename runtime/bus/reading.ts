/**
 * Reads several topics for a core that keeps what it learns on its disk. How far each has been read is saved in the same
 * transaction, so a crash reads again what was not saved, and loses none of it. The core writes; what is here says what.
 */
import type { Answered, Effects } from '../actor.ts';
import type { bus } from './protocol.ts';
import type { BusRecord } from './record.ts';
import {
  commitMark,
  done,
  follow,
  onFetched,
  poll,
  type Subscription,
  subscription,
} from './subscription.ts';

/** A record that was heard. */
export type RecordPosition<T extends string> = {
  readonly topic: T;
  readonly partition: number;
  readonly offset: number;
};

/** What the core is told, beside that its io has saved. */
export type ReadingSelf<T extends string = string> =
  | {
      readonly kind: 'fetched';
      readonly topic: T;
      readonly result: Answered<typeof bus, 'fetch'>;
    }
  | { readonly kind: 'poll'; readonly topic: T }
  | { readonly kind: 'save' };

export type Reading<T extends string> = {
  readonly topics: readonly T[];
  readonly subs: { readonly [K in T]: Subscription };
  /** What is heard within this time is one transaction and one fsync. */
  readonly saveMs: number;
  /** Heard, and not yet durable. */
  unsaved: RecordPosition<T>[];
  saving: boolean;
};

type Fx<T extends string> = Effects<ReadingSelf<T>>;

/** Beyond it nothing more is asked for until the disk has taken some. */
const UNSAVED_MAX = 4096;

/** `names`: what each topic is called on the bus. */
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

/** Asks for the next records of a topic, where that is not asked yet. */
export const readOn = <T extends string>(reading: Reading<T>, topic: T, fx: Fx<T>): void => {
  if (reading.unsaved.length >= UNSAVED_MAX) return;
  // What `poll` accepts is worked out from the message, which is not possible while `T` is open.
  const anyTopic = fx as unknown as Fx<string>;
  const name: string = topic;
  poll(reading.subs[topic], anyTopic, { kind: 'fetched', topic: name });
};

export const saveSoon = <T extends string>({ saving, saveMs }: Reading<T>, fx: Fx<T>): void => {
  if (!saving) fx.after(saveMs, { kind: 'save' }, 'save');
};

/** Says each record to `hear`, under its trace. undefined: the bus did not answer, and is asked again by itself. */
export const received = <T extends string>(
  reading: Reading<T>,
  { topic, result }: { readonly topic: T; readonly result: Answered<typeof bus, 'fetch'> },
  fx: Fx<T>,
  hear: (record: BusRecord) => void,
): readonly BusRecord[] | undefined => {
  const { records, retryMs } = onFetched(reading.subs[topic], result);
  if (retryMs > 0) {
    fx.after(retryMs, { kind: 'poll', topic }, `poll-${topic}`);
    return undefined;
  }
  for (const record of records) {
    follow([record], fx, () => hear(record));
    reading.unsaved.push({ topic, partition: record.partition, offset: record.offset });
  }
  if (records.length > 0) saveSoon(reading, fx);
  return records;
};

/** What is to be saved together with all that it has changed; nothing else is, until `saved`. */
export const saveNow = <T extends string>(reading: Reading<T>): readonly RecordPosition<T>[] => {
  const { unsaved } = reading;
  reading.saving = true;
  reading.unsaved = [];
  return unsaved;
};

/** These are on the disk, so the bus may forget them. */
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
