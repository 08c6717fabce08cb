/**
 * Transports frames between nodes. libp2p connects to the peer and authenticates it with Noise. Over that connection the nodes share a
 * random key for a second connection, which uses TLS 1.3 and carries all actor messages. For a small frame, Node's TLS needs a fifth
 * of the CPU time of a libp2p stream.
 *
 * A key is valid for one connection, which the node that receives the key dials. So only a node that Noise has authenticated can
 * connect. Nodes on the same machine use a Unix socket instead of TLS if they can (door.ts).
 */
import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, createServer, type Server } from 'node:tls';
import { keyPairFromSeed } from '#native/crypto.ts';
import { diallingOf } from '../p2p/names.ts';
import { type Network, type NetworkSettings, openNetwork, type Peer } from '../p2p/network.ts';
import { giveBack, SMALL_BYTES } from './buffers.ts';
import { type Callers, DOOR_BYTES, type Door, type Key, knock, openDoor } from './door.ts';
import { framed, framedIn, framesFrom, KEPT_BYTES } from './frames.ts';
import { INSTANCE_BYTES, Instances } from './instances.ts';

const MEETING = '/cybermesh/nodes/1';
/**
 * The message types on the libp2p connection: a request for a key, a key with its name, a heartbeat, and the name of the door at which
 * the next key can be used. WANTED and BEAT end with the name of their sender's instance. Older releases ignore that, and DOOR.
 */
const [WANTED, KEY, BEAT, DOOR] = [0, 1, 2, 3];
const NAME_BYTES = 16;
const KEY_BYTES = 32;
const BEATS = 4;
/** This byte after BEAT requests a reply: the sender has received nothing since its last beat, and the peer may beat more slowly. */
const ANSWER = 1;
const AGAIN_MS = 50;
const HANDSHAKE_MS = 10_000;
const TLS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;
/** At most this many send buffers of KEPT_BYTES each are kept for reuse. */
const KEPT_MAX = 2;
const CONGESTED_BYTES = 16 << 20;
const MEETING_BOUNDS = { frameBytesMax: 1024, queueFramesMax: 64, queueBytesMax: 1 << 16 };

export type ChannelSettings = NetworkSettings & {
  /** Called after all received frames have been passed to `onFrame`. */
  readonly onRead: () => void;
  /** Called with true when much data waits to be sent to a peer, and with false when none does any more. */
  readonly onCongested?: (peer: string, isCongested: boolean) => void;
  /** Called when two processes run with this peer's key. */
  readonly onDuplicate?: (peer: string) => void;
  /** Tests supply an unreachable door, or none. */
  readonly openDoor?: (callers: Callers) => Promise<Door | undefined>;
};

type Say = (to: string, ...parts: readonly Uint8Array[]) => void;

/** Establishes and maintains the connection to one peer. */
class Channel {
  readonly peer: Peer;
  private readonly settings: ChannelSettings;
  /** Sends a message over libp2p. */
  private readonly say: Say;
  /** True on the node with the lower public key, which starts the key exchange. */
  private readonly begins: boolean;
  private isMet = false;
  private isCaller = false;
  /** The key that was given to the peer and has not been used yet. */
  key: Key | undefined;
  private readonly ownDoor: Door | undefined;
  /** The peer's door, to be tried with the next key. */
  private door: Buffer | undefined;
  /** The peer's door has been tried without success since libp2p connected. */
  private isFar = false;
  private socket: Socket | undefined;
  private readonly spare: Buffer[] = [];
  /** Heartbeat intervals since data last arrived from the peer, or since the key exchange began. */
  private silentBeats = 0;
  private readonly instance = randomBytes(INSTANCE_BYTES);
  private readonly instances = new Instances(() => this.settings.onDuplicate?.(this.peer.id));

  constructor(peer: Peer, settings: ChannelSettings, say: Say, ownDoor: Door | undefined) {
    const { publicKey } = keyPairFromSeed(settings.seed);
    this.peer = peer;
    this.settings = settings;
    this.say = say;
    this.ownDoor = ownDoor;
    this.begins = Buffer.compare(publicKey, peer.publicKey) < 0;
  }

  met(isMet: boolean, isCaller: boolean): void {
    this.isMet = isMet;
    this.isCaller = isCaller;
    this.isFar = false;
    if (!isMet) {
      this.instances.forget();
      this.lose();
    } else if (this.begins) this.begin();
  }

  /** The node that dialled the libp2p connection dials this one too, because that direction is known to work. */
  private begin(): void {
    this.silentBeats = 0;
    if (this.isCaller) this.want();
    else this.give();
  }

