/** OpenID Connect logins against a provider that runs in this test. The test plays the browser. */
import { writeFileSync } from 'node:fs';
import { Events, type MutableResponse, type MutableToken, OAuth2Server } from 'oauth2-mock-server';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { claimOf } from '#actors/api/accounts/oidc-claims.ts';
import { hasBrowser, openBrowser } from '#test/kit/api/browser.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type AccountsHost, cookiesOf, openAccounts } from './host.ts';

const provider = new OAuth2Server();
let host: AccountsHost;
/** The claims that the provider issues at the next login. */
let claims: object = {};

beforeAll(async () => {
  await provider.issuer.keys.generate('RS256');
  await provider.start(0, '127.0.0.1');
  provider.service.on(Events.BeforeTokenSigning, ({ payload }: MutableToken) => {
    Object.assign(payload, claims);
  });
  const roles = { operators: 'operator', staff: 'viewer' };
  const oidc = { issuer: provider.issuer.url, clientId: 'cybermesh', roles };
  host = await openAccounts({ settings: { accounts: { oidc } } });
});
afterAll(async () => {
  await host.close();
  await provider.stop();
});

/** Follows the redirects to the provider and back. `change` tampers with the URL on the way. */
const logIn = async (
  change = (url: URL): void => void url,
  cookie?: string,
  at = host,
  accept = '*/*',
) => {
  const begun = await at.send('/login/oidc', { headers: { 'sec-fetch-site': 'none' } });
  expect(begun.status).toBe(302);
  const asked = new URL(begun.headers.get('location')!);
  expect(asked.searchParams.get('code_challenge_method')).toBe('S256');
  const sent = await fetch(asked, { redirect: 'manual' });
  const back = new URL(sent.headers.get('location')!);
  expect(back.origin).toBe(new URL(at.base).origin);
  change(back);
  return at.send(back.pathname.replace('/api/v1', '') + back.search, {
    cookie: cookie ?? cookiesOf(begun),
    headers: { 'sec-fetch-site': 'cross-site', accept },
  });
};

test('whoever the provider confirms has the role of their group', async () => {
  claims = { preferred_username: 'alice\u202e\n', groups: ['staff', 'operators', 'other'] };
  const response = await logIn();
  expect([response.status, response.headers.get('location')]).toEqual([302, '/']);
  const session = await host.send('/session', { cookie: cookiesOf(response) });
  expect(await session.json()).toMatchObject({
    ...{ name: 'alice', role: 'operator', by: 'oidc', logins: ['password', 'oidc'] },
  });
});

test('a login at the provider is in the audit log, as one with a password is', async () => {
  claims = { preferred_username: 'carol', groups: ['staff'] };
  const before = host.calls.length;
  await logIn();
  expect(host.calls.slice(before)).toMatchObject([
    { path: '/api/v1/login/oidc/callback', outcome: 'done', identity: { name: 'carol' } },
  ]);
});

test('without a group that has a role, nobody gets in', async () => {
  for (const groups of [undefined, [], ['other'], ['admin'], ['constructor'], { staff: true }]) {
    claims = { preferred_username: 'bob', groups };
    const response = await logIn();
    expect([groups, response.status]).toEqual([groups, 403]);
    expect(response.headers.getSetCookie().join()).not.toContain('cybermesh-session');
  }
});

test('what another browser has begun, or was altered on the way, logs in nobody', async () => {
  claims = { preferred_username: 'alice', groups: ['staff'] };
  expect((await logIn(undefined, '')).status).toBe(401);
  expect((await logIn(undefined, 'cybermesh-oidc=a.b.c')).status).toBe(401);
  expect((await logIn((url) => url.searchParams.set('state', 'x'))).status).toBe(401);
  expect((await logIn((url) => url.searchParams.set('code', 'x'))).status).toBe(401);
  claims = { ...claims, nonce: 'that of an earlier login' };
  expect((await logIn()).status).toBe(401);
  claims = { groups: ['staff'], aud: 'another client' };
  expect((await logIn()).status).toBe(401);
  claims = { groups: ['staff'] };
  expect((await logIn()).status).toBe(302);
});

test('somebody without a role is told what the provider has sent', async () => {
  claims = { groups: ['/staff'] };
  expect(await (await logIn()).text()).toContain('has none of their groups: /staff');
  claims = { teams: ['staff'] };
  expect(await (await logIn()).text()).toMatch(/sends no groups. Its claims are .*teams/);
});

const BROWSER = 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8';

