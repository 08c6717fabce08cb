/**
 * Opens the sockets to brokers, and keeps track of brokers that do not answer. Connecting to such a broker fails at once, so that
 * requests which also need other brokers do not wait for it again and again. A probe finds out when it is back.
 */
import net from 'node:net';
import tls from 'node:tls';
import type { Place, SocketRequest } from 'kafkajs/src/cluster/connectionPoolBuilder.js';
import { trustIn } from '#native/authorities.ts';
import { keyPairFault } from '#native/key-pair.ts';
import { pause } from '#native/pause.ts';
import type { KafkaSettings, Tls } from './settings.ts';

export type Sockets = {
  /** Throws if the broker is silent, or after `close`. */
  readonly make: (request: SocketRequest) => net.Socket;
  /** Closes the connections to the broker at this `host:port`, and refuses new ones until it answers again. */
  readonly silence: (address: string) => void;
  /** Closes every connection for good. Open requests reject. */
  readonly close: () => void;
};

export const CONNECT_MS = 3000;
const KEEP_ALIVE_MS = 30_000;
const PROBE_AGAIN_MS = 250;
const SILENT = 'the broker does not answer';
/** The system reports these errors only after it has waited for an answer itself. */
const UNANSWERED = /^(?:EHOSTUNREACH|ETIMEDOUT)$/;
/** An ApiVersions request of version 0 without a client id. Every broker answers it, also before authentication. */
const PROBE = Uint8Array.of(0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 0, 0xff, 0xff);

/** Opens a socket without Nagle's delay. */
const connect = (given: Tls | undefined, { host, port, onConnect }: SocketRequest): net.Socket => {
  const name = given?.servername ?? (net.isIP(host) === 0 ? host : undefined);
  const { ca, cert, key } = given ?? {};
  const fault = cert === undefined || key === undefined ? undefined : keyPairFault(cert, key);
  if (fault !== undefined) throw new Error(`tls.cert and tls.key: ${fault}`);
  const socket =
    given === undefined
      ? net.connect({ host, port }, onConnect)
      : tls.connect(
          {
            host,
            port,
            ...(name === undefined ? {} : { servername: name }),
            ...trustIn(ca),
            ...(cert === undefined ? {} : { cert }),
            ...(key === undefined ? {} : { key }),
          },
          onConnect,
        );
  socket.setNoDelay(true);
  socket.setKeepAlive(true, KEEP_ALIVE_MS);
  return socket;
};

/** Resolves to false on any reaction of the broker. A refusal counts too, because requests then fail quickly and with their real reason. */
const isSilent = (open: (onConnect: () => void) => net.Socket, ms: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = open(() => socket.write(PROBE));
    const end = (verdict: boolean): void => {
      resolve(verdict);
      socket.destroy();
    };
    socket.setTimeout(ms, () => end(true));
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => end(UNANSWERED.test(code)));
    socket.on('data', () => end(false));
    socket.on('close', () => end(false));
  });

const addressOf = ({ host, port }: Place): string => `${host}:${port}`;

export const openSockets = (settings: Pick<KafkaSettings, 'tls' | 'requestMs'>): Sockets => {
  const sockets = new Map<net.Socket, Place>();
  const silent = new Set<string>();
  const closing = new AbortController();
  const open = ({ host, port }: Place, onConnect: () => void): net.Socket => {
    const socket = connect(settings.tls, { host, port, onConnect });
    sockets.set(socket, { host, port });
    socket.once('close', () => sockets.delete(socket));
    return socket;
  };
  const probe = async (place: Place): Promise<void> => {
    // Opening throws if a certificate file cannot be read. The next connection reports that.
    const look = (): Promise<boolean> =>
      isSilent((onConnect) => open(place, onConnect), settings.requestMs).catch(() => false);
    while (!closing.signal.aborted && (await look())) await pause(PROBE_AGAIN_MS, closing.signal);
    silent.delete(addressOf(place));
  };
  const silence = (address: string): void => {
    const own = [...sockets].filter(([, place]) => addressOf(place) === address);
    if (silent.has(address) || own.length === 0) return;
    silent.add(address);
    for (const [socket] of own) socket.destroy(new Error(SILENT));
    void probe(own[0]![1]);
  };
  return {
    silence,
    make: (request) => {
      if (closing.signal.aborted) throw new Error('the bus is closed');
      if (silent.has(addressOf(request))) throw new Error(SILENT);
      const socket = open(request, () => {
        clearTimeout(timer);
        request.onConnect();
      });
      const timer = setTimeout(() => silence(addressOf(request)), CONNECT_MS);
      socket.once('close', () => clearTimeout(timer));
      return socket;
    },
    close: () => {
      closing.abort();
      for (const socket of sockets.keys()) socket.destroy(new Error('closing'));
    },
  };
};
