/**
 * Emits batches, with a bounded number in flight, and saves the position at the end of each file once all of it is processed. The
 * reading itself is done by io.
 */
import { features } from '#actors/features/protocol.ts';
import { unreachable } from '#proto/result.ts';
import type { Core, Effects, MessagesTo } from '#runtime/actor.ts';
import type { TelemetryConfig } from './config.ts';
import type { telemetry } from './protocol.ts';
import { isStream } from './recording.ts';
import { hasWholeSeconds, isLong, isWatched, TICK_MS } from './silence.ts';

/** What io read: packets, or rows of a flow table. */
export type SourceBatch =
  | {
      readonly shape: 'packets';
      readonly count: number;
      readonly packets: Uint8Array;
      /** See `packets` in features/protocol.ts. */
      readonly silentUntilUs?: number;
    }
  | {
      readonly shape: 'rows';
      readonly count: number;
      readonly vectors: Uint8Array;
      readonly columns: Uint8Array;
    };

export type Self =
  | MessagesTo<typeof telemetry>
  /** Reading has begun at the durable position, under a new epoch. `complete` means that nothing is left to read. */
  | {
      readonly kind: 'began';
      readonly epoch: number;
      /** `kind:base name`, or the kind alone. */
      readonly capture: string;
      /** Whether all of the input existed before reading began. */
      readonly isRecorded: boolean;
      readonly complete: boolean;
    }
  | {
      readonly kind: 'read';
      readonly epoch: number;
      readonly batch: SourceBatch;
      /** `fileEnd` marks the last batch of a file, and `end` the last batch of the source. */
      readonly fileEnd: boolean;
      readonly end: boolean;
    }
  /** The position at the end of a file has been saved. */
  | { readonly kind: 'settled'; readonly epoch: number; readonly more: boolean }
  /** The source has ended. It was not empty, but nothing in it was usable. */
  | { readonly kind: 'useless'; readonly text: string }
  | { readonly kind: 'resumeDue' }
  | { readonly kind: 'stallDue' }
  | { readonly kind: 'silenceDue' }
  /** During shutdown, the wait for batches in flight has timed out. */
  | { readonly kind: 'endDue' };

export type Commands = {
  begin: Record<never, never>;
  next: { readonly epoch: number };
  settle: { readonly epoch: number };
  /** For streams: the first `seq` batches that were read have been analysed, and their results are durable. */
  judged: { readonly epoch: number; readonly seq: number };
};

type Fx = Effects<Self, Commands>;

/** How long a shutdown waits for batches in flight. They need a fraction of this time unless something hangs. */
const END_MS = 1_500;

/** An input batch in flight. `lastSeq` is its last output batch, once `features` has reported it. */
type InFlight = { readonly seq: number; lastSeq: number | undefined };

export type State = {
  readonly config: TelemetryConfig;
  epoch: number;
  capture: string;
  isRecorded: boolean;
  seq: number;
  readonly inFlight: InFlight[];
  /** Newest output batch known to be processed. */
  processedSeq: number;
  /** Whether a `next` command is pending. At most one is pending at a time. */
  isReading: boolean;
  /** The file's last batch has been handed out. */
  fileEnded: boolean;
  isBeginning: boolean;
  /** The actor is shutting down: it reads nothing more and waits for the batches in flight. */
  isEnding: boolean;
  progressAtMs: number;
  /** The time since the last record, while it may have to be announced. */
  silentMs: number | undefined;
  /** The empty batches of rows that have announced a silence in this epoch. The position of a stream must not count them. */
  silences: number;
};

const idle = (config: TelemetryConfig): State => ({
  config,
  epoch: 0,
  capture: '',
  isRecorded: false,
  seq: 0,
  inFlight: [],
  processedSeq: 0,
  isReading: false,
  fileEnded: false,
  isBeginning: false,
  isEnding: false,
  progressAtMs: 0,
  silentMs: undefined,
  silences: 0,
});

const begin = (state: State, fx: Fx): void => {
  fx.cancel('resume');
  // Batches still in flight belong to the previous epoch.
  state.epoch = 0;
  state.silentMs = undefined;
  state.inFlight.length = 0;
  if (state.isBeginning || state.isEnding) return;
  state.isBeginning = true;
  fx.io('begin', {});
};

const readOn = (state: State, fx: Fx): void => {
  if (state.isReading || state.fileEnded || state.isEnding) return;
  if (state.inFlight.length >= state.config.batchesInFlightMax) return;
  state.isReading = true;
  // The next batch is not caused by the previous one, so it starts a new trace.
  fx.under('', () => fx.io('next', { epoch: state.epoch }));
};

export const NO_PACKETS = { shape: 'packets', count: 0, packets: new Uint8Array(0) } as const;

const handOut = (state: State, batch: SourceBatch, flush: boolean, end: boolean, fx: Fx): void => {
  state.seq += 1;
  state.inFlight.push({ seq: state.seq, lastSeq: undefined });
  const { epoch, seq, capture, isRecorded } = state;
  const head = { epoch, seq, count: batch.count, capture, isRecorded, flush, end };
  if (batch.shape === 'packets') {
    const { shape: kind, ...content } = batch;
    fx.tell(features, { kind, ...head, ...content });
  } else {
    const { vectors, columns } = batch;
    fx.tell(features, { kind: 'rows', ...head, vectors, columns });
  }
  fx.emit(batch.shape, batch.count);
  fx.gauge('batches_in_flight', state.inFlight.length);
};

