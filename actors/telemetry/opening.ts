/** Opens the configured source. Modules that only one kind of source needs are loaded on demand. */
import { unreachable } from '#proto/result.ts';
import type { IoPort } from '#runtime/actor.ts';
import type { Memory } from './capture/reader.ts';
import type { TelemetryConfig } from './config.ts';
import type { Self } from './core.ts';
import type { SourceFile } from './files.ts';
import type { LabelTable } from './flows/rows.ts';
import { type FileSource, goesOn, type InputFile, overlaps } from './inspect.ts';
import type { Position } from './position.ts';
import { fileReading, noReading, syntheticReading } from './reading.ts';
import type { Reading, Step } from './step.ts';
import type { BadStart } from './table/reading.ts';
import type { Connect } from './topic/reading.ts';

/** Begins to read at a position that is not yet the end. */
type Opener = (at: Position) => Reading;

/** Reads the files of one recording in sequence, as if they were one file. */
export const recordingReading = (
  files: readonly InputFile[],
  first: number,
  open: (file: InputFile, index: number, memory?: Memory) => Reading,
  onOverlap?: (file: InputFile, next: InputFile) => void,
): Reading => {
  let at = first;
  let reading = open(files[at]!, at);
  return {
    next: async () => {
      const step = await reading.next();
      if (!step.fileEnd) return step;
      const [file, next] = [files[at]!, files[at + 1]];
      if (next !== undefined && overlaps(file, next, step.lastUs ?? 0)) onOverlap?.(file, next);
      if (!goesOn(file, next, step.lastUs ?? 0)) return { ...step, files: at + 1 - first };
      reading.close();
      at += 1;
      reading = open(next!, at, step.memory);
      return { ...step, fileEnd: false };
    },
    close: () => reading.close(),
  };
};

/** A pipe cannot be rewound, so each new reading continues where the previous one stopped and takes over its pending step. */
const pipeReading = (reading: Reading): (() => Reading) => {
  let waiting: Promise<Step> | undefined;
  return () => {
    let isClosed = false;
    return {
      next: async () => {
        waiting ??= reading.next();
        const step = await waiting;
        if (!isClosed) waiting = undefined;
        return step;
      },
      close: () => {
        isClosed = true;
      },
    };
  };
};

const fileOpener = (
  source: FileSource,
  files: readonly InputFile[],
  { batchMax, batchDelayMs }: TelemetryConfig,
  port: IoPort<Self>,
): Opener => {
  const labels: LabelTable = [];
  const pipes = new Map<SourceFile, () => Reading>();
  const open = (file: InputFile, index: number, memory?: Memory): Reading => {
    port.log('info', 'reading', { file: file.path });
    return fileReading(source, file, index, batchMax, labels, port, batchDelayMs, memory);
  };
  let isWarned = false;
  const warnOfOverlap = (file: InputFile, next: InputFile): void => {
    if (isWarned) return;
    isWarned = true;
    const remedy =
      'If they are parts of one recording, join them with mergecap, or attacks may be missed or reported several times';
    port.log(
      'warn',
      `${file.path} and ${next.path} overlap in time, so each is analysed alone. ${remedy}`,
    );
  };
  return ({ done }) => {
    const file = files[done.length];
    if (file === undefined) return noReading();
    if (!file.isPipe) return recordingReading(files, done.length, open, warnOfOverlap);
    const known = pipes.get(file) ?? pipeReading(open(file, done.length));
    pipes.set(file, known);
    return known();
  };
};

/** `files` is used only for sources that consist of files. */
export const openerOf = async (
  config: TelemetryConfig,
  files: readonly InputFile[],
  port: IoPort<Self>,
): Promise<Opener> => {
  const { source, batchMax } = config;
  switch (source.kind) {
    case 'none':
      return noReading;
    case 'synthetic':
      return () => syntheticReading(source, config, () => port.now());
    case 'live': {
      const { liveReading } = await import('./live.ts');
      return () => liveReading(source, config, port);
    }
    case 'netflow': {
      const { collectorOf, exporterReading } = await import('./exporters/listening.ts');
      const collector = collectorOf(source, port, () => port.now());
      return () => exporterReading(source, config, collector);
    }
    case 'postgres': {
      const { tableReading } = await import('./table/reading.ts');
      const labels: LabelTable = [];
      const badStart: BadStart = { rows: 0, reasons: new Map() };
      return (at) =>
        tableReading(source, at.table ?? { rows: 0 }, batchMax, labels, port, badStart, () =>
          port.now(),
        );
    }
    case 'zeek':
    case 'eve':
    case 'dns': {
      const { logReading } = await import('./logs/reading.ts');
      return (at) => logReading(source, at.table ?? { rows: 0 }, config, port, () => port.now());
    }
    case 'kafka': {
      const [{ topicReading }, { openTopic }] = await Promise.all([
        import('./topic/reading.ts'),
        import('./topic/connection.ts'),
      ]);
      const connect: Connect = (ends) => openTopic(source, port, () => port.now(), ends);
      return (at) =>
        topicReading(source, at.table ?? { rows: 0 }, config, port, () => port.now(), connect);
    }
    case 'pcap':
    case 'flows':
      return fileOpener(source, files, config, port);
    default:
      return unreachable(source);
  }
};
