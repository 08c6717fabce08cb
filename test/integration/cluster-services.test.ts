/** The broker and the database that `cluster` starts have process groups of their own, which no Ctrl-C reaches. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDatabase } from '#actors/replica/cluster/services.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { hasPostgres, NEEDS_POSTGRES } from '#test/kit/servers/postgres.ts';

/** A temporary folder, and the path of a service's pid file in it. */
const placeOf = (name: string) => {
  const folder = temporaryFolder('services-');
  const pidFile = path.join(folder.path, name);
  const isRunning = (): boolean => existsSync(pidFile);
  onTestFinished(async () => {
    if (isRunning()) process.kill(Number.parseInt(readFileSync(pidFile, 'utf8'), 10));
    await expect.poll(isRunning).toBe(false);
    folder.remove();
  });
  return { folder: folder.path, isRunning };
};

test.skipIf(!hasPostgres)(
  `Ctrl-C stops a database that is still awaited ${NEEDS_POSTGRES}`,
  async () => {
    const { folder, isRunning } = placeOf('postgres/data/postmaster.pid');
    const made = await startDatabase(path.join(folder, 'postgres'), new AbortController().signal);
    if (!made.ok) throw new Error(made.error);
    await made.value.stop();
    // The server lets nobody in, so the cluster keeps waiting for it.
    writeFileSync(path.join(folder, 'postgres/data/pg_hba.conf'), 'local all all reject\n');
    const args = ['cluster', '--data', folder, '--brokers', `127.0.0.1:${await freePort()}`];
    const child = spawn(process.execPath, ['runtime/index.js', ...args], {
      cwd: ROOT,
      stdio: 'ignore',
    });
    const ended = once(child, 'exit');
    await expect.poll(() => isRunning() || child.exitCode !== null).toBe(true);
    child.kill('SIGINT');
    const [code] = await ended;
    expect({ code, isRunning: isRunning() }).toEqual({ code: 0, isRunning: false });
  },
);

test.skipIf(!hasPostgres)(
  `a database is opened by the PostgreSQL that made it, although a newer one is installed ${NEEDS_POSTGRES}`,
  async () => {
    const { folder } = placeOf('postgres/data/postmaster.pid');
    const [home, installed] = [path.join(folder, 'postgres'), path.join(folder, 'installed')];
    const { signal } = new AbortController();
    const made = await startDatabase(home, signal);
    if (!made.ok) throw new Error(made.error);
    await made.value.stop();
    const version = readFileSync(path.join(home, 'data/PG_VERSION'), 'utf8').trim();
    // Like a real newer server, this one refuses the folder.
    mkdirSync(path.join(installed, '99/bin'), { recursive: true });
    for (const program of ['initdb', 'postgres']) {
      symlinkSync('/bin/false', path.join(installed, '99/bin', program));
    }
    const without = await startDatabase(home, signal, installed);
    symlinkSync(`/usr/lib/postgresql/${version}`, path.join(installed, version));
    const beside = await startDatabase(home, signal, installed);
    if (!beside.ok) throw new Error(beside.error);
    await beside.value.stop();
    expect(without).toEqual({
      ok: false,
      error: expect.stringContaining(`was made by PostgreSQL ${version}, which is not installed`),
    });
  },
);

test.skipIf(!hasPostgres)(
  `a database that an earlier cluster has left running ends with the next one ${NEEDS_POSTGRES}`,
  async () => {
    const { folder, isRunning } = placeOf('postgres/data/postmaster.pid');
    const start = () => startDatabase(path.join(folder, 'postgres'), new AbortController().signal);
    expect(await start()).toMatchObject({ ok: true });
    const next = await start();
    if (!next.ok) throw new Error(next.error);
    await next.value.stop();
    expect(isRunning()).toBe(false);
  },
);

test.for([
  ['is interrupted', 'wish.abort()', [0, null]],
  ['exits at once', 'process.exit()', [0, null]],
  ['is killed', "process.kill(process.pid, 'SIGKILL')", [null, 'SIGKILL']],
] as const)(
  'a broker that is still starting stops when the cluster %s',
  async ([, action, end]) => {
    const { folder, isRunning } = placeOf('npm.pid');
    const npm = `#!/bin/sh
    trap 'rm "$0.pid"; exit' TERM
    echo $$ > "$0.pid"
    echo starting
    exec 2> /dev/null
    while true; do sleep 1; done`;
    writeFileSync(path.join(folder, 'npm'), npm, { mode: 0o755 });
    const script = `
    import { runBroker } from '#actors/replica/cluster/services.ts';
    const wish = new AbortController();
    await runBroker(() => ${action}, wish.signal);
    process.exitCode = wish.signal.aborted ? 0 : 1;`;
    const env = { ...process.env, PATH: `${folder}:${process.env.PATH}` };
    const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
      cwd: ROOT,
      env,
    });
    expect(await once(child, 'exit')).toEqual(end);
    await expect.poll(isRunning).toBe(false);
  },
);

test.skipIf(!hasPostgres)(
  `a database below a private folder starts, or root is told which folder keeps it out ${NEEDS_POSTGRES}`,
  async () => {
    const { folder } = placeOf('cluster/postgres/data/postmaster.pid');
    const start = () =>
      startDatabase(path.join(folder, 'cluster/postgres'), new AbortController().signal);
    if (process.getuid?.() === 0) {
      const error = expect.stringContaining(`who may not enter ${folder}: `);
      expect(await start()).toEqual({ ok: false, error });
      chmodSync(folder, 0o711);
    }
    const made = await start();
    if (made.ok) await made.value.stop();
    expect(made).toMatchObject({ ok: true });
  },
);
