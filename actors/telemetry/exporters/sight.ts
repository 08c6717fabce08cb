/** Whether an exporter sees both directions. Only then does a flow without a reverse record mean that there was no response. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { SEGMENT_REPEATS_MAX, TCP } from '#proto/ip.ts';
import type { Sight } from './domain.ts';
import { type FlowRecord, has, NOTHING_SENT } from './record.ts';

/** This many connections show whether an exporter sees both directions. A twentieth may be lost or routed another way. */
const SIGHT_MIN = 32;
const SIGHT_MAX = 1_024;
const BOTH_SHARE_MIN = 0.95;

/** Whether the sender must have had a response, exported or not: it acknowledges data and does not just repeat one segment. */
const wasAnswered = (record: FlowRecord): boolean => {
  const { flags, packets } = record.forward;
  if (record.protocol !== TCP) return false;
  if (flags === undefined) return true;
  const hasSpoken = has(record, TCP_FLAG.syn) && has(record, TCP_FLAG.psh) && packets > 2;
  return has(record, TCP_FLAG.ack) && (hasSpoken || packets > SEGMENT_REPEATS_MAX);
};

/** A host that continued after its SYN got a response, which the router must have seen if it sees responses at all. */
export const learnSight = (sight: Sight, record: FlowRecord): void => {
  if (record.sampling > 1 || !has(record, TCP_FLAG.syn) || !wasAnswered(record)) return;
  if (record.backward === undefined) sight.one += 1;
  else sight.both += 1;
  if (seesBoth(sight)) sight.isOneWayTold = false;
  if (sight.both + sight.one < SIGHT_MAX) return;
  sight.both /= 2;
  sight.one /= 2;
};

const seesBoth = ({ both, one }: Sight): boolean =>
  both + one >= SIGHT_MIN && both >= BOTH_SHARE_MIN * (both + one);

/** Whether the exporter has reported too many one-way connections for its startup to be the cause. */
export const tellsOneWay = (sight: Sight): boolean =>
  sight.one >= SIGHT_MAX / 4 && !seesBoth(sight);

/** Marks a one-way flow as unanswered if its exporter sees both directions. Otherwise the other direction stays unknown. */
export const finished = (record: FlowRecord, sight: Sight): FlowRecord => {
  if (record.backward !== undefined || record.sampling > 1) return record;
  return wasAnswered(record) || !seesBoth(sight) ? record : { ...record, backward: NOTHING_SENT };
};
