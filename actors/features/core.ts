/**
 * Turns packets into flows, feature vectors and windows. For a recording the output depends only on the batches of one epoch, so
 * reading it again gives the same bytes. A live source also inherits the relations between hosts from before a restart. Output
 * batches have their own sequence numbers, and `passed` tells telemetry which of them an input batch has produced.
 */
import { ensemble } from '#actors/ensemble/protocol.ts';
import { math } from '#actors/math/protocol.ts';
import { ml } from '#actors/ml/protocol.ts';
import { rules } from '#actors/rules/protocol.ts';
import { telemetry } from '#actors/telemetry/protocol.ts';
import { utf8 } from '#proto/bytes.ts';
import { isOfLog } from '#proto/context.ts';
import { isExchange, withoutLogins } from '#proto/exchange.ts';
import {
  areFinite,
  bytesOf,
  FEATURE_COUNT,
  FLOW,
  FLOW_MARK,
  floatsOf,
  isVector,
  PACKET,
  recordsOf,
  vectorAt,
  WINDOW,
  WINDOWS_MAX,
} from '#proto/flow-batch.ts';
import { homeNetworksOf, withHome } from '#proto/home-networks.ts';
import { unreachable } from '#proto/result.ts';
import type { Core, Effects, MessagesTo } from '#runtime/actor.ts';
import type { FeaturesConfig } from './config.ts';
import { createMeter, type FlowBatch, type Meter } from './meter/meter.ts';
import { type OutputMemory, outputMemory } from './output-memory.ts';
import type { features } from './protocol.ts';
import { trafficIn } from './windows/history.ts';
import { describeInitiators } from './windows/initiators.ts';
import { observePacket } from './windows/observe.ts';
import { observeExchange } from './windows/observe-exchange.ts';
import { observeFlow } from './windows/observe-flow.ts';
import { type Relations, relationsOf, resumeRelations } from './windows/relations.ts';
import { WINDOW_DEFAULTS } from './windows/settings.ts';
import {
  createWindows,
  flushWindows,
  pendingWindows,
  resetWindows,
  takeWindows,
  type Windows,
} from './windows/windows.ts';

export type Self =
  | MessagesTo<typeof features>
  | { readonly kind: 'recalled'; readonly relations: Relations | undefined }
  | { readonly kind: 'saveDue' }
  | { readonly kind: 'saved' };

export type Commands = { recall: null; save: Relations };

type Packets = Extract<Self, { kind: 'packets' }>;
type Rows = Extract<Self, { kind: 'rows' }>;
type Batch = Packets | Rows;
type Fx = Effects<Self, Commands>;

export type State = {
  readonly meter: Meter;
  readonly windows: Windows;
  readonly output: OutputMemory;
  /** Whether any batch has reached the meter and the windows. */
  isUsed: boolean;
  epoch: number;
  capture: string;
  isRecorded: boolean;
  /** The sequence number of this epoch's newest output batch; 0 = none yet. */
  seq: number;
  /** The values of `windows.dropped` and `windows.late` that were last reported. */
  dropped: number;
  late: number;
  /** Whether the warning that only one direction is captured has been logged. */
  isOneWay: boolean;
  /** The second at which this epoch began to watch a network; 0 before its first traffic, and for a recording. */
  watchedSecond: number;
  /** The second to which the clock was last set back; 0 = none. */
  backSecond: number;
  /** The relations from before the restart or from the previous epoch. They are held here until live traffic resumes. */
  inherited: Relations | undefined;
  isEnding: boolean;
};

/** A crash loses the relations that were learnt since the last save. */
const SAVE_EVERY_MS = 600_000;

/** A clock that goes back again to within this time of where it went before belongs to a second interface. */
const TURN_MAX_S = 60;

const NOTHING: FlowBatch = { count: 0, vectors: new Float32Array(0), columns: new Uint8Array(0) };

