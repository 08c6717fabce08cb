/**
 * Only traffic moves the clock of `features`, so it must be told when a source has fallen silent. Otherwise the last second would wait
 * for the next record. An interface announces its silences itself (live.ts), because it knows that nothing is under way.
 */
import { PACKET, recordsOf } from '#proto/flow-batch.ts';
import type { TelemetryConfig } from './config.ts';

/** A silence is counted in ticks, so that a process that was suspended or starved first reads what has arrived meanwhile. */
export const TICK_MS = 1_000;
/** This is longer than the windows wait for an answer, and than the last flows of an old log are held back. */
const SILENCE_MS = 5_000;
/** Even with -U, tcpdump takes its packets from the kernel only once a second. */
const UNDER_WAY_MS = 2_000;

export type Silence = {
  lastedMs: number;
  /** The capture time of the last packet before it; undefined for flows. */
  readonly sinceUs: number | undefined;
};

/** Starts to count after a batch. Returns undefined for a source whose pauses say nothing about the network. */
export const silenceAfter = (
  { source }: TelemetryConfig,
  { count, packets }: { readonly count: number; readonly packets?: Uint8Array },
): Silence | undefined => {
  // The times of a table have no zone, so they do not show whether its pipe carries a recording.
  if (source.kind === 'flows' || source.kind === 'live' || source.kind === 'synthetic')
    return undefined;
  return { lastedMs: 0, sinceUs: packets && PACKET.get.timeUs(recordsOf(packets), count - 1) };
};

/** The time for which the source is known to have had nothing. A record may wait for its batch, or for the next poll. */
const provenMs = ({ lastedMs }: Silence, { source, batchDelayMs }: TelemetryConfig): number =>
  lastedMs - (source.kind === 'postgres' ? source.pollMs : batchDelayMs);

export const isLong = (silence: Silence, config: TelemetryConfig): boolean =>
  provenMs(silence, config) >= SILENCE_MS;

/** The capture time before which no packet is still to come; undefined for flows. */
export const untilUsOf = (silence: Silence, config: TelemetryConfig): number | undefined =>
  silence.sinceUs && silence.sinceUs + (provenMs(silence, config) - UNDER_WAY_MS) * 1e3;
