/**
 * Reads an endless topic of flow records, and merges its partitions in time order. The saved position covers everything that has
 * been analysed, even while earlier records still wait.
 */

import { pause } from '#native/pause.ts';
import { bytesOf, FEATURE_COUNT, FLOW } from '#proto/flow-batch.ts';
import { newLru } from '#proto/lru.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { KafkaRefusal } from '#runtime/bus/kafka/faults.ts';
import { OTHER_ROWS_MIN, onceAnHour } from '../account.ts';
import type { TelemetryConfig, TopicConfig } from '../config.ts';
import { recordWriter } from '../exporters/rows.ts';
import { isTlsHandshake } from '../logs/format.ts';
import { type Order, orderOf } from '../logs/order.ts';
import { addTlsHandshakes, awaitConnection, type TlsHandshakes } from '../logs/tls.ts';
import type { TableMark } from '../position.ts';
import { steadyClock } from '../steady-clock.ts';
import type { Reading, Reporter, Step } from '../step.ts';
import { type Mend, menderOf } from './flaws.ts';
import type { RouterFlow } from './goflow.ts';
import { type Paired, type Pairing, pairingOf } from './pairing.ts';
import {
  isDone,
  type Origin,
  parseTopicPlace,
  startsOf,
  type TopicPlace,
  topicPlaceOf,
  withEarlier,
} from './place.ts';
import { recordReader, setOrigin, type TopicRow } from './records.ts';

/** A flow with the records that it was made of. */
type Placed = TopicRow & { readonly origins: readonly Origin[] };

/** A record with the time by which partitions are merged. */
type Queued = {
  readonly told: TopicRow | RouterFlow;
  readonly atUs: number;
  readonly origin: Origin;
};

type Work = {
  readonly source: TopicConfig;
  readonly settings: TelemetryConfig;
  readonly report: Reporter;
  readonly order: Order<Placed>;
  /** Created for the first flow of a router. */
  pairing?: Pairing;
  /** Paired flows are in time order already. They wait in `order` only if the topic has other flows too, and otherwise here. */
  readonly paired: Placed[];
  readonly handshakes: TlsHandshakes;
  readonly mend: Mend;
  /** For each partition, the flows that wait for earlier flows from other partitions. */
  readonly queues: Queued[][];
  /** The end offsets of the partitions, as the brokers last reported them. */
  ends: readonly number[];
  /** For each partition, the offsets that have been read but not analysed. */
  readonly open: Set<number>[];
  /** Batches that have been emitted but not analysed yet, oldest first. */
  readonly out: (readonly Placed[])[];
  /** Whether a reason for leaving a record out is to be logged. */
  readonly isNews: (why: string) => boolean;
  /** Where the previous run stopped. `anew` lists the partitions that were recreated since, for which `from` is void. */
  readonly from: TopicPlace;
  readonly anew: Set<number>;
  next: readonly number[];
  /** Whether the last page had records only of partitions that are ahead, so that none was taken. */
  wasPutBack: boolean;
  /** Records before `from` and those of this run. */
  rows: number;
  /** The number of non-flow records in this run; undefined once a flow has arrived or the warning has been logged. */
  others: number | undefined;
};

/** Larger than any fetch response, so that records that arrive together are merged together. */
const RECORDS_MAX = 100_000;

const LATE = 'a flow arrived too long after its last packet: raise source.waitS';

const leaveOut = (work: Work, why: string, { partition, offset }: Origin): void => {
  const { report, isNews, source, open } = work;
  open[partition]?.delete(offset);
  report.emit('rows_malformed', 1);
  if (!isNews(why)) return;
  const { topic } = source;
  report.log('warn', 'records of the topic are left out', { topic, why, partition, offset });
};

const NO_FLOWS =
  "so far the topic has no flows: have its producers write Zeek's conn.log, or Suricata's events of type flow, or have switches sample Ethernet frames for GoFlow2";

const tellLack = (work: Work): void => {
  const { others = 0, report, source } = work;
  if (others < OTHER_ROWS_MIN) return;
  work.others = undefined;
  report.log('warn', NO_FLOWS, { topic: source.topic, records: others });
};

/** A partition that a recreated topic no longer has is at its end too, or its queue would hold up the others for good. */
const isAtEnd = ({ next, ends }: Work, partition: number): boolean =>
  partition >= next.length || next[partition]! >= (ends[partition] ?? Infinity);

const putInOrder = (work: Work, row: Placed): void => {
  if (work.order.put(row) === 'taken') return;
  for (const origin of row.origins) leaveOut(work, LATE, origin);
};

const pairedInto = (work: Work): Paired => {
  const writer = recordWriter(1);
  return (record, origins, second) => {
    writer.put(record, 0);
    const { count, vectors, columns } = writer.take();
    // Like a logged flow, it may be moved to a later minute, and being late is no sign of a clock that was set back.
    const row = {
      count,
      vectors,
      columns,
      origins,
      lastUs: second * 1e6,
      isLogged: true,
      isUnclosed: true,
    };
    setOrigin(row, origins[0]!);
    if (work.order.newestUs() === 0) work.paired.push(row);
    else putInOrder(work, row);
  };
};

