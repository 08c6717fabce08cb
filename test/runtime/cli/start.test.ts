import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readPrivateKey } from '#native/crypto.ts';
import { isRunning } from '#native/processes.ts';
import { main } from '#runtime/cli/dispatch.ts';
import { inWords } from '#runtime/cli/launch.ts';
import { controlPath } from '#runtime/control/control.ts';
import { serveCalls } from '#runtime/control/local-calls.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import {
  cybermesh,
  launch,
  launchCybermesh,
  ROOT,
  temporaryFolder,
} from '#test/kit/node/processes.ts';

const fixtures = path.join(ROOT, 'test', 'runtime', 'fixtures-start');
const actors = ['--actors', path.join(fixtures, 'actors')];
const made = temporaryFolder();
afterAll(made.remove);

let count = 0;
/** The arguments of a `start` command with a fresh data folder. */
const start = (file: string, ...more: string[]): { args: string[]; dataDir: string } => {
  const dataDir = path.join(made.path, `data-${count++}`);
  const args = ['start', path.join(fixtures, file), ...actors, `--set=node.dataDir=${dataDir}`];
  return { args: [...args, ...more], dataDir };
};

const hasScript = hasPrograms('script');

test('with --for it stops by itself, prints the report and exits 0', async () => {
  const { args, dataDir } = start('tick.yaml', '--for=3s');
  const done = await cybermesh(args);
  expect(done.code).toBe(0);
  expect(done.stdout).toContain('Stages');
  expect(done.stdout).toMatch(/ticker\s+\d\d+/);
  expect(existsSync(path.join(dataDir, 'node.lock'))).toBe(false);
  expect(existsSync(path.join(dataDir, 'prepared'))).toBe(true);
});

test('without a terminal each log line is JSON with level and actor, and hides secrets', async () => {
  const done = await cybermesh(start('tick.yaml', '--for=300ms', '-o', 'json').args);
  expect(JSON.parse(done.stdout)).toMatchObject({
    stages: { flows: 0 },
    deadLetters: { total: 0 },
  });
  const lines = done.stderr
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  for (const line of lines) {
    expect(line).toMatchObject({ level: expect.any(String), actor: expect.any(String) });
  }
  expect(lines.map((line) => line.actor)).toContain('ticker');
  expect(done.stderr).not.toContain('hunter2');
});

test('a finite source ends the run, however short it is, and warnings of actors are in the log', async () => {
  const more = ['-o', 'json', '--set=ticker.config.completeAfter=1'];
  const done = await cybermesh(start('tick.yaml', ...more).args);
  expect(done.code).toBe(0);
  expect(JSON.parse(done.stdout)).toHaveProperty('consensus');
  expect(done.stderr).toMatch(/"level":"warn".*ticker\.config\.completeAfter: one tick is little/);
});

test('a Ctrl-C that makes a preparation fail is a stop, not a failure', async () => {
  const done = await cybermesh(start('tick.yaml', '--set=node.name=interrupted').args);
  expect(done).toMatchObject({ code: 0, stderr: 'stopped: SIGINT\n' });
});

test('a run that an actor calls useless ends with its sentence and exit code 1', async () => {
  const done = await cybermesh(start('tick.yaml', '--set=ticker.config.failAfter=1').args);
  expect(done.code).toBe(1);
  expect(done.stderr).toContain('error: nothing of the source could be used');
});

test('Ctrl-C drains; while it drains a second one stops at once', async () => {
  const first = launchCybermesh(start('tick.yaml').args);
  await first.saw(/ticker is up/);
  first.signal('SIGINT');
  const drained = await first.done;
  expect(drained.stdout).toContain('ticker drains');
  expect(drained.code).toBe(0);
  const slow = ['ticker.config.drainMs=60000', 'ticker.shutdownMs=60000'];
  const phases = 'node.shutdown=[{ name: flows, deadlineMs: 60000 }]';
  const sets = [...slow, phases].map((one) => `--set=${one}`);
  const second = launchCybermesh(start('tick.yaml', ...sets).args);
  await second.saw(/ticker is up/);
  second.signal('SIGINT');
  await second.saw(/ticker drains/);
  await new Promise((resolve) => setTimeout(resolve, 550));
  second.signal('SIGINT');
  expect(await second.done).toMatchObject({ code: 1, stderr: expect.stringContaining('at once') });
});

