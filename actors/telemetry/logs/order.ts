/**
 * Restores the time order of logged flows. A closed flow is logged at once, and an idle one only after a timeout. Flows wait here
 * until all earlier ones can have been logged, and leave in the order of their last packets. The clock is the log's own, so reading
 * it again gives the same result.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { delayOf } from '#proto/late-flows.ts';
import { asks, type FlowRecord, isExcerpt } from '../exporters/record.ts';

/** `lastUs` is the end of a flow, in Unix us. A logged flow may arrive minutes late, and is then moved to a later second. */
export type Timed = {
  readonly lastUs: number;
  readonly isLogged?: boolean | undefined;
  readonly isUnclosed?: boolean;
};

/** Whether a log may have waited minutes for more of this flow. It gives up on an unanswered SYN within a minute. */
export const isUnclosed = (record: FlowRecord): boolean => {
  const { forward, backward } = record;
  if (isExcerpt(record) || (asks(record) && !backward?.packets)) return false;
  return (((forward.flags ?? 0) | (backward?.flags ?? 0)) & (TCP_FLAG.fin | TCP_FLAG.rst)) === 0;
};

export type Order<T extends Timed = FlowRecord> = {
  /** Returns `late` if the flows of that second have already left, and this flow cannot be moved to a later second. */
  put(record: T): 'taken' | 'late';
  /** Returns up to `countMax` flows that are due. `quietUs` is how long no new flow has arrived. */
  take(countMax: number, quietUs?: number): readonly T[];
  /** End of the newest flow, Unix us. */
  newestUs(): number;
};

const OVERRUN =
  'too many flows wait, so late ones are analysed ahead of their turn, and attacks may be missed or reported several times: raise source.flowsMax';

/** This many consecutive flows this far in the past mean that time has jumped: logs were concatenated, or a clock was wrong. */
const BACK_S = 3_600;
const BACK_RUN = 64;
/** A smaller jump back is recognised when all flows are late while their times advance over this many seconds. */
const BACK_TICKS = 60;

const secondOf = ({ lastUs }: Timed): number => Math.floor(lastUs / 1e6);

/** Returns a check, for each flow in turn, of whether time has jumped back. `next` is the first second that has not left. */
const jumpWatch = (): ((record: Timed, next: number, newest: number) => boolean) => {
  let backRun = 0;
  /** For the current run of late flows: their oldest and newest seconds, and how often the newest has advanced. */
  let [oldest, latest, ticks] = [Number.POSITIVE_INFINITY, 0, 0];
  return (record, next, newest) => {
    const second = secondOf(record);
    backRun = second < newest - BACK_S ? backRun + 1 : 0;
    if (second >= next) [oldest, ticks] = [Number.POSITIVE_INFINITY, 0];
    // A quiet log may have nothing but flows that timed out. They are late although its clock is right.
    else if (record.isUnclosed === true && delayOf(second, next) !== undefined) return false;
    // A run may begin with late flows from before the jump, which the new time would need minutes to pass.
    else if (second < oldest) [oldest, latest, ticks] = [second, second, 1];
    else if (second > latest) [latest, ticks] = [second, ticks + 1];
    if (backRun < BACK_RUN && ticks <= BACK_TICKS) return false;
    backRun = 0;
    return true;
  };
};

/**
 * A flow may arrive up to `waitS` after its last packet. If more than `waitingMax` flows wait, the oldest leave early. `warn` is called
 * whenever that passes the log's clock, because all new flows are then late and push the time further ahead.
 */
export const orderOf = <T extends Timed = FlowRecord>(
  waitS: number,
  waitingMax: number,
  warn?: (text: string) => void,
): Order<T> => {
  const bySecond = new Map<number, T[]>();
  let waiting = 0;
  /** The newest second seen so far. */
  let newest = 0;
  /** The first second that has not left. */
  let next = 0;
  const isSetBack = jumpWatch();
  const add = (second: number, record: T): void => {
    const same = bySecond.get(second);
    if (same === undefined) bySecond.set(second, [record]);
    else same.push(record);
  };
  /** The flows that were still waiting when time jumped back. */
  const leaving: T[] = [];
  const beginAt = (second: number): void => {
    const earlier = [...bySecond].sort(([a], [b]) => a - b);
    bySecond.clear();
    for (const [turn, records] of earlier) {
      for (const record of records) {
        // The flows that revealed the jump were taken for late ones. They belong to the new time.
        const own = secondOf(record);
        if (own < turn && own <= second) add(own, record);
        else leaving.push(record);
      }
    }
    newest = second;
    next = 0;
  };
  return {
    put: (record) => {
      const second = secondOf(record);
      if (isSetBack(record, next, newest)) beginAt(second);
      const delayS = second < next && record.isLogged !== true ? undefined : delayOf(second, next);
      if (delayS === undefined) return 'late';
      newest = Math.max(newest, second);
      add(second + delayS, record);
      waiting += 1;
      return 'taken';
    },
    take: (countMax, quietUs = 0) => {
      const due = newest - waitS + Math.floor(quietUs / 1e6);
      const taken = leaving.splice(0, countMax);
      waiting -= taken.length;
      const seconds = [...bySecond.keys()].sort((a, b) => a - b);
      for (const second of seconds) {
        const isEarly = second >= due;
        if (taken.length >= countMax || (isEarly && waiting <= waitingMax)) break;
        if (isEarly && second > newest) warn?.(OVERRUN);
        const records = bySecond.get(second)!;
        const some = records.splice(0, countMax - taken.length);
        for (const record of some) taken.push(record);
        waiting -= some.length;
        // A second that leaves early may not have been logged in full yet.
        next = Math.max(next, records.length > 0 || isEarly ? second : second + 1);
        if (records.length === 0) bySecond.delete(second);
      }
      return taken;
    },
    newestUs: () => newest * 1e6,
  };
};
