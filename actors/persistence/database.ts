/**
 * The SQL database behind one `pg` pool: a server by its URL, or PGlite (PostgreSQL as WebAssembly) in
 * this thread behind a socket, so that every statement goes the same way. PGlite does not fsync: it holds
 * only what the chain can rebuild.
 */
import pg from 'pg';
import { faultCode, passwordIn } from '#native/postgres.ts';
import { MIGRATIONS } from './migrations.ts';
import { openServers } from './servers.ts';

/** Within the folder of the actor: the embedded database. */
export const EMBEDDED_FOLDER = 'pglite';

export type Client = Pick<pg.ClientBase, 'query'>;

export type Work<T> = (client: Client) => Promise<T>;

export type Database = {
  /**
   * SERIALIZABLE; the whole of `work` is retried on 40001 and 40P01, so it must have no other effect. Where the
   * connection breaks at the COMMIT, nobody knows whether it counts: `look` then looks by key for what `work`
   * would have written, and gives its result, or undefined where there is none of it and it has to be repeated.
   */
  transaction<T>(work: Work<T>, look?: Work<T | undefined>): Promise<T>;
  query(text: string, values?: readonly unknown[]): Promise<pg.QueryResult>;
  readonly retries: () => number;
  /** It answers nothing any more and has to be opened anew: the embedded one after its PANIC. */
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
  /** Nobody waits for the database any more: a new embedded one is not made to its end. */
  readonly signal?: AbortSignal;
};

const RETRYABLE = new Set(['40001', '40P01']);
/** A server that takes no writes. A hot standby gives the second code for SERIALIZABLE. */
const READ_ONLY = new Set(['25006', '0A000']);
const RETRY_FIRST_MS = 5;

/** At a COMMIT: the server may have carried it out. */
const isUnknown = (error: unknown): boolean => {
  // What the server has not said is a broken connection or a deadline.
  if (!(error instanceof pg.DatabaseError)) return true;
  const { code = '' } = error;
  return code === '40003' || code.startsWith('08') || code.startsWith('57');
};

/** Whether a transaction counts is not known; `cause` is what the connection said. */
class OutcomeUnknownError extends Error {}

/** Exponential with full jitter: colliding writers must not meet again. */
const backOff = (attempt: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, Math.random() * RETRY_FIRST_MS * 2 ** attempt));

/** A connection of a pool; released with an error it is thrown away. */
export type Connection = Client & {
  release(broken?: Error): void;
  on(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
};

/** Uses one connection; what breaks it is thrown away with it. */
const connected = async <T>(
  connect: () => Promise<Connection>,
  use: (client: Client, lost: (error: Error) => void) => Promise<T>,
): Promise<T> => {
  const client = await connect();
  let broken: Error | undefined;
  // A lost connection is an event besides the failure of the query; unheard it would end the thread.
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
      // After a failover only a new connection finds the primary, and one that is in use is never closed for being idle.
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
  /** What an unanswered COMMIT has left behind; undefined: nothing. Rejects where that cannot be looked up. */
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
        if (!isLost && !RETRYABLE.has(faultCode(error))) throw error;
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

/** What two that migrate at once do to each other, IF NOT EXISTS or not: unique names, types, tuples. */
const MIGRATION_RACES = new Set(['23505', '42P07', '42710', '40001', '40P01', 'XX000']);
const MIGRATION_TRIES = 8;

/**
 * Several may migrate at once. Whoever loses a race repeats the one statement, which then finds the winner's work done:
 * a race costs one repetition, however many statements there are.
 */
export const migrate = async (query: Database['query']): Promise<void> => {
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
  for (const { version, statements } of MIGRATIONS) {
    if (applied.has(version)) continue;
    for (const statement of statements) await settle(statement);
    await settle(
      'INSERT INTO schema_migrations VALUES ($1, now()) ON CONFLICT (version) DO NOTHING',
      [version],
    );
  }
};

/** What a pool makes its connections of: each reads the password anew, so that a file that was changed needs no restart. */
const clientWith = (passwordFile: string): typeof pg.Client =>
  class extends pg.Client {
    constructor(config?: string | pg.ClientConfig) {
      super(config);
      // The one in the URL, or none, would win over an option of this name.
      Object.assign(this, { password: () => passwordIn(passwordFile) });
    }
  };

/** Whoever has a server loads none of it. */
const embeddedIn = async (folder: string, signal: AbortSignal | undefined) =>
  (await import('./embedded-server.ts')).startEmbedded(folder, signal);

/** Opens, migrates and returns the database; rejects when it cannot be reached or migrated. */
export const openDatabase = async (settings: DatabaseSettings): Promise<Database> => {
  const { url, folder, signal, statementTimeoutMs, passwordFile } = settings;
  const embedded = url === 'embedded' ? await embeddedIn(folder, signal) : undefined;
  const config: pg.PoolConfig = {
    ...(embedded === undefined ? { connectionString: url } : embedded.pool),
    ...(passwordFile === undefined ? {} : { Client: clientWith(passwordFile) }),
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
    await migrate(query);
  } catch (error) {
    await close();
    throw error;
  }
  return { transaction, query, retries, isDead: embedded?.isDead ?? (() => false), close };
};
