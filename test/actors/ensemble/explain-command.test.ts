/** The commands `explain` and `replay`: how they find the node, and what they print if there is none. */
import { mkdirSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { commands } from '#actors/ensemble/cli.ts';
import { config } from '#actors/ensemble/config.ts';
import { voicesOf } from '#actors/ensemble/evidence.ts';
import { vote } from '#actors/ensemble/vote.ts';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { canonicalJsonBytes } from '#proto/json.ts';
import type { TreeNode } from '#runtime/actor.ts';
import type { Command } from '#runtime/cli/command.ts';
import { command as replay } from '#runtime/cli/replay.ts';
import { terminal } from '#runtime/cli/terminal.ts';
import { apiSocket } from '#runtime/control/api-socket.ts';
import { type ControlServer, type Shown, serveControl } from '#runtime/control/control.ts';
import { listenForOwner } from '#runtime/control/owner-socket.ts';
import { actorNode } from '#test/kit/actors/snapshots.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { anomalyOf } from './explained-incidents.ts';

/** Runs the command directly, to avoid loading those of all actors, and returns its output. */
const typed = async (args: string[], json = false, command: Command = commands.explain) => {
  const said = { out: '', err: '' };
  const into = (name: 'out' | 'err') => ({
    write: (text: string) => {
      said[name] += text;
    },
  });
  const io = terminal({ out: into('out'), err: into('err') }, json);
  return { code: await command.run(args, io), ...said };
};

const folder = temporaryFolder('cybermesh-explain-');
const data = ['--data', folder.path];
const policy = {
  ...{ id: 'p\u001b[2J-1', action: 'drop', targets: ['198.51.100.7'], active: true },
  ...{ status: 'active', offence: 0, anomaly: '', height: 7, committedMs: 1000, rule: '{}' },
  ...{ expiresMs: 9e12, enforcement: null, acks: [] },
};
/** An anomaly, as a detector would sign it, that rests on one engine's opinion of a window. */
const anomaly = (() => {
  const settings = config.parse({});
  const opinion = { engine: 'math', score: 0.95, confidence: 0.9, reasons: [] } as const;
  const decided = vote(settings, 'anomaly', [opinion])!;
  const { confidence, threshold } = decided;
  const evidence = {
    ...{ threat: 'anomaly', confidence, threshold, engines: voicesOf(decided), unreached: [] },
    ...{ models: { math: '1' }, settings, subject: { kind: 'window' } },
  };
  const bytes = canonicalJsonBytes(evidence);
  const known = anomalyOf('anomaly', { evidence });
  const payload = { ...known.chain!.payload, evidence_hash: hex(crypto.sha256(bytes)) };
  return { ...known, chain: { ...known.chain, payload } };
})();
const altered = { ...anomaly, id: 'altered', chain: { ...anomaly.chain, evidence: {} } };
let children: readonly TreeNode[] = [];
let api: Server;
let control: ControlServer;
let shown: Shown;

beforeAll(async () => {
  api = createServer((request, response) => {
    const path = new URL(request.url ?? '', 'http://x').pathname;
    const answers: { readonly [path: string]: object } = {
      '/api/v1/anomalies': { anomalies: [], next: null },
      '/api/v1/policies': { policies: [policy, { ...policy, id: 'p\u001b[2J-2' }], next: null },
      [`/api/v1/policies/${encodeURIComponent(policy.id)}`]: policy,
      [`/api/v1/anomalies/${anomaly.id}`]: anomaly,
      '/api/v1/anomalies/altered': altered,
    };
    const answer = answers[path];
    response.writeHead(answer === undefined ? 404 : 200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(answer ?? { detail: 'there is none' }));
  });
  await new Promise<void>((resolve) => api.listen(0, '127.0.0.1', resolve));
  const root = {
    name: 'root',
    path: '',
    kind: 'supervisor',
    state: 'running',
    restarts: 0,
  } as const;
  shown = { inside: {}, tree: () => ({ ...root, children }) } as unknown as Shown;
  control = await serveControl({ name: 'n', dataDir: folder.path }, shown);
});
afterAll(async () => {
  await control.close();
  api.close();
  folder.remove();
});

const listening = (port: number): void => {
  const facts = { url: `http://127.0.0.1:${port}/api/v1` };
  children = [actorNode('bus', { facts: { url: 'x' } }), actorNode('api', { actor: 'api', facts })];
};

test('the node is found by its data folder, and its API by what it says of itself', async () => {
  listening((api.address() as AddressInfo).port);
  const told = await typed([policy.id, ...data], true);
  expect(told).toMatchObject({ code: 0, err: '' });
  expect(JSON.parse(told.out)).toMatchObject({ kind: 'policy', id: policy.id });
  const topology = `${ROOT}/config/local.yaml`;
  const set = `node.dataDir=${folder.path}`;
  for (const words of [
    [policy.id, topology],
    [topology, policy.id],
  ]) {
    const { code, out } = await typed([...words, '--set', set]);
    expect(code).toBe(0);
    expect(out).toContain(`decisions delete ${topology} --set ${set} `);
  }
});

test('beside --data, the suggested commands name that folder and replay reads the topology', async () => {
  listening((api.address() as AddressInfo).port);
  const topology = `${ROOT}/config/local.yaml`;
  const { out } = await typed([policy.id, topology, ...data]);
  expect(out).toContain(`decisions delete ${topology} --set node.dataDir=${folder.path} `);
  expect(await typed([anomaly.id, topology, ...data], false, replay)).toMatchObject({ code: 0 });
  expect(await typed([anomaly.id, 'none.yaml', ...data], false, replay)).toMatchObject({
    code: 78,
    err: expect.stringContaining('there is no such file'),
  });
  expect(await typed([anomaly.id, 'none.yaml', ...data])).toMatchObject({ code: 0 });
});

test('with --data alone, the suggested replay works as it is printed', async () => {
  listening((api.address() as AddressInfo).port);
  const [, words] = /node runtime replay (.*)/.exec((await typed([anomaly.id, ...data])).out)!;
  expect(await typed(words!.split(' '), false, replay)).toMatchObject({ code: 0 });
});

test('--node selects one of several nodes beside --data, with or without a topology', async () => {
  listening((api.address() as AddressInfo).port);
  const [topology, sites] = [`${ROOT}/config/sites.yaml`, `${folder.path}/sites`];
  mkdirSync(sites);
  const center = await serveControl({ name: 'center', dataDir: `${sites}/center` }, shown);
  onTestFinished(() => center.close());
  const node = ['--node', 'center'];
  expect(await typed([policy.id, '--data', sites, ...node])).toMatchObject({ code: 0, err: '' });
  for (const words of [
    ['--data', sites, ...node],
    ['--data', `${sites}/center`, ...node],
    ['--data', `${sites}/center`],
  ]) {
    const { out } = await typed([policy.id, topology, ...words]);
    expect(out).toContain(`${topology} --set node.name=center --set node.dataDir=${sites} `);
  }
});

test('an API with a socket in the data folder is asked there', async () => {
  listening(1);
  const server = createServer((...call) => api.emit('request', ...call));
  const socket = await listenForOwner(server, apiSocket(folder.path));
  const told = await typed([policy.id, ...data]).finally(socket.close);
  expect(told).toMatchObject({ code: 0, err: '' });
});

test('a decision is calculated again, and what cannot be is refused with its reason', async () => {
  listening((api.address() as AddressInfo).port);
  const again = (id: string, json = false) => typed([id, ...data], json, replay);
  const told = await again(anomaly.id);
  expect(told).toMatchObject({ code: 0, err: '' });
  expect(told.out).toMatch(/the same: these \d+ bytes are what the detector has signed/);
  expect(told.out).toContain('math: its answer is taken as it was given');
  expect(JSON.parse((await again(anomaly.id, true)).out)).toMatchObject({ same: true });
  expect(await again('altered')).toMatchObject({
    code: 1,
    err: expect.stringContaining('its evidence does not have threat'),
  });
  expect((await again(policy.id)).err).toContain('a person has ordered it');
  const missing = await typed(['crashes/none.json'], false, replay);
  expect(missing.err).toContain('there is no such file');
});

test('the options of replay may stand before the id or the report', async () => {
  listening((api.address() as AddressInfo).port);
  expect(await typed([...data, anomaly.id], false, replay)).toMatchObject({ code: 0, err: '' });
  const report = await typed(['--actors', 'mine', 'none.json'], false, replay);
  expect(report.err).toContain('none.json: there is no such file');
});

test('several that fit are named, without what would steer the terminal', async () => {
  listening((api.address() as AddressInfo).port);
  const several = await typed(['p', ...data]);
  expect(several).toMatchObject({ code: 1, out: '' });
  expect(several.err).toContain('2 ids begin with p: p [2J-1, p [2J-2');
});

test('where nobody can be asked, the reason is said', async () => {
  const errorOf = async (...args: string[]): Promise<string> => {
    const { code, err, out } = await typed(args);
    expect([code === 0, out]).toEqual([false, '']);
    return err;
  };
  children = [actorNode('bus', {})];
  expect(await errorOf('x', ...data)).toContain('does not run the actor api');
  children = [actorNode('api', { actor: 'api' })];
  expect(await errorOf('x', ...data)).toContain('is not listening yet');
  const mute = createServer((request) => request.destroy());
  await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
  const { port } = mute.address() as AddressInfo;
  listening(port);
  const silence = `the API at http://127.0.0.1:${port}/api/v1 does not answer`;
  expect(await errorOf('x', ...data)).toContain(silence);
  mute.close();
  expect(await errorOf('x', '--data', `${folder.path}/none`)).toContain('no node runs');
  mkdirSync(`${folder.path}/stopped`);
  expect(await errorOf('x', '--data', `${folder.path}/stopped`)).toContain('--source none');
  expect(await errorOf()).toContain('the id is missing');
  expect(await errorOf('')).toContain('an id must have 1 to 128 bytes');
  expect(await errorOf('x', '--set', 'a=b')).toContain('name the topology file too');
});
