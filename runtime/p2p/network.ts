/**
 * libp2p as an external mailbox: one long-lived direct stream to each known peer, Noise on TCP, and an
 * allow-list. A peer is its Ed25519 public key: the connection gater sees the key that Noise has
 * authenticated, so an address alone lets nobody in.
 *
 * Bounds: `queueFramesMax` and `queueBytesMax` per peer; at the bound the oldest frame is dropped and
 * counted (its protocol repeats what matters). A frame is at most `frameBytesMax`. Frames keep their order
 * while a stream lives. When it fails, those under way may be lost, and the last one may arrive twice.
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
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import { CONTEXT_BYTES } from '../trace/context.ts';
import { frameReader, isBadFrame } from './frame-reader.ts';
import { createNode, DIAL_LAST_MS, type HostSettings, type Stranger } from './host.ts';
import { frameOf, tracedProtocol, withContext } from './traced-frame.ts';

export type Peer = {
  /** The caller's name for the peer. It is passed back with every frame received from the peer. */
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
  /** A peer that sends nothing for this long is considered disconnected and is dialled again. It is capped at 24.8 days. */
  readonly silenceMs: number;
  /**
   * How long the peer with the higher key waits for the other to dial (default 1 s). Without this delay, two peers that start
   * together would each open a connection, which doubles the cost.
   */
  readonly headStartMs?: number;
  /** The first frame of each stream. It goes before the frames that have waited for the peer. */
  readonly greeting?: Uint8Array;
  /** Returns false if the receiver has no room. The stream is then paused, and the frame is offered again until it is accepted. */
  readonly onFrame: (from: string, bytes: Uint8Array, traceparent: string) => boolean;
  /** `isCaller` is true if this node dialled the peer, and false if the peer dialled this node. */
  readonly onPeer: (id: string, connected: boolean, isCaller?: boolean) => void;
  readonly onDropped: (
    id: string,
    reason: 'queue-full' | 'refused-peer' | 'bad-frame' | 'too-many-strangers',
    stranger?: Stranger,
  ) => void;
  /** Called when a node with a different key answers at the peer's address. Not called again until the peer has been reached. */
  readonly onOtherKey?: (peer: Peer) => void;
  /** An attempt to reach this peer has failed. Another one follows. */
  readonly onFailed?: (id: string, fault: unknown) => void;
};

export type Network = {
  /** `traceparent` (W3C) is sent with the frame to peers that support it. Pass '' for no trace. */
  send(to: string, frame: Uint8Array, traceparent?: string): void;
  broadcast(frame: Uint8Array, traceparent?: string): void;
  /** Peers with an open outbound stream. */
  connected(): readonly string[];
  close(): Promise<void>;
};

/** The initial dial timeout. It doubles after each failure, because the peer may be up but busy. */
const DIAL_FIRST_MS = 2000;
const HEAD_START_MS = 1000;
const SILENT_TURNS_MAX = 4;
const RETRY_FIRST_MS = 50;
const RETRY_LAST_MS = 1000;
const NO_ROOM_PAUSE_MS = 5;
/** Limit on connections, and on inbound streams, per peer. A peer needs at most two. Above the limit, the oldest is aborted. */
const OF_PEER_MAX = 4;

/** Waits for `ms`, or until `signal` aborts. `hold` receives a function that also ends the wait early. */
const pause = (ms: number, signal: AbortSignal, hold?: (wake: () => void) => void): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const timer = setTimeout(done, ms);
    function done(): void {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    }
    signal.addEventListener('abort', done);
    hold?.(done);
  });

/** A frame and the trace context in which it was sent. */
type Frame = { readonly bytes: Uint8Array; readonly traceparent: string };

type Link = {
  readonly peer: Peer;
  readonly peerId: PeerId;
  /** How long to wait for the peer to dial before dialling it. It is 0 if this node dials first. */
  readonly headStartMs: number;
  readonly queue: Frame[];
  /** Streams that are being read, oldest first. */
  readonly inbound: Set<Stream>;
  queuedBytes: number;
  /** The frame that has been dequeued but not fully written. If the stream fails, the next stream sends this frame first. */
  sending: Frame | undefined;
  connected: boolean;
  /** Called for each new connection with the peer, inbound or outbound, to wake the code that is waiting for one. */
  meet: (connection: Connection) => void;
  /** Ticks of the silence timer since data last arrived from the peer. */
  silentTurns: number;
  /**
   * The connection of the outbound stream, and the one on which the peer was first heard after that stream had opened. Only data on
   * these ends a silence. A peer that moves to another connection has given them up, so it no longer reads what this node writes.
   */
  outboundOn?: Connection | undefined;
  heardOn?: Connection | undefined;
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

/** Waits until `link.wake` is called, for at most `ms`. */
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
 * Writes the queue to one stream until it ends, the peer falls silent, or the network closes. A slow peer is tolerated while it
 * keeps sending. Silence is counted in timer ticks, not elapsed time, so that a stall of this thread is not blamed on the peer.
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
  // The write is not awaited, because `until(isFree)` waits for the stream to drain. A failed write means the stream has ended.
  const write = (frame: Frame): void =>
    void lp.write(isTraced ? withContext(frame) : frame.bytes).catch(() => link.wake());
  try {
    if (settings.greeting !== undefined) write({ bytes: settings.greeting, traceparent: '' });
    if (link.sending !== undefined && (await until(isFree))) {
      // There is no third attempt, because a frame that the peer refuses would end every stream.
      write(link.sending);
      link.sending = undefined;
    }
    while ((await until(isFree)) && (await until(hasFrame))) {
      write(link.sending as Frame);
      if (await until(isFree)) link.sending = undefined;
    }
  } finally {
    clearInterval(turns);
  }
};

