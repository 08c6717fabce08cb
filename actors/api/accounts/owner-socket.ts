/**
 * The API on a Unix socket in the data folder, for commands and probes: they have no account, and the certificate does not name the
 * address by which they call. Whoever can open the socket can read the data folder anyway.
 */
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { listenForOwner, type OwnerSocket } from '#runtime/control/owner-socket.ts';
import { type Admission, LOCAL } from './admission.ts';

const ofOwner = new WeakSet<Socket>();

export const isOfOwner = ({ socket }: FastifyRequest): boolean => ofOwner.has(socket);

/** Lets the owner read. Anything else needs the same login as over the network. */
export const withOwner =
  (admission: Admission): Admission =>
  (request, needed, isUse) =>
    needed === 'viewer' && isOfOwner(request)
      ? { kind: 'identity', identity: LOCAL }
      : admission(request, needed, isUse);

export const serveOwner = (app: FastifyInstance, path: string): Promise<OwnerSocket> => {
  const server = createServer(app.routing);
  server.on('connection', (socket: Socket) => {
    ofOwner.add(socket);
    // Limits and logs go by the caller's address, and a Unix socket has none.
    Object.defineProperty(socket, 'remoteAddress', { value: '127.0.0.1' });
  });
  return listenForOwner(server, path);
};
