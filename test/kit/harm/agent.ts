/**
 * Runs inside a network namespace of the harm matrix, as a server, client or attacker. Reads JSON commands from standard input
 * and answers each with one line. Each attack is bounded in time and in packets.
 */
import dgram from 'node:dgram';
import { flushCompileCache } from 'node:module';
import net from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import {
  DNS_PORT,
  GAME_PORT,
  type HarmCommand,
  LOGIN_PORT,
  type Served,
  TUNNEL_PORT,
  WEB_PORT,
} from './commands.ts';
import { forge } from './forged-packets.ts';

const ANSWER_MS = 2000;
const LANES = 8;
const BEAT_MS = 25;
const MIRRORED_A_BEAT = 10;
const STREAM_BYTES = 40_000;
const STREAM_MS = 20;
const BODY = 'x'.repeat(1000);

const serveWeb = (port: number): Promise<void> =>
  new Promise((resolve, reject) => {
    const server = net.createServer((socket) => {
      socket.on('error', () => socket.destroy());
      socket.once('data', (request) => {
        if (!request.includes('/stream')) return socket.end(BODY);
        const timer = setInterval(() => socket.write(Buffer.alloc(STREAM_BYTES)), STREAM_MS);
        socket.once('close', () => clearInterval(timer));
      });
    });
    server.once('error', reject);
    server.listen({ port, host: '0.0.0.0', backlog: 4096 }, resolve);
  });

let mirrored = 0;

/** Echoes each datagram. On the tunnel port it only counts them. */
const serveUdp = (port: number, at = '0.0.0.0'): Promise<void> =>
  new Promise((resolve, reject) => {
    const socket = dgram.createSocket('udp4');
    socket.on('message', (message, { address, port: from }) => {
      if (port === TUNNEL_PORT) mirrored++;
      // Ignore send errors: some source addresses are forged, so "host unreachable" is expected.
      else socket.send(message, from, address, () => undefined);
    });
    socket.once('error', reject);
    socket.bind(port, at, () => {
      socket.on('error', () => undefined);
      resolve();
    });
  });

/** Resolves with the time that it took, or undefined where it failed. */
const timed = async (work: Promise<boolean>): Promise<number | undefined> => {
  const beganMs = performance.now();
  return (await work) ? performance.now() - beganMs : undefined;
};

const summary = (times: readonly (number | undefined)[]): Served => {
  const sorted = times.map((ms) => ms ?? ANSWER_MS).sort((a, b) => a - b);
  const good = times.filter((ms) => ms !== undefined).length;
  return {
    share: good / times.length,
    p95Ms: Math.round(sorted[Math.floor(0.95 * (sorted.length - 1))] ?? 0),
  };
};

const request = (from: string, to: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = net.connect({ host: to, port, localAddress: from });
    let bytes = 0;
    const finish = (): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(bytes === BODY.length);
    };
    const timer = setTimeout(finish, ANSWER_MS);
    socket.once('connect', () => socket.write('GET / HTTP/1.1\r\n\r\n'));
    socket.on('data', (data) => {
      bytes += data.length;
    });
    socket.once('end', finish);
    socket.once('error', finish);
  });

const ask = (to: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = dgram.createSocket('udp4');
    const finish = (good: boolean): void => {
      clearTimeout(timer);
      socket.close();
      resolve(good);
    };
    const timer = setTimeout(() => finish(false), ANSWER_MS);
    socket.once('message', () => finish(true));
    socket.once('error', () => finish(false));
    socket.send('?', port, to);
  });

/** Starts requests at a fixed interval without waiting for earlier ones, like many independent clients. */
const steadily = async (count: number, one: (k: number) => Promise<boolean>): Promise<Served> => {
  const beganMs = performance.now();
  const times: Promise<number | undefined>[] = [];
  for (let k = 0; k < count; k++) {
    await pause(Math.max(0, beganMs + k * BEAT_MS - performance.now()));
    times.push(timed(one(k)));
  }
  return summary(await Promise.all(times));
};

let downloaded = 0;

const download = (from: string, to: string): Promise<string> =>
  new Promise((resolve, reject) => {
    const socket = net.connect({ host: to, port: WEB_PORT, localAddress: from });
    socket.once('connect', () => socket.write('GET /stream HTTP/1.1\r\n\r\n'));
    socket.on('data', (data) => {
      downloaded += data.length;
    });
    socket.once('data', () => resolve('begun'));
    socket.once('error', reject);
  });

/**
 * Connects from a real address to each of the ports in turn. With 'hold' it acts as a slow client, which sends one byte and stays
 * connected.
 */
const connect = async (command: Extract<HarmCommand, { op: 'connect' }>): Promise<number> => {
  const { from, to, ports, ms, how } = command;
  const untilMs = performance.now() + ms;
  const open: net.Socket[] = [];
  let made = 0;
  const lane = async (first: number): Promise<void> => {
    for (let k = first; performance.now() < untilMs; k += LANES) {
      const port = ports[k % ports.length]!;
      made++;
      if (how === 'request') await Promise.race([request(from, to, port), pause(50)]);
      else {
        const socket = net.connect({ host: to, port, localAddress: from });
        socket.on('error', () => undefined);
        socket.once('connect', () => socket.write('G'));
        open.push(socket);
        await pause(20);
      }
    }
  };
  await Promise.all(Array.from({ length: LANES }, (_, k) => lane(k)));
  for (const socket of open) socket.destroy();
  return made;
};

const mirror = async (to: string, count: number): Promise<number> => {
  const socket = dgram.createSocket('udp4');
  for (let k = 0; k < count; k++) {
    if (k % MIRRORED_A_BEAT === 0) await pause(BEAT_MS);
    await new Promise<void>((resolve) => socket.send(BODY, TUNNEL_PORT, to, () => resolve()));
  }
  socket.close();
  return count;
};

const perform = async (command: HarmCommand): Promise<unknown> => {
  switch (command.op) {
    case 'serve':
      await Promise.all([serveWeb(WEB_PORT), serveWeb(LOGIN_PORT)]);
      await Promise.all([serveUdp(GAME_PORT), serveUdp(TUNNEL_PORT)]);
      return 'serving';
    case 'names':
      await serveUdp(DNS_PORT, command.at);
      return 'serving';
    case 'web': {
      const { from, to, count } = command;
      return steadily(count, (k) => request(from[k % from.length]!, to, WEB_PORT));
    }
    case 'ask':
      return steadily(command.count, () => ask(command.to, command.port));
    case 'mirror':
      return mirror(command.to, command.count);
    case 'mirrored': {
      const count = mirrored;
      mirrored = 0;
      return count;
    }
    case 'download':
      return download(command.from, command.to);
    case 'downloaded': {
      const bytes = downloaded;
      downloaded = 0;
      return bytes;
    }
    case 'forge':
      return forge(command, command.to, command.ms);
    case 'connect':
      return connect(command);
  }
};

// Node saves its compile cache at exit, but this process gets killed. Save it now for the next agent.
flushCompileCache();
for await (const line of createInterface({ input: process.stdin })) {
  // Attacks and ordinary requests run concurrently, so each answer carries the id of its command.
  const { id, command } = JSON.parse(line) as { id: number; command: HarmCommand };
  void perform(command).then(
    (answer) => process.stdout.write(`${JSON.stringify({ id, answer })}\n`),
    (fault: Error) => process.stdout.write(`${JSON.stringify({ id, fault: fault.message })}\n`),
  );
}
process.exit(0);
