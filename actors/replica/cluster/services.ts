/** Starts a broker and a database for a cluster if none are given. They stop with the cluster. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { makeFolder } from '#native/folders.ts';
import { pause } from '#native/pause.ts';
import { isRunning } from '#native/processes.ts';
import { err, ok, type Result } from '#proto/result.ts';

export type Service<T> = { readonly value: T; readonly stop: () => Promise<void> };
type Say = (text: string) => void;

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
/** The address on which `npm run kafka` and most development brokers listen. */
const HERE = { host: '127.0.0.1', port: 9092 } as const;
/** The timeout is long because the first run downloads Kafka. */
const BROKER_MS = 300_000;
const DATABASE_MS = 60_000;
/** Debian has a folder here for each major version of PostgreSQL. */
const POSTGRES_VERSIONS = '/usr/lib/postgresql';
const STOP_MS = 20_000;
const INTERRUPTED = 'the start was interrupted';
const HINT = 'use --database postgres://user@host/database';
const ADDRESS = /\b(?:127\.0\.0\.1|localhost):\d{2,5}\b/;

const ended = (child: ChildProcess): boolean =>
  child.exitCode !== null || child.signalCode !== null;

/**
 * Has a shell send `signal` to the child's process group when this process ends first. The shell waits for the end of its input, which
 * the kernel closes even after SIGKILL, when no handler of this process runs.
 */
const tieToUs = (child: ChildProcess, signal: NodeJS.Signals): void => {
  if (child.pid === undefined) return;
  const script = `read line; kill -s ${signal.replace('SIG', '')} -- -${child.pid}`;
  const watcher = spawn('/bin/sh', ['-c', script], {
    cwd: '/',
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  child.once('exit', () => watcher.kill('SIGKILL'));
};

/** Returns the function that stops a detached child. The child also gets `signal` if this process ends first. */
const stopperOf = (child: ChildProcess, signal: NodeJS.Signals): (() => Promise<void>) => {
  // The signal goes to the whole process group, so that the children of npm or the server stop too.
  const tell = (name: NodeJS.Signals): void => {
    try {
      process.kill(-(child.pid as number), name);
    } catch {
      // The process has already exited.
    }
  };
  tieToUs(child, signal);
  const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  return async () => {
    if (ended(child)) return;
    tell(signal);
    const timer = setTimeout(() => tell('SIGKILL'), STOP_MS);
    await gone;
    clearTimeout(timer);
  };
};

const hasScript = (name: string): boolean => {
  const manifest = JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8')) as {
    readonly scripts?: { readonly [name: string]: string };
  };
  const program = manifest.scripts?.[name]?.split(' ').at(-1);
  // The published package lists the script but does not contain its file.
  return program !== undefined && existsSync(path.join(ROOT, program));
};

const isOpen = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ host, port, timeout: 1000 });
    const give = (open: boolean): void => {
      socket.destroy();
      resolve(open);
    };
    socket.once('connect', () => give(true));
    socket.once('error', () => give(false));
    socket.once('timeout', () => give(false));
  });

/** Uses the broker that already runs on this machine, or else starts one with `npm run kafka`. */
export const startBroker = async (
  say: Say,
  wish: AbortSignal,
): Promise<Result<Service<string>, string>> => {
  if (await isOpen(HERE.host, HERE.port)) {
    return ok({ value: `${HERE.host}:${HERE.port}`, stop: async () => undefined });
  }
  return hasScript('kafka')
    ? runBroker(say, wish)
    : err('no broker is given: use --brokers host:port');
};

