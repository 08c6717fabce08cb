/** HTTPS: who is served, and which certificate they see. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { connect } from 'node:net';
import path from 'node:path';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { apiSocket, readApi } from '#runtime/control/api-socket.ts';
import { hasIpv6, resolveNamesTo } from '#test/kit/machine/dual-stack.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { makeCertificates } from '#test/kit/servers/certificates.ts';
import { type HttpHost, openHttp } from '../http-host.ts';

const YEAR_MS = 365 * 86_400_000;
const folder = temporaryFolder();
const at = (name: string): string => path.join(folder.path, name);
const tls = { cert: at('api.crt'), key: at('api.key'), ca: at('ca.pem') };
let host: HttpHost;

beforeAll(async () => {
  await makeCertificates(folder.path);
  copyFileSync(at('server.crt'), tls.cert);
  copyFileSync(at('server.key'), tls.key);
  host = await openHttp({
    dataDir: folder.path,
    settings: {
      tls,
      accounts: { file: at('accounts.json'), certificates: { cybermesh: 'operator' } },
    },
  });
});
afterAll(async () => {
  await host.close();
  folder.remove();
});

/** Sends a request over a new connection. `trusted` is the CA file, and `shown` names the client certificate and its key. */
const ask = (
  trusted: string,
  shown?: string,
  route = 'health',
  { port, headers }: { port: number; headers?: Record<string, string> } = host,
) =>
  new Promise<{ status: number; hsts: unknown; name: unknown }>((resolve, reject) => {
    const agent = new Agent({
      ca: readFileSync(at(trusted)),
      checkServerIdentity: () => undefined,
      ...(shown !== undefined && {
        cert: readFileSync(at(`${shown}.${shown === 'client' ? 'crt' : 'pem'}`)),
        key: readFileSync(at(`${shown}.key`)),
      }),
    });
    const url = `https://127.0.0.1:${port}/api/v1/${route}`;
    request(url, { agent, headers }, (response) => {
      const certificate = (response.socket as TLSSocket).getPeerCertificate();
      const hsts = response.headers['strict-transport-security'];
      resolve({ status: response.statusCode!, hsts, name: certificate.subject.CN });
      response.resume().once('end', () => agent.destroy());
    })
      .once('error', reject)
      .end();
  });

test('whoever shows a certificate of the authority has the role of its name', async () => {
  // This route requires an operator. No node is behind it, so an authorised call gets 503.
  const status = async (shown?: string) => (await ask('ca.pem', shown, 'runtime/trace')).status;
  expect([await status('client'), await status('other'), await status()]).toEqual([503, 401, 401]);
});

test("a proxy's certificate gives no role to the clients behind it", async () => {
  const accounts = { file: at('accounts.json'), certificates: { cybermesh: 'operator' } };
  const { port, close } = await openHttp({
    dataDir: at('proxied'),
    settings: { tls, accounts, trustedProxies: ['127.0.0.1'] },
  });
  onTestFinished(close);
  const status = async (headers = {}) =>
    (await ask('ca.pem', 'client', 'runtime/trace', { port, headers })).status;
  expect([await status(), await status({ 'x-forwarded-for': '203.0.113.9' })]).toEqual([503, 401]);
});

test('a changed certificate counts from the next connection on, and a broken one never', async () => {
  expect(host.base).toMatch(/^https:/);
  expect(await ask('ca.pem')).toEqual({ status: 200, hsts: 'max-age=31536000', name: 'localhost' });
  await expect(ask('other.pem')).rejects.toThrow(/certificate/);
  writeFileSync(tls.key, 'no key');
  expect(await ask('ca.pem')).toMatchObject({ name: 'localhost' });
  expect(host.log.filter((line) => line.level === 'error')).toHaveLength(1);
  copyFileSync(at('other.pem'), tls.cert);
  copyFileSync(at('other.key'), tls.key);
  expect(await ask('other.pem')).toMatchObject({ name: 'other' });
});

test('a new certificate that finds no file descriptor is read at a later connection', async () => {
  const renew = (cert: string, key: string): void => {
    copyFileSync(at(cert), tls.cert);
    copyFileSync(at(key), tls.key);
  };
  renew('server.crt', 'server.key');
  expect(await shortOfFiles(tls.cert, () => ask('other.pem'))).toMatchObject({ name: 'other' });
  expect(await ask('ca.pem')).toMatchObject({ name: 'localhost' });
  renew('other.pem', 'other.key');
  expect(await ask('other.pem')).toMatchObject({ name: 'other' });
});

