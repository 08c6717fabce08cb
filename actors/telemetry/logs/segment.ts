/** What is read of a log until its position is durable: lines become flows that wait for their turn. */
import { countReason, type Reasons } from '../account.ts';
import type { LogConfig, TelemetryConfig } from '../config.ts';
import type { FlowRecord } from '../exporters/record.ts';
import type { Reporter } from '../step.ts';
import { isFlow, isTlsHandshake, type LogFormat, type TlsHandshake } from './format.ts';
import { type LogLine, logLines } from './lines.ts';
import type { Order } from './order.ts';
import { headOf, type Piece } from './rotation.ts';
import { awaitConnection, type TlsHandshakes } from './tls.ts';

export type Segment = {
  readonly source: LogConfig;
  readonly settings: TelemetryConfig;
  readonly report: Reporter;
  /** Unix ms. */
  readonly now: () => number;
  readonly signal: AbortSignal;
  readonly format: LogFormat;
  readonly order: Order;
  readonly handshakes: TlsHandshakes;
  readonly reasons: Reasons;
  /** Of this segment: all lines, those that tell of no flow, those that could not be used, and flows handed out. */
  readonly counts: { lines: number; other: number; malformed: number; told: number };
  /** The log that is read, as it is called in the node's own log. */
  readonly log: string;
  /** Behind the last line that was read. */
  end: number;
  newsMs: number;
};

const LATE =
  'a flow was told too late after its last packet: raise source.waitS, or shorten the timeouts of the program that writes';

const leaveOut = (segment: Segment, why: string): void => {
  const { counts, reasons, report, log, end } = segment;
  counts.malformed += 1;
  report.emit('rows_malformed', 1);
  if (!countReason(reasons, why)) return;
  report.log('warn', 'lines of the log are left out', { log, why, byte: end });
};

export type Entry = FlowRecord | TlsHandshake;

/** What the next line tells; undefined where that is nothing of use. */
export const read = (segment: Segment, { text, end }: LogLine): Entry | undefined => {
  const { counts, format } = segment;
  segment.end = end;
  if (text?.trim() === '') return undefined;
  counts.lines += 1;
  const told = text === undefined ? { fault: 'it is longer than 1 MiB' } : format.line(text);
  if (isFlow(told)) return told;
  if (told !== 'other' && !isTlsHandshake(told)) {
    leaveOut(segment, told.fault);
    return undefined;
  }
  counts.other += 1;
  return told === 'other' ? undefined : told;
};

export const put = (segment: Segment, entry: Entry): void => {
  const { handshakes, order, source } = segment;
  if (isTlsHandshake(entry)) awaitConnection(handshakes, entry, source.flowsMax);
  else if (order.put(entry) === 'late') leaveOut(segment, LATE);
};

/** Goes to the place where the piece begins to be read. What stands before it may describe the lines to come. */
export const enter = (segment: Segment, { file, offset }: Piece): void => {
  const { report, format } = segment;
  report.log('info', 'reading', { file: file.path, from: offset });
  segment.end = offset;
  if (offset > 0) for (const { text } of logLines(0).push(headOf(file))) format.header(text ?? '');
};