test('Ctrl-C while it starts stops it at once: nobody waits for what would still come up', async () => {
  const run = launchCybermesh(start('tick.yaml', '--set=ticker.config.openMs=60000').args);
  await run.saw(/ticker opens/);
  run.signal('SIGINT');
  const { code, stdout } = await run.done;
  expect(stdout).toMatch(/stopping: SIGINT.*stopped in/s);
  expect(stdout).not.toContain('ticker is up');
  expect(code).toBe(0);
});

test.skipIf(process.platform !== 'linux')(
  'a native call that never returns keeps no process that was told to stop (needs Linux)',
  async () => {
    const run = launchCybermesh(start('sleep.yaml').args);
    await run.saw(/sleeper sleeps/);
    run.signal('SIGINT');
    const done = await run.done;
    expect(done.signal).toBe('SIGKILL');
    expect(done.stderr).toContain(
      'a native call of sleeper does not return: the process is killed',
    );
  },
);

test('a second process on the same data folder is refused by name; status and tree see the first', async () => {
  const { args, dataDir } = start('tick.yaml');
  const first = launchCybermesh(args);
  await first.saw(/ticker is up/);
  const second = await commandLine(...args);
  expect(second).toMatchObject({
    code: 1,
    err: expect.stringContaining(`${dataDir} is in use by`),
  });
  expect(second.err).toContain(`process ${first.child.pid}`);
  const status = await commandLine('status', '--data', dataDir, '-o', 'json');
  expect(JSON.parse(status.out)).toMatchObject({ pid: first.child.pid, state: 'running' });
  const tree = await commandLine('tree', '--data', dataDir);
  expect(tree.out).toContain('└─ ticker  running');
  first.signal('SIGTERM');
  expect((await first.done).code).toBe(0);
  const gone = await commandLine('status', '--data', dataDir);
  expect(gone).toMatchObject({
    code: 1,
    err: `error: no node runs on the data folder ${dataDir}\n`,
  });
});

test('the data folder of a node in another container, whose process cannot be seen, is in use', async () => {
  const { args, dataDir } = start('tick.yaml', '--set=node.name=refused');
  const other = await serveCalls(controlPath(dataDir), {});
  const held = JSON.stringify({ pid: 1, bornAt: 'of another namespace', sinceMs: 0 });
  writeFileSync(path.join(dataDir, 'node.lock'), held);
  const { err } = await commandLine(...args).finally(other.close);
  expect(err).toContain(`${dataDir} is in use by process 1`);
  expect(existsSync(path.join(dataDir, 'node.lock'))).toBe(true);
});

test('kill -9 leaves a lock that the next start takes over', async () => {
  const { args } = start('tick.yaml');
  const first = launchCybermesh(args);
  await first.saw(/ticker is up/);
  first.signal('SIGKILL');
  await first.done;
  expect((await cybermesh([...args, '--for=100ms'])).code).toBe(0);
});

test('a port in use is an error that names the actor and the address', async () => {
  const server = createServer();
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const { port } = server.address() as { port: number };
  const done = await cybermesh(start('listen.yaml', `--set=door.config.port=${port}`).args);
  server.close();
  expect(done.code).toBe(1);
  expect(done.stderr).toContain(
    `error: door: the address 127.0.0.1:${port} is in use by another program`,
  );
});

test('when the root supervisor gives up the node ends with 1 and names why', async () => {
  const done = await cybermesh(start('crash.yaml').args);
  expect(done.code).toBe(1);
  expect(done.stderr).toMatch(/error: the root supervisor gave up .* fallen: .*out of luck/);
});

test('an actor that cannot be prepared ends the start with its reason', async () => {
  const done = await commandLine(...start('tick.yaml', '--set=node.name=refused').args);
  expect(done).toMatchObject({ code: 1, err: 'error: ticker: will not\n' });
});

test('a bad configuration exits with 78, wrong usage with 2', async () => {
  const bad = await cybermesh(start('tick.yaml', '--set=ticker.config.completeAftr=1').args);
  expect(bad.code).toBe(78);
  expect(bad.stderr).toContain(
    '--set ticker.config.completeAftr: unknown key; did you mean completeAfter?',
  );
  const json = await commandLine(...start('tick.yaml', '--set=x=1').args, '-o', 'json');
  expect(json.code).toBe(78);
  expect(JSON.parse(json.out)).toMatchObject({
    ok: false,
    errors: [{ path: 'x', file: '--set' }],
  });
  expect((await commandLine(...start('tick.yaml', '--for=30').args)).code).toBe(2);
  expect((await cybermesh(['strat', 'x'])).stderr).toContain('did you mean start?');
  expect((await cybermesh([])).code).toBe(2);
});