test('a refused browser gets a page that says why and leads to the login; a program gets a problem', async () => {
  claims = { preferred_username: 'bob', groups: ['<b>"R&D"</b>'] };
  const response = await logIn(undefined, undefined, host, BROWSER);
  expect(response.status).toBe(403);
  expect(response.headers.get('content-type')).toBe('text/html; charset=utf-8');
  const page = await response.text();
  expect(page).toContain('none of their groups: &#60;b&#62;&#34;R&#38;D&#34;&#60;/b&#62;');
  expect(page).toContain('<a href="/">');
  expect(host.calls.at(-1)?.reason).toContain('bob has no role here');
  expect(await (await logIn()).json()).toMatchObject({ status: 403 });
});

test('whoever the provider turns away reads its reason, and nobody else can put one there', async () => {
  const deny = (url: URL): void => {
    url.searchParams.delete('code');
    url.searchParams.set('error', 'access_denied');
    url.searchParams.set('error_description', 'Ask the help desk');
  };
  const pageWith = async (cookie?: string) => (await logIn(deny, cookie, host, BROWSER)).text();
  expect(await pageWith()).toContain('the provider says access_denied Ask the help desk');
  expect(await pageWith('cybermesh-oidc=a.b.c')).not.toContain('help desk');
});

test('groups that the ID token lacks come from UserInfo, if that is about the same user', async () => {
  const statusWith = async (info: object) => {
    provider.service.once(Events.BeforeUserinfo, ({ body }: MutableResponse) =>
      Object.assign(body, info),
    );
    return (await logIn()).status;
  };
  claims = {};
  expect(await statusWith({ groups: ['staff'] })).toBe(302);
  expect(await statusWith({ groups: ['staff'], sub: 'somebody else' })).toBe(401);
});

test('a user keeps the name of the ID token, or its subject, unless the roles need UserInfo', async () => {
  const tell = ({ body }: MutableResponse) =>
    Object.assign(body, { preferred_username: 'dora', groups: ['staff'] });
  provider.service.on(Events.BeforeUserinfo, tell);
  onTestFinished(() => void provider.service.off(Events.BeforeUserinfo, tell));
  const nameWith = async (given: object) => {
    claims = given;
    await logIn();
    return host.calls.at(-1)?.identity?.name;
  };
  expect([await nameWith({ groups: ['staff'] }), await nameWith({})]).toEqual(['johndoe', 'dora']);
});

test('clocks may differ by some seconds, and the log names the claim that a larger difference breaks', async () => {
  const statusWith = async (claim: 'nbf' | 'exp', aheadS: number) => {
    claims = { groups: ['staff'], [claim]: Math.floor(Date.now() / 1000) + aheadS };
    return (await logIn()).status;
  };
  expect([await statusWith('nbf', 20), await statusWith('exp', -5)]).toEqual([302, 302]);
  expect([await statusWith('nbf', 300), await statusWith('exp', -300)]).toEqual([401, 401]);
  expect(JSON.stringify(host.log)).toMatch(/not before.*expiration time/);
});

test('dots lead into a claim, unless one has them in its name', () => {
  const told = { sub: 'a', realm_access: { roles: ['x'] }, 'https://a.example/roles': ['y'] };
  const names = [
    'realm_access.roles',
    'https://a.example/roles',
    'sub.length',
    'realm_access.constructor',
  ];
  expect(names.map((name) => claimOf(told, name))).toEqual([['x'], ['y'], undefined, undefined]);
});

test('behind a proxy, the provider sends the browser back to the proxy', async () => {
  const headers = { 'x-forwarded-host': 'mesh.example:444', 'x-forwarded-proto': 'https' };
  const asked = new URL((await host.send('/login/oidc', { headers })).headers.get('location')!);
  expect(asked.searchParams.get('redirect_uri')).toBe(
    'https://mesh.example:444/api/v1/login/oidc/callback',
  );
});

test.each(['mesh.example:443', 'Mesh.Example'])(
  'the provider gets the same redirect URI twice if a proxy calls itself %s',
  async (name) => {
    claims = { groups: ['staff'] };
    const headers = { 'x-forwarded-host': name, 'x-forwarded-proto': 'https' };
    const begun = await host.send('/login/oidc', { headers });
    const asked = new URL(begun.headers.get('location')!);
    const uris = [asked.searchParams.get('redirect_uri')];
    provider.service.once(Events.BeforeResponse, (_, { body }) => uris.push(body.redirect_uri));
    const back = new URL((await fetch(asked, { redirect: 'manual' })).headers.get('location')!);
    await host.send(`/login/oidc/callback${back.search}`, { headers, cookie: cookiesOf(begun) });
    expect(uris).toEqual(Array(2).fill('https://mesh.example/api/v1/login/oidc/callback'));
  },
);

