import { createPrivateKey, createPublicKey, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, Socket } from 'node:net';
import { noise } from '@chainsafe/libp2p-noise';
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys';
import { tcp } from '@libp2p/tcp';
import { lpStream } from '@libp2p/utils';
import { yamux } from '@libp2p/yamux';
import { multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import {
  type Network,
  type NetworkSettings,
  openNetwork,
  type Peer,
} from '#runtime/p2p/network.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { openProxy } from '#test/kit/machine/proxy.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const PKCS8 = Buffer.from('302e020100300506032b657004220420', 'hex');
const publicKeyOf = (seed: Uint8Array): Uint8Array => {
  const key = createPrivateKey({ key: Buffer.concat([PKCS8, seed]), format: 'der', type: 'pkcs8' });
  return createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-32);
};

type Node = { peer: Peer; seed: Uint8Array };
const identity = async (id: string): Promise<Node> => {
  const seed = randomBytes(32);
  const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
  return { seed, peer: { id, publicKey: publicKeyOf(seed), address } };
};

const opened: Network[] = [];
afterEach(async () => {
  await Promise.all(opened.splice(0).map((network) => network.close()));
});

const open = async (
  node: Node,
  peers: Peer[],
  events: string[],
  frames: string[] = [],
  over: Partial<NetworkSettings> = {},
) => {
  const network = await openNetwork({
    seed: node.seed,
    listen: node.peer.address,
    protocol: '/test/1',
    peers,
    frameBytesMax: 1 << 20,
    queueFramesMax: 64,
    queueBytesMax: 4 << 20,
    silenceMs: 60_000,
    headStartMs: 0,
    onFrame: (from, bytes, traceparent) => {
      frames.push(
        `${from}:${bytes.length}:${bytes[0]}${traceparent === '' ? '' : ` ${traceparent}`}`,
      );
      return true;
    },
    onPeer: (id, up) => events.push(`${id} ${up ? 'up' : 'down'}`),
    onDropped: (_id, reason) => events.push(reason),
    ...over,
  });
  opened.push(network);
  return network;
};
const until = async (condition: () => boolean): Promise<void> => {
  const deadline = Date.now() + 100_000;
  while (!condition()) {
    if (Date.now() > deadline) throw new Error('deadline');
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
};

test('a peer may be known by the name of its host: it is looked up at each dial', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const frames: string[] = [];
  const named = {
    ...b.peer,
    address: b.peer.address.replace('/ip4/127.0.0.1/', '/dns4/localhost/'),
  };
  const network = await open(a, [named], []);
  await open(b, [a.peer], [], frames);
  network.send('b', Uint8Array.of(7));
  await until(() => frames.length === 1);
  expect(frames).toEqual(['a:1:7']);
});

test('frames reach their peer in order, the largest included', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const frames: string[] = [];
  const first = await open(a, [b.peer], []);
  await open(b, [a.peer], [], frames);
  for (let k = 1; k <= 20; k++) first.send('b', new Uint8Array([k]));
  first.send('b', new Uint8Array((1 << 20) - 8).fill(9));
  await until(() => frames.length === 21);
  expect(frames.slice(0, 20)).toEqual([...Array(20).keys()].map((k) => `a:1:${k + 1}`));
  expect(frames[20]).toBe(`a:${(1 << 20) - 8}:9`);
});

const MiB = 1 << 20;

test('frames as large as the largest block arrive, one after the other, on one link', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const events: string[] = [];
  const frames: string[] = [];
  const large = { frameBytesMax: 18 * MiB, queueBytesMax: 64 * MiB };
  const first = await open(a, [b.peer], events, [], large);
  await open(b, [a.peer], [], frames, large);
  for (const size of [5 * MiB, 18 * MiB, 1, 18 * MiB])
    first.send('b', new Uint8Array(size).fill(9));
  await until(() => frames.length === 4);
  expect(frames).toEqual([5 * MiB, 18 * MiB, 1, 18 * MiB].map((size) => `a:${size}:9`));
  expect(events).toEqual(['b up']);
});