  private want(): void {
    this.say(this.peer.id, Uint8Array.of(WANTED), this.instance);
  }

  private give(): void {
    const name = randomBytes(NAME_BYTES);
    const psk = randomBytes(KEY_BYTES);
    this.key = { name: name.toString('hex'), psk };
    if (this.ownDoor !== undefined) this.say(this.peer.id, Uint8Array.of(DOOR), this.ownDoor.name);
    this.say(this.peer.id, Uint8Array.of(KEY), name, psk);
  }

  /** Handles a message that the peer sent over libp2p. */
  hear(bytes: Buffer): void {
    if (bytes[0] === WANTED || bytes[0] === BEAT) {
      const isNewcomer = this.instances.isNewcomer(bytes.subarray(-INSTANCE_BYTES));
      // A new key would reach the process that is connected, and make it give up its connection.
      if (isNewcomer && this.socket !== undefined) return;
    }
    if (bytes[0] === WANTED) this.give();
    else if (bytes[0] === BEAT && bytes[1] === ANSWER) this.show(false);
    else if (bytes[0] === DOOR && bytes.length === 1 + DOOR_BYTES) this.door = bytes.subarray(1);
    else if (bytes[0] === KEY && bytes.length === 1 + NAME_BYTES + KEY_BYTES) {
      const name = bytes.toString('hex', 1, 1 + NAME_BYTES);
      void this.connect({ name, psk: bytes.subarray(1 + NAME_BYTES) });
    }
  }

  private async connect(key: Key): Promise<void> {
    const { door } = this;
    this.door = undefined;
    if (door === undefined || this.isFar) return this.dial(key);
    const socket = await knock(door, key);
    if (socket === undefined) {
      this.isFar = true;
      return this.dial(key);
    }
    this.replace(socket);
    this.take(socket);
  }

  /** Tries the addresses of a name in the same order as libp2p, which has just reached the peer at one of them. */
  private dial(key: Key): void {
    const { id, address } = this.peer;
    const [, , host, , port] = address.split('/');
    const plain = connect({ host: host!, port: Number(port), ...diallingOf(address) });
    plain.setTimeout(HANDSHAKE_MS, () => plain.destroy());
    plain.on('error', (fault) => this.settings.onFailed?.(id, fault)); // A close event follows.
    const forget = this.replace(plain);
    // The process crashes when TLS has wrapped a socket before Node tries its second address.
    plain.once('connect', () => {
      plain.setTimeout(0);
      forget();
      this.secure(plain, key);
    });
  }

  private secure(plain: Socket, { name: identity, psk }: Key): void {
    const socket = connectTls({
      ...{ ...TLS, socket: plain },
      pskCallback: () => ({ psk, identity }),
      // The peer authenticates with the pre-shared key, so a server that presents a certificate is an impostor.
      checkServerIdentity: (_, { raw }) => raw && new Error('a certificate in place of the key'),
    });
    socket.setTimeout(HANDSHAKE_MS, () => socket.destroy());
    socket.once('secureConnect', () => {
      socket.setTimeout(0);
      this.take(socket);
    });
    socket.on('error', (fault) => this.settings.onFailed?.(this.peer.id, fault)); // A close event follows.
    this.replace(socket);
  }

  /** Requests a new connection when this socket closes, unless the returned function has been called. */
  private replace(socket: Socket): () => void {
    // Do not reconnect if a newer socket has replaced this one, or the replacements would never end.
    const again = (): void => {
      if (this.socket !== undefined && this.socket !== socket) return;
      setTimeout(() => {
        if (this.isMet && this.socket === undefined) this.want();
      }, AGAIN_MS);
    };
    socket.once('close', again);
    return () => void socket.off('close', again);
  }

  take(socket: Socket): void {
    if (!this.isMet) return void socket.destroy();
    const { peer, settings } = this;
    this.lose();
    this.socket = socket;
    this.silentBeats = 0;
    socket.setNoDelay(true);
    const read = framesFrom(settings.frameBytesMax, (frame) =>
      settings.onFrame(peer.id, frame, ''),
    );
    socket.on('data', (bytes) => {
      this.silentBeats = 0;
      try {
        read(bytes);
      } catch {
        socket.destroy(); // `onFrame` has already logged any error that it threw.
      }
      settings.onRead();
      giveBack(bytes);
    });
    socket.on('drain', () => settings.onCongested?.(peer.id, false));
    socket.on('close', () => {
      if (this.socket === socket) this.lose();
    });
    settings.onPeer(peer.id, true);
  }

