import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { main } from '#runtime/cli/dispatch.ts';
import { connectControl, type Shown, serveControl } from '#runtime/control/control.ts';
import type { Span } from '#runtime/trace/sightings.ts';
import { actorNode } from '#test/kit/actors/snapshots.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const made = temporaryFolder();
afterAll(made.remove);

const asked = async (...args: readonly string[]): Promise<string | undefined> =>
  /no node runs on the data folder (.*)/.exec((await commandLine(...args)).err)?.[1];

test('--data says which node is meant, also beside a topology', async () => {
  const file = path.join(ROOT, 'config/local.yaml');
  expect(await asked('tree', file, '--data', made.path)).toBe(made.path);
  expect(await asked('inspect', 'bus', file, '--data', made.path)).toBe(made.path);
});

test('without --data, the variable that gave a node its data folder also finds it', async () => {
  vi.stubEnv('CYBERMESH_NODE__DATADIR', made.path);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await asked('status')).toBe(made.path);
  expect(await asked('status', '--data', `${made.path}/other`)).toBe(`${made.path}/other`);
});

test('a data folder that no node could use is refused with the reason', async () => {
  const errorAt = async (data: string) => (await commandLine('status', '--data', data)).err;
  expect(await errorAt(path.join(ROOT, 'config/local.yaml'))).toContain('it is not a folder');
  expect(await errorAt(path.join(made.path, 'x'.repeat(110)))).toContain(
    'too long for a Unix socket',
  );
});

test('--node means the subfolder of that node, also without a topology', async () => {
  const north = path.join(made.path, 'north');
  mkdirSync(north);
  expect(await asked('status', '--data', made.path, '--node', 'north')).toBe(north);
  expect(await asked('status', '--data', north, '--node', 'north')).toBe(north);
});

test('every command that reads a topology of several nodes takes --node', async () => {
  const file = path.join(ROOT, 'config/sites.yaml');
  const commands = [
    ...[
      ['panic', file],
      ['decisions', 'list', file],
      ['explain', 'x', file],
      ['judge', file, 'x', 'right'],
    ],
    ...[
      ['detection', 'thresholds', file],
      ['audit', 'verify', file],
      ['rebuild-sql', file],
    ],
  ];
  for (const [k, words] of commands.entries()) {
    const folder = path.join(made.path, `${k}`);
    const { out, err } = await commandLine(
      ...words,
      '--node',
      'center',
      '--set',
      `node.dataDir=${folder}`,
    );
    expect(out + err, words[0]).not.toMatch(/unknown option|Say it with --node/);
    if (k === 0) expect(err).toContain(path.join(folder, 'center'));
  }
});

test('at a node without an agent, commands do not speak as if they had reached one', async () => {
  mkdirSync(path.join(made.path, 'center'));
  const center = [
    path.join(ROOT, 'config/sites.yaml'),
    '--node',
    'center',
    '--set',
    `node.dataDir=${made.path}`,
  ];
  for (const words of ['panic', 'panic --end', 'decisions list', 'decisions approve --all']) {
    const { out, err } = await commandLine(...words.split(' '), ...center);
    expect(err, words).toContain('the node center has no agent');
    expect(out).not.toContain('enforc');
  }
});

const AGENT = path.join(ROOT, 'config/enforcer.yaml');

test('commands that read a topology take --data, as status does', async () => {
  const { err } = await commandLine('decisions', 'list', AGENT, '--data', made.path);
  expect(err).toContain(`enforcer has no store in ${made.path}`);
});

test('the brake says that it has reached no running node, and how to name the right one', async () => {
  const folder = ['--set', `node.dataDir=${made.path}`];
  for (const words of [['panic'], ['panic', '--end']]) {
    const { code, err } = await commandLine(...words, AGENT, ...folder);
    expect(err).toContain(`no node runs on the data folder ${made.path}`);
    expect([code, err]).toEqual([0, expect.stringContaining('--data <folder>')]);
  }
});

test('the brake waits until the agent of a running node has seen it', async () => {
  const dataDir = path.join(made.path, 'south');
  mkdirSync(dataDir);
  let asked = 0;
  const tree = () => actorNode('south.enforcer', { facts: { brake: ++asked < 2 ? '' : 'panic' } });
  const node = await serveControl({ name: 'south', dataDir }, { tree, inside: {} } as Shown);
  onTestFinished(() => node.close());
  const south = [path.join(ROOT, 'config/sites.yaml'), '--node', 'south', '--data', made.path];
  const { out, err } = await commandLine('panic', ...south);
  expect([out, err, asked]).toEqual([expect.stringContaining('has seen the brake'), '', 2]);
});

