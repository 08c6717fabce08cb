/**
 * Accepts TLS connections on the libp2p port, so that a node needs only one open port. The first byte tells them apart: a TLS
 * handshake begins with 22, and libp2p with 19, the length of its protocol name.
 */
import type { Server, Socket } from 'node:net';
import type { Transport, Upgrader } from '@libp2p/interface';

const TLS_HANDSHAKE = 22;
/** Timeout for the first byte. In both protocols the client sends data as soon as it connects. */
const FIRST_BYTE_MS = 10_000;

/** Limits on unauthenticated connections, in total and per address, so that one address cannot crowd out the others. */
export const STRANGERS_MAX = 128;
export const STRANGERS_OF_ADDRESS_MAX = 16;

export class Strangers {
  private readonly byAddress = new Map<string, number>();
  private readonly sockets = new Set<Socket>();
  private isTold = false;
  /** Called for the first rejected connection, and not again until the count has dropped to zero. */
  private readonly refused: (address: string) => void;

  constructor(refused: (address: string) => void) {
    this.refused = refused;
  }

  /** Returns an idempotent function that frees the socket's slot. At a limit, resets the connection and returns undefined. */
  admit(socket: Socket): (() => void) | undefined {
    const { remoteAddress: address = '' } = socket;
    const known = this.byAddress.get(address) ?? 0;
    if (this.sockets.size >= STRANGERS_MAX || known >= STRANGERS_OF_ADDRESS_MAX) {
      socket.on('error', () => {}); // errors do not matter, because the socket is being closed
      socket.resetAndDestroy();
      if (!this.isTold) this.refused(address);
      this.isTold = true;
      return undefined;
    }
    this.sockets.add(socket);
    this.change(address, 1);
    const leave = (): void => {
      if (this.sockets.delete(socket)) this.change(address, -1);
    };
    socket.once('close', leave);
    return leave;
  }

  close(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  private change(address: string, by: 1 | -1): void {
    const count = (this.byAddress.get(address) ?? 0) + by;
    if (count > 0) this.byAddress.set(address, count);
    else this.byAddress.delete(address);
    if (this.sockets.size === 0) this.isTold = false;
  }
}

/** Calls `take` with the first byte, which stays in the socket. */
const peeked = (socket: Socket, take: (first: number) => void): void => {
  const end = (): void => void socket.destroy();
  socket.on('error', end);
  socket.setTimeout(FIRST_BYTE_MS, end);
  socket.once('data', (bytes) => {
    socket.pause();
    socket.unshift(bytes);
    socket.removeListener('timeout', end);
    socket.setTimeout(0);
    take(bytes[0]!);
    socket.removeListener('error', end);
  });
};

/** The handler must call `known` once the handshake has authenticated the client. */
export type OnTls = (socket: Socket, known: () => void) => void;

/**
 * Limits the unauthenticated connections of both protocols. `refused` is called with an address that was rejected at a limit. If `onTls`
 * is absent, libp2p gets every connection.
 */
export const withTls = (
  transport: Transport,
  refused: (address: string) => void,
  onTls?: OnTls,
): Transport => {
  const strangers = new Strangers(refused);
  const create = transport.createListener.bind(transport);
  return Object.assign(transport, {
    createListener: (options: Parameters<typeof create>[0]) => {
      /** Frees the slot of the socket that libp2p is being given. Its upgrade begins in the same call, but is not told the socket. */
      let upgraded = (): void => {};
      const upgrader = Object.assign(Object.create(options.upgrader) as Upgrader, {
        upgradeInbound: (...given) => options.upgrader.upgradeInbound(...given).then(upgraded),
      } satisfies Partial<Upgrader>);
      const listener = create({ ...options, upgrader });
      // The listener's type hides its server, and libp2p offers no other way to share a port.
      const { server } = listener as unknown as { readonly server: Server };
      const accept = server.listeners('connection')[0] as (socket: Socket) => void;
      server.removeAllListeners('connection');
      server.on('connection', (socket) => {
        const known = strangers.admit(socket);
        if (known === undefined) return;
        const upgrade = (): void => {
          upgraded = known;
          accept(socket);
        };
        if (onTls === undefined) return upgrade();
        peeked(socket, (first) => {
          if (first === TLS_HANDSHAKE) return onTls(socket, known);
          upgrade();
          socket.resume();
        });
      });
      // libp2p closes only the sockets that it was given. It waits for the others, and throws if it gets one of them afterwards.
      const close = listener.close.bind(listener);
      listener.close = (...given) => {
        const closed = close(...given);
        strangers.close();
        return closed;
      };
      return listener;
    },
  });
};
