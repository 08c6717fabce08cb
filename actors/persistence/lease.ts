/**
 * The lease selects one writer among the projectors that share a database. Its row names the holder and a fencing token
 * that grows with every claim. Each transaction of the holder locks the row first. A takeover therefore waits for the
 * transaction, and a projector that has lost the lease fails before it writes anything.
 *
 * Expiry uses the server's clock. An expired lease stays valid until another projector takes it.
 */
import type { Client, Database } from './database.ts';

const NAME = 'projector';

export type Lease = { readonly holder: string; readonly fence: number };

export type Claim =
  | { readonly held: true; readonly lease: Lease }
  | { readonly held: false; readonly by: string };

/** Another projector has taken the lease. The transaction wrote nothing. */
export class FencedError extends Error {
  /** Whether it has this one's name, which means that it runs on a copy of the data folder. */
  readonly isByCopy: boolean;
  constructor(lease: Lease, isByCopy = false) {
    super(`the lease ${lease.fence} of the projector has passed to somebody else`);
    this.name = 'FencedError';
    this.isByCopy = isByCopy;
  }
}

/** Takes the lease if it is free, expired or already ours. In each case it gets a new fencing token. */
const CLAIM = `INSERT INTO projector_lease (name, holder, fence, expires_at)
  VALUES ($1, $2, 1, now() + $3::INT8 * INTERVAL '1 millisecond')
  ON CONFLICT (name) DO UPDATE SET holder = excluded.holder,
    fence = projector_lease.fence + 1, expires_at = excluded.expires_at
  WHERE projector_lease.holder = excluded.holder OR projector_lease.expires_at < now()
  RETURNING fence`;

/** Returns the expiry as a number, because the driver reads a timestamp as null unless the server's DateStyle is ISO. */
const HOLD = `UPDATE projector_lease SET expires_at = now() + $4::INT8 * INTERVAL '1 millisecond'
  WHERE name = $1 AND holder = $2 AND fence = $3 AND expires_at >= $5
  RETURNING extract(epoch FROM expires_at) AS ends_s`;

/** A lower token under the same name would only show that the database has lost transactions. */
const CLAIMED_SINCE =
  'SELECT fence FROM projector_lease WHERE name = $1 AND holder = $2 AND fence > $3';

const RELEASE = `UPDATE projector_lease SET expires_at = now() - INTERVAL '1 millisecond'
  WHERE name = $1 AND holder = $2 AND fence = $3`;

/** `holder` names an installation. It may take over its own lease, because its earlier process has ended. */
export const claimLease = (database: Database, holder: string, leaseMs: number): Promise<Claim> =>
  database.transaction<Claim>(async (client) => {
    const { rows } = await client.query(CLAIM, [NAME, holder, leaseMs]);
    const fence = rows[0]?.fence as string | undefined;
    if (fence !== undefined) return { held: true, lease: { holder, fence: Number(fence) } };
    const held = await client.query('SELECT holder FROM projector_lease WHERE name = $1', [NAME]);
    return { held: false, by: String(held.rows[0]?.holder) };
  });

/**
 * Every transaction of the holder extends its lease. An expiry earlier than the last committed one therefore
 * shows that the database has lost transactions, as happens when a lagging standby is promoted.
 */
export type Continuity = { endsAt: Date; readonly onBreak: () => void };

const EVER = new Date(0);
export const newContinuity = (onBreak: () => void): Continuity => ({ endsAt: EVER, onBreak });

/**
 * Renews the lease and locks its row until the transaction ends. Call it before any write. Returns the new
 * expiry, and whether the old one was before `since`. Rejects with FencedError if the lease is lost.
 */
const hold = async (client: Client, lease: Lease, leaseMs: number, since: Date) => {
  const { holder, fence } = lease;
  for (const earliest of [since, EVER]) {
    const { rows } = await client.query(HOLD, [NAME, holder, fence, leaseMs, earliest]);
    if (rows.length === 0) continue;
    return { endsAt: new Date(Number(rows[0].ends_s) * 1000), isBroken: earliest !== since };
  }
  const { rows } = await client.query(CLAIMED_SINCE, [NAME, holder, fence]);
  throw new FencedError(lease, rows.length > 0);
};

/** Releases the lease at a clean shutdown, so that the next holder need not wait for it to expire. */
export const releaseLease = async (database: Database, lease: Lease): Promise<void> => {
  await database.query(RELEASE, [NAME, lease.holder, lease.fence]);
};

/** Wraps the database so that each transaction locks and renews the lease, or rejects with FencedError if it is lost. */
export const fenced = (
  database: Database,
  lease: Lease,
  leaseMs: number,
  continuity = newContinuity(() => undefined),
): Database => ({
  ...database,
  transaction: async (work, look) => {
    let held = { endsAt: continuity.endsAt, isBroken: false };
    const result = await database.transaction(async (client) => {
      held = await hold(client, lease, leaseMs, continuity.endsAt);
      return await work(client);
    }, look);
    continuity.endsAt = held.endsAt;
    if (held.isBroken) continuity.onBreak();
    return result;
  },
});

/** Rejects with FencedError if the lease is lost. */
export const renewLease = (...given: Parameters<typeof fenced>): Promise<void> =>
  fenced(...given).transaction(async () => undefined);