test('the end of the brake does not claim enforcement where the topology forbids it', async () => {
  const stopped = ['--data', made.path, '--set', 'enforcer.config.killSwitch=true'];
  const { code, out, err } = await commandLine('panic', AGENT, '--end', ...stopped);
  expect(out).not.toContain('enforcing again');
  expect([code, err]).toEqual([0, expect.stringContaining('killSwitch is set')]);
});

test('the first command of a console after a restart of its node reaches the new node', async () => {
  const dataDir = path.join(made.path, 'again');
  mkdirSync(dataDir);
  const serve = (name: string) =>
    serveControl({ name, dataDir }, { tree: () => actorNode(name), inside: {} } as Shown);
  const input = new PassThrough();
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as never);
  onTestFinished(() => stdin.mockRestore());
  const first = await serve('first');
  const printed: string[] = [];
  const answered = Promise.withResolvers<void>();
  const write = (text: string): void => {
    printed.push(text);
    answered.resolve();
  };
  const done = main(['console', '--data', dataDir], { out: { write }, err: { write } });
  input.write('tree\n');
  await answered.promise;
  await first.close();
  const second = await serve('second');
  onTestFinished(() => second.close());
  // By the time that the new node has answered somebody, the end of the old connection has arrived.
  const other = await connectControl(dataDir);
  await other.tree();
  other.close();
  input.end('tree\n');
  const code = await done;
  expect([code, printed.at(-1)]).toEqual([0, expect.stringContaining('second')]);
});

test('commands that were suspended or forgotten do not lock the next one out', async () => {
  const dataDir = path.join(made.path, 'crowded');
  const shown = { tree: () => actorNode('crowded'), inside: {} } as Shown;
  const node = await serveControl({ name: 'crowded', dataDir }, shown);
  onTestFinished(() => node.close());
  const watching = await connectControl(dataDir);
  for (let k = 0; k < 80; k++) {
    await (await connectControl(dataDir)).tree();
    await watching.tree();
  }
  expect(await commandLine('tree', '--data', dataDir)).toMatchObject({ code: 0, err: '' });
});

const serveNode = async (name: string, dataDir: string, spans: readonly Span[] = []) => {
  const inside: Partial<Shown['inside']> = { spansOf: async () => spans };
  const node = await serveControl(
    { name, dataDir },
    {
      tree: () => actorNode(name),
      metricsText: () => '',
      notices: () => [],
      facts: () => ({}),
      deadLetters: () => ({ total: 0, byReason: {}, newest: [] }),
      inside: inside as Shown['inside'],
    },
  );
  onTestFinished(() => node.close());
};

test('--node reaches its node even if the folder above has a socket, and warns if another answers', async () => {
  const data = path.join(made.path, 'both');
  await serveNode('local', data);
  await serveNode('east', path.join(data, 'east'));
  const treeOf = (name: string) => commandLine('tree', '--data', data, '--node', name);
  for (const name of ['east', 'local']) {
    expect.soft(await treeOf(name)).toMatchObject({ out: expect.stringContaining(name), err: '' });
  }
  expect((await treeOf('west')).err).toContain('is local, not west');
});

const step = (trace: string, k: number, parent = k - 1): Span => ({
  ...{ trace, span: `${k}`, parent: `${parent}`, actor: 'a', from: '' },
  ...{ kind: 'k', cause: 'own', startMs: k, handledMs: 0 },
});

test('a trace that is a chain of thousands of steps is printed as JSON', async () => {
  const data = path.join(made.path, 'chain');
  const chain = Array.from({ length: 10_000 }, (_, k) => step('abcd', k));
  await serveNode('chain', data, [...chain, step('abcd', 10_000, 0)]);
  const { out } = await commandLine('trace', 'abcd', '--data', data, '-o', 'json');
  expect(JSON.parse(out).roots?.[0].next.length).toBe(2);
  expect(out.match(/"handledMs"/g)).toHaveLength(10_001);
});

test('an ambiguous trace id is an error in JSON too', async () => {
  const data = path.join(made.path, 'two');
  await serveNode('two', data, [step('abcd1', 1), step('abcd2', 2)]);
  const { out } = await commandLine('trace', 'abcd', '--data', data, '-o', 'json');
  expect(out).toContain('"error":"2 traces begin with abcd');
});
