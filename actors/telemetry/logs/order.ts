/**
 * Restores the time order of logged flows. A closed flow is logged at once, and an idle one only after a timeout. Flows wait here
 * until all earlier ones can have been logged, and leave in the order of their last packets. The clock is the log's own, so reading
 * it again gives the same result.
 */
import { delayOf } from '#proto/late-flows.ts';
import type { FlowRecord } from '../exporters/record.ts';

/** `lastUs` is the end of a flow, in Unix us. A logged flow may arrive minutes late, and is then moved to a later second. */
type Timed = { readonly lastUs: number; readonly isLogged?: boolean | undefined };

export type Order<T extends Timed = FlowRecord> = {
  /** Returns `late` if the flows of that second have already left, and this flow cannot be moved to a later second. */
  put(record: T): 'taken' | 'late';
  /** Returns up to `countMax` flows that are due. `quietUs` is how long no new flow has arrived. */
  take(countMax: number, quietUs?: number): readonly T[];
  /** End of the newest flow, Unix us. */
  newestUs(): number;
};

/** This many consecutive flows this far in the past mean that time has jumped: logs were concatenated, or a clock was wrong. */
const BACK_S = 3_600;
const BACK_RUN = 64;
/** A smaller jump back is recognised when all flows are too late while their times advance over this many seconds. */
const BACK_TICKS = 60;

const secondOf = ({ lastUs }: Timed): number => Math.floor(lastUs / 1e6);

/** A flow may arrive up to `waitS` after its last packet. If more than `waitingMax` flows wait, the oldest leave early. */
export const orderOf = <T extends Timed = FlowRecord>(
  waitS: number,
  waitingMax: number,
): Order<T> => {
  const bySecond = new Map<number, T[]>();
  let waiting = 0;
  /** The newest second seen so far. */
  let newest = 0;
  /** The first second that has not left. */
  let next = 0;
  let backRun = 0;
  /** For the current run of flows that are too late: their newest second, and how often it has advanced. */
  const tooLate = { second: 0, ticks: 0 };
  const isSetBack = (second: number): boolean => {
    backRun = second < newest - BACK_S ? backRun + 1 : 0;
    if (delayOf(second, next) !== undefined) tooLate.second = tooLate.ticks = 0;
    else if (second > tooLate.second) [tooLate.second, tooLate.ticks] = [second, tooLate.ticks + 1];
    return backRun >= BACK_RUN || tooLate.ticks > BACK_TICKS;
  };
  /** The flows that were still waiting when time jumped back. */
  let leaving: T[] = [];
  const beginAt = (second: number): void => {
    const seconds = [...bySecond.keys()].sort((a, b) => a - b);
    leaving = [...leaving, ...seconds.flatMap((one) => bySecond.get(one)!)];
    bySecond.clear();
    newest = second;
    next = 0;
    backRun = 0;
  };
  return {
    put: (record) => {
      const second = secondOf(record);
      if (isSetBack(second)) beginAt(second);
      const delayS = second < next && record.isLogged !== true ? undefined : delayOf(second, next);
      if (delayS === undefined) return 'late';
      newest = Math.max(newest, second);
      const same = bySecond.get(second + delayS);
      if (same === undefined) bySecond.set(second + delayS, [record]);
      else same.push(record);
      waiting += 1;
      return 'taken';
    },
    take: (countMax, quietUs = 0) => {
      const due = newest - waitS + Math.floor(quietUs / 1e6);
      const taken = leaving.splice(0, countMax);
      waiting -= taken.length;
      const seconds = [...bySecond.keys()].sort((a, b) => a - b);
      for (const second of seconds) {
        if (taken.length >= countMax || (second >= due && waiting <= waitingMax)) break;
        const records = bySecond.get(second)!;
        const some = records.splice(0, countMax - taken.length);
        for (const record of some) taken.push(record);
        waiting -= some.length;
        next = Math.max(next, records.length > 0 ? second : second + 1);
        if (records.length === 0) bySecond.delete(second);
      }
      return taken;
    },
    newestUs: () => newest * 1e6,
  };
};
