/**
 * Answers HTTP requests by asking other actors, each with a deadline, and composing their answers. Its only state is the requests in
 * progress, whose number the HTTP side bounds.
 */
import type { Crypto } from '#proto/crypto.ts';
import { err, type Result, unreachable } from '#proto/result.ts';
import { type Answered, type AskFailure, at, type Core, type Effects } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { auditing } from '../audit/protocol.ts';
import { dashboard } from '../dashboard/protocol.ts';
import { enforcer } from '../enforcer/protocol.ts';
import { executor } from '../executor/protocol.ts';
import { features } from '../features/protocol.ts';
import { feedback } from '../feedback/protocol.ts';
import { replica } from '../replica/protocol.ts';
import { compose } from './answers/compose.ts';
import { type Answers, type ContentPart, noAnswers, type Want } from './answers/composer.ts';
import { enter, type Lane, leave, newLane, next, pauseOf } from './answers/pace.ts';
import {
  isRecording,
  newRecording,
  type Recording,
  type RecordingCommands,
  type RecordingSelf,
  stepRecording,
} from './audit/recording.ts';
import type { ApiConfig } from './config.ts';
import { type Problem, problem } from './http/problem.ts';
import type { BusCall } from './requests/bus-calls.ts';
import type { Request } from './requests/request.ts';
import type { View } from './views.ts';

type Single = Omit<Required<Answers>, 'states' | 'statuses'>;
type SingleAnswer = {
  [P in keyof Single]: {
    readonly kind: P;
    readonly id: number;
    readonly result: Single[P];
  };
}[keyof Single];

export type Self =
  /** From the HTTP side: `id` is used once. */
  | { readonly kind: 'request'; readonly id: number; readonly request: Request }
  /** From the HTTP side: it listens at `url`. */
  | { readonly kind: 'listening'; readonly url: string }
  | RecordingSelf
  /** Some may be asked again who had been asked too much. */
  | { readonly kind: 'turn'; readonly lane: string }
  | SingleAnswer
  | {
      readonly kind: 'state';
      readonly id: number;
      readonly key: string;
      readonly result: Answered<typeof executor, 'state'>;
    }
  | {
      readonly kind: 'status';
      readonly id: number;
      readonly validator: string;
      readonly result: Answered<typeof replica, 'status'>;
    };

export type Answer =
  | { readonly kind: 'view'; readonly view: View }
  | { readonly kind: 'problem'; readonly problem: Problem };

export type Commands = RecordingCommands & {
  respond: { readonly id: number; readonly answer: Answer };
  /** Answered with a message of the kind `part`. */
  open: { readonly id: number; readonly part: ContentPart; readonly bytes: Uint8Array };
};

/** A question on its way out. */
type Asking = { readonly id: number; readonly want: Want; readonly ms: number };
type Pending = { readonly request: Request; readonly answers: Answers; open: number };

export type State = {
  readonly config: ApiConfig;
  readonly crypto: Crypto;
  readonly pending: Map<number, Pending>;
  readonly recording: Recording;
  /** By the actor that is asked. */
  readonly lanes: Map<string, Lane<Asking>>;
};

type Fx = Effects<Self, Commands>;

const READ_BYTES_MAX = 8 << 20;

/** An overview shows what is there: it does not wait long for one that is busy. */
const OVERVIEW_ANSWER_MS = 500;

const deadlineOf = ({ kind }: Request, { answerMs, requestMs }: ApiConfig): number => {
  if (kind === 'overview') return Math.min(answerMs, OVERVIEW_ANSWER_MS);
  // A firewall takes its time, and an answer is worth waiting for.
  return kind === 'brake' || kind === 'release' ? Math.max(answerMs, requestMs) : answerMs;
};

/** Of what part of a node an actor is that answers this. */
const PART_OF: {
  readonly [P in Exclude<Want['part'], 'bus'>]: ApiConfig['shows'][number];
} = {
  head: 'chain',
  convictions: 'chain',
  evidence: 'chain',
  read: 'chain',
  evidenceBlock: 'chain',
  anomalyContent: 'chain',
  evidenceContent: 'chain',
  state: 'chain',
  committed: 'chain',
  status: 'chain',
  anomalies: 'feedback',
  anomaly: 'feedback',
  judge: 'feedback',
  acks: 'feedback',
  feedback: 'feedback',
  policies: 'enforcement',
  enforcement: 'enforcement',
  hour: 'history',
  traffic: 'detection',
  brake: 'enforcement',
  release: 'enforcement',
};

/** No answer to a question, and why. */
const failed = (id: number, want: Want, failure: AskFailure): AnyAnswer => {
  const result: Result<never, AskFailure> = err(failure);
  if (want.part === 'state') return { kind: 'state', id, key: want.key, result };
  if (want.part === 'status') return { kind: 'status', id, validator: want.validator, result };
  return { kind: want.part, id, result };
};

