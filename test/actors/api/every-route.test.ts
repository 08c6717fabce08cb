/** Calls every route as every kind of caller. The routes come from the server, so new ones are covered automatically. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { changeAccounts } from '#actors/api/accounts/file.ts';
import { hasRole, ROLES, type Role } from '#actors/api/accounts/identity.ts';
import { hashOf, newToken } from '#actors/api/accounts/tokens.ts';
import { config } from '#actors/api/config.ts';
import { buildServer } from '#actors/api/server.ts';
import { type AccountsHost, openAccounts } from './accounts/host.ts';
import { fakePort } from './http-host.ts';

const HOUR_MS = 3_600_000;
const READING = ['GET', 'HEAD'];
const { routes } = await buildServer(config.parse({}), fakePort, () => Promise.reject());
const calls = routes.filter(({ url }) => url.startsWith('/api/v1/'));

let nowMs = 0;
let host: AccountsHost;
type Headers = { readonly [name: string]: string };
/** The request headers of each caller. A key begins with the caller's role, followed by its way of authenticating. */
const callers = new Map<string, Headers>([['nobody', {}]]);

const tokenFor = (role: Role, untilMs: number): Headers => {
  const token = newToken();
  const entry = { name: `${role}-${untilMs}`, role, madeAtMs: 0, hash: hashOf(token), untilMs };
  changeAccounts(host.file, (now) => ({
    ...now,
    tokens: [...now.tokens, { ...entry, only: [] }],
  }));
  return { authorization: `Bearer ${token}` };
};

beforeAll(async () => {
  host = await openAccounts({ now: () => nowMs });
  callers.set('expired session', { cookie: await host.as('admin') });
  callers.set('expired token', tokenFor('admin', HOUR_MS));
  nowMs += 2 * HOUR_MS;
  for (const role of ROLES) {
    callers.set(`${role} session`, { cookie: await host.as(role) });
    callers.set(`${role} token`, tokenFor(role, 3 * HOUR_MS));
  }
});
afterAll(() => host.close());

const statusOf = async (method: string, url: string, headers: Headers): Promise<number> => {
  const route = url.slice('/api/v1'.length).replace(/:\w+|\*/g, '1');
  const response = await host.send(route, { method, headers });
  await response.body?.cancel();
  return response.status;
};

test('there are routes for each role, and open ones', () => {
  expect(calls.length).toBeGreaterThan(20);
  expect(new Set(calls.map((one) => one.access))).toContain('open');
});

// The next test trusts the role that each route declares, so it cannot notice one that is too low.
test('only logging in is open, a change needs an operator, and control of the node an admin', () => {
  const expected = (method: string, url: string): string => {
    if (/^\/api\/v1\/(?:session|login|logout)\b/.test(url)) return 'open';
    if (READING.includes(method))
      return /\/(?:audit|runtime\/trace)$/.test(url) ? 'operator' : 'viewer';
    return /\/(?:control|runtime\/actors)\//.test(url) ? 'admin' : 'operator';
  };
  expect(calls.filter(({ method, url, access }) => access !== expected(method, url))).toEqual([]);
});

test.for(calls)('$method $url is for $access', async ({ method, url, access }) => {
  for (const [caller, headers] of callers) {
    if (url.endsWith('/logout')) continue; // It would end the sessions that other cases use.
    const status = await statusOf(method, url, headers);
    const role = ROLES.find((one) => caller.startsWith(one));
    if (access === 'open' || access === 'impossible') {
      expect([caller, status === 401 || status === 403]).toEqual([caller, false]);
    } else if (role === undefined) expect([caller, status]).toEqual([caller, 401]);
    else {
      const may = hasRole({ name: caller, role, by: 'password' }, access);
      expect([caller, status === 403, status === 401]).toEqual([caller, !may, false]);
    }
  }
});

test.for(calls.filter(({ method }) => !READING.includes(method)))(
  'a page of another origin cannot call $method $url, whoever looks at it',
  async ({ method, url }) => {
    const cookie = callers.get('admin session')!;
    const pages = [{ 'sec-fetch-site': 'cross-site' }, { origin: 'https://elsewhere.example' }];
    for (const page of pages) expect(await statusOf(method, url, { ...cookie, ...page })).toBe(403);
  },
);
