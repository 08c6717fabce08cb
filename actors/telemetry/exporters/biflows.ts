/**
 * A record with both directions (RFC 5103) usually names the initiator as its source. softflowd names the lower address instead, so
 * that a server would be blamed for what its clients do.
 */
import { isIcmp } from '#proto/ip.ts';
import { isInitiator } from './joining.ts';
import { type FlowRecord, turned } from './record.ts';

/** Puts the initiator first, by the rules for two records of one direction each. `backIcmp` is the reverse type * 256 + code, or NaN. */
export const fromInitiator = (record: FlowRecord, backIcmp: number): FlowRecord => {
  const { forward, backward, protocol } = record;
  if (!backward?.packets || (isIcmp(protocol) && Number.isNaN(backIcmp))) return record;
  const reverse = {
    ...turned(record, forward, backward),
    ...{ icmpType: (backIcmp >> 8) & 0xff, icmpCode: backIcmp & 0xff },
  };
  return isInitiator(record, reverse, 0) ? record : reverse;
};
