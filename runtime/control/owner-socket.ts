/** A Unix socket that only its owner can open, for any protocol. */
import { chmod, mkdir, rm } from 'node:fs/promises';
import type { Server, Socket } from 'node:net';
import { dirname } from 'node:path';
import { abandon } from '#native/disk.ts';

const CONNECTIONS_MAX = 16;

export type OwnerSocket = { close(): Promise<void> };

/** Replaces a socket that nobody listens on. The caller must hold the lock on the folder. */
export const listenForOwner = async (server: Server, path: string): Promise<OwnerSocket> => {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await rm(path, { force: true });
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
  });
  server.maxConnections = CONNECTIONS_MAX;
  await new Promise<void>((listening, failed) => {
    server.once('error', (fault: NodeJS.ErrnoException) => {
      const remedy = `the path ${path} is too long for a Unix socket: give a shorter node.dataDir`;
      failed(fault.code === 'EINVAL' ? new Error(remedy, { cause: fault }) : fault);
    });
    server.listen(path, listening);
  });
  await chmod(path, 0o600);
  return {
    close: async () => {
      const closed = new Promise<void>((done) => server.close(() => done()));
      for (const socket of sockets) socket.destroy();
      await closed;
      abandon(path);
    },
  };
};
