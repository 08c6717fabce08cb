/**
 * What happens to a transaction in the mempool: a block takes it, and it is committed, refused by
 * the chain, or expires.
 */

import { executor } from '#actors/executor/protocol.ts';
import { replica } from '#actors/replica/protocol.ts';
import { LIST_ITEMS_MAX } from '#native/lanes/fields.ts';
import { fromHex, hex } from '#proto/bytes.ts';
import { BLOCK_TX_MAX, encodeTransactions } from '#proto/consensus/transaction.ts';
import { unpublishedCount } from '#runtime/bus/publisher.ts';
import { buryUncommitted, type Fault, finish, finishKnown } from './admission.ts';
import { askForOrders, isCommitted } from './committed-orders.ts';
import { isOutdated, latestOf, look, oldestOf } from './lateness.ts';
import { best, type Entry, expire, remove } from './mempool.ts';
import { forgetContent, forgetNonces } from './nonces.ts';
import type { Chain, Fx, Self, State } from './state.ts';

type Of<K extends Self['kind']> = Extract<Self, { kind: K }>;

/** One message to the peers has about this many bytes at most, and no more transactions than a block. */
const FORWARD_BYTES_MAX = 4 << 20;
/**
 * After this time in the mempool the chain is asked whether it has the content of a transaction
 * already.
 */
const RECHECK_AFTER_MS = 3000;
const RECHECK_MAX = 256;
/**
 * For this long a refused transaction is not taken back from the peers, each of which learns of the refusal from its own trial block.
 * A peer that forwards it later has found it valid, and needs the others to get a block.
 */
const REFUSED_FOR_MS = 10_000;

export const take = (state: State, message: Of<'take'>, fx: Fx, atMs: number): void => {
  const count = Math.min(message.maxTransactions, BLOCK_TX_MAX);
  const { timeMs } = message;
  const skewMs = state.chain?.context.parameters.blockTimeSkewMs ?? 0;
  const isUsable = !isOutdated(state, timeMs, atMs);
  const entries = best(
    state.pool,
    count,
    message.maxBytes,
    ({ tsMs }) => timeMs === 0 || (isUsable && Math.abs(tsMs - timeMs) <= skewMs),
  );
  const transactions = encodeTransactions(entries.map((entry) => entry.tx));
  fx.reply(message.replyTo, { transactions });
};

const settle = (state: State, entry: Entry): void => {
  if (entry.place !== null) finish(state, entry.place);
};

export const included = (state: State, message: Of<'included'>, fx: Fx, atMs: number): void => {
  state.height = Math.max(state.height, message.height);
  const txIds = new Set(message.ids.map(hex));
  for (const txId of txIds) {
    const entry = remove(state.pool, txId);
    if (entry !== undefined) settle(state, entry);
  }
  // The leader may have admitted what is still held back here, above all while this validator catches up.
  for (const lane of state.lanes.values()) {
    lane.held = lane.held.filter((held) => {
      const isIncluded = txIds.has(held.txId);
      if (isIncluded) finishKnown(state, held, fx, atMs);
      return !isIncluded;
    });
  }
  state.lateness.headMs = Math.max(state.lateness.headMs, message.timeMs);
  state.lateness.committedMs = atMs;
  look(state, atMs);
  const ttlMs = state.chain?.context.parameters.nonceTtlMs;
  if (ttlMs !== undefined) forgetNonces(state.nonces, message.timeMs - ttlMs);
  fx.gauge('mempool_transactions', state.pool.byTx.size);
};

const CODES: ReadonlySet<string> = new Set([
  'timestamp',
  'nonce-conflict',
  'unknown-producer',
  'no-such-policy',
  'policy-exists',
  'removal-needs-operator',
]);

/** Handles a transaction that left the mempool uncommitted. If it was read from the bus, it becomes a dead letter. */
const giveUp = (state: State, entry: Entry, fault: Fault, fx: Fx, atMs: number): void => {
  forgetContent(state.nonces, entry.contentHash);
  buryUncommitted(state, entry, fault, fx, atMs);
};

/** Removes the transactions that the rules of the chain exclude from every block. */
export const refused = (state: State, message: Of<'refused'>, fx: Fx, atMs: number): void => {
  for (const [at, id] of message.ids.entries()) {
    const entry = remove(state.pool, hex(id));
    if (entry === undefined) continue;
    state.refusedMs.set(entry.txId, atMs);
    const detail = message.reasons[at] ?? '';
    if (detail === 'committed') {
      settle(state, entry);
      continue;
    }
    const code = CODES.has(detail) ? detail : 'guardrail';
    fx.emit('refused', 1);
    giveUp(state, entry, { code, detail }, fx, atMs);
  }
};