/** Drops rows that are not 79 finite numbers. Rows that are marked as exported are kept, because exporters lack some features. */
const onlyVectors = (batch: FlowBatch): FlowBatch => {
  if (areFinite(batch.vectors.subarray(0, batch.count * FEATURE_COUNT))) return batch;
  const good: number[] = [];
  const view = recordsOf(batch.columns);
  for (let row = 0; row < batch.count; row++) {
    const isExported = (FLOW.get.marks(view, row) & FLOW_MARK.exported) !== 0;
    if (isExported || isVector(vectorAt(batch.vectors, row))) good.push(row);
  }
  if (good.length === batch.count) return batch;
  const vectors = new Float32Array(good.length * FEATURE_COUNT);
  const columns = new Uint8Array(good.length * FLOW.size);
  good.forEach((row, index) => {
    vectors.set(vectorAt(batch.vectors, row), index * FEATURE_COUNT);
    columns.set(batch.columns.subarray(row * FLOW.size, (row + 1) * FLOW.size), index * FLOW.size);
  });
  return { count: good.length, vectors, columns };
};

/** Whether a batch is the last of its file or before a silence (`flush`), and the last of the whole source (`end`). */
type Ending = { readonly flush: boolean; readonly end: boolean };
const GOES_ON: Ending = { flush: false, end: false };

const send = (state: State, flows: FlowBatch, { flush, end }: Ending, fx: Fx): void => {
  const aggregates = takeWindows(state.windows, WINDOWS_MAX, state.output.copy);
  const good = onlyVectors(flows);
  const windows = aggregates.length / WINDOW.size;
  state.seq += 1;
  const batch = {
    kind: 'batch',
    epoch: state.epoch,
    seq: state.seq,
    flows: good.count,
    windows,
    vectors: bytesOf(good.vectors),
    columns: good.columns,
    aggregates,
    end,
    isRecorded: state.isRecorded,
    ...withHome(state.windows.segment.home),
  } as const;
  // The ensemble gets the batch first, because it must know a batch before any verdict on it arrives.
  const isFileEnd = state.isRecorded && flush;
  fx.tell(ensemble, {
    ...batch,
    capture: state.capture,
    ...(isFileEnd && { fileEnd: true }),
  });
  fx.tell(rules, batch);
  fx.tell(math, batch);
  fx.tell(ml, batch);
  if (flows.count > 0) fx.emit('stage_flows', flows.count);
  if (good.count > 0) fx.emit('stage_vectors', good.count);
  if (good.count < flows.count) fx.emit('vectors_refused', flows.count - good.count);
  if (windows > 0) fx.emit('windows', windows);
};

/** Sends all finished flows and windows. The last batch carries `ending`, and is sent empty if an end must be announced. */
const handOut = (state: State, flows: readonly FlowBatch[], ending: Ending, fx: Fx): void => {
  const waiting = [...flows];
  const isSaid = ending.end || (ending.flush && state.isRecorded);
  let due = isSaid || waiting.length > 0 || pendingWindows(state.windows) > 0;
  while (due) {
    const next = waiting.shift() ?? NOTHING;
    const isLast = waiting.length === 0 && pendingWindows(state.windows) <= WINDOWS_MAX;
    send(state, next, isLast ? ending : GOES_ON, fx);
    due = !isLast;
  }
};

/** The relations to save or to pass on to a later epoch. Undefined if no live traffic has added to them. */
const learnt = ({ windows, watchedSecond, inherited }: State): Relations | undefined =>
  watchedSecond === 0 || inherited !== undefined ? undefined : relationsOf(windows, watchedSecond);

const firstUsOf = (batch: Batch): number =>
  batch.kind === 'packets'
    ? PACKET.get.timeUs(recordsOf(batch.packets), 0)
    : FLOW.get.lastUs(recordsOf(batch.columns), 0);

/** Recordings and generated traffic neither use nor replace what is known of the network. */
const followNetwork = (state: State, batch: Batch): void => {
  if (state.isRecorded || state.capture === 'synthetic' || batch.count === 0) return;
  const second = Math.floor(firstUsOf(batch) / 1e6);
  state.watchedSecond ||= second;
  if (state.inherited !== undefined) resumeRelations(state.windows, state.inherited, second);
  state.inherited = undefined;
};

