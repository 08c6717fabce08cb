/** How many connections one client may keep open. */
import type { Server, Socket } from 'node:net';
import { normalizeIP } from '@fastify/rate-limit';

/**
 * Closes a client's connections beyond `max` at once, so that a few slow clients cannot keep others out. As in the rate limits, a
 * client is an IPv4 address or an IPv6 /64 network, because one machine can use every address of that.
 */
export const limitConnections = (
  server: Server,
  max: number,
  isFree: (address: string) => boolean,
): void => {
  const open = new Map<string, number>();
  server.prependListener('connection', (socket: Socket) => {
    const address = socket.remoteAddress ?? '';
    if (isFree(address)) return;
    const client = normalizeIP(address);
    const count = (open.get(client) ?? 0) + 1;
    if (count > max) {
      socket.destroy();
      return;
    }
    open.set(client, count);
    socket.once('close', () => {
      const left = open.get(client)! - 1;
      if (left > 0) open.set(client, left);
      else open.delete(client);
    });
  });
};
