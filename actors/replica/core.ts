/**
 * Binds the consensus machine to the actor. Input from other actors, peers, the disk and timers becomes events of the
 * machine, and its effects become requests, frames and io. This file makes no consensus decisions.
 */
import { fromHex, hex } from '#proto/bytes.ts';
import type { AnchorProof } from '#proto/consensus/anchor.ts';
import { decodeBlock } from '#proto/consensus/block.ts';
import { blockOf, decodeCommittedList } from '#proto/consensus/committed.ts';
import { totalWeight } from '#proto/consensus/committee.ts';
import { decodeHeader, type Header, ZERO_HASH } from '#proto/consensus/header.ts';
import { leaderOf } from '#proto/consensus/leader.ts';
import { quorum } from '#proto/consensus/quorum.ts';
import { decodeTransactions, encodeTransactions } from '#proto/consensus/transaction.ts';
import { type Crypto, signNothing } from '#proto/crypto.ts';
import { unreachable } from '#proto/result.ts';
import type { Core } from '#runtime/actor.ts';
import { executor } from '../executor/protocol.ts';
import { genesisSummary, openCeremony, tellCeremony } from './attesting.ts';
import { checkCatchingUp } from './catching-up.ts';
import type { CeremonyEvent } from './ceremony.ts';
import type { ReplicaConfig } from './config.ts';
import {
  carryOut,
  EXECUTE_DEADLINE_MS,
  SYNC_BYTES_MAX,
  send,
  serveMissed,
  toAnchor,
} from './effects.ts';
import { type Effect, type Event, LIMITS, type Outcome, type Seq } from './machine/events.ts';
import { step as advance, init } from './machine/machine.ts';
import { RULES } from './machine/rules.ts';
import { selectForSync, syncReplyOf } from './machine/sync-reply.ts';
import type { Commands, Fx, Self, State, Status } from './messages.ts';
import { STANDINGS } from './notes.ts';
import { checkClock } from './own-clock.ts';
import { checkSilences, heardBeat } from './silences.ts';
import { checkStall } from './stall.ts';
import { checkUnserved } from './unserved.ts';

const HEAD_RETRY_MS = 100;

type Heard = Extract<Self, { kind: 'heard' }>;

/** Passes an event to the machine and carries out the resulting effects in order. */
const tell = (state: State, event: Event, fx: Fx, atMs: number): void => {
  const { machine } = state;
  if (machine === undefined) return; // Events before the start are dropped, because peers resend.
  const effects: Effect[] = [];
  advance(machine, event, (effect) => effects.push(effect), atMs);
  for (const effect of effects) carryOut(state, effect, fx, atMs);
  if (effects.some((effect) => effect.kind === 'count-pending')) {
    tell(state, { kind: 'txs-ready', ...state.pending }, fx, atMs);
  }
};

const begin = (state: State, head: Header, proof: AnchorProof | null, fx: Fx, atMs: number) => {
  const { opened, config, crypto } = state;
  const { id, sign, committee, genesis, acceptanceSkewMs } = opened!;
  const { durable, blocks, nonce, incarnations } = opened!;
  const limits = {
    ...LIMITS,
    viewTimeoutStartMs: config.timeoutMs,
    viewTimeoutMinMs: config.timeoutMinMs,
    viewTimeoutMaxMs: config.timeoutMaxMs,
    heartbeatMs: config.heartbeatMs,
    heartbeatsMissedMax: config.heartbeatsMissedMax,
    acceptanceSkewMs,
  };
  state.machine = init({ self: id, committee, genesis, crypto, sign, limits });
  state.opened = { ...opened!, blocks: [] };
  // Without a quorum no commit sets the gauge, and an alert cannot see that a missing one does not rise.
  fx.gauge('consensus_height', head.height);
  const start = { durable, blocks, nonce, incarnations, head, proof };
  tell(state, { kind: 'start', ...start }, fx, atMs);
  tell(state, { kind: 'txs-ready', ...state.pending }, fx, atMs);
};

const askHead = (fx: Fx): void =>
  fx.ask(executor, { kind: 'head' }, { kind: 'headKnown' }, EXECUTE_DEADLINE_MS);

