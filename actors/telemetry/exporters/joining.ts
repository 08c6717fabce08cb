/** Merges two records of one conversation: its two directions, a duplicate from one router, or the records of two routers. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { CLIENT_PORT_FROM, isEchoRequest, TCP, USER_PORT_FROM } from '#proto/ip.ts';
import { SERVICE_PORTS } from '#proto/service-ports.ts';
import { OFF_MAX_US } from './moments.ts';
import { hasNoFlags, isRefusal } from './presumed-flags.ts';
import { asks, type FlowRecord, has } from './record.ts';

/** Whether the source of this record is the lower one of its ends. */
export const isFromLower = ({ addresses, sourcePort, destinationPort }: FlowRecord): boolean => {
  for (let i = 0; i < 16; i += 1) {
    const difference = addresses[i]! - addresses[16 + i]!;
    if (difference !== 0) return difference < 0;
  }
  return sourcePort <= destinationPort;
};

const isPing = ({ protocol, icmpType }: FlowRecord): boolean => isEchoRequest(protocol, icmpType);

/**
 * Whether `one` opened the conversation. Times often cannot decide this: many responses arrive within the same millisecond, and later
 * records of a long connection lack its start. The initiator is then the side that sends to a known service, or to the lower port.
 */
export const isInitiator = (one: FlowRecord, other: FlowRecord, skewUs: number): boolean => {
  if (hasNoFlags(one) && isRefusal(one, other, skewUs) !== isRefusal(other, one, skewUs))
    return isRefusal(one, other, skewUs);
  if (one.protocol === TCP) {
    if (asks(one) !== asks(other)) return asks(one);
    if (has(one, TCP_FLAG.syn) !== has(other, TCP_FLAG.syn)) return has(one, TCP_FLAG.syn);
  }
  if (isPing(one) !== isPing(other)) return isPing(one);
  // Without flags, any record may be from mid-connection. If both ports are of one range, times are still the better evidence.
  const lower = Math.min(one.sourcePort, one.destinationPort);
  const higher = Math.max(one.sourcePort, one.destinationPort);
  const areAlike =
    lower >= CLIENT_PORT_FROM || (lower >= USER_PORT_FROM && higher < CLIENT_PORT_FROM);
  const hasService =
    one.protocol === TCP && areAlike && SERVICE_PORTS.has(lower) !== SERVICE_PORTS.has(higher);
  const isMiddle =
    one.protocol === TCP &&
    !has(one, TCP_FLAG.syn) &&
    !(areAlike && !hasService && hasNoFlags(one));
  if (!isMiddle && Math.abs(one.firstUs - other.firstUs) > skewUs)
    return one.firstUs < other.firstUs;
  if (hasService) return SERVICE_PORTS.has(one.destinationPort);
  return one.destinationPort <= other.destinationPort;
};

/** `skewUs` is how much the clocks of the two records may differ. */
const joined = (one: FlowRecord, other: FlowRecord, skewUs: number): FlowRecord => {
  const [initiator, responder] = isInitiator(one, other, skewUs) ? [one, other] : [other, one];
  return {
    ...initiator,
    firstUs: Math.min(one.firstUs, other.firstUs),
    lastUs: Math.max(one.lastUs, other.lastUs),
    isTimeUnknown: one.isTimeUnknown || other.isTimeUnknown,
    sampling: Math.max(one.sampling, other.sampling),
    backward: responder.forward,
  };
};

/** Samples of one flow and direction are summed for this long, so that a download does not become thousands of flows. */
const SAMPLES_US = 5e6;

const summed = (one: FlowRecord, other: FlowRecord): FlowRecord => ({
  ...one,
  lastUs: Math.max(one.lastUs, other.lastUs),
  forward: {
    packets: one.forward.packets + other.forward.packets,
    bytes: one.forward.bytes + other.forward.bytes,
    flags: (one.forward.flags ?? 0) | (other.forward.flags ?? 0),
  },
});

/** Combines the two directions of a connection, or two samples of one direction. Returns undefined for separate flows. */
export const together = (
  one: FlowRecord,
  other: FlowRecord,
  skewUs = 0,
): FlowRecord | undefined => {
  if (other.isSample !== true) {
    const isHalves = one.backward === undefined && other.backward === undefined;
    return isHalves && isFromLower(one) !== isFromLower(other)
      ? joined(one, other, skewUs)
      : undefined;
  }
  return other.lastUs - one.firstUs < SAMPLES_US ? summed(one, other) : undefined;
};

/** The longest time that a packet takes to pass through a router. */
const PASSING_US = 10_000;

/** A router that meters on both ingress and egress exports each direction twice. */
export const isRepeated = (known: FlowRecord, told: FlowRecord, skewUs = 0): boolean => {
  if (told.isSample === true) return false;
  const way = isFromLower(known) === isFromLower(told) ? known.forward : known.backward;
  const { packets, bytes } = told.forward;
  if (way?.packets !== packets || way.bytes !== bytes) return false;
  // It stays below the skew of a second, or the next second's record of a steady stream would pass for a duplicate.
  const slackUs = Math.max(PASSING_US, skewUs - PASSING_US);
  return told.firstUs >= known.firstUs - slackUs && told.lastUs <= known.lastUs + slackUs;
};

/** Synchronised router clocks differ by less than this, even though NetFlow v9 gives only whole seconds. */
const SYNCHRONISED_US = 2e6;

/** Only large offsets are corrected, so one router's clock may be this far ahead of another's. */
const SKEW_US = 2 * OFF_MAX_US;

/** A flow has few records: those of a third router, or of its last segment. More are separate flows between the same ports. */
const SKEWED_MERGES_MAX = 2;

const packetsOf = ({ forward, backward }: FlowRecord): number =>
  forward.packets + (backward?.packets ?? 0);

const combined = (one: FlowRecord, other: FlowRecord): FlowRecord => {
  const isHalves = one.backward === undefined && other.backward === undefined;
  if (isHalves && isFromLower(one) !== isFromLower(other)) return joined(one, other, SKEW_US);
  const fuller = packetsOf(one) > packetsOf(other) ? one : other;
  return { ...fuller, lastUs: Math.max(one.lastUs, other.lastUs) };
};

/**
 * Merges two routers' records of one conversation, or returns undefined if their times are too far apart. Routers on one path report
 * the same traffic, and the record with more packets wins. With asymmetric routing, each reports one direction. `merges` is the number
 * of records that were merged into `other` before.
 */
export const merged = (
  one: FlowRecord,
  other: FlowRecord,
  merges: number,
): FlowRecord | undefined => {
  const gapUs = Math.max(one.firstUs - other.lastUs, other.firstUs - one.lastUs);
  if (gapUs <= SYNCHRONISED_US) return combined(one, other);
  if (gapUs > SKEW_US || merges >= SKEWED_MERGES_MAX) return undefined;
  const both = combined(one, other);
  // The difference of the clocks must not lengthen the flow, or a short connection would pass for a slow request.
  const durationUs = Math.max(one.lastUs - one.firstUs, other.lastUs - other.firstUs);
  return { ...both, firstUs: both.lastUs - durationUs };
};
