/** An API behind a proxy, which asks even its own machine for a login. */
import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { apiSocket, readApi } from '#runtime/control/api-socket.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { NODE, ROOT } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { openAccounts } from './host.ts';

const host = await openAccounts({ settings: { allowFrom: ['192.0.2.0/24'] } });
afterAll(host.close);
const socket = apiSocket(host.dataDir);

test('the owner of the data folder reads through the socket what a viewer may, and no more', async () => {
  const status = async (route: string) =>
    (await readApi(socket, host.base + route, PATIENCE_MS)).status;
  expect(statSync(socket).mode & 0o777).toBe(0o600);
  expect((await host.get('/metrics')).status).toBe(401);
  expect([await status('/runtime/tree'), await status('/audit')]).toEqual([200, 401]);
});

test('commands and probes are not held to the rate of an address', async () => {
  const other = await openAccounts({ settings: { accounts: { requestsMax: 1 } } });
  onTestFinished(other.close);
  const status = async () =>
    (await readApi(apiSocket(other.dataDir), `${other.base}/health`, PATIENCE_MS)).status;
  expect([await status(), await status()]).toEqual([200, 200]);
});

test('commands ask their own machine directly, whatever proxy the environment names', async () => {
  const source = `import { readApi } from '#runtime/control/api-socket.ts';
    console.log((await readApi('${socket}.absent', '${host.base}/metrics', ${PATIENCE_MS})).status);`;
  const env = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: `http://127.0.0.1:${await freePort()}` };
  const words = ['--input-type=module', '-e', source];
  expect((await promisify(execFile)(NODE, words, { env, cwd: ROOT })).stdout).toBe('401\n');
});

test('the probe of a container finds that socket', async () => {
  const probe = (env: NodeJS.ProcessEnv) =>
    promisify(execFile)(NODE, [`${ROOT}/config/deploy/probe.js`, `${host.base}/health`], { env });
  await expect(probe({})).rejects.toMatchObject({ code: 1 });
  await probe({ CYBERMESH_NODE__DATADIR: host.dataDir });
});

test('an API whose socket cannot be made says so, and serves the network', async () => {
  const other = await openAccounts({ dataDir: `${host.dataDir}/${'x'.repeat(120)}` });
  onTestFinished(other.close);
  expect(JSON.stringify(other.log)).toContain('too long for a Unix socket');
  expect((await other.logIn('viewer')).status).toBe(200);
});
