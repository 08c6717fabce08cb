/**
 * Some exporters count from the beginning of a flow (packetTotalCount, octetTotalCount). Each record of a long flow then repeats
 * the earlier ones, and only what it adds may be counted.
 */

import { hex } from '#proto/bytes.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import { makeRoom } from '#proto/make-room.ts';
import type { FlowRecord, Way } from './record.ts';

type Total = Pick<FlowRecord, 'lastUs' | 'forward' | 'backward'> & {
  /** The time that the record added to its flow. If the flow goes on, its next record follows after about as long. */
  readonly spanUs: number;
  /** How many earlier records of the flow are known. */
  readonly repeats: number;
};

/** The newest record of each long flow. */
export type Totals = Lru<string, Total>;

const FLOWS_MAX = 65_536;
/** No exporter reports an active flow this early, so shorter flows, such as those of a flood, need not be stored. */
const LONG_US = 1e6;

/** A flow whose next record is overdue has ended. Of the others, those with few and short records are least likely to go on. */
const worthOf = ({ lastUs, spanUs, repeats }: Total, nowUs: number): number => {
  const quietUs = Math.abs(nowUs - lastUs);
  return quietUs > 1.5 * spanUs ? -quietUs : repeats + spanUs / (spanUs + LONG_US);
};

const added = (now: Way, before: Way): Way => ({
  packets: now.packets - before.packets,
  bytes: now.bytes - before.bytes,
  flags: now.flags === undefined ? undefined : now.flags & ~TCP_FLAG.syn,
});

const isPossible = ({ packets, bytes }: Way): boolean => packets >= 0 && bytes >= packets;

const turned = (record: FlowRecord, forward: Way, backward: Way): FlowRecord => ({
  ...record,
  addresses: Uint8Array.of(...record.addresses.subarray(16), ...record.addresses.subarray(0, 16)),
  ...{ sourcePort: record.destinationPort, destinationPort: record.sourcePort },
  ...{ forward: backward, backward: forward },
});

/**
 * Returns what a record adds to the previous one, or undefined if it adds nothing. `origin` names the domain and the flow's start in
 * the exporter's own time, which clock corrections do not change. Counts that have decreased belong to a new flow.
 */
export const sinceLast = (
  totals: Totals,
  origin: string,
  record: FlowRecord,
): FlowRecord | undefined => {
  const { firstUs, lastUs, protocol, sourcePort, destinationPort } = record;
  if (lastUs - firstUs < LONG_US) return record;
  const key = `${origin} ${hex(record.addresses)} ${protocol} ${sourcePort} ${destinationPort}`;
  const before = peek(totals, key);
  makeRoom(totals, key, FLOWS_MAX, (other) => worthOf(other, lastUs));
  const spanUs = Math.abs(lastUs - (before?.lastUs ?? firstUs));
  const repeats = before === undefined ? 0 : before.repeats + 1;
  const total = { lastUs, spanUs, repeats, forward: record.forward, backward: record.backward };
  touch(totals, key, total, FLOWS_MAX);
  if (before === undefined) return record;
  const forward = added(record.forward, before.forward);
  const backward = record.backward && before.backward && added(record.backward, before.backward);
  if (!isPossible(forward) || (backward !== undefined && !isPossible(backward))) return record;
  const rest = { ...record, firstUs: Math.min(before.lastUs, lastUs), forward, backward };
  if (forward.packets > 0) return rest;
  return backward?.packets ? turned(rest, forward, backward) : undefined;
};
