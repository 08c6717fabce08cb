/** Turns log lines into flows, which wait to be put in time order, and TLS handshakes, which wait for their flows. */
import { countReason, type Reasons } from '../account.ts';
import type { LogConfig } from '../config.ts';
import type { FlowRecord } from '../exporters/record.ts';
import type { Reporter } from '../step.ts';
import { isAhead } from '../stray-times.ts';
import { isDone, numberLine } from './backlog.ts';
import type { Log } from './following.ts';
import { isFlow, isTlsHandshake, type TlsHandshake, type Told } from './format.ts';
import type { LogLine } from './lines.ts';
import { isUnclosed, type Order, type Timed } from './order.ts';
import { awaitConnection, type TlsHandshakes } from './tls.ts';

/** A flow with the number of its line. */
export type LoggedFlow = Timed & {
  readonly record: FlowRecord;
  readonly log: Log;
  readonly line: number;
};

/** Line counts since the last rotation: all lines, lines that are not flows, and unusable lines. */
export type Counts = { lines: number; other: number; malformed: number };

/** What the logs that are read together have in common. */
export type Entries = {
  readonly source: LogConfig;
  readonly report: Reporter;
  /** Unix ms. */
  readonly now: () => number;
  readonly order: Order<LoggedFlow>;
  readonly handshakes: TlsHandshakes;
  readonly reasons: Reasons;
  /** Whether a reason for leaving a line out is to be logged. */
  isNews: (why: string) => boolean;
  readonly counts: Counts;
  /** Flows of this run, and the end of the newest, Unix us. */
  flows: number;
  newestUs: number;
};

const LATE =
  'a flow was logged too long after its last packet: raise source.waitS, or shorten the timeouts of the program that writes the log';

const leaveOut = ({ counts, reasons, isNews, report }: Entries, log: Log, why: string): void => {
  counts.malformed += 1;
  report.emit('rows_malformed', 1);
  countReason(reasons, why);
  if (!isNews(why)) return;
  report.log('warn', 'lines of the log are left out', { log: log.path, why, byte: log.end });
};

export type Entry = LoggedFlow | TlsHandshake;

/**
 * A line from the future would make the lines after it late, and would hold back the rest of a companion log. A clock that was really
 * set forward costs one line, because the next is compared with this one.
 */
const parse = ({ order, now }: Entries, log: Log, text: string | undefined): Told => {
  if (text === undefined) return { fault: 'it is longer than 1 MiB' };
  const told = log.format.line(text);
  if (!isFlow(told) && !isTlsHandshake(told)) return told;
  const knownUs = Math.max(log.lastUs, order.newestUs());
  log.lastUs = told.lastUs;
  return isAhead(told.lastUs, knownUs, now) ? { fault: 'its time is far in the future' } : told;
};

/** Parses the next line. Returns undefined if it has nothing usable, or if the previous run has already analysed it. */
export const read = (entries: Entries, log: Log, { text, end }: LogLine): Entry | undefined => {
  const { counts, source } = entries;
  const { backlog, placeAt, end: offset } = log;
  const line = numberLine(backlog, offset);
  log.end = end;
  if (text?.trim() === '') return undefined;
  const told = parse(entries, log, text);
  const isOld = isDone(backlog, line, isFlow(told) ? told.lastUs : 0);
  if (!isOld) counts.lines += 1;
  if (isTlsHandshake(told)) {
    if (!isOld) counts.other += 1;
    // A restart must reread the handshake while flows of its time wait. Only flows release it, so the backlog needs a limit.
    const hasRoom = backlog.waiting.size < 2 * source.flowsMax;
    if (hasRoom) backlog.waiting.set(line, { placeAt, offset, untilUs: told.lastUs });
    return told;
  }
  if (isOld) return undefined;
  if (told === 'other') counts.other += 1;
  else if (!isFlow(told)) leaveOut(entries, log, told.fault);
  else {
    backlog.waiting.set(line, { placeAt, offset });
    const { lastUs, isLogged } = told;
    return { lastUs, isLogged, isUnclosed: isUnclosed(told), record: told, log, line };
  }
  return undefined;
};

/** Removes a flow from the backlog once it has been analysed or dropped. */
export const release = ({ log, line }: LoggedFlow): void => void log.backlog.waiting.delete(line);

export const put = (entries: Entries, entry: Entry): void => {
  const { handshakes, order, source } = entries;
  if (isTlsHandshake(entry)) return awaitConnection(handshakes, entry, source.flowsMax);
  entries.flows += 1;
  entries.newestUs = Math.max(entries.newestUs, entry.lastUs);
  if (order.put(entry) === 'taken') return;
  release(entry);
  leaveOut(entries, entry.log, LATE);
};
