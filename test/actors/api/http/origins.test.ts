/** What a browser lets a page of an allowed origin send and read. */
import { expect, onTestFinished, test } from 'vitest';
import { type Given, openHttp } from '../http-host.ts';

const origin = 'https://status.example';

const host = async ({ settings, ...given }: Given = {}) => {
  const one = await openHttp({ ...given, settings: { allowedOrigins: [origin], ...settings } });
  onTestFinished(one.close);
  return one;
};

const namesIn = ({ headers }: Response, header: string): readonly string[] =>
  headers.get(`access-control-${header}`)?.split(/, */) ?? [];

test('a page may read the ETag and the next page of a table, and send the ETag back', async () => {
  const one = await host();
  const answer = await one.get('/health', { headers: { origin } });
  expect(namesIn(answer, 'expose-headers')).toEqual(expect.arrayContaining(['etag', 'link']));
  const headers = { origin, 'access-control-request-method': 'GET' };
  const preflight = await one.get('/health', { method: 'OPTIONS', headers });
  expect(namesIn(preflight, 'allow-headers')).toContain('if-none-match');
});

test('a page may read that the API is busy, and when to try again; a page of another origin may not', async () => {
  const one = await host({ settings: { requestsMax: 1 }, respond: () => undefined });
  one.get('/blocks').catch(() => undefined); // It holds the only place until the server closes.
  await one.arrived(1);
  const busy = await one.get('/blocks', { headers: { origin } });
  expect([busy.status, namesIn(busy, 'allow-origin')]).toEqual([503, [origin]]);
  expect(namesIn(busy, 'expose-headers')).toContain('retry-after');
  const other = await one.get('/blocks', { headers: { origin: 'https://stranger.example' } });
  expect([other.status, namesIn(other, 'allow-origin')]).toEqual([503, []]);
});
