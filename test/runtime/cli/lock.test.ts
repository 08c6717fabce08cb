import fs, { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { bornAt } from '#native/processes.ts';
import { takeLock } from '#runtime/cli/lock.ts';
import { launch, NODE, temporaryFolder } from '#test/kit/node/processes.ts';

const folders: (() => void)[] = [];
afterEach(() => {
  for (const remove of folders.splice(0)) remove();
});

const folder = (): string => {
  const made = temporaryFolder();
  folders.push(made.remove);
  return path.join(made.path, 'data');
};

const lockOf = (dataDir: string): string => path.join(dataDir, 'node.lock');

test('the lock names its holder and is gone after its release', () => {
  const dataDir = folder();
  const lock = takeLock(dataDir, 1234);
  if (!lock.ok) throw new Error(lock.error);
  expect(JSON.parse(readFileSync(lockOf(dataDir), 'utf8'))).toMatchObject({
    pid: process.pid,
    sinceMs: 1234,
  });
  lock.value.release();
  expect(existsSync(lockOf(dataDir))).toBe(false);
});

test('a second process is refused by name', () => {
  const dataDir = folder();
  expect(takeLock(dataDir, 0).ok).toBe(true);
  const second = takeLock(dataDir, 1);
  expect(second.ok ? '' : second.error).toContain(`${dataDir} is in use by process ${process.pid}`);
});

test('a folder is in use while its holder runs in another container, or its lock is removed', () => {
  const dataDir = folder();
  const lock = takeLock(dataDir, 0);
  if (!lock.ok) throw new Error(lock.error);
  const held = JSON.parse(readFileSync(lockOf(dataDir), 'utf8')) as object;
  writeFileSync(lockOf(dataDir), JSON.stringify({ ...held, pid: 1, bornAt: 'of another' }));
  expect(takeLock(dataDir, 1)).toMatchObject({
    error: expect.stringContaining('in use by process 1,'),
  });
  fs.rmSync(lockOf(dataDir));
  expect(takeLock(dataDir, 1).ok).toBe(false);
  lock.value.release();
  expect(takeLock(dataDir, 2).ok).toBe(true);
  // A forced stop releases twice, which must not free the folder of a successor.
  lock.value.release();
  expect(existsSync(lockOf(dataDir))).toBe(true);
});

test('the copy of a folder in use is refused as a copy, and a moved one as in use', () => {
  const [dataDir, copy] = [folder(), folder()];
  expect(takeLock(dataDir, 0).ok).toBe(true);
  fs.cpSync(dataDir, copy, { recursive: true });
  expect(takeLock(copy, 1)).toMatchObject({ error: expect.stringMatching(/is a copy.*remove/) });
  const moved = `${dataDir}-moved`;
  fs.renameSync(dataDir, moved);
  expect(takeLock(moved, 1)).toMatchObject({
    error: expect.stringContaining(`${moved} is in use`),
  });
});

test('the lock of a dead process is taken over', async () => {
  const dataDir = folder();
  const dead = launch(NODE, ['-e', '']);
  await dead.done;
  fs.mkdirSync(dataDir);
  const held = { pid: dead.child.pid, bornAt: '1', sinceMs: 0 };
  writeFileSync(lockOf(dataDir), JSON.stringify(held));
  expect(takeLock(dataDir, 1).ok).toBe(true);
});

test.runIf(process.platform === 'linux')(
  'so is that of a killed process for which its parent does not ask (needs Linux)',
  async () => {
    const dataDir = folder();
    fs.mkdirSync(dataDir);
    // After the exec, the parent never reaps its child.
    const parent = launch('sh', ['-c', 'sleep 900 & echo "child $!"; exec sleep 900']);
    onTestFinished(() => parent.signal('SIGKILL'));
    await parent.saw(/child \d+\n/);
    await expect.poll(() => readFileSync(`/proc/${parent.child.pid}/comm`, 'utf8')).toBe('sleep\n');
    const pid = Number(/\d+/.exec(parent.stdout())?.[0]);
    writeFileSync(lockOf(dataDir), JSON.stringify({ pid, bornAt: bornAt(pid), sinceMs: 0 }));
    expect(takeLock(dataDir, 1).ok).toBe(false);
    process.kill(pid, 'SIGKILL');
    await expect.poll(() => readFileSync(`/proc/${pid}/stat`, 'utf8')).toContain(') Z ');
    expect(takeLock(dataDir, 2).ok).toBe(true);
  },
);

test('a lock whose process id now belongs to somebody else is taken over', () => {
  const dataDir = folder();
  fs.mkdirSync(dataDir);
  const held = { pid: process.pid, bornAt: '1', sinceMs: 0 };
  writeFileSync(lockOf(dataDir), JSON.stringify(held));
  expect(takeLock(dataDir, 1).ok).toBe(process.platform === 'linux');
});

test.each([
  ['in the same boot', {}],
  ['after a boot that has renumbered the disks', { boot: 'earlier', folder: '1:1' }],
])('so is one whose process id belongs to a hidden process of another user, %s', (_, changed) => {
  const dataDir = folder();
  const lock = takeLock(dataDir, 0);
  if (!lock.ok) throw new Error(lock.error);
  const held = JSON.parse(readFileSync(lockOf(dataDir), 'utf8')) as object;
  lock.value.release();
  writeFileSync(lockOf(dataDir), JSON.stringify({ ...held, pid: 2 ** 22 + 1, ...changed }));
  // With ProtectProc=invisible such a process refuses signals, and /proc does not list it.
  const kill = vi.spyOn(process, 'kill').mockImplementation(() => {
    throw Object.assign(new Error('kill EPERM'), { code: 'EPERM' });
  });
  onTestFinished(() => kill.mockRestore());
  expect(takeLock(dataDir, 1)).toMatchObject({ ok: true });
});

test('a torn lock is taken over', () => {
  const dataDir = folder();
  fs.mkdirSync(dataDir);
  writeFileSync(lockOf(dataDir), '{"pid":');
  expect(takeLock(dataDir, 1).ok).toBe(true);
});

const DEAD = JSON.stringify({ pid: 2 ** 22 + 1, bornAt: '1', sinceMs: 0 });

/** A data folder as a process leaves it that crashes while it takes the lock. */
const crashedWith = (content: string) => {
  const dataDir = folder();
  const guard = `${lockOf(dataDir)}.takeover`;
  fs.mkdirSync(dataDir);
  writeFileSync(guard, content);
  return { dataDir, atMs: fs.statSync(guard).mtimeMs };
};

test('a process that died while it took the lock holds up nobody', () => {
  const { dataDir, atMs } = crashedWith(DEAD);
  expect(takeLock(dataDir, atMs).ok).toBe(true);
  expect(fs.readdirSync(dataDir)).toEqual(['node.lock']);
});

test.each([11_000, -11_000])(
  'a takeover that names no process blocks until the clock has moved by %i ms',
  (movedMs) => {
    const { dataDir, atMs } = crashedWith('');
    expect(takeLock(dataDir, atMs + 9000).ok).toBe(false);
    expect(takeLock(dataDir, atMs + movedMs).ok).toBe(true);
  },
);

test('a data folder that cannot be made is an error by name', () => {
  const lock = takeLock('/dev/null/data', 0);
  expect(lock.ok ? '' : lock.error).toBe(
    'the data folder /dev/null/data cannot be used: a part of its path is a file: give another node.dataDir (ENOTDIR)',
  );
  expect(takeLock('/dev/null', 0)).toMatchObject({
    error: expect.stringContaining('it is a file'),
  });
  expect(takeLock('/proc/cybermesh/data', 0)).toMatchObject({
    error: expect.stringContaining('it cannot be made'),
  });
});

test('of many processes that start at once over a stale lock, one gets it', async () => {
  const dataDir = folder();
  fs.mkdirSync(dataDir);
  writeFileSync(lockOf(dataDir), JSON.stringify({ pid: 2 ** 22 + 1, bornAt: '1', sinceMs: 0 }));
  const module = new URL('../../../runtime/cli/lock.ts', import.meta.url).href;
  const source = `const { takeLock } = await import(${JSON.stringify(module)});
    console.log(takeLock(${JSON.stringify(dataDir)}, Date.now()).ok);
    setInterval(() => {}, 1000);`;
  const contenders = Array.from({ length: 5 }, () =>
    launch(NODE, ['--input-type=module', '-e', source]),
  );
  // All stay alive until all have tried, because a dead winner's lock could be taken over.
  await Promise.all(contenders.map((one) => one.saw(/true|false/)));
  const winners = contenders.filter((one) => one.stdout().includes('true'));
  for (const one of contenders) one.signal('SIGKILL');
  await Promise.all(contenders.map((one) => one.done));
  expect(winners).toHaveLength(1);
});

test.each([
  ['in a new folder', folder],
  ['after a crash', () => crashedWith(DEAD).dataDir],
])('a lock that is created but not yet written is not taken over, %s', (_, make) => {
  const dataDir = make();
  const write = fs.writeFileSync;
  const taken: boolean[] = [];
  const restore = (): void => {
    writing.mockRestore();
    syncBuiltinESMExports();
  };
  const writing = vi.spyOn(fs, 'writeFileSync').mockImplementation((...given) => {
    if (existsSync(lockOf(dataDir))) {
      restore();
      taken.push(takeLock(dataDir, 0).ok);
    }
    write(...given);
  });
  onTestFinished(restore);
  syncBuiltinESMExports();
  taken.push(takeLock(dataDir, 0).ok);
  expect(taken).toEqual([false, true]);
});

test('an empty lock that a power cut left is taken over at once', () => {
  const dataDir = folder();
  fs.mkdirSync(dataDir);
  writeFileSync(lockOf(dataDir), '');
  expect(takeLock(dataDir, 1).ok).toBe(true);
});