test('a receiver without room slows its sender: nothing is lost, and what waits is in the queue of the sender', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const events: string[] = [];
  const heard: number[] = [];
  let hasRoom = false;
  let refused = 0;
  const large = { frameBytesMax: 2 * MiB, queueBytesMax: 12 * MiB, silenceMs: 1000 };
  const first = await open(a, [b.peer], events, [], large);
  const second = await open(b, [a.peer], [], [], {
    ...large,
    onFrame: (_from, bytes) => {
      if (hasRoom) heard.push(bytes[0]!);
      else refused += 1;
      return hasRoom;
    },
  });
  await until(() => second.connected().length === 1 && first.connected().length === 1);
  // The receiver stays full for longer than the silence timeout, so it sends frames to keep the connection alive.
  const alive = setInterval(() => second.send('a', Uint8Array.of(1)), 50);
  try {
    for (let k = 0; k < 10; k += 1) first.send('b', new Uint8Array(MiB).fill(k));
    await until(() => refused > 400);
    expect(events).toEqual(['b up']);
    // Only as many frames as fit the flow-control window have left the queue, so fifteen more overflow it.
    for (let k = 10; k < 25; k += 1) first.send('b', new Uint8Array(MiB).fill(k));
    expect(events.filter((event) => event === 'queue-full').length).toBeGreaterThan(0);
    const lost = events.filter((event) => event === 'queue-full').length;
    hasRoom = true;
    await until(() => heard.at(-1) === 24);
    expect(heard).toHaveLength(25 - lost);
    expect(events).not.toContain('b down');
  } finally {
    clearInterval(alive);
  }
});

test('a peer that is not on the list is refused after Noise has shown its key', async () => {
  const [a, b, stranger] = [await identity('a'), await identity('b'), await identity('s')];
  const events: string[] = [];
  const frames: string[] = [];
  await open(a, [b.peer], events, frames);
  const other = await open(stranger, [a.peer], []);
  other.send('a', new Uint8Array([1]));
  await until(() => events.includes('refused-peer'));
  expect(frames).toEqual([]);
});

test('an address with another key behind it is not the peer', async () => {
  const [a, b, impostor] = [await identity('a'), await identity('b'), await identity('i')];
  const frames: string[] = [];
  await open({ ...impostor, peer: b.peer }, [a.peer], [], frames);
  let dials = 0;
  const first = await open(a, [await doorOf(b, () => dials++)], []);
  first.send('b', new Uint8Array([1]));
  // A second dial shows that the first one has failed.
  await until(() => dials > 1 || frames.length > 0);
  expect(frames).toEqual([]);
  expect(first.connected()).toEqual([]);
});

test('a peer that went away and came back is reached again, and the queue stays bounded', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const events: string[] = [];
  const frames: string[] = [];
  const first = await open(a, [b.peer], events);
  const second = await open(b, [a.peer], [], frames);
  await until(() => events.includes('b up'));
  await second.close();
  await until(() => events.includes('b down'));
  for (let k = 0; k < 100; k++) first.send('b', new Uint8Array([k]));
  expect(events.filter((e) => e === 'queue-full')).toHaveLength(36);
  await open(b, [a.peer], [], frames);
  await until(() => frames.at(-1) === 'a:1:99');
  expect(frames.length).toBeOneOf([63, 64]);
});

test('a trace context travels beside a frame, and none where there is none', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const frames: string[] = [];
  const first = await open(a, [b.peer], []);
  await open(b, [a.peer], [], frames);
  const header = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01';
  first.send('b', Uint8Array.of(7), header);
  first.broadcast(Uint8Array.of(8));
  first.send('b', Uint8Array.of(9), 'garbage');
  await until(() => frames.length === 3);
  // The sender's `sampled` flag is not passed on.
  expect(frames).toEqual([`a:1:7 ${header.replace(/01$/, '00')}`, 'a:1:8', 'a:1:9']);
});

