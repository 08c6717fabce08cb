/** The size of an incident. Flows and windows count the same packets, and neither sees all of them, so the counts are lower bounds. */
import type { Subject } from './subjects.ts';

type Counts = { flows: number; packets: number; bytes: number };

/** Windows that overlap. */
type Stretch = { endsMs: number; flows: number; packets: number; bytes: number };

export type Counted = {
  readonly ofFlows: Counts;
  /** Totals of the finished stretches. Each stretch adds the largest counts among its windows. */
  readonly finished: Counts;
  stretch: Stretch | undefined;
};

export const newCounted = (): Counted => ({
  ofFlows: { flows: 0, packets: 0, bytes: 0 },
  finished: { flows: 0, packets: 0, bytes: 0 },
  stretch: undefined,
});

export const addFlow = ({ ofFlows }: Counted, { packets, bytes }: Subject): void => {
  ofFlows.flows += 1;
  ofFlows.packets += packets;
  ofFlows.bytes += bytes;
};

export const addWindow = (
  counted: Counted,
  { firstMs, lastMs, flows, packets, bytes }: Subject,
): void => {
  const { stretch, finished } = counted;
  if (stretch !== undefined && firstMs <= stretch.endsMs) {
    stretch.flows = Math.max(stretch.flows, flows);
    stretch.packets = Math.max(stretch.packets, packets);
    stretch.bytes = Math.max(stretch.bytes, bytes);
    return;
  }
  if (stretch !== undefined) {
    finished.flows += stretch.flows;
    finished.packets += stretch.packets;
    finished.bytes += stretch.bytes;
  }
  counted.stretch = { endsMs: lastMs, flows, packets, bytes };
};

/** Each count is the larger of the totals from flows and from windows. */
export const countsOf = ({ finished, stretch, ofFlows }: Counted): Counts => ({
  flows: Math.max(ofFlows.flows, finished.flows + (stretch?.flows ?? 0)),
  packets: Math.max(ofFlows.packets, finished.packets + (stretch?.packets ?? 0)),
  bytes: Math.max(ofFlows.bytes, finished.bytes + (stretch?.bytes ?? 0)),
});
