/**
 * A record with both directions (RFC 5103) usually names the initiator as its source. softflowd names the lower address instead, so
 * that a server would be blamed for what its clients do.
 */
import { isInitiator } from './joining.ts';
import { type FlowRecord, isIcmp } from './record.ts';

export const turned = (addresses: Uint8Array): Uint8Array =>
  Uint8Array.from([...addresses.subarray(16), ...addresses.subarray(0, 16)]);

/** Puts the initiator first, by the rules for two records of one direction each. `backIcmp` is the reverse type * 256 + code, or NaN. */
export const fromInitiator = (record: FlowRecord, backIcmp: number): FlowRecord => {
  const { forward, backward, protocol } = record;
  if (!backward?.packets || (isIcmp(protocol) && Number.isNaN(backIcmp))) return record;
  const reverse = {
    ...record,
    addresses: turned(record.addresses),
    ...{ sourcePort: record.destinationPort, destinationPort: record.sourcePort },
    ...{ icmpType: (backIcmp >> 8) & 0xff, icmpCode: backIcmp & 0xff },
    ...{ forward: backward, backward: forward },
  };
  return isInitiator(record, reverse, 0) ? record : reverse;
};
