/** A Unix socket that only its owner can open, for any protocol. */
import { chmod, rm } from 'node:fs/promises';
import type { Server, Socket } from 'node:net';
import { dirname } from 'node:path';
import { abandon } from '#native/disk.ts';
import { makeFolderAsync } from '#native/folders.ts';

/** At this limit, a new connection replaces the one that has been silent longest, so that suspended commands lock nobody out. */
const CONNECTIONS_MAX = 64;

export type OwnerSocket = { close(): Promise<void> };

const NO_SOCKETS =
  'its file system has no Unix sockets or no file modes, like Windows drives, shared folders of virtual machines and SMB: ' +
  'give a node.dataDir on a local Linux file system';

const explained = (fault: NodeJS.ErrnoException, path: string): Error => {
  const options = { cause: fault };
  if (fault.code === 'ENOTSUP' || fault.code === 'EPERM')
    return new Error(`${path} cannot be made, because ${NO_SOCKETS}`, options);
  const tooLong = `the path ${path} is too long for a Unix socket: give a shorter node.dataDir`;
  return fault.code === 'EINVAL' ? new Error(tooLong, options) : fault;
};

/** Replaces a socket that nobody listens on. The caller must hold the lock on the folder. */
export const listenForOwner = async (server: Server, path: string): Promise<OwnerSocket> => {
  await makeFolderAsync(dirname(path));
  await rm(path, { force: true });
  /** The connections are in the order in which they last sent data. */
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    const [quietest] = sockets;
    if (quietest !== undefined && sockets.size >= CONNECTIONS_MAX) {
      sockets.delete(quietest);
      quietest.destroy();
    }
    sockets.add(socket);
    socket.on('data', () => {
      if (sockets.delete(socket)) sockets.add(socket);
    });
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
  });
  try {
    await new Promise<void>((listening, failed) => {
      server.once('error', failed);
      server.listen(path, listening);
    });
    await chmod(path, 0o600);
  } catch (fault) {
    // A socket that other users could open must not stay.
    server.close();
    throw explained(fault as NodeJS.ErrnoException, path);
  }
  return {
    close: async () => {
      const closed = new Promise<void>((done) => server.close(() => done()));
      for (const socket of sockets) socket.destroy();
      await closed;
      abandon(path);
    },
  };
};
