/**
 * The flow meter turns packets into finished flows, by the rules of the corrected CICFlowMeter (Engelen, Rimmer, Joosen,
 * "Troubleshooting an Intrusion Detection Dataset", WTMC 2021; Liu et al., CNS 2022). A TCP connection ends after a FIN in each
 * direction and an ACK, or after a RST, and later packets belong to it until a SYN begins the next one. We add three rules: a closed
 * flow is emitted `lingerMs` after its last packet, a flow that has been silent for the flow timeout is emitted at once, and a full
 * table emits its least recently used flow.
 */

import { type CopyBytes, freshCopy } from '#proto/buffer-pool.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import {
  BATCH_MAX,
  type CloseReason,
  copyRows,
  FEATURE_COUNT,
  FLOW,
  PACKET,
  QUESTION,
  TCP_FLAG,
} from '#proto/flow-batch.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { TCP, UDP } from '#proto/ip.ts';
import { sizeOf } from '#proto/lru.ts';
import { type Callers, hearAccept, isOfServer, newCallers } from './callers.ts';
import {
  contextOfPlace,
  doubtsOfPlace,
  hearEnd,
  hearName,
  hearSharer,
  type Introductions,
  isSharer,
  newIntroductions,
} from './introductions.ts';
import { PHASE, ROW, S } from './state.ts';
import {
  type FlowTable,
  find,
  flowTable,
  insert,
  keyOf,
  type Queue,
  remove,
  touch,
  wordsOf,
} from './table.ts';
import { addPacket } from './update.ts';
import { writeFlow } from './vector.ts';
import { nextRequestOf } from './waiting.ts';

export type MeterConfig = {
  readonly flowTimeoutMs: number;
  readonly activityTimeoutMs: number;
  readonly lingerMs: number;
  /** A packet up to this much older than its flow's last packet is reordered. An older one starts a new timeline. */
  readonly reorderMs: number;
  readonly flowsMax: number;
};

/** At most BATCH_MAX finished flows. */
export type FlowBatch = {
  readonly count: number;
  readonly vectors: Float32Array;
  readonly columns: Uint8Array;
};

export type Meter = {
  /** Adds one PACKET record. Returns true if it begins a flow. */
  packet(view: DataView, row: number): boolean;
  /** Takes the full batches of finished flows, and with `all` the partial batch too. */
  take(all: boolean): FlowBatch[];
  /** Advances the capture time and emits the idle and closed flows that are due. */
  advance(timeUs: number): void;
  /** The clock is known to have been set back, so the flows from before need not wait for the new timeline to last. */
  confirmSetBack(): void;
  /** Ends every open flow. */
  flush(): void;
  reset(): void;
  open(): number;
};

const { offset: P, size: PACKET_BYTES } = PACKET;

/** Finished flows are written into reused buffers. Each batch is a copy of the filled part. */
type Out = {
  readonly copy: CopyBytes;
  full: FlowBatch[];
  readonly vectors: Float32Array;
  readonly columns: Uint8Array;
  readonly view: DataView;
  count: number;
};
type Limits = {
  readonly timeoutUs: number;
  readonly activityUs: number;
  readonly lingerUs: number;
  readonly reorderUs: number;
};
type State = {
  table: FlowTable;
  readonly limits: Limits;
  readonly out: Out;
  introductions: Introductions;
  callers: Callers;
  clockUs: number;
  /** The time to which the clock last went back. */
  backUs: number;
};

const newOut = (copy: CopyBytes): Out => {
  const columns = new Uint8Array(BATCH_MAX * FLOW.size);
  const vectors = new Float32Array(BATCH_MAX * FEATURE_COUNT);
  return { copy, full: [], vectors, columns, view: new DataView(columns.buffer), count: 0 };
};

const clearOut = (out: Out): void => {
  out.columns.fill(0, 0, out.count * FLOW.size);
  out.count = 0;
};

const cut = (out: Out): void => {
  out.full.push(copyRows(out, out.copy));
  clearOut(out);
};

const queueOf = (table: FlowTable, phase: number): Queue =>
  phase >= PHASE.closedByFin ? table.ended : table.open;

/** Marks the flow of a file-sharing host when it ends, because many flows begin before the host is recognised. */
const mark = ({ table, introductions }: State, slot: number): void => {
  const { slab } = table;
  const base = slot * ROW;
  const initiator = wordsOf(table, slot, slab[base + S.reversed] === 1);
  if (!isSharer(introductions, initiator, slab[base + S.lastUs]!)) return;
  slab[base + S.doubts] = slab[base + S.doubts]! | DOUBT.shares;
};

const finish = (state: State, slot: number, otherwise: CloseReason): void => {
  const { table, out, introductions } = state;
  if (sizeOf(introductions.sharers) + sizeOf(introductions.peers) > 0) mark(state, slot);
  const phase = table.slab[slot * ROW + S.phase]!;
  let reason = otherwise;
  if (phase === PHASE.closedByFin) reason = 'fin';
  if (phase === PHASE.closedByRst) reason = 'rst';
  writeFlow(out.vectors, out.view, out.count, table, slot, reason);
  if (sizeOf(introductions.clients) > 0) hearEnd(introductions, out.view, out.count);
  out.count += 1;
  if (out.count === BATCH_MAX) cut(out);
  remove(table, slot, queueOf(table, phase));
};

