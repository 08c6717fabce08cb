/** How the API names an IPv6 address that it listens on. */
import { expect, onTestFinished, test } from 'vitest';
import { apiUrl } from '#actors/replica/cluster/readiness.ts';
import { hasIpv6 } from '#test/kit/machine/dual-stack.ts';
import { openHttp } from '../http-host.ts';

test.skipIf(!hasIpv6)('an address with a zone has a URL (needs IPv6)', async () => {
  const api = await openHttp({ settings: { host: '::1%lo' } });
  onTestFinished(api.close);
  expect(api.base).toBe(`http://[::1]:${api.port}/api/v1`);
  expect(apiUrl({ dataDir: '', apiHost: '::1%lo', apiPort: api.port })).toBe(api.base);
});

test.skipIf(!hasIpv6)('an address may be written in brackets (needs IPv6)', async () => {
  const api = await openHttp({ settings: { host: '[::1]' } });
  onTestFinished(api.close);
  expect(api.base).toBe(`http://[::1]:${api.port}/api/v1`);
  expect((await api.get('/health')).status).toBe(200);
});
