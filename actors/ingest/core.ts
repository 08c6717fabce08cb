/**
 * Ingest consumes the ai.* topics, verifies messages in batches and keeps the mempool. It is
 * responsible for each record until its message is committed or dead-lettered. It applies
 * back-pressure by not fetching a topic whose messages wait.
 */

import { executor } from '#actors/executor/protocol.ts';
import { decodeContext } from '#proto/chain-context.ts';
import type { Crypto } from '#proto/crypto.ts';
import { unreachable } from '#proto/result.ts';
import { type Verify, verify as verifyAll } from '#proto/wire/verification.ts';
import type { Core } from '#runtime/actor.ts';
import { commitMark, poll } from '#runtime/bus/subscription.ts';
import {
  askKnown,
  batchKnown,
  batchVerified,
  fetched,
  forwarded,
  nextForwarded,
  retryHeld,
} from './batches.ts';
import type { IngestConfig } from './config.ts';
import { catchingUp } from './lateness.ts';
import {
  housekeep,
  included,
  nonceRead,
  rechecked,
  refused,
  take,
  tellOthers,
} from './lifecycle.ts';
import { again, published } from './posting.ts';
import { postReports, signReports } from './reports.ts';
import { type Commands, chainOf, type Fx, initialState, type Self, type State } from './state.ts';

const INFORM_RETRY_MS = 200;
/** When a node starts, the executor answers only after it has loaded its state. */
const INFORM_DEADLINE_MS = 15_000;
const TICK_MS = 1000;

const inform = (fx: Fx): void =>
  fx.ask(executor, { kind: 'context' }, { kind: 'informed' }, INFORM_DEADLINE_MS);

const informed = (
  state: State,
  message: Extract<Self, { kind: 'informed' }>,
  fx: Fx,
  atMs: number,
): void => {
  if (!message.result.ok) return fx.after(INFORM_RETRY_MS, { kind: 'inform' }, 'inform');
  const context = decodeContext(message.result.value.bytes);
  state.chain = chainOf(context, state.crypto);
  state.height = context.height;
  state.lateness.headMs = Math.max(state.lateness.headMs, context.headTimeMs);
  for (const topic of state.lanes.keys()) pollTopic(state, topic, fx);
  nextForwarded(state, fx, atMs);
};

const pollTopic = (state: State, topic: string, fx: Fx): void => {
  const lane = state.lanes.get(topic);
  if (lane === undefined) throw new Error(`a topic that nobody reads: ${topic}`);
  if (!lane.busy) poll(lane.sub, fx, { kind: 'fetched', topic });
};

const handle = (state: State, message: Self, fx: Fx, atMs: number): void => {
  switch (message.kind) {
    case 'opened':
      state.publicKey = message.publicKey;
      return;
    case 'inform':
      return inform(fx);
    case 'informed':
      return informed(state, message, fx, atMs);
    case 'fetched':
      return fetched(state, message, fx);
    case 'poll':
      return pollTopic(state, message.topic, fx);
    case 'verifiedBatch':
      return batchVerified(state, message, fx, atMs);
    case 'askKnown':
      return askKnown(state, message.batch, fx);
    case 'knownBatch':
      return batchKnown(state, message, fx, atMs);
    case 'forwarded':
      return forwarded(state, message, fx, atMs);
    case 'retry':
      return retryHeld(state, fx, atMs);
    case 'published':
      return published(state, message, fx);
    case 'publishAgain':
      return again(state, message, fx);
    case 'signed':
      return postReports(state, message.reports, fx);
    case 'take':
      return take(state, message, fx, atMs);
    case 'included':
      return included(state, message, fx, atMs);
    case 'catchingUp':
      return catchingUp(state);
    case 'refused':
      return refused(state, message, fx, atMs);
    case 'rechecked':
      return rechecked(state, message);
    case 'nonceRead':
      return nonceRead(state, message);
    case 'tick':
      fx.after(TICK_MS, { kind: 'tick' }, 'tick');
      return housekeep(state, fx, atMs);
    default:
      return unreachable(message);
  }
};

/** Only mutation tests pass their own `verify`. */
export const ingestCore = (
  crypto: Crypto,
  verify: Verify = verifyAll,
): Core<IngestConfig, State, Self, Commands> => ({
  init: (config) => initialState(config, crypto, verify),
  start(_state, fx) {
    fx.io('open', {});
    inform(fx);
    fx.after(TICK_MS, { kind: 'tick' }, 'tick');
  },
  step(state, message, fx, atMs) {
    handle(state, message, fx, atMs);
    tellOthers(state, fx, atMs);
    signReports(state, message.kind === 'tick', fx);
    for (const lane of state.lanes.values()) commitMark(lane.sub, fx);
  },
});
