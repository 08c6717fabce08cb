/**
 * A door is an abstract Unix socket that connects nodes on the same machine. Only the two processes can read the traffic, so it is not
 * encrypted. Encryption would take longer than all other work for a request.
 *
 * The peer learns the socket's name and a key over an authenticated connection, and each side proves that it has the key. The door
 * cannot be reached from another machine or container, or on a system without abstract sockets.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

export const DOOR_BYTES = 16;
const NAME_BYTES = 16;
const PROOF_BYTES = 32;
const SHOWN_MS = 10_000;
/** The limit on connections that have not authenticated yet. */
export const STRANGERS_MAX = 16;

/** A single-use key. Its name has 32 hexadecimal digits. */
export type Key = { readonly name: string; readonly psk: Buffer };
export type Door = { readonly name: Buffer; readonly close: () => void };

/** The leading zero byte makes this an abstract socket address; see unix(7). */
const pathOf = (door: Buffer): string => `\0cybermesh-${door.toString('hex')}`;

const proofOf = ({ psk }: Key, who: 'caller' | 'called'): Buffer =>
  createHmac('sha256', psk).update(who).digest();

/** Calls `take` with the first `size` bytes, or closes the connection if they do not arrive. Later bytes stay in the socket. */
const first = (socket: Socket, size: number, take: (bytes: Buffer) => void): void => {
  socket.setTimeout(SHOWN_MS, () => socket.destroy());
  const read = (): void => {
    const bytes = socket.read(size) as Buffer | null;
    if (bytes === null) return;
    socket.off('readable', read);
    socket.setTimeout(0);
    if (bytes.length === size) take(bytes);
    else socket.destroy();
  };
  socket.on('readable', read);
};

export type Callers = {
  /** Returns the key with this name, if it was issued to a peer. */
  readonly keyOf: (name: string) => Key | undefined;
  /** Receives a connection whose caller has proved that it has this key. */
  readonly take: (key: Key, socket: Socket) => void;
};

/** Returns undefined if the socket cannot be opened. */
export const openDoor = async ({ keyOf, take }: Callers): Promise<Door | undefined> => {
  let strangers = 0;
  const server = createServer((socket) => {
    socket.on('error', () => {}); // A close event follows.
    if (strangers === STRANGERS_MAX) return void socket.destroy();
    strangers++;
    const leave = (): void => void strangers--;
    socket.once('close', leave);
    first(socket, NAME_BYTES + PROOF_BYTES, (bytes) => {
      const key = keyOf(bytes.toString('hex', 0, NAME_BYTES));
      const proof = bytes.subarray(NAME_BYTES);
      if (key === undefined || !timingSafeEqual(proof, proofOf(key, 'caller'))) {
        return void socket.destroy();
      }
      socket.off('close', leave);
      leave();
      socket.write(proofOf(key, 'called'));
      take(key, socket);
    });
  });
  const name = randomBytes(DOOR_BYTES);
  try {
    server.listen(pathOf(name));
    await once(server, 'listening');
  } catch {
    return undefined; // Only Linux has abstract sockets. Elsewhere, all nodes connect over the network.
  }
  return { name, close: () => void server.close() };
};

/** Connects to a peer's door. Returns undefined if it is not on this machine, or if the listener does not have the key. */
export const knock = (door: Buffer, key: Key): Promise<Socket | undefined> =>
  new Promise((resolve) => {
    const socket = connect(pathOf(door));
    socket.on('error', () => {}); // A close event follows.
    socket.once('close', () => resolve(undefined));
    socket.write(Buffer.concat([Buffer.from(key.name, 'hex'), proofOf(key, 'caller')]));
    first(socket, PROOF_BYTES, (proof) => {
      if (timingSafeEqual(proof, proofOf(key, 'called'))) resolve(socket);
      else socket.destroy();
    });
  });
