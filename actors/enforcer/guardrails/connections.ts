/** Reads the TCP connections of a host as the kernel lists them in /proc/net/tcp and tcp6. Pure. */
import { type Address, parseIp } from '#proto/ip.ts';

/** States of a socket (kernel, include/net/tcp_states.h). */
const ESTABLISHED = '01';
const SYN_SENT = '02';
const LISTENING = '0A';
const V4_HEX_CHARS = 8;

export type Connection = {
  readonly localPort: number;
  readonly peer: Address;
  /** Names the socket, as the links in /proc/PID/fd do. */
  readonly inode: string;
};
type Socket = Connection & { readonly state: string };

/** The kernel prints an address as words of 32 bits in the byte order of the machine. */
const addressOf = (text: string): Address | undefined => {
  const words = text.match(/.{8}/g) ?? [];
  const bytes = words.flatMap((word) => (word.match(/../g) ?? []).reverse());
  if (text.length === V4_HEX_CHARS) {
    return parseIp(bytes.map((byte) => Number.parseInt(byte, 16)).join('.'));
  }
  return parseIp((bytes.join('').match(/.{4}/g) ?? []).join(':'));
};

/** The columns are described in the kernel's Documentation/networking/proc_net_tcp.rst. */
const parseSockets = (text: string): Socket[] =>
  text.split('\n').flatMap((line) => {
    const [, local = '', remote = '', state = '', , , , , , inode = ''] = line.trim().split(/\s+/);
    const peer = addressOf(remote.split(':')[0] ?? '');
    if (peer === undefined) return [];
    return [{ localPort: Number.parseInt(local.split(':')[1] ?? '', 16), peer, inode, state }];
  });

export const parseConnections = (text: string): Connection[] =>
  parseSockets(text).filter(({ state }) => state === ESTABLISHED);

export const parseListeners = (text: string): Connection[] =>
  parseSockets(text).filter(({ state }) => state === LISTENING);

/**
 * Returns the addresses to which the owner of these sockets has connected or is connecting. Inbound connections do not count, because
 * anybody can open one.
 */
export const parseServices = (text: string, inodes: ReadonlySet<string>): Address[] => {
  const own = parseSockets(text).filter(({ inode }) => inodes.has(inode));
  const listening = new Set(
    own.filter(({ state }) => state === LISTENING).map(({ localPort }) => localPort),
  );
  return own
    .filter(({ state }) => state === ESTABLISHED || state === SYN_SENT)
    .filter(({ localPort }) => !listening.has(localPort))
    .map(({ peer }) => peer);
};
