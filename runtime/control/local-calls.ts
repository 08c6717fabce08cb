/**
 * Calls between processes on one machine over a Unix socket that only its owner can open. They use
 * comlink, and each call has a deadline. A frame is its length (4 bytes, little endian) followed by
 * a structured clone.
 */
import { chmod, mkdir, rm } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { type Endpoint, expose, type Remote, wrap } from 'comlink';
import { abandon } from '#native/disk.ts';
import { withDeadline } from '../thread/port.ts';

const FRAME_BYTES_MAX = 16 * 1024 * 1024;
const CONNECTIONS_MAX = 16;
const CONNECT_DEADLINE_MS = 2000;

type Listener = (event: { readonly data: unknown }) => void;

/** The object in a frame; undefined when there is none. */
const deserialized = (body: Uint8Array): object | undefined => {
  try {
    const data: unknown = deserialize(body);
    return typeof data === 'object' && data !== null ? data : undefined;
  } catch {
    return undefined;
  }
};

/**
 * Adapts a socket to comlink. A frame above 16 MiB, or one that cannot be read, ends the
 * connection.
 */
const socketEndpoint = (socket: Socket): Endpoint => {
  const listeners = new Map<unknown, Listener>();
  let waiting = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    waiting = Buffer.concat([waiting, chunk]);
    while (waiting.length >= 4) {
      const size = waiting.readUInt32LE(0);
      if (size > FRAME_BYTES_MAX) {
        socket.destroy();
        return;
      }
      if (waiting.length < 4 + size) return;
      const body = waiting.subarray(4, 4 + size);
      waiting = waiting.subarray(4 + size);
      const data = deserialized(body);
      if (data === undefined) socket.destroy();
      else for (const listener of listeners.values()) listener({ data });
    }
  });
  return {
    postMessage: (message) => {
      const body = serialize(message);
      const head = Buffer.alloc(4);
      head.writeUInt32LE(body.length);
      if (!socket.destroyed) socket.write(Buffer.concat([head, body]));
    },
    addEventListener: (_type, listener) => {
      const call = 'handleEvent' in listener ? listener.handleEvent.bind(listener) : listener;
      listeners.set(listener, call as Listener);
    },
    removeEventListener: (_type, listener) => {
      listeners.delete(listener);
    },
  };
};

export type CallServer = { close(): Promise<void> };

/**
 * Listens on a Unix socket that only its owner can open. Replaces a socket that nobody listens on. The caller must
 * hold the lock on the folder.
 */
export const listenForOwner = async (server: Server, path: string): Promise<CallServer> => {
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

/** Serves an object of async functions. */
export const serveCalls = (path: string, calls: object): Promise<CallServer> =>
  listenForOwner(
    createServer((socket) => expose(calls, socketEndpoint(socket))),
    path,
  );

export type CallClient<Calls> = {
  readonly remote: Remote<Calls>;
  /** Rejects after `deadlineMs`, or when the connection is gone. */
  readonly within: <T>(work: Promise<T>, deadlineMs: number, what: string) => Promise<T>;
  readonly close: () => void;
};

/** Rejects when nobody serves the path. */
export const connectCalls = async <Calls extends object>(
  path: string,
): Promise<CallClient<Calls>> => {
  const socket = connect(path);
  const connected = new Promise<void>((done, failed) => {
    socket.once('connect', done);
    socket.once('error', failed);
  });
  await withDeadline(connected, CONNECT_DEADLINE_MS, path);
  // Not one promise that every call races: that would keep each answer until the connection ends.
  const open = new Set<(error: Error) => void>();
  let lost: Error | undefined;
  const drop = (error: Error): void => {
    lost ??= error;
    for (const fail of open) fail(lost);
  };
  socket.on('error', drop);
  socket.on('close', () => drop(new Error('the node closed the connection')));
  return {
    remote: wrap<Calls>(socketEndpoint(socket)),
    within: (work, deadlineMs, what) => {
      const { promise: gone, reject: fail } = Promise.withResolvers<never>();
      if (lost !== undefined) fail(lost);
      open.add(fail);
      const answer = withDeadline(Promise.race([work, gone]), deadlineMs, what);
      return answer.finally(() => open.delete(fail));
    },
    close: () => socket.destroy(),
  };
};