/** However long flows may last, one that is this far ahead of the clock is from before the clock was set back. */
const AHEAD_US_MAX = 120e6;

/**
 * Whether a flow has been idle for longer than `silenceUs`. A flow from before the clock was set back would never time out and would
 * block the queue. It is due once the new timeline has lasted a while, so that a few stray packets do not end it.
 */
const isDue = (state: State, slot: number, silenceUs: number): boolean => {
  const { table, limits, clockUs } = state;
  const silentUs = clockUs - table.slab[slot * ROW + S.lastUs]!;
  if (silentUs > silenceUs) return true;
  return (
    -silentUs > Math.min(limits.timeoutUs, AHEAD_US_MAX) &&
    clockUs - state.backUs > limits.reorderUs
  );
};

const sweep = (state: State): void => {
  const { table, limits } = state;
  for (let slot = table.ended.tail; slot !== -1; slot = table.ended.tail) {
    if (!isDue(state, slot, limits.lingerUs)) break;
    finish(state, slot, 'fin');
  }
  for (let slot = table.open.tail; slot !== -1; slot = table.open.tail) {
    if (!isDue(state, slot, limits.timeoutUs)) break;
    finish(state, slot, 'idle');
  }
};

/** Sets the capture clock to the newest time seen, or back to the start of a new timeline, as in concatenated captures. */
const tick = (state: State, timeUs: number): void => {
  if (timeUs > state.clockUs || state.clockUs - timeUs > state.limits.reorderUs) {
    if (timeUs < state.clockUs) state.backUs = timeUs;
    state.clockUs = timeUs;
    sweep(state);
  }
};

/** Updates the TCP teardown phase after the packet was added. */
const follow = (table: FlowTable, slot: number, bits: number): void => {
  const base = slot * ROW;
  const { slab } = table;
  const phase = slab[base + S.phase]!;
  let next = phase;
  if (bits & TCP_FLAG.fin) {
    if (phase === PHASE.open) next = PHASE.firstFin;
    else if (phase === PHASE.firstFin && slab[base + S.fwdFin]! > 0 && slab[base + S.bwdFin]! > 0) {
      next = PHASE.bothFin;
    }
  } else if (bits & TCP_FLAG.rst) {
    if (phase < PHASE.closedByFin) next = PHASE.closedByRst;
  } else if (bits & TCP_FLAG.ack && phase === PHASE.bothFin) next = PHASE.closedByFin;
  slab[base + S.phase] = next;
  touch(table, slot, queueOf(table, phase), queueOf(table, next));
};

/** Whether the flow is over, so that a packet with this time and these flags begins a new flow. */
const isOver = (state: State, slot: number, timeUs: number, bits: number): boolean => {
  const base = slot * ROW;
  const { slab } = state.table;
  return (
    timeUs - slab[base + S.firstUs]! > state.limits.timeoutUs ||
    slab[base + S.lastUs]! - timeUs > state.limits.reorderUs ||
    (slab[base + S.phase]! >= PHASE.closedByFin && (bits & TCP_FLAG.syn) !== 0)
  );
};

/** An ICMP packet begins a new flow if both its type and its code differ. */
const isOtherIcmp = (slab: Float64Array, base: number, view: DataView, at: number): boolean => {
  const protocol = slab[base + S.protocol];
  if (protocol !== 1 && protocol !== 58) return false;
  return (
    slab[base + S.icmpType] !== view.getUint8(at + P.icmpType) &&
    slab[base + S.icmpCode] !== view.getUint8(at + P.icmpCode)
  );
};

/** The state that a flow passes on to its continuation when the flow timeout splits it. */
type Inherited = {
  readonly reversed: number;
  readonly handshake: number;
  readonly sequence: number;
  readonly request: number;
  readonly isBackwards: boolean;
};

const inheritance = (
  state: State,
  slot: number,
  timeUs: number,
  bits: number,
): Inherited | undefined => {
  const base = slot * ROW;
  const { slab } = state.table;
  const protocol = slab[base + S.protocol];
  if (protocol !== TCP && protocol !== UDP) return undefined;
  if (slab[base + S.phase]! >= PHASE.closedByFin && bits & TCP_FLAG.syn) return undefined;
  const silentUs = timeUs - slab[base + S.lastUs]!;
  if (protocol === UDP && silentUs > state.limits.timeoutUs) return undefined;
  if (-silentUs > state.limits.reorderUs) return undefined;
  return {
    reversed: slab[base + S.reversed]!,
    handshake: slab[base + S.handshake]!,
    sequence: slab[base + S.bwdNextSequence]!,
    request: (bits & TCP_FLAG.syn) === 0 ? nextRequestOf(slab, base) : 0,
    isBackwards: (slab[base + S.context]! & CONTEXT.backwards) !== 0 && slab[base + S.syn] === 0,
  };
};

