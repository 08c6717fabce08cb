/**
 * Flows wait here until both of their directions have been exported, and leave in the order of their last packets. Routers export a
 * closed flow at once, and an idle one only after their timeout. A flow that arrives after its second has left is moved to a later
 * one. The wait is bounded by time and by count.
 */
import { randomInt } from 'node:crypto';
import { delayOf } from '#proto/late-flows.ts';
import type { Exporter } from './domain.ts';
import { isFromLower, isRepeated, merged, together } from './joining.ts';
import { lateness } from './lateness.ts';
import { flagPresumer } from './presumed-flags.ts';
import { type FlowRecord, isControlReport } from './record.ts';
import { finished, learnSight } from './sight.ts';
import { NONE, slotIndex } from './slot-index.ts';
import { W, type WaitingFlows, waitingFlows } from './waiting-flows.ts';

export type Conversations = {
  /**
   * `delayed` means that the flow is accepted, although the flows of its second have already left. A flow is dropped if it is `late`
   * (far too old), if the table is `full`, or if it is `repeated` (the exporter has sent it before).
   */
  put(record: FlowRecord, exporter: Exporter): 'taken' | 'delayed' | 'late' | 'full' | 'repeated';
  /** Passes up to `countMax` due flows to `see`, and returns their number. Each record is valid until the next one is passed. */
  take(nowUs: number, countMax: number, see: (record: FlowRecord) => void): number;
  /** Passes all flows to `see`, and accepts flows of any time afterwards. */
  flush(see: (record: FlowRecord) => void): void;
  waiting(): number;
  /** How long flows currently wait after their last packet, in seconds. */
  waitS(): number;
  /** The number of flows that were merged with another exporter's record since the last call. */
  merges(): number;
};

/** Follows records through the table's slots, for a source that must know which of its records still wait. */
export type SlotObserver = {
  /** The record that is being put has become part of the flow in this slot, or repeats it. */
  entered(slot: number): void;
  merged(from: number, into: number): void;
  /** The flow in this slot is the next to be passed on, among those of `second`. */
  leaving(slot: number, second: number): void;
};

/** A record whose conversation is looked for. */
type Sought = {
  readonly record: FlowRecord;
  readonly exporter: Exporter;
  /** Whether to search this exporter's flows, or those of all other exporters. */
  readonly isOwn: boolean;
  /** The same for both directions. */
  readonly hash: number;
};

/** The second in which a flow leaves if it is exported in time. ICMP errors leave after all flows that may have caused them. */
const secondOf = (record: FlowRecord): number =>
  Math.floor(record.lastUs / 1e6) + (isControlReport(record) ? 1 : 0);

/** An exporter that delays flows by minutes also holds back open connections for an hour. */
const LONG_DELAY_S = 120;

/** The seed is random so that attackers cannot choose addresses and ports that collide. No result depends on it. */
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

/** Whether two records belong to one conversation. Packet samples match only if they have the same direction. */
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