const askBus = (id: number, call: BusCall, ms: number, fx: Fx): void => {
  switch (call.kind) {
    case 'publish':
      return fx.ask(bus, call, { kind: 'bus', id }, ms);
    case 'fetch':
      return fx.ask(bus, call, { kind: 'bus', id }, ms);
    case 'ends':
      return fx.ask(bus, call, { kind: 'bus', id }, ms);
    default:
      return unreachable(call);
  }
};

type ChainWant = Extract<
  Want,
  {
    readonly part:
      | 'head'
      | 'convictions'
      | 'evidence'
      | 'read'
      | 'evidenceBlock'
      | 'state'
      | 'committed';
  }
>;

const askChain = ({ from }: ApiConfig, id: number, want: ChainWant, ms: number, fx: Fx): void => {
  const chain = at(executor, from);
  switch (want.part) {
    case 'head': {
      const { part: kind, ...more } = want;
      return fx.ask(chain, { kind, ...more }, { kind, id }, ms);
    }
    case 'convictions': {
      const { part: kind, limit } = want;
      return fx.ask(chain, { kind, limit }, { kind, id }, ms);
    }
    case 'evidence': {
      const { limit, before } = want;
      const page = { limit, beforeMs: before.atMs, beforeId: before.id };
      return fx.ask(chain, { kind: 'evidence', ...page }, { kind: 'evidence', id }, ms);
    }
    case 'read':
    case 'evidenceBlock': {
      const { part: kind, from: fromHeight, limit: maxBlocks } = want;
      const question = { kind: 'read', fromHeight, maxBlocks, maxBytes: READ_BYTES_MAX } as const;
      return fx.ask(chain, { ...question, waitMs: 0 }, { kind, id }, ms);
    }
    case 'state': {
      const { key, height } = want;
      return fx.ask(chain, { kind: 'state', key, height }, { kind: 'state', id, key }, ms);
    }
    case 'committed': {
      const { page, atMs } = want;
      const { height: beforeHeight, id: beforeId } = page.before;
      const which = page.active === undefined ? 'all' : page.active ? 'active' : 'over';
      const question = { kind: 'policies', beforeHeight, beforeId, which, atMs } as const;
      const { limit, search = '' } = page;
      const sized = { ...question, limit, search, valueBytesMax: READ_BYTES_MAX };
      return fx.ask(chain, sized, { kind: 'committed', id }, ms);
    }
    default:
      return unreachable(want);
  }
};

const ask = ({ config }: State, id: number, want: Want, ms: number, fx: Fx): void => {
  if (want.part === 'bus') return askBus(id, want.call, ms, fx);
  // Of an actor that this node is not meant to have: at once, and nothing is sent into the void.
  if (!config.shows.includes(PART_OF[want.part])) {
    return fx.after(0, failed(id, want, 'no-such-actor'));
  }
  switch (want.part) {
    case 'anomalyContent':
    case 'evidenceContent':
      return fx.io('open', { id, ...want });
    case 'status': {
      const { validator } = want;
      const to = at(replica, validator);
      return fx.ask(to, { kind: 'status' }, { kind: 'status', id, validator }, ms);
    }
    case 'anomalies': {
      const { part: _, ...filter } = want;
      return fx.ask(feedback, { kind: 'list', ...filter }, { kind: 'anomalies', id }, ms);
    }
    case 'anomaly':
      return fx.ask(feedback, { kind: 'one', id: want.id }, { kind: 'anomaly', id }, ms);
    case 'judge': {
      const { part: kind, ...said } = want;
      return fx.ask(feedback, { kind, ...said }, { kind, id }, ms);
    }
    case 'acks':
      return fx.ask(feedback, { kind: 'acks', policy: want.policy }, { kind: 'acks', id }, ms);
    case 'feedback':
      return fx.ask(feedback, { kind: 'summary' }, { kind: 'feedback', id }, ms);
    case 'policies': {
      const { part: _, ...selection } = want;
      const question = { kind: 'list', activeOnly: false, ...selection } as const;
      return fx.ask(enforcer, question, { kind: 'policies', id }, ms);
    }
    case 'enforcement':
      return fx.ask(enforcer, { kind: 'summary' }, { kind: 'enforcement', id }, ms);
    case 'hour':
      return fx.ask(dashboard, { kind: 'hour' }, { kind: 'hour', id }, ms);
    case 'traffic': {
      const { part: kind, ...around } = want;
      return fx.ask(features, { kind, ...around }, { kind, id }, ms);
    }
    case 'brake': {
      const { lastsS, by, reason } = want;
      return fx.ask(enforcer, { kind: 'brake', lastsS, by, reason }, { kind: 'brake', id }, ms);
    }
    case 'release':
      return fx.ask(enforcer, { kind: 'release', by: want.by }, { kind: 'release', id }, ms);
    default:
      return askChain(config, id, want, ms, fx);
  }
};

/** Whose time a question takes; undefined where it is nobody's, or must not wait behind what people read. */
const laneOf = (
  { shows }: ApiConfig,
  part: Want['part'],
  validator: string,
): string | undefined => {
  if (part === 'bus' || part === 'brake' || part === 'release') return undefined;
  if (part === 'anomalyContent' || part === 'evidenceContent') return undefined;
  const of = PART_OF[part];
  return shows.includes(of) ? `${of} ${validator}` : undefined;
};

