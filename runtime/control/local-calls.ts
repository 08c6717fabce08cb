/**
 * Calls between processes on one machine over a Unix socket that only its owner can open. They use
 * comlink, and each call has a deadline. A frame is its length (4 bytes, little endian) followed by
 * a structured clone.
 */
import { connect, createServer, type Socket } from 'node:net';
import { deserialize, serialize } from 'node:v8';
import { type Endpoint, expose, type Remote, wrap } from 'comlink';
import { withDeadline } from '../thread/port.ts';
import { listenForOwner, type OwnerSocket } from './owner-socket.ts';

const FRAME_BYTES_MAX = 16 * 1024 * 1024;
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

/** A command may be of another release than the node, which keeps running while its files are upgraded. */
const refusingOthers = (calls: object): object =>
  new Proxy(calls, {
    get: (_, name) =>
      Reflect.get(calls, name) ??
      (() => {
        throw new Error(
          `the running node does not know the call ${String(name)}: use a command of the same release, or restart the node after an upgrade`,
        );
      }),
  });

/** Serves an object of async functions. `ownCalls` adds calls that keep something for as long as their connection lasts. */
export const serveCalls = (
  path: string,
  calls: object,
  ownCalls?: (socket: Socket) => object,
): Promise<OwnerSocket> =>
  listenForOwner(
    createServer((socket) =>
      expose(refusingOthers({ ...calls, ...ownCalls?.(socket) }), socketEndpoint(socket)),
    ),
    path,
  );

export type CallClient<Calls> = {
  readonly remote: Remote<Calls>;
  /** Rejects after `deadlineMs`, or when the connection is gone. */
  readonly within: <T>(work: Promise<T>, deadlineMs: number, what: string) => Promise<T>;
  readonly isOpen: () => boolean;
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
  // Each call gets its own promise. Racing against a shared one would retain every answer until the connection ends.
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
    isOpen: () => lost === undefined,
    close: () => socket.destroy(),
  };
};
