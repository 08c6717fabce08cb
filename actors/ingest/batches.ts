/**
 * A batch of messages comes from the bus or from a peer. Its signatures are verified, its content
 * is looked up in the chain, and what is left is admitted.
 */

import { executor } from '#actors/executor/protocol.ts';
import { LIST_ITEMS_MAX } from '#native/lanes/fields.ts';
import { EMPTY, hex } from '#proto/bytes.ts';
import { decodeEvidence, verifyEvidence } from '#proto/consensus/evidence.ts';
import { decodeTransactions, type Transaction, txIdBytes } from '#proto/consensus/transaction.ts';
import { roleOf } from '#proto/roles.ts';
import { minuteOf } from '#proto/state.ts';
import { AI_TOPICS } from '#proto/wire/topics.ts';
import { unpublishedCount } from '#runtime/bus/publisher.ts';
import { follow, onFetched, openCount, poll } from '#runtime/bus/subscription.ts';
import { bury, enter, receive, receiveForwarded } from './admission.ts';
import { offerForward, takeForward } from './forward-queue.ts';
import { type Item, itemOf } from './intake.ts';
import { isOverdue, oldestOf } from './lateness.ts';
import { admit } from './mempool.ts';
import { reportRejected } from './reports.ts';
import type { Batch, Chain, Fx, Lane, NonceClaim, Self, State } from './state.ts';

const KNOWN_DEADLINE_MS = 2000;
const KNOWN_RETRY_MS = 200;
const HELD_RETRY_MS = 100;

const begin = (state: State, lane: Lane | null, items: readonly Item[], fx: Fx): void => {
  const id = state.nextBatch++;
  state.batches.set(id, { id, lane, items, results: [], sightings: [] });
  const claims = items.flatMap((item) => item.claims);
  if (state.config.redis === undefined) return fx.io('verify', { batch: id, claims });
  const nonces = items.map((item) => ({
    signatures: item.claims.length,
    claim: nonceClaim(state, item),
  }));
  fx.io('verify', { batch: id, claims, nonces });
};

/** Only a record of a registered producer claims its nonce, so that unknown producers cannot fill the shared nonce store. */
const nonceClaim = ({ chain }: State, item: Item): NonceClaim | null => {
  const { place, nonce: key, contentHash, claims } = item;
  if (chain === undefined || place === null || key === undefined) return null;
  const [own] = claims;
  if (own === undefined || roleOf(chain.roles, own.publicKey) === undefined) return null;
  const { nonceTtlMs: ttlMs } = chain.context.parameters;
  return { key, contentHash: hex(contentHash ?? EMPTY), place, ttlMs };
};

/**
 * Whether the topic has to wait. It does when the mempool is full. Messages over the quota of their
 * producer stop it only when they take up too many bytes, so that one producer does not hold up the
 * others.
 */
const isHeldUp = ({ held }: Lane, { heldBytesMax }: State['config']): boolean => {
  let bytes = 0;
  for (const { lacks, item } of held) {
    if (lacks === 'room') return true;
    bytes += item.bytes.length;
  }
  return bytes >= heldBytesMax;
};

/** A running timer is left alone, because the batches of one topic would otherwise keep putting off the retry of the others. */
const retryLater = (state: State, fx: Fx): void => {
  if (state.isRetrySet) return;
  state.isRetrySet = true;
  fx.after(HELD_RETRY_MS, { kind: 'retry' }, 'retry');
};

/**
 * Fetches the next records, unless messages of this topic wait for room or too many records are
 * unfinished.
 */
const readOn = (state: State, lane: Lane, fx: Fx): void => {
  const waits =
    isHeldUp(lane, state.config) ||
    unpublishedCount(state.letters) >= state.config.lettersMax ||
    openCount(lane.sub) >= state.config.openRecordsMax;
  if (waits) {
    fx.emit('back_pressure', 1);
    return retryLater(state, fx);
  }
  if (lane.held.length > 0) retryLater(state, fx);
  poll(lane.sub, fx, { kind: 'fetched', topic: lane.topic });
};