const onBegan = (state: State, message: Extract<Self, { kind: 'began' }>, fx: Fx): void => {
  state.isBeginning = false;
  state.epoch = message.epoch;
  state.capture = message.capture;
  state.isRecorded = message.isRecorded;
  fx.signal({ kind: 'fact', name: 'source', value: message.capture });
  state.seq = 0;
  state.silences = 0;
  state.processedSeq = 0;
  state.inFlight.length = 0;
  state.isReading = false;
  state.fileEnded = message.complete;
  if (state.config.source.kind === 'none') return;
  if (message.complete) handOut(state, NO_PACKETS, true, true, fx);
  else readOn(state, fx);
};

const NO_BYTES = NO_PACKETS.packets;
const NO_ROWS = { shape: 'rows', count: 0, vectors: NO_BYTES, columns: NO_BYTES } as const;

const tickLater = (fx: Fx): void => fx.after(TICK_MS, { kind: 'silenceDue' }, 'silence');

/** Announces a long silence once. Even a batch that closes no windows causes the position of a stream to be saved. */
const onSilenceDue = (state: State, fx: Fx): void => {
  if (state.silentMs === undefined || state.fileEnded || state.isEnding) return;
  // While batches are in flight, the source may not have been asked for more.
  if (state.inFlight.length === 0) state.silentMs += TICK_MS;
  if (!isLong(state.silentMs, state.config)) return tickLater(fx);
  state.silentMs = undefined;
  state.silences += 1;
  handOut(state, NO_ROWS, hasWholeSeconds(state.config.source), false, fx);
};

const onRead = (state: State, message: Extract<Self, { kind: 'read' }>, fx: Fx): void => {
  if (message.epoch !== state.epoch) return;
  state.isReading = false;
  state.fileEnded = message.fileEnd;
  if (message.batch.count > 0 || message.fileEnd || 'silentUntilUs' in message.batch) {
    handOut(state, message.batch, message.fileEnd, message.end, fx);
  }
  if (message.batch.count > 0 && !state.isRecorded && isWatched(state.config.source)) {
    state.silentMs = 0;
    tickLater(fx);
  }
  readOn(state, fx);
};

/** Releases the processed batches. At the end of a file, it also saves the position. */
const settle = (state: State, fx: Fx, atMs: number): void => {
  let judgedSeq = 0;
  while (state.inFlight[0] !== undefined) {
    const { seq, lastSeq } = state.inFlight[0];
    if (lastSeq === undefined || lastSeq > state.processedSeq) break;
    state.inFlight.shift();
    judgedSeq = seq;
  }
  if (judgedSeq === 0) return;
  if (isStream(state.config.source))
    fx.io('judged', { epoch: state.epoch, seq: judgedSeq - state.silences });
  state.progressAtMs = atMs;
  fx.gauge('batches_in_flight', state.inFlight.length);
  if (state.fileEnded && state.inFlight.length === 0) fx.io('settle', { epoch: state.epoch });
  else if (state.isEnding && state.inFlight.length === 0) fx.stop('normal');
  else readOn(state, fx);
};

const onStall = (state: State, fx: Fx, atMs: number): void => {
  const { stallMs } = state.config;
  fx.after(stallMs, { kind: 'stallDue' }, 'stall');
  if (state.inFlight.length === 0) {
    state.progressAtMs = atMs;
    return;
  }
  if (atMs - state.progressAtMs < stallMs) return;
  fx.emit('stalls', 1);
  fx.log('warn', 'batches are in flight without progress', {
    epoch: state.epoch,
    batches: state.inFlight.length,
    oldest: state.inFlight[0]?.seq,
    stillMs: Math.round(atMs - state.progressAtMs),
  });
};

export const core: Core<TelemetryConfig, State, Self, Commands> = {
  init: idle,
  start: (state, fx, atMs) => {
    state.progressAtMs = atMs;
    fx.after(state.config.resumeWaitMs, { kind: 'resumeDue' }, 'resume');
    fx.after(state.config.stallMs, { kind: 'stallDue' }, 'stall');
    fx.signal({ kind: 'ready' });
  },
  step: (state, message, fx, atMs) => {
    switch (message.kind) {
      case 'resume':
        return begin(state, fx);
      case 'resumeDue':
        fx.log('warn', 'the ensemble was not ready in time; reading begins anyway');
        return begin(state, fx);
      case 'began':
        state.progressAtMs = atMs;
        return onBegan(state, message, fx);
      case 'read':
        return onRead(state, message, fx);
      case 'passed': {
        if (message.epoch !== state.epoch) return;
        const passed = state.inFlight.find((batch) => batch.seq === message.seq);
        if (passed !== undefined) passed.lastSeq = message.lastSeq;
        return settle(state, fx, atMs);
      }
      case 'processed':
        if (message.epoch !== state.epoch) return;
        state.processedSeq = Math.max(state.processedSeq, message.seq);
        return settle(state, fx, atMs);
      case 'settled':
        if (message.epoch !== state.epoch) return;
        if (state.isEnding) fx.stop('normal');
        else if (message.more) begin(state, fx);
        return;
      case 'endDue':
        return fx.stop('normal');
      case 'useless':
        return fx.signal({ kind: 'failed', text: message.text });
      case 'silenceDue':
        return onSilenceDue(state, fx);
      case 'stallDue':
        return onStall(state, fx, atMs);
      default:
        return unreachable(message);
    }
  },
  /** Waits until the batches in flight are analysed. Otherwise a stream would repeat them after the restart, as wasted work. */
  drain: (state, fx) => {
    state.isEnding = true;
    if (state.inFlight.length === 0) return fx.stop('normal');
    fx.after(END_MS, { kind: 'endDue' }, 'end');
  },
};
