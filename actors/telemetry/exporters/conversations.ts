/**
 * Flows wait here until both of their directions have been told, and leave in the order of their last packets: routers tell
 * one that was closed at once, and one that fell silent only after their timeout. Bounded by time and by number.
 */
import { randomInt } from 'node:crypto';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { isEchoRequest, isV4, SEGMENT_REPEATS_MAX } from '#proto/ip.ts';
import type { Exporter, Sight } from './domain.ts';
import { asks, type FlowRecord, has, type Way } from './record.ts';
import { NONE, slotIndex } from './slot-index.ts';
import { W, type WaitingFlows, waitingFlows } from './waiting-flows.ts';

export type Conversations = {
  /** `late`: those of its time have left already; `full`: too many wait; `repeated`: the exporter has told it before. */
  put(record: FlowRecord, exporter: Exporter): 'taken' | 'late' | 'full' | 'repeated';
  /** Shows those whose time has come, at most so many, and says how many. A record is good until the next one is shown. */
  take(nowUs: number, countMax: number, see: (record: FlowRecord) => void): number;
  waiting(): number;
};

/** A record that has just been told. */
type Arrival = {
  readonly record: FlowRecord;
  readonly exporter: Exporter;
  readonly second: number;
  /** The same for both directions. */
  readonly hash: number;
};

const TCP = 6;
/** With all the options that TCP has room for. */
const SYN_BYTES_MAX = { v4: 80, v6: 100 } as const;

const secondOf = ({ lastUs }: FlowRecord): number => Math.floor(lastUs / 1e6);

/** Whether the source of this record is the lower one of its ends. */
const isFromLower = ({ addresses, sourcePort, destinationPort }: FlowRecord): boolean => {
  for (let i = 0; i < 16; i += 1) {
    const difference = addresses[i]! - addresses[16 + i]!;
    if (difference !== 0) return difference < 0;
  }
  return sourcePort <= destinationPort;
};

/** Attackers choose addresses and ports, and must not know which of them have the same hash. No result depends on it. */
const SEED = randomInt(2 ** 30);

const hashOfEnd = (addresses: Uint8Array, from: number, port: number): number => {
  let hash = Math.imul(SEED ^ port, 0x85ebca6b);
  for (let i = from; i < from + 16; i += 1) hash = Math.imul(hash ^ addresses[i]!, 0x01000193);
  return hash ^ (hash >>> 15);
};

const hashOf = ({ addresses, sourcePort, destinationPort, protocol }: FlowRecord): number => {
  const ends = hashOfEnd(addresses, 0, sourcePort) + hashOfEnd(addresses, 16, destinationPort);
  return Math.imul(ends ^ protocol, 0x9e3779b1);
};

/** Whether both are of one conversation. Single packets are put together by their direction. */
const isSame = (one: FlowRecord, other: FlowRecord): boolean => {
  const isAligned = isFromLower(one) === isFromLower(other);
  if (one.protocol !== other.protocol) return false;
  if ((one.isSample === true) !== (other.isSample === true)) return false;
  if (one.isSample === true && !isAligned) return false;
  if (one.sourcePort !== (isAligned ? other.sourcePort : other.destinationPort)) return false;
  if (one.destinationPort !== (isAligned ? other.destinationPort : other.sourcePort)) return false;
  const turn = isAligned ? 0 : 16;
  for (let i = 0; i < 32; i += 1) if (one.addresses[i] !== other.addresses[i ^ turn]) return false;
  return true;
};

/** Of each conversation that was told by its directions, the newest flow. */
const newestOf = (flows: WaitingFlows, waitingMax: number) => {
  const index = slotIndex<Arrival>(
    waitingMax,
    (slot, { record, exporter }) =>
      flows.exporter(slot).name === exporter.name && isSame(flows.record(slot), record),
  );
  return {
    /** The slot of the other record of its conversation that this exporter has told, or NONE. */
    find: (arrival: Arrival): number => index.find(arrival.hash, arrival),
    add: (slot: number, hash: number): void => {
      flows.set(slot, W.hash, hash);
      flows.set(slot, W.isNewest, 1);
      index.add(hash, slot);
    },
    remove: (slot: number): void => {
      if (flows.get(slot, W.isNewest) === 0) return;
      flows.set(slot, W.isNewest, 0);
      index.remove(flows.get(slot, W.hash), slot);
    },
  };
};

const isPing = ({ protocol, icmpType }: FlowRecord): boolean => isEchoRequest(protocol, icmpType);