test('a peer that reads no context is spoken to without, and heard', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const frames: string[] = [];
  const first = await open(a, [b.peer], [], frames);
  const old = await createLibp2p({
    privateKey: await generateKeyPairFromSeed('Ed25519', b.seed),
    addresses: { listen: [b.peer.address] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
  });
  const heard: number[][] = [];
  await old.handle('/test/1', async (stream) => {
    const lp = lpStream(stream);
    for (;;) {
      const frame = await lp.read().catch(() => undefined);
      if (frame === undefined) return;
      heard.push([...frame.subarray()]);
    }
  });
  const header = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01';
  first.send('b', Uint8Array.of(7, 8), header);
  await until(() => heard.length === 1);
  expect(heard).toEqual([[7, 8]]);
  const stream = await old.dialProtocol(multiaddr(a.peer.address), '/test/1');
  await lpStream(stream).write(Uint8Array.of(9));
  await until(() => frames.length === 1);
  expect(frames).toEqual(['b:1:9']);
  await old.stop();
});

test('a dial that nobody answers costs no connection that the peer has opened', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const eventsOfA: string[] = [];
  const eventsOfB: string[] = [];
  const frames: string[] = [];
  const hole = createServer();
  const dialled = once(hole, 'connection') as Promise<[Socket]>;
  await once(hole.listen(0, '127.0.0.1'), 'listening');
  const { port } = hole.address() as AddressInfo;
  const unreachable = { ...a.peer, address: `/ip4/127.0.0.1/tcp/${port}` };
  const second = await open(b, [unreachable], eventsOfB, frames);
  const [socket] = await dialled;
  const first = await open(a, [b.peer], eventsOfA, frames);
  await until(() => first.connected().length === 1 && second.connected().length === 1);
  await once(socket.resume(), 'close'); // b has given up its own dial
  first.send('b', Uint8Array.of(1));
  second.send('a', Uint8Array.of(2));
  await until(() => frames.length === 2);
  expect([eventsOfA, eventsOfB]).toEqual([['b up'], ['a up']]);
  hole.close();
});

/** A TCP proxy in front of a node, which counts the connections. */
const doorOf = async ({ peer }: Node, count: () => void): Promise<Peer> => {
  const port = Number(peer.address.split('/').at(-1));
  const door = createServer((from) => {
    count();
    const to = connect(port, '127.0.0.1');
    // Until the node listens, connections fail as they would without the proxy.
    for (const [one, other] of [
      [from, to],
      [to, from],
    ] as const) {
      one.on('error', () => other.destroy()).on('close', () => other.destroy());
      one.pipe(other);
    }
  });
  await once(door.listen(0, '127.0.0.1'), 'listening');
  opened.push({ close: async () => void door.close() } as Network);
  return { ...peer, address: `/ip4/127.0.0.1/tcp/${(door.address() as AddressInfo).port}` };
};

test('two peers that start at once open one connection, not one each', async () => {
  const nodes = [await identity('a'), await identity('b')];
  const dialled = new Set<string>();
  const doors = await Promise.all(
    nodes.map((node) => doorOf(node, () => dialled.add(node.peer.id))),
  );
  const over = { headStartMs: 600_000 };
  const [a, b] = await Promise.all(
    nodes.map((node, at) => open(node, [doors[1 - at]!], [], [], over)),
  );
  await until(() => a!.connected().length === 1 && b!.connected().length === 1);
  const [, second] = nodes.toSorted((one, other) =>
    Buffer.compare(one.peer.publicKey, other.peer.publicKey),
  );
  expect([...dialled]).toEqual([second!.peer.id]);
});

