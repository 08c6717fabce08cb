/** Clients that hang up before they have their answer, or never read it. */
import { execFileSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { type AccountsHost, openAccounts } from '../accounts/host.ts';
import type { Given } from '../http-host.ts';

const DONE = { kind: 'view', view: { ready: true } as never } as const;

let host: AccountsHost | undefined;
afterEach(() => host?.close());
const open = async (given: Given): Promise<AccountsHost> => {
  host = await openAccounts({ respond: () => DONE, ...given });
  return host;
};

const head = (method: string, route: string, ...headers: string[]): string =>
  [`${method} /api/v1${route} HTTP/1.1`, 'Host: localhost', ...headers, '\r\n'].join('\r\n');

const write = ({ port }: AccountsHost, bytes: string): Socket => {
  const socket = connect(port, '127.0.0.1');
  socket.write(bytes);
  return socket;
};

/** Resolves when the server has noticed, which it shows by logging the request. */
const hangUp = async ({ log }: AccountsHost, socket: Socket): Promise<void> => {
  const lines = (): number => log.filter(({ text }) => text === 'request').length;
  const before = lines();
  socket.destroy();
  await expect.poll(lines).toBeGreaterThan(before);
};

/** An audit log whose writes can be delayed, as on a slow disk. Responses wait for them. */
const slowLog = () => {
  const log = {
    isSlow: false,
    waiting: 0,
    records: (): boolean => {
      if (log.isSlow) log.waiting += 1;
      return !log.isSlow;
    },
  };
  return log;
};

test('a refused request is not carried out when its client hangs up before the refusal', async () => {
  const log = slowLog();
  const one = await open({ records: log.records });
  log.isSlow = true;
  const socket = write(one, head('GET', '/blocks'));
  await expect.poll(() => log.waiting).toBe(1);
  await hangUp(one, socket);
  expect(one.requests).toEqual([]);
});

test('a repeated change is not made again when its client hangs up once more', async () => {
  const log = slowLog();
  const one = await open({ records: log.records });
  const cookie = await one.as('admin');
  const headers = { 'idempotency-key': 'a' };
  await one.send('/control/kill-switch', { method: 'DELETE', cookie, headers });
  log.isSlow = true;
  const again = head('DELETE', '/control/kill-switch', `Cookie: ${cookie}`, 'Idempotency-Key: a');
  const socket = write(one, again);
  await expect.poll(() => log.waiting).toBe(1);
  await hangUp(one, socket);
  expect(one.requests).toHaveLength(1);
});

test('a request keeps its place for as long as an actor works on it, even without its client', async () => {
  const one = await open({ respond: () => undefined, settings: { requestsMax: 1 } });
  const cookie = await one.as('viewer');
  const socket = write(one, head('GET', '/ready', `Cookie: ${cookie}`));
  await one.arrived(1);
  await hangUp(one, socket);
  expect((await one.send('/runtime/tree', { cookie })).status).toBe(503);
  one.answer(one.requests[0]!.id, DONE);
  expect((await one.send('/runtime/tree', { cookie })).status).toBe(200);
});

test('a client that does not read its answer loses its place', async () => {
  // The response is larger than the kernel's socket buffers.
  const metrics = async (): Promise<string> => 'x'.repeat(16 << 20);
  const one = await open({ system: { metrics }, settings: { requestsMax: 1, requestMs: 1000 } });
  const cookie = await one.as('viewer');
  const socket = write(one, head('GET', '/metrics', `Cookie: ${cookie}`));
  await once(socket, 'readable');
  const status = async (): Promise<number> => (await one.send('/runtime/tree', { cookie })).status;
  await expect.poll(status, { timeout: 15_000 }).toBe(200);
  socket.destroy();
});

test('a client whose bytes were refused loses its connection, even if it never closes its side', async () => {
  const one = await open({});
  const accepted: Socket[] = [];
  const onAccepted = (message: unknown) => accepted.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', onAccepted);
  onTestFinished(() => void unsubscribe('net.server.socket', onAccepted));
  const socket = connect({ port: one.port, host: '127.0.0.1', allowHalfOpen: true });
  socket.write('GET /api/v1/health HTTP/1.1\r\nHost: localhost\r\nno header\r\n');
  await once(socket.resume(), 'end');
  await expect.poll(() => accepted.map(({ closed }) => closed), { timeout: 5000 }).toEqual([true]);
  socket.destroy();
});

test.each([
  [{ allowFrom: ['203.0.113.0/24'] }, 403, []],
  [{}, 200, [{ by: expect.stringContaining('admin from unknown,') }]],
])('a reset connection has an unknown address: %j', async (settings, status, asked) => {
  const one = await open({ settings });
  const headers = [`Cookie: ${await one.as('admin')}`, 'X-Forwarded-For: 203.0.113.7'];
  const bytes = JSON.stringify(head('DELETE', '/control/kill-switch', ...headers));
  const client = `const socket = net.connect(${one.port}, '127.0.0.1', () =>
    socket.write(${bytes}, () => socket.resetAndDestroy()))`;
  // The server accepts the connection only afterwards, as a busy one does.
  execFileSync(process.execPath, ['-e', client]);
  await expect.poll(() => one.calls).toHaveLength(2);
  expect(one.calls[1]).toMatchObject({ status, address: 'unknown' });
  expect(one.requests.map(({ request }) => request)).toMatchObject(asked);
});