/**
 * Whether `one` began. Routers count milliseconds, within which many answers come; and of a connection that was cut into
 * several records the later ones have no beginning. Then it is the one that talks to the lower port, where services are.
 */
const isInitiator = (one: FlowRecord, other: FlowRecord): boolean => {
  if (one.protocol === TCP) {
    if (asks(one) !== asks(other)) return asks(one);
    if (has(one, TCP_FLAG.syn) !== has(other, TCP_FLAG.syn)) return has(one, TCP_FLAG.syn);
  }
  if (isPing(one) !== isPing(other)) return isPing(one);
  const isMiddle = one.protocol === TCP && !has(one, TCP_FLAG.syn);
  if (!isMiddle && one.firstUs !== other.firstUs) return one.firstUs < other.firstUs;
  return one.destinationPort <= other.destinationPort;
};

/**
 * Some exporters tell the flags of a flow's first packet instead of all. A server that was asked sends nothing but its SYN until the
 * client has acknowledged that, so where it sent more, the flags of both are incomplete.
 */
const hasFirstFlags = (initiator: FlowRecord, responder: FlowRecord): boolean => {
  const { packets, bytes } = responder.forward;
  const isAccepted = initiator.protocol === TCP && asks(initiator) && has(responder, TCP_FLAG.syn);
  if (!isAccepted || initiator.forward.packets < 2) return false;
  return bytes > packets * SYN_BYTES_MAX[isV4(responder.addresses) ? 'v4' : 'v6'];
};

const spoken = ({ packets, bytes, flags = 0 }: Way): Way => ({
  ...{ packets, bytes },
  flags: flags | TCP_FLAG.ack | TCP_FLAG.psh,
});

const joined = (one: FlowRecord, other: FlowRecord): FlowRecord => {
  const [initiator, responder] = isInitiator(one, other) ? [one, other] : [other, one];
  const isIncomplete = hasFirstFlags(initiator, responder);
  return {
    ...initiator,
    forward: isIncomplete ? spoken(initiator.forward) : initiator.forward,
    firstUs: Math.min(one.firstUs, other.firstUs),
    lastUs: Math.max(one.lastUs, other.lastUs),
    isTimeUnknown: one.isTimeUnknown || other.isTimeUnknown,
    sampling: Math.max(one.sampling, other.sampling),
    backward: isIncomplete ? spoken(responder.forward) : responder.forward,
  };
};

/** Packets of one flow and direction are put together for so long: a download is one flow, and not thousands. */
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

/** Both as one: two directions of a connection, or two packets of one direction; undefined where they are two flows. */
const together = (one: FlowRecord, other: FlowRecord): FlowRecord | undefined => {
  if (other.isSample !== true) {
    const isOpposite = one.backward === undefined && isFromLower(one) !== isFromLower(other);
    return isOpposite ? joined(one, other) : undefined;
  }
  return other.lastUs - one.firstUs < SAMPLES_US ? summed(one, other) : undefined;
};

/** A packet passes a router within so long. */
const PASSING_US = 10_000;
/** One for each direction. More are a flood of one packet, each of which ends its flow. */
const REPEATS_MAX = 2;

/** A router that counts packets where they come in and where they leave tells each direction twice. */
const isRepeated = (known: FlowRecord, told: FlowRecord): boolean => {
  if (told.isSample === true) return false;
  const way = isFromLower(known) === isFromLower(told) ? known.forward : known.backward;
  const { packets, bytes } = told.forward;
  if (way?.packets !== packets || way.bytes !== bytes) return false;
  return told.firstUs >= known.firstUs - PASSING_US && told.lastUs <= known.lastUs + PASSING_US;
};

/** False where the flow in `slot` has been repeated as often as it may. */
const countRepeat = (flows: WaitingFlows, slot: number): boolean => {
  const repeats = flows.get(slot, W.repeats);
  if (repeats >= REPEATS_MAX) return false;
  flows.set(slot, W.repeats, repeats + 1);
  return true;
};

/** As many connections tell whether an exporter sees both directions, and a twentieth may be lost or take another way. */
const SIGHT_MIN = 32;
const SIGHT_MAX = 1_024;
const BOTH_SHARE_MIN = 0.95;

