/** Accounts under ordinary logins, password guessing and cross-site requests. */
import { execFileSync } from 'node:child_process';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import path from 'node:path';
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { limitConnections } from '#actors/api/accounts/connections.ts';
import { changeAccounts } from '#actors/api/accounts/file.ts';
import { WRONG_MAX } from '#actors/api/accounts/password-check.ts';
import { keepPassword } from '#actors/api/accounts/passwords.ts';
import type { SessionView } from '#actors/api/accounts/session-routes.ts';
import { openSessions } from '#actors/api/accounts/sessions.ts';
import { hashOf, newToken } from '#actors/api/accounts/tokens.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import {
  type AccountsHost,
  cookiesOf,
  openAccounts,
  PASSWORD,
  type Sent,
  STRANGER,
} from './host.ts';

const MINUTE_MS = 60_000;
const opened: AccountsHost[] = [];
let nowMs = 0;
const host = async (settings: object = {}): Promise<AccountsHost> => {
  const one = await openAccounts({ now: () => nowMs, settings });
  opened.push(one);
  return one;
};
afterEach(async () => {
  await Promise.all(opened.splice(0).map((one) => one.close()));
});
afterAll(() => {
  nowMs = 0;
});

const who = async (one: AccountsHost, cookie: string): Promise<SessionView> =>
  (await (await one.send('/session', { cookie })).json()) as SessionView;
const status = async (response: Promise<Response>): Promise<number> => (await response).status;

test('whoever logs in gets a cookie that scripts, other sites and plain connections never see', async () => {
  const one = await host();
  expect(await who(one, '')).toEqual({
    ...{ name: null, role: null, by: null, untilMs: null, logins: ['password'] },
  });
  const response = await one.logIn('operator');
  expect(await response.json()).toMatchObject({ name: 'operator', role: 'operator' });
  for (const cookie of response.headers.getSetCookie()) {
    expect(cookie).toMatch(/; Path=\/; HttpOnly; Secure; SameSite=Strict$/);
  }
  const cookie = cookiesOf(response);
  expect(await who(one, cookie)).toMatchObject({
    ...{ name: 'operator', role: 'operator', by: 'password', untilMs: nowMs + 720 * MINUTE_MS },
  });
  expect(JSON.stringify(one.log)).not.toContain(PASSWORD);
  expect(JSON.stringify(one.log)).not.toContain(cookie.split(/[=;]/)[1]);
});

test('a session ends when it is idle, after its time, and by logging out', async () => {
  const one = await host({ accounts: { idleMs: 10 * MINUTE_MS, sessionMs: 25 * MINUTE_MS } });
  const see = (cookie: string) => status(one.send('/runtime/tree', { cookie }));
  const [used, idle, left] = [
    await one.as('viewer'),
    await one.as('viewer'),
    await one.as('viewer'),
  ];
  expect(await status(one.send('/logout', { method: 'POST', cookie: left }))).toBe(200);
  expect(await see(left)).toBe(401);
  for (const after of [9, 9]) {
    nowMs += after * MINUTE_MS;
    expect(await see(used)).toBe(200);
  }
  expect(await see(idle)).toBe(401);
  nowMs += 8 * MINUTE_MS;
  expect(await see(used)).toBe(401);
});

test('a new password, another role and the removal of a user count at once', async () => {
  const one = await host();
  const cookie = await one.as('operator');
  const role = async () => (await who(one, cookie)).role;
  const change = (to: object) =>
    changeAccounts(one.file, (now) => ({
      ...now,
      users: now.users.map((user) => (user.name === 'operator' ? { ...user, ...to } : user)),
    }));
  change({ role: 'viewer' });
  expect(await role()).toBe('viewer');
  change({ password: await keepPassword('another long password') });
  expect(await role()).toBeNull();
  const second = cookiesOf(await one.logIn('operator', 'another long password'));
  expect((await who(one, second)).role).toBe('viewer');
  changeAccounts(one.file, (now) => ({ ...now, users: [] }));
  expect((await who(one, second)).role).toBeNull();
});

test('wrong passwords are limited, and lock out nobody who has the right one', async () => {
  const one = await host();
  const known = cookiesOf(await one.logIn('admin', PASSWORD, { from: '198.51.100.1' }));
  const guesses = await Promise.all(
    Array.from({ length: WRONG_MAX + 5 }, (_, k) => status(one.logIn('admin', `guess ${k}`))),
  );
  expect(guesses.toSorted()).toEqual([...Array(WRONG_MAX).fill(401), ...Array(5).fill(429)]);
  // Once an address is over the limit, it cannot tell the right password from a wrong one.
  expect(await status(one.logIn('admin'))).toBe(429);
  expect(await status(one.logIn('admin', PASSWORD, { from: '198.51.100.2' }))).toBe(200);
  // At the attacker's address, an existing session still works, and a browser that has logged in before can log in again.
  expect(await status(one.send('/runtime/tree', { cookie: known, from: STRANGER }))).toBe(200);
  expect(await status(one.logIn('admin', PASSWORD, { cookie: known }))).toBe(200);
  expect(await status(one.logIn('nobody', PASSWORD, { from: '198.51.100.3' }))).toBe(401);
});

