import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keyPairFromSeed } from '#native/crypto.ts';
import { pause } from '#native/pause.ts';
import { type NetworkSettings, openNetwork } from '#runtime/p2p/network.ts';
import { STRANGERS_MAX, STRANGERS_OF_ADDRESS_MAX, Strangers } from '#runtime/p2p/one-port.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';

const [refused, reset] = [[] as string[], [] as Socket[]];
const from = (remoteAddress: string): Socket => {
  const socket: Socket = Object.assign(new EventEmitter(), {
    remoteAddress,
    resetAndDestroy: () => reset.push(socket),
  }) as never;
  return socket;
};

test('connections that have not shown who they are have a bound, and one address cannot take the room of others', () => {
  const strangers = new Strangers((address) => refused.push(address));
  const flood = Array.from({ length: STRANGERS_OF_ADDRESS_MAX + 5 }, () => from('10.0.0.1'));
  const leaves = flood.map((socket) => strangers.admit(socket));
  expect(leaves.map((leave) => leave !== undefined)).toEqual(
    flood.map((_, k) => k < STRANGERS_OF_ADDRESS_MAX),
  );
  expect(reset).toEqual(flood.slice(STRANGERS_OF_ADDRESS_MAX));
  expect(refused).toEqual(['10.0.0.1']); // The refusal is reported once.
  expect(strangers.admit(from('10.0.0.2'))).toBeDefined();
  // A connection frees its slot when it authenticates or closes, but only once.
  leaves[0]!();
  flood[0]!.emit('close');
  expect(strangers.admit(from('10.0.0.1'))).toBeDefined();
  expect(strangers.admit(from('10.0.0.1'))).toBeUndefined();
  flood[1]!.emit('close');
  expect(strangers.admit(from('10.0.0.1'))).toBeDefined();
  const rest = STRANGERS_MAX - STRANGERS_OF_ADDRESS_MAX - 1;
  const others = Array.from({ length: rest + 1 }, (_, k) => strangers.admit(from(`10.1.0.${k}`)));
  expect(others.filter((leave) => leave === undefined)).toHaveLength(1);
});

const addressOf = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`;

/** Opens a network on `port` whose only peer is expected at `at`. */
const open = async (
  seed: Uint8Array,
  port: number,
  other: Uint8Array,
  at: number,
  over: Partial<NetworkSettings> = {},
) => {
  const network = await openNetwork({
    ...{ seed, listen: addressOf(port), protocol: '/test/1', headStartMs: 0, silenceMs: 60_000 },
    ...{ frameBytesMax: 1024, queueFramesMax: 1, queueBytesMax: 1024 },
    peers: [{ id: 'other', address: addressOf(at), publicKey: keyPairFromSeed(other).publicKey }],
    ...{ onFrame: () => true, onPeer: () => {}, onDropped: () => {} },
    ...over,
  });
  onTestFinished(() => network.close());
  return network;
};

/** Sends one HTTP request more than an address has room for, and returns the connections once one has been refused. */
const monitors = async (localAddress: string, port: number): Promise<readonly Socket[]> => {
  const sockets = Array.from({ length: STRANGERS_OF_ADDRESS_MAX + 1 }, () => {
    const socket = connect({ host: '127.0.0.1', port, localAddress }).on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.resume().write('GET / HTTP/1.1\r\n\r\n');
    return socket;
  });
  await until(() => sockets.some(({ closed }) => closed));
  return sockets;
};

test.each([
  ['a validator', {}],
  ['a node', { onTls: () => {} }],
])('clients of one address that wait at the port of %s keep no peer out', async (_, over) => {
  const [own, other, port] = [randomBytes(32), randomBytes(32), await freePort()];
  const dropped: string[] = [];
  const onDropped = (who: string, reason: string): void => void dropped.push(`${who} ${reason}`);
  const network = await open(own, port, other, await freePort(), { ...over, onDropped });
  const waiting = await monitors('127.0.0.2', port);
  await open(other, await freePort(), own, port);
  await until(() => network.connected().length === 1);
  expect(waiting.filter(({ closed }) => closed)).toHaveLength(1);
  expect(dropped).toEqual(['127.0.0.2 too-many-strangers']);
  // The peer is authenticated, so it takes none of the room of its address.
  const beside = await monitors('127.0.0.1', port);
  expect(beside.filter(({ closed }) => closed)).toHaveLength(1);
});

test.for([
  ['has sent nothing', ''],
  ['has begun a TLS handshake', '\x16'],
] as const)('closing does not wait for a client that %s', async ([, sent]) => {
  const port = await freePort();
  const onTls = (socket: Socket): void => void socket.resume();
  const network = await open(randomBytes(32), port, randomBytes(32), await freePort(), { onTls });
  const client = connect(port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void client.destroy());
  client.resume().write(sent);
  await once(client, 'connect');
  await pause(100);
  expect(await Promise.race([network.close(), pause(5000).then(() => 'waits')])).toBeUndefined();
});

test('closing during a dial does not wait for the pause before the next one', async () => {
  const at = await freePort();
  const mute = createServer((socket) => socket.on('error', () => {}).resume());
  onTestFinished(() => void mute.close());
  const dialled = once(mute.listen(at, '127.0.0.1'), 'connection');
  const network = await open(randomBytes(32), await freePort(), randomBytes(32), at);
  await dialled;
  const late = pause(5000).then(() => 'waits');
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.runOnlyPendingTimers().useRealTimers());
  expect(await Promise.race([network.close(), late])).toBeUndefined();
});
