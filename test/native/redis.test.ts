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

/** Greets the client, and answers each SET with `reply`. */
const answer = (socket: Socket, reply: string): Socket =>
  socket.on('data', (commands) => {
    for (const [, name] of String(commands).matchAll(/^\*\d+\r\n\$\d+\r\n(\w+)/gm)) {
      socket.write(name === 'SET' ? `${reply}\r\n` : '+OK\r\n');
    }
  });

test('a connection to a primary that has become a replica is replaced, but not at every write', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { link, said, first, next, up } = await linked();
  const READONLY = "-READONLY You can't write against a read only replica.";
  const write = () => link.run((redis) => redis.set('a', 'b'));
  const refusedThen = async (old: Socket, reply: string): Promise<Socket> => {
    const coming = next();
    await expect(write()).rejects.toThrow('READONLY');
    await expect.poll(() => old.closed).toBe(true);
    const socket = answer(await coming, reply);
    await expect.poll(link.isUp).toBe(true);
    return socket;
  };
  const demoted = answer(await first, READONLY);
  await up;
  const stillReplica = await refusedThen(demoted, READONLY);
  for (let k = 0; k < 3; k++) await expect(write()).rejects.toThrow('READONLY');
  vi.advanceTimersByTime(5000);
  await refusedThen(stillReplica, '+OK');
  expect([await write(), said]).toEqual(['OK', []]);
});

test('a link that is closed while it connects leaves no connection behind', async () => {
  const { link, first } = await linked();
  link.close();
  const socket = (await first).resume();
  await expect.poll(() => socket.closed).toBe(true);
});

test.each([
  ['its greeting', false],
  ['a later command', true],
])('a server that answers %s in another protocol is named and left', async (_, isLater) => {
  const { link, said, first, next, up } = await linked();
  const foreign = await first;
  if (isLater) {
    answer(foreign, '+OK');
    await up;
  } else await once(foreign, 'data');
  const second = next();
  foreign.write('HTTP/1.1 400 Bad Request\r\n\r\n');
  await once(foreign, 'close');
  expect(said).toEqual([expect.stringMatching(/^Redis at 127.*another kind of server/)]);
  expect(link.isUp()).toBe(false);
  answer(await second, '+OK');
  await expect.poll(link.isUp).toBe(true);
  expect(await link.run((redis) => redis.set('key', 'value'))).toBe('OK');
});
