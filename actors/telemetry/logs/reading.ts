/**
 * Reads a flow log as one stream across its rotations, so that the engines keep their state. The saved position covers everything
 * that has been analysed, even while earlier lines still wait.
 */

import { existsSync } from 'node:fs';
import { bytesOf } from '#proto/flow-batch.ts';
import { newLru } from '#proto/lru.ts';
import { type Account, leftOutIn, mostOf, OTHER_ROWS_MIN, onceAnHour } from '../account.ts';
import type { LogConfig, TelemetryConfig } from '../config.ts';
import { type RecordWriter, recordWriter } from '../exporters/rows.ts';
import type { TableMark } from '../position.ts';
import { steadyClock } from '../steady-clock.ts';
import type { Reading, Reporter, Step } from '../step.ts';
import { positionOf } from './backlog.ts';
import { type Beside, besidesOf } from './beside.ts';
import { type Counts, type Entries, type LoggedFlow, put, read, release } from './entries.ts';
import { type Following, follow, type Log, logOf } from './following.ts';
import type { LogLine } from './lines.ts';
import { orderOf } from './order.ts';
import { logFault, parsePositions } from './rotation.ts';
import { isSeries, throttled } from './series.ts';
import { addTlsHandshakes } from './tls.ts';

type Work = {
  readonly entries: Entries;
  readonly log: Log;
  readonly besides: readonly Beside[];
  readonly batchMax: number;
  readonly rows: RecordWriter;
  /** Unix ms. */
  readonly now: () => number;
  /** Measures how long the log has been quiet, in ms. */
  readonly steady: () => number;
  /** Batches that have been emitted but not analysed yet, oldest first. */
  readonly out: (readonly LoggedFlow[])[];
  /** The number of flows emitted. */
  told: number;
  /** The end of the newest analysed flow, in Unix us. */
  judgedUs: number;
  /** When the last flow was read, by `steady`. */
  newsMs: number;
  /** The log has been read completely and will not grow. */
  isOver: boolean;
  /** Whether the warning that the log has no flows so far has been logged. */
  isLackTold: boolean;
};

const stepOf = (work: Work, flows: readonly LoggedFlow[]): Step => {
  for (const { record } of flows) work.rows.put(record, ++work.told);
  const { count, vectors, columns } = work.rows.take();
  if (count > 0) work.out.push(flows);
  addTlsHandshakes(work.entries.handshakes, columns, count, work.entries.report);
  const batch = { shape: 'rows', count, vectors: bytesOf(vectors), columns } as const;
  return { batch, fileEnd: false };
};

/** Yields the flows that are due after `quietUs` without new flows. */
function* due(work: Work, quietUs: number): Generator<Step, void, void> {
  for (;;) {
    const flows = work.entries.order.take(work.batchMax, quietUs);
    if (flows.length === 0) return;
    yield stepOf(work, flows);
  }
}

/** If the newest flow is this old, no earlier flows are expected, unless the log is being written right now. */
const OLD_US = 600e6;
const WRITTEN_US = 3e6;

/** With this quiet time, flows leave only if too many are waiting. */
const HELD_US = Number.NEGATIVE_INFINITY;

const isUnordered = ({ log }: Work): boolean => log.format.isUnordered?.() === true;

const quietUs = (work: Work): number => {
  const { entries, now, steady, newsMs } = work;
  const sinceUs = now() * 1e3 - entries.order.newestUs();
  const newsUs = (steady() - newsMs) * 1e3;
  if (isUnordered(work)) return newsUs > WRITTEN_US ? Number.POSITIVE_INFINITY : HELD_US;
  return sinceUs > OLD_US && newsUs > WRITTEN_US ? sinceUs : newsUs;
};

/** Explains why a file without malformed lines produced no flows. */
const lackOf = ({ lines, other }: Counts, { isLast, format }: Log): string | undefined => {
  if (lines === 0) return isLast ? 'it is empty' : undefined;
  return lines === other ? format.remedy : undefined;
};