/** Resets the state for a message of a newer epoch. Returns false for a message of an older epoch. */
const isCurrent = (state: State, message: Batch, fx: Fx): boolean => {
  if (message.epoch < state.epoch) {
    fx.emit('stale_batches', 1);
    return false;
  }
  if (message.epoch > state.epoch) {
    state.inherited ??= learnt(state);
    state.watchedSecond = state.backSecond = 0;
    // Clearing tables that were never used would make the operating system allocate all their pages.
    if (state.isUsed) {
      state.meter.reset();
      resetWindows(state.windows);
    }
    state.epoch = message.epoch;
    state.capture = message.capture;
    state.isRecorded = message.isRecorded === true;
    state.windows.isOfInterface = message.capture.startsWith('live:');
    state.seq = 0;
  }
  state.isUsed = true;
  return true;
};

const ONE_WAY =
  'only one direction of the traffic with other networks is captured, so fewer attacks are detected and more alarms are false: ' +
  'configure the mirror port or tap to copy both';

const tellDirections = (state: State, fx: Fx): void => {
  const { isOneWay } = state.windows.border;
  fx.gauge('one_way', Number(isOneWay));
  if (isOneWay && !state.isOneWay) fx.log('warn', ONE_WAY);
  state.isOneWay = isOneWay;
};

const passed = (state: State, message: Batch, fx: Fx): void => {
  const { epoch, seq } = message;
  fx.tell(telemetry, { kind: 'passed', epoch, seq, lastSeq: state.seq });
  const { dropped, late } = state.windows;
  if (dropped > state.dropped) fx.emit('windows_dropped', dropped - state.dropped);
  if (late > state.late) fx.emit('window_packets_late', late - state.late);
  state.dropped = dropped;
  state.late = late;
  const { sources, destinations } = state.windows;
  const evicted = sources.evicted + destinations.evicted;
  if (evicted > 0) fx.emit('window_hosts_evicted', evicted);
  sources.evicted = destinations.evicted = 0;
};

const finishedFlows = (state: State): readonly FlowBatch[] => {
  const flows = state.meter.take(true);
  for (const { columns, count } of flows) {
    describeInitiators(state.windows, recordsOf(columns), count);
  }
  return flows;
};

/**
 * Sends what is left from before the clock was set back. If it came with or after the new windows, an attack would become another
 * incident at each change between the two times.
 */
const endTimeline = (state: State, fx: Fx): void => {
  const { second } = state.windows;
  // Interfaces with different clocks take turns, and the flows of the one that is ahead go on.
  if (Math.abs(second - state.backSecond) > TURN_MAX_S) state.meter.confirmSetBack();
  state.backSecond = second;
  // After a restart, traffic from before `watchedSecond` would be taken for a replay.
  if (state.windows.isOfInterface) state.watchedSecond = Math.min(state.watchedSecond, second);
  handOut(state, finishedFlows(state), GOES_ON, fx);
};

const onPackets = (state: State, message: Packets, fx: Fx): void => {
  const view = recordsOf(message.packets);
  let begun = 0;
  // The meter and the windows run in separate loops, because their code together does not fit the CPU cache.
  for (let row = 0; row < message.count; row++) {
    if (state.meter.packet(view, row)) begun += 1;
  }
  for (let row = 0; row < message.count; row++) {
    const { second } = state.windows;
    observePacket(state.windows, view, row);
    if (state.windows.second < second) endTimeline(state, fx);
    // Closing a second may produce many records. They are sent early, so that the next second has room for its own.
    while (pendingWindows(state.windows) > WINDOWS_MAX / 2) send(state, NOTHING, GOES_ON, fx);
  }
  if (message.silentUntilUs !== undefined) {
    state.meter.advance(message.silentUntilUs);
    // The clock of the windows stays, because the next packet must find the whole silence to tell whether it was a gap.
    flushWindows(state.windows);
  }
  if (message.flush) {
    state.meter.flush();
    flushWindows(state.windows);
  }
  handOut(state, finishedFlows(state), message, fx);
  if (message.count > 0) fx.emit('packets', message.count);
  if (begun > 0) fx.emit('flows_begun', begun);
  fx.gauge('flows_open', state.meter.open());
  tellDirections(state, fx);
};

