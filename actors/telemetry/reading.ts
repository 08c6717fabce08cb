/** The interface to an open source, which returns batches until it ends. Everything here does I/O. */
import { pause } from '#native/pause.ts';
import { isShortage } from '#native/shortage.ts';
import { captureSteps } from './capture/file-reading.ts';
import { type Memory, newMemory } from './capture/reader.ts';
import type { SyntheticConfig, TelemetryConfig } from './config.ts';
import { NO_PACKETS } from './core.ts';
import { type OpenFile, openBytes, type SourceFile, waitingFor } from './files.ts';
import { tableSteps } from './flows/file-reading.ts';
import type { LabelTable } from './flows/rows.ts';
import type { FileSource } from './inspect.ts';
import { withDelay } from './pipe-delay.ts';
import type { Reading, Reporter } from './step.ts';
import { generator } from './synthetic/generator.ts';

const REOPEN_MS = 100;

/** Waits until a shortage is over. A file that ended with it would count as read, and so would all that follow. */
const openPatiently = (file: SourceFile, report: Reporter): OpenFile => {
  const closed = new AbortController();
  const open = (): OpenFile => openBytes(file, { isTransient: true });
  let opened = open();
  return {
    chunks: async function* () {
      for (let attempt = 0; ; attempt++) {
        let hasBegun = false;
        for await (const chunk of opened.chunks()) {
          hasBegun = true;
          yield chunk;
        }
        if (hasBegun || !isShortage(opened.error())) return;
        if (attempt === 0) report.log('warn', waitingFor(file.path, opened.error()));
        opened.close();
        await pause(REOPEN_MS, closed.signal);
        if (closed.signal.aborted) return;
        opened = open();
      }
    },
    fault: () => opened.fault(),
    error: () => opened.error(),
    close: () => {
      closed.abort();
      opened.close();
    },
  };
};

/** Reads one file from its start, and adds its rows' labels to `labels`. A record from a pipe waits at most `delayMs`. */
export const fileReading = (
  source: FileSource,
  file: SourceFile,
  fileIndex: number,
  batchMax: number,
  labels: LabelTable,
  report: Reporter,
  delayMs?: number,
  memory?: Memory,
): Reading => {
  const bytes = file.isPipe ? openBytes(file) : openPatiently(file, report);
  const isDelayed = file.isPipe && delayMs !== undefined;
  const opened = isDelayed ? { ...bytes, chunks: () => withDelay(bytes.chunks(), delayMs) } : bytes;
  let isClosed = false;
  // Closing ends a pending read early, which must not pass for the end of the file or for damage.
  const whileOpen: Reporter = {
    emit: (name, value) => isClosed || report.emit(name, value),
    log: (level, text, fields) => isClosed || report.log(level, text, fields),
  };
  const steps =
    source.kind === 'pcap'
      ? captureSteps(
          file,
          opened,
          fileIndex,
          batchMax,
          memory ?? newMemory(source.tunnelsFrom),
          whileOpen,
        )
      : tableSteps(file, opened, fileIndex, batchMax, labels, source.dates, whileOpen);
  return {
    next: async () => {
      const { done, value } = await steps.next();
      if (isClosed) return { batch: NO_PACKETS, fileEnd: false };
      return done === true ? { batch: NO_PACKETS, fileEnd: true } : value;
    },
    close: () => {
      isClosed = true;
      opened.close();
    },
  };
};

/** If the generator falls further behind than this, as on a suspended machine, the missed traffic is skipped. */
const BEHIND_MAX_MS = 2_000;
/**
 * The traffic starts this far in the past, as on a network that is already busy. `features` emits a flow five seconds after it ends,
 * so this head start lets a newly started node show flows at once.
 */
const UNDER_WAY_MS = 8_000;

/** Never ends. The first packets cover the last few seconds, and later packets are generated in real time. */
export const syntheticReading = (
  source: SyntheticConfig,
  config: TelemetryConfig,
  now: () => number,
): Reading => {
  let givenMs = now();
  let traffic = generator(source, (givenMs - UNDER_WAY_MS) * 1000);
  let isFull = false;
  const aborted = new AbortController();
  return {
    next: async () => {
      if (!isFull) {
        const waitMs = Math.min(0, givenMs - now()) + config.batchDelayMs;
        if (waitMs > 0) {
          await pause(waitMs, aborted.signal);
        }
      }
      const atMs = now();
      // The clock may also have been set back.
      if (Math.abs(atMs - givenMs) > BEHIND_MAX_MS + config.batchDelayMs) {
        traffic = generator(source, atMs * 1000);
      }
      givenMs = atMs;
      const { count, bytes } = traffic.take(atMs * 1000, config.batchMax);
      isFull = count === config.batchMax;
      return { batch: { shape: 'packets', count, packets: bytes }, fileEnd: false };
    },
    close: () => aborted.abort(),
  };
};

/** A source without traffic, whose `next` never resolves. */
export const noReading = (): Reading => ({
  next: () => new Promise(() => undefined),
  close: () => undefined,
});