/** A growing log may not end for a week, so the check for missing flows also runs whenever reading catches up. */
const tellLack = (work: Work): void => {
  const { entries, log } = work;
  const { counts, flows, report } = entries;
  if (work.isLackTold || flows > 0 || counts.lines < OTHER_ROWS_MIN) return;
  const lack = lackOf(counts, log);
  if (lack === undefined) return;
  work.isLackTold = true;
  report.log('warn', `${log.path}: so far ${lack}`, { lines: counts.lines });
};

/** Reports the account of the file that has ended, and resets the counts for the next file. */
const accountFor = ({ entries, log, now }: Work, fault: string | undefined): Account => {
  const { counts, reasons, report } = entries;
  const lack = lackOf(counts, log);
  const account: Account = {
    ...{ what: 'rows', read: counts.lines - counts.other, leftOut: counts.malformed },
    why: mostOf(reasons, counts.malformed),
    fault: fault ?? (lack && `${log.path}: ${lack}`),
  };
  if (lack !== undefined) report.log('warn', `${log.path}: ${lack}`);
  if (fault !== undefined) report.log('warn', `${log.path} ends early: ${fault}`);
  if (counts.malformed > 0) report.log('warn', `${log.path}: ${leftOutIn(account)}`);
  report.log('info', 'log of flows read', { log: log.path, ...counts });
  Object.assign(counts, { lines: 0, other: 0, malformed: 0 });
  reasons.clear();
  entries.isNews = onceAnHour(now);
  return account;
};

const catchUp = async ({ besides }: Work, untilUs: number): Promise<void> => {
  for (const beside of besides) await beside.catchUp(untilUs);
};

/** The companion logs catch up each time the connection log has advanced by this much. */
const APART_US = 30e6;

/** Reads the new lines. With `isAll`, the companion logs are read to their end, even past the newest connection. */
const take = async (work: Work, lines: Iterable<LogLine>, isAll: boolean): Promise<void> => {
  const { entries, log } = work;
  const { counts, order, report } = entries;
  const before = { ...counts, flows: entries.flows };
  let togetherUs = 0;
  for (const line of lines) {
    const entry = read(entries, log, line);
    if (entry !== undefined) put(entries, entry);
    if (order.newestUs() < togetherUs + APART_US) continue;
    togetherUs = order.newestUs();
    await catchUp(work, togetherUs);
  }
  await catchUp(work, isAll ? Number.POSITIVE_INFINITY : order.newestUs() + 1e6);
  if (counts.lines > before.lines) report.emit('rows_read', counts.lines - before.lines);
  if (counts.other > before.other) report.emit('rows_other', counts.other - before.other);
  // Suricata writes statistics every few seconds, also when no flow ends.
  if (entries.flows > before.flows) work.newsMs = work.steady();
};

/** A log that is read once starts from the beginning in the next run, as captures do. */
const BEGINNING: TableMark = { rows: 0 };

async function* endOfFile(work: Work, fault: string | undefined): AsyncGenerator<Step> {
  if (!work.log.isLast) return yield { ...stepOf(work, []), account: accountFor(work, fault) };
  await take(work, [], true);
  yield* due(work, Number.POSITIVE_INFINITY);
  work.isOver = true;
  const account = accountFor(work, fault);
  yield { ...stepOf(work, []), fileEnd: true, end: true, mark: BEGINNING, account };
}

const checkLog = (source: LogConfig): void => {
  const fault = logFault(source);
  if (fault !== undefined) throw new Error(`telemetry source: ${fault}`);
};

const missingText = ({ kind, path }: LogConfig): string => {
  const text = `${path} does not exist yet: waiting for it`;
  if (isSeries(path))
    return `${text}. The * stands for a date that begins with the year, or for Unix seconds`;
  const ofThread = path.replace(/\.json$/, '.1.json');
  if (kind !== 'eve' || ofThread === path || !existsSync(ofThread)) return text;
  return `${text}. If Suricata writes ${ofThread} and one more file for each thread, set \`threaded: no\` in its eve-log`;
};