/** Its sender has had an answer, whether or not that was told: he acknowledges something, and does not just repeat one segment. */
const wasAnswered = (record: FlowRecord): boolean => {
  const { flags, packets } = record.forward;
  if (record.protocol !== TCP) return false;
  if (flags === undefined) return true;
  const hasSpoken = has(record, TCP_FLAG.syn) && has(record, TCP_FLAG.psh) && packets > 2;
  return has(record, TCP_FLAG.ack) && (hasSpoken || packets > SEGMENT_REPEATS_MAX);
};

/** Who has sent a SYN and gone on got an answer between, so the router must have seen one if it sees answers at all. */
const learnSight = (sight: Sight, record: FlowRecord): void => {
  if (record.sampling > 1 || !has(record, TCP_FLAG.syn) || !wasAnswered(record)) return;
  if (record.backward === undefined) sight.one += 1;
  else sight.both += 1;
  if (sight.both + sight.one < SIGHT_MAX) return;
  sight.both /= 2;
  sight.one /= 2;
};

const seesBoth = ({ both, one }: Sight): boolean =>
  both + one >= SIGHT_MIN && both >= BOTH_SHARE_MIN * (both + one);

/** It has told so many connections that no accident of its start is the cause. */
export const tellsOneWay = (sight: Sight): boolean =>
  sight.one >= SIGHT_MAX / 4 && !seesBoth(sight);

const NOTHING = { packets: 0, bytes: 0, flags: 0 };

/** A flow without the other direction had no answer, if its exporter tells answers; else that is not known. */
const finished = (record: FlowRecord, exporter: Exporter): FlowRecord => {
  learnSight(exporter.sight, record);
  if (record.backward !== undefined || record.sampling > 1) return record;
  return wasAnswered(record) || !seesBoth(exporter.sight)
    ? record
    : { ...record, backward: NOTHING };
};

/** `waitS`: after its last packet, until when a flow may be told. */
export const conversations = (waitS: number, waitingMax: number): Conversations => {
  /** Slots by the second with which they leave. */
  const bySecond = new Map<number, number[]>();
  const flows = waitingFlows();
  const newest = newestOf(flows, waitingMax);
  let waiting = 0;
  /** The first second that has not left. */
  let next = 0;
  const queue = (slot: number, second: number): void => {
    flows.set(slot, W.second, second);
    const same = bySecond.get(second);
    if (same === undefined) bySecond.set(second, [slot]);
    else same.push(slot);
  };
  /** Adds it to the record in `slot`, where both are one flow; undefined where it is another one. */
  const join = (slot: number, { record, second }: Arrival): 'taken' | 'repeated' | undefined => {
    const known = flows.record(slot);
    if (isRepeated(known, record) && countRepeat(flows, slot)) return 'repeated';
    const both = together(known, record);
    if (both === undefined) return undefined;
    flows.replace(slot, both);
    if (second > flows.get(slot, W.second)) queue(slot, second);
    return 'taken';
  };
  const put: Conversations['put'] = (record, exporter) => {
    const arrival = { record, exporter, second: secondOf(record), hash: hashOf(record) };
    if (arrival.second < next) return 'late';
    const other = record.backward === undefined ? newest.find(arrival) : NONE;
    const fate = other === NONE ? undefined : join(other, arrival);
    if (fate !== undefined) return fate;
    if (waiting >= waitingMax) return 'full';
    waiting += 1;
    const slot = flows.add(record, exporter);
    if (record.backward === undefined) {
      if (other !== NONE) newest.remove(other);
      newest.add(slot, arrival.hash);
    }
    queue(slot, arrival.second);
    return 'taken';
  };
  const leave = (slot: number): FlowRecord => {
    newest.remove(slot);
    const record = finished(flows.record(slot), flows.exporter(slot));
    flows.release(slot);
    return record;
  };
  const take: Conversations['take'] = (nowUs, countMax, see) => {
    let taken = 0;
    const due = Math.floor(nowUs / 1e6) - waitS;
    const seconds = [...bySecond.keys()].filter((second) => second < due).sort((a, b) => a - b);
    for (const second of seconds) {
      const slots = bySecond.get(second)!;
      while (slots.length > 0 && taken < countMax) {
        for (const slot of slots.splice(0, countMax - taken)) {
          if (flows.get(slot, W.second) !== second) continue;
          see(leave(slot));
          taken += 1;
        }
      }
      next = second;
      if (slots.length > 0) break;
      bySecond.delete(second);
    }
    waiting -= taken;
    if (taken < countMax) next = Math.max(next, due);
    return taken;
  };
  return { put, take, waiting: () => waiting };
};
