/** Distinguishes streams from recordings, which can wait for slow engines and give the same results on every machine. */
import type { SourceConfig } from './config.ts';
import { PACKED } from './unpacking/ending.ts';

/**
 * Whether all of the input existed before reading began. `files` are the captures or tables that are being read. A pipe is not a
 * recording, because its writer may be capturing live traffic.
 */
export const isRecording = (
  source: SourceConfig,
  files: readonly { readonly isPipe: boolean }[],
): boolean => {
  if (source.kind === 'pcap' || source.kind === 'flows') return files.every((one) => !one.isPipe);
  if (source.kind === 'postgres') return source.pollMs === 0;
  // A compressed log is read once, whatever `follow` says.
  return 'follow' in source && (!source.follow || PACKED.test(source.path));
};

/** A stream's position advances with each analysed batch, not only at the end of a file or segment. */
export const isStream = (source: SourceConfig): boolean =>
  source.kind === 'kafka' || 'follow' in source || ('pollMs' in source && source.pollMs > 0);