async function* steps(work: Work, how: Following): AsyncGenerator<Step> {
  const { log, entries } = work;
  let wasMissing = false;
  const checkMissing = throttled(() => checkLog(how.source));
  try {
    checkLog(how.source);
    for await (const news of follow(log, how)) {
      const isMissing = news.kind === 'missing';
      if (isMissing) checkMissing();
      if (news.kind === 'fileEnd') checkLog(how.source);
      if (isMissing && !wasMissing) {
        entries.report.log('warn', missingText(how.source));
      }
      wasMissing = isMissing;
      if (news.kind === 'fileEnd') yield* endOfFile(work, news.fault);
      else if (news.kind === 'lines') {
        await take(work, news.lines, false);
        yield* due(work, isUnordered(work) ? HELD_US : 0);
      } else {
        // Reading DNS entries far ahead of a missing or stalled connection log would make all its connections late.
        if (news.kind === 'quiet') await take(work, [], true);
        tellLack(work);
        yield* due(work, quietUs(work));
      }
    }
  } finally {
    for (const beside of work.besides) await beside.close();
  }
}

/** The position after all analysed flows. A log that is read once saves no progress, so it is repeated after a crash. */
const markOf = (work: Work, from: TableMark): TableMark => {
  const { log, besides, entries, judgedUs } = work;
  if (work.isOver) return BEGINNING;
  if (log.isLast) return from;
  // The log's clock may be ahead of ours.
  const nowUs = Math.max(work.now() * 1e3, entries.order.newestUs());
  const clock = { judgedUs, newestUs: entries.newestUs, nowUs };
  const position = (one: Log) => positionOf(one.backlog, one.placeAt(one.end), clock);
  const own = position(log);
  if (own === undefined) return from;
  const others = Object.fromEntries(besides.map(({ key, log }) => [key, position(log)]));
  return { after: JSON.stringify({ ...own, ...others }), rows: from.rows + work.told };
};

/** Resumes reading after `mark`. After the last step or after `close`, `next` never resolves. */
export const logReading = (
  source: LogConfig,
  mark: TableMark,
  { batchMax, batchDelayMs }: TelemetryConfig,
  report: Reporter,
  now: () => number,
): Reading => {
  const closed = new AbortController();
  const how: Following = { source, report, signal: closed.signal, everyMs: batchDelayMs, now };
  const positions = parsePositions(mark.after);
  const entries: Entries = {
    ...{ source, report, now, handshakes: newLru(), reasons: new Map(), flows: 0, newestUs: 0 },
    isNews: onceAnHour(now),
    order: orderOf(source.waitS, source.flowsMax, (text) => {
      if (entries.isNews(text)) report.log('warn', text, { log: source.path });
    }),
    counts: { lines: 0, other: 0, malformed: 0 },
  };
  const steady = steadyClock(now);
  const work: Work = {
    rows: recordWriter(batchMax),
    ...{ entries, batchMax, now, steady, out: [], told: 0, judgedUs: 0, newsMs: steady() },
    ...{ isOver: false, isLackTold: false },
    log: logOf(how, source.path, positions),
    besides: besidesOf(entries, positions, how),
  };
  const reading = steps(work, how);
  return {
    next: async () => {
      const { done, value } = await reading.next();
      return done === true ? await new Promise<Step>(() => undefined) : value;
    },
    stream: {
      judged: () => {
        const flows = work.out.shift() ?? [];
        for (const flow of flows) release(flow);
        work.judgedUs = flows.at(-1)?.lastUs ?? work.judgedUs;
      },
      mark: () => markOf(work, mark),
      // Without a position, the next run would begin with the file that is the log by then.
      isMarkedAtOnce: true,
    },
    close: () => {
      closed.abort();
      void reading.return(undefined);
    },
  };
};