test.skipIf(!hasScript)(
  'on a terminal a live status is redrawn in place (needs script)',
  async () => {
    // Without exec a shell may stay in between, and Ctrl-C ends it with a code of its own.
    const line = ['TERM=xterm exec node runtime', ...start('tick.yaml').args].join(' ');
    const run = launch('script', ['-qec', line, '/dev/null'], { input: true });
    await run.saw(/CyberMesh tick[\s\S]*CyberMesh tick/);
    run.type('\u0003');
    const { stdout: shown, code } = await run.done;
    expect(code).toBe(0);
    expect(shown).toContain('Ctrl-C stops');
    expect(shown.split('\u001b[J').length).toBeGreaterThan(2);
    expect(shown).toContain('\u001b[?25h');
    expect(shown).not.toContain('{"level"');
  },
);

test.skipIf(!hasScript)('a dumb terminal gets the log instead (needs script)', async () => {
  const line = ['TERM=dumb exec node runtime', ...start('tick.yaml', '--for=100ms').args].join(' ');
  const { stdout } = await launch('script', ['-qec', line, '/dev/null'], { input: true }).done;
  expect(stdout).not.toContain('\u001b');
  expect(stdout).toContain('{"level"');
});

test.skipIf(!hasScript)('a node whose terminal hangs up still drains (needs script)', async () => {
  // It drains for longer than the live view waits between two frames.
  const { args, dataDir } = start('tick.yaml', '--set=ticker.config.drainMs=1000');
  const run = launch(
    'script',
    ['-qec', `TERM=xterm exec node runtime ${args.join(' ')}`, '/dev/null'],
    {
      input: true,
    },
  );
  await run.saw(/CyberMesh tick[^\n]*\n\s*flows/);
  const { pid } = JSON.parse(readFileSync(path.join(dataDir, 'node.lock'), 'utf8'));
  // The launcher has limited the young generation of the thread that draws.
  expect(readFileSync(`/proc/${pid}/cmdline`, 'utf8')).toContain('--max-semi-space-size=4');
  run.signal('SIGKILL');
  await expect.poll(() => isRunning(pid)).toBe(false);
  expect(existsSync(path.join(dataDir, 'node.lock'))).toBe(false);
});

test.skipIf(!hasScript).each(['xterm', 'dumb'])(
  'a node whose %s terminal is paused with Ctrl-S answers and stops (needs script)',
  async (term) => {
    const { args, dataDir } = start('tick.yaml');
    const line = `echo ready; read go; TERM=${term} exec node runtime ${args.join(' ')}`;
    const run = launch('script', ['-qec', line, '/dev/null'], { input: true });
    await run.saw(/ready/);
    run.type('\u0013\n');
    await expect.poll(async () => (await commandLine('tree', '--data', dataDir)).code).toBe(0);
    const { pid } = JSON.parse(readFileSync(path.join(dataDir, 'node.lock'), 'utf8'));
    process.kill(pid, 'SIGTERM');
    expect(await run.done).toMatchObject({ code: 0, stdout: expect.not.stringContaining('tick') });
  },
);

test.skipIf(!hasScript)(
  'a node that fails on a paused terminal shows its error last (needs script)',
  async () => {
    const { args, dataDir } = start('crash.yaml');
    const line = `echo ready; read go; TERM=xterm exec node runtime ${args.join(' ')}`;
    const run = launch('script', ['-qec', line, '/dev/null'], { input: true });
    await run.saw(/ready/);
    run.type('\u0013\n');
    await expect.poll(() => existsSync(path.join(dataDir, 'crashes'))).toBe(true);
    await expect.poll(() => existsSync(controlPath(dataDir))).toBe(false);
    run.type('\u0011');
    const { code, stdout } = await run.done;
    expect(code).toBe(1);
    expect(stdout.split('\u001b[J').at(-1)).toMatch(/CyberMesh [\s\S]*error: .*gave up.*\s+$/);
    expect(stdout.split('\u001b[J').at(-1)).not.toContain('Ctrl-C');
  },
);