const onRows = (state: State, message: Rows, fx: Fx): void => {
  const vectors = floatsOf(message.vectors);
  const view = recordsOf(message.columns);
  let packets = 0;
  for (let row = 0; row < message.count; row++) {
    // Rows without addresses are skipped, because they would all count as one host that talks to itself.
    const marks = FLOW.get.marks(view, row);
    const isKnown = (marks & FLOW_MARK.addressUnknown) === 0;
    // An excerpt describes a request. The flow that carried the request has its own row.
    const isFlow = (marks & FLOW_MARK.excerpt) === 0;
    if (isKnown && isFlow) observeFlow(state.windows, view, row, vectors);
    else if (isExchange(view, row)) observeExchange(state.windows, view, row);
    if (isFlow) packets += FLOW.get.packets(view, row);
    while (pendingWindows(state.windows) > WINDOWS_MAX / 2) send(state, NOTHING, GOES_ON, fx);
  }
  // A silent stream may only have stalled, so its time has not passed beyond the end of its last second.
  const nowUs = state.isRecorded || message.end ? undefined : (state.windows.second + 1) * 1e6;
  if (message.flush) flushWindows(state.windows, nowUs);
  // Only the windows need the login hashes. They are removed because the engines may run on other machines.
  const columns = withoutLogins(message.columns, message.count);
  const flows = { count: message.count, vectors, columns };
  handOut(state, message.count > 0 ? [flows] : [], message, fx);
  if (packets > 0) fx.emit('packets', packets);
  // Only flows from logs reveal a one-way capture here. The collector checks each router separately.
  if (message.count > 0 && isOfLog(view, 0)) tellDirections(state, fx);
};

const onBatch = (state: State, batch: Batch, fx: Fx): void => {
  if (!isCurrent(state, batch, fx)) return;
  followNetwork(state, batch);
  if (batch.kind === 'packets') onPackets(state, batch, fx);
  else onRows(state, batch, fx);
  passed(state, batch, fx);
  state.output.recycle();
};

const onSaved = ({ isEnding }: State, fx: Fx): void =>
  isEnding ? fx.stop('normal') : fx.after(SAVE_EVERY_MS, { kind: 'saveDue' }, 'save');

const save = (state: State, fx: Fx): void => {
  const relations = learnt(state);
  if (relations === undefined) onSaved(state, fx);
  else fx.io('save', relations);
};

const init = (config: FeaturesConfig): State => {
  const home = homeNetworksOf(config.homeNetworks);
  const output = outputMemory();
  return {
    output,
    meter: createMeter(config, home, output.copy),
    windows: createWindows({ ...WINDOW_DEFAULTS, ...config.windows }, home),
    isUsed: false,
    epoch: 0,
    capture: '',
    isRecorded: false,
    seq: 0,
    dropped: 0,
    late: 0,
    isOneWay: false,
    watchedSecond: 0,
    backSecond: 0,
    inherited: undefined,
    isEnding: false,
  };
};

export const core: Core<FeaturesConfig, State, Self, Commands> = {
  init,
  start: (_state, fx) => fx.io('recall', null),
  step: (state, message, fx) => {
    switch (message.kind) {
      case 'packets':
      case 'rows':
        return onBatch(state, message, fx);
      case 'traffic': {
        const { replyTo, ...asked } = message;
        const traffic = trafficIn(state.windows.history, asked);
        return fx.reply(replyTo, { json: utf8(JSON.stringify(traffic)) });
      }
      case 'recalled':
        state.inherited = message.relations;
        onSaved(state, fx);
        return fx.signal({ kind: 'ready' });
      case 'saveDue':
        return save(state, fx);
      case 'saved':
        return onSaved(state, fx);
      default:
        return unreachable(message);
    }
  },
  drain: (state, fx) => {
    state.isEnding = true;
    save(state, fx);
  },
};
