/** Nodes on one machine connect through a Unix socket, on which no other process may impersonate them. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { keyPairFromSeed } from '#native/crypto.ts';
import { type ChannelSettings, openChannels } from '#runtime/remote/channels.ts';
import {
  type Callers,
  type Door,
  type Key,
  knock,
  openDoor,
  STRANGERS_MAX,
} from '#runtime/remote/door.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';

const keyNamed = (name: Buffer): Key => ({ name: name.toString('hex'), psk: randomBytes(32) });
const key = keyNamed(randomBytes(16));
const refuse: Callers = { keyOf: () => undefined, take: () => {} };
/** Opens a raw connection to the socket, without the handshake. */
const atDoor = ({ name }: Door): Socket =>
  connect(`\0cybermesh-${name.toString('hex')}`).on('error', () => {});

test('who has the key is let in, and what both say at once arrives whole', async () => {
  const met: Socket[] = [];
  const door = (await openDoor({
    keyOf: (name) => (name === key.name ? key : undefined),
    take: (shown, socket) => {
      expect(shown).toBe(key);
      met.push(socket);
      socket.write('from inside');
    },
  }))!;
  const caller = (await knock(door.name, key))!;
  caller.write('from outside');
  expect(String(await once(caller, 'data'))).toBe('from inside');
  expect(String(await once(met[0]!, 'data'))).toBe('from outside');
  caller.destroy();
  await once(met[0]!, 'close');
  door.close();
});

test('who has another key, or none, is sent away', async () => {
  const door = (await openDoor({
    ...refuse,
    keyOf: (name) => (name === key.name ? key : undefined),
  }))!;
  expect(await knock(door.name, { ...key, psk: randomBytes(32) })).toBeUndefined();
  expect(await knock(door.name, keyNamed(randomBytes(16)))).toBeUndefined();
  const noise = atDoor(door).resume();
  noise.write(randomBytes(1000));
  await once(noise, 'close');
  door.close();
});

test('who waits at a door and does not have the key learns nothing, and is not spoken to', async () => {
  const name = randomBytes(16);
  const heard: Buffer[] = [];
  const impostor = createServer((socket) => {
    socket.on('data', (bytes) => {
      heard.push(bytes);
      socket.write(randomBytes(32));
    });
  }).listen(`\0cybermesh-${name.toString('hex')}`);
  await once(impostor, 'listening');
  expect(await knock(name, key)).toBeUndefined();
  expect(Buffer.concat(heard).includes(key.psk)).toBe(false);
  impostor.close();
  expect(await knock(randomBytes(16), key)).toBeUndefined();
});

test('those who say nothing have little room, and leave it when they go', async () => {
  const door = (await openDoor({ ...refuse, keyOf: () => key }))!;
  const silent = Array.from({ length: STRANGERS_MAX }, () => atDoor(door));
  await Promise.all(silent.map((socket) => once(socket, 'connect')));
  expect(await knock(door.name, key)).toBeUndefined();
  for (const socket of silent) socket.destroy();
  let caller: Socket | undefined;
  await until(async () => {
    caller = await knock(door.name, key);
    return caller !== undefined;
  });
  caller!.destroy();
  door.close();
});

const FRAME_BYTES = 1 << 20;

/** Sends a frame in each direction between two nodes; returns how many bytes of that went through the network. */
const overNetwork = async (openOther?: ChannelSettings['openDoor']): Promise<number> => {
  const seeds = [randomBytes(32), randomBytes(32)];
  const ports = [await freePort(), await freePort()];
  let bytes = 0;
  const relay = createServer((near) => {
    const far = connect(ports[1]!, '127.0.0.1');
    for (const socket of [near, far]) {
      socket.on('error', () => {});
      socket.on('data', ({ length }) => {
        bytes += length;
      });
    }
    near.pipe(far).pipe(near);
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  const read: number[] = [0, 0];
  const open = (me: number, at: number) =>
    openChannels({
      ...{ seed: seeds[me]!, listen: `/ip4/127.0.0.1/tcp/${ports[me]}`, protocol: '' },
      peers: [
        {
          id: 'other',
          address: `/ip4/127.0.0.1/tcp/${at}`,
          publicKey: keyPairFromSeed(seeds[1 - me]!).publicKey,
        },
      ],
      ...{ frameBytesMax: FRAME_BYTES, queueFramesMax: 0, queueBytesMax: 0, silenceMs: 60_000 },
      ...{ headStartMs: 0, onRead: () => {}, onPeer: () => {}, onDropped: () => {} },
      ...(me === 1 && openOther !== undefined ? { openDoor: openOther } : {}),
      onFrame: (_, frame) => {
        if (frame.length === FRAME_BYTES) read[me]!++;
        return true;
      },
    });
  // Only the first one can dial, and goes through the relay.
  const nodes = [
    await open(0, (relay.address() as AddressInfo).port),
    await open(1, await freePort()),
  ];
  await until(() => {
    // Frames are lost until the nodes have connected, so they are sent repeatedly.
    for (const [me, node] of nodes.entries()) {
      if (read[1 - me] === 0) node.send('other', new Uint8Array(FRAME_BYTES));
    }
    return read.every((count) => count > 0);
  });
  await Promise.all(nodes.map((node) => node.close()));
  relay.close();
  return bytes;
};

test('what nodes of one machine say to each other does not go through the network', async () => {
  expect(await overNetwork()).toBeLessThan(FRAME_BYTES);
});

test.each([
  ['has no door, as in older releases', async () => undefined],
  ['has its door on another machine', async () => ({ name: randomBytes(16), close: () => {} })],
])('a node that %s is spoken to through the network', async (_, openOther) => {
  expect(await overNetwork(openOther)).toBeGreaterThan(2 * FRAME_BYTES);
});
