/** Whether a source is a recording, which can wait for engines that are late and is judged alike on every machine, or a stream. */
import type { SourceConfig } from './config.ts';

/**
 * All of it was there before reading began. `files`: those that are read now, of a source of captures or tables. Who writes
 * into a pipe may be watching a network.
 */
export const isRecording = (
  source: SourceConfig,
  files: readonly { readonly isPipe: boolean }[],
): boolean => {
  if (source.kind === 'pcap' || source.kind === 'flows') return files.every((one) => !one.isPipe);
  if (source.kind === 'postgres') return source.pollMs === 0;
  return 'follow' in source && !source.follow;
};

/** Its position moves with each batch that was judged, and not only at the ends of files and segments. */
export const isStream = (source: SourceConfig): boolean =>
  source.kind === 'kafka' || 'follow' in source || ('pollMs' in source && source.pollMs > 0);
