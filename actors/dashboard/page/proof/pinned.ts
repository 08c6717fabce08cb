/**
 * The genesis that this browser trusts: the first one that it saw, until the user replaces it. Every proof is checked against it, so
 * a node that lies later is detected. One that lied from the start is detected when somebody compares the hash.
 */
import type { Crypto } from '#proto/crypto.ts';
import { checkGenesis, type Genesis } from '#proto/genesis.ts';
import { hashOf } from './check.ts';

const KEY = 'cybermesh.genesis.sha256';

/** The part of `localStorage` that is used here. */
export type Store = Pick<Storage, 'getItem' | 'setItem'>;

export type Pinned =
  | {
      readonly kind: 'trusted';
      readonly genesis: Genesis;
      readonly sha256: string;
      readonly isFirst: boolean;
    }
  | { readonly kind: 'another'; readonly sha256: string; readonly pinned: string }
  | { readonly kind: 'unreadable'; readonly why: string };

/** `given` is the unverified genesis that the node sent. */
export const pinnedBy = (store: Store, given: unknown, crypto: Crypto): Pinned => {
  const checked = checkGenesis(given);
  if (!checked.ok) return { kind: 'unreadable', why: checked.error };
  const sha256 = hashOf(checked.value, crypto);
  const pinned = store.getItem(KEY);
  if (pinned !== null && pinned !== sha256) return { kind: 'another', sha256, pinned };
  if (pinned === null) store.setItem(KEY, sha256);
  return { kind: 'trusted', genesis: checked.value, sha256, isFirst: pinned === null };
};

/** Trusts a new hash after the user has compared it with the output of `node runtime genesis <file>`. */
export const pin = (store: Store, sha256: string): void => store.setItem(KEY, sha256);
