/** Scores the windows and flows of each batch against what was normal before them. */

import { ensemble } from '#actors/ensemble/protocol.ts';
import { recordsOf } from '#proto/flow-batch.ts';
import { homeNetworksIn } from '#proto/home-networks.ts';
import { sizeOf } from '#proto/lru.ts';
import { unreachable } from '#proto/result.ts';
import { ABSTAINED, encodeVerdict, FINDINGS_MAX } from '#proto/verdict.ts';
import type { Core, Effects, MessagesTo } from '#runtime/actor.ts';
import type { MathConfig } from './config.ts';
import { type Forest, judgeConduct, newForest, sourceOf } from './forest/forest.ts';
import {
  type Accusation,
  type Habits,
  heedGuesses,
  judgeHabits,
  newHabits,
  resume,
} from './habits/habits.ts';
import { isReplay, readingOf } from './habits/reading.ts';
import { upgraded } from './habits/upgrade.ts';
import { accuseHabits, judge } from './judge.ts';
import { type Memory, newMemory } from './memory.ts';
import type { math } from './protocol.ts';
import { judgeTries, newTries, type Tries } from './tries/tries.ts';
import { judgeVolumes, newVolumes, type Volumes } from './volumes/volumes.ts';

type Batch = MessagesTo<typeof math>;
export type Self =
  | Batch
  /** The habits that the previous run saved. */
  | { readonly kind: 'recalled'; readonly habits: Habits | undefined }
  | { readonly kind: 'saveDue' }
  | { readonly kind: 'saved' };

export type Commands = { recall: null; save: { readonly habits: Habits } };

type Fx = Effects<Self, Commands>;

export type State = {
  readonly config: MathConfig;
  epoch: number;
  memory: Memory;
  habits: Habits;
  /** This epoch has had no flow yet. The first one shows whether the existing habits still apply. */
  isResuming: boolean;
  /** The saved habits come from the live network, and those from this recording must not replace them. */
  isReplay: boolean;
  tries: Tries;
  volumes: Volumes;
  forest: Forest;
  ending: boolean;
};

/** A crash loses at most this much learning. */
const SAVE_EVERY_MS = 600_000;

const followSource = (state: State, batch: Batch): void => {
  const reading = state.isResuming ? readingOf(batch) : undefined;
  if (reading !== undefined) {
    state.isReplay ||= isReplay(state.habits, reading);
    state.habits = resume(state.config, state.habits, reading);
    state.isResuming = false;
  }
  if (batch.end && state.habits.reading !== undefined) state.habits.reading.isFinished = true;
};

/** Selects as many accusations as fit in a verdict, round-robin by host and threat, so that a noisy host hides no other. */
const inTurns = (batch: Batch, accusations: readonly Accusation[]): readonly Accusation[] => {
  if (accusations.length <= FINDINGS_MAX) return accusations;
  const windows = recordsOf(batch.aggregates);
  const alike = Map.groupBy(
    accusations,
    (one) => sourceOf(batch, windows, one.subject) + one.threat,
  );
  return [...alike.values()]
    .flatMap((group) => group.map((accusation, turn) => ({ accusation, turn })))
    .sort((a, b) => a.turn - b.turn)
    .slice(0, FINDINGS_MAX)
    .map(({ accusation }) => accusation);
};

const onBatch = (state: State, batch: Batch, fx: Fx): void => {
  const { epoch, seq } = batch;
  if (epoch < state.epoch) return;
  if (epoch > state.epoch) {
    state.epoch = epoch;
    state.memory = newMemory();
    state.tries = newTries(state.config);
    state.volumes = newVolumes(state.config);
    state.forest = newForest();
    state.isResuming = true;
  }
  followSource(state, batch);
  state.habits.home.named = homeNetworksIn(batch);
  const verdict = { kind: 'verdict', engine: 'math', epoch, seq } as const;
  heedGuesses(state.habits, batch.aggregates, batch.windows);
  const accusations = [
    ...judgeHabits(state.config, state.habits, batch),
    ...judgeTries(state.config, state.tries, state.habits, batch),
    ...judgeVolumes(state.volumes, state.habits.home.named, batch),
  ];
  if (batch.windows === 0 && accusations.length === 0) {
    fx.tell(ensemble, { ...verdict, ...ABSTAINED });
    return;
  }
  const judgement = judge(state.config, state.memory, batch);
  // Only a finding can mark the other end as a bystander, so an accusation whose finding does not fit gets no score either.
  accuseHabits(judgement, inTurns(batch, accusations));
  const { scores, confidences, findings, charged } = judgement;
  const strange = judgeConduct(state.config, state.habits, state.forest, batch, charged);
  // Generic anomalies get only the room that the other findings have left.
  accuseHabits(judgement, strange.slice(0, Math.max(0, FINDINGS_MAX - findings.length)));
  fx.emit('findings', findings.length);
  fx.gauge('baselines', sizeOf(state.memory.hosts));
  if (state.memory.displaced > 0) fx.emit('baselines_evicted', state.memory.displaced);
  state.memory.displaced = 0;
  fx.tell(ensemble, {
    ...verdict,
    ...encodeVerdict(scores, confidences, findings.slice(0, FINDINGS_MAX)),
  });
};

const saveLater = (fx: Fx): void => fx.after(SAVE_EVERY_MS, { kind: 'saveDue' }, 'save');

export const core: Core<MathConfig, State, Self, Commands> = {
  init: (config) => ({
    ...{ config, epoch: 0, memory: newMemory(), isResuming: false, isReplay: false, ending: false },
    ...{ habits: newHabits(config), tries: newTries(config), forest: newForest() },
    volumes: newVolumes(config),
  }),
  start: (_state, fx) => fx.io('recall', null),
  step: (state, message, fx) => {
    switch (message.kind) {
      case 'batch':
        return onBatch(state, message, fx);
      case 'recalled':
        if (message.habits !== undefined && state.epoch === 0) {
          state.habits = upgraded(state.config, message.habits);
        }
        saveLater(fx);
        return fx.signal({ kind: 'ready' });
      case 'saveDue':
        return state.isReplay ? undefined : fx.io('save', { habits: state.habits });
      case 'saved':
        return state.ending ? fx.stop('normal') : saveLater(fx);
      default:
        return unreachable(message);
    }
  },
  drain: (state, fx) => {
    if (state.isReplay) return fx.stop('normal');
    state.ending = true;
    fx.io('save', { habits: state.habits });
  },
};
