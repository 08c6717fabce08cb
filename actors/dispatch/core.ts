/**
 * Dispatch reads the chain and publishes what it says on the bus: a CommitEvent for each height,
 * signed by every validator, and a PolicyUpdateEvent with its proof for each policy. The proposer
 * of the block publishes its policies at once, and the other validators only those that are still
 * missing after a while. Delivery is at least once: consumers recognise repeated events by policy
 * and height.
 */
import { executor } from '#actors/executor/protocol.ts';
import { fromHex } from '#proto/bytes.ts';
import { decodeContext } from '#proto/chain-context.ts';
import { blockOf, decodeCommittedList } from '#proto/consensus/committed.ts';
import { committeeOf, validatorId } from '#proto/consensus/committee.ts';
import type { Crypto } from '#proto/crypto.ts';
import { unreachable } from '#proto/result.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Core } from '#runtime/actor.ts';
import {
  answered,
  type Publisher,
  pausing,
  publish,
  publishAgain,
  publisher,
  withdraw,
} from '#runtime/bus/publisher.ts';
import { subscription } from '#runtime/bus/subscription.ts';
import type { DispatchConfig } from './config.ts';
import { finish, openBlock, openCommit, progressOf, settle } from './jobs.ts';
import { askNewest, newest, prove, proven } from './proving.ts';
import type { Commands, Fx, Self, Signed, State } from './state.ts';
import { watch, watched } from './watching.ts';

const RETRY_MS = 200;
/** After a start the executor reads its whole state before it answers. */
const INFORM_DEADLINE_MS = 15_000;
const READ_WAIT_MS = 10_000;
const READ_BLOCKS_MAX = 64;
const READ_BYTES_MAX = 4 << 20;
/** A large block can have this many policies, and all of them should take effect at the same time. */
const IN_FLIGHT_MAX = 1024;
/** Policies that were published behind an unpublished one are stored with the progress, so reading pauses at this many. */
const DONE_MAX = 32_768;

const inform = (fx: Fx): void =>
  fx.ask(executor, { kind: 'context' }, { kind: 'informed' }, INFORM_DEADLINE_MS);

const informed = (state: State, message: Extract<Self, { kind: 'informed' }>, fx: Fx): void => {
  if (!message.result.ok) return fx.after(RETRY_MS, { kind: 'inform' }, 'inform');
  const { chainId, validators } = decodeContext(message.result.value.bytes);
  const members = validators.map((one) => ({ ...one, publicKey: fromHex(one.publicKey) }));
  state.committee = committeeOf(chainId, 0, members, state.crypto);
  watch(state, fx);
  readOn(state, fx);
};

const opened = (state: State, message: Extract<Self, { kind: 'opened' }>, fx: Fx): void => {
  state.publicKey = message.publicKey;
  state.ownId = validatorId(message.publicKey, state.crypto);
  const { height, policies = height, commits = height, done } = message.progress;
  state.cursor = policies;
  state.readHeight = policies;
  state.commits.height = commits;
  for (const id of done) state.done.add(id);
  inform(fx);
};

const read = (kind: 'blocks' | 'readAgain', above: number, room: number, fx: Fx): void => {
  const question = {
    kind: 'read',
    fromHeight: above + 1,
    maxBlocks: Math.min(READ_BLOCKS_MAX, room),
    maxBytes: READ_BYTES_MAX,
    waitMs: READ_WAIT_MS,
  } as const;
  // The next block is not caused by the previous one, so it begins a new trace.
  fx.under('', () => fx.ask(executor, question, { kind }, READ_WAIT_MS + 2000));
};

/** Reads new blocks, and rereads the blocks whose commit events did not fit into the queue the first time. */
const readOn = (state: State, fx: Fx): void => {
  const { commits, done, open, readHeight } = state;
  const { blocksOpenMax } = state.config;
  // After a restart `done` may be full while nothing is open. Reading must go on then, to find the unpublished policy again.
  const isTooFarAhead = open.size > 0 && done.size >= DONE_MAX;
  if (!state.reading && open.size < blocksOpenMax && !isTooFarAhead) {
    state.reading = true;
    read('blocks', readHeight, blocksOpenMax - open.size, fx);
  }
  const room = Math.min(blocksOpenMax - commits.open.size, readHeight - commits.height);
  if (commits.reading || room <= 0) return;
  commits.reading = true;
  read('readAgain', commits.height, room, fx);
};

const readAgain = (state: State, message: Extract<Self, { kind: 'readAgain' }>, fx: Fx): void => {
  state.commits.reading = false;
  if (!message.result.ok) return fx.after(RETRY_MS, { kind: 'readOn' }, 'read');
  for (const committed of decodeCommittedList(message.result.value.blocks)) {
    openCommit(state, committed, blockOf(committed), fx);
  }
  readOn(state, fx);
};

