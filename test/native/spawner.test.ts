/** The spawner starts programs from a small helper process. */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, assert, beforeAll, describe, expect, test, vi } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { commandOf, isAlive, ownSpawner, smallOf } from '#test/kit/machine/small-process.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const { run, runInTurn } = await ownSpawner();

// This test comes first, because it needs a spawner that has no helper process yet.
test('a start that the system refuses at once is a result, and later calls work', async () => {
  const tooLong = 'x'.repeat(1 << 22);
  const refused = { how: 'failed', text: expect.stringContaining('E2BIG') };
  vi.stubEnv('TOO_LONG', tooLong);
  const first = run(['true']);
  vi.unstubAllEnvs();
  expect(await first).toMatchObject(refused);
  expect(await run(['true', tooLong])).toMatchObject(refused);
  expect(await run(['true'])).toMatchObject({ how: 'ended', code: 0 });
});

test('what a program prints, says and ends with comes back, and it reads what it is given', async () => {
  const program = ['sh', '-c', 'cat; echo oh >&2; exit 3'];
  const ran = await run(program, { input: 'in' });
  expect(ran).toEqual({ how: 'ended', code: 3, signal: null, out: 'in', text: 'oh\n' });
});

test('a program that is not there is missing, by the PATH of the moment', async () => {
  const before = process.env.PATH;
  expect(await run(['no-such-program'])).toMatchObject({ how: 'missing' });
  try {
    process.env.PATH = '/nowhere';
    expect(await run(['true'])).toMatchObject({ how: 'missing' });
  } finally {
    process.env.PATH = before;
  }
  expect(await run(['true'])).toMatchObject({ how: 'ended', code: 0 });
});

test.each([
  ['/opt/bin:/usr/bin:/bin', '/opt/bin:/usr/bin:/bin:/usr/sbin:/sbin'],
  ['/usr/sbin:/usr/bin', '/usr/sbin:/usr/bin'],
  ['/opt/bin', '/opt/bin'],
  [undefined, '/usr/bin:/bin:/usr/sbin:/sbin'],
])('with the PATH %s, programs are looked up in %s', async (given, searched) => {
  vi.stubEnv('PATH', given);
  const ran = run(['/bin/sh', '-c', 'echo "$PATH"']);
  vi.unstubAllEnvs();
  expect(await ran).toMatchObject({ out: `${searched}\n` });
});

test('a program that takes too long or prints too much is ended', async () => {
  expect(await run(['sleep', '100'], { timeoutMs: 50 })).toMatchObject({ how: 'late' });
  const ran = await run(['yes'], { outputBytesMax: 10_000 });
  expect(ran).toMatchObject({ how: 'failed', text: 'it printed more than 10000 bytes' });
});

test('a wrapper is ended together with the program that it has started', async () => {
  // The answer comes only when `sleep` has closed the pipes too.
  const ran = await run(['sh', '-c', 'sleep 100 & echo too much; wait'], { outputBytesMax: 3 });
  expect(ran).toEqual({ how: 'failed', text: 'it printed more than 3 bytes' });
});

test('output that was cut is no success, although the program has ended with 0', async () => {
  const ran = await run(['sh', '-c', '(sleep 0.05; echo too much) &'], { outputBytesMax: 3 });
  expect(ran).toMatchObject({ how: 'failed' });
});

test('programs run outside the process group of the caller, to which a terminal sends Ctrl-C', async () => {
  const groupIn = (stat: string) => stat.split(') ').at(-1)!.split(' ')[2];
  const ran = await run(['cat', '/proc/self/stat']);
  assert(ran.how === 'ended');
  expect(groupIn(ran.out)).not.toBe(groupIn(readFileSync('/proc/self/stat', 'utf8')));
});

test('several at once each get their own answer', async () => {
  const texts = ['a', 'b', 'c', 'd'];
  const answers = await Promise.all(texts.map((text) => run(['echo', text])));
  expect(answers.map((ran) => (ran.how === 'ended' ? ran.out : ran.how))).toEqual(
    texts.map((text) => `${text}\n`),
  );
});

test('several in turn are carried out in their order, up to the first that does not end with 0', async () => {
  const limits = { timeoutMs: 20_000, outputBytesMax: 1 << 20 };
  const order = (code: string) => ({ words: ['sh', '-c', code], input: '', ...limits });
  const folder = temporaryFolder();
  try {
    const file = path.join(folder.path, 'written');
    const all = await runInTurn([
      order(`sleep 0.2; echo a >> ${file}`),
      order(`cat ${file}; exit 4`),
      order(`echo b >> ${file}`),
    ]);
    expect(all).toMatchObject([{ code: 0 }, { code: 4, out: 'a\n' }]);
    expect(readFileSync(file, 'utf8')).toBe('a\n');
  } finally {
    folder.remove();
  }
});