const passOn = (work: Work, { told, origin }: Queued): void => {
  if (!('router' in told)) {
    putInOrder(work, { ...told, origins: [origin] });
    return work.pairing?.releaseUntil(told.lastUs - work.source.waitS * 1e6);
  }
  work.pairing ??= pairingOf(
    work.source.flowsMax,
    work.report,
    pairedInto(work),
    work.from.pairingS,
  );
  const why = work.pairing.put(told, origin);
  if (why !== undefined) leaveOut(work, why, origin);
};

/** The earliest record behind those that were `taken`. Undefined if a partition may still have earlier flows, unless `isAll` is set. */
const earliest = (work: Work, taken: readonly number[], isAll: boolean): Queued | undefined => {
  let first: Queued | undefined;
  for (const [partition, queue] of work.queues.entries()) {
    const head = queue[taken[partition]!];
    if (head === undefined && !isAtEnd(work, partition) && !isAll) return undefined;
    if (head !== undefined && !(first !== undefined && first.atUs <= head.atUs)) first = head;
  }
  return first;
};

/** Merges the queues by time. With `isAll`, when too many wait, it empties them. */
const merge = (work: Work, isAll: boolean): void => {
  // Each queue is shortened only once, because `shift` copies a large array.
  const taken = work.queues.map(() => 0);
  for (let next = earliest(work, taken, isAll); next; next = earliest(work, taken, isAll)) {
    taken[next.origin.partition]! += 1;
    passOn(work, next);
  }
  for (const [partition, queue] of work.queues.entries()) queue.splice(0, taken[partition]);
};

type Fetched = Extract<Awaited<ReturnType<Bus['fetch']>>, { outcome: 'ok' }>;

/**
 * Puts back the records of partitions that are far ahead, so that they are fetched again later. A fetch has as much of a quiet
 * partition as of a busy one. In a backlog the quiet one would run ahead until too many wait, and make the flows of the other late.
 */
const paced = (work: Work, page: Fetched): Fetched => {
  const { queues, source, next } = work;
  const isAhead = queues.map(({ length }) => length > source.flowsMax / (2 * queues.length));
  if (!isAhead.includes(true)) return page;
  const records = page.records.filter(({ partition }) => isAhead[partition] !== true);
  // If the other partitions deliver nothing twice in a row, they may never do so, and are not waited for.
  const isStuck = records.length === 0 && work.wasPutBack;
  work.wasPutBack = records.length === 0 && !isStuck;
  if (isStuck) return page;
  const positions = page.positions.map((at, part) => (isAhead[part] === true ? next[part]! : at));
  return { ...page, records, positions };
};

/**
 * Whether the partition of a fetched record now ends before what the previous run had read. An end at or before the record itself
 * is outdated, as when the leader was unreachable, and proves nothing.
 */
const hasShrunk = ({ ends, from }: Work, partition: number, offset: number): boolean => {
  const end = ends[partition] ?? Infinity;
  return offset < end && end < (from.next[partition] ?? -1);
};

/** Returns the number of flows in the page. */
const take = (work: Work, read: ReturnType<typeof recordReader>, page: Fetched): number => {
  const { queues, open, from, anew, source, report } = work;
  const starts = startsOf(from);
  for (const partition of page.positions.keys()) {
    queues[partition] ??= [];
    open[partition] ??= new Set();
  }
  let [count, other, flows] = [0, 0, 0];
  for (const { partition, offset, value, timestampMs } of page.records) {
    if (offset < (starts[partition] ?? -1) || hasShrunk(work, partition, offset))
      anew.add(partition);
    if (!anew.has(partition) && isDone(from, partition, offset)) continue;
    count += 1;
    const told = read({ value, toldMs: timestampMs, partition, offset });
    if (told === 'other') other += 1;
    else if (isTlsHandshake(told)) {
      other += 1;
      awaitConnection(work.handshakes, told, source.flowsMax);
    } else if ('fault' in told) leaveOut(work, told.fault, { partition, offset });
    else {
      work.others = undefined;
      flows += 1;
      open[partition]!.add(offset);
      const origin = { partition, offset };
      const flow = 'router' in told ? told : work.mend(told, origin);
      const atUs = 'router' in flow ? flow.receivedUs : flow.lastUs;
      queues[partition]!.push({ told: flow, atUs, origin });
    }
  }
  work.next = page.positions;
  work.rows += count;
  if (work.others !== undefined) work.others += other;
  if (count > 0) report.emit('rows_read', count);
  if (other > 0) report.emit('rows_other', other);
  const waiting = queues.reduce((sum, queue) => sum + queue.length, 0);
  merge(work, waiting > source.flowsMax);
  return flows;
};

