/** The table of known clients in the agent's store. The kernel keeps their addresses over a restart, but not since when it has had them. */
import { DiskRefusal, sqliteCode } from '#native/disk.ts';
import type { Store } from '#native/store.ts';
import type { IoPort } from '#runtime/actor.ts';
import type { ClientMemory, ClientsSince } from '../backends/policy-effects.ts';

/** In the order of addresses, the clients that come and go between two inspections would touch nearly every page. */
export const CLIENTS_TABLE = `CREATE TABLE clients (address TEXT NOT NULL, since_ms INTEGER NOT NULL,
  PRIMARY KEY (since_ms, address)) WITHOUT ROWID;`;

export type Log = IoPort<never>['log'];

const UNSAVED =
  'the ages of known clients cannot be saved: after a restart, harm to the newer ones may go unnoticed';

export const clientRows = (store: Store, log: Log): ClientMemory => {
  const all = store.statement<[], { address: string; sinceMs: number }>(
    'SELECT address, since_ms AS sinceMs FROM clients',
  );
  const put = store.statement<[string, number]>('INSERT OR REPLACE INTO clients VALUES (?, ?)');
  const drop = store.statement<[string, number]>(
    'DELETE FROM clients WHERE address = ? AND since_ms = ?',
  );
  let stored: ClientsSince = new Map(all.all().map(({ address, sinceMs }) => [address, sinceMs]));
  let isFailing = false;
  return {
    recall: () => stored,
    keep: (clients) => {
      const fresh = [...clients].filter(([address, sinceMs]) => stored.get(address) !== sinceMs);
      const gone = [...stored].filter(([address, sinceMs]) => clients.get(address) !== sinceMs);
      if (fresh.length + gone.length === 0) return;
      try {
        store.transaction(() => {
          for (const [address, sinceMs] of fresh) put.run(address, sinceMs);
          for (const [address, sinceMs] of gone) drop.run(address, sinceMs);
        });
        stored = clients;
        isFailing = false;
      } catch (fault) {
        // A full or failing disk must not keep the firewall from being repaired. The next call writes the difference.
        if (!(fault instanceof DiskRefusal) && sqliteCode(fault) === 0) throw fault;
        if (!isFailing) log('warn', UNSAVED, { reason: (fault as Error).message });
        isFailing = true;
      }
    },
  };
};
