/** The script with which the manifests' probes ask the API from inside a container. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { NODE } from '#test/kit/node/processes.ts';
import { FOLDER } from './manifests.ts';

const server = createServer((request, response) => {
  if (request.url === '/ok') response.end();
  else if (request.url === '/no') response.writeHead(503).end('no quorum yet'.padEnd(100_000, '.'));
  else if (request.url === '/cut') response.writeHead(503).write('no', () => response.destroy());
}).listen(0, '127.0.0.1');
await once(server, 'listening');
afterAll(() => void server.close());

const BASE = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const probe = (url: string, env: NodeJS.ProcessEnv = {}, flags: readonly string[] = []) =>
  promisify(execFile)(NODE, [...flags, path.join(FOLDER, 'probe.js'), url], { env });

test('a good answer passes silently, also in a pod that has a proxy for its notifications', async () => {
  const env = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: 'http://127.0.0.1:1' };
  expect(await probe(`${BASE}/ok`)).toEqual({ stdout: '', stderr: '' });
  await probe(`${BASE}/ok`, env);
});

test.concurrent.each([
  ['a refusal', `${BASE}/no`, /\/no answers 503 no quorum yet\.{1,500}\n$/],
  ['a refusal that is cut off', `${BASE}/cut`, /\/cut answers 503/],
  ['silence', `${BASE}/hang`, /\/hang does not answer within 4 s/],
  ['a closed port', 'http://127.0.0.1:1/', /refuses the connection: the node is still starting/],
  ['another protocol', BASE.replace('http', 'https'), /cannot be asked: .*wrong version/],
])('%s fails with its reason', async (_, url, reason) => {
  const failure = { code: 1, stderr: expect.stringMatching(reason) };
  await expect(probe(url)).rejects.toMatchObject(failure);
});

test('a probe does not load the WebSocket client, which would cost as much as all the rest', async () => {
  const listing = 'process.on("exit", () => console.log(process.moduleLoadList.join()))';
  const { stdout } = await probe(`${BASE}/ok`, {}, [`--import=data:text/javascript,${listing}`]);
  expect(stdout).toContain('_http_client');
  expect(stdout).not.toContain('undici');
});
