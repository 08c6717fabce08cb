/**
 * libp2p as an external mailbox: one long-lived direct stream to each known peer, Noise on TCP, and an
 * allow-list. A peer is its Ed25519 public key: the connection gater sees the key that Noise has
 * authenticated, so an address alone lets nobody in.
 *
 * Bounds: `queueFramesMax` and `queueBytesMax` a peer; at the bound the oldest frame is dropped and
 * counted (its protocol repeats what matters). A frame is at most `frameBytesMax`. Delivery is at
 * most once, in order while a stream lives.
 *
 * A receiver without room pauses the stream, and its sender waits: yamux grants a paused stream no new window. What is
 * under way then is at most the window, for which all buffers have room. A sender has one frame in its stream and the
 * rest in its queue, where the bounds hold.
 */
import { publicKeyFromRaw } from '@libp2p/crypto/keys';
import type { Connection, Libp2p, PeerId, Stream } from '@libp2p/interface';
import { peerIdFromPublicKey } from '@libp2p/peer-id';
import { lpStream } from '@libp2p/utils';
import { multiaddr } from '@multiformats/multiaddr';
import { keyPairFromSeed } from '#native/crypto.ts';
import { CONTEXT_BYTES } from '../trace/context.ts';
import { frameReader, isBadFrame } from './frame-reader.ts';
import { createNode, DIAL_LAST_MS, type HostSettings, type Stranger } from './host.ts';
import { frameOf, tracedProtocol, withContext } from './traced-frame.ts';

export type Peer = {
  /** What the owner calls it: given back with every message. */
  readonly id: string;
  /** 32 bytes, Ed25519. */
  readonly publicKey: Uint8Array;
  /** Multiaddr without /p2p, e.g. /ip4/127.0.0.1/tcp/7002. */
  readonly address: string;
};

export type NetworkSettings = HostSettings & {
  readonly protocol: string;
  readonly peers: readonly Peer[];
  readonly frameBytesMax: number;
  readonly queueFramesMax: number;
  readonly queueBytesMax: number;
  /** A peer that says nothing for so long is taken for gone and dialled again. */
  readonly silenceMs: number;
  /**
   * Of two peers one leaves the other so much time to dial, 1 s if not given: where both start at once, each would open a
   * connection, and a second one costs as much again.
   */
  readonly headStartMs?: number;
  /** False: the owner has no room; the stream is read again when it has. */
  readonly onFrame: (from: string, bytes: Uint8Array, traceparent: string) => boolean;
  /** `isCaller`: the peer was reached at its address, and not the other way round. */
  readonly onPeer: (id: string, connected: boolean, isCaller?: boolean) => void;
  readonly onDropped: (
    id: string,
    reason: 'queue-full' | 'refused-peer' | 'bad-frame' | 'too-many-strangers',
    stranger?: Stranger,
  ) => void;
  /** Somebody with another key answers at the address of this peer. It is said once until the peer has been reached. */
  readonly onOtherKey?: (peer: Peer) => void;
  /** An attempt to reach this peer has failed. Another one follows. */
  readonly onFailed?: (id: string, fault: unknown) => void;
};

export type Network = {
  /** `traceparent` (W3C) travels beside the frame to peers that read it; '' for none. */
  send(to: string, frame: Uint8Array, traceparent?: string): void;
  broadcast(frame: Uint8Array, traceparent?: string): void;
  /** Peers with an open outbound stream. */
  connected(): readonly string[];
  close(): Promise<void>;
};

/** What a peer may take to answer a dial. After each failure it gets twice as long: it may be there, and busy. */
const DIAL_FIRST_MS = 2000;
const HEAD_START_MS = 1000;
const SILENT_TURNS_MAX = 4;
const RETRY_FIRST_MS = 50;
const RETRY_LAST_MS = 1000;
const NO_ROOM_PAUSE_MS = 5;
/** Connections, and inbound streams, of one peer. It needs two at most; beyond the bound the oldest ends. */
const OF_PEER_MAX = 4;

/** A pause that ends early when `signal` aborts, or when the wake that `hold` is given is called. */
const pause = (ms: number, signal: AbortSignal, hold?: (wake: () => void) => void): Promise<void> =>
  new Promise((resolve) => {
    const timer = setTimeout(done, ms);
    function done(): void {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    }
    signal.addEventListener('abort', done);
    hold?.(done);
  });

/** A frame and the context that it was sent in. */
type Frame = { readonly bytes: Uint8Array; readonly traceparent: string };

type Link = {
  readonly peer: Peer;
  readonly peerId: PeerId;
  /** What the peer has before we dial it ourselves; 0 where we are first. */
  readonly headStartMs: number;
  readonly queue: Frame[];
  /** Streams that are being read, oldest first. */
  readonly inbound: Set<Stream>;
  queuedBytes: number;
  /** Not in the queue any more, and not yet out of this process: the next stream begins with it. */
  sending: Frame | undefined;
  connected: boolean;
  /** Whoever waits for a connection with the peer learns of each one, by whichever of the two it was opened. */
  meet: (connection: Connection) => void;
  /** Since it was last heard. */
  silentTurns: number;
  /** Wakes the writer, which waits for a frame or for room in its stream. */
  wake: () => void;
};

