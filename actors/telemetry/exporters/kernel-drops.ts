/** Counts the packets that the kernel dropped because the socket's receive buffer was full. */
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { parseIp } from '#proto/ip.ts';

/** Formats a socket address as /proc/net does: 32-bit words in host byte order, and the port. */
const placeOf = ({ address, family, port }: AddressInfo): string => {
  const bytes = parseIp(address)!.slice(family === 'IPv6' ? 0 : 12);
  const words = Array.from({ length: bytes.length / 4 }, (_, word) =>
    Buffer.from(bytes.subarray(4 * word, 4 * word + 4).toReversed()).toString('hex'),
  );
  return `${words.join('')}:${port.toString(16).padStart(4, '0')}`.toUpperCase();
};

/** The number of drops since the socket was opened; undefined if the kernel does not report it. */
export const droppedAt = (socket: AddressInfo): number | undefined => {
  const place = placeOf(socket);
  let table: string;
  try {
    table = readFileSync(socket.family === 'IPv6' ? '/proc/net/udp6' : '/proc/net/udp', 'latin1');
  } catch {
    // Some containers hide this file. Losses then show only in the exporters' sequence numbers.
    return undefined;
  }
  const line = table.split('\n').find((one) => one.includes(`: ${place} `));
  const drops = Number(line?.trim().split(/ +/).at(-1));
  return Number.isFinite(drops) ? drops : undefined;
};