const headKnown = (
  state: State,
  message: Extract<Self, { kind: 'headKnown' }>,
  fx: Fx,
  atMs: number,
) => {
  const { result } = message;
  if (!result.ok) return fx.after(HEAD_RETRY_MS, { kind: 'askHead' }, 'head');
  if (result.value.height === 0) return begin(state, state.opened!.genesis, null, fx, atMs);
  const question = { fromHeight: result.value.height, maxBlocks: 1, maxBytes: SYNC_BYTES_MAX };
  fx.ask(
    executor,
    { kind: 'read', ...question, waitMs: 0 },
    { kind: 'headRead' },
    EXECUTE_DEADLINE_MS,
  );
};

const headRead = (
  state: State,
  message: Extract<Self, { kind: 'headRead' }>,
  fx: Fx,
  atMs: number,
) => {
  const { result } = message;
  const [committed] = result.ok ? decodeCommittedList(result.value.blocks) : [];
  if (committed === undefined) return fx.after(HEAD_RETRY_MS, { kind: 'askHead' }, 'head');
  begin(state, blockOf(committed).header, toAnchor(committed.proof), fx, atMs);
};

const persisted = (state: State, seq: Seq, fx: Fx, atMs: number): void => {
  state.durableSeq = seq;
  const free = state.held.filter((held) => held.after <= seq);
  if (free.length > 0) {
    state.held.splice(0, state.held.length, ...state.held.filter((held) => held.after > seq));
    for (const { to, frame } of free) fx.io('send', { to, frame });
  }
  tell(state, { kind: 'persisted', seq }, fx, atMs);
};

const taken = (message: Extract<Self, { kind: 'taken' }>, fx: Fx): void => {
  const { build, result } = message;
  // The leader proposes even if the mempool does not answer, because an empty block keeps the chain going.
  const candidates = result.ok ? result.value.transactions : encodeTransactions([]);
  fx.ask(
    executor,
    {
      kind: 'build',
      parentHash: fromHex(build.parentHash),
      height: build.height,
      view: build.view,
      parentView: build.parentView,
      epoch: build.epoch,
      timeMs: build.timeMs,
      proposer: fromHex(build.proposerId),
      candidates,
    },
    { kind: 'built', request: build.request },
    EXECUTE_DEADLINE_MS,
  );
};

const built = (state: State, message: Extract<Self, { kind: 'built' }>, fx: Fx, atMs: number) => {
  const { request, result } = message;
  const fail = (reason: string): void =>
    tell(state, { kind: 'built', request, block: null, reason }, fx, atMs);
  if (!result.ok) return fail(result.error);
  if (!result.value.ok) return fail(result.value.reason);
  const block = decodeBlock(result.value.block);
  if (!block.ok) throw new Error(`our own executor's block does not decode: ${block.error}`);
  tell(state, { kind: 'built', request, block: block.value, reason: '' }, fx, atMs);
};

/** These reasons mean that the executor has restarted, evicted the fork or is overloaded, not that the block is invalid. */
const TRANSIENT: ReadonlySet<string> = new Set(['unknown-parent', 'unknown-block', 'busy']);

const outcomeOf = ({ ok, reason }: { readonly ok: boolean; readonly reason: string }): Outcome =>
  ok ? 'ok' : TRANSIENT.has(reason) ? 'unavailable' : 'invalid';

const executed = (
  state: State,
  message: Extract<Self, { kind: 'executed' }>,
  fx: Fx,
  atMs: number,
) => {
  const { hash, result } = message;
  const event: Event = result.ok
    ? {
        kind: 'executed',
        hash,
        outcome: outcomeOf(result.value),
        stateRoot: hex(result.value.stateRoot),
        reason: result.value.reason,
      }
    : {
        kind: 'executed',
        hash,
        outcome: 'unavailable',
        stateRoot: ZERO_HASH,
        reason: result.error,
      };
  tell(state, event, fx, atMs);
};

const committed = (
  state: State,
  message: Extract<Self, { kind: 'committed' }>,
  fx: Fx,
  atMs: number,
) => {
  const { hash, result } = message;
  const outcome = result.ok ? outcomeOf(result.value) : 'unavailable';
  const reason = result.ok ? result.value.reason : result.error;
  tell(state, { kind: 'committed', hash, outcome, reason }, fx, atMs);
};