export const fetched = (
  state: State,
  message: Extract<Self, { kind: 'fetched' }>,
  fx: Fx,
): void => {
  const { topic, result } = message;
  const lane = state.lanes.get(topic);
  if (lane === undefined) throw new Error(`a topic that nobody reads: ${topic}`);
  const { records, retryMs } = onFetched(lane.sub, result);
  if (retryMs > 0) return fx.after(retryMs, { kind: 'poll', topic }, `poll-${topic}`);
  if (records.length === 0) return readOn(state, lane, fx);
  lane.busy = true;
  const items = records.map(({ value, key, partition, offset, timestampMs }) =>
    // The value is copied, because the mempool keeps it long after the buffer of the batch is
    // reused.
    itemOf(topic, value.slice(), key, { topic, partition, offset }, timestampMs),
  );
  follow(records, fx, () => begin(state, lane, items, fx));
};

export const batchVerified = (
  state: State,
  message: Extract<Self, { kind: 'verifiedBatch' }>,
  fx: Fx,
  atMs: number,
): void => {
  const batch = state.batches.get(message.batch);
  if (batch === undefined) return;
  batch.results = message.results;
  batch.sightings = message.sightings ?? [];
  if (contentsOf(batch).length > 0) return askKnown(state, batch.id, fx);
  return admitBatch(state, batch, new Set(), fx, atMs);
};

const contentsOf = (batch: Batch): readonly Uint8Array[] =>
  batch.items.flatMap(({ contentHash }) => (contentHash?.length === 32 ? [contentHash] : []));

export const askKnown = (state: State, id: number, fx: Fx): void => {
  const batch = state.batches.get(id);
  if (batch === undefined) return;
  fx.ask(
    executor,
    { kind: 'known', ids: contentsOf(batch) },
    { kind: 'knownBatch', batch: id },
    KNOWN_DEADLINE_MS,
  );
};

export const batchKnown = (
  state: State,
  message: Extract<Self, { kind: 'knownBatch' }>,
  fx: Fx,
  atMs: number,
): void => {
  const batch = state.batches.get(message.batch);
  if (batch === undefined) return;
  if (!message.result.ok) {
    return fx.after(KNOWN_RETRY_MS, { kind: 'askKnown', batch: batch.id }, `known-${batch.id}`);
  }
  const { known } = message.result.value;
  const contents = contentsOf(batch).filter((_, at) => known[at] === true);
  admitBatch(state, batch, new Set(contents.map(hex)), fx, atMs);
};

const admitBatch = (
  state: State,
  batch: Batch,
  known: ReadonlySet<string>,
  fx: Fx,
  atMs: number,
): void => {
  const { chain } = state;
  if (chain === undefined) throw new Error('a batch before the chain is known');
  state.batches.delete(batch.id);
  const { lane } = batch;
  // Messages that were held back came first, so they also enter first.
  if (lane !== null) enterHeld(state, chain, lane, fx, atMs);
  let at = 0;
  for (const [index, item] of batch.items.entries()) {
    const results = batch.results.slice(at, at + item.claims.length);
    at += item.claims.length;
    const isKnown = item.contentHash !== undefined && known.has(hex(item.contentHash));
    if (lane === null) receiveForwarded(state, chain, item, results, isKnown, fx, atMs);
    else {
      const shared = batch.sightings[index] ?? undefined;
      const held = receive(state, chain, { item, results, known: isKnown, shared }, fx, atMs);
      if (held !== undefined) lane.held.push(held);
    }
  }
  if (lane === null) return nextForwarded(state, fx, atMs);
  lane.busy = false;
  readOn(state, lane, fx);
};

/**
 * Tries again to admit the messages that were held back, and rejects those that have become too old
 * for any block. Thousands may wait and this runs for every batch, so those without a chance are
 * not tried: a quota lasts for its minute, and behind a message without room the others wait too.
 */