const enqueue = (link: Link, frame: Frame, settings: NetworkSettings): void => {
  const { queueFramesMax, queueBytesMax } = settings;
  while (
    link.queue.length > 0 &&
    (link.queue.length >= queueFramesMax || link.queuedBytes + frame.bytes.length > queueBytesMax)
  ) {
    link.queuedBytes -= link.queue.shift()!.bytes.length;
    settings.onDropped(link.peer.id, 'queue-full');
  }
  link.queue.push(frame);
  link.queuedBytes += frame.bytes.length;
  link.wake();
};

/** Until `link.wake` is called, for `ms` at most. */
const change = (link: Link, ms: number, closing: AbortSignal): Promise<void> =>
  pause(ms, closing, (wake) => {
    link.wake = wake;
  });

const dequeue = (link: Link): Frame | undefined => {
  const frame = link.queue.shift();
  link.queuedBytes -= frame?.bytes.length ?? 0;
  return frame;
};

/**
 * Writes the queue into one stream until it ends, the peer falls silent, or the network closes. The peer may be as slow as
 * it likes while it is heard. Silence is counted in turns of this thread: one that was held up itself has heard nobody.
 */
const pump = async (
  link: Link,
  stream: Stream,
  settings: NetworkSettings,
  closing: AbortSignal,
): Promise<void> => {
  const isTraced = stream.protocol === tracedProtocol(settings.protocol);
  const lp = lpStream(stream, { maxDataLength: settings.frameBytesMax + CONTEXT_BYTES + 1 });
  for (const event of ['close', 'drain', 'idle'] as const) {
    stream.addEventListener(event, () => link.wake());
  }
  stream.addEventListener('remoteCloseWrite', () => stream.abort(new Error('peer left')));
  link.silentTurns = 0;
  const turns = setInterval(() => {
    link.silentTurns += 1;
    link.wake();
  }, settings.silenceMs / SILENT_TURNS_MAX);
  const until = async (isReady: () => boolean): Promise<boolean> => {
    while (!closing.aborted && stream.status === 'open') {
      if (link.silentTurns > SILENT_TURNS_MAX) throw new Error('silent');
      if (isReady()) return true;
      await change(link, settings.silenceMs, closing);
    }
    return false;
  };
  const isFree = (): boolean => !stream.writableNeedsDrain && stream.writeBufferLength === 0;
  const hasFrame = (): boolean => {
    link.sending ??= dequeue(link);
    return link.sending !== undefined;
  };
  try {
    while ((await until(isFree)) && (await until(hasFrame))) {
      const frame = link.sending as Frame;
      // It ends when the stream takes more, which is judged here; where it fails, the stream has ended.
      lp.write(isTraced ? withContext(frame) : frame.bytes).catch(() => link.wake());
      if (await until(isFree)) link.sending = undefined;
    }
  } finally {
    clearInterval(turns);
  }
};

/**
 * A connection with the peer, whichever of the two has opened it. A dial that is under way then goes on by itself: if both gave
 * up theirs for that of the other, none would be left.
 */
const connect = async (
  node: Libp2p,
  link: Link,
  deadlineMs: number,
  closing: AbortSignal,
): Promise<Connection> => {
  const open = node.getConnections(link.peerId).find(({ status }) => status === 'open');
  if (open !== undefined) return open;
  const met = new Promise<Connection>((resolve) => {
    link.meet = resolve;
  });
  const called = await Promise.race([met, pause(link.headStartMs, closing)]);
  if (called) return called;
  closing.throwIfAborted();
  const address = multiaddr(`${link.peer.address}/p2p/${link.peerId.toString()}`);
  return await Promise.race([node.dial(address, { signal: AbortSignal.timeout(deadlineMs) }), met]);
};

/** One stream to the peer, from the dial to its end. Rejects when there was none, or when the peer fell silent. */
const converse = async (
  node: Libp2p,
  link: Link,
  settings: NetworkSettings,
  { closing, dialMs }: { readonly closing: AbortSignal; readonly dialMs: number },
): Promise<void> => {
  const connection = await connect(node, link, dialMs, closing);
  let stream: Stream | undefined;
  try {
    const protocols = [tracedProtocol(settings.protocol), settings.protocol];
    stream = await connection.newStream(protocols, { signal: AbortSignal.timeout(dialMs) });
    link.connected = true;
    settings.onPeer(link.peer.id, true, connection.direction === 'outbound');
    await pump(link, stream, settings, closing);
  } catch (error) {
    stream?.abort(error instanceof Error ? error : new Error(String(error)));
    // A half-dead connection must not be reused. Of a peer that fell silent each one is.
    const dead = link.connected ? node.getConnections(link.peerId) : [connection];
    for (const one of dead) one.abort(new Error('link failed'));
    throw error;
  }
};

/** libp2p passes on nothing of this error of Noise but its text. */
const isOtherKey = (error: unknown): boolean =>
  String(error).includes('does not match expected remote identity key');

