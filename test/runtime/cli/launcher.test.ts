import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { freePort } from '#test/kit/machine/ports.ts';
import { hasPrograms, olderNode } from '#test/kit/machine/programs.ts';
import { LAUNCHER, launch, NODE, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { isRoot } from '#test/kit/test-run/skips.ts';

const older = olderNode();
const withOlder = test.skipIf(older === undefined);

const made = temporaryFolder();
afterAll(made.remove);

/** A package with our launcher and this `main.ts`. */
const packageWith = (name: string, main: string): string => {
  const root = path.join(made.path, name);
  mkdirSync(path.join(root, 'runtime', 'bundle'), { recursive: true });
  mkdirSync(path.join(root, 'node_modules', '.bin'), { recursive: true });
  writeFileSync(path.join(root, 'package.json'), '{ "type": "module" }');
  copyFileSync(LAUNCHER, path.join(root, 'runtime', 'index.js'));
  const folder = path.join('runtime', 'bundle', 'folder.js');
  copyFileSync(path.join(ROOT, folder), path.join(root, folder));
  copyFileSync(path.join(ROOT, 'runtime', 'cli', 'stop-signals.ts'), path.join(root, 'signals.ts'));
  symlinkSync(NODE, path.join(root, 'node_modules', '.bin', 'node'));
  writeFileSync(path.join(root, 'runtime', 'main.ts'), main);
  return path.join(root, 'runtime');
};

const signalsIn = (drainMs: number): string => `import { onStopSignals } from '../signals.ts';
let heard = 0;
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => console.log('heard', ++heard));
onStopSignals({
  drain: (name) => { console.log('drain', name); setTimeout(() => process.exit(5), ${drainMs}); },
  force: () => process.exit(9),
});
setInterval(() => {}, 1000);
console.log('up', process.pid, process.versions.node.split('.')[0]);
`;

const isAlive = (pid: number): boolean => {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
};

withOlder(
  'an older Node goes on in the pinned one, with arguments and exit code kept (needs an older Node)',
  async () => {
    const main =
      'console.log(process.versions.node.split(".")[0], process.argv.slice(2).join()); process.exit(78);';
    const done = await launch(older!, [packageWith('exit', main), 'a', '-o', 'json']).done;
    expect(done).toMatchObject({ code: 78, stdout: '24 a,-o,json\n', stderr: '' });
  },
);

withOlder(
  'a pinned Node without its loader is not taken for a missing one (needs an older Node)',
  async () => {
    const folder = packageWith('musl', '');
    const pinned = path.join(folder, '../node_modules/.bin/node');
    rmSync(pinned);
    expect((await launch(older!, [folder]).done).stderr).toContain('Run "npm ci" first');
    // The kernel reports a missing interpreter as it reports a missing loader of glibc.
    writeFileSync(pinned, '#!/absent/ld-linux.so\n', { mode: 0o755 });
    expect(await launch(older!, [folder]).done).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/needs glibc.*Alpine/),
    });
  },
);

withOlder('the port of --inspect goes to the pinned Node (needs an older Node)', async () => {
  const folder = packageWith('inspect', 'console.log((await import("node:inspector")).url());');
  const address = `127.0.0.1:${await freePort()}`;
  const flag = `--inspect=${address}`;
  const env = { ...process.env, NODE_OPTIONS: flag };
  expect((await launch(older!, [flag, folder]).done).stdout).toContain(address);
  expect((await launch(older!, [folder], { env }).done).stdout).toContain(address);
});

withOlder('a death by signal is passed on (needs an older Node)', async () => {
  const folder = packageWith(
    'death',
    'process.kill(process.pid, "SIGKILL"); setTimeout(() => {}, 9999);',
  );
  expect(await launch(older!, [folder]).done).toMatchObject({ code: null, signal: 'SIGKILL' });
});

const canContain = isRoot && hasPrograms('unshare');
/** Runs a program as the first process of a container, which ignores the signals that it sends to itself. */
const asFirst = (...words: string[]) => launch('unshare', ['--pid', '--kill-child', ...words]);

test.skipIf(!canContain || older === undefined)(
  'in a container that death is no success (needs root, unshare, an older Node)',
  async () => {
    const folder = packageWith('contained', 'process.kill(process.pid, "SIGKILL");');
    expect((await asFirst(older!, folder).done).code).toBe(137);
  },
);

