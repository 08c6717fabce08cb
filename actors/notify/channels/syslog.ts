/** The syslog channel, over UDP (RFC 5426) or TCP with a length prefix (RFC 6587). Neither confirms delivery. */
import { createSocket } from 'node:dgram';
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { connect } from 'node:net';
import { hostname } from 'node:os';
import type { SyslogSettings } from '../config.ts';
import { type Attempt, failure, type Send, type Sender } from './channel.ts';
import { syslogLine } from './syslog-line.ts';

/** How long to wait for a closed UDP port to be reported. That happens at once, if at all. */
const REFUSAL_MS = 200;
/** A server that has taken the message closes the connection; some keep it open. */
const LINGER_MS = 1000;

type SyslogEndpoint = { readonly host: string; readonly port: number };

const ended = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => {
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });

const sendDatagram = async (
  { address, family }: LookupAddress,
  port: number,
  bytes: Buffer,
): Promise<void> => {
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  try {
    await new Promise<void>((resolve, reject) => {
      socket.on('error', reject);
      // Only a connected UDP socket receives the error for a closed port.
      socket.connect(port, address, (unreached?: Error) => {
        if (unreached) return reject(unreached);
        socket.send(bytes, (fault) => {
          if (fault) reject(fault);
          else setTimeout(resolve, REFUSAL_MS);
        });
      });
    });
  } finally {
    socket.close();
  }
};

/** Tries each address of the name in turn, as TCP does, because a server may listen in only one address family. */
const sendUdp = async (
  { host, port }: SyslogEndpoint,
  bytes: Buffer,
  signal: AbortSignal,
): Promise<void> => {
  let last: unknown;
  for (const address of await Promise.race([lookup(host, { all: true }), ended(signal)])) {
    try {
      return await sendDatagram(address, port, bytes);
    } catch (fault) {
      last = fault;
    }
  }
  throw last;
};

const sendTcp = async (
  place: SyslogEndpoint,
  bytes: Buffer,
  signal: AbortSignal,
): Promise<void> => {
  const socket = connect({ ...place, allowHalfOpen: true });
  let isWritten = false;
  try {
    const taken = new Promise<void>((resolve, reject) => {
      socket.on('error', reject);
      socket.on('end', () => {
        if (isWritten) resolve();
        else reject(new Error('the server closed the connection before it had the message'));
      });
      socket.resume();
      socket.end(Buffer.concat([Buffer.from(`${bytes.length} `), bytes]), () => {
        isWritten = true;
        setTimeout(resolve, LINGER_MS).unref();
      });
    });
    await Promise.race([taken, ended(signal)]);
  } catch (fault) {
    // The timeout may end before `LINGER_MS`. Each retry of a written message would then arrive as another copy.
    if (!isWritten || !signal.aborted) throw fault;
  } finally {
    socket.destroy();
  }
};

export const syslog =
  (settings: SyslogSettings, { node }: Sender): Send =>
  async (notice, signal): Promise<Attempt> => {
    const { host, port, transport, facility, format, timeoutMs } = settings;
    const ending = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    try {
      // Formatting can fail too, because CEF reads the version from a file.
      const bytes = Buffer.from(syslogLine(notice, { facility, format, host: hostname(), node }));
      const place = { host, port };
      if (transport === 'tcp') await sendTcp(place, bytes, ending);
      else await sendUdp(place, bytes, ending);
      return { outcome: 'delivered', detail: `sent by ${transport}; syslog confirms nothing` };
    } catch (fault) {
      return failure(fault, timeoutMs);
    }
  };
