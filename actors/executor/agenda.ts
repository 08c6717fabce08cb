/**
 * The schedule of expiries in the committed state: nonces, policies and anomalies. It is derived from the state and never hashed, so
 * a restart rebuilds it from the stored keys. Anomalies and evidence are many and stay for weeks, so those that expire after
 * `notedMs` are left on disk until shortly before that.
 */

import type { GenesisParameters } from '#proto/genesis.ts';
import {
  type AnomalyState,
  decodeState,
  MINUTE_MS,
  minuteOf,
  type OffenceState,
  type PolicyState,
} from '#proto/state.ts';

/** Each subject has its own sweep limit. Policies matter most, and the rest is housekeeping. */
export const SUBJECTS = ['nonces', 'policies', 'retention'] as const;
export type Subject = (typeof SUBJECTS)[number];

export type Due = { readonly key: string; readonly dueMs: number };

export type Agenda = {
  readonly parameters: GenesisParameters;
  /** For each subject, the keys grouped by the minute in which they expire. */
  readonly buckets: Readonly<Record<Subject, Map<number, Set<string>>>>;
  readonly dueMs: Map<string, number>;
  /** Maps `producer/nonce` to the newest state key of that nonce. */
  readonly nonceKeys: Map<string, string>;
  /** Anomalies and evidence that expire after this time are not added to the agenda. */
  notedMs: number;
  /** Expiries up to this time have been read from disk. A later block may have to wait for the next read. */
  knownMs: number;
};

export const agenda = (
  parameters: GenesisParameters,
  notedMs = Number.POSITIVE_INFINITY,
): Agenda => ({
  parameters,
  notedMs,
  knownMs: notedMs,
  buckets: { nonces: new Map(), policies: new Map(), retention: new Map() },
  dueMs: new Map(),
  nonceKeys: new Map(),
});

const namespaceOf = (key: string): string => key.slice(0, key.indexOf('/'));

/** The namespaces of records. Records are numerous and execution needs only their hashes, so their values stay on disk. */
export const RECORDS = ['anomalies', 'evidence', 'nonces'] as const;
const records: ReadonlySet<string> = new Set(RECORDS);
export const isRecord = (key: string): boolean => records.has(namespaceOf(key));
/** Nonces are always in the agenda, because they expire within minutes and are looked up by name until then. */
const isStoredRecord = (key: string): boolean => isRecord(key) && !key.startsWith('nonces/');

const subjects: ReadonlyMap<string, Subject> = new Map<string, Subject>([
  ['nonces', 'nonces'],
  ['policies', 'policies'],
  ['anomalies', 'retention'],
  ['evidence', 'retention'],
  ['offences', 'retention'],
]);

export const subjectOf = (key: string): Subject | undefined => subjects.get(namespaceOf(key));

/** The minute in the key of a nonce. */
const minuteIn = (key: string): number => Number(key.split('/', 2)[1]);

/** When the nonces of a minute are forgotten. */
export const nonceDueMs = (minute: number, parameters: GenesisParameters): number =>
  (minute + 1) * MINUTE_MS + parameters.nonceTtlMs;

export const dueOfNonce = (key: string, parameters: GenesisParameters): number =>
  nonceDueMs(minuteIn(key), parameters);

/** Returns when a key expires, or undefined if it never does. `value` is the decoded value, and is ignored for nonces. */
export const dueOf = (
  key: string,
  value: unknown,
  parameters: GenesisParameters,
): number | undefined => {
  switch (namespaceOf(key)) {
    case 'nonces':
      return dueOfNonce(key, parameters);
    case 'policies':
      return (value as PolicyState).expiresMs;
    case 'anomalies':
    case 'evidence':
      return (value as AnomalyState).committedMs + parameters.anomalyTtlMs;
    case 'offences':
      return (value as OffenceState).lastMs + parameters.ladderMemoryMs;
    default:
      return undefined;
  }
};

/** Like `dueOf`, but takes an encoded value. */
export const dueOfBytes = (
  key: string,
  value: Uint8Array,
  parameters: GenesisParameters,
): number | undefined => {
  const subject = subjectOf(key);
  if (subject === undefined) return undefined;
  return dueOf(key, subject === 'nonces' ? '' : decodeState(key, value), parameters);
};

const forget = (book: Agenda, subject: Subject, key: string): void => {
  const dueMs = book.dueMs.get(key);
  if (dueMs === undefined) return;
  book.dueMs.delete(key);
  const bucket = book.buckets[subject].get(minuteOf(dueMs));
  bucket?.delete(key);
  if (bucket?.size === 0) book.buckets[subject].delete(minuteOf(dueMs));
};

const nonceName = (key: string): string => key.slice(key.indexOf('/', 'nonces/'.length) + 1);

const noteNonce = (book: Agenda, key: string, stands: boolean): void => {
  const name = nonceName(key);
  const known = book.nonceKeys.get(name);
  if (!stands) {
    if (known === key) book.nonceKeys.delete(name);
  } else if (known === undefined || minuteIn(known) < minuteIn(key)) {
    book.nonceKeys.set(name, key);
  }
};

/** Updates the agenda for a committed write or removal. */
export const note = (book: Agenda, key: string, value: Uint8Array | null): void => {
  const subject = subjectOf(key);
  if (subject === undefined) return;
  if (subject === 'nonces') noteNonce(book, key, value !== null);
  forget(book, subject, key);
  const dueMs = value === null ? undefined : dueOfBytes(key, value, book.parameters);
  if (dueMs === undefined || (isStoredRecord(key) && dueMs > book.notedMs)) return;
  enter(book, subject, { key, dueMs });
};

const enter = (book: Agenda, subject: Subject, { key, dueMs }: Due): void => {
  book.dueMs.set(key, dueMs);
  const bucket = book.buckets[subject].get(minuteOf(dueMs)) ?? new Set<string>();
  bucket.add(key);
  book.buckets[subject].set(minuteOf(dueMs), bucket);
};

/** Adds expiry times that were read from disk. The values of the records are not needed. */
export const noteDues = (book: Agenda, dues: readonly Due[]): void => {
  for (const due of dues) {
    const subject = subjectOf(due.key);
    if (subject === undefined) throw new Error(`${due.key} is never due`);
    if (subject === 'nonces') noteNonce(book, due.key, true);
    forget(book, subject, due.key);
    enter(book, subject, due);
  }
};

/** Counts the anomalies, pieces of evidence and offences that expire before the minute of `knownMs`. */
export const knownDues = ({ buckets, knownMs }: Agenda): number => {
  let count = 0;
  for (const [minute, keys] of buckets.retention) {
    if (minute < minuteOf(knownMs)) count += keys.size;
  }
  return count;
};

/** The order in which expired keys are swept. It is the same on every replica. */
export const dueOrder = (a: Due, b: Due): number =>
  a.dueMs - b.dueMs || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);

/** Yields the keys of a subject that have expired at `timeMs`, in `dueOrder`. Each minute is sorted only when it is reached. */
export function* dueBy(book: Agenda, subject: Subject, timeMs: number): Generator<Due> {
  const buckets = book.buckets[subject];
  const minutes = [...buckets.keys()].filter((minute) => minute * MINUTE_MS <= timeMs);
  for (const minute of minutes.sort((a, b) => a - b)) {
    const dues = [...(buckets.get(minute) ?? [])].map(
      (key): Due => ({
        key,
        dueMs: book.dueMs.get(key) ?? 0,
      }),
    );
    for (const due of dues.sort(dueOrder)) if (due.dueMs <= timeMs) yield due;
  }
}
