/**
 * Next to conn.log, Zeek writes DNS queries to dns.log, TLS handshakes to ssl.log and web requests to http.log. These are read as
 * far as conn.log has been, so that all records leave in time order.
 */
import path from 'node:path';
import { type Entries, type Entry, put, read } from './entries.ts';
import { type Following, follow, type Log, logOf } from './following.ts';
import type { LogLine } from './lines.ts';
import type { LogPositions } from './rotation.ts';

/** Their places in the position, and what Zeek calls them. */
const BESIDE = [
  ['names', 'dns'],
  ['tls', 'ssl'],
  ['web', 'http'],
] as const;

export type Beside = {
  readonly key: (typeof BESIDE)[number][0];
  readonly log: Log;
  /** Reads what happened until then, as far as it is written. */
  catchUp(untilUs: number): Promise<void>;
  close(): Promise<unknown>;
};

const beside = (entries: Entries, key: Beside['key'], log: Log, how: Following): Beside => {
  // Whoever asks has waited already.
  const news = follow(log, { ...how, everyMs: 0 });
  let lines: Iterator<LogLine> = [].values();
  /** The first one that happened later. */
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

/** The logs beside conn.log, whatever else stands in their names; other logs have none. */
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