/** An index of each exporter's newest flow for each conversation. */
const newestOf = (flows: WaitingFlows, waitingMax: number) => {
  const index = slotIndex<Sought>(
    waitingMax,
    (slot, { record, exporter, isOwn }) =>
      (flows.exporter(slot).name === exporter.name) === isOwn && isSame(flows.record(slot), record),
  );
  return {
    /** Returns the slot of another record of the same conversation, or NONE. */
    find: (sought: Sought): number => index.find(sought.hash, sought),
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

/** One duplicate is expected for each direction. More are a flood of identical packets, each of which ends its own flow. */
const REPEATS_MAX = 2;

/** Counts a duplicate of the flow in `slot`. Returns false if that flow has already reached REPEATS_MAX. */
const countRepeat = (flows: WaitingFlows, slot: number): boolean => {
  const repeats = flows.get(slot, W.repeats);
  if (repeats >= REPEATS_MAX) return false;
  flows.set(slot, W.repeats, repeats + 1);
  return true;
};

type Waiting = {
  readonly flows: WaitingFlows;
  readonly newest: ReturnType<typeof newestOf>;
  /** Slots by the second with which they leave. */
  readonly bySecond: Map<number, number[]>;
  readonly presume: ReturnType<typeof flagPresumer>;
  readonly observer: SlotObserver | undefined;
  count: number;
  merges: number;
  waitS: number;
  /** The first second that has not left. */
  next: number;
  /** The only exporter seen so far: '' before the first flow, and undefined once there are several. */
  only: string | undefined;
};

const queue = ({ flows, bySecond }: Waiting, slot: number, second: number): void => {
  flows.set(slot, W.second, second);
  const same = bySecond.get(second);
  if (same === undefined) bySecond.set(second, [slot]);
  else same.push(slot);
};

/** Merges the record into the one in `slot`. Returns undefined if they are different flows. */
const join = (all: Waiting, slot: number, record: FlowRecord): 'taken' | 'repeated' | undefined => {
  const { flows } = all;
  const known = flows.record(slot);
  const { jitterUs } = flows.exporter(slot);
  if (isRepeated(known, record, jitterUs) && countRepeat(flows, slot)) return 'repeated';
  const both = together(known, record, jitterUs);
  if (both === undefined) return undefined;
  flows.replace(slot, both);
  const [before, second] = [flows.get(slot, W.second), secondOf(both)];
  const turn = second + (delayOf(second, before) ?? 0);
  if (turn > before) queue(all, slot, turn);
  return 'taken';
};

/** The table reuses one record object, so a record must be copied before the next one is read. */
const copyOf = (record: FlowRecord): FlowRecord => ({
  ...record,
  addresses: record.addresses.slice(),
  forward: { ...record.forward },
  backward: record.backward && { ...record.backward },
});

/** Merges the flow in `slot` into another exporter's record of it, which leaves at its own time. Returns false if there is none. */
const handOver = ({ flows, newest, observer }: Waiting, slot: number): boolean => {
  const own = flows.record(slot);
  // Samples of two routers are different packets.
  if (own.sampling > 1) return false;
  const [record, exporter] = [copyOf(own), flows.exporter(slot)];
  const other = newest.find({ record, exporter, isOwn: false, hash: flows.get(slot, W.hash) });
  if (other === NONE) return false;
  const told = flows.record(other);
  const merges = flows.get(other, W.merges);
  const both = told.sampling > 1 ? undefined : merged(record, told, merges);
  if (both === undefined) return false;
  flows.set(other, W.merges, merges + 1);
  learnSight(exporter.sight, both);
  flows.replace(other, both);
  observer?.merged(slot, other);
  return true;
};

/** Removes the flow and passes it to `see`. Returns false if it was merged into another flow instead. */
const leave = (all: Waiting, slot: number, see: (record: FlowRecord) => void): boolean => {
  const { flows, newest } = all;
  const isMerged = all.only === undefined && handOver(all, slot);
  newest.remove(slot);
  flows.release(slot);
  all.count -= 1;
  all.merges += Number(isMerged);
  if (isMerged) return false;
  const { sight } = flows.exporter(slot);
  const record = all.presume(flows.record(slot), sight);
  learnSight(sight, record);
  const isToldLate = all.waitS + flows.get(slot, W.second) - secondOf(record) >= LONG_DELAY_S;
  all.observer?.leaving(slot, flows.get(slot, W.second));
  see(finished(isToldLate ? { ...record, isToldLate } : record, sight));
  return true;
};

const take = (
  all: Waiting,
  due: number,
  countMax: number,
  see: (record: FlowRecord) => void,
): number => {
  const { flows, bySecond } = all;
  let taken = 0;
  const seconds = [...bySecond.keys()].filter((second) => second < due).sort((a, b) => a - b);
  for (const second of seconds) {
    const slots = bySecond.get(second)!;
    while (slots.length > 0 && taken < countMax) {
      for (const slot of slots.splice(0, countMax - taken)) {
        if (flows.get(slot, W.second) === second && leave(all, slot, see)) taken += 1;
      }
    }
    all.next = second;
    if (slots.length > 0) break;
    bySecond.delete(second);
  }
  if (taken < countMax) all.next = Math.max(all.next, due);
  return taken;
};

/** The minimum wait of a late flow. Exporters scan their caches every few seconds, and may send the other direction then. */
const MEETING_S = 6;

/** A flow waits `waitS` seconds after its last packet, or longer if the exporters are slower. */
export const conversations = (
  waitS: number,
  waitingMax: number,
  observer?: SlotObserver,
  firstWaitS = waitS,
): Conversations => {
  const flows = waitingFlows();
  const newest = newestOf(flows, waitingMax);
  const told = lateness(waitS, firstWaitS);
  const all: Waiting = {
    ...{ flows, newest, bySecond: new Map(), presume: flagPresumer(), observer },
    ...{ count: 0, merges: 0, waitS, next: 0, only: '' },
  };
  const put: Conversations['put'] = (record, exporter) => {
    const second = secondOf(record);
    told.note(second);
    const delayS = second < all.next ? delayOf(second, all.next + MEETING_S) : 0;
    if (delayS === undefined) return 'late';
    if (all.only !== exporter.name) all.only = all.only === '' ? exporter.name : undefined;
    const hash = hashOf(record);
    const other = newest.find({ record, exporter, isOwn: true, hash });
    const fate = other === NONE ? undefined : join(all, other, record);
    if (fate !== undefined) {
      observer?.entered(other);
      return fate;
    }
    if (all.count >= waitingMax) return 'full';
    all.count += 1;
    const slot = flows.add(record, exporter);
    observer?.entered(slot);
    if (other !== NONE) newest.remove(other);
    newest.add(slot, hash);
    queue(all, slot, second + delayS);
    return delayS > 0 ? 'delayed' : 'taken';
  };
  return {
    put,
    take: (nowUs, countMax, see) => {
      const nowS = Math.floor(nowUs / 1e6);
      all.waitS = told.waitAt(nowS);
      const due = nowS - all.waitS;
      if (delayOf(due, all.next) !== undefined) return take(all, due, countMax, see);
      // Our clock was set back so far that every new flow would be too late. Flush all waiting flows and restart at the new time.
      const taken = take(all, Number.POSITIVE_INFINITY, countMax, see);
      if (taken < countMax) all.next = due;
      return taken;
    },
    flush: (see) => {
      take(all, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, see);
      all.next = 0;
    },
    waiting: () => all.count,
    waitS: () => all.waitS,
    merges: () => {
      const { merges } = all;
      all.merges = 0;
      return merges;
    },
  };
};