test('a small frame is one write to the socket, and its receiver writes nothing for it', async () => {
  const nodes = [await identity('a'), await identity('b')];
  const heard: string[] = [];
  const a = await open(nodes[0]!, [nodes[1]!.peer], [], heard);
  const b = await open(nodes[1]!, [nodes[0]!.peer], [], [], {
    onFrame: (_from, bytes) => {
      b.send('a', bytes);
      return true;
    },
  });
  const asked = async (times: number): Promise<void> => {
    for (let k = 0; k < times; k++) {
      const before = heard.length;
      a.send('b', Uint8Array.of(k));
      await vi.waitUntil(() => heard.length > before, { interval: 1, timeout: PATIENCE_MS });
    }
  };
  await asked(5); // the streams are open then
  const writes = vi.spyOn(Socket.prototype, 'write');
  try {
    await asked(100);
    // The end of a handshake may still be among them.
    expect(writes.mock.calls.length).toBeLessThan(220);
  } finally {
    writes.mockRestore();
  }
});

test('a connection may be idle for as long as its peer may be silent', async () => {
  using limits = vi.spyOn(Socket.prototype, 'setTimeout');
  const [a, b] = await Promise.all([identity('a'), identity('b')]);
  const events: string[] = [];
  const patient = { silenceMs: 600_000 };
  await open(a, [b.peer], events, [], patient);
  await open(b, [a.peer], events, [], patient);
  await until(() => events.includes('a up') && events.includes('b up'));
  const sockets = (limits.mock.contexts as Socket[]).filter((socket) => socket.bytesRead > 0);
  expect(sockets.length).toBeGreaterThan(1);
  for (const { timeout } of sockets) expect(timeout).toBeGreaterThanOrEqual(patient.silenceMs);
});

test('a peer may be silent for longer than a timer of Node can wait', async () => {
  using warnings = vi.spyOn(process, 'emitWarning');
  const [a, b] = await Promise.all([identity('a'), identity('b')]);
  const frames: string[] = [];
  const network = await open(a, [b.peer], [], [], { silenceMs: 1e12 });
  await open(b, [a.peer], [], frames);
  network.send('b', Uint8Array.of(7));
  await until(() => frames.length > 0);
  // Node warns of a timer that is too long, and lets it fire after one millisecond.
  expect(warnings.mock.calls).toEqual([]);
});

test('a connection that carries nothing is given up, although the peer speaks again on a new one', async () => {
  const nodes = [await identity('a'), await identity('b')];
  const portOf = ({ peer }: Node): number => Number(peer.address.split('/').at(-1));
  const proxies = await Promise.all(nodes.map((node) => openProxy(portOf(node))));
  const [toA, toB] = nodes.map(({ peer }, at) => {
    return { ...peer, address: `/ip4/127.0.0.1/tcp/${proxies[at]!.port}` };
  });
  const heardByA: string[] = [];
  const heardByB: string[] = [];
  // One of two peers always notices the silence first. Here it is b.
  const a = await open(nodes[0]!, [toB!], [], heardByA, { silenceMs: 1500 });
  const b = await open(nodes[1]!, [toA!], [], heardByB, { silenceMs: 500 });
  let beat = 1;
  const beats = setInterval(() => {
    for (const one of [a, b]) one.broadcast(Uint8Array.of(beat));
  }, 50);
  onTestFinished(async () => {
    clearInterval(beats);
    await Promise.all(proxies.map((proxy) => proxy.close()));
  });
  await until(() => heardByA.length > 0 && heardByB.length > 0);
  for (const proxy of proxies) proxy.forget();
  beat = 2;
  await until(() => heardByA.includes('b:1:2'));
  await until(() => heardByB.includes('a:1:2'));
});

test('a frame that is too large for its peer does not hold up later ones for ever', async () => {
  const [a, b] = [await identity('a'), await identity('b')];
  const [events, frames]: [string[], string[]] = [[], []];
  const sender = await open(a, [b.peer], []);
  await open(b, [a.peer], events, frames);
  sender.send('b', new Uint8Array(2 << 20));
  sender.send('b', Uint8Array.of(7));
  await until(() => frames.length > 0 || events.filter((one) => one === 'bad-frame').length > 2);
  expect(frames).toEqual(['a:1:7']);
});
