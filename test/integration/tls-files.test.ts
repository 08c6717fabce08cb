/** Every client, and the API, with the files of a private authority that has a root and two intermediates. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { createServer, getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { certificateFault } from '#actors/api/http/tls.ts';
import { connect } from '#actors/enforcer/backends/kubernetes/connection.ts';
import { openChannels } from '#actors/notify/channels/opening.ts';
import { config } from '#actors/notify/config.ts';
import { openDatabase } from '#actors/persistence/database.ts';
import { explainFault } from '#native/postgres.ts';
import { openRedis } from '#native/redis.ts';
import { tlsOf } from '#runtime/bus/kafka/credentials.ts';
import { openSockets } from '#runtime/bus/kafka/sockets.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { NEW_KEY } from '#test/kit/servers/certificates.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { openHttp } from '../actors/api/http-host.ts';

const host = '127.0.0.1';
const folder = temporaryFolder();
const at = (name: string): string => path.join(folder.path, name);
const read = (name: string): string => readFileSync(at(name), 'utf8');
const openssl = (...args: readonly string[]): Buffer =>
  execFileSync('openssl', args, { cwd: folder.path, stdio: 'pipe' });
const issue = (name: string, by?: string): Buffer =>
  openssl(
    ...['req', '-x509', ...NEW_KEY, '-subj', `/CN=${name}`, '-addext', `subjectAltName=IP:${host}`],
    ...['-keyout', `${name}.key`, '-out', `${name}.crt`],
    ...(by === undefined ? [] : ['-CA', `${by}.crt`, '-CAkey', `${by}.key`]),
  );

beforeAll(() => {
  issue('root');
  issue('issuing', 'root');
  issue('sibling', 'root');
  issue('leaf', 'issuing');
  writeFileSync(at('chain.crt'), read('leaf.crt') + read('issuing.crt'));
});
afterAll(() => folder.remove());

type Files = { readonly ca: string; readonly cert: string; readonly key: string };
/** Resolves to the reason that the client gives for the end of its connection. */
type Client = (port: number, files: Files) => Promise<string>;

const query = ({ ca, cert, key }: Files): string =>
  `sslrootcert=${ca}&sslcert=${cert}&sslkey=${key}`;

const kubernetes = async (port: number, files: Files, more: object = {}): Promise<string> => {
  const extensions = [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'a' } }];
  const server = `https://${host}:${port}`;
  const cluster = { server, 'certificate-authority': files.ca, extensions };
  const user = { 'client-certificate': files.cert, 'client-key': files.key, ...more };
  const contexts = [{ name: 'a', context: { cluster: 'a', user: 'a' } }];
  const all = { clusters: [{ name: 'a', cluster }], users: [{ name: 'a', user }], contexts };
  writeFileSync(at('kubeconfig'), JSON.stringify(all));
  const made = await connect({
    kubeconfig: at('kubeconfig'),
    context: 'a',
    timeoutMs: PATIENCE_MS,
  });
  if (!made.ok) throw new Error(made.error.reason);
  onTestFinished(made.value.close);
  return JSON.stringify(await made.value.call('list', ({ groups }) => groups.getAPIVersions()));
};

const postgres: Client = (port, files) => {
  const url = `postgres://u@${host}:${port}/d?sslnegotiation=direct&${query(files)}`;
  const limits = { connectionsMax: 1, statementTimeoutMs: PATIENCE_MS, retriesMax: 0 };
  const onError = (fault: Error): never => expect.fail(fault.message);
  return openDatabase({ url, folder: '', ...limits, onError }).then(String, (fault) =>
    explainFault(fault, url),
  );
};

const redis: Client = async (port, files) => {
  const { promise, resolve } = Promise.withResolvers<string>();
  const url = `rediss://${host}:${port}?${query(files)}`;
  const link = await openRedis({ url }, PATIENCE_MS, { onUp: () => resolve(''), onDown: resolve });
  return promise.finally(link.close);
};

const kafka: Client = (port, files) => {
  const sockets = openSockets({ tls: tlsOf('bus', files), requestMs: PATIENCE_MS });
  const socket = sockets.make({ host, port, onConnect: () => socket.resume().write('hello') });
  return once(socket, 'close').then(String, String);
};

const email: Client = async (port, { ca }) => {
  const addresses = { from: 'a@example.org', to: ['b@example.org'] };
  const settings = config.parse({
    email: { host, port, security: 'tls', caFile: ca, ...addresses },
  });
  const send = (await openChannels(settings, { node: 'n', now: () => 0 })).get('email')!;
  const notice = { id: '1', matter: 'm', severity: 1, atMs: 0, text: 't', facts: {} };
  const { signal } = new AbortController();
  return (await send({ ...notice, kind: 'incident', change: 'new' }, signal)).detail;
};

