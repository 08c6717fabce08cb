/** The batches that an open source returns, and how it reports counters and log lines. */
import type { LogFields, LogLevel } from '#runtime/actor.ts';
import type { Account } from './account.ts';
import type { Memory } from './capture/reader.ts';
import type { SourceBatch } from './core.ts';
import type { TableMark } from './position.ts';

/** Receives the counters and log lines of a reading. */
export type Reporter = {
  emit(name: string, value: number): void;
  log(level: LogLevel, text: string, fields?: LogFields): void;
};

export type Step = {
  readonly batch: SourceBatch;
  readonly fileEnd: boolean;
  /** For tables: whether this is the last step, and the position reached. */
  readonly end?: boolean;
  readonly mark?: TableMark;
  /** Set at the end of a file: its account, and the time of its last packet. */
  readonly account?: Account;
  readonly lastUs?: number;
  /** Set at the end of a capture: what it has shown of duplicates, routers and ARP sweeps. */
  readonly memory?: Memory;
  /** The number of files that this step completes, which is more than one if they form one recording. */
  readonly files?: number;
};

export type Reading = {
  next(): Promise<Step>;
  close(): void | Promise<void>;
  /** Called after the last `close`. No reading follows, so data that was kept for the next reading is lost. */
  abandon?(): void;
  /** Present for streams, whose position is tracked batch by batch. */
  readonly stream?: {
    /** Records that the oldest outstanding batch has been analysed. */
    judged(): void;
    /** The position after all analysed batches. */
    mark(): TableMark;
    /** The position is valid, and worth saving, even before a batch has been analysed. */
    readonly isMarkedAtOnce?: boolean;
  };
};

const SAMPLED_FIRST = 3;
const SAMPLED_EVERY = 1_000;

/** The first few malformed records of a file are logged, and then every thousandth. */
export const isSampled = (count: number): boolean =>
  count <= SAMPLED_FIRST || count % SAMPLED_EVERY === 0;