test.skipIf(!canContain)(
  'the first process of a container ends although a native call does not (needs root, unshare)',
  async () => {
    const source = `import { leave } from ${JSON.stringify(`${ROOT}/runtime/cli/leave.ts`)};
      let times = 0;
      await leave(1, () => ['sleeper'], 0, () => ++times > 1 && process.exit(2));`;
    const done = await asFirst(NODE, '--input-type=module', '-e', source).done;
    expect(done.code).toBe(137);
  },
);

withOlder('Ctrl-C reaches parent and child, and counts once (needs an older Node)', async () => {
  const run = launch(older!, [packageWith('both', signalsIn(3000))]);
  await run.saw(/up \d+ 24/);
  run.signal('SIGINT');
  await run.saw(/drain SIGINT/);
  // The child gets SIGINT from both the terminal and its parent, but two pending signals may be merged into one.
  process.kill(Number(/up (\d+)/.exec(run.stdout())![1]), 'SIGINT');
  const done = await run.done;
  expect(done.stdout).toMatch(/heard [23]/);
  expect(done.code).toBe(5);
});

withOlder('a second Ctrl-C forces (needs an older Node)', async () => {
  const run = launch(older!, [packageWith('force', signalsIn(600_000))]);
  await run.saw(/up \d+ 24/);
  run.signal('SIGINT');
  await run.saw(/drain SIGINT/);
  await new Promise((resolve) => setTimeout(resolve, 550));
  run.signal('SIGINT');
  expect((await run.done).code).toBe(9);
});

withOlder('a signal to the launcher alone is forwarded (needs an older Node)', async () => {
  const run = launch(older!, [packageWith('alone', signalsIn(100))]);
  await run.saw(/up \d+ 24/);
  process.kill(run.child.pid!, 'SIGTERM');
  const done = await run.done;
  expect(done.stdout).toContain('drain SIGTERM');
  expect(done.code).toBe(5);
});

// The test after this one has a `main.ts` of its own, so it shows only the launcher's half.
test('the entry point ends as soon as the channel to its launcher closes', async () => {
  const staying = 'data:text/javascript,process.exit = () => setInterval(() => {}, 1000)';
  const main = path.join(ROOT, 'runtime', 'main.ts');
  const child = spawn(NODE, ['--import', staying, main, 'version'], {
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    env: { ...process.env, PINNED_NODE: NODE },
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout!, 'data');
  child.disconnect();
  await expect.poll(() => child.signalCode).toBe('SIGKILL');
});

withOlder('a killed launcher takes its child along (needs an older Node)', async () => {
  const run = launch(older!, [path.dirname(LAUNCHER), 'version']);
  expect((await run.done).code).toBe(0);
  const main = `const kept = process.env.PINNED_NODE !== undefined && process.channel !== undefined;
${'process.on("disconnect", () => process.kill(process.pid, "SIGKILL")); process.channel.unref();'}
setInterval(() => {}, 1000);
console.log('up', process.pid, kept);
`;
  const orphan = launch(older!, [packageWith('orphan', main)]);
  await orphan.saw(/up \d+ true/);
  const pid = Number(/up (\d+)/.exec(orphan.stdout())![1]);
  process.kill(orphan.child.pid!, 'SIGKILL');
  await expect.poll(() => isAlive(pid)).toBe(false);
});

test('a recent Node goes on in the same process', async () => {
  const folder = packageWith('same', 'console.log(process.pid); process.exit(3);');
  const run = launch(NODE, [folder]);
  expect(await run.done).toMatchObject({ code: 3, stdout: `${run.child.pid}\n` });
});

test('SIGUSR1 opens no debugger and does not end the process', async () => {
  // Node opens the debugger from another thread, so the start of a worker gives that thread its turn.
  const main = `import { once } from 'node:events';
import { url } from 'node:inspector';
import { Worker } from 'node:worker_threads';
process.kill(process.pid, 'SIGUSR1');
await once(new Worker('', { eval: true }), 'exit');
console.log(url());
`;
  const done = await launch(NODE, ['--inspect-port=0', packageWith('rotated', main)]).done;
  expect(done).toMatchObject({ code: 0, stdout: 'undefined\n', stderr: '' });
});
