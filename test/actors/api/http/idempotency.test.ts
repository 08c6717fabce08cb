/** A change that is sent again with the same key is made once. */

import fastify from 'fastify';
import { afterEach, expect, test } from 'vitest';
import { KEPT_MAX, rememberChanges } from '#actors/api/http/idempotency.ts';
import { type AccountsHost, cookiesOf, openAccounts, PASSWORD } from '../accounts/host.ts';

let host: AccountsHost | undefined;
afterEach(() => host?.close());
const order = (reason: string) => ({ forS: 60, reason });

test('the same key gives the first answer, without doing it again', async () => {
  let made = 0;
  const one = await openAccounts({
    respond: () => ({ kind: 'view', view: { made: ++made } as never }),
  });
  host = one;
  const admin = await one.as('admin');
  const pull = async (key: string, body: object, cookie = admin) => {
    const sent = { method: 'PUT', cookie, body, headers: { 'idempotency-key': key } };
    const response = await one.send('/control/kill-switch', sent);
    return [response.status, ((await response.json()) as { made?: number }).made];
  };
  expect(await pull('a', order('x'))).toEqual([200, 1]);
  expect(await pull('a', order('x'))).toEqual([200, 1]);
  expect(await pull('a', order('y'))).toEqual([409, undefined]);
  expect(await pull('b', order('x'))).toEqual([200, 2]);
  expect(await pull('a b', order('x'))).toEqual([400, undefined]);
  // The stored response is not replayed to another user.
  expect(await pull('a', order('x'), await one.as('viewer'))).toEqual([403, undefined]);
  expect(made).toBe(2);
});

test('while it is in hand a second one is refused, what failed may be tried again, and old ones go', async () => {
  const app = fastify();
  let nowMs = 0;
  let status = 503;
  let release = (): void => {};
  let hold: Promise<void> | undefined;
  app.decorateRequest('identity', undefined);
  app.addHook('onRequest', async (request) => {
    request.identity = { name: 'x', role: 'admin', by: 'token' };
  });
  app.setErrorHandler((_fault, _request, reply) => reply.code(409).send(''));
  rememberChanges(app, () => nowMs);
  let made = 0;
  app.post('/', async (_, reply) => {
    await hold;
    return reply.code(status).send(String(++made));
  });
  const send = async (key: string) => {
    const { statusCode, body } = await app.inject({
      ...{ method: 'POST', url: '/', headers: { 'idempotency-key': key } },
    });
    return [statusCode, body];
  };
  expect(await send('a')).toEqual([503, '1']);
  status = 200;
  expect(await send('a')).toEqual([200, '2']);
  hold = new Promise((resolve) => {
    release = resolve;
  });
  const first = send('b');
  expect(await send('b')).toEqual([409, '']);
  release();
  expect(await first).toEqual([200, '3']);
  for (let k = 0; k < KEPT_MAX; k++) await send(`k${k}`);
  expect(await send('k0')).toEqual([200, '4']);
  expect(await send('a')).toEqual([200, String(KEPT_MAX + 4)]);
  nowMs += 86_400_001;
  expect(await send('a')).toEqual([200, String(KEPT_MAX + 5)]);
  await app.close();
});

test('a login that is repeated with its key gets a session, which no stored answer has', async () => {
  const one = await openAccounts({ settings: { trustedProxies: [] } });
  host = one;
  const logIn = () =>
    one.logIn('admin', PASSWORD, { from: '', headers: { 'idempotency-key': 'a' } });
  await logIn();
  expect(cookiesOf(await logIn())).toContain('session');
});

test('a change with a long answer is made once, and long answers push out the oldest keys', async () => {
  const app = fastify();
  app.addHook('onRequest', async (request) => {
    request.identity = { name: 'x', role: 'admin', by: 'token' };
  });
  rememberChanges(app, () => 0, 250_000);
  const made: unknown[] = [];
  app.post('/', async ({ headers }) => {
    made.push(headers['idempotency-key']);
    return 'x'.repeat(100_000);
  });
  for (const key of 'aabacbca') {
    await app.inject({ method: 'POST', url: '/', headers: { 'idempotency-key': key } });
  }
  expect(made.join('')).toBe('abca');
  await app.close();
});
