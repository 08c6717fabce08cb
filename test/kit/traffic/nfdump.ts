/** Decodes an exporter's packets with nfdump, a third-party collector. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { freePort } from '../machine/ports.ts';
import { launch } from '../node/processes.ts';

export const NFDUMP_PROGRAMS = ['nfdump', 'nfcapd', 'sfcapd'] as const;

/** A record as `nfdump -o json` prints it. Times are those of UTC. */
export type Dumped = {
  readonly first: string;
  readonly last: string;
  readonly proto: number;
  readonly src4_addr?: string;
  readonly dst4_addr?: string;
  readonly src6_addr?: string;
  readonly dst6_addr?: string;
  readonly src_port?: number;
  readonly dst_port?: number;
  readonly in_packets: number;
  readonly in_bytes: number;
  /** One letter or dot for each bit, the highest first. */
  readonly tcp_flags?: string;
};

/** `collector`: nfcapd, or sfcapd for sFlow. It keeps its files below `folder`. */
export const dumpOf = async (
  collector: 'nfcapd' | 'sfcapd',
  packets: readonly Uint8Array[],
  folder: string,
): Promise<readonly Dumped[]> => {
  const [files, port] = [mkdtempSync(path.join(folder, 'nfdump-')), await freePort()];
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  await once(socket, 'listening');
  // The collector echoes each packet before parsing it. Waiting for the echo paces the sender.
  const back = ['-R', `127.0.0.1/${socket.address().port}`];
  const running = launch(collector, ['-b', '127.0.0.1', '-p', `${port}`, '-w', files, ...back]);
  try {
    await running.saw(/Startup/);
    for (const packet of [...packets, Uint8Array.of(0)]) {
      socket.send(packet, port, '127.0.0.1');
      await once(socket, 'message');
    }
  } finally {
    socket.close();
    running.signal('SIGINT');
    await running.done;
  }
  const env = { PATH: process.env.PATH, TZ: 'UTC' };
  const { code, stdout, stderr } = await launch('nfdump', ['-R', files, '-o', 'json'], { env })
    .done;
  if (code !== 0) throw new Error(`nfdump ended with ${code}: ${stderr}`);
  return JSON.parse(stdout) as readonly Dumped[];
};
