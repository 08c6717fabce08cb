/** PGlite as a server on a Unix socket that only this user can open. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PGlite } from '@electric-sql/pglite';
import { PGLiteSocketServer } from '@electric-sql/pglite-socket';
import { faultCode } from '#native/postgres.ts';
import { compileOnce, START_PARAMETERS } from './embedded-settings.ts';
import { SYNCED_PARAMETERS, syncing } from './embedded-sync.ts';
import { layNewDatabase } from './new-database.ts';

/** The exit status with which PostgreSQL abandons a failed statement and continues with the next one. */
const LONG_JUMP = 100;
const ENDED = 'the embedded database has ended';

const isLongJump = (fault: unknown): boolean =>
  typeof fault === 'object' && fault !== null && 'status' in fault && fault.status === LONG_JUMP;

/**
 * PGlite keeps passing the rest of a message to PostgreSQL, whatever the outcome. After a PANIC,
 * such as a failed write to the log, it loops for ever and blocks its thread. This subclass stops
 * calling PostgreSQL after a PANIC and closes its files.
 */
class Postgres extends PGlite {
  isDead = false;
  /** Is called after a PANIC, once the final error message is being sent. */
  died: () => void = () => {};
  private isGuarded = false;

  override execProtocolRawSync(message: Uint8Array): Uint8Array {
    if (this.isDead) throw new Error(ENDED);
    if (!this.isGuarded) this.guard();
    try {
      return super.execProtocolRawSync(message);
    } catch (fault) {
      if (!this.isDead) throw fault;
      const { FS } = this.Module;
      for (const open of FS.streams) if (open) FS.close(open);
      setImmediate(() => this.died());
      return new Uint8Array(0);
    }
  }

  /** A dead database reports no transaction, because it could not roll one back. */
  override isInTransaction(): boolean {
    return !this.isDead && super.isInTransaction();
  }

  /** Wraps the PostgreSQL functions that the base class calls for a message. */
  private guard(): void {
    this.isGuarded = true;
    const { Module } = this;
    const watched = (work: () => void) => (): void => {
      try {
        work();
      } catch (fault) {
        this.isDead ||= !isLongJump(fault);
        throw fault;
      }
    };
    const unlessDead = (work: () => void) => (): void => {
      if (!this.isDead) work();
    };
    const { stackRestore } = Module;
    Module._PostgresMainLoopOnce = watched(Module._PostgresMainLoopOnce);
    Module._PostgresMainLongJmp = watched(Module._PostgresMainLongJmp);
    // The base class calls this after it catches an error. Throwing another error here is the only way out of its loop.
    Module.stackRestore = (to) => {
      if (this.isDead) throw new Error(ENDED);
      return stackRestore(to);
    };
    Module._PostgresSendReadyForQueryIfNecessary = unlessDead(
      Module._PostgresSendReadyForQueryIfNecessary,
    );
    Module._pgl_pq_flush = unlessDead(Module._pgl_pq_flush);
  }
}

/** The error has no code, because the remedies for codes are those of a database server. */
const socketFault = (cause: unknown): Error => {
  const why = faultCode(cause);
  const remedy =
    why === 'EMFILE'
      ? 'raise the limit of open files'
      : 'set TMPDIR to a writable folder with a short path';
  return new Error(`its socket cannot be made in ${tmpdir()} (${why}); ${remedy}`, { cause });
};

const socketFolder = (): string => {
  try {
    return mkdtempSync(join(tmpdir(), 'cybermesh-sql-'));
  } catch (error) {
    throw socketFault(error);
  }
};

const serve = async (folder: string, sockets: string, signal: AbortSignal) => {
  if (!existsSync(folder)) await layNewDatabase(folder, signal);
  signal.throwIfAborted();
  compileOnce();
  const db = new Postgres(folder, {
    startParams: [...START_PARAMETERS, ...SYNCED_PARAMETERS],
    extensions: { syncing },
  });
  await db.waitReady;
  if (db.isDead) throw new Error(ENDED);
  const path = join(sockets, '.s.PGSQL.5432');
  const server = new PGLiteSocketServer({ db, path, maxConnections: 16 });
  // Stopping the server disconnects the clients that wait for an answer.
  db.died = () => void server.stop();
  const stop = async (): Promise<void> => {
    await server.stop();
    if (!db.isDead) await db.close();
  };
  try {
    await server.start();
  } catch (error) {
    await stop();
    throw socketFault(error);
  }
  return { isDead: () => db.isDead, stop };
};

/** Starts the server, and first creates the database if there is none. Rejects if `signal` aborts meanwhile. */
export const startEmbedded = async (folder: string, signal = new AbortController().signal) => {
  const sockets = socketFolder();
  const tidy = (): void => rmSync(sockets, { recursive: true, force: true });
  try {
    const { isDead, stop } = await serve(folder, sockets, signal);
    return {
      pool: { host: sockets, port: 5432, user: 'postgres', database: 'postgres', ssl: false },
      isDead,
      close: (): Promise<void> => stop().finally(tidy),
    };
  } catch (error) {
    tidy();
    throw error;
  }
};
