/** How many connections one client may keep open. */
import type { Server, Socket } from 'node:net';

/** Closes an address's connections beyond `max` at once, so that a few slow clients cannot keep others out. */
export const limitConnections = (
  server: Server,
  max: number,
  isFree: (address: string) => boolean,
): void => {
  const open = new Map<string, number>();
  server.prependListener('connection', (socket: Socket) => {
    const address = socket.remoteAddress ?? '';
    if (isFree(address)) return;
    const count = (open.get(address) ?? 0) + 1;
    if (count > max) {
      socket.destroy();
      return;
    }
    open.set(address, count);
    socket.once('close', () => {
      const left = open.get(address)! - 1;
      if (left > 0) open.set(address, left);
      else open.delete(address);
    });
  });
};
