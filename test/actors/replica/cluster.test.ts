import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { prepareChain } from '#actors/replica/cluster/chain.ts';
import { prepare } from '#actors/replica/cluster/command.ts';
import { memberNames, memberSetting, planOf } from '#actors/replica/cluster/plan.ts';
import { readable } from '#actors/replica/cluster/processes.ts';
import { apiUrl, awaitReady } from '#actors/replica/cluster/readiness.ts';
import { terminal } from '#runtime/cli/terminal.ts';
import { apiSocket } from '#runtime/control/api-socket.ts';
import { controlPath } from '#runtime/control/control.ts';
import { serveCalls } from '#runtime/control/local-calls.ts';
import { listenForOwner } from '#runtime/control/owner-socket.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { actorsOf } from '#runtime/topology/view.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const settings = {
  folder: '/nowhere',
  brokers: ['a:1', 'b:2'],
  database: 'postgres://u@h/d',
  genesis: { file: '/nowhere/genesis.json', sha256: 'ab'.repeat(32) },
  source: 'synthetic',
  backend: 'noop',
  port: 7001,
  apiPort: 9441,
  set: [],
};

test('the plan of a cluster is six processes that their topologies take, each with ports and folders of its own', async () => {
  const plan = planOf(settings);
  expect(plan.map((one) => one.name)).toEqual([...memberNames]);
  expect(new Set(plan.map((one) => one.apiPort)).size).toBe(6);
  expect(new Set(plan.map((one) => one.dataDir)).size).toBe(6);
  const listens: string[] = [];
  for (const { name, topology, args, dataDir, apiPort } of plan) {
    const set = args.filter((_, at) => args[at - 1] === '--set');
    const loaded = await loadTopology(`config/${topology}.yaml`, { cwd: ROOT, env: {}, set });
    if (!loaded.ok) throw new Error(loaded.error.map(formatProblem).join('\n'));
    const { view } = loaded.value;
    expect(view.node).toEqual({ name, dataDir });
    expect(view.genesis).toMatchObject(settings.genesis);
    expect(view.sections.bus).toMatchObject({ driver: 'kafka', brokers: settings.brokers });
    expect(actorsOf(view, 'api')[0]?.config).toMatchObject({ port: apiPort });
    for (const one of actorsOf(view, 'replica')) {
      const replica = one.config as { name: string; listen: string; peers: object };
      expect(replica.name).toBe(name);
      expect(Object.entries(replica.peers)).toContainEqual([name, replica.listen]);
      listens.push(replica.listen);
    }
  }
  expect(new Set(listens).size).toBe(4);
});

test('a setting of one process reaches that one only and wins; one of nobody is refused by name', () => {
  const setting = memberSetting('v2.api.port=1=2');
  expect(setting).toEqual({ ok: true, value: { member: 'v2', line: 'api.port=1=2' } });
  if (!setting.ok) return;
  const plan = planOf({ ...settings, set: [setting.value] });
  const given = plan.filter(({ args }) => args.includes('api.port=1=2'));
  expect(given.map(({ name, args }) => [name, args.at(-1)])).toEqual([['v2', 'api.port=1=2']]);
  expect(memberSetting('v9.a=b')).toMatchObject({
    ok: false,
    error: expect.stringMatching(/there is no v9; there are v1/),
  });
  for (const text of ['v1', 'v1.a', 'v1=3', '=b', '.a=b']) {
    expect(memberSetting(text)).toMatchObject({
      ok: false,
      error: expect.stringMatching(/takes <name>\.<path>=<value>/),
    });
  }
});

test('each process has its own key in its own folder and no other, and the next start changes none of it', () => {
  const folder = temporaryFolder('cybermesh-chain-');
  try {
    const first = prepareChain(folder.path);
    if (!first.ok) throw new Error(first.error);
    const keysOf = (name: string) => readdirSync(path.join(folder.path, name, 'keys')).sort();
    for (const name of memberNames) {
      const kind = name.startsWith('v') ? 'validator' : name;
      expect(keysOf(name)).toEqual([`${kind}.pem`, `${kind}.pub.pem`]);
      const { mode } = statSync(path.join(folder.path, name, 'keys', `${kind}.pem`));
      expect(mode & 0o777).toBe(0o600);
    }
    const file = readFileSync(first.value.file, 'utf8');
    expect(prepareChain(folder.path)).toEqual(first);
    expect(readFileSync(first.value.file, 'utf8')).toBe(file);
    writeFileSync(first.value.file, file.replace('"cluster', '"another'));
    expect(prepareChain(folder.path)).toMatchObject({
      ok: false,
      error: expect.stringContaining('configuration hash is'),
    });
    rmSync(first.value.file);
    expect(prepareChain(folder.path).ok).toBe(true);
    const anew = readFileSync(first.value.file, 'utf8');
    expect(JSON.parse(anew).chainId).not.toBe(JSON.parse(file).chainId);
  } finally {
    folder.remove();
  }
});

test('a lost genesis is made anew only if no validator has run on it', () => {
  const folder = temporaryFolder('cybermesh-chain-');
  onTestFinished(folder.remove);
  const file = path.join(folder.path, 'genesis.json');
  prepareChain(folder.path);
  rmSync(file);
  expect(prepareChain(folder.path)).toMatchObject({ ok: true });
  mkdirSync(path.join(folder.path, 'v3/validator/replica'), { recursive: true });
  const pin = readFileSync(`${file}.sha256`, 'utf8');
  rmSync(file);
  expect(prepareChain(folder.path)).toMatchObject({
    error: expect.stringContaining(`${file} is missing`),
  });
  expect(readFileSync(`${file}.sha256`, 'utf8')).toBe(pin);
  expect(existsSync(file)).toBe(false);
});