const open = (state: State, bucket: number, bits: number, from: Inherited | undefined): number => {
  const { table } = state;
  if (table.size >= table.flowsMax) {
    const oldest = table.ended.tail === -1 ? table.open.tail : table.ended.tail;
    finish(state, oldest, 'evicted');
  }
  const slot = insert(table, bucket);
  // A flow begins with a SYN-ACK if the capture lost or delayed the SYN.
  const isAnswer = (bits & TCP_FLAG.syn) !== 0 && (bits & TCP_FLAG.ack) !== 0;
  const reversed = table.reversed !== isAnswer ? 1 : 0;
  table.slab[slot * ROW + S.reversed] = from?.reversed ?? reversed;
  if (from === undefined) return slot;
  table.slab[slot * ROW + S.handshake] = from.handshake;
  table.slab[slot * ROW + S.request] = from.request;
  return slot;
};

/** Sets the doubts and the context of a new flow from earlier DNS answers. DNS packets go to `hearName` instead. */
const introduce = (state: State, base: number, view: DataView, at: number, forward: boolean) => {
  const { slab } = state.table;
  const [from, to] = forward ? [P.source, P.destination] : [P.destination, P.source];
  const doubts = doubtsOfPlace(
    state.introductions,
    view,
    at + from,
    at + to,
    slab[base + S.firstUs]!,
  );
  slab[base + S.doubts] = slab[base + S.doubts]! | doubts;
  slab[base + S.context] =
    slab[base + S.context]! | contextOfPlace(state.introductions, view, at + to);
};

const meterPacket = (state: State, view: DataView, row: number): boolean => {
  const { table, limits } = state;
  const at = row * PACKET_BYTES;
  const timeUs = view.getFloat64(at + P.timeUs, true);
  tick(state, timeUs);
  const bits = view.getUint8(at + P.tcpFlags);
  const bucket = keyOf(table, view, row);
  let slot = find(table, bucket);
  let inherited: Inherited | undefined;
  if (slot !== -1) {
    const other = isOtherIcmp(table.slab, slot * ROW, view, at);
    if (other || isOver(state, slot, timeUs, bits)) {
      inherited = inheritance(state, slot, timeUs, bits);
      finish(state, slot, 'active');
      slot = -1;
    }
  }
  const isNew = slot === -1;
  if (isNew) slot = open(state, bucket, bits, inherited);
  const base = slot * ROW;
  const forward = table.reversed === (table.slab[base + S.reversed] === 1);
  const inOrderUs = Math.max(timeUs, table.slab[base + S.lastUs]!);
  addPacket(table.slab, base, view, row, inOrderUs, forward, limits.activityUs);
  if (isNew && (inherited?.isBackwards ?? isOfServer(state.callers, view, at, bits))) {
    table.slab[base + S.context] = table.slab[base + S.context]! | CONTEXT.backwards;
  }
  if ((bits & TCP_FLAG.syn) !== 0) hearAccept(state.callers, view, at, bits);
  const question = view.getUint16(at + P.question, true);
  if ((question & QUESTION.asked) !== 0) hearName(state.introductions, view, at, question, timeUs);
  else if (isNew) introduce(state, base, view, at, forward);
  const isShared = (view.getUint32(at + P.doubts, true) & DOUBT.shares) !== 0;
  if (isShared) hearSharer(state.introductions, view, at, timeUs);
  if (inherited !== undefined && table.slab[base + S.bwdNextSequence] === -1) {
    table.slab[base + S.bwdNextSequence] = inherited.sequence;
  }
  follow(table, slot, bits);
  return isNew;
};

export const createMeter = (config: MeterConfig, home?: HomeNetworks, copy = freshCopy): Meter => {
  const out = newOut(copy);
  const limits: Limits = {
    timeoutUs: config.flowTimeoutMs * 1000,
    activityUs: config.activityTimeoutMs * 1000,
    lingerUs: config.lingerMs * 1000,
    reorderUs: config.reorderMs * 1000,
  };
  const state: State = {
    ...{ table: flowTable(config.flowsMax), limits, out, clockUs: 0, backUs: 0 },
    introductions: newIntroductions(home),
    callers: newCallers(),
  };
  return {
    packet: (view, row) => meterPacket(state, view, row),
    take: (all) => {
      if (all && out.count > 0) cut(out);
      return out.full.splice(0);
    },
    advance: (timeUs) => tick(state, Math.max(timeUs, state.clockUs)),
    confirmSetBack: () => {
      state.backUs = 0;
      sweep(state);
    },
    flush: () => {
      const { table } = state;
      while (table.ended.tail !== -1) finish(state, table.ended.tail, 'flush');
      while (table.open.tail !== -1) finish(state, table.open.tail, 'flush');
    },
    reset: () => {
      state.table = flowTable(config.flowsMax);
      state.clockUs = 0;
      state.introductions = newIntroductions(home);
      state.callers = newCallers();
      out.full = [];
      clearOut(out);
    },
    open: () => state.table.size,
  };
};
