/** A node's audit log records every request that can change something, whichever interface it came through. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { config as apiConfig } from '#actors/api/config.ts';
import { buildServer } from '#actors/api/server.ts';
import type { Sealed } from '#actors/audit/entry.ts';
import { heldIn } from '#actors/audit/held.ts';
import { signedLine } from '#actors/audit/signed-line.ts';
import { crypto } from '#native/crypto.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { configHash, encodeGenesis } from '#proto/genesis.ts';
import { AUDIT_TOPIC } from '#proto/wire/topics.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { decodeRecords } from '#runtime/bus/record.ts';
import { commandNames } from '#runtime/cli/dispatch.ts';
import { domainModules } from '#runtime/cli/domain-modules.ts';
import { launchSystem } from '#runtime/cli/launch.ts';
import type { System } from '#runtime/system.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { until } from '#test/kit/actors/system.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fakePort } from '../actors/api/http-host.ts';

const TOKEN = 'a-token-of-more-than-32-characters-for-this';
const folder = temporaryFolder('cybermesh-audit-node-');
const dataDir = path.join(folder.path, 'data');
const file = path.join(folder.path, 'node.yaml');
let system: System;
let url: string;

beforeAll(async () => {
  mkdirSync(path.join(dataDir, 'keys'), { recursive: true });
  writeKeyFile(path.join(dataDir, 'keys'), 'detector', 11);
  const genesis = { file: path.join(dataDir, 'genesis.json'), sha256: '' };
  writeFileSync(genesis.file, encodeGenesis(testGenesis()));
  genesis.sha256 = hex(configHash(testGenesis(), crypto));
  const operatorTokenFile = path.join(folder.path, 'token');
  writeFileSync(operatorTokenFile, TOKEN, { mode: 0o600 });
  const children = [
    { name: 'bus', actor: 'bus', config: '$bus' },
    { name: 'audit', actor: 'audit', thread: 'bus', config: { headMs: 1000 } },
    { name: 'api', actor: 'api', config: '$api' },
  ];
  const api = { port: 0, shows: ['enforcement'], operatorTokenFile };
  const node = { name: 'small', dataDir };
  const busSection = { driver: 'embedded', topics: { [AUDIT_TOPIC]: AUDIT_TOPIC } };
  writeFileSync(
    file,
    JSON.stringify({ node, bus: busSection, genesis, api, supervise: { children } }),
  );
  const topology = await loadTopology(file, {});
  if (!topology.ok) throw new Error(JSON.stringify(topology.error));
  const launched = await launchSystem(topology.value, genesis, () => undefined);
  if (!launched.ok) throw new Error(launched.error);
  system = launched.value.system;
  url = await until(() => system.facts().api?.url);
});
afterAll(async () => {
  await system?.stop();
  folder.remove();
});

const entries = async (...filters: string[]): Promise<readonly Sealed[]> => {
  const { out } = await commandLine('audit', 'list', dataDir, ...filters, '-o', 'json');
  return (JSON.parse(out) as { readonly entries: readonly Sealed[] }).entries;
};
const entry = (...filters: string[]): Promise<Sealed> =>
  until(async () => (await entries(...filters))[0]);

test.for([
  ['suspend', 'bus'],
  ['resume', 'bus'],
  ['restart', 'bus'],
  ['trace', '--record', '1s'],
  ['kill', 'api'],
])('%s over the control socket is in the log', async (words) => {
  expect((await commandLine(...words, '--data', dataDir)).code).toBe(0);
  const action = words[0] === 'trace' ? 'trace --record' : words[0]!;
  const found = await entry('--action', action);
  expect(found).toMatchObject({ via: 'command', outcome: 'done' });
  expect(found.who).not.toBe('');
});

/** Commands that do not change a node. They only read, or write files of their own. */
const LOOKING = [
  ...['start', 'check', 'config', 'status', 'tree', 'bench', 'top', 'trace', 'inspect', 'console'],
  ...['replay', 'schema', 'version', 'help', 'explain', 'notify', 'keygen', 'genesis', 'verify'],
  ...['cluster', 'audit'],
];
const OVER_THE_SOCKET = ['suspend', 'resume', 'restart', 'kill'];

/** Arguments with which each of the other commands attempts a change. Only the emergency brake can succeed here. */
const CHANGING: { readonly [command: string]: readonly (readonly string[])[] } = {
  panic: [
    [file, '--reason', 'wrong blocks'],
    [file, '--end'],
  ],
  decisions: [
    ['add', file, '--block', '203.0.113.9', '--wait', '100ms'],
    ['allow', file, '203.0.113.9', '--wait', '100ms'],
    ['delete', file, '203.0.113.9', '--wait', '100ms'],
    ['approve', file, '--all'],
  ],
  judge: [[file, 'nothing', 'right']],
  detection: [['revert', file, '1']],
  dlq: [['replay', file, '--all']],
  'rebuild-sql': [[file]],
  users: [['remove', 'nobody', file]],
  tokens: [['revoke', 'nothing', file]],
};

