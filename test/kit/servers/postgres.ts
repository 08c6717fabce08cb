/**
 * A real PostgreSQL from Debian, in a temporary folder and on a free port, which a test can stop, kill and restart. It refuses to
 * run as root, so under root it runs as the user `postgres`.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { chownSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import type { DatabaseSettings } from '#actors/persistence/database.ts';
import { freePort } from '../machine/ports.ts';
import { programOf } from '../machine/programs.ts';
import { run } from '../machine/shell.ts';
import { madeOnce } from '../test-run/once.ts';
import { PATIENCE_MS } from '../test-run/patience.ts';
import { selfSigned } from './certificates.ts';

/** The suffix for the names of tests that need PostgreSQL. */
export const NEEDS_POSTGRES = '(needs postgres)';
export const hasPostgres =
  process.platform === 'linux' &&
  ['postgres', 'initdb'].every((program) => programOf(program) !== undefined);

export type PostgresServer = {
  readonly port: number;
  /** With user and password. */
  readonly url: string;
  readonly password: string;
  /** The server's self-signed certificate (PEM file), which clients also use as the CA. */
  readonly certificate: string;
  readonly settings: DatabaseSettings;
  /** Removes every table. */
  readonly wipe: () => Promise<void>;
  /** Runs one statement as its superuser, in the database of the tests or another. */
  readonly execute: (sql: string, database?: string) => Promise<pg.QueryResult>;
  /** An orderly stop, which ends every session at once. */
  readonly down: () => Promise<void>;
  /** Sends SIGKILL to the postmaster. Its child processes then exit by themselves. */
  readonly kill: () => Promise<void>;
  readonly up: () => Promise<void>;
  /** Ends the server and removes its folder. */
  readonly close: () => Promise<void>;
};

const USER = 'cybermesh';

type Owner = { readonly uid?: number; readonly gid?: number };

/** The server refuses to run as root. */
const owner = (): Owner => {
  if (process.getuid?.() !== 0) return {};
  const line = readFileSync('/etc/passwd', 'utf8')
    .split('\n')
    .find((one) => one.startsWith('postgres:'));
  const [, , uid, gid] = line?.split(':') ?? [];
  if (uid === undefined) throw new Error('there is no user postgres');
  return { uid: Number(uid), gid: Number(gid) };
};

const PASSWORD = 'p w#1';

/** Runs initdb once for all servers of a test run. */
const newCluster = (as: Owner): Promise<string> =>
  madeOnce('postgres-cluster', async (folder) => {
    const secret = join(folder, 'password');
    writeFileSync(secret, PASSWORD, { mode: 0o600 });
    if (as.uid !== undefined) for (const one of [folder, secret]) chownSync(one, as.uid, as.gid!);
    const how = ['--no-sync', '--no-locale', '-E', 'UTF8', '-A', 'scram-sha-256'];
    const where = [`--pwfile=${secret}`, '-D', join(folder, 'data')];
    const options = { ...as, cwd: folder, stdio: 'pipe' } as const;
    execFileSync(programOf('initdb')!, [...how, '-U', USER, ...where], options);
  });

/** Copies initdb's data folder and adds a new certificate. */
const makeCluster = async (folder: string, as: Owner): Promise<void> => {
  const data = join(folder, 'data');
  // Preserve owners and modes, which the server checks.
  run('cp', '-a', join(await newCluster(as), 'data'), data);
  if (as.uid !== undefined) chownSync(folder, as.uid, as.gid!);
  execFileSync('openssl', selfSigned('server'), { ...as, cwd: data, stdio: 'pipe' });
};

const ended = (child: ChildProcess): Promise<unknown> =>
  child.exitCode !== null || child.signalCode !== null
    ? Promise.resolve()
    : new Promise((resolve) => child.once('exit', resolve));

/** fsync is off because tests only kill processes, and unsynced writes survive that. */
const SETTINGS = ['shared_buffers=32MB', 'max_connections=40', 'ssl=on', 'fsync=off'].flatMap(
  (one) => ['-c', one],
);

/** `parent` is where the server's folder is created, for example on a test's own disk. */
export const postgresServer = async (
  settings: Partial<DatabaseSettings> = {},
  parent = tmpdir(),
): Promise<PostgresServer> => {
  const folder = mkdtempSync(join(parent, 'cybermesh-postgres-'));
  const as = owner();
  const password = PASSWORD;
  await makeCluster(folder, as);
  const port = await freePort();
  const placeOf = (database: string): string =>
    `postgres://${USER}:${encodeURIComponent(password)}@127.0.0.1:${port}/${database}`;
  const flags = [
    ...['-D', join(folder, 'data'), '-p', String(port), '-k', folder, '-h', '127.0.0.1'],
    ...SETTINGS,
  ];
  let child: ChildProcess | undefined;
  let log = '';

  const execute: PostgresServer['execute'] = async (sql, database = 'postgres') => {
    const client = new pg.Client({ connectionString: placeOf(database) });
    client.on('error', () => undefined);
    try {
      await client.connect();
      return await client.query(sql);
    } finally {
      await client.end().catch(() => undefined);
    }
  };
  /** Retries, because after kill -9 the server refuses to start until all its old processes have exited. */
  const up = async (): Promise<void> => {
    for (const deadlineMs = performance.now() + PATIENCE_MS; ; await sleep(100)) {
      if (child === undefined || child.exitCode !== null) {
        child = spawn(programOf('postgres')!, flags, { ...as, cwd: folder, stdio: 'pipe' });
        child.stderr?.on('data', (text: Buffer) => {
          log = (log + text.toString()).slice(-4000);
        });
      }
      const answer = await execute('SELECT 1').catch((error: unknown) => error);
      if (!(answer instanceof Error)) return;
      if (performance.now() > deadlineMs) throw new Error(`PostgreSQL does not start: ${log}`);
    }
  };
  const end = (signal: 'SIGKILL' | 'SIGINT') => async (): Promise<void> => {
    if (child === undefined) return;
    child.kill(signal);
    await ended(child);
    child = undefined;
  };
  await up();
  const kill = end('SIGKILL');
  const url = placeOf('postgres');
  return {
    ...{ port, url, password, execute, up, kill, down: end('SIGINT') },
    certificate: join(folder, 'data', 'server.crt'),
    settings: {
      ...{ url, folder: '', connectionsMax: 4, statementTimeoutMs: 10_000, retriesMax: 8 },
      onError: () => {},
      ...settings,
    },
    wipe: async () => {
      await execute('DROP SCHEMA public CASCADE');
      await execute('CREATE SCHEMA public');
    },
    close: async () => {
      await kill();
      await sleep(200);
      rmSync(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 200 });
    },
  };
};
