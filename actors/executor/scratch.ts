/** Reads and writes of a block that is being executed, over the state of its parent. */
import { equal } from '#proto/bytes.ts';
import type { Crypto } from '#proto/crypto.ts';
import type { Change } from '#proto/merkle.ts';
import { valueHashOf } from '#proto/merkle-tree.ts';
import { decodeState, encodeState, type StateKey } from '#proto/state.ts';
import { isRecord } from './agenda.ts';
import type { Branch } from './version.ts';

export type Scratch = {
  readonly branch: Branch;
  readonly crypto: Crypto;
  /** A cache of the values read from the parent's state, so that each is decoded once. */
  readonly known: Map<string, unknown>;
  /** Accepted writes; null removes. */
  readonly writes: Map<string, unknown>;
  /** The writes of the current transaction. `accept` keeps them and `reject` discards them. */
  readonly pending: Map<string, unknown>;
};

export const scratch = (branch: Branch, crypto: Crypto): Scratch => ({
  branch,
  crypto,
  known: new Map(),
  writes: new Map(),
  pending: new Map(),
});

/** Returns the key's newest value in the uncommitted ancestors: null if it was removed, undefined if none of them wrote it. */
export const uncommittedOf = (branch: Branch, key: string): Uint8Array | null | undefined => {
  for (const { changes } of branch.uncommitted) {
    const bytes = changes.get(key);
    if (bytes !== undefined) return bytes;
  }
  return undefined;
};

const fromBase = (pad: Scratch, key: string): unknown => {
  const known = pad.known.get(key);
  if (known !== undefined) return known;
  const above = uncommittedOf(pad.branch, key);
  const bytes = above === undefined ? (pad.branch.values.get(key) ?? null) : above;
  const value = bytes === null ? null : decodeState(key, bytes);
  pad.known.set(key, value);
  return value;
};

/** Returns the value that this block has written: null if it removed the key, undefined if it did not touch it. */
export const written = <T>(pad: Scratch, key: StateKey<T>): T | null | undefined => {
  const value = pad.pending.get(key);
  return (value === undefined ? pad.writes.get(key) : value) as T | null | undefined;
};

/** Returns null if the key does not exist. Never change a value in place; write a new one. Use `stands` for records. */
export const read = <T>(pad: Scratch, key: StateKey<T>): T | null => {
  // A record's value is in memory only until its block is committed, and validators commit at different times.
  if (isRecord(key)) throw new Error(`the value of ${key} is on disk`);
  const value = written(pad, key);
  return value === undefined ? (fromBase(pad, key) as T | null) : value;
};

export const stands = (pad: Scratch, key: StateKey<unknown>): boolean => {
  const value = written(pad, key);
  if (value !== undefined) return value !== null;
  return valueHashOf(pad.branch.parent.tree, key, pad.crypto) !== null;
};

/** Checks whether the key has exactly this value. Values of the parent's state are compared by hash. */
export const holds = <T>(pad: Scratch, key: StateKey<T>, value: T): boolean => {
  const bytes = encodeState(value);
  const own = written(pad, key);
  if (own !== undefined) return own !== null && equal(encodeState(own), bytes);
  const hash = valueHashOf(pad.branch.parent.tree, key, pad.crypto);
  return hash !== null && equal(hash, pad.crypto.sha256(bytes));
};

/** Reads a key that is known to exist, and throws if it does not. */
export const must = <T>(pad: Scratch, key: StateKey<T>): T => {
  const value = read(pad, key);
  if (value === null) throw new Error(`the state has no ${key}`);
  return value;
};

export const write = <T>(pad: Scratch, key: StateKey<T>, value: T | null): void => {
  pad.pending.set(key, value);
};

export const accept = (pad: Scratch): void => {
  for (const [key, value] of pad.pending) pad.writes.set(key, value);
  pad.pending.clear();
};

export const reject = (pad: Scratch): void => pad.pending.clear();

/** The accepted writes, encoded; keys ascending, though the root does not depend on it. */
export const changesOf = (pad: Scratch): Map<string, Uint8Array | null> => {
  const changes = [...pad.writes].map(
    ([key, value]): Change => [key, value === null ? null : encodeState(value)],
  );
  return new Map(changes.sort(([a], [b]) => (a < b ? -1 : 1)));
};
