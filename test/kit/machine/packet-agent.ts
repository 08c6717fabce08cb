/**
 * Runs inside a network namespace, where it listens, sends, connects and counts. Reads JSON commands from standard input and
 * answers each with one line.
 */
import dgram from 'node:dgram';
import { flushCompileCache } from 'node:module';
import net from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

export type PacketCommand =
  | { readonly op: 'listen'; readonly port: number }
  | {
      readonly op: 'udp';
      readonly from: string;
      readonly to: string;
      readonly port: number;
      readonly count: number;
    }
  | {
      readonly op: 'tcp';
      readonly from: string;
      readonly to: string;
      readonly port: number;
      readonly timeoutMs: number;
      /** Ends the connection with a reset, as a connect() scan does. */
      readonly reset?: boolean;
    }
  /** Opens and closes connections, sixteen at a time, until `sureMs` pass without an answer to one of them. */
  | {
      readonly op: 'flood';
      readonly from: string;
      readonly to: string;
      readonly port: number;
      readonly sureMs: number;
      readonly lastMs: number;
      /** Each of the sixteen lanes begins a connection this often; default 0, as fast as it goes. */
      readonly restMs?: number;
    }
  /** Datagrams received from an address at a port since the last question. */
  | { readonly op: 'received'; readonly from: string; readonly port: number };

const received = new Map<string, number>();
const familyOf = (address: string): 4 | 6 => (address.includes(':') ? 6 : 4);

const listenUdp = (family: 4 | 6, port: number): Promise<void> =>
  new Promise((resolve, reject) => {
    const socket = dgram.createSocket({ type: `udp${family}`, ipv6Only: family === 6 });
    socket.on('message', (_, { address }) => {
      const key = `${address} ${port}`;
      received.set(key, (received.get(key) ?? 0) + 1);
    });
    socket.once('error', reject);
    socket.bind(port, family === 4 ? '0.0.0.0' : '::', resolve);
  });

/** Large enough never to fill up, because a SYN dropped by a full backlog looks like one dropped by a firewall. */
const BACKLOG = 65_535;

const listenTcp = (family: 4 | 6, port: number): Promise<void> =>
  new Promise((resolve, reject) => {
    const server = net.createServer((socket) => {
      socket.on('error', () => socket.destroy());
      socket.end();
    });
    server.once('error', reject);
    const host = family === 4 ? '0.0.0.0' : '::';
    server.listen({ port, host, ipv6Only: family === 6, backlog: BACKLOG }, resolve);
  });

const sendUdp = async (command: Extract<PacketCommand, { op: 'udp' }>): Promise<number> => {
  const { from, to, port, count } = command;
  const socket = dgram.createSocket(`udp${familyOf(to)}`);
  await new Promise<void>((resolve, reject) => {
    socket.once('error', reject);
    socket.bind(0, from, resolve);
  });
  let sent = 0;
  for (let k = 0; k < count; k++) {
    // Errors are expected: EPERM from the sender's own firewall, or ECONNREFUSED and the like from one that rejects.
    await new Promise<void>((resolve) =>
      socket.send(`${k}`, port, to, (fault) => {
        if (!fault) sent++;
        resolve();
      }),
    );
  }
  socket.close();
  return sent;
};

/** `open`, `timeout`, or the code of the error. */
const connect = (command: Extract<PacketCommand, { op: 'tcp' }>): Promise<string> =>
  new Promise((resolve) => {
    const { from, to, port, timeoutMs } = command;
    const socket = net.connect({ host: to, port, localAddress: from });
    const finish = (outcome: string): void => {
      clearTimeout(timer);
      if (command.reset && outcome === 'open') socket.resetAndDestroy();
      else socket.destroy();
      resolve(outcome);
    };
    // After this process stalls, timers fire before pending I/O. setImmediate lets an answer that has already arrived go first.
    const timer = setTimeout(() => setImmediate(() => finish('timeout')), timeoutMs);
    socket.once('connect', () => finish('open'));
    socket.once('error', (fault: NodeJS.ErrnoException) => finish(fault.code ?? fault.message));
  });

const FLOOD_LANES = 16;

/**
 * Returns `opened droppedMs beganMs`: the number of connections made, the time into the flood of the first unanswered attempt (-1
 * if none), and the flood's start in Unix time. Throws if a connection fails in any other way.
 */
const flood = async (command: Extract<PacketCommand, { op: 'flood' }>): Promise<string> => {
  const { from, to, port, sureMs, lastMs, restMs = 0 } = command;
  const beganUnixMs = Date.now();
  const beganMs = performance.now();
  let opened = 0;
  let droppedMs = -1;
  const lane = async (): Promise<void> => {
    for (let round = 1; droppedMs < 0 && performance.now() - beganMs < lastMs; round++) {
      const triedMs = performance.now() - beganMs;
      const outcome = await connect({ op: 'tcp', from, to, port, timeoutMs: sureMs });
      if (outcome === 'open') opened++;
      else if (outcome !== 'timeout') throw new Error(`a connection of the flood: ${outcome}`);
      else if (droppedMs < 0 || triedMs < droppedMs) droppedMs = triedMs;
      // A lane that is late does not rest, or on a busy machine the flood would be too weak to be dropped.
      const earlyMs = round * restMs - (performance.now() - beganMs);
      if (earlyMs > 0) await pause(earlyMs);
    }
  };
  await Promise.all(Array.from({ length: FLOOD_LANES }, lane));
  return `${opened} ${Math.round(droppedMs)} ${beganUnixMs}`;
};

const perform = async (command: PacketCommand): Promise<string | number> => {
  switch (command.op) {
    case 'listen':
      for (const family of [4, 6] as const) {
        await listenUdp(family, command.port);
        await listenTcp(family, command.port);
      }
      return 'listening';
    case 'udp':
      return sendUdp(command);
    case 'tcp':
      return connect(command);
    case 'flood':
      return flood(command);
    case 'received': {
      const key = `${command.from} ${command.port}`;
      const count = received.get(key) ?? 0;
      received.delete(key);
      return count;
    }
  }
};

// Node saves its compile cache at exit, but this process gets killed. Saving it now halves the cost of the next agent.
flushCompileCache();
for await (const line of createInterface({ input: process.stdin })) {
  const answer = await perform(JSON.parse(line) as PacketCommand).catch(
    (fault: Error) => `failed: ${fault.message}`,
  );
  process.stdout.write(`${JSON.stringify(answer)}\n`);
}
process.exit(0);
