/** Legitimate users must not be locked out. */

import { chownSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { Server, Socket } from 'node:net';
import path from 'node:path';
import rateLimit from '@fastify/rate-limit';
import fastify, { type FastifyRequest } from 'fastify';
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { limitConnections } from '#actors/api/accounts/connections.ts';
import { changeAccounts, type User } from '#actors/api/accounts/file.ts';
import { FAILURES_MAX } from '#actors/api/accounts/operator-token.ts';
import { checkPasswords, WRONG_MAX } from '#actors/api/accounts/password-check.ts';
import { NOBODY } from '#actors/api/accounts/passwords.ts';
import { hashOf } from '#actors/api/accounts/tokens.ts';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type AccountsHost, openAccounts, PASSWORD } from './host.ts';

const folder = temporaryFolder();
let host: AccountsHost | undefined;
afterEach(() => host?.close());
afterAll(() => folder.remove());

test('wrong tokens of others lock out neither a session nor a login that carries an outdated token', async () => {
  const operatorTokenFile = path.join(folder.path, 'operator.token');
  writeFileSync(operatorTokenFile, 'a-token-of-more-than-32-characters-01234', { mode: 0o600 });
  const one = await openAccounts({ settings: { operatorTokenFile } });
  host = one;
  const cookie = await one.as('viewer');
  // A tab of the dashboard sends the token that it was given until it is closed.
  const headers = { authorization: 'Bearer the-token-of-yesterday' };
  const stranger = () => one.send('/health', { headers, from: '198.51.100.9' });
  for (let k = 0; k < FAILURES_MAX; k++) await stranger();
  const answers = [
    await stranger(),
    await one.send('/health', { headers, cookie }),
    await one.send('/session', { headers }),
    await one.logIn('admin', PASSWORD, { headers }),
  ];
  expect(answers.map(({ status }) => status)).toEqual([429, 200, 200, 200]);
});

test('the machine itself passes allowFrom when a socket for IPv6 reports it as a mapped address', async () => {
  host = await openAccounts({ settings: { allowFrom: ['198.51.100.0/24'] } });
  expect((await host.send('/session', { from: '::ffff:127.0.0.1' })).status).toBe(200);
});

test.for(['198.51.100.7:50123', '[2001:db8::7]:50123', '198.51.100.7:50123, 127.0.0.1:40000'])(
  'a client that its proxy reports as %s passes allowFrom',
  async (from) => {
    host = await openAccounts({ settings: { allowFrom: ['198.51.100.0/24', '2001:db8::7'] } });
    expect((await host.send('/session', { from })).status).toBe(200);
    expect((await host.send('/session', { from: '2001:db8::7:80' })).status).toBe(403);
  },
);

test('wrong passwords count against the address, whichever port its proxy reports', async () => {
  const one = await openAccounts();
  host = one;
  const guess = (port: number) => one.logIn('admin', 'a guess', { from: `198.51.100.7:${port}` });
  for (let k = 0; k < WRONG_MAX; k++) await guess(50_000 + k);
  expect((await guess(60_000)).status).toBe(429);
  expect(one.calls.at(-1)?.address).toBe('198.51.100.7');
});

test.skipIf(!isRoot)(
  'accounts that root changes stay readable for the user of the node (needs root)',
  () => {
    const [ofFolder, ofFile] = [61_001, 61_002];
    const file = path.join(folder.path, 'data', 'accounts.json');
    mkdirSync(path.dirname(file));
    chownSync(path.dirname(file), ofFolder, ofFolder);
    changeAccounts(file, (now) => now);
    expect(statSync(file).uid).toBe(ofFolder);
    chownSync(file, ofFile, ofFile);
    changeAccounts(file, (now) => now);
    expect(statSync(file).uid).toBe(ofFile);
  },
);

test('a change that would make the accounts unreadable is refused, and everybody stays logged in', async () => {
  const one = await openAccounts();
  host = one;
  const cookie = await one.as('viewer');
  const only = Array.from({ length: 101 }, (_, k) => `/blocks/${k}`);
  const token = { name: 'x', role: 'viewer', madeAtMs: 0, untilMs: 1, hash: hashOf('x') } as const;
  const change = () =>
    changeAccounts(one.file, (now) => ({ ...now, tokens: [{ ...token, only }] }));
  expect(change).toThrow(/tokens.0.only/);
  expect((await one.send('/health', { cookie })).status).toBe(200);
});

test('the addresses of one IPv6 /64 share their allowance of connections', () => {
  const server = new Server();
  limitConnections(server, 2, () => false);
  const isServed = (address: string): boolean => {
    const socket = Object.defineProperty(new Socket(), 'remoteAddress', { value: address });
    server.emit('connection', socket);
    return !socket.destroyed;
  };
  const from = ['2001:db8::1', '2001:db8::2', '2001:db8::3', '2001:db8:0:1::1'];
  expect(from.map(isServed)).toEqual([true, true, false, true]);
  const mapped = ['::ffff:192.0.2.1', '::ffff:192.0.2.2', '::ffff:192.0.2.3'];
  expect(mapped.map(isServed)).toEqual([true, true, true]);
});

test('a browser keeps its own allowance however often a script logs in', async () => {
  const app = fastify();
  onTestFinished(() => app.close());
  await app.register(rateLimit, { global: false });
  const passwords = checkPasswords(app);
  const allowanceOf = async (name: string, device: string): Promise<string | undefined> => {
    const request = { ip: '198.51.100.7', routeOptions: { config: {} } } as FastifyRequest;
    // A cheap hash saves time, and the password is wrong anyway.
    const user = { name, role: 'admin', password: NOBODY.replace(/ln=\d+/, 'ln=4') } as User;
    await passwords.isRight(request, { user, password: 'a guess', device });
    return request.allowanceOf;
  };
  const browser = passwords.newDevice('admin');
  for (let k = 0; k < 10_000; k++) passwords.newDevice('script');
  expect(await allowanceOf('admin', browser)).toBeDefined();
  expect(await allowanceOf('script', browser)).toBeUndefined();
  expect(await allowanceOf('admin', `${browser}=`)).toBeUndefined();
});

test('the limits on requests and wrong passwords last a minute although the clock is set back', async () => {
  vi.useFakeTimers({ toFake: ['Date', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const one = await openAccounts({ settings: { accounts: { requestsMax: WRONG_MAX + 1 } } });
  host = one;
  for (let k = 0; k < WRONG_MAX; k++) await one.logIn('admin', 'a guess');
  const statuses = async () => [
    (await one.logIn('admin')).status,
    (await one.send('/session')).status,
  ];
  vi.setSystemTime(Date.now() - 3_600_000);
  expect(await statuses()).toEqual([429, 429]);
  vi.advanceTimersByTime(60_000);
  expect(await statuses()).toEqual([200, 200]);
});