const enterHeld = (state: State, chain: Chain, lane: Lane, fx: Fx, atMs: number): void => {
  const oldestMs = oldestOf(state, chain);
  const minute = minuteOf(atMs);
  // An overdue message may find room where others find none.
  const isFull = { overdue: false, onTime: false };
  lane.held = lane.held.filter((held) => {
    const { item } = held;
    if (item.tsMs < oldestMs) {
      const error = { code: 'timestamp', detail: 'grew too old while it waited for room' };
      if (item.place !== null) bury(state, item, item.place, error, fx);
      reportRejected(state, item, error.code, atMs);
      return false;
    }
    if (held.lacks === 'quota' && minuteOf(held.triedMs) === minute) return true;
    const kind = isOverdue(state, chain, item.tsMs, atMs) ? 'overdue' : 'onTime';
    if (isFull[kind]) return true;
    const outcome = enter(state, chain, held, fx, atMs);
    if (outcome === 'entered') return false;
    isFull[kind] = outcome === 'room';
    held.lacks = outcome;
    held.triedMs = atMs;
    return true;
  });
};

export const retryHeld = (state: State, fx: Fx, atMs: number): void => {
  state.isRetrySet = false;
  const { chain } = state;
  if (chain === undefined) return;
  for (const lane of state.lanes.values()) {
    enterHeld(state, chain, lane, fx, atMs);
    if (!lane.busy && !lane.sub.polling) readOn(state, lane, fx);
    else if (lane.held.length > 0) retryLater(state, fx);
  }
};

export const forwarded = (
  state: State,
  message: Extract<Self, { kind: 'forwarded' }>,
  fx: Fx,
  atMs: number,
): void => {
  if (!offerForward(state.forwards, message.from, message.transactions, state.config.forwardsMax)) {
    return fx.emit('forwarded_dropped', 1);
  }
  nextForwarded(state, fx, atMs);
};

/** Forwarded frames are handled one at a time. */
const isPeerBusy = ({ batches }: State): boolean =>
  batches.values().some(({ lane }) => lane === null);

export const nextForwarded = (state: State, fx: Fx, atMs: number): void => {
  while (!isPeerBusy(state) && state.chain !== undefined) {
    const next = takeForward(state.forwards);
    if (next === undefined) return;
    const txs = decodeTransactions(next);
    if (!txs.ok) {
      fx.emit('forwarded_rejected', 1);
      continue;
    }
    const items = txs.value.flatMap((tx) => forwardedItem(state, tx, fx, atMs));
    // A peer may forward a whole block, which is more than one question to the chain can name.
    for (let at = 0; at < items.length; at += LIST_ITEMS_MAX) {
      begin(state, null, items.slice(at, at + LIST_ITEMS_MAX), fx);
    }
  }
};

/**
 * Returns nothing for a transaction that is known here. Most are, because every peer forwards what
 * it has.
 */
const forwardedItem = (state: State, tx: Transaction, fx: Fx, atMs: number): readonly Item[] => {
  const txId = hex(txIdBytes(tx, state.crypto));
  if (state.pool.byTx.has(txId) || state.refusedMs.has(txId)) return [];
  if (tx.kind === 'misbehaviour') {
    misbehaviour(state, tx, fx, atMs);
    return [];
  }
  const item = itemOf(AI_TOPICS[tx.kind], tx.bytes, '', null);
  if (item.contentHash === undefined) {
    fx.emit('forwarded_rejected', 1);
    return [];
  }
  return state.nonces.contents.has(hex(item.contentHash)) ? [] : [item];
};

/**
 * Evidence of misbehaviour needs no producer: it proves itself, and the chain punishes each offence
 * only once.
 */
const misbehaviour = (state: State, tx: Transaction, fx: Fx, atMs: number): void => {
  const { chain, crypto } = state;
  const evidence = decodeEvidence(tx.bytes);
  const holds =
    chain !== undefined &&
    evidence.ok &&
    verifyEvidence(evidence.value, { committee: chain.committee, crypto }).ok;
  if (!holds) return fx.emit('forwarded_rejected', 1);
  const txId = txIdBytes(tx, crypto);
  const admission = admit(state.pool, {
    txId: hex(txId),
    contentHash: hex(crypto.sha256(tx.bytes)),
    tx,
    key: '',
    severity: 10,
    tsMs: atMs,
    admittedMs: atMs,
    place: null,
  });
  if (admission.outcome === 'admitted') state.fresh.push({ tx, txId, own: false });
};
