import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, test } from 'vitest';
import type { Actor } from '#runtime/actor.ts';
import { command as replay } from '#runtime/cli/replay.ts';
import { terminal } from '#runtime/cli/terminal.ts';
import type { Crash } from '#runtime/events.ts';
import { crashFolder, REPORTS_MAX } from '#runtime/flight/crash-files.ts';
import { parseReport, replayDump } from '#runtime/flight/replay.ts';
import type { CrashReport, Dump } from '#runtime/flight/report.ts';
import { openWitness, replayOf, type Said, type Told } from '#runtime/flight/witness.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import fragile from './fixtures/fragile.ts';

const made = temporaryFolder('cybermesh-witness-');
afterEach(made.remove);

const crash: Crash = {
  actor: 0,
  path: 'v1.replica',
  reason: 'crash',
  kind: 'heard',
  error: 'out of luck',
  stack: '',
  trace: '',
};

const witness = (dataDir: string) => {
  const told: Told[] = [];
  const node = { name: 'n1', dataDir };
  return {
    told,
    ...openWitness({ node, seed: 7, lanes: { words: 4096 } }, (_path, one) => told.push(one)),
  };
};

const reportAfter = async (said: Pick<Said, 'text' | 'fields'>): Promise<CrashReport> => {
  mkdirSync(made.path, { recursive: true });
  const one = witness(made.path);
  one.log({ path: crash.path, level: 'info', atMs: 1, ...said });
  one.crashed(crash, undefined, 1000);
  await one.settled();
  const [file] = readdirSync(crashFolder(made.path));
  return parseReport(readFileSync(path.join(crashFolder(made.path), file!), 'utf8'));
};

test('a log line may have a bigint among its fields, as the value of an i64 is', async () => {
  const { log } = await reportAfter({ text: 'paid', fields: { cents: 2n ** 60n, parts: [1n] } });
  expect(log).toMatchObject([{ text: 'paid {"cents":"1152921504606846976","parts":["1"]}' }]);
});

test('a report holds what its actor had said before, and nothing of others or of later', async () => {
  mkdirSync(made.path, { recursive: true });
  const one = witness(made.path);
  const said = { level: 'info', fields: {}, atMs: 1 } as const;
  one.log({ ...said, path: 'v1.replica', text: 'ready', fields: { apiToken: 'abc', port: 1 } });
  one.log({ ...said, path: 'v2.replica', text: 'of another' });
  one.crashed(crash, undefined, 1000);
  one.log({ ...said, path: 'v1.replica', text: 'the next life' });
  await one.settled();
  const [file] = readdirSync(crashFolder(made.path));
  const text = readFileSync(path.join(crashFolder(made.path), file!), 'utf8');
  const report = JSON.parse(text) as CrashReport;
  expect(report).toMatchObject({ node: 'n1', seed: 7, error: 'out of luck', path: 'v1.replica' });
  expect(report.log).toEqual([
    { atMs: 1, level: 'info', text: 'ready {"apiToken":"***","port":1}' },
  ]);
  expect([one.written(), one.missed()]).toEqual([1, 0]);
});

test('a storm of crashes waits in a queue of eight; what finds no place there is counted', async () => {
  mkdirSync(made.path, { recursive: true });
  const one = witness(made.path);
  for (let k = 0; k < 20; k++) one.crashed(crash, undefined, 1000 + k);
  await one.settled();
  expect([one.written(), one.missed()]).toEqual([8, 12]);
  expect(one.told).toHaveLength(8);
});

test('a report that cannot be written is said and counted', async () => {
  mkdirSync(made.path, { recursive: true });
  writeFileSync(crashFolder(made.path), 'no folder');
  const one = witness(made.path);
  one.crashed(crash, undefined, 1000);
  await one.settled();
  expect([one.written(), one.missed()]).toEqual([0, 1]);
  expect(one.told).toMatchObject([
    { level: 'error', text: expect.stringMatching(/^the crash report could not be written: /) },
  ]);
});

test('the command that it prints works in the folder where it is printed', () => {
  const launcher = path.join(made.path, 'my app', 'runtime');
  mkdirSync(launcher, { recursive: true });
  const printed = (folder: string): string => replayOf('/tmp/x.json', launcher, folder);
  expect(printed(made.path)).toBe('/tmp/x.json'); // Without a launcher, only the path is printed.
  writeFileSync(path.join(launcher, 'index.js'), '');
  expect(printed(path.dirname(launcher))).toBe('node runtime replay /tmp/x.json');
  expect(printed(made.path)).toBe("node 'my app/runtime' replay /tmp/x.json");
  expect(printed(launcher)).toBe('node . replay /tmp/x.json');
});

