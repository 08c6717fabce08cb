/** The table of known clients in the agent's store. The kernel keeps their addresses over a restart, but not since when it has had them. */
import { DiskRefusal, sqliteCode } from '#native/disk.ts';
import type { Store } from '#native/store.ts';
import type { ClientMemory, ClientsSince } from '../backends/policy-effects.ts';

export const CLIENTS_TABLE = `CREATE TABLE clients (address TEXT PRIMARY KEY, since_ms INTEGER NOT NULL)
  WITHOUT ROWID;`;

export const clientRows = (store: Store): ClientMemory => {
  const all = store.statement<[], { address: string; sinceMs: number }>(
    'SELECT address, since_ms AS sinceMs FROM clients',
  );
  const put = store.statement<[string, number]>('INSERT OR REPLACE INTO clients VALUES (?, ?)');
  const drop = store.statement<[string]>('DELETE FROM clients WHERE address = ?');
  let stored: ClientsSince = new Map(all.all().map(({ address, sinceMs }) => [address, sinceMs]));
  return {
    recall: () => stored,
    keep: (clients) => {
      const fresh = [...clients].filter(([address, sinceMs]) => stored.get(address) !== sinceMs);
      const gone = [...stored.keys()].filter((address) => !clients.has(address));
      if (fresh.length + gone.length === 0) return;
      try {
        store.transaction(() => {
          for (const [address, sinceMs] of fresh) put.run(address, sinceMs);
          for (const address of gone) drop.run(address);
        });
        stored = clients;
      } catch (fault) {
        // A full or failing disk must not keep the firewall from being repaired. The next call writes the difference.
        if (!(fault instanceof DiskRefusal) && sqliteCode(fault) === 0) throw fault;
      }
    },
  };
};
