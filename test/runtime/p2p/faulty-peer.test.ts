import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Connection, Stream, StreamMuxer } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keyPairFromSeed } from '#native/crypto.ts';
import { createNode } from '#runtime/p2p/host.ts';
import { type NetworkSettings, openNetwork } from '#runtime/p2p/network.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const PROTOCOL = '/test/1';
const until = (holds: () => boolean) => vi.waitUntil(holds, { interval: 5, timeout: PATIENCE_MS });

/** A network, and a bare libp2p node with the key of its only peer, which can do what no network would. */
const pair = async (over: Partial<NetworkSettings> = {}) => {
  const [seed, peerSeed] = [randomBytes(32), randomBytes(32)];
  const listen = `/ip4/127.0.0.1/tcp/${await freePort()}`;
  const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
  const peer = await createNode(
    { seed: peerSeed, listen: address, onDropped: () => {} },
    () => true,
  );
  await peer.handle(PROTOCOL, () => {});
  await peer.start();
  const dropped: string[] = [];
  const network = await openNetwork({
    ...{ seed, listen, protocol: PROTOCOL, silenceMs: 600_000, headStartMs: 0 },
    ...{ frameBytesMax: 1 << 16, queueFramesMax: 64, queueBytesMax: 1 << 20 },
    peers: [{ id: 'peer', publicKey: keyPairFromSeed(peerSeed).publicKey, address }],
    onFrame: () => true,
    onPeer: () => {},
    onDropped: (_id, reason) => dropped.push(reason),
    ...over,
  });
  onTestFinished(async () => {
    await Promise.all([network.close(), peer.stop()]);
  });
  await until(() => network.connected().length === 1);
  return {
    dropped,
    port: Number(listen.split('/').at(-1)),
    dial: () => peer.dial(multiaddr(listen), { force: true }),
  };
};

test('a length that does not end is a bad frame', async () => {
  const { dropped, dial } = await pair();
  const stream = await (await dial()).newStream(PROTOCOL);
  stream.send(new Uint8Array(64).fill(0xff));
  await until(() => stream.status !== 'open');
  expect(dropped).toEqual(['bad-frame']);
});

test('a stranger whose negotiation does not end is cut off before it is read', async () => {
  const { port, dial } = await pair();
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => {}); // a reset is one way to be cut off
  const answers: Buffer[] = [];
  socket.on('data', (bytes: Buffer) => answers.push(bytes));
  await once(socket, 'connect');
  socket.write(Buffer.concat([Buffer.from('\x13/multistream/1.0.0\n'), Buffer.alloc(8192, 0xff)]));
  await until(() => socket.destroyed || answers.length > 0);
  expect(answers).toEqual([]);
  expect((await dial()).status).toBe('open');
});

/** A stream on which libp2p has negotiated nothing. */
const bareStream = async (connection: Connection): Promise<Stream> =>
  await (connection as unknown as { muxer: StreamMuxer }).muxer.createStream();

const GREETING = Buffer.from('\x13/multistream/1.0.0\n');

test.each([
  ['a length that does not end', Buffer.alloc(8192, 0xff)],
  ['proposals that do not end', Buffer.from('\x03/x\n'.repeat(2048))],
])('a peer that opens a stream with %s is cut off before it is read', async (_, rest) => {
  const { dial } = await pair();
  const connection = await dial();
  const stream = await bareStream(connection);
  let answers = 0;
  stream.addEventListener('message', () => answers++);
  stream.send(Buffer.concat([GREETING, rest]));
  await until(() => connection.status !== 'open' || answers > 0);
  expect(answers).toBe(0);
  expect((await (await dial()).newStream(PROTOCOL)).status).toBe('open');
});

test('asking for the list of protocols does not lift the bound of a negotiation', async () => {
  const { dial } = await pair();
  const connection = await dial();
  const stream = await bareStream(connection);
  let answers = '';
  stream.addEventListener('message', ({ data }) => {
    answers += Buffer.from(data.subarray()).toString('latin1');
  });
  stream.send(Buffer.concat([GREETING, Buffer.from('\x03ls\n')]));
  await until(() => answers.endsWith('\n\n'));
  stream.send(Buffer.from('\x03/x\n'.repeat(2048)));
  await until(() => connection.status !== 'open' || answers.includes('na\n'));
  expect(answers).not.toContain('na\n');
});

test('a peer that opens one stream after the other is cut off', async () => {
  const { dial } = await pair();
  const connection = await dial();
  const reopen = async () => (await connection.newStream(PROTOCOL)).abort(new Error('again'));
  const outcomes: PromiseSettledResult<void>[] = [];
  for (let n = 0; n < 64; n++) outcomes.push(...(await Promise.allSettled([reopen()])));
  expect([outcomes[16]?.status, outcomes[63]?.status]).toEqual(['fulfilled', 'rejected']);
});

test('a receiver that has room now and then loses nothing of a long backlog', async () => {
  let [offered, heard] = [0, 0];
  const onFrame = (): boolean => {
    const hasRoom = ++offered % 5 !== 0;
    if (hasRoom) heard++;
    return hasRoom;
  };
  const { dial } = await pair({ onFrame });
  const stream = await (await dial()).newStream(PROTOCOL);
  // The frame is a varint length prefix and 32 KiB of data.
  const frame = Buffer.concat([Uint8Array.of(0x80, 0x80, 0x02), new Uint8Array(1 << 15)]);
  for (let n = 0; n < 512; n++) stream.send(frame);
  await until(() => heard === 512 || stream.status !== 'open');
  expect(heard).toBe(512);
});

test('of the connections and the streams of one peer only the newest four stay open', async () => {
  const { dial } = await pair();
  const connections: Connection[] = [];
  for (let n = 0; n < 6; n++) connections.push(await dial());
  await until(() => connections.slice(0, 2).every(({ status }) => status !== 'open'));
  const newest = connections.slice(-2);
  const streams = await Promise.all(
    [...newest, ...newest, ...newest].map((one) => one.newStream(PROTOCOL)),
  );
  await until(() => streams.filter(({ status }) => status === 'open').length === 4);
  expect(newest.map(({ status }) => status)).toEqual(['open', 'open']);
});