const askInTurn = (state: State, asking: Asking, fx: Fx, atMs: number): void => {
  const { id, want, ms } = asking;
  const validator = want.part === 'status' ? want.validator : '';
  const name = laneOf(state.config, want.part, validator);
  if (name === undefined) return ask(state, id, want, ms, fx);
  const lane = state.lanes.get(name) ?? newLane(atMs);
  state.lanes.set(name, lane);
  if (enter(lane, asking, atMs)) return ask(state, id, want, ms, fx);
  lookAgain(lane, name, fx);
};

const lookAgain = (lane: Lane<Asking>, name: string, fx: Fx): void => {
  const pauseMs = pauseOf(lane);
  if (pauseMs > 0) fx.after(pauseMs, { kind: 'turn', lane: name }, `turn ${name}`);
};

/** Those that have waited go out as far as the actor may be asked again. */
const turn = (state: State, name: string, fx: Fx, atMs: number): void => {
  const lane = state.lanes.get(name);
  if (lane === undefined) return;
  const { ready, late } = next(lane, atMs);
  for (const { id, want, ms } of ready) ask(state, id, want, ms, fx);
  lookAgain(lane, name, fx);
  for (const { id, want } of late) settle(state, failed(id, want, 'timeout'), fx, atMs);
};

/** Composes with what there is: asks for more, or answers and forgets the request. */
const advance = (state: State, id: number, fx: Fx, atMs: number): void => {
  const pending = state.pending.get(id)!;
  const { request, answers } = pending;
  const { config, crypto } = state;
  const ms = deadlineOf(request, config);
  const outcome = compose(request, answers, { config, crypto, atMs, answerMs: ms });
  if (outcome.kind === 'want') {
    if (outcome.wants.length === 0) throw new Error(`${request.kind} waits for nothing`);
    pending.open = outcome.wants.length;
    for (const want of outcome.wants) askInTurn(state, { id, want, ms }, fx, atMs);
    return;
  }
  state.pending.delete(id);
  fx.io('respond', { id, answer: outcome });
};

/** A request that breaks the composing of its answer breaks nothing else. */
const advanceSafely = (state: State, id: number, fx: Fx, atMs: number): void => {
  try {
    advance(state, id, fx, atMs);
  } catch (fault) {
    const { kind } = state.pending.get(id)!.request;
    state.pending.delete(id);
    fx.emit('faults', 1);
    fx.log('error', 'an answer could not be composed', { request: kind, fault: String(fault) });
    const detail = 'the answer could not be composed; the log of the node says why';
    const answer = { kind: 'problem', problem: problem('internal-error', detail) } as const;
    fx.io('respond', { id, answer });
  }
};

type AnyAnswer = Exclude<Self, RecordingSelf | { readonly kind: 'request' | 'listening' | 'turn' }>;

const keep = (answers: Answers, message: AnyAnswer): void => {
  switch (message.kind) {
    case 'state':
      answers.states.set(message.key, message.result);
      return;
    case 'status':
      answers.statuses.set(message.validator, message.result);
      return;
    default:
      Object.assign(answers, { [message.kind]: message.result });
      return;
  }
};

/** Keeps an answer, and goes on when it was the last that the request waits for. */
const settle = (state: State, message: AnyAnswer, fx: Fx, atMs: number): void => {
  const { id } = message;
  const pending = state.pending.get(id);
  if (pending === undefined) return; // its composing has failed on an earlier answer
  keep(pending.answers, message);
  pending.open -= 1;
  if (pending.open === 0) advanceSafely(state, id, fx, atMs);
};

const answered = (state: State, message: AnyAnswer, fx: Fx, atMs: number): void => {
  const validator = message.kind === 'status' ? message.validator : '';
  const name = laneOf(state.config, message.kind, validator);
  const lane = name === undefined ? undefined : state.lanes.get(name);
  if (name === undefined || lane === undefined) return;
  leave(lane, atMs);
  turn(state, name, fx, atMs);
};

const step = (state: State, message: Self, fx: Fx, atMs: number): void => {
  if (message.kind === 'listening') {
    fx.signal({ kind: 'fact', name: 'url', value: message.url });
    fx.log('info', 'the API listens', { url: message.url });
    return fx.signal({ kind: 'ready' });
  }
  if (isRecording(message)) return stepRecording(state.recording, message, fx);
  if (message.kind === 'turn') return turn(state, message.lane, fx, atMs);
  if (message.kind === 'request') {
    const { id, request } = message;
    state.pending.set(id, { request, answers: noAnswers(), open: 0 });
    return advanceSafely(state, id, fx, atMs);
  }
  answered(state, message, fx, atMs);
  settle(state, message, fx, atMs);
};

export const createCore = (crypto: Crypto): Core<ApiConfig, State, Self, Commands> => ({
  init: (config) => ({
    ...{ config, crypto, pending: new Map(), lanes: new Map() },
    recording: newRecording(),
  }),
  start: (_state, fx) => fx.subscribe(auditing, { kind: 'auditors' }),
  step,
});
