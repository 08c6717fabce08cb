/** Changes must reach the audit log even if the API stops before their entries are written. */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import type { TreeNode } from '#runtime/actor.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Given, type HttpHost, openHttp } from '../http-host.ts';

const TOKEN = 'a-token-of-more-than-32-characters-for-this';
const BRAKE = '/control/kill-switch';
const JUDGE = '/anomalies/a1/judge/right';
const DONE = { kind: 'view', view: {} as never } as const;
const made = temporaryFolder('cybermesh-journal-');
const operatorTokenFile = path.join(made.path, 'token');
writeFileSync(operatorTokenFile, TOKEN, { mode: 0o600 });
afterAll(() => made.remove());
let ownDir = '';
beforeEach(({ task }) => {
  ownDir = path.join(made.path, task.id);
  mkdirSync(ownDir);
});

const tree: TreeNode = {
  ...{ name: 'audit', path: 'audit', actor: 'audit' },
  ...{ kind: 'actor', state: 'running', restarts: 0 },
};

const open = async (given: Given = {}): Promise<HttpHost> => {
  const system = { tree: async () => tree };
  const settings = { operatorTokenFile };
  const host = await openHttp({ ownDir, settings, system, respond: () => DONE, ...given });
  onTestFinished(() => host.close());
  return host;
};

const send = (host: HttpHost, method: string, route: string, token = TOKEN): Promise<unknown> =>
  host
    .get(route, {
      method,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({
        reason: 'a test, password=hunter2',
        ...(route === BRAKE && { forS: 60 }),
      }),
    })
    .then(
      ({ status }) => status,
      () => 'cut off',
    );

/** Returns the next incarnation of the API. */
const afterRestart = async (host: HttpHost): Promise<HttpHost> => {
  await host.close();
  const next = await open();
  await new Promise(setImmediate); // The log of this host confirms in the next turn.
  return next;
};

const written = (): string =>
  readdirSync(ownDir, { recursive: true, withFileTypes: true })
    .filter((one) => one.isFile())
    .map(({ parentPath, name }) => readFileSync(path.join(parentPath, name), 'utf8'))
    .join('');

test('a change is on disk before it is made, and is recorded once if it is never answered', async () => {
  let before = '';
  const host = await open({
    respond: () => {
      before = written();
      return undefined;
    },
  });
  void send(host, 'POST', JUDGE);
  await host.arrived(1);
  const next = await afterRestart(host);
  expect(next.calls).toMatchObject([
    { path: `/api/v1${JUDGE}`, identity: { name: 'operator' }, outcome: 'failed' },
  ]);
  expect(next.calls[0]!.reason).toMatch(/interrupted, and may have taken effect; a test/);
  expect(before).toContain(JUDGE);
  expect(before).not.toContain('hunter2');
  expect((await afterRestart(next)).calls).toEqual([]);
});

test('a change that the log has not confirmed keeps its outcome over a restart', async () => {
  const host = await open({ takes: ({ kind }) => kind !== 'called' });
  expect(await send(host, 'PUT', BRAKE)).toBe(200);
  expect((await afterRestart(host)).calls).toMatchObject([{ method: 'PUT', outcome: 'done' }]);
});

test('a change that the log has confirmed is not recorded again', async () => {
  const host = await open();
  expect([await send(host, 'PUT', BRAKE), await send(host, 'POST', JUDGE)]).toEqual([200, 200]);
  expect(host.calls).toHaveLength(2);
  expect((await afterRestart(host)).calls).toEqual([]);
});

test('a change whose client hangs up is recorded with its outcome and address', async () => {
  const host = await open({ respond: () => undefined });
  const socket = connect(host.port, '127.0.0.1');
  const headers = `Host: localhost\r\nAuthorization: Bearer ${TOKEN}`;
  socket.write(`DELETE /api/v1${BRAKE} HTTP/1.1\r\n${headers}\r\n\r\n`);
  await host.arrived(1);
  socket.destroy();
  await expect.poll(() => host.log.some(({ text }) => text === 'request')).toBe(true);
  host.answer(host.requests[0]!.id, DONE);
  await expect.poll(() => host.calls).toMatchObject([{ outcome: 'done', address: '127.0.0.1' }]);
});

test('strangers cause no writes, and neither does a node without a log', async () => {
  const host = await open();
  for (const route of [JUDGE, '/login', '/logout', '/nothing', '/health']) {
    await send(host, 'POST', route, 'wrong');
  }
  const without = await open({ system: {} });
  expect(await send(without, 'POST', JUDGE)).toBe(200);
  await Promise.all([host.close(), without.close()]);
  expect(existsSync(path.join(ownDir, 'calls'))).toBe(false);
});

test('the brake does not wait for its note', async () => {
  const slow = Promise.withResolvers<TreeNode>();
  const host = await open({ system: { tree: () => slow.promise } });
  void send(host, 'POST', JUDGE);
  expect(await send(host, 'PUT', BRAKE)).toBe(200);
  slow.resolve(tree);
  await host.arrived(2);
  expect(host.requests.map(({ request }) => request.kind)).toEqual(['brake', 'judge']);
});

test('changes are made though the disk refuses their notes', async () => {
  writeFileSync(path.join(ownDir, 'calls'), 'a file in the place of the folder');
  const host = await open();
  expect([await send(host, 'PUT', BRAKE), await send(host, 'POST', JUDGE)]).toEqual([200, 200]);
  expect(host.calls).toHaveLength(2);
});

test('a damaged line of a note is passed over, since the log could not take it at any start', async () => {
  const host = await open({ takes: ({ kind }) => kind !== 'called' });
  await send(host, 'POST', JUDGE);
  await host.close();
  const [name] = readdirSync(path.join(ownDir, 'calls'));
  appendFileSync(path.join(ownDir, 'calls', name!), '{"atMs":1}\n{"atM');
  expect((await open()).calls).toMatchObject([{ method: 'POST', outcome: 'done' }]);
});

test('the API becomes ready even if its notes fill the mailbox', async () => {
  const host = await open({ takes: ({ kind }) => kind !== 'called' });
  await send(host, 'POST', JUDGE);
  await host.close();
  const taken: string[] = [];
  const takes: Given['takes'] = ({ kind }) => taken.length === 0 && taken.push(kind) > 0;
  await open({ takes });
  expect(taken).toEqual(['listening']);
});
