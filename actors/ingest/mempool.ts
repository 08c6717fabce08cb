/**
 * The mempool: verified transactions that wait for a block. The core of ingest decides what enters.
 * The functions here decide what fits, what goes first and what is evicted.
 *
 * Transactions that were read from the bus are our own and never evicted, because their records
 * stay unfinished until they are committed or expire. Transactions that a peer forwarded are
 * evicted when our own ones need the room.
 */

import type { Transaction } from '#proto/consensus/transaction.ts';
import type { BusPosition } from '#runtime/bus/record.ts';

/** The position of a record on the bus. */
export type TopicPosition = BusPosition & { readonly topic: string };

export type Entry = {
  /** The id of the transaction, in hex. */
  readonly txId: string;
  /** SHA-256 of the content of the message, in hex. */
  readonly contentHash: string;
  readonly tx: Transaction;
  /** The key of the record. It is '' for a forwarded transaction. */
  readonly key: string;
  /** From 1 to 10. */
  readonly severity: number;
  /** The timestamp that the producer has signed, in Unix milliseconds. */
  readonly tsMs: number;
  readonly admittedMs: number;
  /**
   * It is null while the transaction is known from a peer only and has not been read from the bus
   * here.
   */
  readonly place: TopicPosition | null;
};

export type PoolLimits = {
  readonly transactionsMax: number;
  readonly bytesMax: number;
  /**
   * One step of severity counts as much as this waiting time, so that no transaction waits for
   * ever.
   */
  readonly severityStepMs: number;
};

export type Mempool = {
  readonly limits: PoolLimits;
  readonly byTx: Map<string, Entry>;
  readonly byContent: Map<string, Entry>;
  bytes: number;
};

export type Admission =
  | { readonly outcome: 'admitted'; readonly evicted: readonly Entry[] }
  /** The mempool has the same content already. */
  | { readonly outcome: 'present'; readonly entry: Entry }
  /**
   * There is no room. Our own transaction then waits outside, which is back-pressure, and a
   * forwarded one is dropped.
   */
  | { readonly outcome: 'full' };

export const mempool = (limits: PoolLimits): Mempool => ({
  limits,
  byTx: new Map(),
  byContent: new Map(),
  bytes: 0,
});

/**
 * The smallest rank goes first. It is fixed at admission, so the order of two transactions never
 * changes.
 */
const rank = (pool: Mempool, entry: Entry): number =>
  entry.admittedMs - entry.severity * pool.limits.severityStepMs;

/** Equal ranks keep their order of admission, so that the removal of a policy follows the policy. */
const before = (pool: Mempool) => (a: Entry, b: Entry) => rank(pool, a) - rank(pool, b);

const insert = (pool: Mempool, entry: Entry): void => {
  pool.byTx.set(entry.txId, entry);
  pool.byContent.set(entry.contentHash, entry);
  pool.bytes += entry.tx.bytes.length;
};

/** Removes an entry and returns it, or undefined if there is none. */
export const remove = (pool: Mempool, txId: string): Entry | undefined => {
  const entry = pool.byTx.get(txId);
  if (entry === undefined) return undefined;
  pool.byTx.delete(txId);
  pool.byContent.delete(entry.contentHash);
  pool.bytes -= entry.tx.bytes.length;
  return entry;
};

const fitsBytes = (pool: Mempool, entry: Entry, lessBytes = 0): boolean =>
  pool.bytes - lessBytes + entry.tx.bytes.length <= pool.limits.bytesMax;

const fits = (pool: Mempool, entry: Entry, lessCount = 0, lessBytes = 0): boolean =>
  pool.byTx.size - lessCount < pool.limits.transactionsMax && fitsBytes(pool, entry, lessBytes);

/**
 * The forwarded entries that have to be evicted to make room, the last in rank first. Undefined if
 * that is not enough.
 */
const victims = (pool: Mempool, entry: Entry): readonly Entry[] | undefined => {
  const forwarded = [...pool.byTx.values()].filter((one) => one.place === null);
  forwarded.sort((a, b) => before(pool)(b, a));
  const leaving: Entry[] = [];
  let bytes = 0;
  for (const one of forwarded) {
    if (fits(pool, entry, leaving.length, bytes)) break;
    leaving.push(one);
    bytes += one.tx.bytes.length;
  }
  return fits(pool, entry, leaving.length, bytes) ? leaving : undefined;
};

/** Only the bound on bytes applies to an entry that `isOverdue`: the caller bounds their number. */
export const admit = (pool: Mempool, entry: Entry, isOverdue = false): Admission => {
  const present = pool.byContent.get(entry.contentHash) ?? pool.byTx.get(entry.txId);
  if (present !== undefined) return { outcome: 'present', entry: present };
  if (isOverdue ? fitsBytes(pool, entry) : fits(pool, entry)) {
    insert(pool, entry);
    return { outcome: 'admitted', evicted: [] };
  }
  const leaving = entry.place === null ? undefined : victims(pool, entry);
  if (leaving === undefined) return { outcome: 'full' };
  for (const one of leaving) remove(pool, one.txId);
  insert(pool, entry);
  return { outcome: 'admitted', evicted: leaving };
};

/** Makes a forwarded transaction our own, because its record has now been read from the bus. */
export const adopt = (pool: Mempool, txId: string, place: TopicPosition, key: string): void => {
  const entry = pool.byTx.get(txId);
  if (entry === undefined || entry.place !== null) return;
  const own = { ...entry, place, key };
  pool.byTx.set(txId, own);
  pool.byContent.set(entry.contentHash, own);
};

/** Returns the wanted entries in order of priority, as many as both limits allow. They stay in the mempool. */
export const best = (
  pool: Mempool,
  countMax: number,
  bytesMax: number,
  isWanted: (entry: Entry) => boolean = () => true,
): readonly Entry[] => {
  const taken: Entry[] = [];
  let bytes = 0;
  for (const entry of [...pool.byTx.values()].sort(before(pool))) {
    if (taken.length >= countMax) break;
    if (bytes + entry.tx.bytes.length > bytesMax || !isWanted(entry)) continue;
    bytes += entry.tx.bytes.length;
    taken.push(entry);
  }
  return taken;
};

/** Removes the entries with a timestamp before `oldestTsMs`, which no block can carry any more. */
export const expire = (pool: Mempool, oldestTsMs: number): readonly Entry[] => {
  const gone = [...pool.byTx.values()].filter((entry) => entry.tsMs < oldestTsMs);
  for (const entry of gone) remove(pool, entry.txId);
  return gone;
};