test.each([
  ['ENOSPC', 'exec node runtime version > /dev/full'],
  ['EFBIG', 'ulimit -f 1; exec node runtime help start > "$0"'],
])('a command fails if all or a part of its output is lost (%s)', async (cause, line) => {
  const { code, stderr } = await launch('sh', ['-c', line, path.join(made.path, 'cut')]).done;
  expect([code, stderr]).toEqual([1, `error: standard output cannot be written (${cause})\n`]);
});

test('commands of an actor are found by name and take -o json', async () => {
  const written: string[] = [];
  const out = { write: (text: string) => written.push(text) };
  const actorsRoot = new URL('../fixtures-start/actors/', import.meta.url);
  expect(await main(['greet', 'you'], { out, err: out }, { actorsRoot })).toBe(0);
  expect(await main(['greet', 'you', '-o', 'json'], { out, err: out }, { actorsRoot })).toBe(0);
  expect(written).toEqual(['hello you\n', '{"hello":"you"}\n']);
  expect(await main(['greet', '--help'], { out, err: out }, { actorsRoot })).toBe(0);
  expect(written.at(-1)).toBe('greet somebody\n\nUsage: node runtime greet <name>\n');
  expect(await main(['help'], { out, err: out }, { actorsRoot })).toBe(0);
  expect(written.at(-1)).toContain('greet');
});

test('a node makes its key at its first start, and the line that lacks it is named', async () => {
  const key = (digit: string): string => `'${digit.repeat(64)}'`;
  const file = path.join(made.path, 'spread.yaml');
  writeFileSync(
    file,
    `node: { dataDir: ${made.path}/spread }
genesis: { file: g.json, sha256: ${key('0')} }
nodes:
  one: { address: /ip4/10.0.0.1/tcp/7400, key: ${key('1')} }
  two: { address: /ip4/10.0.0.2/tcp/7400, key: ${key('2')} }
supervise: { at: one, children: [{ name: ticker, actor: ticker }] }
`,
  );
  const written: string[] = [];
  const out = { write: (text: string) => written.push(text) };
  const told = async (): Promise<string> => {
    written.length = 0;
    expect(await main(['start', file, '--node', 'one', ...actors], { out, err: out })).toBe(78);
    return written.join('');
  };
  const first = await told();
  const own = Buffer.from(readPrivateKey(`${made.path}/spread/one/node.pem`).publicKey);
  expect(first).toContain(`:4:48 nodes.one.key: the key of this node is ${own.toString('hex')}`);
  expect(await told()).toBe(first);
});

test('codes of the operating system are put into words', () => {
  expect(inWords('listen EADDRINUSE: address already in use 127.0.0.1:7001')).toContain(
    'the address 127.0.0.1:7001 is in use by another program',
  );
  const nested =
    'Some addresses failed\n\n /ip4/127.0.0.1/tcp/7001: Error: listen EADDRINUSE: taken\n at x';
  expect(inWords(nested)).toContain('the address /ip4/127.0.0.1/tcp/7001 is in use');
  expect(inWords(nested)).not.toContain('\n');
  expect(inWords('ENOSPC: no space left on device, write')).toContain('the disk is full');
  expect(inWords('listen EMFILE: too many open files')).toContain('ulimit -n');
  expect(inWords('EAGAIN')).toContain('ulimit -u');
  expect(inWords('anything')).toBe('anything');
});

test('a start with a low limit of open files warns of it', () => {
  const { args, dataDir } = start('tick.yaml');
  // The start ends at the data folder, before any actor runs.
  writeFileSync(dataDir, '');
  const words = ['ulimit -n 150 && exec "$@"', 'sh', process.execPath, 'runtime/index.js'];
  const { stderr } = spawnSync('sh', ['-c', ...words, ...args], { cwd: ROOT, encoding: 'utf8' });
  expect(stderr).toMatch(/may open only 150 files.*ulimit -n/);
});

test('a start with a low limit of address space warns of it', () => {
  const { args, dataDir } = start('tick.yaml');
  writeFileSync(dataDir, '');
  const words = [`ulimit -v ${60 << 20} && exec "$@"`, 'sh', process.execPath, 'runtime/index.js'];
  const { stderr } = spawnSync('sh', ['-c', ...words, ...args], { cwd: ROOT, encoding: 'utf8' });
  expect(stderr).toMatch(/may reserve only 60 GiB.*ulimit -v/);
});
