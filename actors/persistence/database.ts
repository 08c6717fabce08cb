/**
 * Opens the SQL database through a `pg` pool. It is either a server given by its URL, or PGlite
 * (PostgreSQL as WebAssembly), which runs in this thread behind a socket so that both use the same
 * code path.
 */
import pg from 'pg';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import { faultCode, passwordIn, trustAuthorities } from '#native/postgres.ts';
import { MIGRATIONS } from './migrations.ts';
import { openServers } from './servers.ts';

/** The folder of the embedded database, within the actor's folder. */
export const EMBEDDED_FOLDER = 'pglite';

export type Client = Pick<pg.ClientBase, 'query'>;

export type Work<T> = (client: Client) => Promise<T>;

export type Database = {
  /**
   * Runs `work` in a SERIALIZABLE transaction. It is retried on 40001 and 40P01, so it must have no other effect. If
   * the connection breaks during COMMIT, the outcome is unknown. `look` then looks up by key what `work` would have
   * written, and returns the result, or undefined if nothing was written and `work` has to be repeated.
   */
  transaction<T>(work: Work<T>, look?: Work<T | undefined>): Promise<T>;
  query(text: string, values?: readonly unknown[]): Promise<pg.QueryResult>;
  readonly retries: () => number;
  /** Whether the embedded database has stopped after a PANIC and has to be reopened. */
  readonly isDead: () => boolean;
  close(): Promise<void>;
};

export type DatabaseSettings = {
  /** `embedded` or a postgres:// URL. */
  readonly url: string;
  readonly passwordFile?: string | undefined;
  /** Where the embedded database keeps its files. */
  readonly folder: string;
  readonly connectionsMax: number;
  readonly statementTimeoutMs: number;
  readonly retriesMax: number;
  readonly onError: (error: Error) => void;
  /** Aborts the creation of a new embedded database when it is no longer needed. */
  readonly signal?: AbortSignal;
};

const RETRYABLE = new Set(['40001', '40P01']);
/** The SQLSTATE codes of a read-only server. A hot standby returns the second one for SERIALIZABLE. */
const READ_ONLY = new Set(['25006', '0A000']);
const RETRY_FIRST_MS = 5;
/** During a pause the projector can neither renew its lease nor stop. */
const RETRY_LAST_MS = 1000;

/** Whether a transaction has lost against another one, which is no fault of the database. */
export const isConflict = (error: unknown): boolean => RETRYABLE.has(faultCode(error));

/** Whether the server may have carried out a COMMIT that failed with this error. */
const isUnknown = (error: unknown): boolean => {
  // An error that does not come from the server is a broken connection or a timeout.
  if (!(error instanceof pg.DatabaseError)) return true;
  const { code = '' } = error;
  return code === '40003' || code.startsWith('08') || code.startsWith('57');
};

/** It is unknown whether the transaction was committed. `cause` is the connection's error. */
class OutcomeUnknownError extends Error {}

/** Backs off exponentially with full jitter, so that conflicting writers do not collide again. */
const backOff = (attempt: number): Promise<void> =>
  new Promise((resolve) =>
    setTimeout(resolve, Math.random() * Math.min(RETRY_FIRST_MS * 2 ** attempt, RETRY_LAST_MS)),
  );