/** Keeps one outbound stream to a peer for as long as the network is open. */
const keepConnected = async (
  node: Libp2p,
  link: Link,
  settings: NetworkSettings,
  closing: AbortSignal,
): Promise<void> => {
  let retryMs = RETRY_FIRST_MS;
  let dialMs = DIAL_FIRST_MS;
  let isSaid = false;
  const failed = (error: unknown): void => {
    settings.onFailed?.(link.peer.id, error);
    if (isSaid || !isOtherKey(error)) return;
    isSaid = true;
    settings.onOtherKey?.(link.peer);
  };
  while (!closing.aborted) {
    // Unreachable, cut or silent: all the same to us, all retried.
    await converse(node, link, settings, { closing, dialMs }).catch(failed);
    if (link.connected) {
      link.connected = false;
      isSaid = false;
      [retryMs, dialMs] = [RETRY_FIRST_MS, DIAL_FIRST_MS];
      if (!closing.aborted) settings.onPeer(link.peer.id, false);
    } else {
      dialMs = Math.min(dialMs * 2, DIAL_LAST_MS);
    }
    await pause(retryMs, closing, (wake) => {
      link.meet = wake;
    });
    retryMs = Math.min(retryMs * 2, RETRY_LAST_MS);
  }
};

/** Returns those that it has ended. */
const keepNewest = <T extends Connection | Stream>(oldestFirst: readonly T[]): readonly T[] => {
  const ended = oldestFirst.slice(0, -OF_PEER_MAX);
  for (const one of ended) one.abort(new Error('too many of a peer'));
  return ended;
};

/** Reads frames of an inbound stream, and pauses it where its owner has no room. */
const receive = async (
  link: Link,
  stream: Stream,
  settings: NetworkSettings,
  closing: AbortSignal,
): Promise<void> => {
  const isTraced = stream.protocol === tracedProtocol(settings.protocol);
  const extraBytes = isTraced ? CONTEXT_BYTES + 1 : 0;
  const frames = frameReader(stream, settings.frameBytesMax + extraBytes);
  const hear = (): void => {
    link.silentTurns = 0;
  };
  // A large frame may take longer than a silence: its parts are heard, too.
  stream.addEventListener('message', hear);
  for (const old of keepNewest([...link.inbound.add(stream)])) link.inbound.delete(old);
  try {
    while (!closing.aborted && link.inbound.has(stream)) {
      const read = await frames.read(closing);
      const { bytes, traceparent } = isTraced ? frameOf(read) : { bytes: read, traceparent: '' };
      while (!settings.onFrame(link.peer.id, bytes, traceparent) && !closing.aborted) {
        if (stream.readStatus === 'readable') stream.pause();
        await pause(NO_ROOM_PAUSE_MS, closing);
        hear(); // it may have much to say: it is we who do not listen
      }
    }
  } catch (error) {
    if (isBadFrame(error)) settings.onDropped(link.peer.id, 'bad-frame');
    stream.abort(new Error('read failed'));
  } finally {
    link.inbound.delete(stream);
  }
};

/** Listens and begins to dial; throws when the address cannot be listened on (its error names it). */
export const openNetwork = async (settings: NetworkSettings): Promise<Network> => {
  const closing = new AbortController();
  const { seed, headStartMs = HEAD_START_MS } = settings;
  const { publicKey } = keyPairFromSeed(seed);
  const links = settings.peers.map(
    (peer): Link => ({
      peer,
      peerId: peerIdFromPublicKey(publicKeyFromRaw(peer.publicKey)),
      headStartMs: Buffer.compare(peer.publicKey, publicKey) < 0 ? headStartMs : 0,
      queue: [],
      inbound: new Set(),
      queuedBytes: 0,
      sending: undefined,
      connected: false,
      silentTurns: 0,
      meet: () => {},
      wake: () => {},
    }),
  );
  const linkOf = (id: PeerId): Link | undefined => links.find((link) => link.peerId.equals(id));
  const node = await createNode(settings, (id) => linkOf(id) !== undefined);
  await node.handle(
    [tracedProtocol(settings.protocol), settings.protocol],
    async (stream: Stream, connection: Connection) => {
      const link = linkOf(connection.remotePeer);
      if (link === undefined) stream.abort(new Error('unknown peer'));
      else await receive(link, stream, settings, closing.signal);
    },
    { maxInboundStreams: 4 },
  );
  node.addEventListener('connection:open', ({ detail: connection }) => {
    keepNewest(node.getConnections(connection.remotePeer));
    linkOf(connection.remotePeer)?.meet(connection);
  });
  // Now that it understands whoever comes.
  await node.start();
  const loops = links.map((link) => keepConnected(node, link, settings, closing.signal));
  return {
    send: (to, bytes, traceparent = '') => {
      const link = links.find((candidate) => candidate.peer.id === to);
      if (link !== undefined) enqueue(link, { bytes, traceparent }, settings);
    },
    broadcast: (bytes, traceparent = '') => {
      for (const link of links) enqueue(link, { bytes, traceparent }, settings);
    },
    connected: () => links.filter((link) => link.connected).map((link) => link.peer.id),
    close: async () => {
      closing.abort();
      await node.stop();
      await Promise.all(loops);
    },
  };
};