const stepOf = ({ handshakes, report }: Work, rows: readonly Placed[]): Step => {
  const vectors = new Float32Array(rows.length * FEATURE_COUNT);
  const columns = new Uint8Array(rows.length * FLOW.size);
  for (const [at, row] of rows.entries()) {
    vectors.set(row.vectors, at * FEATURE_COUNT);
    columns.set(row.columns, at * FLOW.size);
  }
  addTlsHandshakes(handshakes, columns, rows.length, report);
  const batch = { shape: 'rows', count: rows.length, vectors: bytesOf(vectors), columns } as const;
  return { batch, fileEnd: false };
};

/** Replaces the bus driver's advice to create the topic, because this topic belongs to another system. */
const opened = async (open: () => Promise<Bus>): Promise<Bus> => {
  try {
    return await open();
  } catch (error) {
    if (!(error instanceof KafkaRefusal)) throw error;
    const { reason, remedy } = error.fault;
    const what = remedy.includes('bus.') ? 'name a topic that is there in source.topic' : remedy;
    throw new Error(`telemetry.source: ${reason}: ${what}`, { cause: error });
  }
};

async function* steps(
  work: Work,
  connect: () => Promise<Bus>,
  now: () => number,
  signal: AbortSignal,
): AsyncGenerator<Step, void, void> {
  const { source, settings, order, paired, out } = work;
  const read = recordReader(source.dates);
  const { topic, group } = source;
  const driver = await connect();
  let newsMs = now();
  /** The time from the last new flow to the latest successful fetch; 0 during a backlog, which may hold earlier flows. */
  let quietMs = 0;
  let positions = startsOf(work.from);
  while (!signal.aborted) {
    work.pairing?.idle(quietMs);
    const { batchMax } = settings;
    const rows =
      paired.length > 0 ? paired.splice(0, batchMax) : order.take(batchMax, quietMs * 1e3);
    if (rows.length > 0) {
      out.push(rows);
      yield stepOf(work, rows);
      continue;
    }
    const page = await driver.fetch(topic, group, positions, RECORDS_MAX);
    if (page.outcome === 'ok') {
      // Suricata writes statistics every few seconds, also when no flow ends.
      if (take(work, read, paced(work, page)) > 0) newsMs = now();
      positions = work.next;
      const isNews = page.records.length > 0;
      const isBehind = isNews && positions.some((_, partition) => !isAtEnd(work, partition));
      quietMs = isBehind ? 0 : now() - newsMs;
      if (isNews) continue;
      tellLack(work);
    }
    await pause(settings.batchDelayMs, signal);
  }
}

/** `ends` is called with the end offset of each partition whenever the brokers report them. */
export type Connect = (ends: (ends: readonly number[]) => void) => Promise<Bus>;

/** Resumes after `mark`, or at the consumer group's offsets. `open` creates a connection that this reading owns. */
export const topicReading = (
  source: TopicConfig,
  mark: TableMark,
  settings: TelemetryConfig,
  report: Reporter,
  now: () => number,
  open: Connect,
): Reading => {
  const from = parseTopicPlace(mark.after);
  const warn = (text: string, origin?: Origin): void => {
    if (work.isNews(text)) report.log('warn', text, { topic: source.topic, ...origin });
  };
  const work: Work = {
    ...{ source, settings, report, from, next: from.next, rows: mark.rows, others: 0 },
    ...{ queues: [], ends: [], open: [], out: [], isNews: onceAnHour(now), anew: new Set() },
    order: orderOf(source.waitS, source.flowsMax, warn),
    mend: menderOf(warn),
    paired: [],
    handshakes: newLru(),
    wasPutBack: false,
  };
  const closed = new AbortController();
  let bus: Promise<Bus> | undefined;
  let driver: Bus | undefined;
  const connect = async (): Promise<Bus> => {
    bus = opened(() =>
      open((ends) => {
        work.ends = ends;
      }),
    );
    driver = await bus;
    return driver;
  };
  const reading = steps(work, connect, steadyClock(now), closed.signal);
  return {
    next: async () => {
      const { done, value } = await reading.next();
      return done === true ? await new Promise<Step>(() => undefined) : value;
    },
    stream: {
      judged: () => {
        for (const { origins } of work.out.shift() ?? []) {
          for (const { partition, offset } of origins) work.open[partition]!.delete(offset);
        }
      },
      mark: () => {
        const place = withEarlier(topicPlaceOf(work.next, work.open), from, work.anew);
        void driver?.commit(source.topic, source.group, startsOf(place));
        const pairingS = work.pairing?.waitS() ?? from.pairingS;
        return { after: JSON.stringify({ ...place, pairingS }), rows: work.rows };
      },
    },
    close: async () => {
      closed.abort();
      // A failure to connect has already been reported through `next`.
      await (await bus?.catch(() => undefined))?.close();
    },
  };
};