test('every command that may change a node is in the log, with who and how it ended', async () => {
  const others = (await commandNames()).filter(
    (name) => ![...LOOKING, ...OVER_THE_SOCKET].includes(name),
  );
  expect(others.toSorted()).toEqual(Object.keys(CHANGING).toSorted());
  for (const [name, calls] of Object.entries(CHANGING)) {
    for (const args of calls) {
      const { code } = await commandLine(name, ...args);
      const word = args[0] === file ? name : `${name} ${args[0]}`;
      const target = args[0] === file ? args : args.slice(1);
      const found = await entry('--action', word, '--target', target.join(' '));
      expect(found.outcome, word).toBe(code === 0 ? 'done' : 'failed');
      expect(found.who).not.toBe('');
    }
  }
});

test('no command of an actor changes something without saying so', async () => {
  const modules = await domainModules();
  const silent = modules.flatMap(([, module]) =>
    Object.entries(module.ok ? (module.value.commands ?? {}) : {})
      .filter(([name, { changes }]) => Object.hasOwn(CHANGING, name) !== (changes !== undefined))
      .map(([name]) => name),
  );
  expect(silent).toEqual([]);
});

test('every route that writes is in the log, used and refused', async () => {
  const { routes } = await buildServer(apiConfig.parse({}), fakePort, async () => {
    throw new Error('nobody asks');
  });
  const writing = routes.filter(({ method }) => !['GET', 'HEAD'].includes(method));
  expect(writing.length).toBeGreaterThan(4);
  const now = await until(() => system.facts().api?.url); // An earlier test has killed the API.
  url = now;
  for (const { method, url: route, access } of writing) {
    const short = route.replace('/api/v1', '');
    const to = url + short.replace(':path', 'bus');
    for (const [token, outcomes] of [
      // A route without authentication ignores a wrong token.
      ['wrong', access === 'open' ? ['done', 'refused', 'failed'] : ['refused']],
      [TOKEN, ['done', 'failed']],
    ] as const) {
      const id = `${method}-${token.length}-${short.replaceAll(/\W/g, '.')}`;
      const headers = { authorization: `Bearer ${token}`, 'x-request-id': id };
      await fetch(to, { method, headers });
      // The entry is written before the response is sent, so there is no need to poll.
      const [found] = (await entries('--action', `${method} ${short}`, '--max', '1')).filter(
        ({ request }) => request === id,
      );
      expect(outcomes, id).toContain(found?.outcome);
    }
  }
});

test('a call that is answered while the log is suspended is recorded when it resumes', async () => {
  await commandLine('suspend', 'audit', '--data', dataDir);
  const headers = { authorization: `Bearer ${TOKEN}` };
  await fetch(`${url}/runtime/actors/nobody/resume`, { method: 'POST', headers });
  await commandLine('resume', 'audit', '--data', dataDir);
  await entry('--action', 'resume', '--target', 'audit');
  expect(await entries('--target', '/runtime/actors/nobody/resume')).toHaveLength(1);
});

test('the node gives out the head of its log, and holds those of other nodes', async () => {
  const fetch = { kind: 'fetch', topic: AUDIT_TOPIC, group: 'test', positions: [] } as const;
  const given = await until(async () => {
    const answer = await system.ask(bus, { ...fetch, maxRecords: 100, waitMs: 0 });
    return answer.ok ? decodeRecords(answer.value.records)[0] : undefined;
  });
  expect(JSON.parse(Buffer.from(given.value).toString())).toMatchObject({ node: 'small' });
  const head = { node: 'n2', seq: 7, hash: 'ab'.repeat(32), at: '2026-01-02T03:04:05.000Z' };
  const value = utf8(signedLine('audit.head.v1', head, keys.enforcer));
  await system.ask(bus, { kind: 'publish', topic: AUDIT_TOPIC, key: '', headers: '{}', value });
  const held = await until(() => heldIn(path.join(dataDir, 'audit'), crypto)[0]);
  expect(held).toMatchObject(head);
});

test('after all that the log is whole, and holds no token', async () => {
  expect((await commandLine('audit', 'verify', dataDir)).out).toContain('entries are whole');
  const { out } = await commandLine('audit', 'export', dataDir);
  expect(out).toContain('wrong blocks');
  expect(out).not.toContain(TOKEN);
});