const served = (state: State, message: Extract<Self, { kind: 'served' }>, fx: Fx): void => {
  const { to, fromHeight, blocksMax, result } = message;
  state.serving.delete(to);
  if (!result.ok) return; // The peer will ask another validator.
  const chain = decodeCommittedList(result.value.blocks);
  const committed = chain.map((one) => ({ block: blockOf(one), proof: toAnchor(one.proof) }));
  const selection = selectForSync(committed, blocksMax);
  const last = selection?.blocks.at(-1);
  if (selection === null || last === undefined || selection.linkCount === 0) {
    return send(state, to, syncReplyOf(fromHeight, selection, []), undefined, fx);
  }
  const above = { fromHeight: last.header.height + 1, count: selection.linkCount };
  const resume = { kind: 'linked', to, fromHeight, selection } as const;
  fx.ask(executor, { kind: 'headers', ...above }, resume, EXECUTE_DEADLINE_MS);
};

const linked = (state: State, message: Extract<Self, { kind: 'linked' }>, fx: Fx): void => {
  const { to, fromHeight, selection, result } = message;
  // Headers are missing while the executor is still committing up to the anchor. The peer will ask again.
  if (!result.ok || result.value.headers.length < selection.linkCount) return;
  const links = result.value.headers.flatMap((bytes) => {
    const header = decodeHeader(bytes);
    return header.ok ? [header.value] : [];
  });
  if (links.length < selection.linkCount) {
    // The peer will ask another validator.
    const fields = { above: selection.blocks.at(-1)?.header.height };
    return fx.log('error', 'a stored header is damaged, and is not served', fields);
  }
  send(state, to, syncReplyOf(fromHeight, selection, links), undefined, fx);
};

const status = (state: State, message: Status, fx: Fx): void => {
  const { machine, opened } = state;
  const view = machine?.view ?? 0;
  const leader = opened === undefined ? '' : leaderOf(opened.committee, view);
  const members = (opened?.committee.validators ?? []).map(({ id, name, weight }) => ({
    id,
    name,
    weight,
    leader: id === leader,
    connected: id === opened?.id || state.connected.has(id),
  }));
  fx.reply(message.replyTo, {
    height: machine?.committedHeight ?? 0,
    view,
    highQcView: machine?.highQc.view ?? 0,
    leader: members.find((one) => one.leader)?.name ?? '',
    peers: state.connected.size,
    committee: JSON.stringify(members),
    viewChanges: machine?.viewChanges ?? 0,
    halted: machine !== undefined && machine.halted !== null,
    genesis: genesisSummary(state),
    joined: state.joined,
    standing: machine === undefined ? '' : STANDINGS[machine.standing],
  });
};

/** Routes genesis messages to the ceremony and all others to the machine. */
const heard = (state: State, { from, message }: Heard, fx: Fx, atMs: number): void => {
  if (message.kind === 'genesis-ready' || message.kind === 'genesis-certificate') {
    return ceremony(state, { kind: 'heard', from, message }, fx);
  }
  // A peer on an earlier chain with the same name and keys has certificates that verify here, and that would end this membership.
  if (state.ceremony?.refused.has(from)) return;
  // Observers and newcomers send incarnations in place of heartbeats.
  if (message.kind === 'heartbeat' || message.kind === 'incarnations') heardBeat(state, from, fx);
  if (message.kind === 'heartbeat') state.memberTicks.set(from, state.machine?.ticks ?? 0);
  tell(state, { kind: 'message', from, message }, fx, atMs);
};

/** The machine is created only after the committee has agreed on the genesis, so no vote can be cast before that. */
const ceremony = (state: State, event: CeremonyEvent, fx: Fx): void => {
  if (tellCeremony(state, event, fx)) askHead(fx);
  noteJoined(state);
};

const noteJoined = (state: State): void => {
  const { opened, ceremony: held, connected } = state;
  if (state.joined || opened === undefined || held?.isKept !== true) return;
  const { id, committee } = opened;
  // A peer connects whatever its genesis is, so it counts only once it has attested this one.
  const isHere = (peer: string): boolean => connected.has(peer) && held.readies.has(peer);
  const here = committee.validators.filter((one) => one.id === id || isHere(one.id));
  const weight = here.reduce((sum, one) => sum + one.weight, 0);
  state.joined = weight >= quorum(totalWeight(committee));
};

