/** The size of an incident. Flows and windows count the same packets, and neither sees all of them, so the counts are lower bounds. */
import type { Subject } from './subjects.ts';

type Counts = { flows: number; packets: number; bytes: number };

/** What the windows have shown up to a time. */
type Total = Readonly<Counts> & { readonly endsMs: number };

export type Counted = {
  readonly ofFlows: Counts;
  /** Oldest first, and at most one for each second. */
  readonly totals: Total[];
};

/** The totals reach back to before the beginning of the longest window, which lasts a minute. */
const TOTALS_MAX = 62;
const NOTHING: Total = { endsMs: Number.NEGATIVE_INFINITY, flows: 0, packets: 0, bytes: 0 };

export const newCounted = (): Counted => ({
  ofFlows: { flows: 0, packets: 0, bytes: 0 },
  totals: [],
});

export const addFlow = ({ ofFlows }: Counted, { packets, bytes }: Subject): void => {
  ofFlows.flows += 1;
  ofFlows.packets += packets;
  ofFlows.bytes += bytes;
};

const secondOf = ({ endsMs }: Total): number => Math.floor(endsMs / 1000);

/** Windows of several lengths show the same packets, so a window adds only to the total from before its first packet. */
export const addWindow = ({ totals }: Counted, window: Subject): void => {
  const before = totals.findLast(({ endsMs }) => endsMs < window.firstMs) ?? NOTHING;
  const newest = totals.at(-1) ?? NOTHING;
  const total = {
    endsMs: Math.max(newest.endsMs, window.lastMs),
    flows: Math.max(newest.flows, before.flows + window.flows),
    packets: Math.max(newest.packets, before.packets + window.packets),
    bytes: Math.max(newest.bytes, before.bytes + window.bytes),
  };
  if (secondOf(total) === secondOf(newest)) totals.pop();
  if (totals.push(total) > TOTALS_MAX) totals.shift();
};

/** A flow record may claim any number of bytes, and validators derive no policy from a report whose count is not a safe integer. */
const reportable = (bytes: number): number => Math.min(Math.floor(bytes), Number.MAX_SAFE_INTEGER);

/** Each count is the larger of the totals from flows and from windows. */
export const countsOf = ({ totals, ofFlows }: Counted): Counts => {
  const ofWindows = totals.at(-1) ?? NOTHING;
  return {
    flows: Math.max(ofFlows.flows, ofWindows.flows),
    packets: Math.max(ofFlows.packets, ofWindows.packets),
    bytes: reportable(Math.max(ofFlows.bytes, ofWindows.bytes)),
  };
};
