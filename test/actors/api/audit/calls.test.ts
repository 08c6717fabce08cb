/** Which API calls are written to the audit log, and when. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { fastify } from 'fastify';
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { type ApiCall, followCalls } from '#actors/api/audit/calls.ts';
import {
  isRecording,
  newRecording,
  type RecordingCommands,
  type RecordingSelf,
  stepRecording,
} from '#actors/api/audit/recording.ts';
import { audit, DROPPED } from '#actors/audit/protocol.ts';
import { TEXT_BYTES_MAX } from '#native/lanes/codecs.ts';
import { err, ok } from '#proto/result.ts';
import { recorder } from '#runtime/recorder.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { openAccounts, type Sent } from '../accounts/host.ts';
import { openHttp } from '../http-host.ts';

const TOKEN = 'a-token-of-more-than-32-characters-for-this';
const folder = temporaryFolder('cybermesh-calls-');
const operatorTokenFile = path.join(folder.path, 'token');
writeFileSync(operatorTokenFile, TOKEN, { mode: 0o600 });
let host: Awaited<ReturnType<typeof openHttp>>;
afterEach(() => host?.close());
afterAll(() => folder.remove());

const write = (authorization: string) => ({
  method: 'PUT',
  headers: { authorization, 'content-type': 'application/json', 'x-request-id': 'r-7' },
  body: JSON.stringify({ forS: 60, reason: 'wrong blocks' }),
});

test('a write is told with who, what and why before its client has the answer; reading is not', async () => {
  host = await openHttp({
    settings: { operatorTokenFile },
    respond: () => ({ kind: 'view', view: { engaged: true } as never }),
  });
  await host.get('/health');
  const answer = await host.get('/control/kill-switch', write(`Bearer ${TOKEN}`));
  expect(host.calls).toMatchObject([
    {
      ...{ method: 'PUT', route: '/api/v1/control/kill-switch', outcome: 'done', status: 200 },
      ...{ reason: 'wrong blocks', requestId: 'r-7', identity: { name: 'operator' } },
    },
  ]);
  expect(answer.status).toBe(200);
  expect(JSON.stringify(host.calls)).not.toContain(TOKEN);
});

test('a body that was saved with a byte-order mark is carried out, and told with its reason', async () => {
  host = await openHttp({
    settings: { operatorTokenFile },
    respond: () => ({ kind: 'view', view: { engaged: true } as never }),
  });
  const sent = write(`Bearer ${TOKEN}`);
  await host.get('/control/kill-switch', { ...sent, body: `\ufeff${sent.body}\r\n` });
  expect(host.calls).toMatchObject([{ status: 200, reason: 'wrong blocks' }]);
});

test('a change that is repeated with its Idempotency-Key is not told as made twice', async () => {
  host = await openHttp({
    settings: { operatorTokenFile },
    respond: () => ({ kind: 'view', view: { engaged: true } as never }),
  });
  const { headers, ...call } = write(`Bearer ${TOKEN}`);
  const keyed = { ...call, headers: { ...headers, 'idempotency-key': 'once' } };
  await host.get('/control/kill-switch', keyed);
  await host.get('/control/kill-switch', keyed);
  expect(host.requests).toHaveLength(1);
  expect(host.calls.map(({ reason }) => reason)).toEqual([
    'wrong blocks',
    'repeats request r-7, and changed nothing; wrong blocks',
  ]);
});

test('a refusal is told with what the client was told', async () => {
  host = await openHttp({ settings: { operatorTokenFile } });
  await host.get('/control/kill-switch', write('Bearer wrong'));
  expect(host.calls).toMatchObject([{ outcome: 'refused', status: 401, identity: undefined }]);
  expect(host.calls[0]!.reason).not.toBe('');
});

test("a flood of refusals does not fill the node's log, which says how many it leaves out", async () => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  host = await openHttp({ settings: { operatorTokenFile } });
  const refuse = () => host.get('/control/kill-switch', write('Bearer wrong'));
  for (let k = 0; k < 103; k++) await refuse();
  clock.mockReturnValue(1000);
  await refuse();
  const lines = host.log.filter(({ text }) => text === 'a call is refused');
  expect([lines.length, host.calls.length]).toEqual([101, 104]);
  expect(lines.at(-1)!.fields).toMatchObject({ unlogged: 3 });
});

test('a call whose connection is reset before it is read has an address that the log can take', async () => {
  host = await openHttp({ settings: { operatorTokenFile } });
  const head = 'DELETE /api/v1/control/kill-switch HTTP/1.1\r\nHost: localhost\r\n\r\n';
  const client = `const socket = net.connect(${host.port}, '127.0.0.1', () =>
    socket.write(${JSON.stringify(head)}, () => socket.resetAndDestroy()))`;
  // The server accepts the connection only afterwards, as a busy one does.
  execFileSync(process.execPath, ['-e', client]);
  await expect.poll(() => host.calls).toHaveLength(1);
  expect(host.calls).toMatchObject([{ outcome: 'refused', address: 'unknown' }]);
});

test('addresses that a stranger puts into a body are not recorded', async () => {
  host = await openHttp();
  const body = JSON.stringify({ targets: ['203.0.113.9'] });
  for (const route of ['/login', '/nothing']) await host.get(route, { method: 'POST', body });
  expect(host.calls.map(({ targets }) => targets)).toEqual([undefined, undefined]);
});

test('somebody who lacks the role, or logs out, is named', async () => {
  const one = await openAccounts();
  host = one;
  const cookie = await one.as('viewer');
  await one.send('/control/kill-switch', { method: 'DELETE', cookie });
  const left = await one.send('/logout', { method: 'POST', cookie });
  expect(await left.json()).toMatchObject({ name: null, role: null });
  expect(one.calls.slice(1).map(({ status, identity }) => [status, identity?.name])).toEqual([
    [403, 'viewer'],
    [200, 'viewer'],
  ]);
});

test('what succeeds without a role is told only if it begins or ends a session', async () => {
  const origin = 'https://status.example';
  const one = await openAccounts({ settings: { allowedOrigins: [origin], operatorTokenFile } });
  host = one;
  const preflight = { origin, 'access-control-request-method': 'GET' };
  const headers = { authorization: `Bearer ${TOKEN}` };
  const answers = [
    await one.send('/logout', { method: 'POST' }),
    await one.send('/logout', { method: 'POST', headers }),
    await one.send('/login/oidc/callback', { method: 'OPTIONS', headers: preflight }),
  ];
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 204]);
  expect(one.calls).toEqual([]);
  await one.send('/logout', { method: 'POST', headers, cookie: await one.as('viewer') });
  expect(one.calls.map(({ identity }) => identity?.name)).toEqual(['viewer', 'viewer']);
});

test('a health check without a token is told once an hour for each address', async () => {
  let nowMs = 0;
  const one = await openAccounts({ now: () => nowMs });
  host = one;
  const told = async (route: string, sent: Sent = {}): Promise<number> => {
    for (let k = 0; k < 3; k++) expect((await one.send(route, sent)).status).toBe(401);
    return one.calls.splice(0).length;
  };
  expect([await told('/health'), await told('/ready'), await told('/health')]).toEqual([1, 1, 0]);
  expect(one.log.filter(({ level }) => level === 'warn')).toHaveLength(2);
  expect(await told('/health', { from: '198.51.100.3' })).toBe(1);
  expect(await told('/health', { headers: { authorization: 'Bearer wrong' } })).toBe(3);
  expect(await told('/policies')).toBe(3);
  nowMs += 3_600_000;
  expect(await told('/health')).toBe(1);
});

const call: ApiCall = {
  ...{ atMs: 1, requestId: 'r', identity: undefined, address: '127.0.0.1', method: 'PUT' },
  ...{ route: '/api/v1/a', path: '/api/v1/a', outcome: 'done', status: 200, reason: '' },
};

test('calls wait for a log that is not there yet, and their clients do not', () => {
  const state = newRecording();
  const fx = recorder<RecordingSelf, RecordingCommands>();
  stepRecording(state, { kind: 'called', id: 1, call }, fx);
  expect(fx.take()).toMatchObject([{ effect: 'io', command: 'recorded', argument: { id: 1 } }]);
  stepRecording(state, { kind: 'auditors', listing: [audit] }, fx);
  const [asked] = fx.take();
  expect(asked).toMatchObject({ effect: 'ask', message: { action: 'PUT /a', target: '/a' } });
});

test('the texts of a call fit into a message however long they are, and a cut bares no secret', () => {
  const long = '€'.repeat(20_000);
  const fx = recorder<RecordingSelf, RecordingCommands>();
  const given = { ...call, targets: [long], reason: `see https://ada:hunter2${long}@host ${long}` };
  stepRecording({ ...newRecording(), auditor: audit }, { kind: 'called', id: 1, call: given }, fx);
  const [asked] = fx.take();
  const texts = Object.values(asked!.message as object).map(String);
  expect(Math.max(...texts.map((one) => Buffer.byteLength(one)))).toBeLessThan(TEXT_BYTES_MAX);
  expect(asked).toMatchObject({
    message: { reason: expect.stringMatching(/^see https:\/\/ada:\*{3}@host €{256}/) },
  });
});

test('a call is told again when the log has died with it, and not when it waits there for a disk', () => {
  const state = { ...newRecording(), auditor: audit };
  const fx = recorder<RecordingSelf, RecordingCommands>();
  const ends = (result: Extract<RecordingSelf, { kind: 'recorded' }>['result']) => {
    stepRecording(state, { kind: 'recorded', id: 1, call, result }, fx);
    stepRecording(state, { kind: 'recordAgain' }, fx);
    return fx.take().filter(({ effect }) => effect === 'ask').length;
  };
  expect(ends(err('target-restarted'))).toBe(1);
  expect(ends(err('timeout'))).toBe(0);
  expect(ends(ok({ seq: 4 }))).toBe(0);
  expect(isRecording({ kind: 'request' })).toBe(false);
});

test('a log that does not answer cannot use up the questions that the brake needs', () => {
  const state = { ...newRecording(), auditor: audit };
  const fx = recorder<RecordingSelf, RecordingCommands>();
  for (let id = 0; id < 2000; id++) stepRecording(state, { kind: 'called', id, call }, fx);
  const lasting = fx.take().filter((one) => one.effect === 'ask' && one.deadlineMs !== 1000);
  expect(lasting).toHaveLength(1024);
});

test('every change of a long backlog reaches a log that was suspended', () => {
  const state = { ...newRecording(), auditor: audit };
  const fx = recorder<RecordingSelf, RecordingCommands>();
  const change = (id: number) => ({ id, call: { ...call, note: `n${id}` } });
  for (let id = 0; id < 1100; id++) stepRecording(state, { kind: 'called', ...change(id) }, fx);
  const recorded: number[] = [];
  for (let effects = fx.take(); effects.length > 0; effects = fx.take()) {
    for (const one of effects.filter(({ effect }) => effect === 'ask')) {
      const { id } = one.resume as { readonly id: number };
      // A question that has expired in the mailbox is never read.
      const result = one.deadlineMs === 1000 ? err('timeout' as const) : ok({ seq: id });
      if (result.ok) recorded.push(id);
      stepRecording(state, { kind: 'recorded', ...change(id), result }, fx);
    }
  }
  expect(recorded).toEqual(Array.from({ length: 1100 }, (_, id) => id));
});

test('refusals do not push out a change that waits for the log, and its note goes once it is recorded', () => {
  const state = newRecording();
  const fx = recorder<RecordingSelf, RecordingCommands>();
  const change = { id: 0, call: { ...call, note: 'n' } };
  stepRecording(state, { kind: 'called', ...change }, fx);
  for (let id = 1; id < 300; id++) stepRecording(state, { kind: 'called', id, call }, fx);
  expect([state.kept.others.length, state.kept.changes]).toMatchObject([256, [change]]);
  const removed = () =>
    fx.take().filter((one) => one.effect === 'io' && one.command === 'removeNote');
  stepRecording(state, { kind: 'recorded', ...change, result: err('timeout') }, fx);
  stepRecording(state, { kind: 'recorded', ...change, result: ok({ seq: DROPPED }) }, fx);
  expect(removed()).toEqual([]);
  stepRecording(state, { kind: 'recorded', ...change, result: ok({ seq: 1 }) }, fx);
  expect(removed()).toMatchObject([{ argument: { note: 'n' } }]);
});

/** The entry for a block of two targets to which the API responds with `answer`. */
const entryOfOrder = async (answer: object) => {
  const app = fastify();
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
  const fx = recorder<RecordingSelf, RecordingCommands>();
  followCalls(app, Date.now, async (told) =>
    stepRecording({ ...newRecording(), auditor: audit }, { kind: 'called', id: 1, call: told }, fx),
  );
  app.post('/api/v1/orders/block', { config: { access: 'operator' } }, async () => answer);
  const payload = { targets: ['198.51.100.7', '203.0.113.0/24'], reason: 'a scan' };
  await app.inject({ method: 'POST', url: '/api/v1/orders/block', payload });
  await app.close();
  return fx.take()[0];
};

test('the entry of an order says which addresses it is for', async () => {
  expect(await entryOfOrder({ ok: true })).toMatchObject({
    message: { target: '/orders/block 198.51.100.7 203.0.113.0/24', reason: 'a scan' },
  });
});

test.each([
  ['unanswered', 'no answer in time, it may yet be committed; a scan'],
  ['committed', 'committed, but an agent holds it or has failed; a scan'],
])('the entry of an order that is not in force says so: %s', async (fate, reason) => {
  const entry = await entryOfOrder({ ok: false, decisions: [{ fate }] });
  expect(entry).toMatchObject({ message: { reason } });
});

test('an admin can log in while the actor api is suspended and confirms no call', async () => {
  const called = Promise.withResolvers<void>();
  const records = (): boolean => {
    called.resolve();
    return false;
  };
  const one = await openAccounts({ records });
  host = one;
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const login = one.logIn('admin');
  await called.promise;
  vi.advanceTimersByTime(2000);
  vi.useRealTimers();
  expect((await login).status).toBe(200);
  expect(one.calls).toHaveLength(1);
});
