/**
 * Runs in its own network namespace and captures as telemetry does: on the loopback, on a tunnel without Ethernet, and on
 * interfaces that go down or are recreated. Prints one JSON document with the counts of captured datagrams and the log.
 */
import { execFileSync } from 'node:child_process';
import dgram from 'node:dgram';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import koffi from 'koffi';
import { config, type LiveConfig } from '#actors/telemetry/config.ts';
import { liveReading } from '#actors/telemetry/live.ts';
import { FRAME_BYTES_MAX, openPacketSocket } from '#native/packet-socket.ts';
import { PACKET, recordsOf } from '#proto/flow-batch.ts';

const PORT = 9_000;
const LAST_PORT = 9_001;
const WAKING_PORT = 9_002;
const DATAGRAMS = 20;
const log: string[] = [];

const ip = (line: string): string => execFileSync('ip', line.split(' '), { encoding: 'utf8' });

const until = async (holds: () => boolean): Promise<void> => {
  while (!holds()) await new Promise((resolve) => setTimeout(resolve, 20));
};

/** Listens on an interface from now on, and counts datagrams by the port that they go to. */
const listenOn = (name: string, more = {}) => {
  const source = { kind: 'live', interface: name, ...more };
  const settings = config.parse({ source, batchDelayMs: 20 });
  const reading = liveReading(settings.source as LiveConfig, settings, {
    emit: () => undefined,
    log: (_, text) => log.push(text),
  });
  const heard = new Map<number, number>();
  let isOpen = true;
  const listen = async (): Promise<void> => {
    while (isOpen) {
      const { batch } = await reading.next();
      if (batch.shape !== 'packets') throw new Error('rows on a wire');
      const view = recordsOf(batch.packets);
      for (let row = 0; row < batch.count; row++) {
        const port = PACKET.get.destinationPort(view, row);
        heard.set(port, (heard.get(port) ?? 0) + 1);
      }
    }
  };
  void listen();
  const close = (): void => {
    isOpen = false;
    reading.close();
  };
  return { of: (port: number): number => heard.get(port) ?? 0, close };
};
type Heard = ReturnType<typeof listenOn>;

const socket = dgram.createSocket('udp4');
const send = (port: number, to: string): Promise<void> =>
  new Promise((resolve) => socket.send('x', port, to, () => resolve()));

/** Sends datagrams to `to` and returns how many were captured. A final datagram to `LAST_PORT` marks the end. */
const count = async (heard: Heard, to: string, lastTo = to): Promise<number> => {
  const [before, last] = [heard.of(PORT), heard.of(LAST_PORT)];
  for (let i = 0; i < DATAGRAMS; i++) await send(PORT, to);
  await send(LAST_PORT, lastTo);
  await until(() => heard.of(LAST_PORT) > last);
  return heard.of(PORT) - before;
};

