/**
 * Some exporters count from the beginning of a flow (packetTotalCount, octetTotalCount). Each record of a long flow then repeats
 * the earlier ones, and only what it adds may be counted.
 */

import { hex } from '#proto/bytes.ts';
import { admit, type CrowdedLru, newCrowdedLru } from '#proto/crowded-lru.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { peek } from '#proto/lru.ts';
import { type FlowRecord, turned, type Way } from './record.ts';

export type Totals = {
  /** The newest record of each long flow. */
  readonly flows: CrowdedLru<Pick<FlowRecord, 'lastUs' | 'forward' | 'backward'>>;
  readonly flowsMax: number;
};

const FLOWS_MAX = 65_536;
export const newTotals = (flowsMax: number = FLOWS_MAX): Totals => ({
  flows: newCrowdedLru(),
  flowsMax,
});

/** A record does not say whether another will follow. */
const mayGoOn = (): boolean => true;

/** No exporter reports an active flow this early, so shorter flows, such as those of a flood, need not be stored. */
const LONG_US = 1e6;

const added = (now: Way, before: Way): Way => ({
  packets: now.packets - before.packets,
  bytes: now.bytes - before.bytes,
  flags: now.flags === undefined ? undefined : now.flags & ~TCP_FLAG.syn,
});

const isPossible = ({ packets, bytes }: Way): boolean => packets >= 0 && bytes >= packets;

/**
 * Returns what a record adds to the previous one, or undefined if it adds nothing. `origin` names the domain and the flow's start in
 * the exporter's own time, which clock corrections do not change. Counts that have decreased belong to a new flow.
 */
export const sinceLast = (
  { flows, flowsMax }: Totals,
  origin: string,
  record: FlowRecord,
): FlowRecord | undefined => {
  const { firstUs, lastUs, protocol, sourcePort, destinationPort } = record;
  if (lastUs - firstUs < LONG_US) return record;
  const key = `${origin} ${hex(record.addresses)} ${protocol} ${sourcePort} ${destinationPort}`;
  const before = peek(flows, key);
  const total = { lastUs, forward: record.forward, backward: record.backward };
  admit(flows, key, total, flowsMax, mayGoOn);
  if (before === undefined) return record;
  const forward = added(record.forward, before.forward);
  const backward = record.backward && before.backward && added(record.backward, before.backward);
  if (!isPossible(forward) || (backward !== undefined && !isPossible(backward))) return record;
  const rest = { ...record, firstUs: Math.min(before.lastUs, lastUs), forward, backward };
  if (forward.packets > 0) return rest;
  return backward?.packets ? turned(rest, forward, backward) : undefined;
};
