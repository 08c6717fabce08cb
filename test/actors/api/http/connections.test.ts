/** Who is served while all connections of the API are taken. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { type HttpHost, openHttp } from '../http-host.ts';

const DONE = { kind: 'view', view: { ready: true } as never } as const;
const head = (route: string): string => `GET /api/v1${route} HTTP/1.1\r\nHost: localhost\r\n\r\n`;

let host: HttpHost;
const sockets: Socket[] = [];
const open = async (connectionsMax: number): Promise<void> => {
  const settings = { connectionsMax, requestMs: 120_000, answerMs: 30_000 };
  host = await openHttp({ respond: () => undefined, settings });
};
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await host.close();
});

const connected = async (bytes: string): Promise<Socket> => {
  const socket = connect(host.port, '127.0.0.1').on('error', () => {}); // A close event follows.
  sockets.push(socket);
  await once(socket, 'connect');
  socket.write(bytes);
  return socket;
};

/** The status line of the next response, or `closed`. */
const outcomeOf = (socket: Socket): Promise<string> =>
  new Promise((resolve) => {
    if (socket.closed) return resolve('closed');
    socket.once('data', (bytes) => resolve(String(bytes).split('\r\n')[0]!));
    socket.once('close', () => resolve('closed'));
  });
const OK = 'HTTP/1.1 200 OK';

const askHealth = (socket: Socket): Promise<string> => {
  socket.write(head('/health'));
  return outcomeOf(socket);
};

test.each([
  ['say nothing', ''],
  ['never finish their request', 'GET /api/v1/health HTT'],
])('clients that %s cannot keep another one out', async (_, bytes) => {
  await open(2);
  const oldest = await connected(bytes);
  await connected(bytes);
  expect(await askHealth(await connected(''))).toBe(OK);
  expect(await outcomeOf(oldest)).toBe('closed');
});

test('a new client takes the place of the one that has been idle for longest, and of no other', async () => {
  await open(2);
  const [first, second] = [await connected(''), await connected('')];
  for (const socket of [second, first]) expect(await askHealth(socket)).toBe(OK);
  expect(await askHealth(await connected(''))).toBe(OK);
  expect([await askHealth(first), await askHealth(second)]).toEqual([OK, 'closed']);
});

test('a client keeps its connection until its last request is answered', async () => {
  await open(1);
  const waiting = await connected(head('/ready') + head('/ready'));
  await host.arrived(2);
  for (const { id } of host.requests) {
    expect(await askHealth(await connected(''))).toBe('closed');
    host.answer(id, DONE);
    expect(await outcomeOf(waiting)).toBe(OK);
  }
  expect(await askHealth(await connected(''))).toBe(OK);
});

test('a client that hangs up before its answer leaves its place to the next', async () => {
  await open(1);
  const leaving = await connected(head('/ready'));
  await host.arrived(1);
  leaving.destroy();
  await expect.poll(async () => askHealth(await connected(''))).toBe(OK);
});

test('requests to the live stream whose bodies never come cannot take all connections', async () => {
  const settings = { connectionsMax: 3, requestsMax: 1, requestMs: 120_000 };
  host = await openHttp({ respond: () => undefined, settings });
  const unfinished =
    'POST /api/v1/live HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n';
  for (let k = 0; k < settings.connectionsMax; k++) await outcomeOf(await connected(unfinished));
  // This API is read-only, so a refusal shows that the order has reached it.
  const order = 'PUT /api/v1/control/kill-switch HTTP/1.1\r\nHost: localhost\r\n\r\n';
  expect(await outcomeOf(await connected(order))).toBe('HTTP/1.1 403 Forbidden');
});
