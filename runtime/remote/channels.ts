/**
 * How the frames of nodes travel. libp2p finds the other node and proves with Noise who it is; over that connection the two agree
 * on a random key for a second one, of TLS 1.3, and everything that actors say goes there. Node's own TLS takes a fifth of the
 * processor time that a stream of libp2p takes for a small frame.
 *
 * The key is for one connection: whoever is given one dials with it. So only a node that Noise has proved can connect. Nodes of one
 * machine connect by a door in place of TLS, if they can (door.ts).
 */
import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, createServer, type Server } from 'node:tls';
import { keyPairFromSeed } from '#native/crypto.ts';
import { type Network, type NetworkSettings, openNetwork, type Peer } from '../p2p/network.ts';
import { type Callers, DOOR_BYTES, type Door, type Key, knock, openDoor } from './door.ts';
import { framed, framedIn, framesFrom, giveBack, KEPT_BYTES, SMALL_BYTES } from './frames.ts';

const MEETING = '/cybermesh/nodes/1';
/**
 * What is said over libp2p: that a key is wanted, or one with its name; that one is still there; and before a key, at which door it
 * may be shown. An older release passes over the last one.
 */
const [WANTED, KEY, BEAT, DOOR] = [0, 1, 2, 3];
const NAME_BYTES = 16;
const KEY_BYTES = 32;
const BEATS = 4;
/** After a beat: the sender has heard nothing since its last one, and wants an answer. The other node may beat more slowly. */
const ANSWER = 1;
const AGAIN_MS = 50;
const HANDSHAKE_MS = 10_000;
const TLS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;
/** Memory for frames on their way into the socket, each of KEPT_BYTES. What is more is not kept. */
const KEPT_MAX = 2;
const MEETING_BOUNDS = { frameBytesMax: 1024, queueFramesMax: 64, queueBytesMax: 1 << 16 };

export type ChannelSettings = NetworkSettings & {
  /** All frames that had arrived have been given to `onFrame`. */
  readonly onRead: () => void;
  /** Tests give a door that leads nowhere, or none. */
  readonly openDoor?: (callers: Callers) => Promise<Door | undefined>;
};

type Say = (to: string, ...parts: readonly Uint8Array[]) => void;

/** The connection to one peer, as far as there is one. */
class Channel {
  readonly peer: Peer;
  private readonly settings: ChannelSettings;
  /** Over libp2p. */
  private readonly say: Say;
  /** Of two nodes one begins. */
  private readonly begins: boolean;
  private isMet = false;
  private isCaller = false;
  /** What the other node was given, until it dials. */
  key: Key | undefined;
  private readonly ownDoor: Door | undefined;
  /** Of the other node, for the next key. */
  private door: Buffer | undefined;
  /** Somebody has knocked in vain since the two met. */
  private isFar = false;
  private socket: Socket | undefined;
  private readonly spare: Buffer[] = [];
  /** Beats since the other node was heard, or was met and has no connection. */
  private silentBeats = 0;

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
    if (!isMet) this.lose();
    else if (this.begins) this.begin();
  }

  /** Whoever could dial the other one for libp2p can do so again. */
  private begin(): void {
    this.silentBeats = 0;
    if (this.isCaller) this.want();
    else this.give();
  }

  private want(): void {
    this.say(this.peer.id, Uint8Array.of(WANTED));
  }

  private give(): void {
    const name = randomBytes(NAME_BYTES);
    const psk = randomBytes(KEY_BYTES);
    this.key = { name: name.toString('hex'), psk };
    if (this.ownDoor !== undefined) this.say(this.peer.id, Uint8Array.of(DOOR), this.ownDoor.name);
    this.say(this.peer.id, Uint8Array.of(KEY), name, psk);
  }

  /** What the other node says over libp2p. */
  hear(bytes: Buffer): void {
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

  private dial({ name: identity, psk }: Key): void {
    const [, kind, host, , port] = this.peer.address.split('/');
    // Without a family Node tries several addresses, and the process crashes when TLS has wrapped the socket before the second.
    const family = kind!.endsWith('6') ? 6 : 4;
    const socket = connectTls({
      ...{ ...TLS, socket: connect({ host: host!, port: Number(port), family }) },
      pskCallback: () => ({ psk, identity }),
      // The other node has the key, and no certificate: whoever shows one is somebody else.
      checkServerIdentity: (_, { raw }) => raw && new Error('a certificate in place of the key'),
    });
    socket.setTimeout(HANDSHAKE_MS, () => socket.destroy());
    socket.once('secureConnect', () => {
      socket.setTimeout(0);
      this.take(socket);
    });
    socket.on('error', (fault) => this.settings.onFailed?.(this.peer.id, fault)); // it closes
    this.replace(socket);
  }

  /** Once this connection has closed another one is wanted. */
  private replace(socket: Socket): void {
    // One that another has replaced is not to be replaced in turn: that would go on for ever.
    socket.once('close', () => {
      if (this.socket !== undefined && this.socket !== socket) return;
      setTimeout(() => {
        if (this.isMet && this.socket === undefined) this.want();
      }, AGAIN_MS);
    });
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
        socket.destroy(); // its owner has said why
      }
      settings.onRead();
      giveBack(bytes);
    });
    socket.on('close', () => {
      if (this.socket === socket) this.lose();
    });
    settings.onPeer(peer.id, true);
  }

  private lose(): void {
    if (this.socket === undefined) return;
    this.socket.destroy();
    this.socket = undefined;
    this.settings.onPeer(this.peer.id, false);
  }

  send(frame: Uint8Array): void {
    const { socket, spare } = this;
    if (socket === undefined) return;
    if (frame.length < SMALL_BYTES) return void socket.write(framed(frame));
    const memory = spare.pop() ?? Buffer.allocUnsafeSlow(KEPT_BYTES);
    socket.write(framedIn(memory, frame), () => {
      if (spare.length < KEPT_MAX) spare.push(memory);
    });
  }

  /** Shows on both connections that this node is there. */
  private show(wantsAnswer: boolean): void {
    this.say(this.peer.id, wantsAnswer ? Uint8Array.of(BEAT, ANSWER) : Uint8Array.of(BEAT));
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

/** Takes connections of those who were given a key. `known` hears of each when it has shown that. */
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
  return server.on('secureConnection', (socket) => {
    socket.on('error', () => {}); // it closes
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
  /** By the ends of their connections: what to call when the handshake is over. */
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