test.each([
  ['/login/oidc', { 'x-forwarded-host': 'mesh.example:444:444' }],
  ['/login/oidc/callback', { 'x-forwarded-host': 'mesh.example:444:444' }],
  ['/login/oidc/callback', { 'x-forwarded-proto': 'https,' }],
])('headers that make no address to return to are a bad request: %s %j', async (route, headers) => {
  const response = await host.send(route, { headers, cookie: 'cybermesh-oidc=a.b.c' });
  const detail = expect.stringContaining('X-Forwarded-Host');
  expect(await response.json()).toMatchObject({ status: 400, detail });
});

/** Another API, with these settings for the provider. */
const apiWith = async (given: object, now = () => 0): Promise<AccountsHost> => {
  const oidc = { issuer: provider.issuer.url, clientId: 'cybermesh', roles: {}, ...given };
  const other = await openAccounts({ settings: { accounts: { oidc } }, now });
  onTestFinished(other.close);
  return other;
};

test('the secret is sent as the settings say, and the log has the reason of a provider that refuses it', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const clientSecretFile = `${folder.path}/secret`;
  writeFileSync(clientSecretFile, 'hush\n', { mode: 0o600 });
  const other = await apiWith({ clientSecretFile, clientAuth: 'client_secret_basic' });
  let authorization: unknown;
  provider.service.once(Events.BeforeResponse, (response: MutableResponse, { headers }) => {
    authorization = headers.authorization;
    response.statusCode = 401;
    response.body = { error: 'invalid_client', error_description: 'wrong\nsecret' };
  });
  expect((await logIn(undefined, undefined, other)).status).toBe(401);
  expect(authorization).toBe(`Basic ${btoa('cybermesh:hush')}`);
  expect(JSON.stringify(other.log)).toContain('the provider says invalid_client wrong secret');
});

test('a secret that is replaced in its file is used for the next login', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const clientSecretFile = `${folder.path}/secret`;
  const other = await apiWith({ clientSecretFile });
  const sent: unknown[] = [];
  for (const secret of ['of last year', 'of this year']) {
    writeFileSync(clientSecretFile, `${secret}\n`, { mode: 0o600 });
    provider.service.once(Events.BeforeResponse, (_, { body }) => sent.push(body.client_secret));
    await logIn(undefined, undefined, other);
  }
  expect(sent).toEqual(['of last year', 'of this year']);
});

test('logins go on when the provider changes the type of its key, and while it cannot describe itself', async () => {
  const own = new OAuth2Server();
  await own.issuer.keys.generate('RS256', { kid: 'only' });
  await own.start(0, '127.0.0.1');
  onTestFinished(() => own.stop());
  let nowMs = 0;
  const settings = { issuer: own.issuer.url, rolesClaim: 'sub', roles: { johndoe: 'viewer' } };
  const other = await apiWith(settings, () => nowMs);
  const statusLater = async (): Promise<number> => {
    nowMs += 60_000;
    return (await logIn(undefined, undefined, other)).status;
  };
  expect(await statusLater()).toBe(302);
  for (const algorithm of ['RS256', 'ES256']) {
    await own.issuer.keys.generate(algorithm, { kid: 'only' });
    expect([algorithm, await statusLater()]).toEqual([algorithm, 302]);
  }
  own.service.on(Events.BeforeWellKnownOpenIdConfiguration, (response: MutableResponse) => {
    response.statusCode = 503;
  });
  expect([await statusLater(), await statusLater()]).toEqual([302, 302]);
  expect(JSON.stringify(other.log)).toContain('503 from');
});

test('the log says what is wrong with the address of a provider', async () => {
  const url = provider.issuer.url!;
  for (const [issuer, reason] of [
    [`${url}/realms/x`, `404 from ${url}/realms/x/.well-known`],
    [url.replace('localhost', '127.0.0.1'), `calls itself ${url}`],
    [`http://127.0.0.1:${await freePort()}`, 'ECONNREFUSED'],
  ]) {
    const other = await apiWith({ issuer });
    expect((await other.send('/login/oidc')).status).toBe(503);
    expect(JSON.stringify(other.log)).toContain(reason);
    const page = await other.send('/login/oidc', { headers: { accept: BROWSER } });
    expect(await page.text()).toMatch(/<p>.* cannot be used/);
  }
});

test.skipIf(!hasBrowser)(
  'the login form of the page leads to the provider, and back to the page (needs chromium)',
  async () => {
    claims = { preferred_username: 'alice', groups: ['operators'] };
    const browser = await openBrowser();
    try {
      const page = await browser.newPage();
      await page.goto(new URL('/', host.base).href);
      await page.getByRole('main').getByRole('button', { name: 'Log in' }).click();
      await page.getByRole('link', { name: /account of your organisation/ }).click();
      await page.getByText('alice: you may read and decide').waitFor();
      expect(new URL(page.url()).pathname).toBe('/');
    } finally {
      await browser.close();
    }
  },
);