const blocks = (state: State, message: Extract<Self, { kind: 'blocks' }>, fx: Fx): void => {
  state.reading = false;
  if (!message.result.ok) return fx.after(RETRY_MS, { kind: 'readOn' }, 'read');
  for (const committed of decodeCommittedList(message.result.value.blocks)) {
    for (const job of openBlock(state, committed, fx)) prove(state, job, fx);
  }
  // Moving the cursor goes through all of `done`, which is too slow to do for each block.
  settle(state, fx);
  readOn(state, fx);
};

const publishSigned = (state: State, id: string, value: Uint8Array, fx: Fx): void => {
  const job = state.jobs.get(id);
  if (job === undefined) return; // another validator has published it while it was being signed
  publish(state.publishers[job.topic], { job: id, key: job.key, value }, fx);
};

const publisherOf = ({ publishers }: State, topic: string): Publisher<Signed> =>
  topic === publishers.commits.topic ? publishers.commits : publishers.policyUpdates;

const published = (state: State, message: Extract<Self, { kind: 'published' }>, fx: Fx): void => {
  const attempt = answered(publisherOf(state, message.topic), message, fx);
  if (attempt === undefined || attempt.outcome === 'failed') return;
  const { outcome, record } = attempt;
  if (outcome !== 'published') {
    fx.log('error', 'the bus has rejected a message permanently', { job: record.job, outcome });
  }
  fx.emit(outcome === 'published' ? 'published' : 'undeliverable', 1);
  finish(state, record.job, fx);
};

/** Another validator may have published the policy in the meantime. */
const again = (state: State, message: Extract<Self, { kind: 'publishAgain' }>, fx: Fx): void => {
  const from = publisherOf(state, message.topic);
  const isWanted = state.jobs.has(pausing(from, message)!.job);
  if (isWanted) publishAgain(from, message, fx);
  else withdraw(from, message, fx);
};

const saveChanges = (state: State, fx: Fx): void => {
  if (!state.dirty) return;
  state.dirty = false;
  fx.io('save', progressOf(state));
};

const save = (state: State, fx: Fx): void => {
  fx.after(state.config.saveMs, { kind: 'save' }, 'save');
  saveChanges(state, fx);
};

const handle = (state: State, message: Self, fx: Fx): void => {
  switch (message.kind) {
    case 'opened':
      return opened(state, message, fx);
    case 'inform':
      return inform(fx);
    case 'informed':
      return informed(state, message, fx);
    case 'readOn':
      return readOn(state, fx);
    case 'blocks':
      return blocks(state, message, fx);
    case 'readAgain':
      return readAgain(state, message, fx);
    case 'due':
      return prove(state, message.job, fx);
    case 'proven':
      proven(state, message, fx);
      return readOn(state, fx);
    case 'askNewest':
      return askNewest(message.job, fx);
    case 'newest':
      return newest(state, message, fx);
    case 'signed':
      return publishSigned(state, message.job, message.value, fx);
    case 'published':
      published(state, message, fx);
      return readOn(state, fx);
    case 'publishAgain':
      return again(state, message, fx);
    case 'watch':
      return watch(state, fx);
    case 'watched':
      watched(state, message, fx);
      return readOn(state, fx);
    case 'save':
      return save(state, fx);
    default:
      return unreachable(message);
  }
};

export const dispatchCore = (crypto: Crypto): Core<DispatchConfig, State, Self, Commands> => ({
  init: (config) => ({
    config,
    crypto,
    publicKey: undefined,
    ownId: '',
    committee: undefined,
    cursor: 0,
    readHeight: 0,
    reading: false,
    jobs: new Map(),
    commits: { height: 0, open: new Set(), reading: false },
    open: new Map(),
    gatherings: new Map(),
    done: new Set(),
    seen: new Set(),
    sub: subscription({ topic: TOPICS.policyUpdates, group: `dispatch-${config.name}` }),
    publishers: {
      commits: publisher({ topic: TOPICS.commits, inFlightMax: IN_FLIGHT_MAX }),
      policyUpdates: publisher({ topic: TOPICS.policyUpdates, inFlightMax: IN_FLIGHT_MAX }),
    },
    dirty: false,
  }),
  start(state, fx) {
    fx.io('open', {});
    fx.after(state.config.saveMs, { kind: 'save' }, 'save');
  },
  step: handle,
  /** Saves the progress, because everything after it would be published again. */
  drain(state, fx) {
    saveChanges(state, fx);
    fx.stop('normal');
  },
});
