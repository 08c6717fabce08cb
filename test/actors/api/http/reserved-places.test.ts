import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { type AccountsHost, openAccounts } from '../accounts/host.ts';

let host: AccountsHost | undefined;
afterEach(() => host?.close());

const DONE = { kind: 'view', view: { ready: true } as never } as const;

test('the emergency brake is reached while readers have taken all their places', async () => {
  const one = await openAccounts({
    respond: ({ kind }) => (kind === 'ready' ? undefined : DONE),
    settings: { requestsMax: 2 },
  });
  host = one;
  const cookie = await one.as('admin');
  const readers = [one.send('/ready', { cookie }), one.send('/ready', { cookie })];
  await one.arrived(2);
  expect((await one.send('/ready', { cookie })).status).toBe(503);
  expect((await one.send('/metrics', { cookie, method: 'HEAD' })).status).toBe(503);
  const order = { method: 'PUT', cookie, body: { forS: 60, reason: 'a mistake' } };
  expect((await one.send('/control/kill-switch', order)).status).toBe(200);
  for (const { id } of one.requests.slice(0, 2)) one.answer(id, DONE);
  await Promise.all(readers);
});

test('changes get eight places beyond requestsMax, and no more', async () => {
  const places = 1 + 8;
  let seen = 0;
  const one = await openAccounts({
    respond: () => (++seen > places ? DONE : undefined),
    settings: { requestsMax: 1 },
  });
  host = one;
  const cookie = await one.as('admin');
  const release = () => one.send('/control/kill-switch', { method: 'DELETE', cookie });
  const waiting = Array.from({ length: places }, release);
  await one.arrived(places);
  const { status } = await release();
  for (const { id } of one.requests.slice(0, places)) one.answer(id, DONE);
  await Promise.all(waiting);
  expect(status).toBe(503);
});

/** Resolves when the server has the head of a request, whose body never comes. */
const beginPost = async (
  { base, port }: AccountsHost,
  route: string,
  from: number,
): Promise<Socket> => {
  const socket = connect(port, '127.0.0.1');
  const head = [
    `POST ${new URL(base).pathname}${route} HTTP/1.1`,
    ...['Host: localhost', `X-Forwarded-For: 198.51.100.${from}`, 'Expect: 100-continue'],
    ...['Content-Type: application/json', 'Content-Length: 50'],
  ];
  socket.write(`${head.join('\r\n')}\r\n\r\n`);
  await once(socket, 'data');
  return socket;
};

test('the emergency brake is reached while strangers begin logins and never finish them', async () => {
  const one = await openAccounts({ respond: () => DONE, settings: { requestsMax: 2 } });
  host = one;
  const cookie = await one.as('admin');
  const logins: Socket[] = [];
  for (let from = 1; from <= 12; from += 1) logins.push(await beginPost(one, '/login', from));
  const order = { method: 'PUT', cookie, body: { forS: 60, reason: 'a mistake' } };
  const statuses = [
    (await one.logIn('viewer')).status,
    (await one.send('/control/kill-switch', order)).status,
  ];
  for (const socket of logins) socket.destroy();
  expect(statuses).toEqual([503, 200]);
});

test.for(['/login', '/health', '/nowhere'])(
  'readers are served while strangers never finish a POST to %s',
  async (route) => {
    const one = await openAccounts({ respond: () => DONE, settings: { requestsMax: 2 } });
    host = one;
    const cookie = await one.as('viewer');
    const posts = [await beginPost(one, route, 1), await beginPost(one, route, 2)];
    const { status } = await one.send('/ready', { cookie });
    for (const socket of posts) socket.destroy();
    expect(status).toBe(200);
  },
);

test('a probe finds the process healthy while readers have taken all their places', async () => {
  const one = await openAccounts({ respond: () => undefined, settings: { requestsMax: 1 } });
  host = one;
  const cookie = await one.as('viewer');
  const reader = one.send('/ready', { cookie });
  await one.arrived(1);
  const { status } = await one.send('/health', { cookie });
  one.answer(one.requests[0]!.id, DONE);
  await reader;
  expect(status).toBe(200);
});