test('when the small process dies, what was under way has failed, and the next call starts another', async () => {
  const slow = run(['sleep', '100']);
  const small = await until(() => smallOf(process.pid));
  process.kill(small, 'SIGKILL');
  expect(await slow).toMatchObject({ how: 'failed', text: expect.stringMatching(/SIGKILL/) });
  expect(await run(['echo', 'again'])).toMatchObject({ out: 'again\n' });
  expect(smallOf(process.pid)).not.toBe(small);
});

test('a call right after the small process was given up as hung goes to a new one', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const hung = run(['true']);
  vi.runOnlyPendingTimers();
  vi.useRealTimers();
  expect(await hung).toMatchObject({ how: 'late' });
  expect(await run(['echo', 'again'])).toMatchObject({ out: 'again\n' });
});

test.runIf(hasPrograms('prlimit'))(
  'a program that finds no file descriptor does not end the small process (needs prlimit)',
  async () => {
    await run(['true']);
    const small = smallOf(process.pid)!;
    const limit = (files: number) =>
      execFileSync('prlimit', [`--nofile=${files}:`, `--pid=${small}`]);
    limit(8);
    expect(await run(['true'])).toMatchObject({
      how: 'failed',
      text: expect.stringContaining('EMFILE'),
    });
    limit(256);
    expect(await run(['true'])).toMatchObject({ code: 0 });
    expect(smallOf(process.pid)).toBe(small);
  },
);

describe('of a process of its own', () => {
  let folder: ReturnType<typeof temporaryFolder>;
  beforeAll(() => {
    folder = temporaryFolder();
  });
  afterAll(() => folder.remove());
  const script = (name: string, code: string) => {
    const file = path.join(folder.path, `${name}.ts`);
    const module = path.join(ROOT, 'native/spawner.ts');
    const limits = 'timeoutMs: 600_000, outputBytesMax: 1000';
    const head = `import { runInTurn } from '${module}';
const run = async (...words) => (await runInTurn([{ words, input: '', ${limits} }]))[0];`;
    writeFileSync(file, `${head}\n${code}\n`);
    const child = spawn(process.execPath, ['--no-warnings', file]);
    child.stderr.pipe(process.stderr);
    return child;
  };

  test('it does not keep a process that has nothing more to do', async () => {
    const child = script('ends', "await run('true'); console.log('done');");
    const code = await new Promise((resolve) => child.on('close', resolve));
    expect(code).toBe(0);
  });

  const crowded = test.runIf(hasPrograms('prlimit'));
  crowded('a call that finds no free file descriptor says so (needs prlimit)', async () => {
    const child = script(
      'crowded',
      `import { execFileSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
execFileSync('prlimit', ['--nofile=64', '--pid', String(process.pid)]);
const files = [];
try { for (;;) files.push(openSync('/dev/null')); } catch {}
const first = await run('true').catch(String);
files.forEach((file) => closeSync(file));
console.log(JSON.stringify([first, await run('true')]));
process.exit();`,
    );
    expect(await json(child.stdout)).toMatchObject([
      { how: 'failed', text: expect.stringMatching(/no process can be started.*EMFILE/) },
      { how: 'ended', code: 0 },
    ]);
  });

  test('a request is not carried out if the large process has ended before the small one has started', async () => {
    const file = path.join(folder.path, 'touched');
    const pidLink = path.join(folder.path, 'small');
    // On a busy machine the small process could start first, so it waits until its parent is gone. A new parent id is too early a
    // sign: Linux sets it while other threads of the old parent may still be exiting, and they keep the channel open.
    const orphaned = path.join(folder.path, 'orphaned.mjs');
    writeFileSync(
      orphaned,
      `import { existsSync, symlinkSync } from 'node:fs';
symlinkSync(String(process.pid), '${pidLink}');
while (existsSync('/proc/' + process.env.PARENT)) await new Promise((again) => setTimeout(again, 5));`,
    );
    script(
      'early',
      `Object.assign(process.env, { PARENT: process.pid, NODE_OPTIONS: '--import=${orphaned}' });
void run('touch', '${file}');
process.exit();`,
    );
    await until(() => readdirSync(folder.path).includes('small'));
    await until(() => !isAlive(Number(readlinkSync(pidLink))));
    expect(existsSync(file)).toBe(false);
  });

  test('after a kill -9 of the large process nothing of it goes on', async () => {
    const seconds = `${100_000 + process.pid}`;
    const child = script('killed', `await run('sleep', '${seconds}');`);
    const sleeps = (): boolean =>
      readdirSync('/proc').some((pid) => commandOf(pid) === `sleep ${seconds} `);
    await until(sleeps);
    const small = smallOf(child.pid!)!;
    child.kill('SIGKILL');
    await until(() => !sleeps() && !isAlive(small));
  });
});

test('the helper does not share our standard error, whose blocking mode its start would change', async () => {
  const ran = await run(['sh', '-c', 'readlink /proc/$PPID/fd/2']);
  expect(ran).toMatchObject({ how: 'ended', code: 0 });
  expect(ran).not.toMatchObject({ out: `${readlinkSync('/proc/self/fd/2')}\n` });
});