test('a page of another origin can change nothing, whoever looks at it', async () => {
  const one = await host();
  const cookie = await one.as('admin');
  const brake = (headers: { readonly [name: string]: string }) =>
    status(one.send('/control/kill-switch', { method: 'DELETE', cookie, headers }));
  for (const site of ['cross-site', 'same-site']) {
    expect(await brake({ 'sec-fetch-site': site, 'sec-fetch-mode': 'cors' })).toBe(403);
  }
  for (const origin of ['https://stranger.example', 'null', 'http://127.0.0.1:1']) {
    expect(await brake({ origin })).toBe(403);
  }
  const login = { headers: { 'sec-fetch-site': 'cross-site', 'content-type': 'application/json' } };
  expect(await status(one.logIn('admin', PASSWORD, login))).toBe(403);
  expect(one.requests).toEqual([]);
  expect(await brake({ 'sec-fetch-site': 'same-origin', 'sec-fetch-mode': 'cors' })).toBe(404);
  expect(await brake({ origin: new URL(one.base).origin })).toBe(404);
  expect(one.requests).toHaveLength(2);
});

test('a login through a proxy that replaces the Host header is told the cause', async () => {
  const one = await host();
  const origin = 'http://mesh.example:8080';
  const refused = await one.logIn('admin', PASSWORD, { headers: { origin } });
  expect(await refused.json()).toMatchObject({
    status: 403,
    detail: expect.stringContaining("a proxy must pass on the browser's Host header"),
  });
  const headers = { origin, 'x-forwarded-host': 'mesh.example:8080' };
  expect(await status(one.logIn('admin', PASSWORD, { headers }))).toBe(200);
});

test('a page of an origin that is allowed may call with a token, and with nothing else', async () => {
  const origin = 'https://status.example';
  const one = await host({ allowedOrigins: [origin] });
  const asked = (from: string) =>
    one.send('/control/kill-switch', {
      method: 'OPTIONS',
      headers: { origin: from, 'access-control-request-method': 'DELETE' },
    });
  const allowed = await asked(origin);
  expect([allowed.status, allowed.headers.get('access-control-allow-origin')]).toEqual([
    204,
    origin,
  ]);
  expect(allowed.headers.get('access-control-allow-credentials')).toBeNull();
  const other = await asked('https://stranger.example');
  expect(other.headers.get('access-control-allow-origin')).toBeNull();
  const token = newToken();
  const made = { name: 'status', role: 'admin', madeAtMs: 0, hash: hashOf(token) } as const;
  const tokens = [{ ...made, untilMs: nowMs + MINUTE_MS, only: [] }];
  changeAccounts(one.file, (now) => ({ ...now, tokens }));
  const cookie = await one.as('admin');
  const release = (from: string, shown: Sent) => {
    const headers = { origin: from, 'sec-fetch-site': 'cross-site', ...shown.headers };
    return status(one.send('/control/kill-switch', { ...shown, method: 'DELETE', headers }));
  };
  const bearer = { headers: { authorization: `Bearer ${token}` } };
  expect(await release(origin, bearer)).toBe(404);
  expect(await release(origin, { cookie })).toBe(403);
  expect(await release('https://stranger.example', bearer)).toBe(403);
});

test('a token lasts until its end and reaches no further than it may', async () => {
  const one = await host();
  const token = newToken();
  const made = { name: 'prometheus', role: 'viewer', madeAtMs: 0, hash: hashOf(token) } as const;
  const untilMs = nowMs + MINUTE_MS;
  changeAccounts(one.file, (now) => ({
    ...now,
    tokens: [{ ...made, untilMs, only: ['/metrics', '/policies'] }],
  }));
  const ask = (route: string, shown = token) =>
    status(one.send(route, { headers: { authorization: `Bearer ${shown}` } }));
  expect([await ask('/metrics'), await ask('/metrics', `${token}x`)]).toEqual([200, 401]);
  expect([await ask('/policies/x'), await ask('/runtime/tree')]).toEqual([404, 403]);
  nowMs = untilMs;
  expect(await ask('/metrics')).toBe(401);
});

test('the token of the operator is an admin beside the accounts, and a wrong one is nobody', async () => {
  const folder = temporaryFolder();
  const file = path.join(folder.path, 'operator.token');
  const token = 'a-token-of-more-than-32-characters-0123456789';
  writeFileSync(file, token, { mode: 0o600 });
  const one = await host({ operatorTokenFile: file });
  const release = (shown: string) => {
    const headers = { authorization: `Bearer ${shown}` };
    return status(one.send('/control/kill-switch', { method: 'DELETE', headers }));
  };
  expect([await release(token), await release(`${token}x`), await release('')]).toEqual([
    ...[404, 401, 401],
  ]);
  expect(await who(one, '')).toMatchObject({ logins: ['password', 'operator-token'] });
  folder.remove();
});

