/**
 * Reads the TCP sockets of a host as the kernel lists them in /proc/net/tcp and tcp6. A busy or flooded server has hundreds of
 * thousands, and the agent must go on enforcing policies while it reads them.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ADDRESS_BYTES, type Address } from '#proto/ip.ts';

/** States of a socket (kernel, include/net/tcp_states.h). */
const ESTABLISHED = '01';
const SYN_SENT = '02';
const LISTENING = '0A';
const WORD_CHARS = 8;
/** About 1,700 lines, which take a millisecond or two. */
const PIECE_CHARS = 1 << 18;

/**
 * The local port, the peer, the state and the inode (kernel, Documentation/networking/proc_net_tcp.rst). Sockets that are closing or
 * half open do not match, and they are most of those that a flood leaves.
 */
const SOCKET = new RegExp(
  `:([\\dA-F]{4}) ([\\dA-F]{8}|[\\dA-F]{32}):\\w{4} (${ESTABLISHED}|${SYN_SENT}|${LISTENING}) (?:\\S+ +){5}(\\d+)`,
  'g',
);

export type Connection = {
  readonly localPort: number;
  readonly peer: Address;
  /** Names the socket, as the links in /proc/PID/fd do. */
  readonly inode: string;
};

export type Sockets = {
  readonly open: Connection[];
  readonly connecting: Connection[];
  readonly listening: Connection[];
  /** The peers of the open connections, each once. */
  readonly peers: Address[];
};

/** The kernel prints an address as words of 32 bits in the byte order of the machine. */
const addressOf = (text: string): Address => {
  const address = new Uint8Array(ADDRESS_BYTES);
  if (text.length === WORD_CHARS) address.fill(0xff, 10, 12);
  for (let at = ADDRESS_BYTES - text.length / 2, from = 0; from < text.length; from += WORD_CHARS) {
    const word = Number.parseInt(text.slice(from, from + WORD_CHARS), 16);
    for (let shift = 0; shift < 32; shift += 8) address[at++] = word >>> shift;
  }
  return address;
};

/** Yields to the event loop after each piece of the text. */
export const parseSockets = async (text: string): Promise<Sockets> => {
  const open: Connection[] = [];
  const connecting: Connection[] = [];
  const listening: Connection[] = [];
  const peers = new Map<string, Address>();
  for (let from = 0; from < text.length; await nextTurn()) {
    const to = text.indexOf('\n', from + PIECE_CHARS) + 1 || text.length;
    for (const [, port, remote = '', state, inode = ''] of text.slice(from, to).matchAll(SOCKET)) {
      const peer = peers.get(remote) ?? addressOf(remote);
      const socket = { localPort: Number.parseInt(port!, 16), peer, inode };
      if (state === LISTENING) listening.push(socket);
      else if (state === SYN_SENT) connecting.push(socket);
      else {
        open.push(socket);
        peers.set(remote, peer);
      }
    }
    from = to;
  }
  return { open, connecting, listening, peers: [...peers.values()] };
};

/**
 * Returns the addresses to which the owner of these sockets has connected or is connecting. Inbound connections do not count, because
 * anybody can open one.
 */
export const servicesOf = (sockets: Sockets, inodes: ReadonlySet<string>): Address[] => {
  const own = (all: readonly Connection[]): Connection[] =>
    all.filter(({ inode }) => inodes.has(inode));
  const listening = new Set(own(sockets.listening).map(({ localPort }) => localPort));
  return [...own(sockets.open), ...own(sockets.connecting)]
    .filter(({ localPort }) => !listening.has(localPort))
    .map(({ peer }) => peer);
};
