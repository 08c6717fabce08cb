/**
 * Next to conn.log, Zeek writes DNS queries to dns.log, TLS handshakes to ssl.log and web requests to http.log. These are read as
 * far as conn.log has been, so that all records leave in time order.
 */
import path from 'node:path';
import { type Entries, type Entry, put, read } from './entries.ts';
import { type Following, follow, type Log, logOf } from './following.ts';
import type { LogLine } from './lines.ts';
import type { LogPositions } from './rotation.ts';

/** Each companion log's key in the saved position, and its name in Zeek. */
const BESIDE = [
  ['names', 'dns'],
  ['tls', 'ssl'],
  ['web', 'http'],
] as const;

export type Beside = {
  readonly key: (typeof BESIDE)[number][0];
  readonly log: Log;
  /** Reads the entries up to `untilUs`, as far as they have been written. */
  catchUp(untilUs: number): Promise<void>;
  close(): Promise<unknown>;
};

const beside = (entries: Entries, key: Beside['key'], log: Log, how: Following): Beside => {
  // No polling delay is needed, because the caller has already waited.
  const news = follow(log, { ...how, everyMs: 0 });
  let lines: Iterator<LogLine> = [].values();
  /** The first entry after the requested time, kept for the next call. */
  let ahead: Entry | undefined;
  const catchUp = async (untilUs: number): Promise<void> => {
    while (ahead === undefined || ahead.lastUs <= untilUs) {
      if (ahead !== undefined) put(entries, ahead);
      const line = lines.next();
      ahead = line.done === true ? undefined : read(entries, log, line.value);
      if (line.done !== true) continue;
      const { value } = await news.next();
      if (value?.kind === 'lines') lines = value.lines[Symbol.iterator]();
      else if (value?.kind !== 'fileEnd') return;
    }
  };
  return { key, log, catchUp, close: () => news.return() };
};

/** Finds the companions of conn.log by replacing `conn` in its file name. Other logs have no companions. */
export const besidesOf = (
  entries: Entries,
  from: LogPositions | undefined,
  how: Following,
): readonly Beside[] => {
  const { source } = entries;
  const [folder, file] = [path.dirname(source.path), path.basename(source.path)];
  if (source.kind !== 'zeek' || !/^conn(?![a-z])/.test(file)) return [];
  return BESIDE.map(([key, name]) => {
    const log = logOf(how, path.join(folder, file.replace('conn', name)), from?.[key]);
    return beside(entries, key, log, how);
  });
};
