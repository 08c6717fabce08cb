/** The link to Redis behind a proxy that accepts a connection and then says nothing. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openRedis } from '#native/redis.ts';

const DEADLINE_MS = 500;

/** Opens a link to a server that says only what the test writes. `next` resolves to the server's end of the next connection. */
const linked = async () => {
  const server = createServer((socket) => socket.on('error', () => undefined));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const next = async (): Promise<Socket> => (await once(server, 'connection'))[0];
  const first = next();
  const said: string[] = [];
  const up = Promise.withResolvers<void>();
  const url = `redis://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const link = await openRedis({ url }, DEADLINE_MS, {
    onUp: up.resolve,
    onDown: (reason) => void said.push(reason),
  });
  onTestFinished(link.close);
  return { link, said, first, next, up: up.promise };
};

test('a connection that is accepted and never answered is named and replaced', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const { link, said, first, next, up } = await linked();
  const silent = await first;
  await once(silent, 'data');
  vi.runOnlyPendingTimers();
  expect(said).toEqual([expect.stringMatching(/^Redis at 127.*it does not answer in time/)]);
  await once(silent, 'close');
  const second = next();
  vi.runOnlyPendingTimers();
  const answering = await second;
  answering.on('data', (commands) =>
    answering.write('+OK\r\n'.repeat(String(commands).match(/^\*\d/gm)!.length)),
  );
  await up;
  vi.runOnlyPendingTimers();
  expect(link.isUp()).toBe(true);
});

test('a link that is closed while it connects leaves no connection behind', async () => {
  const { link, first } = await linked();
  link.close();
  const socket = (await first).resume();
  await expect.poll(() => socket.closed).toBe(true);
});