test('the advice for a lost pin keeps the chain, and that for a lost genesis names what lies outside the folder', () => {
  const folder = temporaryFolder('cybermesh-chain-');
  onTestFinished(folder.remove);
  const file = path.join(folder.path, 'genesis.json');
  prepareChain(folder.path);
  mkdirSync(path.join(folder.path, 'v3/validator/replica'), { recursive: true });
  rmSync(`${file}.sha256`);
  expect(prepareChain(folder.path)).toMatchObject({
    error: expect.stringContaining(`the hash that "node runtime genesis ${file}" prints`),
  });
  writeFileSync(`${file}.sha256`, '');
  expect(prepareChain(folder.path)).toMatchObject({
    error: expect.stringContaining(`${file}.sha256 holds no hash: restore it`),
  });
  rmSync(file);
  expect(prepareChain(folder.path)).toMatchObject({
    error: expect.stringMatching(/new chain.*empty Kafka topics.*--database/),
  });
});

test('the command looks for a process, and makes its key, where --set has moved it', async () => {
  const folder = temporaryFolder('cybermesh-moved-');
  onTestFinished(folder.remove);
  const dataDir = path.join(folder.path, 'elsewhere');
  const lines = ['api.port=9500', 'api.host=127.0.0.2', `node.dataDir=${dataDir}`];
  const set = [
    ...lines.map((line) => ({ member: 'v1', line })),
    { member: 'detector', line: 'api.config.port=9501' },
  ];
  const silent = { write: (): void => undefined };
  const prepared = await prepare(
    { ...settings, folder: folder.path, set },
    terminal({ out: silent, err: silent }, false),
    new AbortController().signal,
  );
  if (!prepared.ok) throw new Error(prepared.error);
  const { members } = prepared.value;
  expect(members[0]).toMatchObject({ name: 'v1', dataDir, apiPort: 9500 });
  expect(apiUrl(members[0]!)).toBe('http://127.0.0.2:9500/api/v1');
  expect(members.at(-1)).toMatchObject({ name: 'detector', apiPort: 9501 });
  expect(readdirSync(path.join(dataDir, 'keys'))).toContain('validator.pem');
});

test('a log line is shown as a person reads it, anything else as it is', () => {
  const line = { level: 'warn', time: 'x', node: 'v1', actor: 'bus', msg: 'away', broker: 'a:1' };
  expect(readable(JSON.stringify(line))).toBe('warn bus: away {"broker":"a:1"}');
  expect(readable(JSON.stringify({ level: 'info', actor: 'api', msg: 'ready' }))).toBe(
    'info api: ready',
  );
  expect(readable('error: no such file')).toBe('error: no such file');
});

test('a process that gets ready after it was reported as late still counts as ready', async () => {
  let status = 503;
  const api = createServer((_request, response) => response.writeHead(status).end('{}'));
  await once(api.listen(0, '127.0.0.1'), 'listening');
  let isOver = false;
  onTestFinished(() => {
    isOver = true;
    api.close();
  });
  const { port: apiPort } = api.address() as AddressInfo;
  const folder = temporaryFolder('cybermesh-late-');
  onTestFinished(folder.remove);
  const place = { name: 'v1', topology: 'validator', dataDir: folder.path, apiPort } as const;
  const tree = { kind: 'actor', actor: 'api', facts: { url: apiUrl(place) }, children: [] };
  const control = await serveCalls(controlPath(folder.path), { tree: async () => tree });
  onTestFinished(() => control.close());
  const ready: string[] = [];
  const told = (name: string): void => void ready.push(name);
  expect(await awaitReady([place], told, () => isOver, 1)).toEqual(['v1']);
  status = 200;
  await expect.poll(() => ready).toEqual(['v1']);
});

test.each(['http', 'https'])(
  'a process with a port of its own choice gets ready, and its %s address is told',
  async (scheme) => {
    const folder = temporaryFolder('cybermesh-free-');
    onTestFinished(folder.remove);
    const api = createServer((_request, response) => response.end('{}'));
    // With TLS the command asks through the socket in the data folder.
    if (scheme === 'https') await listenForOwner(api, apiSocket(folder.path));
    else await once(api.listen(0, '127.0.0.1'), 'listening');
    const url = `${scheme}://127.0.0.1:${(api.address() as AddressInfo).port ?? 9500}/api/v1`;
    const tree = { kind: 'actor', actor: 'api', facts: { url }, children: [] };
    const control = await serveCalls(controlPath(folder.path), { tree: async () => tree });
    let isOver = false;
    onTestFinished(async () => {
      isOver = true;
      api.close();
      await control.close();
    });
    const place = { name: 'v1', topology: 'validator', dataDir: folder.path, apiPort: 0 } as const;
    const ready: unknown[] = [];
    const told = (...words: string[]): void => void ready.push(words);
    await awaitReady([place], told, () => isOver, 1000);
    expect(ready).toEqual([['v1', url]]);
  },
);

test('a process does not count as ready because another node answers on its port', async () => {
  const other = createServer((_request, response) => response.end('{}'));
  await once(other.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void other.close());
  const { port: apiPort } = other.address() as AddressInfo;
  const place = { name: 'detector', topology: 'detector', dataDir: '/nowhere', apiPort } as const;
  const ready: string[] = [];
  const told = (name: string): void => void ready.push(name);
  expect(await awaitReady([place], told, () => true)).toEqual(['detector']);
  expect(ready).toEqual([]);
});
