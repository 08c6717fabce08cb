/** The batches that an open source returns, and how it reports counters and log lines. */
import type { LogFields, LogLevel } from '#runtime/actor.ts';
import type { Account } from './account.ts';
import type { SourceBatch } from './core.ts';
import type { TableMark } from './position.ts';

/** What a reading says on its way: counters and lines of the log. */
export type Reporter = {
  emit(name: string, value: number): void;
  log(level: LogLevel, text: string, fields?: LogFields): void;
};

export type Step = {
  readonly batch: SourceBatch;
  readonly fileEnd: boolean;
  /** Of a table: the last of all, and how far it has been read. */
  readonly end?: boolean;
  readonly mark?: TableMark;
  /** At the end of a file: what became of it, and the time of its last packet. */
  readonly account?: Account;
  readonly lastUs?: number;
  /** Files that this one ends, more than one where they are one recording. */
  readonly files?: number;
};

export type Reading = {
  next(): Promise<Step>;
  close(): void | Promise<void>;
  /** After the last close: no reading follows, so what was kept for the next one is lost. */
  abandon?(): void;
  /** Of a source without ends of files: how far it goes is known batch by batch. */
  readonly stream?: {
    /** The oldest batch that was not judged yet has been. */
    judged(): void;
    /** Behind everything that was judged. */
    mark(): TableMark;
  };
};

const SAMPLED_FIRST = 3;
const SAMPLED_EVERY = 1_000;

/** The first malformed ones of a file are in the log, and then every thousandth. */
export const isSampled = (count: number): boolean =>
  count <= SAMPLED_FIRST || count % SAMPLED_EVERY === 0;