/** A pooled connection. Releasing it with an error discards it. */
export type Connection = Client & {
  release(broken?: Error): void;
  on(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
};

/** Runs `use` on one connection, and discards the connection if it breaks. */
const connected = async <T>(
  connect: () => Promise<Connection>,
  use: (client: Client, lost: (error: Error) => void) => Promise<T>,
): Promise<T> => {
  const client = await connect();
  let broken: Error | undefined;
  // A lost connection fails the query and also emits an error event, which would end the thread without a listener.
  const lost = (error: Error): void => {
    broken = error;
  };
  client.on('error', lost);
  try {
    return await use(client, lost);
  } finally {
    client.release(broken);
    client.off('error', lost);
  }
};

const commit = async (client: Client): Promise<void> => {
  try {
    await client.query('COMMIT');
  } catch (cause) {
    if (isUnknown(cause)) throw new OutcomeUnknownError('COMMIT was not answered', { cause });
    throw cause;
  }
};

const once = <T>(connect: () => Promise<Connection>, work: Work<T>): Promise<T> =>
  connected(connect, async (client, lost) => {
    try {
      await client.query('BEGIN ISOLATION LEVEL SERIALIZABLE');
      const result = await work(client);
      await commit(client);
      return result;
    } catch (error) {
      await client.query('ROLLBACK').catch(lost);
      // The connection is discarded: after a failover only a new one finds the primary, and a busy one never idles out.
      if (READ_ONLY.has(faultCode(error))) lost(error as Error);
      throw error;
    }
  });

/** SERIALIZABLE transactions on connections of a pool, repeated at most `retriesMax` times on a conflict. */
export const transactions = (
  connect: () => Promise<Connection>,
  retriesMax: number,
  pause: (attempt: number) => Promise<void> = backOff,
): Pick<Database, 'transaction' | 'retries'> => {
  let retries = 0;
  /** Looks up the result of an unanswered COMMIT, which is undefined if nothing was written. Rejects if it cannot find out. */
  const outcome = async <T>(error: OutcomeUnknownError, look: Work<T | undefined> | undefined) => {
    if (look === undefined) throw error.cause;
    return await connected(connect, look);
  };
  const transaction: Database['transaction'] = async (work, look) => {
    for (let attempt = 0; ; attempt++) {
      try {
        return await once(connect, work);
      } catch (error) {
        const isLost = error instanceof OutcomeUnknownError;
        if (!isLost && !isConflict(error)) throw error;
        if (attempt >= retriesMax) throw isLost ? error.cause : error;
        retries++;
        await pause(attempt);
        const found = isLost ? await outcome(error, look) : undefined;
        if (found !== undefined) return found;
      }
    }
  };
  return { retries: () => retries, transaction };
};

/** Concurrent migrations cause these conflicts on unique names, types and tuples, even with IF NOT EXISTS. */
const MIGRATION_RACES = new Set(['23505', '42P07', '42710', '40001', '40P01', 'XX000']);
const MIGRATION_TRIES = 8;
/** While a statement waits to have a table to itself, all others that use the table wait behind it, including the node that writes. */
const GIVE_WAY = "SET LOCAL lock_timeout = '2s'";

/**
 * Several nodes may migrate at once. The loser of a race repeats only the failed statement, which then finds
 * the winner's work done. A race therefore costs one retry, however many statements there are.
 */
export const migrate = async ({
  query,
  transaction,
}: Pick<Database, 'query' | 'transaction'>): Promise<void> => {
  const settle: Database['query'] = async (text, values) => {
    for (let attempt = 1; ; attempt++) {
      try {
        return await query(text, values);
      } catch (error) {
        if (attempt >= MIGRATION_TRIES || !MIGRATION_RACES.has(faultCode(error))) throw error;
        await backOff(attempt);
      }
    }
  };
  await settle(
    'CREATE TABLE IF NOT EXISTS schema_migrations (version INT8 PRIMARY KEY, applied_at TIMESTAMPTZ NOT NULL)',
  );
  const { rows } = await settle('SELECT version FROM schema_migrations');
  const applied = new Set(rows.map((row) => Number(row.version)));
  for (const { version, statements, isExclusive = false } of MIGRATIONS) {
    if (applied.has(version)) continue;
    for (const statement of statements) {
      if (!isExclusive) await settle(statement);
      else
        await transaction((client) => client.query(GIVE_WAY).then(() => client.query(statement)));
    }
    await settle(
      'INSERT INTO schema_migrations VALUES ($1, now()) ON CONFLICT (version) DO NOTHING',
      [version],
    );
  }
};

/** Returns the pool's client class. Each connection reads the certificates and the password file, so new ones need no restart. */
const clientWith = (passwordFile: string | undefined): typeof pg.Client =>
  class extends pg.Client {
    constructor(config?: string | pg.ClientConfig) {
      super(config);
      trustAuthorities(this);
      // The pool forgets a client whose key or password is unusable without closing it, and the server keeps its slot for a minute.
      this.connection.once('error', () => this.connection.stream.destroy());
      if (passwordFile === undefined) return;
      // A `password` option would be overridden by the URL, even by a URL without a password.
      Object.assign(this, { password: () => passwordIn(passwordFile) });
    }
  };

/** Imports PGlite lazily, so that nodes with a database server do not load it. */
const embeddedIn = async (folder: string, signal: AbortSignal | undefined) =>
  (await import('./embedded-server.ts')).startEmbedded(folder, signal);

/** A start after a crash replays this much of the write-ahead log, which takes a second or two. */
const LOG_BYTES_MAX = 64 << 20;
const IS_CHECKPOINT_DUE =
  'SELECT pg_current_wal_lsn() - redo_lsn > $1 AS is_due FROM pg_control_checkpoint()';

/**
 * PGlite has no checkpointer process, so its write-ahead log would grow until it is closed. The checkpoint comes before a
 * transaction, so that its failure is not taken for that of a transaction that has committed.
 */
const withCheckpoints =
  (transaction: Database['transaction'], query: Database['query']): Database['transaction'] =>
  async (work, look) => {
    const { rows } = await query(IS_CHECKPOINT_DUE, [LOG_BYTES_MAX]);
    if (rows[0]?.is_due === true) await query('CHECKPOINT');
    return await transaction(work, look);
  };

/** Opens, migrates and returns the database; rejects when it cannot be reached or migrated. */
export const openDatabase = async (settings: DatabaseSettings): Promise<Database> => {
  const { url, folder, signal, passwordFile } = settings;
  // The server refuses a longer timeout, and the driver's timers would fire at once.
  const statementTimeoutMs = Math.min(settings.statementTimeoutMs, TIMER_MS_MAX);
  const embedded = url === 'embedded' ? await embeddedIn(folder, signal) : undefined;
  const config: pg.PoolConfig = {
    ...(embedded === undefined ? { connectionString: url } : embedded.pool),
    Client: clientWith(passwordFile),
    max: embedded === undefined ? settings.connectionsMax : 1,
    keepAlive: true,
    idleTimeoutMillis: 30_000,
    connectionTimeoutMillis: statementTimeoutMs,
    query_timeout: statementTimeoutMs,
    statement_timeout: statementTimeoutMs,
    // A projector that is cut off in mid-transaction must not keep the row of the lease locked.
    idle_in_transaction_session_timeout: statementTimeoutMs,
    application_name: 'cybermesh',
  };
  const servers = openServers(config, settings.onError);
  const connect = (): Promise<Connection> => servers.connect();
  const { transaction, retries } = transactions(connect, settings.retriesMax);

  const query = (text: string, values: readonly unknown[] = []): Promise<pg.QueryResult> =>
    connected(connect, (client, lost) =>
      client.query(text, [...values]).catch((error: Error) => {
        lost(error);
        throw error;
      }),
    );
  const close = async (): Promise<void> => {
    await servers.end();
    await embedded?.close();
  };
  try {
    await migrate({ query, transaction });
  } catch (error) {
    await close();
    throw error;
  }
  if (embedded === undefined) return { transaction, query, retries, isDead: () => false, close };
  const { isDead } = embedded;
  return { transaction: withCheckpoints(transaction, query), query, retries, isDead, close };
};
