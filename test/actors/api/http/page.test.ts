/** The API serves the dashboard as a small bundle that is built once and loads nothing from other origins. */
import { mkdtempSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import fastify from 'fastify';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LOCAL } from '#actors/api/accounts/admission.ts';
import { addPage } from '#actors/api/http/page.ts';
import { makePage } from '#runtime/bundle/page-making.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';

const FIRST_LOAD_BYTES_MAX = 300 * 1024;
const folder = mkdtempSync(path.join(tmpdir(), 'page-'));
const app = fastify();
let asked = 0;

const text = (name: string): string => gunzipSync(readFileSync(path.join(folder, name))).toString();

beforeAll(async () => {
  await makePage(folder);
  app.decorateRequest('identity', undefined).addHook('onRequest', async (request) => {
    request.identity = request.headers.authorization === undefined ? undefined : LOCAL;
  });
  app.setNotFoundHandler((_, reply) => reply.code(404).send('no such route'));
  addPage(app, async () => {
    asked += 1;
    if (asked === 1) throw new Error('the bundler is missing');
    return folder;
  });
});
afterAll(() => app.close());

const get = (url: string) => app.inject({ url, headers: { 'accept-encoding': 'gzip' } });

test('a page that cannot be built is no answer for good', async () => {
  expect((await get('/')).body).toMatch(/the bundler is missing/);
  expect((await get('/')).statusCode).toBe(200);
});

test('whoever waits while it is built is told so by a page that asks again', async () => {
  const slow = fastify();
  slow.decorateRequest('identity', undefined);
  const { promise, resolve } = Promise.withResolvers<string>();
  addPage(slow, () => promise, 1);
  const waiting = await slow.inject({ url: '/incidents' });
  expect([waiting.statusCode, waiting.headers.refresh]).toEqual([503, '2']);
  expect(waiting.headers['content-type']).toMatch(/^text\/html/);
  expect(waiting.body).toMatch(/is being built/);
  resolve(folder);
  await promise;
  expect((await slow.inject({ url: '/incidents' })).statusCode).toBe(200);
  await slow.close();
});

test('every address of a view gives the page, which may load and run only what this server has', async () => {
  for (const url of ['/', '/incidents/6dfe1462', '/enforcement?state=held']) {
    const { headers, rawPayload } = await get(url);
    expect(gunzipSync(rawPayload).toString()).toBe(text('index.html.gz'));
    expect(headers).toMatchObject({ 'cache-control': 'no-cache', vary: 'accept-encoding' });
    const policy = String(headers['content-security-policy']);
    expect(policy).toMatch(/default-src 'none'.*script-src 'self'.*style-src 'self'/);
    expect(policy).not.toMatch(/unsafe|https?:/);
  }
});

test('the browser of somebody who is known asks the first questions while it reads the script', async () => {
  const linked = async (url: string, headers = {}) =>
    [...String((await app.inject({ url, headers })).headers.link).matchAll(/<([^>]+)>/g)].map(
      ([, question]) => question,
    );
  const authorization = 'Bearer x';
  // In this test, any Authorization header counts as a login.
  const frame = ['/api/v1/dashboard/overview'];
  expect(await linked('/settings', { authorization })).toEqual(frame);
  expect(await linked('/incidents/a?b', { authorization })).toEqual([
    ...frame,
    '/api/v1/anomalies?limit=200',
    '/api/v1/policies?active=true&limit=100',
  ]);
  // An anonymous visitor gets no preload links, because each refused preload would be written to the audit log.
  expect(await linked('/')).toEqual([]);
  const told = async (headers: object) =>
    (await app.inject({ url: '/', headers: { ...headers } })).headers['server-timing'];
  expect([await told({ authorization }), await told({})]).toEqual(['known', undefined]);
});

test('what the page names is there, is kept for good, and comes as text where a client knows no gzip', async () => {
  const names = [...text('index.html.gz').matchAll(/(?:src|href)="(\/[^"]+)"/g)];
  expect(names.length).toBeGreaterThanOrEqual(2);
  for (const [, name = ''] of names) {
    const { statusCode, headers } = await get(name);
    expect([statusCode, headers['cache-control']]).toEqual([
      200,
      expect.stringMatching('immutable'),
    ]);
    const plain = await app.inject({ url: name });
    expect(plain.headers['content-encoding']).toBeUndefined();
    expect(plain.body).toBe(text(`${name.slice(1)}.gz`));
  }
});

test.each([
  '/assets/none.js',
  '/assets/..%2findex.html',
  '/assets/index.html',
  '/api/v1/none',
  '/none',
])('%s is not found, for people neither', async (url) => {
  expect((await get(url)).statusCode).toBe(404);
});

test('a page that finds no file descriptor is unavailable, and not missing', async () => {
  expect((await shortOfFiles(folder, () => get('/'))).body).toMatch(/cannot open a file now/);
});

test('a browser does not remember that a part of the page was missing', async () => {
  expect((await get('/assets/none.js')).headers['cache-control']).toBeUndefined();
});

test('all that the page may ever load has 300 KB', () => {
  const assets = path.join(folder, 'assets');
  const sizes = readdirSync(assets).map((name) => statSync(path.join(assets, name)).size);
  expect(sizes.reduce((sum, one) => sum + one, 0)).toBeLessThan(FIRST_LOAD_BYTES_MAX);
});