/**
 * Returns a connection with the peer, opened by either side. A pending dial continues even if an inbound connection arrives first:
 * if both sides cancelled their dial in favour of the other's, no connection would remain.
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

/** Connects, opens a stream to the peer and writes to it until it ends. Rejects if opening fails or the peer falls silent. */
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
    [link.outboundOn, link.heardOn] = [connection, undefined];
    link.connected = true;
    settings.onPeer(link.peer.id, true, connection.direction === 'outbound');
    await pump(link, stream, settings, closing);
  } catch (error) {
    stream?.abort(error instanceof Error ? error : new Error(String(error)));
    // A half-dead connection must not be reused. If the peer fell silent, that applies to all of its connections.
    const dead = link.connected ? node.getConnections(link.peerId) : [connection];
    for (const one of dead) one.abort(new Error('link failed'));
    throw error;
  }
};

/** This Noise error is matched by its text, because libp2p passes on nothing else of it. */
export const isOtherKey = (error: unknown): boolean =>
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
    if (closing.aborted) return; // Closing has ended the attempt, which says nothing about the peer.
    settings.onFailed?.(link.peer.id, error);
    if (isSaid || !isOtherKey(error)) return;
    isSaid = true;
    settings.onOtherKey?.(link.peer);
  };
  while (!closing.aborted) {
    // Every failure is retried in the same way, whether the peer was unreachable, disconnected or silent.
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

/** Aborts all but the newest OF_PEER_MAX entries, and returns the aborted ones. */
const keepNewest = <T extends Connection | Stream>(oldestFirst: readonly T[]): readonly T[] => {
  const ended = oldestFirst.slice(0, -OF_PEER_MAX);
  for (const one of ended) one.abort(new Error('too many of a peer'));
  return ended;
};

/** Reads frames from an inbound stream, and pauses the stream while `onFrame` reports that it has no room. */
const receive = async (
  link: Link,
  stream: Stream,
  connection: Connection,
  settings: NetworkSettings,
  closing: AbortSignal,
): Promise<void> => {
  const isTraced = stream.protocol === tracedProtocol(settings.protocol);
  const extraBytes = isTraced ? CONTEXT_BYTES + 1 : 0;
  const frames = frameReader(stream, settings.frameBytesMax + extraBytes);
  const hear = (): void => {
    link.heardOn ??= connection;
    if (connection === link.heardOn || connection === link.outboundOn) link.silentTurns = 0;
  };
  // A large frame may take longer than `silenceMs` to arrive, so every chunk resets the silence count.
  stream.addEventListener('message', hear);
  for (const old of keepNewest([...link.inbound.add(stream)])) link.inbound.delete(old);
  try {
    while (!closing.aborted && link.inbound.has(stream)) {
      const read = await frames.read(closing);
      const { bytes, traceparent } = isTraced ? frameOf(read) : { bytes: read, traceparent: '' };
      while (!settings.onFrame(link.peer.id, bytes, traceparent) && !closing.aborted) {
        if (stream.readStatus === 'readable') stream.pause();
        await pause(NO_ROOM_PAUSE_MS, closing);
        hear(); // the peer does not count as silent while this node is not reading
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
export const openNetwork = async (given: NetworkSettings): Promise<Network> => {
  const settings = { ...given, silenceMs: Math.min(given.silenceMs, TIMER_MS_MAX) };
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
      else await receive(link, stream, connection, settings, closing.signal);
    },
    { maxInboundStreams: 4 },
  );
  node.addEventListener('connection:open', ({ detail: connection }) => {
    keepNewest(node.getConnections(connection.remotePeer));
    linkOf(connection.remotePeer)?.meet(connection);
  });
  // The node starts only after its handlers are registered, so that it can serve the first peer that connects.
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
