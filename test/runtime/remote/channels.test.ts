/**
 * Two nodes in this process talk over loopback as if they were on two machines. They connect through a relay that
 * the tests can break.
 */
import { randomBytes } from 'node:crypto';
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, isIP, Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { keyPairFromSeed } from '#native/crypto.ts';
import { STRANGERS_OF_ADDRESS_MAX } from '#runtime/p2p/one-port.ts';
import { SMALL_BYTES } from '#runtime/remote/buffers.ts';
import { openChannels } from '#runtime/remote/channels.ts';
import { framed, framesFrom } from '#runtime/remote/frames.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { random } from '#test/kit/simulator/random.ts';

const SILENCE_MS = 2000;
const keyOf = (seed: Uint8Array): Uint8Array => keyPairFromSeed(seed).publicKey;
/** The node with the smaller key initiates the channel. Here it is not the node that dials. */
const seeds = [randomBytes(32), randomBytes(32)].sort((a, b) => Buffer.compare(keyOf(a), keyOf(b)));
const [away, home] = [seeds[0]!, seeds[1]!];
const addressOf = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`;
const relayed = new Set<Socket>();
const events: string[] = [];
const frames: Uint8Array[] = [];
/** Uncopied views of frames, which are valid only until the frame has been handled. */
const views: Uint8Array[] = [];
/** The number of frames at the end of each burst of reading. */
const read: number[] = [];
const congested = new Map<string, boolean>();
const dropped: string[] = [];
const opened: Awaited<ReturnType<typeof openChannels>>[] = [];
let awayPort = 0;
const TLS_HANDSHAKE = 22;
/** The next connection of TLS is held back until the test lets it pass. */
let isHolding = false;
let passHeld = () => {};
const relay = createServer((near) => {
  const far = connect(awayPort, '127.0.0.1');
  for (const socket of [near, far]) {
    relayed.add(socket);
    socket.on('error', () => {});
    socket.on('close', () => {
      relayed.delete(socket);
      near.destroy();
      far.destroy();
    });
  }
  near.once('data', (first) => {
    const pass = () => {
      far.write(first);
      near.pipe(far).pipe(near);
    };
    if (!isHolding || first[0] !== TLS_HANDSHAKE) return pass();
    isHolding = false;
    near.pause();
    passHeld = pass;
  });
});

const open = async (name: string, seed: Uint8Array, port: number, other: Uint8Array, at: string) =>
  opened.push(
    await openChannels({
      ...{ seed, listen: addressOf(port), protocol: '', headStartMs: 0 },
      openDoor: async () => undefined,
      peers: [{ id: 'other', address: at, publicKey: keyOf(other) }],
      ...{ frameBytesMax: 4 << 20, queueFramesMax: 0, queueBytesMax: 0, silenceMs: SILENCE_MS },
      onFrame: (_, frame) => {
        if (frame[0] === 1) frames.push(frame.slice());
        if (frame[0] === 2 && frame.length > 1) views.push(frame); // A heartbeat consists of this byte alone.
        if (frame[0] === 66) throw new RangeError('not like this');
        return true;
      },
      onRead: () => void read.push(frames.length),
      onPeer: (_, isUp) => events.push(`${name} ${isUp ? 'up' : 'down'}`),
      onDropped: (_, reason) => dropped.push(reason),
      onCongested: (_, isSo) => void congested.set(name, isSo),
    }),
  );
const counted = (event: string): number => events.filter((one) => one === event).length;
const areUp = (times: number) =>
  until(() => counted('home up') >= times && counted('away up') >= times);

beforeAll(async () => {
  relay.listen(0, '127.0.0.1');
  await once(relay, 'listening');
  awayPort = await freePort();
  // Nothing listens at this address, so `away` cannot dial.
  await open('away', away, awayPort, home, addressOf(await freePort()));
  await open(
    'home',
    home,
    await freePort(),
    away,
    addressOf((relay.address() as AddressInfo).port),
  );
  await areUp(1);
});
afterAll(async () => {
  await Promise.all(opened.map((one) => one.close()));
  relay.close();
});

test('a connection is congested from 16 MiB of unsent frames until they have all left', async () => {
  const frame = new Uint8Array(3 << 20).fill(1);
  const states = Array.from({ length: 8 }, () => {
    opened[0]!.send('other', frame);
    return congested.get('away') === true;
  });
  expect([states[4], states[7]]).toEqual([false, true]);
  await until(() => frames.length === states.length && !congested.get('away'));
});

test('frames arrive whole and in order, whichever node could dial the other', async () => {
  const sent = [10, 3 << 20, 1, 70_000].map((size) => new Uint8Array(size).fill(1));
  for (const [sender] of opened.entries()) {
    frames.length = 0;
    for (const frame of sent) opened[sender]!.send('other', frame);
    await until(() => frames.length === sent.length);
    expect(read.at(-1)).toBe(sent.length);
    expect(frames.map(({ length }) => length)).toEqual(sent.map(({ length }) => length));
    expect(frames.every((frame) => frame.every((byte) => byte === 1))).toBe(true);
  }
});

test('the memory of a large frame is free at once, and waits for no collection', async () => {
  await until(() => {
    opened[1]!.send('other', new Uint8Array(SMALL_BYTES).fill(2));
    return views.length > 0;
  });
  await setImmediate();
  expect(views.map(({ length }) => length)).toEqual(views.map(() => 0));
});

test('a connection that breaks, falls silent or carries what cannot be is told as lost, and replaced', async () => {
  const faults = [
    () => relayed.forEach((socket) => void socket.destroy()),
    () => relayed.forEach((socket) => void socket.pause()),
    () => opened[0]!.send('other', Uint8Array.of(66)),
  ];
  for (const fault of faults) {
    const before = counted('home up');
    fault();
    await areUp(before + 1);
    for (const name of ['home', 'away']) {
      expect(counted(`${name} down`)).toBe(counted(`${name} up`) - 1);
    }
  }
  frames.length = 0;
  opened[1]!.send('other', Uint8Array.of(1));
  await until(() => frames.length === 1);
});

test('a connection that comes late does not have the nodes replace theirs for ever', async () => {
  const before = counted('home up');
  isHolding = true;
  for (const socket of relayed) socket.destroy();
  await areUp(before + 1);
  passHeld();
  let [ups, looks] = [0, 0];
  const isSettled = () => {
    looks = counted('home up') === ups ? looks + 1 : 0;
    ups = counted('home up');
    return looks === 20;
  };
  await until(isSettled, 60_000, 50);
});

test('who was given no key gets no connection', async () => {
  const tried = async (given: object): Promise<string> => {
    const socket = connectTls({
      port: awayPort,
      host: '127.0.0.1',
      minVersion: 'TLSv1.3',
      ...given,
    });
    const [error] = await once(socket, 'error').catch((fault) => [fault]);
    return (error as NodeJS.ErrnoException).code ?? String(error);
  };
  const pskCallback = () => ({ psk: randomBytes(32), identity: randomBytes(16).toString('hex') });
  const ciphers = 'TLS_AES_128_GCM_SHA256';
  expect(await tried({ pskCallback, ciphers })).toMatch(/^(ERR_SSL|ECONNRESET)/);
  expect(await tried({ rejectUnauthorized: false })).toMatch(/^(ERR_SSL|ECONNRESET)/);
  const noise = connect(awayPort, '127.0.0.1');
  noise.on('error', () => {});
  noise.write(Buffer.concat([Uint8Array.of(22), randomBytes(1000)]));
  noise.resume();
  await once(noise, 'close');
  // The two real peers still communicate, although on a busy machine they may have to reconnect first.
  frames.length = 0;
  await until(() => {
    opened[1]!.send('other', Uint8Array.of(1));
    return frames.length > 0;
  });
});

test('a connection that falls silent during the TLS handshake is closed', async () => {
  // Fake timers do not reach the timeouts of sockets.
  const hurried = vi.spyOn(TLSSocket.prototype, 'setTimeout');
  onTestFinished(() => hurried.mockRestore());
  hurried.mockImplementationOnce(function (this: TLSSocket, _, then) {
    return Socket.prototype.setTimeout.call(this, 1, then) as TLSSocket;
  });
  const socket = connect(awayPort, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  socket.resume().write(Uint8Array.of(TLS_HANDSHAKE, 3, 1));
  await until(() => socket.closed);
});

test('who connects and does not say who it is has little room, and the others keep theirs', async () => {
  const codes: (string | undefined)[] = [];
  const silent = new Set<Socket>();
  await until(() => {
    for (let k = 0; k <= STRANGERS_OF_ADDRESS_MAX; k++) {
      const socket = connect(awayPort, '127.0.0.1');
      socket.on('error', ({ code }: NodeJS.ErrnoException) => codes.push(code));
      silent.add(socket.resume());
    }
    return codes.includes('ECONNRESET');
  });
  expect(dropped).toContain('too-many-strangers');
  for (const socket of silent) socket.destroy();
  const before = counted('home up');
  for (const socket of relayed) socket.destroy();
  await areUp(before + 1);
});

const seed = 1;
test(`frames are read from parts of any size, and none above its limit (seed ${seed})`, () => {
  const chance = random(seed);
  const sent = Array.from({ length: 300 }, (_, k) => {
    return new Uint8Array(chance.int(0, k % 10 === 0 ? 5000 : 20)).fill(k);
  });
  const stream = Buffer.concat(sent.map(framed));
  const read: Uint8Array[] = [];
  const take = framesFrom(5000, (frame) => read.push(new Uint8Array(frame)));
  for (let at = 0; at < stream.length; ) {
    const size = chance.int(0, chance.chance(0.1) ? 9000 : 7);
    take(stream.subarray(at, at + size));
    at += size;
  }
  expect(read).toEqual(sent);
  expect(() => take(Buffer.from([0, 0, 0x13, 0x89]))).toThrow('a frame of 5001 bytes, limit 5000');
});

/** Gives every name these addresses, as the resolver of the system would. The first one seems to answer after `answerMs`. */
const resolveTo = (addresses: readonly string[], answerMs = 0): void => {
  const lookup = (host: string, wish: LookupOptions, done: (...all: unknown[]) => void): void => {
    const rank = ({ family }: LookupAddress): number => Number(wish.order !== `ipv${family}first`);
    const found = (isIP(host) ? [host] : addresses)
      .map((address) => ({ address, family: isIP(address) }))
      .filter(({ family }) => !wish.family || family === wish.family);
    const [first] = found.sort((a, b) => rank(a) - rank(b));
    if (first === undefined) process.nextTick(done, new Error('ENOTFOUND'));
    else process.nextTick(done, null, wish.all ? found : first.address, first.family);
    // While the thread stands still, the attempt that has just begun cannot complete.
    process.nextTick(Atomics.wait, new Int32Array(new SharedArrayBuffer(4)), 0, 0, answerMs);
  };
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  onTestFinished(() => spy.mockRestore());
};

test.each([
  ['another program has its port in the other family', 'dns4', ['::ffff:127.0.0.2', '127.0.0.1']],
  ['it does not listen on its first address', 'dns4', ['127.0.0.3', '127.0.0.1']],
  ['it has an address only in the other family', 'dns6', ['127.0.0.1']],
])('a node is reached by its name although %s', async (name, family, addresses) => {
  const [port, nobody] = [await freePort(), addressOf(await freePort())];
  const other = createServer((socket) => socket.destroy()).listen(port, '127.0.0.2');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  resolveTo(addresses);
  await open('named', away, port, home, nobody);
  await open(name, home, await freePort(), away, `/${family}/away.test/tcp/${port}`);
  await until(() => counted(`${name} up`) > 0);
});

test('a distant node is reached by a name that also has an address on which it does not listen', async () => {
  const [port, nobody] = [await freePort(), addressOf(await freePort())];
  resolveTo(['127.0.0.1', '::1'], 300);
  await open('distant', away, port, home, nobody);
  await open('caller', home, await freePort(), away, `/dns4/away.test/tcp/${port}`);
  await until(() => counted('caller up') > 0);
});
