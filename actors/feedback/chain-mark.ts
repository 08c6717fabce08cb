/** Remembers which chain the store follows, because a folder may be kept for a new one, whose heights begin again at 1. */
import type { Store } from '#native/store.ts';

export const CHAIN_MARK_TABLE = 'CREATE TABLE chain_mark (genesis TEXT PRIMARY KEY) WITHOUT ROWID;';

/**
 * Forgets the blocks, policies and acknowledgements of another chain. They would hide the new ones, and a run would wait for them. A
 * store without a mark is taken to follow this chain. `genesis` is the hash of the genesis, in hex.
 */
export const followChain = (store: Store, genesis: string): void => {
  const mark = store.statement<[], { readonly genesis: string }>('SELECT * FROM chain_mark').get();
  if (mark?.genesis === genesis) return;
  store.transaction(() => {
    const outdated = mark === undefined ? [] : ['heights', 'policies', 'acks', 'chain_mark'];
    for (const table of outdated) store.statement(`DELETE FROM ${table}`).run();
    store.statement<[string]>('INSERT INTO chain_mark VALUES (?)').run(genesis);
  });
};
