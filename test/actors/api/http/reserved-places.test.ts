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
  expect((await one.send('/health', { cookie, method: 'HEAD' })).status).toBe(503);
  const order = { method: 'PUT', cookie, body: { forS: 60, reason: 'a mistake' } };
  expect((await one.send('/control/kill-switch', order)).status).toBe(200);
  for (const { id } of one.requests.slice(0, 2)) one.answer(id, DONE);
  await Promise.all(readers);
});
