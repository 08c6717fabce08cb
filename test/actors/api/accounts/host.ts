/** An API with a user for each role, called as if from other machines: by way of a proxy that it trusts. */
import { scryptSync } from 'node:crypto';
import path from 'node:path';
import { changeAccounts } from '#actors/api/accounts/file.ts';
import { ROLES, type Role } from '#actors/api/accounts/identity.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Given, openHttp } from '../http-host.ts';

export const PASSWORD = 'correct horse battery';
export const STRANGER = '203.0.113.7';

const plain = (bytes: Buffer): string => bytes.toString('base64').replace(/=+$/, '');

/** With a quicker hash than people's passwords have: each login would take a quarter of a second of a processor. */
const keptQuickly = (text: string): string => {
  const salt = Buffer.alloc(16, 1);
  const hash = scryptSync(text, salt, 32, { N: 2 ** 4, r: 8, p: 1 });
  return `$scrypt$ln=4,r=8,p=1$${plain(salt)}$${plain(hash)}`;
};

export type Sent = {
  readonly method?: string;
  readonly cookie?: string;
  readonly from?: string;
  readonly headers?: { readonly [name: string]: string };
  readonly body?: object;
};

/** The cookies that an answer sets, as a browser sends them back. */
export const cookiesOf = (response: Response): string =>
  response.headers
    .getSetCookie()
    .map((one) => one.split(';')[0])
    .join('; ');

export const openAccounts = async (given: Given = {}) => {
  const folder = temporaryFolder();
  const file = path.join(folder.path, 'accounts.json');
  const password = keptQuickly(PASSWORD);
  changeAccounts(file, (now) => ({
    ...now,
    users: ROLES.map((role) => ({ name: role, role, madeAtMs: 0, password })),
  }));
  const { accounts, ...settings } = (given.settings ?? {}) as { readonly accounts?: object };
  const host = await openHttp({
    dataDir: folder.path,
    ...given,
    settings: { trustedProxies: ['127.0.0.1'], accounts: { file, ...accounts }, ...settings },
  });
  const send = (route: string, sent: Sent = {}): Promise<Response> => {
    const { method = 'GET', cookie, from = STRANGER, headers = {}, body } = sent;
    return host.get(route, {
      method,
      redirect: 'manual',
      headers: {
        ...(from === '' ? {} : { 'x-forwarded-for': from }),
        ...(cookie === undefined ? {} : { cookie }),
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  };
  const logIn = (name: string, typed = PASSWORD, sent: Sent = {}): Promise<Response> =>
    send('/login', { method: 'POST', body: { name, password: typed }, ...sent });
  return {
    ...host,
    dataDir: folder.path,
    file,
    send,
    logIn,
    /** The cookies of a user who has just logged in. */
    as: async (role: Role): Promise<string> => cookiesOf(await logIn(role)),
    close: async () => {
      await host.close();
      folder.remove();
    },
  };
};

export type AccountsHost = Awaited<ReturnType<typeof openAccounts>>;