/** Runs `npm run kafka`, and takes the first address in its output as the broker's address. Gives up when `wish` aborts. */
export const runBroker = async (
  say: Say,
  wish: AbortSignal,
): Promise<Result<Service<string>, string>> => {
  if (wish.aborted) return err(INTERRUPTED);
  const child = spawn('npm', ['run', '--silent', 'kafka'], {
    cwd: ROOT,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const stop = stopperOf(child, 'SIGTERM');
  const started = await new Promise<Result<Service<string>, string>>((resolve) => {
    const timer = setTimeout(() => {
      resolve(err(`the broker is not there after ${BROKER_MS / 1000} s; or use --brokers`));
    }, BROKER_MS);
    const give = (result: Result<Service<string>, string>): void => {
      clearTimeout(timer);
      resolve(result);
    };
    const hear = (line: string): void => {
      say(line);
      const address = ADDRESS.exec(line)?.[0];
      if (address !== undefined) {
        give(ok({ value: address, stop }));
      }
    };
    createInterface({ input: child.stdout }).on('line', hear);
    createInterface({ input: child.stderr }).on('line', say);
    child.once('error', (fault) => give(err(`npm run kafka: ${fault.message}`)));
    child.once('exit', () => give(err('the broker ended: use --brokers host:port')));
    wish.addEventListener('abort', () => give(err(INTERRUPTED)));
  });
  if (!started.ok) await stop();
  return started;
};

const versionFile = (folder: string): string => path.join(folder, 'data', 'PG_VERSION');

/** Finds the programs of the PostgreSQL that made the database, because no other version opens it. A new database gets the newest. */
const postgresBin = (installed: string, folder: string): Result<string, string> => {
  const binOf = (version: string): string => path.join(installed, version, 'bin');
  const versions = (existsSync(installed) ? readdirSync(installed) : [])
    .filter((one) => existsSync(path.join(binOf(one), 'initdb')))
    .sort((a, b) => Number(b) - Number(a));
  const [newest] = versions;
  if (newest === undefined)
    return err(`no database is given, and PostgreSQL is not installed: ${HINT}`);
  if (!existsSync(versionFile(folder))) return ok(binOf(newest));
  const made = readFileSync(versionFile(folder), 'utf8').trim();
  if (versions.includes(made)) return ok(binOf(made));
  const remedy =
    'install it, or remove that folder, and the database is filled again from the chain';
  return err(`${folder} was made by PostgreSQL ${made}, which is not installed: ${remedy}`);
};

type Owner = { readonly uid?: number; readonly gid?: number };

/** PostgreSQL refuses to run as root, so root runs it as the user `postgres`. */
const owner = (): Owner => {
  if (process.getuid?.() !== 0) return {};
  const lines = readFileSync('/etc/passwd', 'utf8').split('\n');
  const [, , uid, gid] = lines.find((one) => one.startsWith('postgres:'))?.split(':') ?? [];
  return uid === undefined ? {} : { uid: Number(uid), gid: Number(gid) };
};

const answers = async (url: string): Promise<boolean> => {
  const client = new pg.Client({ connectionString: url, connectionTimeoutMillis: 2000 });
  try {
    await client.connect();
    await client.end();
    return true;
  } catch {
    return false;
  }
};

/** Returns the topmost folder on the path that the user may not enter. The kernel is asked, so that groups and ACLs count. */
const closedOn = (folder: string, as: Owner): string | undefined => {
  if (as.uid === undefined || folder === path.dirname(folder)) return undefined;
  if (spawnSync('test', ['-x', folder], { ...as, cwd: '/' }).status !== 1) return undefined;
  return closedOn(path.dirname(folder), as) ?? (existsSync(folder) ? folder : undefined);
};

const cluster = (bin: string, folder: string, as: Owner): void => {
  if (existsSync(versionFile(folder))) return;
  makeFolder(folder);
  if (as.uid !== undefined && as.gid !== undefined) {
    chownSync(folder, as.uid, as.gid);
    // The parent folder is private. The server must be able to traverse it to reach its own folder, but not to list it.
    chmodSync(path.dirname(folder), 0o711);
  }
  const how = ['--no-locale', '-E', 'UTF8', '-A', 'trust', '-U', 'cybermesh'];
  const options = { ...as, cwd: '/', stdio: 'pipe' } as const;
  execFileSync(path.join(bin, 'initdb'), [...how, '-D', path.join(folder, 'data')], options);
};

const socketSetting = (folder: string): string => `unix_socket_directories=${folder}`;

/**
 * Stops the server of an earlier cluster, which may still be shutting down. It would answer in place of ours, and then vanish or
 * run for good. The lock of the cluster's folder proves that nobody uses it.
 */
const stopLeftover = async (folder: string, wish: AbortSignal): Promise<void> => {
  let pid: number;
  try {
    pid = Number.parseInt(readFileSync(path.join(folder, 'data', 'postmaster.pid'), 'utf8'), 10);
    // After a power failure the file names a process that has nothing to do with us.
    const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
    if (!words.includes(socketSetting(folder))) return;
    process.kill(pid, 'SIGINT');
  } catch {
    return; // No server runs.
  }
  const deadline = performance.now() + STOP_MS;
  while (isRunning(pid) && performance.now() < deadline && !wish.aborted) await pause(50, wish);
};

/** Starts a private PostgreSQL server in `folder`. It listens only on a Unix socket in that folder. Gives up when `wish` aborts. */
export const startDatabase = async (
  folder: string,
  wish: AbortSignal,
  installed: string = POSTGRES_VERSIONS,
): Promise<Result<Service<string>, string>> => {
  const found = postgresBin(installed, folder);
  if (!found.ok) return found;
  const bin = found.value;
  const as = owner();
  // The folders above the cluster's are not ours to open: `./data` may hold the keys of another node.
  const closed = closedOn(path.dirname(path.dirname(folder)), as);
  if (closed !== undefined) {
    return err(
      `root runs PostgreSQL as the user postgres, who may not enter ${closed}: use a folder such as --data /var/lib/cybermesh-cluster, or ${HINT}`,
    );
  }
  try {
    cluster(bin, folder, as);
  } catch (fault) {
    return err(`PostgreSQL cannot be set up in ${folder}: ${(fault as Error).message}; ${HINT}`);
  }
  await stopLeftover(folder, wish);
  const logFile = path.join(folder, 'postgres.log');
  const log = openSync(logFile, 'a', 0o600);
  const settings = ['-c', 'listen_addresses=', '-c', socketSetting(folder)];
  const child = spawn(path.join(bin, 'postgres'), ['-D', path.join(folder, 'data'), ...settings], {
    ...as,
    cwd: '/',
    stdio: ['ignore', log, log],
    detached: true,
  });
  closeSync(log);
  const url = `postgres://cybermesh@localhost/postgres?host=${encodeURIComponent(folder)}`;
  const deadline = performance.now() + DATABASE_MS;
  // SIGINT is PostgreSQL's fast shutdown: it does not wait for its clients.
  const stop = stopperOf(child, 'SIGINT');
  while (performance.now() < deadline && !ended(child) && !wish.aborted) {
    if (await answers(url)) return ok({ value: url, stop });
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  await stop();
  if (wish.aborted) return err(INTERRUPTED);
  return err(`PostgreSQL does not start, see ${logFile}; or ${HINT}`);
};