test('a password that an exception quotes is nowhere in the report, which still replays', async () => {
  mkdirSync(made.path, { recursive: true });
  const fault = new Error('cannot reach postgres://me:hunter2@db/x');
  const start = (): never => {
    throw fault;
  };
  const { name, message, stack = '' } = fault;
  const dump: Dump = {
    ...{ actor: 'fragile', module: '', config: {}, incarnation: 1, phase: 'start', atMs: 1 },
    ...{ message: null, stateIs: 'none', why: `making it again failed: ${message}` },
    ...{ state: null, messages: [], error: { name, message, stack } },
  };
  const one = witness(made.path);
  one.crashed({ ...crash, error: message, stack }, dump, 1000);
  await one.settled();
  const [file] = readdirSync(crashFolder(made.path));
  const text = readFileSync(path.join(crashFolder(made.path), file!), 'utf8');
  expect(text).not.toContain('hunter2');
  const failing = { ...fragile, core: { ...fragile.core, start } };
  expect(replayDump(parseReport(text).dump!, failing).reproduced).toBe(true);
});

test('reports that a full disk or a kill left unfinished do not pile up', async () => {
  const folder = crashFolder(made.path);
  mkdirSync(folder, { recursive: true });
  writeFileSync(path.join(folder, 'torn.json.new'), '{');
  const one = witness(made.path);
  one.crashed(crash, undefined, 1000);
  await one.settled();
  expect(readdirSync(folder)).toEqual([expect.stringMatching(/replica\.json$/)]);
});

test('the newest report is kept after the clock was set back', async () => {
  const folder = crashFolder(made.path);
  mkdirSync(folder, { recursive: true });
  for (let k = 0; k < REPORTS_MAX; k++) writeFileSync(path.join(folder, `later-${k}.json`), '{}');
  const one = witness(made.path);
  one.crashed(crash, undefined, 1000);
  await one.settled();
  expect(readdirSync(folder)).toHaveLength(REPORTS_MAX);
  expect(readdirSync(folder)).toContainEqual(expect.stringMatching(/replica\.json$/));
});

test('a crash while no file can be opened costs its report, and not the node', async () => {
  const one = witness(made.path);
  await shortOfFiles('package.json', () => one.crashed(crash, undefined, 1000));
  await one.settled();
  expect(one.told).toMatchObject([{ level: 'error', text: expect.stringContaining('EMFILE') }]);
  expect(one.missed()).toBe(1);
});

test('a logged order whose items refer back to it is written once', async () => {
  const order = { items: [] as object[] };
  order.items.push({ order }, { order });
  const { log } = await reportAfter({ text: 'paid', fields: { order } });
  expect(log[0]!.text).toBe(
    'paid {"order":{"items":[{"order":"[circular]"},{"order":"[circular]"}]}}',
  );
});

test('logged objects that all refer to each other are not followed along every path', async () => {
  let reads = 0;
  const all: object[] = Array.from({ length: 40 }, () => ({
    get peers() {
      reads++;
      return [...all];
    },
  }));
  await reportAfter({ text: 'met', fields: { peer: all[0] } });
  expect(reads).toBeLessThan(10_000);
});

test('a long log line is shortened, so that the report has room for what a replay needs', async () => {
  const { log } = await reportAfter({ text: 'got', fields: { body: 'x'.repeat(200_000) } });
  expect(log[0]!.text).toMatch(/^got \{"body":"x{9987}… \(200015\)$/);
});

test('a replay has the lanes of the system that crashed', async () => {
  const one = witness(made.path);
  const error = { name: '', message: '', stack: '' };
  const dump = { config: {}, phase: 'start', message: null, stateIs: 'none', why: '', error };
  one.crashed(crash, dump as Dump, 1000);
  await one.settled();
  const [file] = readdirSync(crashFolder(made.path));
  const report = parseReport(readFileSync(path.join(crashFolder(made.path), file!), 'utf8'));
  const start: Actor['core']['start'] = (_, fx) =>
    fx.tell(fragile.self, { kind: 'keep', bytes: new Uint8Array(9000) } as never);
  const { thrown } = replayDump(report.dump!, { ...fragile, core: { ...fragile.core, start } });
  expect(thrown?.message).toContain('limit 4096');
});

test("replay runs a program's own actor even if one of ours has its name", async () => {
  mkdirSync(made.path, { recursive: true });
  const source = path.join(made.path, 'audit.mjs');
  writeFileSync(source, "export default { core: { init() { throw new Error('mine'); } } };");
  const dump: Dump = {
    ...{ actor: 'audit', module: `file://${source}`, config: {}, incarnation: 1, phase: 'start' },
    ...{ atMs: 1, message: null, stateIs: 'none', why: '', state: null, messages: [] },
    error: { name: 'Error', message: 'mine', stack: '' },
  };
  const one = witness(made.path);
  one.crashed(crash, dump, 1000);
  await one.settled();
  const file = path.join(crashFolder(made.path), readdirSync(crashFolder(made.path))[0]!);
  const out = { write: () => true };
  expect(await replay.run([file], terminal({ out, err: out }, false))).toBe(0);
});