  private lose(): void {
    if (this.socket === undefined) return;
    this.socket.destroy();
    this.socket = undefined;
    this.settings.onCongested?.(this.peer.id, false);
    this.settings.onPeer(this.peer.id, false);
  }

  send(frame: Uint8Array): void {
    const { socket, spare } = this;
    if (socket === undefined) return;
    if (frame.length < SMALL_BYTES) return void socket.write(framed(frame));
    const memory = spare.pop() ?? Buffer.allocUnsafeSlow(KEPT_BYTES);
    const bytes = framedIn(memory, frame);
    socket.write(bytes, () => {
      if (bytes.buffer !== memory.buffer) giveBack(bytes);
      if (spare.length < KEPT_MAX) spare.push(memory);
      else giveBack(memory);
    });
    if (socket.writableLength > CONGESTED_BYTES) this.settings.onCongested?.(this.peer.id, true);
  }

  /** Sends a heartbeat on both connections. */
  private show(wantsAnswer: boolean): void {
    this.say(this.peer.id, Uint8Array.of(BEAT, wantsAnswer ? ANSWER : 0), this.instance);
    this.send(Uint8Array.of(BEAT));
  }

  beat(): void {
    // Beats for a node that is away would fill its queue, and each further one would be logged as dropped.
    if (!this.isMet) return;
    this.show(this.silentBeats > 0);
    if (++this.silentBeats <= BEATS) return;
    if (this.socket !== undefined) this.lose();
    else if (this.begins) this.begin();
  }
}

const endOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`;

const holderOf = (channels: ReadonlyMap<string, Channel>, name: string): Channel | undefined =>
  [...channels.values()].find(({ key }) => key?.name === name);

/** Accepts TLS connections from peers that were given a key. `known` is called after each successful handshake. */
const serverOf = (
  channels: ReadonlyMap<string, Channel>,
  known: (socket: Socket) => void,
): Server => {
  const accepted = new WeakMap<Socket, Channel>();
  const server = createServer({
    ...{ ...TLS, handshakeTimeout: HANDSHAKE_MS },
    pskCallback: (socket, identity) => {
      const channel = holderOf(channels, identity);
      if (channel === undefined) return null;
      const { psk } = channel.key!;
      channel.key = undefined;
      accepted.set(socket, channel);
      return psk;
    },
  });
  // Node only reports a handshake that has timed out, and leaves its connection open.
  server.on('tlsClientError', (_, socket) => socket.destroy());
  return server.on('secureConnection', (socket) => {
    socket.on('error', () => {}); // A close event follows.
    const channel = accepted.get(socket);
    known(socket);
    if (channel === undefined) socket.destroy();
    else channel.take(socket);
  });
};

/** Opens libp2p and keeps a channel to each peer that it reaches. Rejects when the address cannot be listened on. */
export const openChannels = async (
  settings: ChannelSettings,
): Promise<Pick<Network, 'send' | 'close'>> => {
  const say: Say = (to, ...parts) => meeting.send(to, Buffer.concat(parts));
  const channels = new Map<string, Channel>();
  const callers: Callers = {
    keyOf: (name) => holderOf(channels, name)?.key,
    take: ({ name }, socket) => {
      const channel = holderOf(channels, name)!;
      channel.key = undefined;
      channel.take(socket);
    },
  };
  const door = await (settings.openDoor ?? openDoor)(callers);
  for (const peer of settings.peers) {
    channels.set(peer.id, new Channel(peer, settings, say, door));
  }
  /** The callbacks to run after each handshake, by remote address and port. */
  const strangers = new Map<string, () => void>();
  const server = serverOf(channels, (socket) => strangers.get(endOf(socket))?.());
  const meeting = await openNetwork({
    ...{ ...settings, ...MEETING_BOUNDS, protocol: MEETING },
    onTls: (socket, known) => {
      const end = endOf(socket);
      strangers.set(end, known);
      socket.once('close', () => strangers.delete(end));
      server.emit('connection', socket);
    },
    onFrame: (from, bytes) => {
      channels.get(from)!.hear(Buffer.from(bytes));
      return true;
    },
    onPeer: (id, isMet, isCaller = false) => channels.get(id)!.met(isMet, isCaller),
  });
  const beats = setInterval(() => {
    for (const channel of channels.values()) channel.beat();
  }, settings.silenceMs / BEATS).unref();
  return {
    send: (to, frame) => channels.get(to)?.send(frame),
    close: async () => {
      clearInterval(beats);
      for (const channel of channels.values()) channel.met(false, false);
      door?.close();
      await meeting.close();
    },
  };
};