/** Sends datagrams until one is captured again. */
const isBack = async (heard: Heard, to: string): Promise<void> => {
  const before = heard.of(WAKING_PORT);
  while (heard.of(WAKING_PORT) === before) {
    await send(WAKING_PORT, to);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
};

const isSaid = (words: RegExp): Promise<void> => until(() => log.some((line) => words.test(line)));

const TUNSETIFF = 0x400454ca;
const IFF_TUN_NO_PI = 0x1001;

/** Opens the user-space end of a TUN interface. The interface transmits only while that is open. */
const openTunnel = (name: string): number => {
  const fd = openSync('/dev/net/tun', 'r+');
  const request = new Uint8Array(40);
  request.set(new TextEncoder().encode(name));
  new DataView(request.buffer).setUint16(16, IFF_TUN_NO_PI, true);
  const ioctl = koffi
    .load(null)
    .func('int ioctl(int fd, unsigned long request, uint8_t *argument)');
  if (ioctl(fd, TUNSETIFF, request) !== 0) throw new Error('no tunnel interface');
  return fd;
};

const addWire = (options = ''): void => {
  ip(`link add wire0 ${options}type veth peer name wire1`);
  ip('addr add 10.8.0.1/24 dev wire0');
  ip('link set wire0 up');
  ip('link set wire1 up');
  ip('neigh replace 10.8.0.2 lladdr 02:00:00:00:00:02 dev wire0');
};

const results: Record<string, number> = {};

ip('link set lo up');
const loopback = listenOn('lo');
results.loopback = await count(loopback, '127.0.0.1');
loopback.close();

const far = openTunnel('tun0');
ip('addr add 10.9.0.1/24 dev tun0');
ip('link set tun0 up');
const tunnel = listenOn('tun0');
results.tunnel = await count(tunnel, '10.9.0.2');
ip('link set tun0 down');
await isSaid(/^tun0 is down/);
ip('link set tun0 up');
await isBack(tunnel, '10.9.0.2');
results.upAgain = await count(tunnel, '10.9.0.2');
tunnel.close();
closeSync(far);

addWire();
const wire = listenOn('wire0');
results.wire = await count(wire, '10.8.0.2');
ip('link del wire0');
await isSaid(/^wire0 is down/);
addWire();
await isBack(wire, '10.8.0.2');
results.madeAnew = await count(wire, '10.8.0.2');
wire.close();

// The kernel reports the removal of an interface before it hands out the frames that still wait.
const behind = openPacketSocket('wire0', { bufferBytes: 1 << 20, promiscuous: false });
const eventAfterReading = (): string | undefined => {
  const frame = new Uint8Array(FRAME_BYTES_MAX);
  for (let i = 0; i < 100; i++) behind.read(frame);
  return behind.watch();
};
await send(PORT, '10.8.0.2');
ip('link del wire0');
const events = [eventAfterReading()];
addWire();
behind.watch();
await send(PORT, '10.8.0.2');
events.push(eventAfterReading());
behind.close();

const flooded = openPacketSocket('wire0', { bufferBytes: 1, promiscuous: false });
for (let i = 0; i < 200; i++) await send(PORT, '10.8.0.2');
ip('link del wire0');
addWire();
flooded.watch();
const dropped = flooded.dropped();
flooded.close();

/** Whether a socket on wire0 still captures from the interface of that name after `change`, which happens between two of its checks. */
const hearsAfter = async (change: (read: () => void) => void): Promise<boolean> => {
  const listening = openPacketSocket('wire0', { bufferBytes: 1 << 20, promiscuous: false });
  const frame = Buffer.alloc(FRAME_BYTES_MAX);
  const hasDatagram = (): boolean =>
    Array.from({ length: 100 }).some(
      () => listening.read(frame) > 0 && frame[12] === 8 && frame.readUInt16BE(36) === PORT,
    );
  change(hasDatagram);
  hasDatagram();
  listening.watch();
  await send(PORT, '10.8.0.2');
  const isHeard = hasDatagram();
  listening.close();
  return isHeard;
};
const heardAfter = {
  // An interface also keeps its index when it comes back from another namespace, such as a container's.
  sameIndex: await hearsAfter(() => {
    const index = Number.parseInt(ip('-o link show wire0'), 10);
    ip('link del wire0');
    addWire(`index ${index} `);
  }),
  renamed: await hearsAfter((read) => {
    ip('link set wire0 down');
    read();
    ip('addr flush dev wire0');
    ip('link set wire0 name old0');
    ip('link set wire1 down');
    ip('link set wire1 name old1');
    ip('addr add 10.7.0.1/24 dev old0');
    ip('link set old1 up');
    ip('link set old0 up');
    // Traffic of the renamed interface, which must not pass for that of wire0.
    ip('neigh replace 10.7.0.2 dev old0 use');
    addWire();
  }),
};

// Like a network card, a bridge passes frames for other hosts up only in promiscuous mode.
ip('link add bridge0 type bridge');
ip('link set wire1 master bridge0');
ip('link set bridge0 up');
ip('neigh replace 10.8.0.3 lladdr ff:ff:ff:ff:ff:ff dev wire0');
for (const [name, more] of Object.entries({ unasked: { promiscuous: false }, mirrored: {} })) {
  const bridge = listenOn('bridge0', more);
  await isBack(bridge, '10.8.0.3');
  results[name] = await count(bridge, '10.8.0.2', '10.8.0.3');
  bridge.close();
}

// Node warns only in a worker thread, which is where a sensor runs.
const worker = new Worker(
  `const warnings = [];
  process.on('warning', ({ message }) => warnings.push(message));
  import('${import.meta.resolve('#native/packet-socket.ts')}').then(({ openPacketSocket }) => {
    openPacketSocket('lo', { bufferBytes: 1 << 20, promiscuous: false }).close();
    setImmediate(() => require('node:worker_threads').parentPort.postMessage(warnings));
  });`,
  { eval: true },
);
const [warnings] = await once(worker, 'message');
await worker.terminate();

const refusalOf = (name: string): string => {
  try {
    openPacketSocket(name, { bufferBytes: 1 << 20, promiscuous: false }).close();
    return '';
  } catch (error) {
    return (error as Error).message;
  }
};
/** What `ss` shows of the socket of a sensor with the one capability of its systemd unit. */
const sensor = `
  const { openPacketSocket } = await import('${import.meta.resolve('#native/packet-socket.ts')}');
  openPacketSocket('lo', { bufferBytes: 200_000, promiscuous: false });
  process.getBuiltinModule('node:child_process').execFileSync('ss', ['-0mp'], { stdio: 'inherit' });`;
const confined = execFileSync(
  'setpriv',
  ['--bounding-set=-all,+net_raw', process.execPath, '--input-type=module', '-e', sensor],
  { encoding: 'utf8' },
);

// The lowest free descriptor becomes the limit, so none is left.
const free = openSync('/dev/null', 'r');
closeSync(free);
const RLIMIT_NOFILE = 7;
const setrlimit = koffi.load(null).func('int setrlimit(int resource, const uint64_t *limits)');
const { stdout } = process;
setrlimit(RLIMIT_NOFILE, [free, free]);
const crowded = refusalOf('lo');
stdout.write(
  JSON.stringify({ results, log, events, heardAfter, dropped, warnings, crowded, confined }),
);
process.exit(0);
