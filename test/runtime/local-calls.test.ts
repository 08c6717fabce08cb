import { createServer } from 'node:net';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { queryObjects } from 'node:v8';
import { expect, onTestFinished, test } from 'vitest';
import { isLost } from '#runtime/cli/running-node.ts';
import { connectCalls, serveCalls } from '#runtime/control/local-calls.ts';
import { listenForOwner } from '#runtime/control/owner-socket.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const socketIn = (...names: readonly string[]): string => {
  const made = temporaryFolder();
  onTestFinished(made.remove);
  return path.join(made.path, ...names);
};

test('a connection keeps no answer, and ends the calls that are open when it is lost', async () => {
  const socket = socketIn('calls.sock');
  const server = await serveCalls(socket, {});
  const { within } = await connectCalls(socket);
  class Answer {}
  for (let k = 0; k < 100; k++) await within(Promise.resolve(new Answer()), 60_000, 'call');
  await nextTurn();
  expect(queryObjects(Answer, { format: 'count' })).toBeLessThan(10);
  const call = (): Promise<never> => within(new Promise<never>(() => {}), 600_000, 'call');
  // A write that crosses the close fails with EPIPE first, which commands take for a lost connection too.
  await Promise.all([expect(call()).rejects.toSatisfy(isLost), server.close()]);
  await expect(call()).rejects.toSatisfy(isLost);
});

test('a folder whose path is too long for a socket is refused with the remedy', async () => {
  await expect(serveCalls(socketIn('x'.repeat(110), 'calls.sock'), {})).rejects.toThrow(
    /calls\.sock is too long for a Unix socket: give a shorter node\.dataDir/,
  );
});

test.each(['ENOTSUP', 'EPERM'])(
  'a file system that refuses sockets with %s is named with the remedy',
  async (code) => {
    const server = createServer();
    server.listen = () => {
      server.emit('error', Object.assign(new Error(code), { code }));
      return server;
    };
    await expect(listenForOwner(server, socketIn('calls.sock'))).rejects.toThrow(
      /calls\.sock cannot be made.*no Unix sockets.*node\.dataDir on a local/,
    );
  },
);

test('a call that the node does not have is refused with the remedy', async () => {
  const socket = socketIn('calls.sock');
  const server = await serveCalls(socket, { old: async () => 1 });
  onTestFinished(() => server.close());
  const { remote } = await connectCalls<Record<'old' | 'newer', () => Promise<number>>>(socket);
  await expect(remote.newer()).rejects.toThrow(/does not know the call newer.*same release/);
  expect(await remote.old()).toBe(1);
});
