/**
 * Joins the two directions of the flows that a collector has written to a topic. The clock is the collector's time of receipt, so a
 * backlog is paired like live traffic. Each flow keeps the offsets of all its records, so that a restart rereads all of them or none.
 */
import { LATE_MAX_S } from '#proto/late-flows.ts';
import { newLru, peek, touch } from '#proto/lru.ts';
import { conversations, type SlotObserver } from '../exporters/conversations.ts';
import type { Exporter } from '../exporters/domain.ts';
import type { FlowRecord } from '../exporters/record.ts';
import { FULL, waitWarning, warnOfOneWay, warnOfUntimed } from '../exporters/warnings.ts';
import { quoted } from '../logs/format.ts';
import type { Reporter } from '../step.ts';
import type { RouterFlow } from './goflow.ts';
import type { Origin } from './place.ts';

/** Covers a router's inactive timeout of 15 seconds, and the five for which GoFlow2 gathers the records of each broker. */
const WAIT_S = 25;
const ROUTERS_MAX = 4_096;
/** The average number of records that a waiting flow may have. Samples of one flow are summed, so it has no limit by itself. */
const RECORDS_PER_FLOW_MAX = 8;
/** The collector's clock was set back if all records are BACK_S behind, while their times advance over BACK_TICKS seconds. */
const BACK_S = 120;
const BACK_TICKS = 30;

const SET_BACK =
  "the collector's times have gone back, so waiting flows are analysed at once: its clock was set, or a second collector is catching up";

const whyLate = ({ receivedUs, record, router }: RouterFlow): string =>
  receivedUs - record.lastUs > LATE_MAX_S * 1e6
    ? `a flow arrived more than 15 minutes after its end: check the clock and the timeouts of ${quoted(router)}`
    : 'a flow is more than 15 minutes behind earlier records: check the clocks of all collectors';

export type Pairing = {
  /** Returns the reason if the record is left out. */
  put(flow: RouterFlow, origin: Origin): string | undefined;
  /** Lets time pass while no flow has arrived for `quietMs`. */
  idle(quietMs: number): void;
  /** The topic's other flows of this time are due, so those of routers leave too, unless their wait has been extended. */
  releaseUntil(timeUs: number): void;
  waitS(): number;
};

/** Takes a finished flow, whose record is valid only during the call. `second` is its place in the time order. */
export type Paired = (record: FlowRecord, origins: readonly Origin[], second: number) => void;

/** Keeps the origins of the waiting flows by their slots. */
const originsBySlot = (paired: Paired) => {
  const bySlot: Origin[][] = [];
  let count = 0;
  let entering: Origin;
  let leaving = { origins: [] as Origin[], second: 0 };
  const observer: SlotObserver = {
    entered: (slot) => {
      bySlot[slot] ??= [];
      bySlot[slot].push(entering);
      count += 1;
    },
    merged: (from, into) => {
      bySlot[into] = bySlot[into]!.concat(bySlot[from]!.splice(0));
    },
    leaving: (slot, second) => {
      leaving = { origins: bySlot[slot]!.splice(0), second };
      count -= leaving.origins.length;
    },
  };
  return {
    observer,
    count: (): number => count,
    expect: (origin: Origin): void => {
      entering = origin;
    },
    see: (record: FlowRecord): void => paired(record, leaving.origins, leaving.second),
  };
};

const exportersByName = (): ((flow: RouterFlow) => Exporter) => {
  const known = newLru<string, Exporter>();
  return ({ router, jitterUs }) => {
    const before = peek(known, router) ?? { name: router, sight: { both: 0, one: 0 } };
    const exporter = before.jitterUs === jitterUs ? before : { ...before, jitterUs };
    touch(known, router, exporter, ROUTERS_MAX);
    return exporter;
  };
};

/** `firstWaitS` is the wait at the end of the previous run. */
export const pairingOf = (
  flowsMax: number,
  report: Reporter,
  paired: Paired,
  firstWaitS = WAIT_S,
): Pairing => {
  const { observer, count, expect, see } = originsBySlot(paired);
  const waiting = conversations(WAIT_S, flowsMax, observer, firstWaitS);
  const exporterOf = exportersByName();
  const tellWait = waitWarning(WAIT_S, report);
  /** The newest time of receipt, and the clock, which runs on from there while the topic is quiet. */
  let [newestS, clockS] = [0, 0];
  const behind = new Set<number>();
  const advance = (second: number): void => {
    clockS = second;
    waiting.take(second * 1e6, Number.POSITIVE_INFINITY, see);
    tellWait(waiting.waitS());
    const merges = waiting.merges();
    if (merges > 0) report.emit('exporter_flows_merged', merges);
  };
  const receive = (second: number): void => {
    if (second < newestS - BACK_S) behind.add(second);
    else if (behind.size > 0) behind.clear();
    if (behind.size >= BACK_TICKS) {
      report.log('warn', SET_BACK, { backS: newestS - second });
      behind.clear();
      waiting.flush(see);
      [newestS, clockS] = [0, 0];
    }
    newestS = Math.max(newestS, second);
    if (second > clockS) advance(second);
  };
  const runTo = (timeUs: number): void => {
    // The clock stops with the last flow. Otherwise all that a collector has buffered during an outage would be late.
    while (waiting.waiting() > 0 && clockS + 1 <= timeUs / 1e6) advance(clockS + 1);
  };
  return {
    put: (flow, origin) => {
      receive(Math.floor(flow.receivedUs / 1e6));
      const exporter = exporterOf(flow);
      expect(origin);
      const isFull = count() >= RECORDS_PER_FLOW_MAX * flowsMax;
      const fate = isFull ? 'full' : waiting.put(flow.record, exporter);
      warnOfOneWay(exporter, report);
      warnOfUntimed(flow.record, exporter, report);
      if (fate !== 'taken') report.emit(`exporter_flows_${fate}`, 1);
      if (fate === 'late') return whyLate(flow);
      return fate === 'full' ? FULL : undefined;
    },
    idle: (quietMs) => runTo(newestS * 1e6 + quietMs * 1e3),
    releaseUntil: (timeUs) => runTo(timeUs + (WAIT_S + 1) * 1e6),
    waitS: waiting.waitS,
  };
};