test('on this machine reading takes no login, but for what a proxy sends on', async () => {
  const one = await host({ trustedProxies: [] });
  expect(await status(one.send('/runtime/tree', { from: '' }))).toBe(200);
  expect(await status(one.send('/runtime/tree', { from: STRANGER }))).toBe(401);
  const change = { method: 'DELETE', from: '' };
  expect(await status(one.send('/control/kill-switch', change))).toBe(401);
  const rebound = await one.raw(
    'GET /api/v1/runtime/tree HTTP/1.1\r\nHost: attacker.example\r\nConnection: close\r\n\r\n',
  );
  expect(rebound).toMatch(/^HTTP\/1\.1 401 /);
});

test('an address beyond the list or its allowance is refused, and others are served', async () => {
  const listed = await host({ allowFrom: ['198.51.100.0/24'] });
  expect(await status(listed.send('/session'))).toBe(403);
  expect(await status(listed.send('/session', { from: '198.51.100.9' }))).toBe(200);
  const limited = await host({ accounts: { requestsMax: 3 } });
  const asked = async (from: string) => {
    const answers: Response[] = [];
    for (let k = 0; k < 4; k++) answers.push(await limited.send('/session', { from }));
    return answers;
  };
  const answers = await asked(STRANGER);
  expect(answers.map((one) => one.status)).toEqual([200, 200, 200, 429]);
  expect(Number(answers[3]!.headers.get('retry-after'))).toBeGreaterThan(0);
  expect((await asked('198.51.100.9'))[0]!.status).toBe(200);
});

test('a live stream ends with the session of its client', async () => {
  const one = await host({ liveMs: 10 });
  const cookie = await one.as('viewer');
  const stream = await one.send('/live', { cookie });
  expect(stream.status).toBe(200);
  await one.send('/logout', { method: 'POST', cookie });
  await expect(stream.text()).rejects.toThrow();
});

test('accounts are for their owner only, and a damaged file gives nobody access', async () => {
  const one = await host();
  expect(statSync(one.file).mode & 0o777).toBe(0o600);
  expect(readFileSync(one.file, 'utf8')).not.toContain(PASSWORD);
  await expect(openAccounts({ settings: { accounts: { file: '/dev/null/x' } } })).rejects.toThrow(
    /accounts in \/dev\/null\/x cannot be read \(ENOTDIR\)/,
  );
});

test('without users, the log suggests a command that works in the folder of the node', async () => {
  const folder = temporaryFolder();
  const before = process.cwd();
  onTestFinished(() => {
    process.chdir(before);
    folder.remove();
  });
  process.chdir(folder.path);
  const one = await host({ accounts: { file: path.join(folder.path, 'none.json') } });
  const [, command] = /`(.*?) <name> <topology>`/.exec(JSON.stringify(one.log))!;
  const help = execFileSync('sh', ['-c', `${command} --help`], { encoding: 'utf8' });
  expect(help).toContain('Manages the API users');
});

test('one client cannot take the connections of others', async () => {
  const server = createServer((socket) => void (socket.destroyed || socket.write('hello')));
  limitConnections(server, 2, (address) => address === '127.0.0.9');
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const { port } = server.address() as AddressInfo;
  const sockets: Socket[] = [];
  const isServed = (localAddress: string): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = connect({ port, host: '127.0.0.1', localAddress });
      socket.once('data', () => resolve(true)).once('close', () => resolve(false));
      sockets.push(socket.on('error', () => resolve(false)));
    });
  const from = ['127.0.0.2', '127.0.0.2', '127.0.0.2', '127.0.0.3', ...Array(3).fill('127.0.0.9')];
  const served: boolean[] = [];
  for (const address of from) served.push(await isServed(address));
  expect(served).toEqual([true, true, false, true, true, true, true]);
  sockets[0]!.destroy();
  await expect.poll(() => isServed('127.0.0.2')).toBe(true);
  for (const socket of sockets) socket.destroy();
  await new Promise((done) => server.close(done));
});

test('a session lasts no longer when the clock is set back', () => {
  vi.useFakeTimers({ toFake: ['Date', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const sessions = openSessions({ idleMs: 1000, lastsMs: 1500 }, () => Date.now());
  const begin = () => sessions.begin({ name: 'a', role: 'admin', by: 'oidc' }, '').secret;
  const isOpen = (secret: string): boolean => sessions.find(secret, true) !== undefined;
  const [idle, used] = [begin(), begin()];
  vi.setSystemTime(Date.now() - 3_600_000);
  vi.advanceTimersByTime(500);
  expect(isOpen(used)).toBe(true);
  vi.advanceTimersByTime(500);
  expect([isOpen(idle), isOpen(used)]).toEqual([false, true]);
  vi.advanceTimersByTime(500);
  expect(isOpen(used)).toBe(false);
});