/** The server hangs up at the first bytes that the client entrusts to it, which are returned as `heard`. */
const attempt = async (client: Client, ca: string, key = 'leaf.key') => {
  let heard = '';
  const server = createServer({ cert: read('chain.crt'), key: read('leaf.key') }, (socket) => {
    if (client === email) socket.write('220 ready\r\n');
    socket.once('data', (bytes) => {
      heard = String(bytes);
      socket.destroy();
    });
  });
  server.on('connection', (socket) => onTestFinished(() => void socket.destroy()));
  await once(server.listen(0, host), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const said = await client(port, { ca: at(ca), cert: at('chain.crt'), key: at(key) });
  return { heard, said };
};

test.each(Object.entries({ kubernetes, postgres, redis, kafka, email }))(
  'the client of %s trusts a server by the root or by its intermediate, and not by another intermediate',
  async (_, client) => {
    const refused = { heard: '', said: expect.stringContaining('issuer certificate') };
    expect(await attempt(client, 'sibling.crt')).toEqual(refused);
    expect(await attempt(client, 'root.crt')).not.toMatchObject({ heard: '' });
    expect(await attempt(client, 'issuing.crt')).not.toMatchObject({ heard: '' });
  },
);

test.each(Object.entries({ kubernetes, postgres, redis, kafka, email }))(
  'the client of %s does not fall back on the public authorities if its file of authorities is empty',
  async (_, client) => {
    const usual = getCACertificates();
    setDefaultCACertificates([read('root.crt')]);
    onTestFinished(() => setDefaultCACertificates(usual));
    writeFileSync(at('empty.crt'), '');
    const refused = { heard: '', said: expect.stringContaining('issuer certificate') };
    expect(await attempt(client, 'empty.crt')).toEqual(refused);
  },
);

test('an intermediate alone in tls.ca is reported, and the remedy admits its clients and no others', async () => {
  const tls = { cert: at('chain.crt'), key: at('leaf.key'), ca: at('clients.crt') };
  writeFileSync(tls.ca, read('issuing.crt'));
  const accounts = { file: at('accounts.json'), certificates: { leaf: 'operator' } };
  const api = await openHttp({ dataDir: folder.path, settings: { tls, accounts } });
  onTestFinished(() => api.close());
  const shown = { ca: read('root.crt'), cert: read('chain.crt'), key: read('leaf.key') };
  const session = async (): Promise<string> => {
    const asked = get(`https://${host}:${api.port}/api/v1/session`, { ...shown, agent: false });
    const [answer] = await once(asked, 'response');
    return JSON.parse((await answer.toArray()).join('')).by;
  };
  const trust = (name: string) => openssl('x509', '-in', name, '-addtrust', 'clientAuth');
  expect(await session()).toBe('loopback');
  expect(certificateFault(tls)).toContain('openssl x509 -addtrust clientAuth');
  writeFileSync(tls.ca, trust('sibling.crt'));
  expect(await session()).toBe('loopback');
  writeFileSync(tls.ca, read('sibling.crt') + trust('issuing.crt'));
  expect(certificateFault(tls)).toBeUndefined();
  expect(await session()).toBe('certificate');
});

test.each(Object.entries({ kubernetes, postgres }))(
  'the client of %s blames a key that it cannot use on its own files',
  async (_, client) => {
    openssl('pkey', '-in', 'leaf.key', '-aes128', '-passout', 'pass:secret', '-out', 'locked.key');
    for (const key of ['locked.key', 'root.key', 'leaf.crt']) {
      expect((await attempt(client, 'root.crt', key)).said).toContain('without a passphrase');
    }
  },
);

test('a program for the token is found beside the kubeconfig, or else from the working directory', async () => {
  const script = `#!/bin/sh\necho '{"status":{"token":"printed"}}'\n`;
  writeFileSync(at('token.sh'), script, { mode: 0o700 });
  for (const command of ['./token.sh', `test/../${path.relative('', at('token.sh'))}`]) {
    const client: Client = (port, files) => kubernetes(port, files, { exec: { command } });
    expect((await attempt(client, 'root.crt')).heard).toContain('Bearer printed');
  }
});

test('a program for the token is told that nobody can log in, and about the cluster if it asks', async () => {
  const apiVersion = 'client.authentication.k8s.io/v1';
  const args = ['-c', `printenv KUBERNETES_EXEC_INFO > "$OUT"; echo '{"status":{"token":"t"}}'`];
  const env = [{ name: 'OUT', value: at('info.json') }];
  const told = async (provideClusterInfo: boolean): Promise<unknown> => {
    const exec = { apiVersion, command: 'sh', args, env, provideClusterInfo };
    await attempt((port, files) => kubernetes(port, files, { exec }), 'root.crt');
    return JSON.parse(read('info.json') || 'null');
  };
  const head = { apiVersion, kind: 'ExecCredential' };
  expect(await told(false)).toEqual({ ...head, spec: { interactive: false } });
  const cluster = {
    server: expect.stringContaining(host),
    'certificate-authority-data': btoa(read('root.crt')),
    config: { audience: 'a' },
  };
  expect(await told(true)).toEqual({ ...head, spec: { interactive: false, cluster } });
});

test('an authority of the API that is not in PEM is reported by check and in the log, and stops nothing', async () => {
  openssl('x509', '-in', 'root.crt', '-outform', 'DER', '-out', 'root.cer');
  const tls = { cert: at('chain.crt'), key: at('leaf.key'), ca: at('root.cer') };
  const api = await openHttp({ dataDir: folder.path, settings: { tls } });
  onTestFinished(() => api.close());
  expect(JSON.stringify(api.log)).toContain('root.cer holds no certificate in PEM');
  expect(certificateFault(tls)).toContain('root.cer holds no certificate in PEM');
  writeFileSync(tls.ca, read('root.crt').replace('\nMI', '\n'));
  expect(certificateFault(tls)).toContain('root.cer holds a damaged certificate');
  writeFileSync(tls.ca, `\ufeff${read('root.crt').replaceAll('\n', '\r\n')}`);
  expect(certificateFault(tls)).toBeUndefined();
});
