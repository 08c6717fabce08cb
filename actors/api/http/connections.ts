/**
 * Bounds the open connections. At the bound, a new one replaces the one that has waited longest for a request. Otherwise idle and
 * slow clients would keep out health checks and the emergency brake, although the server has nothing to do for them.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';

/** Longer than proxies commonly pool a connection, which is between one minute and ten. */
const PROXY_IDLE_MS = 620_000;

type Connection = { readonly socket: Socket; requests: number };

/** With TLS a request has another socket object than its connection, but the same ends. */
const endsOf = ({ localAddress, remoteAddress, remotePort }: Socket): string =>
  `${localAddress} ${remoteAddress} ${remotePort}`;

export const boundConnections = (server: Server, max: number): void => {
  const open = new Set<Connection>();
  /** The connections without a request in progress, the longest idle first. */
  const idle = new Set<Connection>();
  const byEnds = new Map<string, Connection>();

  const forget = (connection: Connection): void => {
    open.delete(connection);
    idle.delete(connection);
  };

  server.on('connection', (socket: Socket) => {
    if (socket.destroyed) return; // Its address already has its share of the connections.
    const [connection, ends] = [{ socket, requests: 0 }, endsOf(socket)];
    open.add(connection);
    idle.add(connection);
    byEnds.set(ends, connection);
    socket.once('close', () => {
      forget(connection);
      if (byEnds.get(ends) === connection) byEnds.delete(ends);
    });
    if (open.size <= max) return;
    // This is the new connection itself if all others have requests in progress.
    const [longestIdle = connection] = idle;
    forget(longestIdle);
    longestIdle.socket.destroy();
  });

  server.prependListener('request', (request: IncomingMessage, response: ServerResponse) => {
    const connection = byEnds.get(endsOf(request.socket));
    if (connection === undefined) return; // The client has already hung up.
    connection.requests += 1;
    idle.delete(connection);
    response.once('close', () => {
      connection.requests -= 1;
      if (connection.requests === 0 && open.has(connection)) idle.add(connection);
    });
  });
};

/**
 * Leaves it to a proxy to close its idle connections. If the server closes one just as the proxy reuses it, that request is lost.
 * Other clients keep the short timeout, because idle connections count against the share of their address.
 */
export const waitForProxies = (server: Server, isProxy: (address: string) => boolean): void => {
  server.prependListener('request', ({ socket }: IncomingMessage, response: ServerResponse) => {
    if (!isProxy(socket.remoteAddress ?? '')) return;
    // Node's own listener has set the short timeout by then, and the next request clears either.
    response.once('finish', () => socket.setTimeout(PROXY_IDLE_MS));
  });
};

/**
 * The kernel no longer knows the peer of a connection that was reset, although its request can still be read. Such a request gets an
 * address that is in no network. The socket keeps none, so it never counts as a direct connection of that client either. Call this
 * before adding any hook that reads the client's address.
 */
export const nameLostPeers = (app: FastifyInstance): void => {
  app.addHook('onRequest', async (request) => {
    if (request.socket.remoteAddress !== undefined) return;
    Object.defineProperty(request, 'ip', { value: 'unknown' });
  });
};
