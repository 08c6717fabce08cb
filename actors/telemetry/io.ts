import path from 'node:path';
import { placeOf } from '#native/postgres.ts';
import { openStore } from '#native/store.ts';
import type { Io, IoPort } from '#runtime/actor.ts';
import { type Account, uselessness } from './account.ts';
import { batchRecycler } from './batch-memory.ts';
import type { SourceConfig, TelemetryConfig } from './config.ts';
import type { Commands, Self } from './core.ts';
import type { SourceFile } from './files.ts';
import { type FileSource, type InputFile, usableFiles } from './inspect.ts';
import { openerOf } from './opening.ts';
import {
  afterFile,
  afterSegment,
  finishedFirst,
  nextPosition,
  type Position,
  parsePosition,
} from './position.ts';
import { progressOf } from './progress.ts';
import { noReading } from './reading.ts';
import { isRecording } from './recording.ts';
import type { Reading, Step } from './step.ts';

const MIGRATIONS = ['CREATE TABLE position (id INTEGER PRIMARY KEY CHECK (id = 1), value TEXT)'];

/** All threads of a process share the time origin, and neither a suspension nor a step of the clock moves it. */
const RUN = { pid: process.pid, startMs: performance.timeOrigin };

/** Stores the durable position. A saved position survives kill -9. */
const positionStore = (dataDir: string) => {
  const store = openStore(path.join(dataDir, 'position.db'), { migrations: MIGRATIONS });
  const read = store.statement<[], { value: string }>('SELECT value FROM position WHERE id = 1');
  const write = store.statement<[string]>('INSERT OR REPLACE INTO position VALUES (1, ?)');
  return {
    load: (): Position | undefined => parsePosition(store.json(read.get()?.value ?? 'null')),
    save: (position: Position): void => {
      write.run(JSON.stringify(position));
    },
    close: store.close,
  };
};

const storedPosition = (dataDir: string): Position | undefined => {
  const store = positionStore(dataDir);
  try {
    return store.load();
  } finally {
    store.close();
  }
};

const isOfFiles = (source: SourceConfig): source is FileSource =>
  source.kind === 'pcap' || source.kind === 'flows';

const nameOf = (source: SourceConfig): string => {
  if ('path' in source) return `${source.kind}:${path.resolve(source.path)}`;
  if (source.kind === 'kafka') {
    return `kafka:${source.brokers.join()} ${source.topic} ${source.group}`;
  }
  if (source.kind !== 'postgres') return source.kind;
  return `postgres:${placeOf(source.url)} ${source.table} ${source.key}`;
};

/** Names the input of an epoch for evidence and monitoring, without folder or host names. */
const captureOf = (source: SourceConfig, file: SourceFile | undefined): string => {
  if (source.kind === 'live') return `live:${source.interface}`;
  if (source.kind === 'postgres') return `postgres:${source.table}`;
  if (source.kind === 'kafka') return `kafka:${source.topic}`;
  if (file !== undefined) return `${source.kind}:${file.name}`;
  return 'path' in source ? `${source.kind}:${path.basename(source.path)}` : source.kind;
};

const beginningOf = (source: SourceConfig, file: InputFile | undefined) => ({
  capture: captureOf(source, file),
  isRecorded: isRecording(source, file === undefined ? [] : [file]),
});

const filesOf = (source: FileSource, port: IoPort<Self>): readonly InputFile[] => {
  const usable = usableFiles(source);
  if (!usable.ok) throw new Error(`telemetry source: ${usable.error}`);
  for (const skipped of usable.value.skipped) port.log('warn', `left out: ${skipped}`);
  return usable.value.files;
};

/** Another host or user may lead to the same table, as after a failover, and its rows are then analysed twice. */
const resumed = (
  last: Position | undefined,
  source: SourceConfig,
  files: readonly InputFile[],
  port: IoPort<Self>,
): Position => {
  const now = nameOf(source);
  if (source.kind === 'postgres' && last?.source.startsWith('postgres:') && last.source !== now) {
    const text = 'the table of flows is read from its first row, because its place has changed';
    if (last.table !== undefined) port.log('warn', text, { before: last.source, now });
  }
  return nextPosition(last, now, files, RUN);
};

const deliveringTo = (port: IoPort<Self>) => {
  const recycleEarlier = batchRecycler();
  return (message: Self): void => {
    if (message.kind === 'read') recycleEarlier(message.batch);
    if (!port.deliver(message))
      throw new Error('the mailbox of telemetry is full of its own batches');
  };
};

/** The store that stays open comes last, because nobody closes an adapter whose start has failed. */
const openSource = async (config: TelemetryConfig, port: IoPort<Self>) => {
  const { source } = config;
  const files = isOfFiles(source)
    ? finishedFirst(storedPosition(port.dataDir), nameOf(source), filesOf(source, port), RUN)
    : [];
  const open = await openerOf(config, files, port);
  return { source, files, open, store: positionStore(port.dataDir) };
};

export const io: Io<TelemetryConfig, Self, Commands> = async (config, port) => {
  const { source, files, open, store } = await openSource(config, port);
  let position: Position | undefined;
  let reading: Reading = noReading();
  /** The latest step of the current reading. At the end of a segment, it holds the position reached. */
  let last: Step | undefined;
  const progress = progressOf(
    () => port.now(),
    (table) => {
      if (position === undefined) return;
      position = { ...position, table };
      store.save(position);
    },
  );
  /** The accounts of the files that were read completely since this actor started. */
  const accounts: Account[] = [];
  const deliver = deliveringTo(port);
  return {
    commands: {
      begin: () => {
        progress.save();
        void reading.close();
        position = resumed(store.load(), source, files, port);
        store.save(position);
        reading = position.complete ? noReading() : open(position);
        progress.follow(reading);
        last = undefined;
        const { epoch, complete, done } = position;
        const begun = beginningOf(source, files[done.length] ?? files.at(-1));
        deliver({ kind: 'began', epoch, complete, ...begun });
      },
      next: async ({ epoch }) => {
        const from = reading;
        const step = await from.next();
        if (from !== reading) return;
        const { batch, fileEnd, account } = step;
        last = step;
        if (account !== undefined) accounts.push(account);
        const isLast = step.end ?? (position?.done.length ?? 0) + (step.files ?? 1) >= files.length;
        deliver({ kind: 'read', epoch, batch, fileEnd, end: fileEnd && isLast });
        if (!fileEnd || !isLast || accounts.length < files.length) return;
        const text = uselessness(accounts);
        if (text !== undefined) deliver({ kind: 'useless', text });
      },
      judged: ({ epoch, seq }) => {
        if (position?.epoch === epoch) progress.judged(seq);
      },
      settle: ({ epoch }) => {
        if (position === undefined || position.epoch !== epoch) return;
        position =
          last?.mark === undefined
            ? afterFile(position, files, last?.files)
            : afterSegment(position, last.mark, last.end ?? false);
        store.save(position);
        port.emit('files_settled', 1);
        deliver({ kind: 'settled', epoch, more: !position.complete });
      },
    },
    close: async () => {
      try {
        progress.save();
      } finally {
        store.close();
        await reading.close();
        reading.abandon?.();
      }
    },
  };
};
