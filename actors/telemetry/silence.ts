/**
 * Only traffic moves the clock of `features`, so it must be told when a source has fallen silent. Otherwise the last second would wait
 * for the next record. An interface announces its silences itself (live.ts), because it knows that nothing is under way.
 */
import type { SourceConfig, TelemetryConfig } from './config.ts';
import { isStream } from './recording.ts';

/** A silence is counted in ticks, so that a process that was suspended or starved first reads what has arrived meanwhile. */
export const TICK_MS = 1_000;
/** This is longer than the windows wait for an answer, and than the last flows of an old log are held back. */
const SILENCE_MS = 5_000;

/** A pipe is not watched. If its writer has only stalled, the attempts whose answers it holds back would pass for a scan. */
export const isWatched = (source: SourceConfig): boolean =>
  source.kind === 'netflow' || isStream(source);

/**
 * Whether a watched source sorts its flows and releases each second as a whole, so that it can be closed whatever has caused the pause.
 * A table can pause within a second, and a flood of a whole network may show in neither part.
 */
export const hasWholeSeconds = (source: SourceConfig): boolean => source.kind !== 'postgres';

export const isLong = (silentMs: number, { batchDelayMs }: TelemetryConfig): boolean =>
  silentMs >= SILENCE_MS + batchDelayMs;
