/** Corrects stray times in a topic, and warns of what its rows lack. Their order is no flaw here, because the reading sorts them. */
import { FLOW, FLOW_MARK, recordsOf } from '#proto/flow-batch.ts';
import { flagLackIn, seeFlags } from '../flows/flagless.ts';
import { correctStrays, newTimeline, ROW_TIMES, STRAY_ROW, type Timeline } from '../stray-times.ts';
import type { Origin } from './place.ts';
import type { TopicRow } from './records.ts';

/** Fewer rows say too little about the whole topic. */
const ROWS_MIN = 1_000;

const NO_ADDRESSES = `none of its first ${ROWS_MIN} flows of CICFlowMeter has addresses, so scans and other attacks that need them are missed`;

type Warn = (text: string, origin: Origin) => void;

const lackWatch = (warn: Warn): ((row: TopicRow, origin: Origin) => void) => {
  const flags = { hasFlags: false, tcpRows: 0 };
  let [rows, hasAddresses] = [0, false];
  return (row, origin) => {
    if (row.isLogged === true || rows === ROWS_MIN) return;
    rows += 1;
    seeFlags(flags, row);
    hasAddresses ||= (FLOW.get.marks(recordsOf(row.columns), 0) & FLOW_MARK.addressUnknown) === 0;
    if (rows < ROWS_MIN) return;
    for (const lack of [flagLackIn(flags), hasAddresses ? undefined : NO_ADDRESSES]) {
      if (lack !== undefined) warn(`the topic has a flaw: ${lack}`, origin);
    }
  };
};

/** Takes the rows of each partition in their order. It must precede the merge, in which a row from the future blocks its partition. */
export type Mend = (row: TopicRow, origin: Origin) => TopicRow;

export const menderOf = (warn: Warn): Mend => {
  const timelines: Timeline[] = [];
  const watchLacks = lackWatch(warn);
  return (row, origin) => {
    watchLacks(row, origin);
    // The first row may itself be the stray, so its time counts only once others have confirmed it.
    timelines[origin.partition] ??= { ...newTimeline(ROW_TIMES), calm: 0 };
    const view = recordsOf(row.columns);
    correctStrays(timelines[origin.partition]!, view, 1, false);
    const lastUs = FLOW.get.lastUs(view, 0);
    if (lastUs === row.lastUs) return row;
    warn(STRAY_ROW, origin);
    return { ...row, lastUs };
  };
};