const peer = (state: State, { id, connected }: Extract<Self, { kind: 'peer' }>, fx: Fx): void => {
  if (connected) state.connected.add(id);
  else state.connected.delete(id);
  fx.gauge('peers', state.connected.size);
  if (connected) ceremony(state, { kind: 'connected', peer: id }, fx);
};

/** The replica signals that it is ready without waiting for its peers. */
const opened = (state: State, message: Extract<Self, { kind: 'opened' }>, fx: Fx): void => {
  state.opened = message;
  // Facts outlive a restart of the actor, and these are otherwise reported only when they change.
  for (const name of ['clock', 'unserved', 'stalled']) fx.signal({ kind: 'fact', name, value: '' });
  fx.signal({ kind: 'ready' });
  if (openCeremony(state, fx)) askHead(fx);
  else fx.gauge('consensus_height', 0); // There is no chain before the genesis is agreed.
  noteJoined(state);
};

const step = (state: State, message: Self, fx: Fx, atMs: number): void => {
  switch (message.kind) {
    case 'opened':
      return opened(state, message, fx);
    case 'askHead':
      return askHead(fx);
    case 'headKnown':
      return headKnown(state, message, fx, atMs);
    case 'headRead':
      return headRead(state, message, fx, atMs);
    case 'heard':
      return heard(state, message, fx, atMs);
    case 'heardSoFar':
      return fx.io('release', { peer: message.peer, units: message.units });
    case 'peer':
      return peer(state, message, fx);
    case 'ceremonyTick':
      return ceremony(state, { kind: 'tick' }, fx);
    case 'certificateKept':
      return ceremony(state, { kind: 'kept' }, fx);
    case 'persisted':
      return persisted(state, message.seq, fx, atMs);
    case 'timer':
      checkClock(state, fx, atMs);
      if (message.id === 'heartbeat') {
        checkCatchingUp(state, fx);
        checkSilences(state, fx);
        checkUnserved(state, fx);
        checkStall(state, fx, atMs);
      }
      return tell(state, { kind: 'timer', id: message.id, view: message.view }, fx, atMs);
    case 'pending':
      state.pending = { count: message.count, latestMs: message.latestMs };
      return tell(state, { kind: 'txs-ready', ...state.pending }, fx, atMs);
    case 'forward':
      return forward(state, message.transactions, fx);
    case 'toForward':
      return message.result.ok ? forward(state, message.result.value.transactions, fx) : undefined;
    case 'taken':
      return taken(message, fx);
    case 'built':
      return built(state, message, fx, atMs);
    case 'executed':
      return executed(state, message, fx, atMs);
    case 'committed':
      return committed(state, message, fx, atMs);
    case 'notStored':
      return serveMissed(state, message.to, fx);
    case 'served':
      return served(state, message, fx);
    case 'linked':
      return linked(state, message, fx);
    case 'status':
      return status(state, message, fx);
    default:
      return unreachable(message);
  }
};

/** Broadcasts transactions that this validator has admitted, so that the next leader has them. */
const forward = (state: State, transactions: Uint8Array, fx: Fx): void => {
  const txs = decodeTransactions(transactions);
  if (!txs.ok) throw new Error(`our own ingest's transactions do not decode: ${txs.error}`);
  if (txs.value.length > 0) send(state, null, { kind: 'forward', txs: txs.value }, undefined, fx);
};

/** `crypto` hashes and verifies; the private key's `sign` comes with `opened`. */
export const createCore = (crypto: Crypto): Core<ReplicaConfig, State, Self, Commands> => ({
  constants: { rules: RULES },
  standIns: {
    ...{ sign: signNothing, 'opened.sign': signNothing },
    ...{ 'ceremony.sign': signNothing, 'machine.params.sign': signNothing },
  },
  init: (config) => ({
    config,
    crypto,
    opened: undefined,
    ceremony: undefined,
    machine: undefined,
    durableSeq: 0,
    held: [],
    connected: new Set(),
    serving: new Set(),
    joined: false,
    isClockBehind: false,
    unserved: { wanted: '', forMs: 0 },
    stall: { height: 0, forMs: 0, reason: '' },
    viewChanges: 0,
    beatsSince: new Map(),
    memberTicks: new Map(),
    proposed: new Map(),
    pending: { count: 0, latestMs: 0 },
  }),
  start: (_state, fx) => fx.io('load', null),
  step,
});
