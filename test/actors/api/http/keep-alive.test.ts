/** How long the API keeps a connection between two requests. */
import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { config } from '#actors/api/config.ts';
import { buildServer } from '#actors/api/server.ts';
import { fakePort } from '../http-host.ts';

/** The timeout of the server's end of a connection from 127.0.0.1, after each of two responses. */
const idleMsWith = async (trustedProxies: readonly string[]): Promise<readonly number[]> => {
  const { app } = await buildServer(config.parse({ trustedProxies }), fakePort, () =>
    Promise.reject(),
  );
  onTestFinished(() => app.close());
  await app.listen({ host: '127.0.0.1', port: 0 });
  const client = connect((app.server.address() as AddressInfo).port, '127.0.0.1');
  onTestFinished(() => void client.destroy());
  const [served] = (await once(app.server, 'connection')) as [Socket];
  const idleMs = async (): Promise<number> => {
    client.write('GET /api/v1/health HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await once(client, 'data');
    return served.timeout!;
  };
  return [await idleMs(), await idleMs()];
};

test('a trusted proxy may pool a connection for ten minutes, and other clients for seconds', async () => {
  expect(Math.min(...(await idleMsWith(['127.0.0.0/8'])))).toBeGreaterThan(600_000);
  expect(Math.max(...(await idleMsWith(['192.0.2.1'])))).toBeLessThan(10_000);
});