test('a key of another algorithm, written before its certificate, leaves the old pair in use', async () => {
  const { privateKey } = generateKeyPairSync('ed25519');
  writeFileSync(tls.key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  expect(await ask('other.pem')).toMatchObject({ status: 200, name: 'other' });
  expect(JSON.stringify(host.log)).toContain('the key does not belong to the certificate');
});

test('a certificate that cannot even be looked at leaves the old one in use', async () => {
  // Root ignores permissions, so a symlink loop stands in for an unreadable folder.
  rmSync(tls.cert);
  symlinkSync(tls.cert, tls.cert);
  expect(await ask('other.pem')).toMatchObject({ status: 200, name: 'other' });
  expect(JSON.stringify(host.log)).toContain('ELOOP');
});

test('who speaks plain HTTP to it is hung up on, and others are served', async () => {
  const answer = host.raw('GET /api/v1/health HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await answer.catch(() => undefined);
  expect(await ask('other.pem')).toMatchObject({ status: 200 });
});

test('files that are no certificate end the start by name', async () => {
  const settings = { tls: { ...tls, cert: at('server.crt'), key: at('absent.key') } };
  await expect(openHttp({ settings })).rejects.toThrow(
    /api.tls \(.*\) one cannot be used: ENOENT.*absent.key/,
  );
});

test('a certificate that expires while it is served is logged once, and so is the next one', async () => {
  const files = { cert: at('dated.crt'), key: at('dated.key') };
  copyFileSync(at('server.crt'), files.cert);
  copyFileSync(at('server.key'), files.key);
  const dated = await openHttp({ settings: { tls: files } });
  onTestFinished(dated.close);
  const visit = async (trusted: string): Promise<string[]> => {
    const trust = { ca: readFileSync(at(trusted)), checkServerIdentity: () => undefined };
    const asked = request(`${dated.base}/health`, { agent: false, ...trust }).end();
    (await once(asked, 'response'))[0].resume();
    return dated.log.filter(({ level }) => level === 'error').map((one) => JSON.stringify(one));
  };
  expect(await visit('ca.pem')).toEqual([]);
  vi.setSystemTime(Date.now() + YEAR_MS);
  onTestFinished(() => void vi.useRealTimers());
  await visit('ca.pem');
  expect(await visit('ca.pem')).toEqual([expect.stringMatching(/dated.crt expired at .*renew it/)]);
  copyFileSync(at('other.pem'), files.cert);
  copyFileSync(at('other.key'), files.key);
  expect(await visit('other.pem')).toHaveLength(2);
});

test('commands of this machine read it, although they do not trust its certificate', async () => {
  const answer = await readApi(apiSocket(folder.path), `${host.base}/health`, 60_000);
  expect(answer).toMatchObject({ status: 200, body: { status: 'ok' } });
});

test('an unfinished handshake gives way to a new client, and a request in progress does not', async () => {
  const settings = {
    tls: { cert: at('server.crt'), key: at('server.key') },
    connectionsMax: 2,
    answerMs: 30_000,
  };
  const full = await openHttp({ respond: () => undefined, settings });
  onTestFinished(full.close);
  const statusOf = async (route: string): Promise<number> => {
    const trust = { ca: readFileSync(at('ca.pem')), checkServerIdentity: () => undefined };
    const asked = request(`${full.base}/${route}`, { agent: false, ...trust }).end();
    const [response] = await once(asked, 'response');
    return response.resume().statusCode;
  };
  const waiting = statusOf('ready');
  await full.arrived(1);
  const silent = connect(full.port, '127.0.0.1').on('error', () => {});
  await once(silent, 'connect');
  expect(await statusOf('health')).toBe(200);
  full.answer(full.requests[0]!.id, { kind: 'view', view: { ready: true } as never });
  expect(await waiting).toBe(200);
});

test.skipIf(!hasIpv6)(
  'on localhost, a changed certificate counts in both address families (needs IPv6)',
  async () => {
    const files = { cert: at('both.crt'), key: at('both.key') };
    copyFileSync(at('server.crt'), files.cert);
    copyFileSync(at('server.key'), files.key);
    resolveNamesTo('::1', '127.0.0.1');
    const both = await openHttp({ settings: { host: 'localhost', tls: files } });
    copyFileSync(at('other.pem'), files.cert);
    copyFileSync(at('other.key'), files.key);
    const statusAt = async (address: string): Promise<number> => {
      const trust = { ca: readFileSync(at('other.pem')), checkServerIdentity: () => undefined };
      const url = `https://${address}:${both.port}/api/v1/health`;
      const [response] = await once(request(url, { agent: false, ...trust }).end(), 'response');
      return response.resume().statusCode;
    };
    try {
      expect([await statusAt('[::1]'), await statusAt('127.0.0.1')]).toEqual([200, 200]);
    } finally {
      await both.close();
    }
    await expect(statusAt('127.0.0.1')).rejects.toThrow(/ECONNREFUSED/);
  },
);