/**
 * Tells the executor which signatures it need not verify again, and the replica how many
 * transactions wait.
 */
export const tellOthers = (state: State, fx: Fx, atMs: number): void => {
  const fresh = state.fresh.splice(0);
  for (let at = 0; at < fresh.length; at += LIST_ITEMS_MAX) {
    const ids = fresh.slice(at, at + LIST_ITEMS_MAX).map((one) => one.txId);
    fx.tell(executor, { kind: 'verified', ids });
  }
  for (const { own, txId } of fresh) {
    if (own) state.unforwarded.push({ txId: hex(txId), admittedMs: atMs });
  }
  const { told } = state;
  const next = { count: state.pool.byTx.size, latestMs: latestOf(state, atMs) };
  if (next.count === told.count && next.latestMs === told.latestMs && fresh.length === 0) return;
  state.told = next;
  fx.tell(replica, { kind: 'pending', ...next });
};

/**
 * Forwards to the peers what no block has taken for a while, in case their consumers lag behind or
 * only this validator has read a record. Nothing is forwarded at once, because the bus delivers the
 * same records to every validator.
 */
const forwardWaiting = (state: State, fx: Fx, atMs: number): void => {
  const { unforwarded, config } = state;
  const young = unforwarded.findIndex((one) => one.admittedMs + config.forwardAfterMs > atMs);
  const due = unforwarded.splice(0, young < 0 ? unforwarded.length : young);
  let own = due.flatMap(({ txId }) => state.pool.byTx.get(txId)?.tx ?? []);
  while (own.length > 0) {
    let bytes = 0;
    const end = own.findIndex((tx, at) => {
      bytes += tx.bytes.length;
      return at >= BLOCK_TX_MAX || (at > 0 && bytes > FORWARD_BYTES_MAX);
    });
    const some = end < 0 ? own : own.slice(0, end);
    fx.tell(replica, { kind: 'forward', transactions: encodeTransactions(some) });
    own = own.slice(some.length);
  }
};

export const housekeep = (state: State, fx: Fx, atMs: number): void => {
  const { chain } = state;
  if (chain === undefined) return;
  const gone = expire(state.pool, oldestOf(state, chain));
  look(state, atMs);
  // Validators that read the message too late use the same code, which matters because feedback
  // only adds up equal reports.
  const fault = { code: 'timestamp', detail: 'grew too old while it waited for a block' };
  for (const entry of gone) giveUp(state, entry, fault, fx, atMs);
  if (gone.length > 0) fx.emit('expired', gone.length);
  recheck(state, chain, fx, atMs);
  forwardWaiting(state, fx, atMs);
  for (const [txId, refusedMs] of state.refusedMs) {
    if (Math.abs(atMs - refusedMs) > REFUSED_FOR_MS) state.refusedMs.delete(txId);
  }
  // The count is sent again each time, because a replica that has restarted does not know it.
  if (state.pool.byTx.size > 0) state.told.count = -1;
  fx.gauge('mempool_transactions', state.pool.byTx.size);
  fx.gauge('mempool_bytes', state.pool.bytes);
  fx.gauge('letters_waiting', unpublishedCount(state.letters));
};

/**
 * Asks the chain for the content of old transactions. It may have been committed by another
 * transaction, or `included` was lost in a restart. Orders are looked up by their nonces.
 */
const recheck = (state: State, chain: Chain, fx: Fx, atMs: number): void => {
  const waiting = [...state.pool.byTx.values()].filter(
    (entry) => entry.admittedMs + RECHECK_AFTER_MS < atMs,
  );
  const orders = waiting.filter(({ tx }) => tx.kind === 'policy');
  askForOrders(chain, orders, fx);
  const old = waiting.filter(({ tx }) => tx.kind !== 'policy').slice(0, RECHECK_MAX);
  if (old.length === 0) return;
  fx.ask(
    executor,
    { kind: 'known', ids: old.map((entry) => fromHex(entry.contentHash)) },
    { kind: 'rechecked', txIds: old.map((entry) => entry.txId) },
  );
};

/** If the question failed, the next tick asks again. */
export const rechecked = (state: State, message: Of<'rechecked'>): void => {
  if (!message.result.ok) return;
  const { known } = message.result.value;
  for (const [at, txId] of message.txIds.entries()) {
    if (known[at] !== true) continue;
    const entry = remove(state.pool, txId);
    if (entry !== undefined) settle(state, entry);
  }
};

export const nonceRead = (state: State, message: Of<'nonceRead'>): void => {
  const entry = state.pool.byTx.get(message.txId);
  if (entry === undefined || !isCommitted(entry, message)) return;
  remove(state.pool, entry.txId);
  settle(state, entry);
};
